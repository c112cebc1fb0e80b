//! Reads JSON objects as records, and any JSON as a form of EDN, with every digit of its numbers.

use std::borrow::Cow;
use std::fmt;
use std::io::BufRead;

use serde::Deserialize;
use serde::de::{self, Deserializer, MapAccess, SeqAccess, Visitor};

use super::lines::Lines;
use super::objects::Objects;
use super::{Filler, Visit, quick, skip_filler};
use crate::formats::edn::{DEPTH_MAX, Form};
use crate::formats::records::{Naming, Record, Spelling};
use crate::formats::value::number;
use crate::{HistoryError, Place};

/// Reads an object from each line that is not blank or a comment.
pub(super) fn read_lines(
    source: &mut dyn BufRead,
    naming: &Naming<'_>,
    visit: &mut Visit<'_>,
) -> Result<(), HistoryError> {
    let (mut lines, mut filler) = (Lines::new(source), Filler::new());
    while let Some(line) = lines.next()? {
        if !line.text.starts_with('{') && skip_filler(line.text).is_empty() {
            filler.skip(line.text.len(), line.place)?;
            continue;
        }
        filler.count_record();
        let mut record = Record::new(line.text, line.place, Spelling::Json);
        fill(&mut record, naming)?;
        if visit(&record)?.is_break() {
            break;
        }
    }
    Ok(())
}

/// Reads objects that are in an array or follow one another.
pub(super) fn read_objects(
    mut objects: Objects<'_>,
    naming: &Naming<'_>,
    visit: &mut Visit<'_>,
) -> Result<(), HistoryError> {
    while let Some(object) = objects.next()? {
        let mut record = Record::new(object.text, object.place, Spelling::Json);
        record.is_in_array = object.is_in_array;
        fill(&mut record, naming)?;
        if visit(&record)?.is_break() {
            break;
        }
    }
    Ok(())
}

/// Gives `record` the fields of its text.
#[inline]
fn fill(record: &mut Record<'_>, naming: &Naming<'_>) -> Result<(), HistoryError> {
    let (text, place) = (record.text, record.place);
    if quick::object(text, |name, value| record.put(naming, name.into(), value).ok()).is_some() {
        return Ok(());
    }
    record.fields = Default::default();
    let Form::Map(entries) = parse(text, place)? else {
        return Err(place.refuse("an object is expected here: one for each operation or event"));
    };
    for (name, value) in entries {
        let Form::Text(name) = name else {
            unreachable!("the names in a JSON object are strings")
        };
        record.put(naming, name, value)?;
    }
    Ok(())
}

/// Like [`form`], for a record that begins at `place`.
pub(crate) fn parse(text: &str, place: Place) -> Result<Form<'_>, HistoryError> {
    form(text).map_err(|error| {
        let place_of = |offset: usize| place.after(&text.as_bytes()[..offset]);
        // A raw zero byte is never valid JSON, so report it as the cause if there is one.
        if let Some(offset) = text.find('\0') {
            return HistoryError::NotText {
                place: place_of(offset),
                found: 0,
            };
        }
        let lines = text.split_inclusive('\n').take(error.line().saturating_sub(1));
        let before: usize = lines.map(str::len).sum();
        // serde_json counts the newline at the end as a line of its own.
        let place = place_of((before + error.column().saturating_sub(1)).min(text.trim_end().len()));
        if error.is_eof() && !text.ends_with('\n') {
            return HistoryError::Truncated { place, what: "a line" };
        }
        let said = error.to_string();
        let what = said.rfind(" at line ").map_or(said.as_str(), |end| &said[..end]);
        let example = r#"{"client":1,"op":"write","key":"r","value":1,"call":4,"return":8}"#;
        place.refuse(format!("this is not JSON: {what}; a line looks like {example}"))
    })
}

/// Parses JSON into an EDN form. Field names become strings. A fraction that is a field of the outermost object keeps
/// its text, because a time may have more digits than a float.
pub(crate) fn form(text: &str) -> Result<Form<'_>, serde_json::Error> {
    let mut form = serde_json::from_str::<Json<'_>>(text)?.0;
    let mut numbers = RoundedNumbers { text, at: 0 };
    match &mut form {
        Form::Map(entries) => {
            for (_, value) in entries {
                match value {
                    _ if *value == ROUNDED => *value = Form::Other(numbers.take_next().into()),
                    _ => restore(value, &mut numbers),
                }
            }
        }
        _ => restore(&mut form, &mut numbers),
    }
    Ok(form)
}

/// Gives the fractions that [`form`] left as text their usual form, for an object that is a value and no record.
pub(crate) fn settle_numbers(mut form: Form<'_>) -> Form<'_> {
    if let Form::Map(entries) = &mut form {
        for (_, value) in entries {
            if let Form::Other(Cow::Borrowed(text)) = value {
                *value = number(text);
            }
        }
    }
    form
}

/// A placeholder for a number that the JSON parser makes a float of. No other `Form::Other` is empty.
const ROUNDED: Form<'static> = Form::Other(Cow::Borrowed(""));

/// Replaces each placeholder with its number. Forms preserve source order, so the two sequences line up.
fn restore<'t>(form: &mut Form<'t>, numbers: &mut RoundedNumbers<'t>) {
    match form {
        Form::Sequence(items) => items.iter_mut().for_each(|item| restore(item, numbers)),
        Form::Map(entries) => entries.iter_mut().for_each(|(_, value)| restore(value, numbers)),
        _ if *form == ROUNDED => *form = number(numbers.take_next()),
        _ => {}
    }
}

/// The numbers in a valid JSON text that the parser makes floats of.
struct RoundedNumbers<'t> {
    text: &'t str,
    at: usize,
}

impl<'t> RoundedNumbers<'t> {
    fn take_next(&mut self) -> &'t str {
        loop {
            let rest = &self.text.as_bytes()[self.at..];
            match rest.first().expect("the parser has found another number") {
                b'"' => {
                    let mut is_escaped = true;
                    let ends = |byte: &u8| {
                        let ends = *byte == b'"' && !is_escaped;
                        is_escaped = *byte == b'\\' && !is_escaped;
                        ends
                    };
                    self.at += rest.iter().position(ends).map_or(rest.len(), |end| end + 1);
                }
                b'-' | b'0'..=b'9' => {
                    let is_of_number = |byte: &&u8| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'+' | b'.');
                    let number = &self.text[self.at..][..rest.iter().take_while(is_of_number).count()];
                    self.at += number.len();
                    if number == "-0" || number.parse::<i64>().is_err() && number.parse::<u64>().is_err() {
                        return number;
                    }
                }
                _ => self.at += 1,
            }
        }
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

    fn visit_f64<E: de::Error>(self, _: f64) -> Result<Form<'de>, E> {
        Ok(ROUNDED)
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
