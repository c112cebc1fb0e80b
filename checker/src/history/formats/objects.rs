//! Streams the objects of a JSON file, whether in an array or concatenated, regardless of line breaks.
//!
//! This module finds the object boundaries and leaves the contents to the JSON parser.

use std::borrow::Cow;
use std::fmt;
use std::io::{BufRead, Read};

use serde::Deserialize;
use serde::de::{self, Deserializer, MapAccess, SeqAccess, Visitor};

use super::detect::place_after;
use super::edn::{DEPTH_MAX, Form, number_or_symbol};
use super::jsonl::is_exact;
use super::stream::FORM_BYTES_MAX;
use super::value;
use crate::history::{HistoryError, Place};

/// The minimum size of a read, in bytes.
const PIECE_BYTES: usize = 1 << 18;

/// A streaming reader of JSON objects.
pub(super) struct Objects<'r, R> {
    source: &'r mut R,
    /// The read buffer. The bytes before `at` have been consumed.
    bytes: Vec<u8>,
    at: usize,
    /// Where `at` is in the file.
    place: Place,
    is_whole: bool,
    frame: JsonFrame,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum JsonFrame {
    Before,
    Bare,
    In,
    After,
}

impl<'r, R: BufRead> Objects<'r, R> {
    pub(super) fn new(source: &'r mut R) -> Self {
        Objects {
            source,
            bytes: Vec::new(),
            at: 0,
            place: Place::START,
            is_whole: false,
            frame: JsonFrame::Before,
        }
    }

    /// Returns the next object and its position, or `None` at the end of the file.
    pub(super) fn next(&mut self) -> Result<Option<(Place, &[u8])>, HistoryError> {
        loop {
            let Some(&next) = self.bytes.get(self.at) else {
                if self.is_whole {
                    return match self.frame {
                        JsonFrame::In => Err(self.truncated("the array of operations")),
                        _ => Ok(None),
                    };
                }
                self.more()?;
                continue;
            };
            match (self.frame, next) {
                (JsonFrame::Before, 0xef) if self.bytes[self.at..].starts_with(b"\xef\xbb\xbf") => self.skip(3),
                (_, next) if next.is_ascii_whitespace() => self.skip(1),
                (JsonFrame::Before, b'[') => {
                    self.frame = JsonFrame::In;
                    self.skip(1);
                }
                (JsonFrame::In, b',') => self.skip(1),
                (JsonFrame::In, b']') => {
                    self.frame = JsonFrame::After;
                    self.skip(1);
                }
                (JsonFrame::Before | JsonFrame::Bare | JsonFrame::In, b'{') => break,
                (JsonFrame::After, _) => return Err(self.wrong("something follows the end of the array; remove it")),
                _ => return Err(self.wrong("an object is expected here: one for each operation or event")),
            }
        }
        if self.frame == JsonFrame::Before {
            self.frame = JsonFrame::Bare;
        }
        let length = loop {
            match length_of(&self.bytes[self.at..]) {
                Some(length) => break length,
                None if self.is_whole => {
                    self.skip(self.bytes.len() - self.at);
                    return Err(self.truncated("an object"));
                }
                None if self.bytes.len() - self.at > FORM_BYTES_MAX => {
                    return Err(HistoryError::TooLarge {
                        place: self.place,
                        what: "an object holds at most 16 MiB",
                    });
                }
                None => self.more()?,
            }
        };
        let (place, start) = (self.place, self.at);
        self.skip(length);
        Ok(Some((place, &self.bytes[start..start + length])))
    }

    fn skip(&mut self, length: usize) {
        self.place = place_after(self.place, &self.bytes[self.at..self.at + length]);
        self.at += length;
    }

    fn more(&mut self) -> Result<(), HistoryError> {
        self.bytes.drain(..self.at);
        self.at = 0;
        let more = self.bytes.len().max(PIECE_BYTES);
        let read = self.source.by_ref().take(more as u64).read_to_end(&mut self.bytes)?;
        self.is_whole = read < more;
        Ok(())
    }

    fn truncated(&self, what: &'static str) -> HistoryError {
        HistoryError::Truncated {
            place: self.place,
            what,
        }
    }

    fn wrong(&self, what: &str) -> HistoryError {
        HistoryError::Syntax {
            place: self.place,
            what: what.to_owned(),
        }
    }
}

/// Returns the length of the object at the start of `bytes`, or `None` if it is incomplete.
fn length_of(bytes: &[u8]) -> Option<usize> {
    let (mut depth, mut is_text, mut is_escaped) = (0u32, false, false);
    for (at, byte) in bytes.iter().enumerate() {
        match byte {
            _ if is_escaped => is_escaped = false,
            b'\\' if is_text => is_escaped = true,
            b'"' => is_text = !is_text,
            _ if is_text => {}
            b'{' | b'[' => depth += 1,
            b'}' | b']' => {
                depth = depth.saturating_sub(1);
                if depth == 0 {
                    return Some(at + 1);
                }
            }
            _ => {}
        }
    }
    None
}

/// Parses JSON into an EDN form. Field names become strings.
pub(super) fn form(text: &str) -> Result<Form<'_>, serde_json::Error> {
    let mut form = serde_json::from_str::<Json<'_>>(text)?.0;
    restore(&mut form, &mut HugeNumbers { text, at: 0 });
    Ok(form)
}

/// A placeholder for a number that the JSON parser would round, until it is reparsed. No other `Form::Other` is empty.
const HUGE: Form<'static> = Form::Other(Cow::Borrowed(""));

/// Replaces each placeholder with its exact number. Forms preserve source order, so the two sequences line up.
fn restore<'t>(form: &mut Form<'t>, numbers: &mut HugeNumbers<'t>) {
    match form {
        Form::Sequence(items) => items.iter_mut().for_each(|item| restore(item, numbers)),
        Form::Map(entries) => entries.iter_mut().for_each(|(_, value)| restore(value, numbers)),
        _ if *form == HUGE => *form = numbers.next().expect("the parser has found one, too"),
        _ => {}
    }
}

/// Yields, as EDN forms, the numbers in a JSON text for which [`is_exact`] is false.
struct HugeNumbers<'t> {
    text: &'t str,
    at: usize,
}

impl<'t> Iterator for HugeNumbers<'t> {
    type Item = Form<'t>;

    fn next(&mut self) -> Option<Form<'t>> {
        let bytes = self.text.as_bytes();
        while let Some(&byte) = bytes.get(self.at) {
            let rest = &self.text[self.at..];
            match byte {
                b'"' => {
                    let mut is_escaped = true;
                    let ends = |byte: &u8| {
                        let ends = *byte == b'"' && !is_escaped;
                        is_escaped = *byte == b'\\' && !is_escaped;
                        ends
                    };
                    self.at += rest.as_bytes().iter().position(ends).map_or(rest.len(), |end| end + 1);
                }
                b'-' | b'0'..=b'9' => {
                    let is_of_number = |byte: &u8| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'+' | b'.');
                    let end = rest.as_bytes().iter().position(|byte| !is_of_number(byte));
                    let number = &rest[..end.unwrap_or(rest.len())];
                    self.at += number.len();
                    let is_of_64_bits = number.parse::<i64>().is_ok() || number.parse::<u64>().is_ok();
                    if !is_of_64_bits && number.parse().is_ok_and(|number: f64| !is_exact(number)) {
                        return Some(number_or_symbol(number));
                    }
                }
                _ => self.at += 1,
            }
        }
        None
    }
}

struct Json<'t>(Form<'t>);

impl<'de: 't, 't> Deserialize<'de> for Json<'t> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(JsonVisitor).map(Json)
    }
}

// The JSON parser has its own nesting limit.
const _: () = assert!(DEPTH_MAX <= 128);

struct JsonVisitor;

impl<'de> Visitor<'de> for JsonVisitor {
    type Value = Form<'de>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("JSON")
    }

    fn visit_unit<E: de::Error>(self) -> Result<Form<'de>, E> {
        Ok(Form::Nil)
    }

    fn visit_bool<E: de::Error>(self, value: bool) -> Result<Form<'de>, E> {
        Ok(Form::Boolean(value))
    }

    fn visit_i64<E: de::Error>(self, integer: i64) -> Result<Form<'de>, E> {
        Ok(Form::Integer(integer))
    }

    fn visit_u64<E: de::Error>(self, integer: u64) -> Result<Form<'de>, E> {
        Ok(match i64::try_from(integer) {
            Ok(integer) => Form::Integer(integer),
            Err(_) => Form::Other(Cow::Owned(integer.to_string())),
        })
    }

    fn visit_f64<E: de::Error>(self, number: f64) -> Result<Form<'de>, E> {
        Ok(match value::integer(number) {
            _ if !is_exact(number) => HUGE,
            Some(integer) => Form::Integer(integer),
            None => Form::Other(Cow::Owned(format!("{number:?}"))),
        })
    }

    fn visit_borrowed_str<E: de::Error>(self, text: &'de str) -> Result<Form<'de>, E> {
        Ok(Form::Text(Cow::Borrowed(text)))
    }

    fn visit_str<E: de::Error>(self, text: &str) -> Result<Form<'de>, E> {
        Ok(Form::Text(Cow::Owned(text.to_owned())))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<Form<'de>, A::Error> {
        let mut forms = Vec::new();
        while let Some(Json(form)) = items.next_element()? {
            forms.push(form);
        }
        Ok(Form::Sequence(forms))
    }

    fn visit_map<A: MapAccess<'de>>(self, mut entries: A) -> Result<Form<'de>, A::Error> {
        let mut forms = Vec::new();
        while let Some((Json(name), Json(form))) = entries.next_entry()? {
            forms.push((name, form));
        }
        Ok(Form::Map(forms))
    }
}
