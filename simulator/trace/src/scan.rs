//! Takes JSON text apart without parsing it into values: finds the fields of an object, and abbreviates lines.

use serde::de::{Deserializer, IgnoredAny, MapAccess, SeqAccess, Visitor};
use serde_json::value::RawValue;
use serde_json::{Result, Value};
use std::fmt;

/// The maximum length in bytes of a string that abbreviation leaves intact.
const TEXT_MAX: usize = 256;
/// The number of characters kept from a longer string.
const TEXT_LEFT: usize = 47;
/// The maximum number of scalars that abbreviation keeps in a list.
const LIST_MAX: usize = 32;
/// Nesting beyond this is left out of an abbreviated line.
const DEPTH_MAX: u32 = 100;

/// The most memory that one line may take as a tree of values, in bytes. A list of numbers that fills a line fits.
const TREE_BYTES_MAX: usize = 320 << 20;

/// Passes on the JSON text of each item of a list or an object, and that of its name if it has one.
struct EachItem<'t, 'a>(&'t mut dyn FnMut(Option<&'a str>, &'a str));

impl<'a> Visitor<'a> for EachItem<'_, 'a> {
    type Value = ();

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("a list or an object")
    }

    fn visit_seq<A: SeqAccess<'a>>(self, mut list: A) -> std::result::Result<(), A::Error> {
        while let Some(item) = list.next_element::<&RawValue>()? {
            self.0(None, item.get());
        }
        Ok(())
    }

    fn visit_map<A: MapAccess<'a>>(self, mut object: A) -> std::result::Result<(), A::Error> {
        while let Some((name, item)) = object.next_entry::<&RawValue, &RawValue>()? {
            self.0(Some(&name.get()[1..name.get().len() - 1]), item.get());
        }
        Ok(())
    }
}

/// Calls `take` with each item of a list or an object. A name comes without its quotes, and with its escapes.
fn each_item<'a>(text: &'a str, take: &mut dyn FnMut(Option<&'a str>, &'a str)) -> Result<()> {
    serde_json::Deserializer::from_str(text).deserialize_any(EachItem(take))
}

/// Returns the JSON text of a field of the object in `line`. If the name is repeated, the last field wins.
pub(super) fn field<'a>(line: &'a str, name: &str) -> Result<Option<&'a str>> {
    let mut found = None;
    each_item(line, &mut |key, value| {
        if key.is_some_and(|key| is_named(key, name)) {
            found = Some(value);
        }
    })?;
    Ok(found)
}

/// Returns whether a name with its escapes is `name`.
fn is_named(escaped: &str, name: &str) -> bool {
    if escaped.contains('\\') {
        return serde_json::from_str::<String>(&format!("\"{escaped}\"")).is_ok_and(|it| it == name);
    }
    escaped == name
}

/// Returns the JSON text of each item of a list or an object, with its escaped name if it has one.
///
/// # Errors
///
/// Fails if `text` is neither a list nor an object.
pub fn split(text: &str) -> Result<Vec<(Option<&str>, &str)>> {
    let mut items = Vec::new();
    each_item(text, &mut |name, item| items.push((name, item)))?;
    Ok(items)
}

/// Returns whether `text` can be parsed into values within [`TREE_BYTES_MAX`]. Small objects take a hundred times as
/// much memory as text.
pub(super) fn is_tree_small(text: &str) -> bool {
    // The first allocation of a map and of a list, and one more value.
    const OBJECT: usize = 640;
    const LIST: usize = 128;
    const VALUE: usize = 32;
    if text.len() <= TREE_BYTES_MAX / OBJECT {
        return true;
    }
    let mut size = 0;
    let mut is_in_string = false;
    let mut bytes = text.bytes();
    while let Some(byte) = bytes.next() {
        match byte {
            b'"' => is_in_string = !is_in_string,
            b'\\' => _ = bytes.next(),
            _ if is_in_string => {}
            b'{' => size += OBJECT,
            b'[' => size += LIST,
            b',' => size += VALUE,
            _ => {}
        }
    }
    size <= TREE_BYTES_MAX
}

/// Returns `line` with its `message` abbreviated: long strings and long lists of scalars are reduced to a prefix and a
/// count. Other fields are unchanged.
///
/// # Errors
///
/// Fails if `line` is not a JSON object.
pub fn abbreviated(line: &str) -> Result<String> {
    let mut short = String::from("{");
    for (name, mut value) in split(line)? {
        let name = name.unwrap_or_default();
        short.extend([if short.len() > 1 { ",\"" } else { "\"" }, name, "\":"]);
        if name == "message" {
            abbreviate(&mut value, 0, &mut short)?;
        } else {
            short.push_str(value);
        }
    }
    Ok(short + "}")
}

/// Moves the first value of `rest` to `short`, abbreviated. `rest` must be valid JSON. Calling [`each_item`] at each
/// level instead would read a payload as many times as it is nested.
fn abbreviate(rest: &mut &str, depth: u32, short: &mut String) -> Result<()> {
    let is_list = rest.starts_with('[');
    if !is_nested(rest) || depth >= DEPTH_MAX {
        match take_value(rest)? {
            value if is_nested(value) => short.push_str("\"…\""),
            value if value.starts_with('"') && value.len() > TEXT_MAX => short.push_str(&abbreviate_text(value)),
            value => short.push_str(value),
        }
        return Ok(());
    }
    short.push_str(take_mark(rest));
    let start = short.len();
    let mut scalars = 0;
    while !rest.starts_with([']', '}']) {
        let is_scalar = is_list && !is_nested(rest);
        scalars += usize::from(is_scalar);
        if is_scalar && scalars > LIST_MAX {
            take_value(rest)?;
            // Most of a long line is a list of bytes. Each comma among the digits that follow begins one more scalar.
            let is_of_bytes = |byte: &u8| byte.is_ascii_digit() || *byte == b',';
            let length = rest.bytes().take_while(is_of_bytes).count();
            if let Some((numbers, _)) = rest[..length].rsplit_once(',') {
                scalars += numbers.bytes().filter(|byte| *byte == b',').count();
                *rest = &rest[numbers.len()..];
            }
        } else {
            if short.len() > start {
                short.push(',');
            }
            if !is_list {
                short.extend([take_value(rest)?, take_mark(rest)]);
            }
            abbreviate(rest, depth + 1, short)?;
        }
        if rest.starts_with(',') {
            take_mark(rest);
        }
    }
    if scalars > LIST_MAX {
        short.extend([",\"… (", &(scalars - LIST_MAX).to_string(), " more)\""]);
    }
    short.push_str(take_mark(rest));
    Ok(())
}

fn is_nested(json: &str) -> bool {
    matches!(json.as_bytes()[0], b'{' | b'[')
}

/// Takes a bracket, a comma or a colon from `rest`.
fn take_mark<'a>(rest: &mut &'a str) -> &'a str {
    take(rest, 1)
}

/// Takes a whole value from `rest`, which must be valid JSON.
fn take_value<'a>(rest: &mut &'a str) -> Result<&'a str> {
    if rest.starts_with('"') || is_nested(rest) {
        let mut values = serde_json::Deserializer::from_str(rest).into_iter::<IgnoredAny>();
        values.next().transpose()?;
        return Ok(take(rest, values.byte_offset()));
    }
    let is_of_scalar = |byte: &u8| byte.is_ascii_alphanumeric() || matches!(byte, b'+' | b'-' | b'.');
    Ok(take(rest, rest.bytes().take_while(is_of_scalar).count()))
}

/// Takes `length` bytes from `rest`, and drops the whitespace after them.
fn take<'a>(rest: &mut &'a str, length: usize) -> &'a str {
    let (taken, after) = rest.split_at(length);
    *rest = after.trim_ascii_start();
    taken
}

/// Reduces a quoted string to a prefix and its length in characters.
fn abbreviate_text(quoted: &str) -> String {
    // Only half a surrogate pair makes a string unreadable, and Squall writes none.
    let text: String = serde_json::from_str(quoted).unwrap_or_default();
    let prefix: String = text.chars().take(TEXT_LEFT).collect();
    Value::from(format!("{prefix}… ({})", quoted.chars().count() - 2)).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use serde_json::json;

    fn value() -> impl Strategy<Value = Value> {
        let leaf = prop_oneof![
            Just(Value::Null),
            any::<bool>().prop_map(Value::from),
            any::<u64>().prop_map(Value::from),
            any::<i64>().prop_map(Value::from),
            "\\PC{0,8}".prop_map(Value::from),
            "[a\"\\\\\n{}\\[\\],:]{0,9}".prop_map(Value::from),
        ];
        leaf.prop_recursive(4, 40, 6, |inner| {
            prop_oneof![
                prop::collection::vec(inner.clone(), 0..6).prop_map(Value::from),
                prop::collection::btree_map("[a-z\"]{0,4}", inner, 0..6)
                    .prop_map(|map| Value::Object(map.into_iter().collect())),
            ]
        })
    }

    proptest! {
        #[test]
        fn a_value_ends_where_it_ends(value in value()) {
            for text in [value.to_string(), serde_json::to_string_pretty(&value).unwrap()] {
                let line = format!(r#"{{"a": {text} ,"b":{text}}}"#);
                prop_assert_eq!([field(&line, "a").unwrap(), field(&line, "b").unwrap()], [Some(&*text); 2]);
            }
        }

        #[test]
        fn a_short_message_is_abbreviated_to_itself(value in value()) {
            let event = json!({ "seq": 1, "message": value, "to": "n0" });
            for line in [format!("{event}"), format!("{event:#}")] {
                prop_assert_eq!(abbreviated(&line).unwrap(), event.to_string());
            }
        }

        #[test]
        fn any_text_is_looked_at_without_a_panic(text in "\\PC{0,40}", cut in 0_usize..60) {
            let _ = field(&text, "a");
            let line = json!({ "a": text, "message": [text, 1] }).to_string();
            let cut = line.floor_char_boundary(cut);
            let _ = (field(&line[..cut], "b"), abbreviated(&line[..cut]));
        }
    }

    #[test]
    fn the_rest_of_a_mixed_list_keeps_its_objects_and_counts_its_scalars() {
        let kept = "1,".repeat(LIST_MAX);
        let line = format!(r#"{{"message":[{kept}2,3,45.5e+3,6 , -7,8,"9,]",10,{{"a":[]}},11,null,12,13]}}"#);
        let expected = format!(r#"{{"message":[{kept}{{"a":[]}},"… (12 more)"]}}"#);
        assert_eq!(abbreviated(&line).unwrap(), expected);
    }

    #[test]
    fn deep_nesting_is_left_out() {
        let nest = |depth, inner| format!(r#"{{"message":{}{inner}{}}}"#, "[".repeat(depth), "]".repeat(depth));
        assert_eq!(abbreviated(&nest(5_000, "1")).unwrap(), nest(100, "\"…\""));
    }

    #[test]
    fn a_text_is_not_cut_within_a_surrogate_pair() {
        let line = format!(r#"{{"message":"{}"}}"#, r"\ud83e\udd80".repeat(100));
        let short: Value = serde_json::from_str(&abbreviated(&line).unwrap()).unwrap();
        assert!(short["message"].as_str().unwrap().contains("🦀…"), "{short}");
    }

    #[test]
    fn long_texts_and_lists_of_numbers_are_cut_and_counted() {
        let entry = |index: usize| json!({ "index": index, "command": vec![7; 1_000] });
        let entries: Vec<Value> = (0..100).map(entry).collect();
        let line = json!({ "kind": "send", "message": { "entries": entries, "text": "é\"".repeat(500) }, "other": vec![1; 50] });
        let short: Value = serde_json::from_str(&abbreviated(&line.to_string()).unwrap()).unwrap();
        assert_eq!(short["other"], line["other"]);
        let entries = short["message"]["entries"].as_array().unwrap();
        assert_eq!((entries.len(), &entries[99]["index"]), (100, &json!(99)));
        let command = entries[99]["command"].as_array().unwrap();
        assert_eq!((command.len(), &command[32]), (33, &json!("… (968 more)")));
        let text = short["message"]["text"].as_str().unwrap();
        assert!(text.starts_with("é\"é\"") && text.ends_with("… (1500)"), "{text}");
    }
}
