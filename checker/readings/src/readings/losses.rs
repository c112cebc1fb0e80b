//! Readings of a file whose writer has lost something: it cut cells short, rounded numbers or left values escaped.
//!
//! What is lost cannot be checked, so these readings only ever stop a verdict.

use super::edits::Edits;
use super::numbering::integer_answer;
use super::survey::{INTEGER, Survey, visit_reads};
use super::{Outcome, Reading};
use checker_core::history::{Atom, History, Op, OperationId, TextId, Value};
use checker_core::internal::formats::words;
use checker_core::sort;

pub(super) fn list(survey: &Survey<'_>) -> Vec<Reading> {
    if survey.history.import().evidence.is_of_jepsen() {
        return Vec::new();
    }
    [
        read_as_cut(survey.history),
        read_as_rounded(survey.history),
        read_as_printed(survey),
        read_as_totals(survey),
    ]
    .into_iter()
    .flatten()
    .collect()
}

fn leave_unchecked(subject: &str, meaning: &'static str, ids: Vec<OperationId>) -> Reading {
    let mut reading = Reading::new(subject, meaning, move |history| history.set_outputs(&ids, None));
    reading.is_partial = true;
    reading
}

/// Returns whether `atom` is a text that is `wanted`, or a list with one.
fn has_text(history: &History, atom: Atom, wanted: &dyn Fn(Atom, &str) -> bool) -> bool {
    match history.value(atom) {
        Value::Text(text) | Value::Other(text) => wanted(atom, text),
        _ => history.items(atom).iter().any(|&item| has_text(history, item, wanted)),
    }
}

/// Returns whether `text` is what SQL shells, data frames and Node print in place of a value that is too long.
fn is_cut(text: &str) -> bool {
    // A short text may well end in dots of its own.
    text.ends_with('…') && text.len() > 12
        || text.ends_with("...") && text.len() > 40
        || text.starts_with("... ") && text.contains(" more item")
        || is_rounded(text)
}

/// Writers keep at least six digits, so a smaller number with an exponent is whole.
fn is_rounded(text: &str) -> bool {
    text.split_once("e+").is_some_and(|(digits, exponent)| {
        digits.contains('.') && digits.parse::<f64>().is_ok() && exponent.parse::<u32>().is_ok_and(|it| it >= 6)
    })
}

fn read_as_cut(history: &History) -> Option<Reading> {
    let mut texts = (0..history.texts() as u32).map(|index| history.text(TextId::at(index)));
    if !history.import().evidence.is_table || !texts.any(|text| is_cut(text) || words::PLACEHOLDERS.contains(text)) {
        return None;
    }
    let first = history.ids().find(|&id| {
        let op = history.operation(id).op;
        let mut atoms = op
            .arguments()
            .chain([op.key()])
            .chain(history.packed()[id.index()].last_argument_and_answer().1);
        atoms.any(|atom| {
            has_text(history, atom, &|item, text| {
                is_cut(text) || item != atom && words::PLACEHOLDERS.contains(text)
            })
        })
    })?;
    // Any other operation may depend on such a value or key.
    let reading = leave_unchecked("cells", "cut", history.ids().collect());
    let says = "one was cut short or rounded for display, so that the table must be exported again in full";
    Some(
        reading
            .worded("the values in this row are whole", says)
            .at(history, first),
    )
}

/// With six digits, all Unix times of a test are equal, and nearly any history passes.
fn read_as_rounded(history: &History) -> Option<Reading> {
    let is_flat = history.import().evidence.is_table
        && history.len() > 1
        && history.earliest() == history.latest()
        && history.latest() > 1_000_000_000;
    is_flat.then(|| {
        leave_unchecked("times", "rounded", history.ids().collect())
            .worded("all operations ran at one moment", "the times were rounded for display")
            .against(Outcome::Passes)
    })
}

/// A text that nobody wrote may be a value or a list in a notation that the grammar does not know.
fn read_as_printed(survey: &Survey<'_>) -> Option<Reading> {
    let history = survey.history;
    let has_notation = |text: &str| text.contains('\\') || text.ends_with([']', ')', '}']);
    let mut texts = (0..history.texts() as u32).map(|index| history.text(TextId::at(index)));
    if !survey.may_be(Outcome::Fails) || !texts.any(has_notation) {
        return None;
    }
    let operations = history.operations().chain(history.import().failed.iter().copied());
    let mut written: Vec<Atom> = operations.flat_map(|it| it.op.arguments()).collect();
    let mut next = 0;
    while let Some(&atom) = written.get(next) {
        written.extend(history.items(atom));
        next += 1;
    }
    let written = sort::distinct(written.into_iter());
    // Nobody writes what appends add up to, but it begins as one of them does.
    let initials = sort::distinct(written.iter().filter_map(|&atom| match history.value(atom) {
        Value::Text(text) if survey.shapes.appends_to_strings() => text.bytes().next(),
        _ => None,
    }));
    let is_printed = |atom, text: &str| {
        has_notation(text) && written.binary_search(&atom).is_err() && !initials.contains(&text.as_bytes()[0])
    };
    let mut ids = Vec::new();
    for (id, operation) in history.ids().zip(history.operations()) {
        visit_reads(history, &operation, &mut |_, found| {
            ids.extend(has_text(history, found, &is_printed).then_some(id));
        });
    }
    let &first = ids.first()?;
    let says = "it is escaped or printed in an unknown way, and should be recorded as JSON";
    Some(
        leave_unchecked("answers", "printed", ids)
            .worded("this answer is one that nobody wrote", says)
            .at(history, first),
    )
}

/// If reads only ever find the value of some addition, those values may be totals, of amounts that nobody recorded.
fn read_as_totals(survey: &Survey<'_>) -> Option<Reading> {
    let (history, shapes) = (survey.history, survey.shapes);
    if !survey.may_be(Outcome::Fails) || !shapes.is_counter() || shapes.answers("add") & INTEGER != 0 {
        return None;
    }
    let added: Vec<_> = history
        .operations()
        .filter_map(|it| match it.op {
            Op::Add {
                key,
                value: Atom::Integer(value),
            } => Some((key, value)),
            _ => None,
        })
        .collect();
    let distinct = sort::distinct(added.iter().copied());
    let read = sort::distinct(
        history
            .operations()
            .filter_map(|it| Some((it.op.key(), integer_answer(&it).filter(|&total| total != 0)?))),
    );
    // Totals of plain increments have no gaps, and `numbering` checks those in full.
    let has_gaps = distinct.iter().any(|&(_, value)| value > added.len() as i64);
    let is_shown = has_gaps
        && distinct.len() == added.len()
        && read.len() > 1
        && read.iter().all(|total| distinct.binary_search(total).is_ok());
    is_shown.then(|| {
        leave_unchecked("amounts", "unrecorded", history.ids().collect())
            .worded("the value of an addition is its amount", "it is the new total")
    })
}
