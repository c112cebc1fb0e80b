//! Reads an unknown field as an option of unknown meaning, which is the last resort after all exact meanings.
//!
//! Noise, such as a server's name, varies on every kind of operation. An option, such as `upsert` or `peek`, varies on
//! the kinds that take it, and is unset on the others. An operation with an option may do anything to its key. So a
//! failure stands only if it comes before the first of them, and a pass does not show that they did what they should.

use checker_core::internal::formats::{Tone, words};

use super::edits::Edits;
use super::field::{Field, FieldValue};
use super::marks::CODES_MAX;
use super::survey::{Ending, Map};
use super::{Outcome, Reading};
use checker_core::history::{History, Op, OperationId};

/// So many operations without an option show that their kinds do not take it.
const WITNESSES_MIN: usize = 3;

pub(super) fn find(field: &Field<'_>) -> Option<Reading> {
    let history = field.history;
    let mut marked = list_takers(field);
    let first = marked.iter().copied().find(|&id| !is_unset(field.value(id)))?;
    let tone = field.value(first).tone;
    let is_of_reads = marked.iter().all(|&id| {
        matches!(
            history.operation(id).op,
            Op::Read { .. } | Op::Contains { .. } | Op::Fetch { .. }
        )
    });
    let is_freshness = is_of_reads && field.column.is_named(words::FRESHNESS);
    // Beside "strong", the weak level may be the one that is unset, or is called "none".
    if !(is_freshness && tone == Tone::Word) {
        marked.retain(|&id| !is_unset(field.value(id)));
    }
    let says = "changes what this operation does, so that its key is checked only up to here";
    let mut reading = field.read_as("option", says, marked[0], move |history| cut_at(history, &marked));
    reading.is_last = true;
    reading.is_partial = true;
    // A weaker level only allows more answers, and a number or an ID on a read mostly describes its answer.
    if is_freshness || is_of_reads && !matches!(tone, Tone::True | Tone::Word) {
        reading = reading.against(Outcome::Fails);
    }
    Some(reading)
}

fn is_unset(value: FieldValue) -> bool {
    matches!(value.tone, Tone::Absent | Tone::False | Tone::Zero | Tone::Success)
}

/// Returns the operations of the kinds that take the option, or none if the field is no option.
fn list_takers(field: &Field<'_>) -> Vec<OperationId> {
    let (survey, history, column) = (field.survey, field.history, field.column);
    let is_known = column.is_named_as_circumstance() || column.is_named_as_outcome || column.is_named_as_lifetime();
    // What Jepsen's clients add to a completion is for people to read.
    if is_known || !field.is_of_request && history.import().evidence.is_of_jepsen() {
        return Vec::new();
    }
    // No other reading knows a delete with a condition.
    let mut deletes = field.bearers.clone();
    deletes.retain(|&id| field.value(id).tone == Tone::Terms && matches!(history.operation(id).op, Op::Delete { .. }));
    if !deletes.is_empty() {
        return deletes;
    }
    // What differs only between an answer and none, or between yes and no, repeats the answer. So only operations that
    // ended alike are compared.
    let mut groups: Map<(usize, Ending), Vec<FieldValue>> = Map::default();
    for id in history.ids().filter(|&id| survey.ending(id) != Ending::Unknown) {
        groups
            .entry((history.row(id), survey.ending(id)))
            .or_default()
            .push(field.value(id));
    }
    let recurring = field.follows_key().max(field.follows_client()).unwrap_or(0);
    let is_explained = recurring > 1 || field.is_derived_number();
    groups.retain(|_, values| is_choice(values, is_explained));
    let (takers, mut others): (Vec<_>, Vec<_>) = history
        .ids()
        .partition(|&id| groups.keys().any(|&(row, _)| row == history.row(id)));
    others.retain(|&id| survey.ending(id) != Ending::Unknown);
    // Rare noise, such as a remark, also misses a kind by chance, unless it would be expected there several times.
    let is_confined = others.len() >= WITNESSES_MIN
        && field.bearers.len() * others.len() >= WITNESSES_MIN * takers.len()
        && others.iter().all(|&id| is_unset(field.value(id)));
    if is_confined { takers } else { Vec::new() }
}

/// Returns whether `values`, those of like operations, may be a caller's choices.
fn is_choice(values: &[FieldValue], is_explained: bool) -> bool {
    let distinct = checker_core::sort::distinct(values.iter().copied());
    // The known fields may explain the values, but not why some operations have none.
    let is_optional = distinct.contains(&FieldValue::ABSENT);
    // Identifiers, versions and measurements have many values.
    let has_codes = distinct.len() <= CODES_MAX.min(values.len() / 3).max(2) && distinct.len() < values.len();
    distinct.len() > 1 && (is_optional || has_codes && !is_explained)
}

/// Keeps of each key what is known before the first of `marked` is called on it.
fn cut_at(history: &mut History, marked: &[OperationId]) {
    let mut cuts = vec![u64::MAX; history.keys().len()];
    for &id in marked {
        let cut = &mut cuts[history.key_place(id) as usize];
        *cut = history.call(id).min(*cut);
    }
    let mut later = Vec::new();
    for id in history.ids() {
        let cut = cuts[history.key_place(id) as usize];
        if history.call(id) >= cut {
            later.push(id);
        } else if history.returned(id) >= Some(cut) {
            history.set_outputs(&[id], None);
        }
    }
    history.leave_out(&later);
}
