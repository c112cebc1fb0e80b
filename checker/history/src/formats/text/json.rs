//! Reads JSON as forms of EDN, with every digit of its numbers, and with the `NaN` and `Infinity` that Python writes.
//!
//! `serde_json` offers neither. The crate `json5` reads `NaN`, but rounds fractions, and takes 145 ms for 200,000 lines
//! where this takes 31 ms. That would add 30 % to `squall check` on such a file.
//!
//! `serde_json` still undoes the escapes of strings, and words the errors. The tests check that both parsers agree on
//! all other texts.

use std::borrow::Cow;

use super::form::number;
use crate::formats::edn::Form;
use crate::formats::error::{HistoryError, Place, Remedy};

/// The deepest nesting, which is that of `serde_json`.
const NESTING_MAX: usize = 127;

/// For each byte, whether it is a quote, a backslash or a control character.
static ENDS_PLAIN_TEXT: [bool; 256] = {
    let mut table = [false; 256];
    let mut byte = 0;
    while byte < 256 {
        table[byte] = matches!(byte as u8, b'"' | b'\\' | 0..=0x1f);
        byte += 1;
    }
    table
};

/// Passes each field of the object `text` to `put`. Returns `None` if it is no object of JSON.
#[inline]
pub(crate) fn object<'t>(text: &'t str, put: impl FnMut(Cow<'t, str>, Form<'t>)) -> Option<()> {
    let mut cursor = Cursor { text, at: 0 };
    cursor.expect(b'{')?;
    cursor.entries(0, put)?;
    cursor.next().is_none().then_some(())
}

/// Parses any JSON. Field names become strings. A fraction that is a field of the outermost object keeps its text,
/// because a time may have more digits than a float.
pub(crate) fn form(text: &str) -> Option<Form<'_>> {
    let mut cursor = Cursor { text, at: 0 };
    cursor.form(0, false).filter(|_| cursor.next().is_none())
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

/// Returns the offset of the value of the first field that is `wanted`, in the object with which `text` begins.
pub(crate) fn find_value(text: &str, wanted: &dyn Fn(&str) -> bool) -> Option<usize> {
    let mut cursor = Cursor { text, at: 0 };
    cursor.expect(b'{')?;
    loop {
        if wanted(&cursor.name()?) {
            return cursor.next().map(|_| cursor.at - 1);
        }
        cursor.form(1, true)?;
        cursor.expect(b',')?;
    }
}

/// Returns what is wrong with `text`, unless it is JSON.
pub(crate) fn find_error(text: &str) -> Option<serde_json::Error> {
    // Numbers of the same length keep the columns.
    let strict = text.replace("NaN", "1.0").replace("Infinity", "1.000000");
    serde_json::from_str::<serde_json::Value>(&strict).err()
}

/// Returns the error for a record that [`object`] has refused, and that begins at `place`.
pub(crate) fn explain(text: &str, place: Place) -> HistoryError {
    let Some(error) = find_error(text) else {
        return place.refuse("an object is expected here: one for each operation or event");
    };
    // A raw zero byte is never valid JSON, so report it as the cause if there is one.
    if let Some(offset) = text.find('\0') {
        let place = place.after(&text.as_bytes()[..offset]);
        return HistoryError::NotText { place, found: 0 };
    }
    let lines = text.split_inclusive('\n').take(error.line().saturating_sub(1));
    let before: usize = lines.map(str::len).sum();
    // serde_json counts the newline at the end as a line of its own.
    let offset = (before + error.column().saturating_sub(1)).min(text.trim_end().len());
    let place = place.after(&text.as_bytes()[..offset]);
    if error.is_eof() && !text.ends_with('\n') {
        return HistoryError::Truncated { place, what: "a line" };
    }
    let said = error.to_string();
    let what = said.rfind(" at line ").map_or(said.as_str(), |end| &said[..end]);
    let example = r#"{"client":1,"op":"write","key":"r","value":1,"call":4,"return":8}"#;
    place
        .refuse(format!("this is not JSON: {what}; a line looks like {example}"))
        .advising(Remedy::Repair)
}

struct Cursor<'t> {
    text: &'t str,
    at: usize,
}

// What runs for each field is inlined, which saves a tenth of the instructions of an import.
impl<'t> Cursor<'t> {
    fn peek(&self) -> Option<u8> {
        self.text.as_bytes().get(self.at).copied()
    }

    /// Consumes the next byte that is no space.
    #[inline(always)]
    fn next(&mut self) -> Option<u8> {
        loop {
            let byte = self.peek()?;
            self.at += 1;
            if byte > b' ' || !matches!(byte, b' ' | b'\t' | b'\n' | b'\r') {
                return Some(byte);
            }
        }
    }

    #[inline(always)]
    fn expect(&mut self, expected: u8) -> Option<()> {
        if self.peek() == Some(expected) {
            self.at += 1;
            return Some(());
        }
        (self.next()? == expected).then_some(())
    }

    /// Consumes `bracket` if it comes next, and returns whether it did.
    fn closes(&mut self, bracket: u8) -> bool {
        let before = self.at;
        let closes = self.next() == Some(bracket);
        if !closes {
            self.at = before;
        }
        closes
    }

    /// Parses the name of a field, and its colon.
    #[inline(always)]
    fn name(&mut self) -> Option<Cow<'t, str>> {
        self.expect(b'"')?;
        let name = self.string()?;
        self.expect(b':').map(|()| name)
    }

    /// Parses a string after its opening quote.
    #[inline(always)]
    fn string(&mut self) -> Option<Cow<'t, str>> {
        let start = self.at;
        let bytes = self.text.as_bytes();
        let mut end = start;
        while !ENDS_PLAIN_TEXT[usize::from(*bytes.get(end)?)] {
            end += 1;
        }
        if bytes[end] != b'"' {
            return self.escaped_string().map(Cow::Owned);
        }
        self.at = end + 1;
        self.text.get(start..end).map(Cow::Borrowed)
    }

    #[cold]
    fn escaped_string(&mut self) -> Option<String> {
        let mut strings = serde_json::Deserializer::from_str(&self.text[self.at - 1..]).into_iter();
        let string = strings.next()?.ok()?;
        self.at += strings.byte_offset() - 1;
        Some(string)
    }

    /// Returns `form` if the byte that was just consumed begins `word`.
    fn literal(&mut self, word: &str, form: Form<'t>) -> Option<Form<'t>> {
        let is_next = self.text.as_bytes()[self.at - 1..].starts_with(word.as_bytes());
        self.at += word.len() - 1;
        is_next.then_some(form)
    }

    #[inline(always)]
    fn form(&mut self, depth: usize, keeps_text: bool) -> Option<Form<'t>> {
        match self.next()? {
            b'"' => self.string().map(Form::Text),
            b'-' if self.peek() == Some(b'I') => self.literal("-Infinity", Form::Other("-Infinity".into())),
            first @ (b'-' | b'0'..=b'9') => self.number(first == b'-', keeps_text),
            b'n' => self.literal("null", Form::Nil),
            b't' => self.literal("true", Form::Boolean(true)),
            b'f' => self.literal("false", Form::Boolean(false)),
            // A data frame has this for a missing number.
            b'N' => self.literal("NaN", Form::Nil),
            b'I' => self.literal("Infinity", Form::Other("Infinity".into())),
            b'[' if depth < NESTING_MAX => self.list(depth),
            b'{' if depth < NESTING_MAX => self.map(depth),
            _ => None,
        }
    }

    /// Consumes at least one digit. Returns their value, which is exact for up to 19 of them.
    #[inline(always)]
    fn digits(&mut self) -> Option<u64> {
        let mut value = 0u64;
        let mut end = self.at;
        while let Some(digit @ b'0'..=b'9') = self.text.as_bytes().get(end) {
            value = value.wrapping_mul(10).wrapping_add((digit - b'0').into());
            end += 1;
        }
        (std::mem::replace(&mut self.at, end) < end).then_some(value)
    }

    /// Parses the number whose first byte was just consumed.
    #[inline(always)]
    fn number(&mut self, is_negative: bool, keeps_text: bool) -> Option<Form<'t>> {
        let start = self.at - 1;
        let first_digit = start + usize::from(is_negative);
        self.at = first_digit;
        let size = self.digits()?;
        let length = self.at - first_digit;
        if length > 1 && self.text.as_bytes()[first_digit] == b'0' {
            return None;
        }
        if !matches!(self.peek(), Some(b'.' | b'e' | b'E')) {
            return Some(match i64::try_from(size) {
                Ok(size) if length <= 19 => Form::Integer(if is_negative { -size } else { size }),
                _ => number(&self.text[start..self.at]),
            });
        }
        self.fraction(start).map(|text| {
            if keeps_text {
                Form::Other(text.into())
            } else {
                number(text)
            }
        })
    }

    /// Consumes the decimals and the exponent of the number that began at `start`, and returns all of its text.
    fn fraction(&mut self, start: usize) -> Option<&'t str> {
        if self.peek() == Some(b'.') {
            self.at += 1;
            self.digits()?;
        }
        if matches!(self.peek(), Some(b'e' | b'E')) {
            self.at += 1;
            self.at += usize::from(matches!(self.peek(), Some(b'+' | b'-')));
            self.digits()?;
            // In a cell of a table, `12e4567` is rather a hash.
            self.text[start..self.at]
                .parse::<f64>()
                .ok()
                .filter(|float| float.is_finite())?;
        }
        Some(&self.text[start..self.at])
    }

    #[inline(never)]
    fn list(&mut self, depth: usize) -> Option<Form<'t>> {
        let mut items = Vec::new();
        while !self.closes(b']') {
            if !items.is_empty() {
                self.expect(b',')?;
            }
            items.push(self.form(depth + 1, false)?);
        }
        Some(Form::Sequence(items))
    }

    #[inline(never)]
    fn map(&mut self, depth: usize) -> Option<Form<'t>> {
        let mut entries = Vec::new();
        self.entries(depth, |name, value| entries.push((Form::Text(name), value)))?;
        Some(Form::Map(entries))
    }

    /// Parses an object after its opening brace.
    #[inline]
    fn entries(&mut self, depth: usize, mut put: impl FnMut(Cow<'t, str>, Form<'t>)) -> Option<()> {
        if self.closes(b'}') {
            return Some(());
        }
        loop {
            put(self.name()?, self.form(depth + 1, depth == 0)?);
            match self.next()? {
                b',' => {}
                b'}' => return Some(()),
                _ => return None,
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use serde_json::Value;

    use super::*;

    fn agrees(form: &Form<'_>, value: &Value) -> bool {
        match (form, value) {
            (Form::Nil, Value::Null) => true,
            (Form::Boolean(own), Value::Bool(other)) => own == other,
            (Form::Text(own), Value::String(other)) => own == other,
            (Form::Integer(own), Value::Number(other)) if other.is_i64() => Some(*own) == other.as_i64(),
            // `serde_json` does not promise the last bit of a float.
            (Form::Integer(own), Value::Number(other)) => *own as f32 == other.as_f64().unwrap() as f32,
            (Form::Other(own), Value::Number(other)) => own.parse() == Ok(other.as_f64().unwrap() as f32),
            (Form::Sequence(own), Value::Array(other)) => {
                own.len() == other.len() && own.iter().zip(other).all(|(own, other)| agrees(own, other))
            }
            (Form::Map(own), Value::Object(other)) => {
                own.len() == other.len()
                    && other.iter().all(|(name, other)| {
                        own.iter()
                            .any(|own| own.0 == Form::Text(name.into()) && agrees(&own.1, other))
                    })
            }
            _ => false,
        }
    }

    const LINE: &str = r#"{"client":0,"text":"a\n\u00e9","values":[1,"a",[null,-7.5e2],{}, []],"reply":{"found":true},"begin":4.25,"end_of_it":9223372036854775807}"#;
    const LETTERS: &[u8] = br#"{}[]",:\0123456789-+.eE ntrufalsclvk"#;

    #[test]
    fn what_python_writes_for_missing_and_endless_numbers_is_read() {
        let expected = vec![
            Form::Nil,
            Form::Other("Infinity".into()),
            Form::Other("-Infinity".into()),
            Form::Text("NaN".into()),
        ];
        assert_eq!(
            form(r#"[NaN, Infinity, -Infinity, "NaN"]"#),
            Some(Form::Sequence(expected))
        );
        assert_eq!(find_error("[NaN, x]").unwrap().column(), 7);
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(4_000))]

        #[test]
        fn a_damaged_line_means_what_it_does_to_serde_json(
            edits in prop::collection::vec((0..LINE.len(), prop::sample::select(LETTERS), 0..3u8), 0..4)
        ) {
            let mut bytes = LINE.as_bytes().to_vec();
            for (at, byte, how) in edits {
                let at = at.min(bytes.len() - 1);
                match how {
                    0 => bytes[at] = byte,
                    1 => bytes.insert(at, byte),
                    _ => drop(bytes.remove(at)),
                }
            }
            let text = String::from_utf8(bytes).expect("ASCII");
            match (form(&text), serde_json::from_str(&text).ok()) {
                (Some(form), Some(value)) => prop_assert!(agrees(&form, &value), "{text}"),
                (form, value) => prop_assert!(form.is_none() && value.is_none(), "{text}"),
            }
        }
    }
}
