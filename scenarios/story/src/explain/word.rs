//! Finds a word that stands by itself, in a text or in an event.

use crate::chronicle::Event;
use serde_json::Value;

/// Returns whether `word` is in `text`, with no letter or digit that goes on with it at either end.
pub(super) fn has_word(text: &str, word: &str) -> bool {
    find_word(text, word).next().is_some()
}

/// Returns the offsets at which `text` has `word` in that way.
pub(super) fn find_word(text: &str, word: &str) -> impl Iterator<Item = usize> {
    let is_part = char::is_alphanumeric;
    text.match_indices(word).map(|(start, _)| start).filter(move |&start| {
        let goes_back = word.starts_with(is_part) && text[..start].ends_with(is_part);
        let goes_on = word.ends_with(is_part) && text[start + word.len()..].starts_with(is_part);
        !goes_back && !goes_on
    })
}

/// Returns whether a path of an event has `word`.
pub(super) fn names_file(event: &Event, word: &str) -> bool {
    // In other events, `from` and `to` are no paths.
    let names: &[&str] = if event.kind == "squall:change" {
        &["from", "to"]
    } else {
        &["path"]
    };
    names
        .iter()
        .any(|name| event.fields.text(name).is_some_and(|path| has_word(&path, word)))
}

/// Returns whether a message, an operation, a result, a path or a log record of an event has `word`.
pub(super) fn mentions(event: &Event, word: &str) -> bool {
    let fields = event.fields.unpack();
    let mut values = ["message", "operation", "reply"]
        .into_iter()
        .filter_map(|name| fields.value(name));
    let literal = word.parse::<Value>().ok();
    values.any(|value| holds(&value, word, literal.as_ref()))
        || names_file(event, word)
        || event.log_records().iter().any(|record| has_word(&record.text, word))
}

/// `literal` is `word` read as JSON, which numbers, booleans and `null` are compared with.
fn holds(value: &Value, word: &str, literal: Option<&Value>) -> bool {
    match value {
        Value::String(text) => has_word(text, word),
        Value::Array(items) => items.iter().any(|item| holds(item, word, literal)),
        Value::Object(fields) => fields.values().any(|field| holds(field, word, literal)),
        other => literal == Some(other),
    }
}
