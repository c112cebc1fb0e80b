//! Puts a system's values and texts into one short line that is safe on a terminal.

use serde_json::Value;
use std::fmt::Write as _;

/// The most characters that one value takes in a line.
pub(super) const VALUE_MAX: usize = 60;
/// The most characters that a text or a whole event takes.
pub const TEXT_MAX: usize = 200;

/// Formats a value in at most `chars_max` characters, without quotes around keys and without control characters.
///
/// ```
/// let entry = serde_json::json!({ "op": [4, "x"], "view": 2 });
/// assert_eq!(simulator::trace::format_value(&entry, 60), r#"{op: [4, "x"], view: 2}"#);
/// assert_eq!(simulator::trace::format_value(&entry, 8), "{op: [4…");
/// ```
pub fn format_value(value: &Value, chars_max: usize) -> String {
    let mut text = String::new();
    // A character has at most four bytes.
    write_value(value, chars_max.saturating_mul(4), &mut text);
    shorten(&text, chars_max)
}

fn write_value(value: &Value, bytes_max: usize, text: &mut String) {
    let mut write_all = |open, items: &mut dyn Iterator<Item = (Option<&String>, &Value)>, close| {
        text.push(open);
        for (place, (key, item)) in items.enumerate() {
            if text.len() > bytes_max {
                break;
            }
            text.push_str(if place > 0 { ", " } else { "" });
            if let Some(key) = key {
                let _ = write!(text, "{key}: ");
            }
            write_value(item, bytes_max, text);
        }
        text.push(close);
    };
    match value {
        Value::Array(items) => write_all('[', &mut items.iter().map(|item| (None, item)), ']'),
        Value::Object(items) => write_all('{', &mut items.iter().map(|(key, item)| (Some(key), item)), '}'),
        Value::String(string) => _ = write!(text, "\"{string}\""),
        scalar => _ = write!(text, "{scalar}"),
    }
}

/// Escapes control characters and those that reorder text, and ends with `…` what is longer than `chars_max`.
pub(super) fn shorten(text: &str, chars_max: usize) -> String {
    let mut chars = Vec::new();
    for c in text.chars().take(chars_max.saturating_add(1)) {
        if c.is_control() || matches!(c, '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}') {
            chars.extend(c.escape_default());
        } else {
            chars.push(c);
        }
    }
    if chars.len() > chars_max {
        chars.truncate(chars_max.saturating_sub(1));
        chars.push('…');
    }
    chars.into_iter().collect()
}
