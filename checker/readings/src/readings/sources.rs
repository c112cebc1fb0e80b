//! The sources of readings, in the order in which they are asked.

use checker_core::internal::formats::{Tone, words};

use super::field::Field;
use super::survey::Survey;
use super::{
    LITERAL, Reading, answers, banks, encodings, errors, logs, losses, marks, numbering, objects, options, order,
    parts, priorities, promises, ranks, terms, values, variants,
};

/// Lists the readings of one kind.
pub(super) type Source = fn(&Survey<'_>) -> Vec<Reading>;

/// The sources whose readings may be certain. Each relies on what those before it have settled.
pub(super) const SETTLING: [Source; 23] = [
    variants::list_answers,
    errors::list_stated,
    variants::list,
    terms::list_named_finals,
    promises::list_named_conditions,
    list_named_parts,
    answers::list_misses,
    answers::list_echoes,
    values::list_printed_nulls,
    errors::list_messages,
    logs::list_named_positions,
    banks::list_accounts,
    values::list_joined,
    values::list_types,
    values::list_sentinels,
    answers::list_oks,
    answers::list_replies,
    numbering::list_totals,
    ranks::list_tokens,
    priorities::list_named,
    objects::list_collections,
    priorities::list_heaps,
    objects::list_strangers,
];

pub(super) const OTHERS: [Source; 23] = [
    answers::list_omitted_flags,
    losses::list,
    banks::list_starts,
    ranks::list_sequences,
    numbering::list_counts,
    numbering::list_decrements,
    values::list_deletes,
    errors::list_effects,
    answers::list_flags,
    answers::list_affirmations,
    objects::list_holders,
    list_fields,
    logs::list_limits,
    ranks::list_offsets,
    numbering::list_initial_values,
    values::list_spellings,
    values::list_null_words,
    values::list_absences,
    encodings::list,
    answers::list_missing,
    answers::list_nil_reads,
    answers::list_timeouts,
    order::list,
];

/// The sources whose certain readings are no guesses: they follow from the fields that have a role, and the options.
pub(super) const IMPLIED: [Source; 4] = [
    answers::list_echoes,
    numbering::list_stated_totals,
    objects::list_collections,
    order::list,
];

/// Lists the meanings of the fields without a role.
pub(super) fn list_fields(survey: &Survey<'_>) -> Vec<Reading> {
    let mut readings = Vec::new();
    for column in &survey.history.import().evidence.columns {
        // A remark for people calls a pass into question only by its words.
        let is_remark = column.is_named(words::REMARKS)
            && column
                .cells
                .iter()
                .all(|cell| matches!(cell.tone, Tone::Word | Tone::Label));
        if is_remark && !survey.has_failed() {
            continue;
        }
        // A field that only ever says "ok" is common, and not worth a closer look.
        if column.cells.iter().any(|cell| cell.tone != Tone::Success) {
            readings.extend(list_meanings(&Field::new(survey, column)));
        }
    }
    readings
}

fn list_meanings(field: &Field<'_>) -> Vec<Reading> {
    let mut readings = Vec::from_iter(logs::find_positions(field));
    readings.extend(parts::find(field));
    // A table's name marks no operation as failed.
    if field.column.is_named_as_key && field.bearers.len() == field.history.len() && !readings.is_empty() {
        return readings;
    }
    readings.extend(terms::list(field));
    if readings.iter().any(|reading| reading.is_named) {
        readings.retain(|reading| reading.is_named);
        return readings;
    }
    readings.extend(numbering::find_amounts(field));
    readings.extend(promises::list(field));
    readings.extend(priorities::list(field));
    let is_explained = readings.iter().any(|reading| reading.explains_field);
    // Data, such as the values that writes replaced, do not say that an operation failed.
    let is_data = is_explained
        && field
            .counts
            .keys()
            .all(|value| matches!(value.tone, Tone::Number | Tone::Label | Tone::Word));
    if !is_data || field.survey.has_failed() {
        readings.extend(marks::list(field));
    }
    if !is_explained {
        readings.extend(options::find(field));
    }
    if readings.is_empty() {
        readings.extend(marks::find_unseen(field));
    }
    readings
}

fn list_named_parts(survey: &Survey<'_>) -> Vec<Reading> {
    survey.list_certain(
        &|column| column.is_named_as_key || parts::is_partition(survey, column),
        parts::find,
    )
}

pub(super) fn list_open(survey: &Survey<'_>, sources: &[Source]) -> Vec<Reading> {
    let mut readings: Vec<Reading> = sources.iter().flat_map(|source| source(survey)).collect();
    readings.retain(|reading| {
        !survey.context.assumes(&reading.subject, LITERAL) && reading.against.is_none_or(|it| survey.may_be(it))
    });
    readings
}
