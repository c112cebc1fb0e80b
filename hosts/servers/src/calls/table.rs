//! The calls of one run, with their counts.
//!
//! An identifier that does not look like one would give each call a name of its own. So a group of calls has only so
//! many names, and its further calls share a coarser one.

use super::Occasion;
use super::call::{Call, Claims, CoarseNames, Effects, needs_reply};
use simulator::internal::call::CallEffect;
use simulator::{NodeId, Time};
use squall_run::call_table::CallRow;
use squall_run::follow_up::CallHash;
use squall_run::run::activity::Activity;
use std::collections::BTreeMap;
use std::ops::{Index, IndexMut};

/// The most names for one operation of a process or one verb of its requests, and for all its requests to one callee.
pub(super) const GROUP_NAMES_MAX: usize = 16;
const ALL_NAMES_MAX: usize = 64;
/// The most kinds of answer that a call counts.
const ANSWERS_MAX: usize = 12;

#[derive(Default)]
pub(super) struct Table {
    rows: Vec<Row>,
    indexes: BTreeMap<String, usize>,
    /// For each coarser name, the number of finer ones that it stands for.
    finer_names: BTreeMap<String, usize>,
}

#[derive(Default)]
pub(super) struct Row {
    pub name: String,
    /// That of the name as reports have it.
    pub hash: CallHash,
    pub made: u64,
    /// The effects that the trials would give it.
    pub fair: Effects,
    /// Whether it has ever had a reply.
    pub is_answered: bool,
    answers: BTreeMap<String, u64>,
    strikes: BTreeMap<CallEffect, u64>,
    /// For each node, and for all clients together, the latest such call.
    latest: BTreeMap<Option<NodeId>, Occurrence>,
}

/// How a plan finds one occurrence of a call: it lets `skip` of them through from the time `since` on.
#[derive(Clone, Copy, Default)]
pub(super) struct Occurrence {
    at: Time,
    pub since: Time,
    pub skip: u32,
}

impl Table {
    /// Counts a call, and returns the index of its row.
    pub(super) fn count(&mut self, call: &Call<'_>, occasion: &Occasion<'_>) -> usize {
        let index = self.find_or_add(call.name(), || call.name_coarsely());
        let row = &mut self.rows[index];
        row.made += 1;
        let run = occasion.run;
        for effect in call.list_fair_effects(Claims::of(run.file, run.scenario)).list() {
            row.fair.add(effect);
        }
        let at = occasion.now;
        let node = call.caller.at.node();
        // The strike waits from the previous occurrence on, so that it still hits if a change has moved the call.
        let occurrence = match row.latest.get(&node) {
            None => Occurrence {
                at,
                ..Occurrence::default()
            },
            Some(last) if last.at < at => Occurrence {
                at,
                since: Time(last.at.0 + 1),
                skip: 0,
            },
            Some(last) => Occurrence {
                skip: last.skip + 1,
                ..*last
            },
        };
        row.latest.insert(node, occurrence);
        index
    }

    pub(super) fn find_or_add(&mut self, own: String, name_coarsely: impl FnOnce() -> CoarseNames) -> usize {
        if let Some(index) = self.indexes.get(&own) {
            return *index;
        }
        let CoarseNames { of_group, of_rest } = name_coarsely();
        let count = |coarse: &String| self.finer_names.get(coarse).copied().unwrap_or(0);
        let name = if count(&of_rest) >= ALL_NAMES_MAX {
            of_rest
        } else if count(&of_group) >= GROUP_NAMES_MAX {
            of_group
        } else {
            if of_group != of_rest {
                *self.finer_names.entry(of_group).or_default() += 1;
            }
            *self.finer_names.entry(of_rest).or_default() += 1;
            own
        };
        let index = *self.indexes.entry(name.clone()).or_insert(self.rows.len());
        if index == self.rows.len() {
            let hash = CallHash::of(&crate::secrets::mask(&name));
            self.rows.push(Row {
                name,
                hash,
                ..Row::default()
            });
        }
        index
    }

    pub(super) fn add_to(&self, counts: &mut Activity) {
        for row in &self.rows {
            let mut effects = row.strikes.clone();
            // Bytes that nobody answers have no reply to lose.
            for effect in row.fair.list().filter(|it| row.is_answered || !needs_reply(*it)) {
                effects.entry(effect).or_default();
            }
            let summary = CallRow {
                name: crate::secrets::mask(&row.name).into_owned(),
                made: row.made,
                answers: row.answers.clone().into_iter().collect(),
                effects: effects.into_iter().collect(),
            };
            summary.count(counts);
        }
    }
}

impl Row {
    /// Returns the occurrence that was last counted.
    pub(super) fn find_latest(&self, node: Option<NodeId>) -> Occurrence {
        self.latest[&node]
    }

    /// Returns whether a strike with this effect has hit it.
    pub(super) fn has_got(&self, effect: CallEffect) -> bool {
        self.strikes.contains_key(&effect)
    }

    pub(super) fn count_strike(&mut self, effect: CallEffect) {
        *self.strikes.entry(effect).or_default() += 1;
    }

    /// Counts a reply. `kind` is its status or its error, if the protocol tells that.
    pub(super) fn count_answer(&mut self, kind: Option<&str>) {
        self.is_answered = true;
        if let Some(kind) = kind.filter(|it| self.answers.len() < ANSWERS_MAX || self.answers.contains_key(*it)) {
            *self.answers.entry(kind.to_owned()).or_default() += 1;
        }
    }
}

impl Index<usize> for Table {
    type Output = Row;

    fn index(&self, index: usize) -> &Row {
        &self.rows[index]
    }
}

impl IndexMut<usize> for Table {
    fn index_mut(&mut self, index: usize) -> &mut Row {
        &mut self.rows[index]
    }
}
