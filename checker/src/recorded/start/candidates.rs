//! Lists the initial values to try for each cell. If any value explains the history, one of these does.
//!
//! In an order that explains the history, either some operation finds the initial value, with whatever was appended or
//! added since, or none does. In the first case, the first such operation is in the cell's *head*, and the value is
//! what it found, less those additions. In the second case, a value that equals no other does as well.

use std::collections::{BTreeMap, BTreeSet};

use super::touches::{Effect, Leaves, Object, Precedence, Sees, Survey, Touch, VERSION};
use crate::history::{Atom, History, OperationId, OwnedValue};
use crate::sort;

/// The most sums or prefixes that are worked out for one cell.
const WORK_MAX: u64 = 1 << 22;
const CANDIDATE_BYTES: u64 = 96;

/// An initial value that is not the empty one.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct StartValue {
    /// The key, or the register of a database. It is null in a history without keys.
    pub key: OwnedValue,
    /// The value, as a read would return it.
    pub value: OwnedValue,
    /// Whether the history shows only what the value was not, as by a refused compare-and-set. `value` is then made up.
    pub is_arbitrary: bool,
    /// The first operation that shows the value.
    pub shown_by: OperationId,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Candidate {
    Value(Atom),
    /// This many bytes of a string, or items of a list: neither none nor all.
    Prefix(Atom, usize),
    /// A string of this many question marks, with which no value of the cell begins.
    Arbitrary(usize),
}

pub(super) const EMPTY: Candidate = Candidate::Value(Atom::Null);

impl Candidate {
    pub(super) fn value(self, history: &History) -> OwnedValue {
        match self {
            Candidate::Value(value) => history.value(value).into(),
            Candidate::Prefix(Atom::Text(text), length) => OwnedValue::Text(history.text(text)[..length].to_owned()),
            Candidate::Prefix(list, length) => {
                let prefix = history.items(list)[..length].iter();
                OwnedValue::List(prefix.map(|&item| history.value(item).into()).collect())
            }
            Candidate::Arbitrary(length) => OwnedValue::Text("?".repeat(length)),
        }
    }
}

/// The initial value of one cell.
pub(super) struct Unknown {
    pub(super) key: Atom,
    pub(super) cell: Atom,
    /// At least one, each with the operation that suggests it. The empty value is first unless it is known to fail.
    pub(super) candidates: Vec<(Candidate, OperationId)>,
    /// The index of the candidate that is being tried.
    pub(super) choice: usize,
    /// In real time, the completed operations that make the candidates suffice even if all others are set free.
    pub(super) anchors: Vec<OperationId>,
}

impl Unknown {
    pub(super) fn chosen(&self) -> Candidate {
        self.candidates[self.choice].0
    }

    pub(super) fn is_open(&self) -> bool {
        self.candidates.len() > 1
    }
}

/// Returns the unknowns of the operations `ids` of one key, sorted by cell, or `None` if they are too large.
pub(super) fn list_unknowns(survey: &Survey<'_>, ids: &[OperationId]) -> Option<Vec<Unknown>> {
    let mut unknowns = Vec::new();
    for (cell, touches) in survey.gather(ids, &BTreeSet::new())? {
        let mut unknown = Unknown {
            key: survey.history.operation(ids[0]).op.key(),
            cell,
            candidates: Vec::new(),
            choice: 0,
            anchors: Vec::new(),
        };
        let mut head = survey.head(&touches);
        sort::by_any_key(&mut head, |touch| (touch.returned, touch.id));
        if survey.object == Object::Counter || survey.object == Object::Versioned && cell == VERSION {
            add_totals(survey, &head, &mut unknown)?;
        } else {
            add_values(survey, &touches, &head, &mut unknown)?;
        }
        if unknown.candidates.is_empty() {
            unknown.candidates.push((EMPTY, ids[0]));
        }
        let mut seen = BTreeSet::new();
        unknown.candidates.retain(|&(candidate, _)| seen.insert(candidate));
        unknowns.push(unknown);
    }
    Some(unknowns)
}

fn fit(survey: &Survey<'_>, work: usize) -> Option<()> {
    (work as u64 <= WORK_MAX.min(survey.memory_max / CANDIDATE_BYTES)).then_some(())
}

/// Adds the candidates of a number: a first total, less each sum of the additions that may have come before it.
fn add_totals(survey: &Survey<'_>, head: &[Touch], unknown: &mut Unknown) -> Option<()> {
    let mut work = 0;
    for reader in head {
        let Sees::Value(Atom::Integer(total)) = reader.sees else {
            continue;
        };
        let mut rest = i128::from(total);
        let mut sums = BTreeSet::from([0]);
        unknown.anchors.push(reader.id);
        for touch in head {
            let Leaves::More(Atom::Integer(amount)) = touch.leaves else {
                continue;
            };
            let is_before = touch.precedes(reader) && survey.timeline(touch) == survey.timeline(reader);
            if touch.id == reader.id || is_before && touch.effect == Effect::Certain {
                rest -= i128::from(amount);
                unknown.anchors.push(touch.id);
            } else {
                work += sums.len();
                fit(survey, work)?;
                let more: Vec<i128> = sums.iter().map(|sum| sum + i128::from(amount)).collect();
                sums.extend(more);
            }
        }
        for sum in sums {
            match i64::try_from(rest - sum).ok()? {
                0 => unknown.candidates.insert(0, (EMPTY, reader.id)),
                ..0 if survey.object == Object::Versioned => {}
                start => unknown
                    .candidates
                    .push((Candidate::Value(Atom::Integer(start)), reader.id)),
            }
        }
        // On one timeline, the head holds all that can come before the first total to return.
        if survey.precedence != Precedence::Program {
            break;
        }
    }
    Some(())
}

/// Adds the candidates of a cell that is written, compared or appended to.
fn add_values(survey: &Survey<'_>, touches: &[Touch], head: &[Touch], unknown: &mut Unknown) -> Option<()> {
    let mut readers: Vec<(&Touch, Atom)> = Vec::new();
    for touch in head {
        if let Sees::Value(value) = touch.sees {
            readers.push((touch, value));
        }
    }
    let is_timed = matches!(survey.precedence, Precedence::RealTime | Precedence::Witness);
    let last = readers.last().map(|(reader, _)| reader.returned);
    let end = head
        .iter()
        .map(|touch| touch.call)
        .chain(last)
        .max()
        .filter(|_| is_timed);
    let sources = Sources::new(survey, touches, end);
    if !is_timed && !sources.appended.is_empty() {
        // The shortest read has the fewest prefixes.
        sort::by_key(&mut readers, |&(_, value)| length(survey.history, value) as u64);
    }

    // A read that no write can explain has found the initial value.
    let mut unexplained = readers
        .iter()
        .filter(|(reader, value)| !sources.explain(&sources.offered, reader, *value));
    if let Some(&(reader, value)) = unexplained.next() {
        unknown.anchors.push(reader.id);
        if survey.precedence == Precedence::Witness && !sources.appended.is_empty() {
            // A witness says exactly which appends came before.
            let rest = length(survey.history, value).saturating_sub(sources.appended_length);
            unknown
                .candidates
                .push((prefix(survey.history, value, rest), reader.id));
        } else {
            sources.add_origins(value, reader.id, unknown);
        }
        return Some(());
    }

    unknown
        .anchors
        .extend(head.iter().find(|touch| touch.settles()).map(|touch| touch.id));
    // So has one that only a failed write could explain. But a core may set that write free, so the others stay.
    if let Some(&(reader, value)) = readers
        .iter()
        .find(|(reader, value)| !sources.explain(&sources.written, reader, *value))
    {
        sources.add_origins(value, reader.id, unknown);
    }
    unknown.candidates.push((EMPTY, touches[0].id));
    for (reader, value) in readers {
        sources.add_origins(value, reader.id, unknown);
        fit(survey, unknown.candidates.len())?;
    }
    // A transaction's only comparison is the value that a write says it replaced, which never asks for a difference.
    if let Some(first) = head.iter().find(|touch| matches!(touch.sees, Sees::Compared(_)))
        && survey.object != Object::Database
    {
        unknown
            .candidates
            .push((make_arbitrary(survey.history, touches), first.id));
    }
    for touch in head {
        if let Sees::Compared(value) = touch.sees {
            sources.add_origins(value, touch.id, unknown);
            fit(survey, unknown.candidates.len())?;
        }
    }
    Some(())
}

/// Where the values that the head of a cell finds may come from, apart from the start.
struct Sources<'h> {
    history: &'h History,
    is_string: bool,
    /// When each value may first have been written.
    written: BTreeMap<Atom, u64>,
    /// The same, with the writes that failed.
    offered: BTreeMap<Atom, u64>,
    appended: BTreeSet<Atom>,
    /// The lengths of the appends, in bytes or items, and their sum.
    lengths: BTreeSet<usize>,
    appended_length: usize,
}

impl<'h> Sources<'h> {
    /// Takes the touches that were called by `end`. Without it, any touch may come first.
    fn new(survey: &Survey<'h>, touches: &[Touch], end: Option<u64>) -> Self {
        let mut sources = Sources {
            history: survey.history,
            is_string: survey.object == Object::String,
            written: BTreeMap::new(),
            offered: BTreeMap::new(),
            appended: BTreeSet::new(),
            lengths: BTreeSet::new(),
            appended_length: 0,
        };
        for touch in touches.iter().filter(|touch| end.is_none_or(|end| touch.call <= end)) {
            let call = end.map_or(0, |_| touch.call);
            match touch.leaves {
                Leaves::Same => {}
                Leaves::Value(value) => {
                    note_earliest(&mut sources.offered, value, call);
                    if touch.effect != Effect::Failed {
                        note_earliest(&mut sources.written, value, call);
                    }
                }
                Leaves::More(piece) => {
                    let length = if sources.is_string {
                        length(survey.history, piece)
                    } else {
                        1
                    };
                    sources.appended.insert(piece);
                    sources.lengths.insert(length);
                    sources.appended_length += length;
                }
            }
        }
        sources
    }

    /// Returns whether `reader` may have `value` from one of `writes`.
    fn explain(&self, writes: &BTreeMap<Atom, u64>, reader: &Touch, value: Atom) -> bool {
        if self.appended.is_empty() {
            writes.get(&value).is_some_and(|&call| call <= reader.returned)
        } else {
            !writes.is_empty()
        }
    }

    /// Adds the values that appends can turn into `value`, shortest first.
    fn add_origins(&self, value: Atom, shown_by: OperationId, unknown: &mut Unknown) {
        let first = unknown.candidates.len();
        let mut ends = BTreeSet::from([length(self.history, value)]);
        while let Some(end) = ends.pop_last() {
            unknown.candidates.push((prefix(self.history, value, end), shown_by));
            for start in self.lengths.iter().filter_map(|&length| end.checked_sub(length)) {
                let piece = match value {
                    Atom::Text(text) if self.is_string => self
                        .history
                        .text(text)
                        .get(start..end)
                        .and_then(|piece| self.history.atom(piece.into())),
                    _ => self.history.items(value).get(start).copied(),
                };
                if start < end && piece.is_some_and(|piece| self.appended.contains(&piece)) {
                    ends.insert(start);
                }
            }
        }
        unknown.candidates[first..].reverse();
    }
}

fn note_earliest(calls: &mut BTreeMap<Atom, u64>, value: Atom, call: u64) {
    let earliest = calls.entry(value).or_insert(call);
    *earliest = call.min(*earliest);
}

fn length(history: &History, value: Atom) -> usize {
    match value {
        Atom::Text(text) => history.text(text).len(),
        _ => history.items(value).len(),
    }
}

fn prefix(history: &History, value: Atom, end: usize) -> Candidate {
    match value {
        _ if end == length(history, value) => Candidate::Value(value),
        _ if end == 0 => EMPTY,
        // Only a wrong witness asks for this, and any start refutes that.
        Atom::Text(text) if !history.text(text).is_char_boundary(end) => EMPTY,
        _ => Candidate::Prefix(value, end),
    }
}

fn make_arbitrary(history: &History, touches: &[Touch]) -> Candidate {
    let mut longest = 0;
    for touch in touches {
        if let Sees::Value(Atom::Text(text)) | Sees::Compared(Atom::Text(text)) = touch.sees {
            longest = longest.max(history.text(text).bytes().take_while(|&byte| byte == b'?').count());
        }
    }
    Candidate::Arbitrary(longest + 1)
}

/// Returns the chosen values that are not empty, with the cells of a set or a versioned register put together.
pub(super) fn list_values<'u>(survey: &Survey<'_>, unknowns: impl IntoIterator<Item = &'u Unknown>) -> Vec<StartValue> {
    let history = survey.history;
    let mut values: Vec<StartValue> = Vec::new();
    for unknown in unknowns.into_iter().filter(|unknown| unknown.chosen() != EMPTY) {
        let (candidate, shown_by) = unknown.candidates[unknown.choice];
        let key = if survey.object == Object::Database {
            unknown.cell
        } else {
            unknown.key
        };
        let key = OwnedValue::from(history.value(key));
        let mut start = values.pop_if(|last| last.key == key).unwrap_or_else(|| StartValue {
            key,
            value: OwnedValue::List(match survey.object {
                Object::Versioned => vec![OwnedValue::Integer(0), OwnedValue::Null],
                _ => Vec::new(),
            }),
            is_arbitrary: false,
            shown_by,
        });
        match (survey.object, &mut start.value) {
            (Object::Set, OwnedValue::List(elements)) => elements.push(history.value(unknown.cell).into()),
            (Object::Versioned, OwnedValue::List(pair)) => {
                pair[usize::from(unknown.cell != VERSION)] = candidate.value(history);
            }
            (_, value) => *value = candidate.value(history),
        }
        start.is_arbitrary |= matches!(candidate, Candidate::Arbitrary(_));
        start.shown_by = start.shown_by.min(shown_by);
        values.push(start);
    }
    values
}
