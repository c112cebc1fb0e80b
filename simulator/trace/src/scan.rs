//! Scans text that is known to be valid JSON, without parsing it into values.
//!
//! The scanner finds fields of an object and abbreviates lines. It returns an error on unexpected input.
//!
//! A story scans each line many times, and a user's profile leaves this crate unoptimised. So the loops over bytes use
//! indexes: an iterator would cost several calls for each byte.

/// The maximum length in bytes of a string that abbreviation leaves intact.
const TEXT_MAX: usize = 256;
/// The number of characters kept from a longer string.
const TEXT_LEFT: usize = 48;
/// The maximum number of scalars that abbreviation keeps in a list.
const LIST_MAX: usize = 32;
/// Nesting beyond this is left out of an abbreviated line.
const DEPTH_MAX: u32 = 100;

/// The most memory that one line may take as a tree of values, in bytes. A list of numbers that fills a line fits.
const TREE_BYTES_MAX: usize = 320 << 20;

/// The error for input that needs a full parser.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Unclear;

type At = Result<usize, Unclear>;

/// Returns the raw value of a field of the object in `line`. If the name is repeated, the last field wins.
pub(super) fn field<'a>(line: &'a str, name: &str) -> Result<Option<&'a str>, Unclear> {
    let mut found = None;
    each_field(line, |key, value| {
        if key == name {
            found = Some(value);
        }
    })?;
    Ok(found)
}

/// Calls `take` with the raw name and value of each field of an object.
pub(super) fn each_field<'a>(object: &'a str, mut take: impl FnMut(&'a str, &'a str)) -> Result<(), Unclear> {
    let bytes = object.as_bytes();
    let mut at = space_end(bytes, 0);
    expect(bytes, at, b'{')?;
    at = space_end(bytes, at + 1);
    while bytes.get(at) != Some(&b'}') {
        expect(bytes, at, b'"')?;
        let end = string_end(bytes, at)?;
        let key = &object[at + 1..end - 1];
        // A name with escapes may be any name.
        if key.contains('\\') {
            return Err(Unclear);
        }
        at = space_end(bytes, end);
        expect(bytes, at, b':')?;
        at = space_end(bytes, at + 1);
        let end = value_end(bytes, at)?;
        take(key, &object[at..end]);
        at = space_end(bytes, end);
        if bytes.get(at) == Some(&b',') {
            at = space_end(bytes, at + 1);
        }
    }
    Ok(())
}

/// Returns the items of a list, or the raw names and values of an object, in text without white space.
pub fn split(text: &str) -> Result<Vec<(Option<&str>, &str)>, Unclear> {
    let bytes = text.as_bytes();
    let is_object = expect(bytes, 0, b'[').is_err();
    if is_object {
        expect(bytes, 0, b'{')?;
    }
    let (mut items, mut at) = (Vec::new(), 1);
    while at + 1 < bytes.len() {
        let mut key = None;
        if is_object {
            let end = string_end(bytes, at)?;
            (key, at) = (Some(&text[at + 1..end - 1]), end + 1);
        }
        let end = value_end(bytes, at)?;
        items.push((key, &text[at..end]));
        at = end + 1;
    }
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
    let bytes = text.as_bytes();
    let (mut at, mut size) = (0, 0);
    while at < bytes.len() && size <= TREE_BYTES_MAX {
        match bytes[at] {
            b'"' => at = string_end(bytes, at).unwrap_or(bytes.len()) - 1,
            b'{' => size += OBJECT,
            b'[' => size += LIST,
            b',' => size += VALUE,
            _ => {}
        }
        at += 1;
    }
    size <= TREE_BYTES_MAX
}

fn expect(bytes: &[u8], at: usize, byte: u8) -> Result<(), Unclear> {
    if at < bytes.len() && bytes[at] == byte {
        Ok(())
    } else {
        Err(Unclear)
    }
}

fn space_end(bytes: &[u8], mut at: usize) -> usize {
    while at < bytes.len() && bytes[at].is_ascii_whitespace() {
        at += 1;
    }
    at
}

/// Returns the offset just past the string whose opening quote is at `at`.
fn string_end(bytes: &[u8], at: usize) -> At {
    // Most strings end before this, sooner than a search could begin.
    let search_from = at + 16;
    let mut next = at + 1;
    while next < bytes.len() {
        match bytes[next] {
            b'"' => return Ok(next + 1),
            b'\\' => next += 2,
            _ if next < search_from => next += 1,
            _ => next += memchr::memchr2(b'"', b'\\', &bytes[next..]).ok_or(Unclear)?,
        }
    }
    Err(Unclear)
}

/// Returns the offset just past the value that begins at `at`.
fn value_end(bytes: &[u8], at: usize) -> At {
    let mut depth = 0_usize;
    let mut next = at;
    while next < bytes.len() {
        match bytes[next] {
            b'"' => next = string_end(bytes, next)?,
            b'{' | b'[' => {
                depth += 1;
                next += 1;
            }
            b'}' | b']' if depth > 0 => {
                depth -= 1;
                next += 1;
            }
            b',' | b':' if depth > 0 => next += 1,
            b',' | b'}' | b']' => return Err(Unclear),
            byte if byte.is_ascii_whitespace() => next += 1,
            _ => next = scalar_end(bytes, next),
        }
        if depth == 0 {
            return Ok(next);
        }
    }
    Err(Unclear)
}

/// Returns the offset just past the number or word that begins at `at`.
fn scalar_end(bytes: &[u8], mut at: usize) -> usize {
    while at < bytes.len() && !matches!(bytes[at], b',' | b'}' | b']' | b' ' | b'\n' | b'\r' | b'\t') {
        at += 1;
    }
    at
}

/// Returns `line` with its `message` abbreviated: long strings and long lists of scalars are reduced to a prefix and a
/// count. Other fields are unchanged.
pub fn abbreviated(line: &str) -> Result<String, Unclear> {
    let mut out = String::from("{");
    let mut is_clear = Ok(());
    each_field(line, |name, value| {
        if out.len() > 1 {
            out.push(',');
        }
        out.push('"');
        out.push_str(name);
        out.push_str("\":");
        if name == "message" {
            is_clear = is_clear.and(copy(value, 0, &mut out).map(|_| ()));
        } else {
            out.push_str(value);
        }
    })?;
    is_clear?;
    out.push('}');
    Ok(out)
}

/// Copies and abbreviates the value that begins at `at`, and returns its end.
fn copy_at(text: &str, at: usize, depth: u32, out: &mut String) -> At {
    let bytes = text.as_bytes();
    match bytes.get(at).ok_or(Unclear)? {
        b'"' => {
            let end = string_end(bytes, at)?;
            copy_text(&text[at..end], out);
            Ok(end)
        }
        b'{' | b'[' if depth >= DEPTH_MAX => {
            out.push_str("\"…\"");
            value_end(bytes, at)
        }
        open @ (b'{' | b'[') => copy_items(text, at, *open == b'{', depth, out),
        _ => {
            let end = value_end(bytes, at)?;
            out.push_str(&text[at..end]);
            Ok(end)
        }
    }
}

fn copy(value: &str, depth: u32, out: &mut String) -> At {
    copy_at(value, 0, depth, out)
}

fn copy_items(text: &str, at: usize, is_object: bool, depth: u32, out: &mut String) -> At {
    let bytes = text.as_bytes();
    let (open, close) = if is_object { ('{', b'}') } else { ('[', b']') };
    out.push(open);
    let mut next = space_end(bytes, at + 1);
    let (mut scalars, mut is_first) = (0, true);
    while *bytes.get(next).ok_or(Unclear)? != close {
        let is_scalar = !is_object && !matches!(bytes[next], b'{' | b'[');
        scalars += usize::from(is_scalar);
        if is_scalar && scalars > LIST_MAX {
            next = value_end(bytes, next)?;
        } else {
            if !std::mem::take(&mut is_first) {
                out.push(',');
            }
            if is_object {
                expect(bytes, next, b'"')?;
                let end = string_end(bytes, next)?;
                out.push_str(&text[next..end]);
                next = space_end(bytes, end);
                expect(bytes, next, b':')?;
                out.push(':');
                next = space_end(bytes, next + 1);
            }
            next = copy_at(text, next, depth + 1, out)?;
        }
        next = space_end(bytes, next);
        if bytes.get(next) == Some(&b',') {
            next = space_end(bytes, next + 1);
        }
    }
    if scalars > LIST_MAX {
        out.push_str(&format!(",\"… ({} more)\"", scalars - LIST_MAX));
    }
    out.push(char::from(close));
    Ok(next + 1)
}

/// Copies a quoted string. A long string is reduced to a prefix and its length in characters.
fn copy_text(quoted: &str, out: &mut String) {
    if quoted.len() <= TEXT_MAX {
        out.push_str(quoted);
        return;
    }
    let (mut left, mut chars) = (TEXT_LEFT, quoted.chars());
    while left > 0
        && let Some(c) = chars.next()
    {
        out.push(c);
        left -= 1;
        // Never split an escape: `\u` has four digits.
        if c == '\\' {
            let escape = chars.next();
            out.extend(escape);
            if escape == Some('u') {
                // Nor a surrogate pair, whose first half alone is not JSON that `serde_json` reads.
                let unit = chars.as_str().get(..4).map(|digits| u16::from_str_radix(digits, 16));
                let is_first_half = matches!(unit, Some(Ok(0xd800..0xdc00)));
                let is_pair = is_first_half && chars.as_str()[4..].starts_with("\\u");
                out.extend(chars.by_ref().take(if is_pair { 10 } else { 4 }));
            }
        }
    }
    let length = quoted.chars().count() - 2;
    out.push_str(&format!("… ({length})\""));
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use serde_json::{Value, json};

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
        fn a_value_ends_where_it_ends(value in value(), rest in "[,}\\]]?") {
            for text in [value.to_string(), serde_json::to_string_pretty(&value).unwrap()] {
                prop_assert_eq!(value_end(format!("{text}{rest}").as_bytes(), 0), Ok(text.len()));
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
