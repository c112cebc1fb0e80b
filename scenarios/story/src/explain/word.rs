//! `explain --follow`: tells all that has one word, in a whole trace.

use super::selection::Selection;
use super::telling::Telling;
use super::{Scene, Sentence, servers};
use crate::chronicle::{Chronicle, Event};
use checker::internal::sort;
use serde_json::Value;

impl Chronicle {
    /// Tells each step that has `word`. It must stand by itself, so `job-1` is not in `job-17`.
    pub fn follow(&self, word: &str) -> Vec<Sentence> {
        let scene = Scene::new(self);
        let Some(last) = self.events.len().checked_sub(1) else {
            return Vec::new();
        };
        if self.scenario.is_of_servers() {
            let past = scene.past(last);
            let mut selection = Selection::default();
            selection.facts = servers::follow::list_facts(past, word);
            return Telling::new(past, &selection).tell(&Vec::from_iter(&selection.facts));
        }
        // The notes of the checks have no place, and are nothing that happened in the run.
        let rows = (0..=last).filter(|row| self.events[*row].place().is_some() && mentions(&self.events[*row], word));
        scene
            .steps
            .sentences(&sort::distinct(rows.map(|row| scene.steps.root(row))))
    }
}

/// Returns whether `word` is in `text`, with no letter or digit that goes on with it at either end.
pub(super) fn has_word(text: &str, word: &str) -> bool {
    let is_part = char::is_alphanumeric;
    text.match_indices(word).any(|(start, _)| {
        let goes_back = word.starts_with(is_part) && text[..start].ends_with(is_part);
        let goes_on = word.ends_with(is_part) && text[start + word.len()..].starts_with(is_part);
        !goes_back && !goes_on
    })
}

/// Returns whether a message, an operation, a result, a path or a log record of an event has `word`.
pub(super) fn mentions(event: &Event, word: &str) -> bool {
    let fields = event.fields.unpack();
    let mut values = ["message", "operation", "reply", "path"]
        .into_iter()
        .filter_map(|name| fields.value(name));
    values.any(|value| holds(&value, word)) || event.log_records().iter().any(|record| has_word(&record.text, word))
}

fn holds(value: &Value, word: &str) -> bool {
    match value {
        Value::String(text) => has_word(text, word),
        Value::Array(items) => items.iter().any(|item| holds(item, word)),
        Value::Object(fields) => fields.values().any(|field| holds(field, word)),
        other => word.parse::<Value>().is_ok_and(|it| it == *other),
    }
}
