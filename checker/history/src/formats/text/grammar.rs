//! The one grammar of values that have lost their type: the cells of a table, and strings that a driver has printed.
//!
//! A text is what it says as JSON or EDN, or as Python, Go, Java, Redis or an SQL shell prints it. Any other is a
//! string.

use std::borrow::Cow;

use super::form::word;
use super::json;
use crate::formats::edn::{Form, Reader};
use crate::formats::error::Place;
use crate::formats::words;
use crate::value::LIST_DEPTH_MAX;

/// The starts of the names that Python puts around a plain value, as in `np.int64(1)`.
const PYTHON_TYPES: [&str; 6] = ["np.int", "np.uint", "np.float", "np.str_(", "UUID(", "Decimal("];

/// Reads a value in a place where only yes or no makes sense.
pub fn parse_flag(form: &Form<'_>) -> Option<bool> {
    match form {
        Form::Boolean(flag) => Some(*flag),
        Form::Integer(number @ (0 | 1)) => Some(*number == 1),
        _ => match &*word(form)?.trim().to_ascii_lowercase() {
            word if words::YES.contains(word) => Some(true),
            word if words::NO.contains(word) => Some(false),
            _ => None,
        },
    }
}

/// Reads `text`, without its outer spaces.
pub fn parse_text(text: &str) -> Form<'_> {
    parse_nested(text, 0)
}

fn parse_nested(text: &str, depth: usize) -> Form<'_> {
    let text = text.trim();
    let text = text.strip_prefix("(integer) ").unwrap_or(text);
    let parsed = match text.as_bytes() {
        [] => Some(Form::Nil),
        [b'0'] | [b'1'..=b'9', ..] if text.len() < 19 && text.bytes().all(|byte| byte.is_ascii_digit()) => {
            text.parse().ok().map(Form::Integer)
        }
        [b'-' | b'0'..=b'9', ..] => json::form(text).map(|number| match text.parse() {
            Ok(_) => number,
            // As in a JSON object, a fraction keeps its digits.
            Err::<i64, _>(_) => Form::Other(Cow::Borrowed(text)),
        }),
        [b'n' | b'N' | b'u' | b'\\' | b'<' | b'(', ..]
            if words::NULLS.iter().any(|null| text.eq_ignore_ascii_case(null)) =>
        {
            Some(Form::Nil)
        }
        _ if text.eq_ignore_ascii_case("true") => Some(Form::Boolean(true)),
        _ if text.eq_ignore_ascii_case("false") => Some(Form::Boolean(false)),
        [b'"', ..] => json::form(text),
        [b'\'', inside @ .., b'\''] if depth > 0 && inside.contains(&b'\\') => unescape(&text[1..text.len() - 1]),
        [b'\'', inside @ .., b'\''] | [b'b', b'\'', inside @ .., b'\''] if !inside.contains(&b'\'') => {
            let end = text.len() - 1;
            Some(Form::Text(Cow::Borrowed(&text[end - inside.len()..end])))
        }
        [.., b']' | b'}' | b')'] if depth <= LIST_DEPTH_MAX => {
            let as_json = json::form(text).map(json::settle_numbers);
            as_json.or_else(|| parse_collection(text, depth + 1))
        }
        _ => None,
    };
    parsed.unwrap_or(Form::Text(Cow::Borrowed(text)))
}

/// Undoes the escapes of a string in a list of Python or DuckDB.
fn unescape<'t>(inside: &str) -> Option<Form<'t>> {
    let mut text = String::new();
    let mut letters = inside.chars();
    while let Some(letter) = letters.next() {
        text.push(match letter {
            '\\' => match letters.next()? {
                'n' => '\n',
                'r' => '\r',
                't' => '\t',
                own @ ('\\' | '\'') => own,
                _ => return None,
            },
            _ => letter,
        });
    }
    Some(Form::Text(Cow::Owned(text)))
}

/// Parses a text that ends in a bracket, and is not JSON.
fn parse_collection(text: &str, depth: usize) -> Option<Form<'_>> {
    let open = text.find(['[', '{', '('])?;
    let (opening, inside) = (&text[..=open], text[open + 1..text.len() - 1].trim());
    let mut items = split_outside(inside, b",")?;
    // In a map of Clojure a space follows each key, so `{1,2}` is a set of Python or an array of PostgreSQL.
    let may_be_edn = opening != "{"
        || items
            .iter()
            .any(|item| split_outside(item, b" ").is_some_and(|words| words.len() > 1));
    if may_be_edn && let Some(form) = parse_edn(text) {
        return Some(form);
    }
    match (opening, &text[text.len() - 1..]) {
        ("set(" | "frozenset(" | "deque(", ")") if inside.is_empty() => return Some(Form::Sequence(Vec::new())),
        ("set(" | "frozenset(" | "deque(" | "Some(", ")") => return Some(parse_nested(inside, depth)),
        ("dict_keys(" | "dict_values(" | "array(", ")") if inside.starts_with('[') => {
            return Some(parse_nested(inside, depth));
        }
        // Python prints these with their type in a list, and without it alone.
        (name, ")") if depth > 1 && PYTHON_TYPES.iter().any(|start| name.starts_with(start)) => {
            return Some(parse_nested(inside.trim_matches('\''), depth));
        }
        ("(", ")") if inside.starts_with("empty ") => items.clear(),
        // Go puts only a space between items.
        ("[" | "map[", "]") if items.len() == 1 => items = split_outside(items[0], b" ")?,
        ("[" | "map[", "]") | ("{", "}") => {}
        ("(", ")") if inside.contains(',') => {}
        _ => return None,
    }
    if matches!(opening, "{" | "map[") {
        let entries = items.iter().map(|item| match split_outside(item, b":=")?[..] {
            [name, value] => Some((parse_nested(name, depth), parse_nested(value, depth))),
            _ => None,
        });
        if let Some(entries) = entries.collect() {
            return Some(Form::Map(entries));
        }
    }
    Some(Form::Sequence(
        items.iter().map(|item| parse_nested(item, depth)).collect(),
    ))
}

/// Parses EDN without symbols, which would rather be the words of another language.
fn parse_edn(text: &str) -> Option<Form<'_>> {
    fn has_symbols(form: &Form<'_>) -> bool {
        match form {
            Form::Sequence(items) | Form::Set(items) => items.iter().any(has_symbols),
            Form::Map(entries) => entries
                .iter()
                .any(|(name, value)| has_symbols(name) || has_symbols(value)),
            _ => matches!(form, Form::Other(Cow::Borrowed(_))),
        }
    }
    let mut reader = Reader::of(text, Place::START).ok()?;
    reader
        .read()
        .ok()
        .filter(|form| reader.is_at_end() && !has_symbols(form))
}

/// Splits `text` at the `separators` outside quotes and brackets. Returns `None` if those do not pair up.
fn split_outside<'t>(text: &'t str, separators: &[u8]) -> Option<Vec<&'t str>> {
    let mut items = Vec::new();
    let mut start = 0;
    let mut depth = 0usize;
    let mut quote = None;
    let mut bytes = text.bytes().enumerate();
    while let Some((at, byte)) = bytes.next() {
        match byte {
            b'\\' => drop(bytes.next()),
            _ if quote.is_some() => quote = quote.filter(|&quote| quote != byte),
            b'"' | b'\'' => quote = Some(byte),
            b'[' | b'{' | b'(' => depth += 1,
            b']' | b'}' | b')' => depth = depth.checked_sub(1)?,
            _ if depth == 0 && separators.contains(&byte) => {
                items.push(text[start..at].trim());
                start = at + 1;
            }
            _ => {}
        }
    }
    items.push(text[start..].trim());
    items.retain(|item| !item.is_empty());
    (depth == 0 && quote.is_none()).then_some(items)
}
