//! Reads the answers of a map like Java's, whose changes return the value that was there before, or null.

use crate::verbs;
use checker_core::history::edn::Form;
use checker_core::internal::formats::{Naming, Record, Role, Tone, word, words};

pub(crate) fn is_if_absent(word: &str) -> bool {
    words::IF_ABSENT.contains(&verbs::strip(word))
}

/// If the operation of `record`, which has returned, is one of `words`, makes it one that must find what it answered.
pub(crate) fn apply(record: &mut Record<'_>, words: &[String], naming: &Naming<'_>) {
    let Some(name) = words
        .iter()
        .find(|own| record.given(Role::Op).and_then(word) == Some(own))
    else {
        return;
    };
    let previous = record.given(Role::Output).cloned();
    if is_if_absent(name) {
        if previous.is_some() {
            make_read(record);
        } else {
            *record.slot(Role::Ok) = Some(Form::Boolean(true));
        }
        return;
    }
    // Beside an error, null is no answer.
    if previous.is_none() && has_error(record) || naming.function(name) == naming.function("cas") {
        return;
    }
    *record.slot(Role::Op) = Some(Form::Keyword("cas"));
    *record.slot(Role::From) = previous.or(Some(Form::Nil));
    *record.slot(Role::To) = record.slot(Role::Value).take().or(Some(Form::Nil));
    *record.slot(Role::Output) = None;
    *record.slot(Role::Ok) = Some(Form::Boolean(true));
}

/// Returns the value that a compare-and-set expects.
pub(crate) fn find_expected<'r, 't>(record: &'r Record<'t>) -> Option<&'r Form<'t>> {
    match (record.given(Role::From), record.given(Role::Value)) {
        (None, Some(Form::Sequence(ends))) => ends.first(),
        (from, _) => from,
    }
}

/// Turns a compare-and-set that has changed nothing, and shown the value, into a read.
pub(crate) fn make_read(record: &mut Record<'_>) {
    *record.slot(Role::Op) = Some(Form::Keyword("read"));
    for role in [Role::Value, Role::From, Role::To] {
        *record.slot(role) = None;
    }
}

pub(crate) fn has_error(record: &Record<'_>) -> bool {
    let mut others = record.fields.others.iter();
    others.any(|other| Tone::of_field(Tone::of_text(&other.name), &other.value).0.is_adverse())
}
