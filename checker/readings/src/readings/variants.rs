//! Reads a field that says in words which operation was really made, as `"peek": true` and `"kind": "tombstone"` do.
//!
//! The models check these variants in full, so the words settle them. `switches` tries the values that say nothing.

use checker_core::internal::formats::{Words, words};
use checker_core::models::Collection;

use super::edits::Edits;
use super::field::{Field, may_say};
use super::survey::{EMPTY, Survey};
use super::{Reading, Sign};
use checker_core::history::{Atom, History, Op, OperationId, Output};

pub(super) const STAYS: &str = "says that the element stays where it is";

pub(super) fn list(survey: &Survey<'_>) -> Vec<Reading> {
    let mut readings = survey.list_certain(&|column| may_say(column, words::PEEK_MARKS), read_as_peek);
    readings.extend(survey.list_certain(&|column| may_say(column, words::DELETE_MARKS), read_as_delete));
    readings
}

/// Returns the operations on which the field says one of `words`, if all of them are of a kind that `takes` it.
fn list_marked(field: &Field<'_>, words: Words, takes: fn(Op<Atom>) -> bool) -> Option<Vec<OperationId>> {
    // A third value may select something else, and `peek_lock` or `delete_after` is another thing.
    if field.counts.len() > 2 || field.column.is_named(words::MARK_QUALIFIERS) {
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
    let ids = list_marked(field, words::PEEK_MARKS, |op| {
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
    let ids = list_marked(field, words::DELETE_MARKS, |op| matches!(op, Op::Write { .. }))?;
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

/// Beside an `ok` that only means "no error", another flag may be the answer of a compare-and-set or of a lock.
pub(super) fn list_answers(survey: &Survey<'_>) -> Vec<Reading> {
    survey.list_certain(
        &|column| {
            words::GRANTED_FLAGS
                .iter()
                .any(|name| column.name.eq_ignore_ascii_case(name))
        },
        read_as_answer,
    )
}

fn read_as_answer(field: &Field<'_>) -> Option<Reading> {
    let mut refused = Vec::new();
    let mut errors = Vec::new();
    for &id in &field.bearers {
        let operation = field.history.operation(id);
        let has_answer = matches!(operation.op, Op::Cas { .. } | Op::Acquire { .. });
        match field.value(id).number {
            0 if has_answer && operation.output == Some(Output::Done(true)) => refused.push(id),
            // An `ok` that is false then reports an error.
            _ if has_answer && operation.output == Some(Output::Done(false)) => errors.push(id),
            0 => {}
            1 if has_answer => {}
            _ => return None,
        }
    }
    let reading = field.read_as(
        "answer",
        "is the answer, yes or no",
        *refused.first()?,
        move |history| {
            for &id in &errors {
                let sign = Sign::Error(history.returned(id));
                history.import_mut().evidence.signs.push((id, sign));
            }
            history.set_outputs(&errors, None);
            history.set_outputs(&refused, Some(Output::Done(false)));
        },
    );
    Some(reading.certain_if(true))
}
