//! Puts JSON values of unknown shape into words: a system's messages, its events and its state.
//!
//! The result is one line of bounded length, without the punctuation of JSON or of Rust: `key 3, newest (tag 2, value
//! "c1.4")`. A value that is too long loses the middle of its lists and its innermost parts first, so that every field
//! at the top is still named.

pub(crate) mod operations;

use checker::internal::sort;
use serde_json::{Map, Value};
use squall_base::text::counted;

/// How much of a value is shown.
#[derive(Clone, Copy, Debug)]
struct Detail {
    /// The most items of a list or entries of a map.
    items: usize,
    /// The most levels of nesting.
    depth: usize,
    /// The characters that are shown of the beginning of a payload. Of its end, half as many are.
    head: usize,
}

impl Detail {
    const fn new(items: usize, depth: usize, head: usize) -> Self {
        Self { items, depth, head }
    }
}

/// The levels of detail that are tried, fullest first.
const DETAILS: [Detail; 5] = [
    Detail::new(12, 6, 16),
    Detail::new(3, 4, 16),
    Detail::new(1, 3, 8),
    Detail::new(1, 2, 8),
    Detail::new(1, 1, 8),
];

/// The most characters of a string.
const STRING_MAX: usize = 40;
/// The most characters of a string of several words, which may be a whole message.
const WORDS_MAX: usize = 90;
/// A longer string is a payload, which is known by its ends and its length.
const PAYLOAD_MIN: usize = 256;
/// An object with more fields is a map, which may lose some, and not a struct.
const FIELDS_MAX: usize = 64;

/// Describes a value in about `most` characters, with brackets around it if it has parts.
pub(crate) fn describe(value: &Value, most: usize) -> String {
    fit(most, |detail| render(value, detail))
}

/// Describes a value in about `most` characters, without brackets around a struct's fields or a tuple's items.
pub(crate) fn describe_parts(value: &Value, most: usize) -> String {
    fit(most, |detail| match value {
        Value::Object(fields) if !is_operation(fields) => render_fields(fields, detail),
        Value::Array(items) => render_items(items, detail),
        Value::Null => String::new(),
        other => render(other, detail),
    })
}

/// Returns the fullest rendering that fits, or else the beginning of the shortest.
fn fit(most: usize, render: impl Fn(Detail) -> String) -> String {
    let mut text = String::new();
    for detail in DETAILS {
        text = render(detail);
        if text.chars().count() <= most {
            return text;
        }
    }
    text.chars().take(most).chain(['…']).collect()
}

/// Returns whether these are the fields of a client's operation, which has words of its own.
fn is_operation(fields: &Map<String, Value>) -> bool {
    // A system's message may have a field `op` too, so the other fields must fit as well.
    const FIELDS: [&str; 10] = [
        "op", "key", "value", "from", "to", "call", "voters", "learners", "node", "learner",
    ];
    fields.get("op").is_some_and(Value::is_string) && fields.keys().all(|name| FIELDS.contains(&name.as_str()))
}

/// Returns whether a value is the reply to a client's operation, which has words of its own.
fn is_reply(value: &Value) -> bool {
    // A reply is a variant with one field of the same name, as in `{"value": {"value": 1}}`.
    let has = |name: &str| {
        value[name]
            .as_object()
            .is_some_and(|inner| inner.len() == 1 && inner.contains_key(name))
    };
    value.as_object().is_some_and(|fields| fields.len() == 1) && ["swapped", "value", "answer"].into_iter().any(has)
}

/// Returns the only field of a value if it has the same name as the value itself, and otherwise the value.
pub(crate) fn unwrap<'v>(name: &str, value: &'v Value) -> &'v Value {
    let only = value.as_object().filter(|fields| fields.len() == 1);
    only.and_then(|fields| fields.get(name)).unwrap_or(value)
}

/// Describes a value at one level of detail. Below its depth, lists and maps are only summed up.
fn render(value: &Value, detail: Detail) -> String {
    let inner = Detail {
        depth: detail.depth.saturating_sub(1),
        ..detail
    };
    match value {
        Value::Null => "none".to_owned(),
        // An enum's variant `None` is serialized as a string.
        Value::String(text) if text == "None" => "none".to_owned(),
        Value::String(text) => render_string(text, detail),
        // The largest number stands for "never" or "no limit", and its twenty digits say nothing.
        Value::Number(number) if number.as_u64() == Some(u64::MAX) => "max".to_owned(),
        Value::Number(_) | Value::Bool(_) => value.to_string(),
        Value::Array(items) if items.is_empty() => "empty".to_owned(),
        // A few numbers, such as the members of a view, are shorter than their count.
        Value::Array(items) if items.len() <= 3 && items.iter().all(Value::is_number) => {
            format!("[{}]", abridge(items, 3, |item| render(item, inner)))
        }
        Value::Array(items) if inner.depth == 0 => {
            let (kept, dropped) = split_dropped(items);
            format!("[{}]", counted(dropped.saturating_add(kept.len() as u64), "item"))
        }
        Value::Array(items) => format!("[{}]", render_items(items, inner)),
        Value::Object(fields) if fields.is_empty() => "empty".to_owned(),
        Value::Object(fields) if count_partial(fields).is_some() => render_partial(fields, inner),
        Value::Object(fields) if is_operation(fields) => operations::asked(value),
        Value::Object(_) if is_reply(value) => operations::answered(value),
        // The name of a variant needs no brackets, and is worth keeping at any depth.
        Value::Object(fields)
            if fields.len() == 1 && fields.keys().all(|name| name.starts_with(char::is_uppercase)) =>
        {
            render_fields(fields, detail)
        }
        Value::Object(fields) if inner.depth == 0 => summarize(fields, inner),
        Value::Object(fields) => format!("({})", render_fields(fields, inner)),
    }
}

/// The key under which a trace says how many earlier items of a long list or map it leaves out.
pub(crate) const HIDDEN: &str = "…";

/// Returns the size of a list or map of which the trace has only the end, or `None` for any other object.
pub(crate) fn count_partial(fields: &Map<String, Value>) -> Option<u64> {
    // The key `HIDDEN` itself is no item.
    Some(fields.get(HIDDEN)?.as_u64()?.saturating_add(fields.len() as u64 - 1))
}

/// Describes a list or map of which the trace has only the end, by its size and its last item.
fn render_partial(fields: &Map<String, Value>, detail: Detail) -> String {
    let size = counted(count_partial(fields).unwrap_or(0), "item");
    let numbered = fields
        .iter()
        .filter_map(|(name, value)| Some((name.parse::<i128>().ok()?, value)));
    match numbered.max_by_key(|(key, _)| *key).filter(|_| detail.depth > 0) {
        Some((key, last)) => format!("[{size}, the last {key} = {}]", render(last, detail)),
        None => format!("[{size}]"),
    }
}

/// Describes a map by its size, and a struct by the fields that have no parts.
fn summarize(fields: &Map<String, Value>, detail: Detail) -> String {
    if fields.keys().all(|name| name.parse::<i128>().is_ok()) {
        return format!("({})", counted(fields.len() as u64, "item"));
    }
    let is_simple = |(_, value): &(&String, &Value)| !value.is_object() && !value.is_array();
    let simple: Map<String, Value> = fields
        .iter()
        .filter(is_simple)
        .map(|(name, value)| (name.clone(), value.clone()))
        .collect();
    match render_fields(&simple, detail) {
        told if simple.len() == fields.len() => format!("({told})"),
        told if told.is_empty() => "(…)".to_owned(),
        told => format!("({told}, …)"),
    }
}

/// Quotes a string unless it is a plain word, such as the name of a variant, or a time such as `1.5 s`.
fn render_string(text: &str, detail: Detail) -> String {
    if let Some(message) = render_http(text) {
        return message;
    }
    let has_words = text.split_whitespace().nth(2).is_some() || text.ends_with('\n');
    // Words may be a whole message, so they count as a payload only once the value has proved too long.
    let is_fullest = detail.items == DETAILS[0].items;
    if !(has_words && is_fullest)
        && let Some(payload) = render_payload(text, detail)
    {
        return payload;
    }
    if has_words {
        return render_words(text);
    }
    let is_word =
        text.starts_with(char::is_alphabetic) && text.chars().all(|c| c.is_alphanumeric() || "-_".contains(c));
    let mut head: String = text.chars().take(STRING_MAX).collect();
    if head.len() < text.len() {
        head.push('…');
    }
    let is_time = text
        .strip_suffix(" s")
        .is_some_and(|number| number.split('.').all(|digits| digits.parse::<u64>().is_ok()));
    if is_word || is_time {
        head
    } else {
        format!("\"{head}\"")
    }
}

/// Quotes the ends of a very long string and adds its length, so that it leaves room for the fields beside it.
fn render_payload(text: &str, detail: Detail) -> Option<String> {
    let head: String = text.chars().take(detail.head).collect();
    // Of a string in a long message, the trace's reader has kept only the beginning and the length.
    if let Some((_, length)) = operations::split_abbreviated(text) {
        return Some(format!("\"{head}…\" ({length})"));
    }
    let length = text.chars().count();
    if length <= PAYLOAD_MIN {
        return None;
    }
    let tail: String = text.chars().skip(length - detail.head / 2).collect();
    Some(format!("\"{head}…{tail}\" ({length})"))
}

/// Quotes a text of several words. A long one loses its middle, since messages tend to begin alike and end in data.
fn render_words(text: &str) -> String {
    let letters: Vec<char> = text.replace("\r\n", " ").trim_end().chars().collect();
    if letters.len() <= WORDS_MAX {
        return format!("\"{}\"", String::from_iter(letters));
    }
    let head = String::from_iter(&letters[..WORDS_MAX / 3]);
    let tail = String::from_iter(&letters[letters.len() - WORDS_MAX * 2 / 3..]);
    format!("\"{head}…{tail}\"")
}

/// Shows a message of HTTP/1 without its headers, which would leave no room for its body.
fn render_http(text: &str) -> Option<String> {
    const LENGTH_MAX: usize = 90;
    let (head, body) = text.split_once("\r\n\r\n")?;
    let line = head.lines().next()?;
    let line = line.strip_prefix("HTTP/1.1 ").or(line.strip_suffix(" HTTP/1.1"))?;
    let message = format!("{line} {body}");
    Some(format!("\"{}\"", fit(LENGTH_MAX, |_| message.trim_end().to_owned())))
}

/// Returns a list's items, and how many further ones the trace's reader has dropped from a long message.
fn split_dropped(items: &[Value]) -> (&[Value], u64) {
    let note = items.last().and_then(Value::as_str);
    let count = note.and_then(|note| note.strip_prefix("… (")?.strip_suffix(" more)")?.parse().ok());
    match count {
        Some(dropped) => (&items[..items.len() - 1], dropped),
        None => (items, 0),
    }
}

fn render_items(items: &[Value], detail: Detail) -> String {
    if let (kept, dropped @ 1..) = split_dropped(items) {
        // The last item is not known, so the list ends with its gap.
        let mut parts: Vec<String> = kept
            .iter()
            .take(detail.items)
            .map(|item| render(item, detail))
            .collect();
        let left_out = dropped.saturating_add((kept.len() - parts.len()) as u64);
        parts.push(format!("… {left_out} more"));
        return parts.join(", ");
    }
    // JSON has no tuples. A short list of mixed types is taken for one, and none of its items is left out.
    const TUPLE_MAX: usize = 6;
    let is_mixed = |pair: &[Value]| std::mem::discriminant(&pair[0]) != std::mem::discriminant(&pair[1]);
    let is_tuple = items.len() <= TUPLE_MAX && items.windows(2).any(is_mixed);
    let most = if is_tuple { TUPLE_MAX } else { detail.items };
    abridge(items, most, |item| render(item, detail))
}

/// Describes a map with numbers for keys as `1 = a, 2 = b`, and a struct as `view 2, op 5`, without its null fields.
fn render_fields(fields: &Map<String, Value>, detail: Detail) -> String {
    let numbered: Option<Vec<(i128, &Value)>> = fields
        .iter()
        .map(|(name, value)| Some((name.parse().ok()?, value)))
        .collect();
    if let Some(mut entries) = numbered {
        // The keys of a map are strings in JSON, where 10 sorts before 9.
        sort::by_any_key(&mut entries, |(key, _)| *key);
        return abridge(&entries, detail.items, |(key, value)| {
            format!("{key} = {}", render(value, detail))
        });
    }
    let mut told: Vec<_> = fields.iter().filter(|(_, value)| !value.is_null()).collect();
    // Put nested values last, since the text may be truncated.
    sort::by_any_key(&mut told, |(_, value)| value.is_object() || value.is_array());
    let most = if told.len() > FIELDS_MAX {
        detail.items
    } else {
        FIELDS_MAX
    };
    abridge(&told, most, |(name, value)| match (name.as_str(), value.as_u64()) {
        ("node", Some(node)) => format!("n{node}"),
        _ => format!("{name} {}", render(unwrap(name, value), detail)),
    })
}

/// Lists at most `most` items. The last is always among them, because it is the newest entry of a log.
fn abridge<T>(items: &[T], most: usize, render: impl Fn(&T) -> String) -> String {
    let parts: Vec<String> = match items {
        [.., last] if items.len() > most => {
            let gap = format!("… {} more", items.len() - most);
            let head = items[..most - 1].iter().map(&render);
            head.chain([gap, render(last)]).collect()
        }
        _ => items.iter().map(render).collect(),
    };
    parts.join(", ")
}

/// Returns whether a string holds `text` with its numbers whole: `c2.7` is not in `c2.71`, nor `104` in `1104`.
fn is_within(text: &str, string: &str) -> bool {
    string
        .match_indices(text)
        .any(|(at, _)| !splits_number(&string[..at], text) && !splits_number(text, &string[at + text.len()..]))
}

/// Returns whether the border between two texts lies within a number.
fn splits_number(left: &str, right: &str) -> bool {
    left.ends_with(char::is_numeric) && right.starts_with(char::is_numeric)
}

/// Returns whether a value holds `text` anywhere.
pub(crate) fn has_text(value: &Value, text: &str) -> bool {
    match value {
        Value::String(string) => is_within(text, string),
        Value::Number(number) => number.as_i64().is_some_and(|number| text.parse() == Ok(number)),
        // A list of numbers may be an encoded command.
        Value::Array(items) => {
            let bytes: Option<Vec<u8>> = items.iter().map(|item| item.as_u64()?.try_into().ok()).collect();
            bytes.is_some_and(|bytes| is_within(text, &String::from_utf8_lossy(&bytes)))
                || items.iter().any(|item| has_text(item, text))
        }
        Value::Object(fields) => fields.values().any(|inner| has_text(inner, text)),
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn http_is_shown_without_its_headers() {
        let request = "PUT /k0 HTTP/1.1\r\ncontent-type: application/json\r\nhost: n0\r\n\r\n[1]";
        assert_eq!(render_string(request, DETAILS[0]), "\"PUT /k0 [1]\"");
        assert_eq!(
            render_string("HTTP/1.1 200 OK\r\nage: 0\r\n\r\n", DETAILS[0]),
            "\"200 OK\""
        );
    }

    #[test]
    fn a_list_whose_start_is_hidden_has_its_whole_length() {
        let log = json!({"…": 400, "400": 7, "401": 8});
        assert_eq!(describe(&log, 60), "[402 items, the last 401 = 8]");
    }

    #[test]
    fn a_payload_or_a_large_map_leaves_room_for_the_other_fields() {
        let payload = "ab".repeat(100_000) + "-12";
        let command = json!({ "op": "Put", "value": { "new": payload, "old": "a word ".repeat(50), "zone": 7 } });
        assert_eq!(
            describe(&command, 200),
            r#"Put (new "abababab…b-12" (200003), old "a word a…ord " (350), zone 7)"#
        );
        let tags: Map<String, Value> = (100..400).map(|tag| (format!("t{tag}"), json!(1))).collect();
        let reply = json!({ "tags": tags, "users": [7] });
        assert_eq!(
            describe(&reply, 84),
            "(tags (t100 1, t101 1, … 297 more, t399 1), users [7])"
        );
    }

    #[test]
    fn what_the_reader_of_a_trace_has_dropped_is_counted() {
        let mut items: Vec<Value> = (0..32).map(Value::from).collect();
        items.push("… (4968 more)".into());
        let message = json!({ "items": items, "text": "ab".repeat(24) + "… (10000)" });
        assert_eq!(
            describe_parts(&message, 70),
            r#"text "abababababababab…" (10000), items [0, 1, 2, … 4997 more]"#
        );
        assert_eq!(describe(&message["items"], 14), "[5,000 items]");
    }

    #[test]
    fn a_reply_that_is_one_long_text_is_abbreviated() {
        assert_eq!(operations::answered(&json!("not found")), "not found");
        let long = operations::answered(&json!("0123456789".repeat(300)));
        assert_eq!(long, r#""0123456789012345…23456789" (3000)"#);
    }

    #[test]
    fn every_shape_has_words() {
        for (value, words) in [
            (json!([1, 1, "c1.1----", null]), r#"1, 1, "c1.1----", none"#),
            (json!(null), ""),
            (json!({ "until": u64::MAX, "log": [] }), "until max, log empty"),
            (json!({ "ballot": { "node": 3, "round": 2 } }), "ballot (n3, round 2)"),
            (json!({ "10": "b", "9": "" }), r#"9 = "", 10 = b"#),
            (json!([7, { "swapped": { "swapped": false } }]), "7, not swapped"),
            (
                json!({ "records": { "records": 5 }, "tick": "1.250000 s" }),
                "tick 1.250000 s, records 5",
            ),
            (json!({ "op": "put", "view": 2 }), "op put, view 2"),
            (json!({ "is": { "op": "read", "key": 4 } }), "is read k4"),
        ] {
            assert_eq!(describe_parts(&value, 100), words);
        }
    }

    #[test]
    fn a_long_value_keeps_its_fields_and_the_end_of_its_lists() {
        let log: Vec<Value> = (1..=500).map(|op| json!({ "op": op, "view": 1 })).collect();
        let message = json!({ "log": log, "tail": [7], "view": 2 });
        assert_eq!(
            describe_parts(&message, 60),
            "view 2, log [… 499 more, (op 500, view 1)], tail [7]"
        );
        assert_eq!(describe(&message, 15), "(view 2, …)");
    }
}
