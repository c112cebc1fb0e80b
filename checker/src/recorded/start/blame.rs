//! Finds the cells whose initial values a core depends on. It may name too many, which costs time, but never too few.

use std::collections::BTreeSet;

use super::candidates::{Candidate, EMPTY, Unknown};
use super::touches::{Effect, Leaves, Object, Sees, Survey, Touch};
use crate::history::{Atom, History, OperationId};
use crate::linearizability::Refusal;

/// The most touches of a cell in a core that are compared in pairs.
const PAIRED_MAX: usize = 256;

/// A core and the `anchors` are impossible from every start that agrees with the chosen one on the `unknowns`.
#[derive(Default)]
pub(super) struct Blame {
    pub(super) unknowns: BTreeSet<usize>,
    pub(super) anchors: BTreeSet<OperationId>,
}

impl Blame {
    fn add(&mut self, unknowns: &[Unknown], index: usize) {
        self.unknowns.insert(index);
        self.anchors.extend(&unknowns[index].anchors);
    }
}

/// Blames the `refusal` of the operations `ids`. Returns `None` if the memory does not suffice.
pub(super) fn blame(
    survey: &Survey<'_>,
    ids: &[OperationId],
    unknowns: &[Unknown],
    refusal: &Refusal,
) -> Option<Blame> {
    let mut blame = Blame::default();
    // In these models even a free operation depends on the state, and so passes the start on to the core.
    if refusal.core.is_empty() || matches!(survey.object, Object::Order | Object::Versioned) {
        for index in 0..unknowns.len() {
            blame.add(unknowns, index);
        }
        return Some(blame);
    }
    let core: BTreeSet<OperationId> = refusal.core.iter().map(|line| line.id).collect();
    for (cell, touches) in survey.gather(ids, &core)? {
        let bound: Vec<Touch> = touches
            .iter()
            .filter(|touch| core.contains(&touch.id))
            .copied()
            .collect();
        if loses_addition(survey, &touches, &bound, refusal.stuck.id)
            || survey.object == Object::Counter && totals_disagree(&touches, &bound, refusal.stuck.id)
        {
            return Some(Blame::default());
        }
        let index = unknowns.binary_search_by_key(&cell, |unknown| unknown.cell).ok();
        let start = index.map_or(EMPTY, |index| unknowns[index].chosen());
        let Some(first) = find_exposed(survey.object, &touches, &bound, start) else {
            continue;
        };
        // One more write hides the start from the core. What that write sees itself can only rule out more orders.
        if let Some(write) = touches
            .iter()
            .rfind(|touch| touch.overwrites() && touch.precedes(&first))
        {
            blame.anchors.insert(write.id);
        } else if let Some(index) = index {
            blame.add(unknowns, index);
        } else {
            // Only late reads of a set mention this element, so the first read shows that it was absent.
            blame.anchors.extend(
                touches
                    .iter()
                    .min_by_key(|read| (read.returned, read.id))
                    .map(|read| read.id),
            );
        }
    }
    Some(blame)
}

/// Returns the first of the core's touches, `bound`, that can see the start, if another one than `start` might help.
fn find_exposed(object: Object, touches: &[Touch], bound: &[Touch], start: Candidate) -> Option<Touch> {
    let overwritten = bound
        .iter()
        .filter(|touch| touch.overwrites())
        .map(|touch| touch.returned)
        .min();
    let readers: Vec<&Touch> = bound.iter().filter(|touch| touch.sees != Sees::Nothing).collect();
    let mut exposed = readers
        .iter()
        .filter(|reader| overwritten.is_none_or(|end| reader.call <= end));
    let first = **exposed.clone().min_by_key(|reader| reader.call)?;
    let is_plain = bound.len() <= PAIRED_MAX
        && object != Object::Counter
        && readers.iter().all(|reader| matches!(reader.sees, Sees::Value(_)))
        && !touches.iter().any(|touch| matches!(touch.leaves, Leaves::More(_)));
    let is_harmless = is_plain
        && exposed.all(|reader| {
            let Sees::Value(value) = reader.sees else { return false };
            let is_alone = readers.iter().filter(|other| other.sees == reader.sees).count() == 1;
            let writes = touches.iter().filter(|write| write.leaves == Leaves::Value(value));
            let mut free = writes.filter(|write| bound.iter().all(|touch| touch.id != write.id));
            // Starting as `value` gains nothing if a free write can supply it in time, and is not needed again later.
            // A transaction cannot stand in like that, since it changes other cells too.
            start == Candidate::Value(value)
                || object != Object::Database
                    && free.any(|write| write.precedes(&first) || is_alone && write.call <= reader.call)
        });
    (!is_harmless).then_some(first)
}

/// Returns whether `stuck` lacks what the core had appended or added before, in a cell that nothing takes from.
fn loses_addition(survey: &Survey<'_>, touches: &[Touch], bound: &[Touch], stuck: OperationId) -> bool {
    let is_lost = bound.iter().filter(|reader| reader.id == stuck).any(|reader| {
        let mut earlier = bound
            .iter()
            .filter(|touch| touch.effect == Effect::Certain && touch.precedes(reader));
        earlier.any(|touch| match (survey.object, touch.leaves, reader.sees) {
            (Object::Counter, ..) => false,
            (Object::Set, leaves, sees) => leaves != Leaves::Same && sees == Sees::Value(Atom::Null),
            (Object::String, Leaves::More(piece), Sees::Value(read)) => {
                !text(survey.history, read).contains(text(survey.history, piece))
            }
            (_, Leaves::More(item), Sees::Value(read)) => !survey.history.items(read).contains(&item),
            _ => false,
        })
    });
    is_lost
        && touches.iter().all(|touch| match touch.leaves {
            Leaves::Value(value) => survey.object == Object::Set && value != Atom::Null,
            Leaves::Same | Leaves::More(_) => true,
        })
}

/// Returns whether the additions between an earlier total of the core and that of `stuck` cannot make up their
/// difference, in which the start cancels out.
fn totals_disagree(touches: &[Touch], bound: &[Touch], stuck: OperationId) -> bool {
    let Some(last) = bound
        .iter()
        .find(|touch| touch.id == stuck && bound.len() <= PAIRED_MAX)
    else {
        return false;
    };
    bound.iter().filter(|first| first.precedes(last)).any(|first| {
        let (Sees::Value(Atom::Integer(from)), Sees::Value(Atom::Integer(to))) = (first.sees, last.sees) else {
            return false;
        };
        let mut least = i128::from(from);
        let mut most = least;
        for touch in touches
            .iter()
            .filter(|touch| touch.id != first.id && !touch.precedes(first) && !last.precedes(touch))
        {
            let Leaves::More(Atom::Integer(amount)) = touch.leaves else {
                continue;
            };
            let is_between = first.precedes(touch) && touch.precedes(last);
            let is_counted = touch.id == stuck || is_between && bound.iter().any(|other| other.id == touch.id);
            least += i128::from(if is_counted { amount } else { amount.min(0) });
            most += i128::from(if is_counted { amount } else { amount.max(0) });
        }
        !(least..=most).contains(&i128::from(to))
    })
}

fn text(history: &History, value: Atom) -> &str {
    match value {
        Atom::Text(text) => history.text(text),
        _ => "",
    }
}
