//! The steps that may be told, each with a rank. `narrative` fills a selection, and `length` keeps what fits.

use super::past::Past;
use crate::timeline::Row;
use std::collections::BTreeMap;

/// How much a step matters. The lowest ranks are told first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct Rank(u32);

impl Rank {
    /// The explained step, or the end of the faults. It is never left out.
    pub(crate) const ANCHOR: Self = Self(0);
    /// A witness of the failure.
    pub(crate) const WITNESS: Self = Self(4);
    /// The latest fault. Each earlier one ranks a little behind.
    pub(crate) const FAULT: Self = Self(8);
    /// The best rank that a step gets for being in the causal past.
    pub(crate) const CAUSE: Self = Self(12);
    /// A step that moves a value at fault, bears on the violated property, or repeats in a stall.
    pub(crate) const EVIDENCE: Self = Self(18);
    /// From here on, steps are told only if the reader asks for a longer story.
    pub(crate) const ROUTINE: Self = Self(56);

    pub(crate) fn plus(self, more: u32) -> Self {
        Self(self.0.saturating_add(more))
    }
}

/// The candidates for a story.
#[derive(Debug, Default)]
pub(crate) struct Selection {
    /// The first event of each step, and its best rank.
    pub ranks: BTreeMap<Row, Rank>,
    /// If the story is about several leaders, the steps in which they won, those that matter most first.
    pub elections: Vec<Row>,
    /// The fault that came between the first two of those.
    pub parting_fault: Option<Row>,
    /// Whether the explained event has a causal chain worth reporting.
    pub has_cause: bool,
    /// Whether the trace is so long that some of its steps were not ranked.
    pub has_gaps: bool,
    /// What to add to the sentences of some steps.
    pub notes: BTreeMap<Row, String>,
    /// Remarks that sum up the evidence among the steps.
    pub remarks: Vec<String>,
    /// Sentences that point to the steps that matter most.
    pub leads: Vec<String>,
}

impl Selection {
    /// Selects the steps of these events, unless they lie in the future.
    pub(crate) fn add(&mut self, past: Past<'_>, rank: Rank, events: impl IntoIterator<Item = Row>) {
        let roots = events.into_iter().map(|row| past.scene.steps.root(row));
        for root in roots.filter(|root| *root <= past.focus) {
            let known = self.ranks.entry(root).or_insert(rank);
            *known = rank.min(*known);
        }
    }
}
