//! Reads a field that says in words which operation was really made, as `"peek": true` and `"kind": "tombstone"` do.
//!
//! The models check these variants in full, so the words settle them. `switches` tries the values that say nothing.

use checker_core::models::Collection;

use super::Reading;
use super::edits::Edits;
use super::field::{Field, may_say};
use super::survey::{EMPTY, Survey};
use crate::history::{Atom, History, Op, OperationId};

const PEEKS: [&str; 2] = ["peek", "browse"];
const DELETES: [&str; 3] = ["tombstone", "deleted", "delete"];

pub(super) const STAYS: &str = "says that the element stays where it is";

pub(super) fn list(survey: &Survey<'_>) -> Vec<Reading> {
    let mut readings = survey.list_certain(&|column| may_say(column, &PEEKS), read_as_peek);
    readings.extend(survey.list_certain(&|column| may_say(column, &DELETES), read_as_delete));
    readings
}

/// Returns the operations on which the field says one of `words`, if all of them are of a kind that `takes` it.
fn list_marked(field: &Field<'_>, words: &[&str], takes: fn(Op<Atom>) -> bool) -> Option<Vec<OperationId>> {
    // A third value may select something else, and `peek_lock` or `delete_after` is another thing.
    if field.counts.len() > 2
        || field
            .column
            .is_named(&["lock", "after", "on", "if", "was", "prev", "old", "count"])
    {
        return None;
    }
    let &mark = field.counts.keys().find(|&&value| field.says(value, words))?;
    let mut ids = field.bearers.clone();
    ids.retain(|&id| field.value(id) == mark);
    ids.iter()
        .all(|&id| takes(field.history.operation(id).op))
        .then_some(ids)
}

fn read_as_peek(field: &Field<'_>) -> Option<Reading> {
    let ids = list_marked(field, &PEEKS, |op| {
        matches!(op, Op::Dequeue { .. } | Op::Pop { .. } | Op::PopMin { .. })
    })?;
    let reading = field.read_as("peek", STAYS, ids[0], move |history| make_peeks(history, &ids));
    Some(reading.certain_if(true))
}

pub(super) fn make_peeks(history: &mut History, ids: &[OperationId]) {
    let from = history.intern_value(Collection::NEXT.into()).unwrap_or(Atom::Null);
    for &id in ids {
        history.edit(id, |it| it.op = Op::Fetch { key: it.op.key(), from });
    }
}

fn read_as_delete(field: &Field<'_>) -> Option<Reading> {
    let ids = list_marked(field, &DELETES, |op| matches!(op, Op::Write { .. }))?;
    // A value that is still read may only have been marked as deleted.
    let is_soft = ids.iter().any(|&id| {
        field.survey.flows().is_seen[id.index()] == Some(true)
            && !matches!(field.history.operation(id).op, Op::Write { value: EMPTY, .. })
    });
    let reading = field.read_as("delete", "makes a write a delete", ids[0], move |history| {
        for &id in &ids {
            history.edit(id, |it| it.op = Op::Delete { key: it.op.key() });
        }
    });
    Some(reading.certain_if(!is_soft))
}
