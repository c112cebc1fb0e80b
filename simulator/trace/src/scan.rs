//! Takes JSON text apart without parsing it into values: finds the fields of an object, and abbreviates lines.

use serde::de::{Deserializer, MapAccess, SeqAccess, Visitor};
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
    let mut fields = Vec::new();
    for (name, value) in split(line)? {
        let name = name.unwrap_or_default();
        let value = if name == "message" {
            abbreviate(value, 0)?
        } else {
            value.to_owned()
        };
        fields.push(format!("\"{name}\":{value}"));
    }
    Ok(format!("{{{}}}", fields.join(",")))
}

fn abbreviate(value: &str, depth: u32) -> Result<String> {
    let (open, close) = match value.as_bytes()[0] {
        b'"' if value.len() > TEXT_MAX => return Ok(abbreviate_text(value)),
        b'{' | b'[' if depth >= DEPTH_MAX => return Ok("\"…\"".to_owned()),
        b'{' => ('{', '}'),
        b'[' => ('[', ']'),
        _ => return Ok(value.to_owned()),
    };
    let mut items = Vec::new();
    let mut scalars = 0;
    each_item(value, &mut |name, item| {
        let is_scalar = name.is_none() && !item.starts_with(['{', '[']);
        scalars += usize::from(is_scalar);
        if !is_scalar || scalars <= LIST_MAX {
            items.push((name, item));
        }
    })?;
    let mut texts = Vec::new();
    for (name, item) in items {
        let name = name.map_or_else(String::new, |name| format!("\"{name}\":"));
        texts.push(name + &abbreviate(item, depth + 1)?);
    }
    if scalars > LIST_MAX {
        texts.push(format!("\"… ({} more)\"", scalars - LIST_MAX));
    }
    Ok(format!("{open}{}{close}", texts.join(",")))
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
            let line = json!({ "seq": 1, "message": value, "to": "n0" }).to_string();
            let short = abbreviated(&line).unwrap();
            prop_assert_eq!(serde_json::from_str::<Value>(&short).unwrap(), serde_json::from_str::<Value>(&line).unwrap());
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
