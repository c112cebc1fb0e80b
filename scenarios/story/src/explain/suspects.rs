//! The values that a failure is about, and the events that mention them.
//!
//! They come from the operations that contradict each other and from the words of the violation. A text such as
//! `"c1.4----"` is written once in a run, so it identifies one write wherever it appears. A number counts only together
//! with its name, as in `slot 3`. Numbers that are joined by "of", as in `command 7 of session 1`, identify a record.

use super::past::Past;
use crate::chronicle::Event;
use crate::timeline::operations::RefusalRole;
use serde_json::Value;

/// The maximum number of texts, and of numbers, that are followed.
const FOLLOWED_MAX: usize = 4;

/// The words before a number that do not name it.
const FILLERS: [&str; 22] = [
    "a", "and", "answered", "at", "but", "by", "for", "from", "had", "has", "in", "is", "node", "not", "of", "on",
    "only", "or", "than", "to", "was", "with",
];

/// What to look for in messages, events and states.
#[derive(Debug, Default)]
pub(crate) struct Suspects {
    /// The texts, most important first.
    pub texts: Vec<String>,
    /// The numbers, each with its name.
    pub numbers: Vec<(String, u64)>,
    /// The records, each as its named numbers.
    pub records: Vec<Vec<(String, u64)>>,
}

impl Suspects {
    /// Collects the suspects of the failure. At any other moment, they are the values of the explained step's answer.
    pub(crate) fn of(past: Past<'_>) -> Self {
        let (scene, mut found) = (past.scene, Self::default());
        if !past.is_failure() {
            let rows = scene.units.rows(scene.units.root(past.focus));
            rows.for_each(|row| found.add_operation(past.event(row)));
            return found;
        }
        for part in [RefusalRole::Stuck, RefusalRole::Core, RefusalRole::Context] {
            for operation in scene.operations.list.iter().filter(|one| one.part == part) {
                let rows = operation
                    .returned
                    .into_iter()
                    .filter(|row| past.event(*row).kind == "return");
                rows.chain([operation.call])
                    .for_each(|row| found.add_operation(past.event(row)));
            }
        }
        if let Some(violated) = &scene.violated {
            found.add_words(&violated.message, !scene.tells.log);
        }
        found
    }

    fn add_operation(&mut self, event: &Event) {
        let pointers: &[&str] = match &*event.kind {
            "invoke" => &["/value", "/to"],
            "return" => &["/value/value"],
            _ => return,
        };
        let Some(content) = event.fields.value("operation").or_else(|| event.fields.value("reply")) else {
            return;
        };
        for text in pointers.iter().filter_map(|pointer| content.pointer(pointer)?.as_str()) {
            self.add_text(text);
        }
        if let Some(key) = content["key"].as_u64() {
            self.add_number("key", key);
        }
    }

    fn add_words(&mut self, message: &str, has_records: bool) {
        message
            .split('"')
            .skip(1)
            .step_by(2)
            .for_each(|quoted| self.add_text(quoted));
        let words = message.split_whitespace();
        let words: Vec<&str> = words
            .map(|word| word.trim_matches(|c: char| ",.;:()[]".contains(c)))
            .collect();
        let mut in_records = Vec::new();
        for (place, phrase) in words.windows(5).enumerate().filter(|_| has_records) {
            if let [name, number, "of", owner, its] = phrase
                && let (Ok(number), Ok(its)) = (number.parse(), its.parse())
                && self.records.len() < FOLLOWED_MAX
            {
                self.records
                    .push(vec![((*name).to_owned(), number), ((*owner).to_owned(), its)]);
                in_records.extend([place + 1, place + 4]);
            }
        }
        for (place, word) in words
            .iter()
            .enumerate()
            .filter(|(place, _)| !in_records.contains(place))
        {
            let name = place.checked_sub(1).map_or("", |before| words[before]);
            let is_name = !name.is_empty() && name.chars().all(|c| c.is_alphabetic() || c == '_');
            if let Some(key) = word.strip_prefix('k').and_then(|key| key.parse().ok()) {
                self.add_number("key", key);
            } else if let Ok(number) = word.parse() {
                if is_name && !FILLERS.contains(&name) {
                    self.add_number(&name.to_lowercase(), number);
                }
            } else if word.contains(['.', '-']) && word.contains(char::is_numeric) && !word.contains('"') {
                self.add_text(word);
            }
        }
    }

    fn add_text(&mut self, text: &str) {
        // A long value is abbreviated in messages, so its beginning must do. A shorter one would match by chance.
        let head: String = text.chars().take(24).collect();
        // A number that is cut in two would not be found, since `has_text` takes numbers whole.
        let text = match head.len() < text.len() {
            true => head.trim_end_matches(|c: char| c.is_ascii_digit()).to_owned(),
            false => head,
        };
        if text.len() >= 3 && self.texts.len() < FOLLOWED_MAX && !self.texts.contains(&text) {
            self.texts.push(text);
        }
    }

    fn add_number(&mut self, name: &str, number: u64) {
        let named = (name.to_owned(), number);
        if self.numbers.len() < FOLLOWED_MAX && !self.numbers.contains(&named) {
            self.numbers.push(named);
        }
    }

    /// Returns whether a value has one of the numbers under its name, as a field or as the key of a map.
    pub(crate) fn has_number(&self, value: &Value) -> bool {
        match value {
            Value::Array(items) => items.iter().any(|item| self.has_number(item)),
            Value::Object(fields) => fields.iter().any(|(field, inner)| {
                let is_it = |(name, number): &(String, u64)| {
                    field.contains(name.as_str())
                        && (inner.as_u64() == Some(*number) || inner.get(number.to_string()).is_some())
                };
                self.numbers.iter().any(is_it) || self.has_number(inner)
            }),
            _ => false,
        }
    }
}

/// Returns whether a string holds `text`, and does not go on with its last number: `c2.7` is not in `c2.71`.
pub(crate) fn is_within(text: &str, string: &str) -> bool {
    let is_digit = |c: char| c.is_ascii_digit();
    let mut rests = string.match_indices(text).map(|(at, _)| &string[at + text.len()..]);
    rests.any(|rest| !(text.ends_with(is_digit) && rest.starts_with(is_digit)))
}

/// Returns whether a value holds `text` anywhere.
pub(crate) fn has_text(value: &Value, text: &str) -> bool {
    match value {
        Value::String(string) => is_within(text, string),
        Value::Array(items) => items.iter().any(|item| has_text(item, text)),
        Value::Object(fields) => fields.values().any(|inner| has_text(inner, text)),
        _ => false,
    }
}
