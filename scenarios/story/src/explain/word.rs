//! Finds a word that stands by itself, in a text or in an event.

use crate::chronicle::Event;
use serde_json::Value;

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
