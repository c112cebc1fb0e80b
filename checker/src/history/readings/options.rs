//! Reads an unknown field as an option of unknown meaning, which is the last resort after all exact meanings.
//!
//! Noise, such as a server's name, varies on every kind of operation. An option, such as `upsert` or `peek`, varies on
//! the kinds that take it, and is unset on the others. An operation with an option may do anything to its key. So a
//! failure stands only if it comes before the first of them, and a pass does not show that they did what they should.

use checker_core::internal::formats::Tone;

use super::edits::Edits;
use super::field::{Field, FieldValue};
use super::marks::CODES_MAX;
use super::survey::{Ending, Map};
use super::{Outcome, Reading};
use crate::history::{History, Op, OperationId};

/// So many operations without an option show that their kinds do not take it.
const WITNESSES_MIN: usize = 3;

pub(super) fn find(field: &Field<'_>) -> Option<Reading> {
    let history = field.history;
    let marked = list_marked(field);
    let &first = marked.first()?;
    // An option of reads usually allows more answers, as a weaker level does, so a pass without it is good enough.
    let is_of_reads = marked.iter().all(|&id| {
        matches!(
            history.operation(id).op,
            Op::Read { .. } | Op::Contains { .. } | Op::Fetch { .. }
        )
    });
    // What a flag can make of a register's read, `switches` has tried.
    if is_of_reads && field.value(first).tone == Tone::True && field.survey.shapes.arguments("write") != 0 {
        return None;
    }
    let says = "changes what this operation does, so that its key is checked only up to here";
    let mut reading = field.read_as("option", says, first, move |history| cut_at(history, &marked));
    reading.is_last = true;
    reading.is_partial = true;
    if is_of_reads {
        reading = reading.against(Outcome::Fails);
    }
    Some(reading)
}

fn is_unset(value: FieldValue) -> bool {
    matches!(value.tone, Tone::Absent | Tone::False | Tone::Zero | Tone::Success)
}

/// Returns the operations that have the option, or none if the field is no option.
fn list_marked(field: &Field<'_>) -> Vec<OperationId> {
    let (survey, history, column) = (field.survey, field.history, field.column);
    let is_known = column.is_named_as_circumstance() || column.is_named_as_outcome || column.is_named_as_lifetime();
    // What Jepsen's clients add to a completion is for people to read.
    if is_known || !field.is_of_request && history.import().evidence.is_of_jepsen() {
        return Vec::new();
    }
    // What differs only between an answer and none, or between yes and no, repeats the answer.
    let mut plain: Vec<OperationId> = history.ids().collect();
    plain.retain(|&id| matches!(survey.ending(id), Ending::Effect | Ending::Found));
    let mut kinds: Map<usize, Vec<FieldValue>> = Map::default();
    for &id in &plain {
        kinds.entry(history.row(id)).or_default().push(field.value(id));
    }
    let mut taking = Vec::new();
    let mut witnesses = 0;
    for (&row, values) in &kinds {
        let distinct = crate::sort::distinct(values.iter().copied());
        let is_optional = distinct.contains(&FieldValue::ABSENT);
        // Identifiers, versions and measurements have many values, and every operation of the kind has one.
        let has_codes = distinct.len() <= CODES_MAX.min(values.len() / 3).max(2) && distinct.len() < values.len();
        if distinct.len() > 1 && (is_optional || has_codes) {
            taking.push(row);
        } else if distinct.len() == 1 && is_unset(distinct[0]) {
            witnesses += values.len();
        }
    }
    let mut marked = field.bearers.clone();
    marked.retain(|&id| taking.contains(&history.row(id)) && !is_unset(field.value(id)));
    // Rare noise, such as a remark, also misses a kind by chance, unless several would be expected there.
    let takers: usize = taking.iter().map(|row| kinds[row].len()).sum();
    let is_confined = field.bearers.len() * witnesses >= WITNESSES_MIN * takers && witnesses >= WITNESSES_MIN;
    let has_strays = field
        .bearers
        .iter()
        .any(|&id| !taking.contains(&history.row(id)) && !is_unset(field.value(id)));
    let recurring = field.follows_key().max(field.follows_client()).unwrap_or(0);
    // The known fields may explain the values, but not why some operations have none.
    let is_optional = taking.iter().any(|row| kinds[row].contains(&FieldValue::ABSENT));
    let is_explained = !is_optional && (recurring > 1 || field.is_derived_number());
    if !is_confined || has_strays || is_explained {
        marked.clear();
    }
    marked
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
