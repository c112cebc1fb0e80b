//! Shortens commands and replies for messages, and finds where two long replies differ.
//!
//! A value that is too long loses the middle of its texts, lists and maps, so that its other fields stay in view.

use serde_json::Value;
use std::collections::BTreeSet;

/// The most characters of one command or reply.
const SHOWN_MAX: usize = 200;

/// How many equal characters are shown before two texts part, and how many in all.
const EXCERPT_LEAD: usize = 16;
const EXCERPT_MAX: usize = 48;

/// An object with more fields is taken for a map. One with fewer may be a struct, which keeps them all.
const FIELDS_MAX: usize = 16;

/// How much is kept of each part of a value.
#[derive(Clone, Copy)]
struct Limits {
    characters: usize,
    items: usize,
}

/// The limits that are tried, the widest first.
const LIMITS: [Limits; 3] = [
    Limits {
        characters: 48,
        items: 8,
    },
    Limits {
        characters: 24,
        items: 4,
    },
    Limits {
        characters: 12,
        items: 2,
    },
];

/// Returns whether [`show`] leaves something out.
pub(super) fn is_long(value: &Value) -> bool {
    value.to_string().chars().count() > SHOWN_MAX
}

/// Returns the value as JSON, or something like it if that is too long.
pub(super) fn show(value: &Value) -> String {
    if !is_long(value) {
        return value.to_string();
    }
    let mut text = String::new();
    for limits in LIMITS {
        text = abbreviate(value, limits);
        if text.chars().count() <= SHOWN_MAX {
            return text;
        }
    }
    let head: String = text.chars().take(SHOWN_MAX).collect();
    format!("{head}… ({} bytes)", value.to_string().len())
}

fn abbreviate(value: &Value, limits: Limits) -> String {
    match value {
        Value::String(text) => abbreviate_text(text, limits.characters),
        Value::Array(items) => {
            let items = items.iter().map(|item| abbreviate(item, limits));
            format!("[{}]", join_ends(items.collect(), limits.items))
        }
        Value::Object(fields) => {
            let mut parts = Vec::new();
            for (key, inner) in fields {
                // A field's name is worth more than any value, so it always gets the widest limit.
                let key = abbreviate_text(key, LIMITS[0].characters);
                parts.push(format!("{key}:{}", abbreviate(inner, limits)));
            }
            let is_map = fields.len() > FIELDS_MAX;
            format!(
                "{{{}}}",
                join_ends(parts, if is_map { limits.items } else { FIELDS_MAX })
            )
        }
        _ => value.to_string(),
    }
}

fn abbreviate_text(text: &str, most: usize) -> String {
    let characters: Vec<char> = text.chars().collect();
    if characters.len() <= most {
        return Value::from(text).to_string();
    }
    let head = String::from_iter(&characters[..most / 2]);
    let tail = String::from_iter(&characters[characters.len() - most / 2..]);
    format!("{} ({} bytes)", Value::from(format!("{head}…{tail}")), text.len())
}

/// Joins at most `most` parts: the first ones, and the last, which is often the newest.
fn join_ends(mut parts: Vec<String>, most: usize) -> String {
    if parts.len() > most {
        let gap = format!("… {} more", parts.len() - most);
        parts.splice(most - 1..parts.len() - 1, [gap]);
    }
    parts.join(",")
}

/// A place at which two values differ, and what each has there.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Difference {
    /// As in `.items[7].name`. It is empty for the values themselves.
    pub path: String,
    pub one: String,
    pub other: String,
}

/// Returns the first difference between two values, or `None` if they are equal.
pub(super) fn find_difference(one: &Value, other: &Value) -> Option<Difference> {
    compare(String::new(), Some(one), Some(other))
}

fn compare(path: String, one: Option<&Value>, other: Option<&Value>) -> Option<Difference> {
    let (one, other) = match (one, other) {
        _ if one == other => return None,
        (Some(Value::Array(ones)), Some(Value::Array(others))) => return compare_lists(&path, ones, others),
        (Some(Value::Object(ones)), Some(Value::Object(others))) => {
            let mut keys = ones.keys().chain(others.keys());
            let key = keys.find(|key| ones.get(*key) != others.get(*key))?;
            let step: String = key.chars().take(EXCERPT_MAX).collect();
            return compare(format!("{path}.{step}"), ones.get(key), others.get(key));
        }
        (Some(Value::String(one)), Some(Value::String(other))) => {
            let equal = one.chars().zip(other.chars()).take_while(|(a, b)| a == b).count();
            let start = equal.saturating_sub(EXCERPT_LEAD);
            (excerpt(one, start), excerpt(other, start))
        }
        _ => (show_or_absent(one), show_or_absent(other)),
    };
    Some(Difference { path, one, other })
}

/// Prefers an item that the other list lacks. One missing item shifts all later ones, and a list may be a hash set.
fn compare_lists(path: &str, ones: &[Value], others: &[Value]) -> Option<Difference> {
    let (at, one, other) = match (find_extra(ones, others), find_extra(others, ones)) {
        (Some(at), Some(other_at)) => (at, ones.get(at), others.get(other_at)),
        (Some(at), None) => (at, ones.get(at), None),
        (None, Some(at)) => (at, None, others.get(at)),
        (None, None) => {
            let at = ones.iter().zip(others).take_while(|(a, b)| a == b).count();
            (at, ones.get(at), others.get(at))
        }
    };
    compare(format!("{path}[{at}]"), one, other)
}

/// Returns the position of the first of `items` that is not among `others`.
fn find_extra(items: &[Value], others: &[Value]) -> Option<usize> {
    let others: BTreeSet<String> = others.iter().map(Value::to_string).collect();
    items.iter().position(|item| !others.contains(&item.to_string()))
}

fn show_or_absent(value: Option<&Value>) -> String {
    value.map_or_else(|| "absent".to_owned(), show)
}

/// Quotes a text from the character `start` on.
fn excerpt(text: &str, start: usize) -> String {
    let mut rest = text.chars().skip(start);
    let part: String = rest.by_ref().take(EXCERPT_MAX).collect();
    let before = if start > 0 { "…" } else { "" };
    let after = if rest.next().is_some() { "…" } else { "" };
    Value::from(format!("{before}{part}{after}")).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn say(one: &Value, other: &Value) -> String {
        let Difference { path, one, other } = find_difference(one, other).unwrap();
        format!("{path}: {one} and {other}")
    }

    #[test]
    fn a_long_value_keeps_its_fields_and_the_ends_of_its_parts() {
        let command = json!({ "items": Vec::from_iter(0..5000), "payload": "é".repeat(100_000) + "-12", "zone": 7 });
        let payload = format!("\"{}…{}-12\" (200003 bytes)", "é".repeat(24), "é".repeat(21));
        let expected = format!(r#"{{"items":[0,1,2,3,4,5,6,… 4992 more,4999],"payload":{payload},"zone":7}}"#);
        assert_eq!(show(&command), expected);
    }

    #[test]
    fn a_short_value_is_whole_and_a_deep_one_is_cut() {
        let short = json!(Vec::from_iter(0..30));
        assert_eq!(show(&short), short.to_string());
        let deep = (0..10).fold(json!(1), |inner, _| json!([inner, inner]));
        assert!(show(&deep).ends_with("… (4093 bytes)"), "{}", show(&deep));
    }

    #[test]
    fn the_difference_is_found_in_the_middle_of_a_text_or_a_list() {
        let text = |middle: &str| json!({ "id": 1, "text": format!("{}{middle}{}", "a".repeat(999), "z".repeat(999)) });
        let around = |middle: &str| format!("\"…{}{middle}{}…\"", "a".repeat(16), "z".repeat(31));
        assert_eq!(
            say(&text("1"), &text("2")),
            format!(".text: {} and {}", around("1"), around("2"))
        );
        assert_eq!(say(&json!([3, 1]), &json!([1, 2, 3])), "[1]: absent and 2");
        assert_eq!(say(&json!([1, 2]), &json!([2, 1])), "[0]: 1 and 2");
        assert_eq!(say(&json!([0, { "n": 1 }]), &json!([0, { "n": 2 }])), "[1].n: 1 and 2");
    }
}
