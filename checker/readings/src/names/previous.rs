//! Reads the answers of a map like Java's, whose changes return the value that was there before, or null.

use checker_core::internal::formats::{Naming, Record, Role, Tone, word};

use super::{Finder, verbs};
use checker_core::history::edn::Form;

impl Finder<'_> {
    /// Returns the file's words for the operations that answer so. Only a write if absent shows that the map is of this
    /// kind; without one, the readings judge what writes answer.
    pub(super) fn list_answering_previous(&self) -> Vec<String> {
        let [Some(operations), Some(values), Some(outputs), None] =
            [Role::Op, Role::Value, Role::Output, Role::Ok].map(|role| self.field(role))
        else {
            return Vec::new();
        };
        let changes = self.list_values(operations, |info| matches!(info.name, "write" | "delete" | "cas"));
        let mut words = checker_core::sort::distinct(changes.iter().map(|seen| &*seen.word));
        let mut swaps = words.clone();
        swaps.retain(|word| verbs::SWAPPING.contains(&&*verbs::strip(word)));
        words.retain(|word| {
            let own = changes.iter().filter(|seen| seen.word == *word);
            let own_count = own.clone().count();
            let answers: Vec<_> = own.filter_map(|seen| outputs.at(seen.record)).collect();
            // Java's `putIfAbsent` has null for yes, so beside a null a 1 is a value.
            let has_nulls = verbs::strip(word) == "putifabsent" && own_count > answers.len();
            // Words for yes and no were never written, and some libraries answer with the new value.
            answers.iter().any(|seen| {
                (!seen.is_flag || has_nulls && seen.tone == Tone::Number)
                    && values.given().any(|value| value.number == seen.number)
            }) && answers
                .iter()
                .all(|seen| seen.is_data() && values.at(seen.record).is_none_or(|new| new.number != seen.number))
        });
        if !words.iter().any(|word| is_if_absent(word)) {
            words.clear();
        }
        words.into_iter().chain(swaps).map(str::to_owned).collect()
    }
}

fn is_if_absent(word: &str) -> bool {
    verbs::IF_ABSENT.contains(&&*verbs::strip(word))
}

/// If the operation of `record`, which has returned, is one of `words`, makes it one that must find what it answered.
pub(super) fn apply(record: &mut Record<'_>, words: &[String], naming: &Naming<'_>) {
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
pub(super) fn find_expected<'r, 't>(record: &'r Record<'t>) -> Option<&'r Form<'t>> {
    match (record.given(Role::From), record.given(Role::Value)) {
        (None, Some(Form::Sequence(ends))) => ends.first(),
        (from, _) => from,
    }
}

/// Turns a compare-and-set that has changed nothing, and shown the value, into a read.
pub(super) fn make_read(record: &mut Record<'_>) {
    *record.slot(Role::Op) = Some(Form::Keyword("read"));
    for role in [Role::Value, Role::From, Role::To] {
        *record.slot(role) = None;
    }
}

pub(super) fn has_error(record: &Record<'_>) -> bool {
    let mut others = record.fields.others.iter();
    others.any(|other| Tone::of_field(Tone::of_text(&other.name), &other.value).0.is_adverse())
}
