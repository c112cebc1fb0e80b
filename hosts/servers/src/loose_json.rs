//! Reads what SDKs take for JSON. They print whatever a detail holds: a NaN, a lone surrogate, a control character.
//!
//! A text is repaired token by token and then parsed strictly, so a mistake in its structure is still an error.
//!
//! No crate that was tried reads all of that, and a refused line makes its run inconclusive. `serde_json`, `json5`,
//! `jiter` and libyaml all refuse `"\udce9"`, which Python's SDK writes for a byte that is no UTF-8. The first three
//! also refuse C++'s `-nan` and `inf`.

use serde_json::Value;

/// What lies deeper is left out. `serde_json` gives up at 128.
const DEPTH_MAX: usize = 64;
const PUNCTUATION: [char; 6] = ['{', '}', '[', ']', ':', ','];

/// Splits a text into strings, punctuation, spaces and other words. Together they are the whole text.
pub(crate) fn list_tokens(mut text: &str) -> impl Iterator<Item = &str> {
    std::iter::from_fn(move || {
        let first = text.chars().next()?;
        let len = if first == '"' {
            measure_string(text)
        } else if ends_word(first) {
            first.len_utf8()
        } else {
            text.find(ends_word).unwrap_or(text.len())
        };
        let (token, rest) = text.split_at(len);
        text = rest;
        Some(token)
    })
}

fn ends_word(it: char) -> bool {
    it == '"' || it.is_ascii_whitespace() || PUNCTUATION.contains(&it)
}

/// Returns the length of the string with which `text` begins, or of all of it if that is not closed.
fn measure_string(text: &str) -> usize {
    let mut is_escaped = false;
    for (index, byte) in text.bytes().enumerate().skip(1) {
        if byte == b'"' && !is_escaped {
            return index + 1;
        }
        is_escaped = byte == b'\\' && !is_escaped;
    }
    text.len()
}

/// Splits a text after each outermost object. The last part is the rest, which is empty if the text ends with one.
pub(crate) fn split(text: &str) -> Vec<&str> {
    let mut parts = Vec::new();
    let mut start = 0;
    let mut end = 0;
    let mut depth = 0_usize;
    for token in list_tokens(text) {
        end += token.len();
        match token {
            "{" => depth += 1,
            "}" if depth == 1 => {
                parts.push(&text[start..end]);
                start = end;
                depth = 0;
            }
            "}" => depth = depth.saturating_sub(1),
            _ => {}
        }
    }
    parts.push(&text[start..]);
    parts
}

pub(crate) fn parse(text: &str) -> Option<Value> {
    serde_json::from_str(text)
        .or_else(|_| serde_json::from_str(&repair(text)))
        .ok()
}

fn repair(text: &str) -> String {
    let mut repaired = String::new();
    let mut depth = 0_usize;
    for token in list_tokens(text) {
        let opens = matches!(token, "{" | "[");
        depth += usize::from(opens);
        if depth > DEPTH_MAX {
            if opens && depth == DEPTH_MAX + 1 {
                repaired += "\"…\"";
            }
        } else if token.starts_with('"') {
            repaired += &repair_string(token);
        } else if token.starts_with(ends_word) || serde_json::from_str::<Value>(token).is_ok() {
            repaired += token;
        } else {
            // Such as `NaN`, `-inf` or `1e999`.
            repaired += &Value::from(token).to_string();
        }
        depth = depth.saturating_sub(matches!(token, "}" | "]").into());
    }
    repaired
}

/// Escapes control characters, and keeps as text each escape that stands for no character.
fn repair_string(mut rest: &str) -> String {
    let mut repaired = String::new();
    while let Some(first) = rest.chars().next() {
        let mut len = first.len_utf8();
        match first {
            '\\' if let Some(escape) = find_escape(rest) => {
                repaired += escape;
                len = escape.len();
            }
            '\\' => repaired += r"\\",
            '\0'..' ' => repaired += &format!("\\u{:04x}", u32::from(first)),
            _ => repaired.push(first),
        }
        rest = &rest[len..];
    }
    repaired
}

/// Returns the valid escape with which `text` begins: one such as `\n`, one with four digits, or a surrogate pair.
fn find_escape(text: &str) -> Option<&str> {
    let mut candidates = [2, 6, 12].into_iter().filter_map(|len| text.get(..len));
    candidates.find(|escape| serde_json::from_str::<char>(&format!("\"{escape}\"")).is_ok())
}
