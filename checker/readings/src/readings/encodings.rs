//! Readings of a failure that comes from how the driver has written values down, and not from its system.

use super::edits::Edits;
use super::survey::{Ending, LIST, NULL, Survey, TEXT};
use super::{Outcome, Reading};
use checker_core::history::{Atom, Op, Output, Value};

pub(super) fn list(survey: &Survey<'_>) -> Vec<Reading> {
    if !survey.may_be(Outcome::Fails) || survey.history.import().evidence.is_of_jepsen() {
        return Vec::new();
    }
    let readings = [
        read_as_encoded(survey),
        read_as_wrapped(survey),
        read_as_tombstone(survey),
    ];
    readings.into_iter().flatten().collect()
}

/// If several reads find strings and never one that was written, those are rather not decoded, or no answers at all.
fn read_as_encoded(survey: &Survey<'_>) -> Option<Reading> {
    let (history, shapes) = (survey.history, survey.shapes);
    if shapes.answers("read") & !NULL != TEXT || shapes.arguments("append") != 0 {
        return None;
    }
    let ids: Vec<_> = history.ids().filter(|&id| survey.ending(id) == Ending::Found).collect();
    let found = checker_core::sort::distinct(
        ids.iter()
            .filter_map(|id| history.packed()[id.index()].last_argument_and_answer().1),
    );
    if !survey.flows().reads.is_empty() || found.len() > survey.flows().writes.len() || found.len() < 2 && ids.len() < 3
    {
        return None;
    }
    // A value of another key is in the right encoding.
    if survey
        .flows()
        .numbers
        .keys()
        .any(|(_, value)| found.binary_search(value).is_ok())
    {
        return None;
    }
    let first = ids[0];
    let mut reading = Reading::new("answers", "encoded", move |history| history.set_outputs(&ids, None));
    reading.is_partial = true;
    Some(
        reading
            .worded(
                "no read finds a value that was written",
                "answers are in another encoding",
            )
            .at(history, first),
    )
}

/// An answer may hold a written value beside other things, as a batch does, or a record with its offset.
fn read_as_wrapped(survey: &Survey<'_>) -> Option<Reading> {
    let (history, shapes) = (survey.history, survey.shapes);
    if shapes.all_answers() & LIST == 0
        || shapes.all_arguments() & LIST != 0
        || survey.context.model.as_deref() == Some("versioned-register")
    {
        return None;
    }
    let lists_elements = shapes.arguments("append") | shapes.arguments("add") != 0;
    let first = survey.find(&|it| {
        let Some(Output::Value(answer)) = it.output else {
            return false;
        };
        // A log or a set is read as a list, so there the wrapping is one level down.
        let element = if lists_elements {
            history.items(answer).first().copied()
        } else {
            Some(answer)
        };
        element.is_some_and(|element| holds_written(survey, it.op.key(), element))
    })?;
    let mut reading = Reading::new("answers", "wrapped", |history| {
        history.edit_all(&|it| {
            if matches!(it.output, Some(Output::Value(_))) {
                it.output = None;
            }
        });
    });
    reading.is_partial = true;
    let says = "it has values wrapped in it, which should each be recorded bare";
    Some(
        reading
            .worded("this answer is one that nobody wrote", says)
            .at(history, first),
    )
}

fn holds_written(survey: &Survey<'_>, key: Atom, list: Atom) -> bool {
    let mut items = survey.history.items(list).iter();
    items.any(|&item| survey.flows().numbers.contains_key(&(key, item)) || holds_written(survey, key, item))
}

/// A store may delete by writing a special value.
fn read_as_tombstone(survey: &Survey<'_>) -> Option<Reading> {
    let history = survey.history;
    let first = survey.find(&|it| {
        let Op::Write {
            value: Atom::Text(text),
            ..
        } = it.op
        else {
            return false;
        };
        let word = history.text(text).trim_matches(['_', '<', '>']);
        word.eq_ignore_ascii_case("tombstone") || word.eq_ignore_ascii_case("deleted")
    })?;
    let word = history.operation(first).op.arguments().next()?;
    let reading = Reading::new("tombstones", "absent", move |history| {
        history.replace_value(word, Value::Null);
    });
    Some(
        reading
            .worded(&format!("{} is a value", history.value(word)), "it deletes the key")
            .at(history, first),
    )
}
