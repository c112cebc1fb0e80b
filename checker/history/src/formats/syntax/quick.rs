//! A fast parser for typical JSON objects, whose fields hold integers, strings without escapes, or lists of these.
//!
//! It reports no errors. On unusual or invalid input it returns `None`, and the general JSON parser takes over. The two
//! must therefore agree on every line that this one accepts, which the tests check.

use std::borrow::Cow;

use crate::LIST_DEPTH_MAX;
use crate::formats::edn::Form;

/// Passes each field of the object `text` to `put`. Returns `None` if it needs the general parser, or if `put` does.
#[inline]
pub(super) fn object<'t>(text: &'t str, mut put: impl FnMut(&'t str, Form<'t>) -> Option<()>) -> Option<()> {
    let mut rest = LineCursor { text, at: 0 };
    rest.expect(b'{')?;
    loop {
        let name = rest.text()?;
        rest.expect(b':')?;
        put(name, rest.form(0)?)?;
        match rest.next()? {
            b',' => {}
            b'}' => return rest.is_done().then_some(()),
            _ => return None,
        }
    }
}

/// A cursor into a line.
struct LineCursor<'l> {
    text: &'l str,
    at: usize,
}

impl<'l> LineCursor<'l> {
    fn peek(&self) -> Option<u8> {
        self.text.as_bytes().get(self.at).copied()
    }

    /// Consumes the next non-whitespace byte.
    fn next(&mut self) -> Option<u8> {
        loop {
            let byte = self.peek()?;
            self.at += 1;
            if !is_space(byte) {
                return Some(byte);
            }
        }
    }

    fn expect(&mut self, expected: u8) -> Option<()> {
        (self.next()? == expected).then_some(())
    }

    fn is_done(&self) -> bool {
        self.text.as_bytes()[self.at..].iter().all(|&byte| is_space(byte))
    }

    /// Parses a string without escapes.
    fn text(&mut self) -> Option<&'l str> {
        self.expect(b'"')?;
        self.text_after_quote()
    }

    fn text_after_quote(&mut self) -> Option<&'l str> {
        let start = self.at;
        loop {
            match self.peek()? {
                b'"' => break,
                b'\\' | 0..=0x1f => return None,
                _ => self.at += 1,
            }
        }
        self.at += 1;
        self.text.get(start..self.at - 1)
    }

    fn word(&mut self, word: &str) -> Option<()> {
        let is_next = self.text.as_bytes()[self.at..].starts_with(word.as_bytes());
        self.at += word.len();
        is_next.then_some(())
    }

    /// Parses an integer whose first digit is `first`. Any suffix, such as a fraction, is left for the caller to
    /// reject.
    fn digits(&mut self, first: u8) -> Option<u64> {
        let mut number = digit(first)?;
        while let Some(next) = self.peek().and_then(digit) {
            if number == 0 {
                return None;
            }
            number = number.checked_mul(10)?.checked_add(next)?;
            self.at += 1;
        }
        Some(number)
    }

    #[inline]
    fn form(&mut self, depth: usize) -> Option<Form<'l>> {
        Some(match self.next()? {
            b'"' => Form::Text(Cow::Borrowed(self.text_after_quote()?)),
            b'n' => self.word("ull").map(|()| Form::Nil)?,
            b't' => self.word("rue").map(|()| Form::Boolean(true))?,
            b'f' => self.word("alse").map(|()| Form::Boolean(false))?,
            b'[' => Form::Sequence(self.list(depth)?),
            b'-' => match self.unsigned_here()? {
                0 => return None,
                number => Form::Integer(0i64.checked_sub_unsigned(number)?),
            },
            first => Form::Integer(i64::try_from(self.digits(first)?).ok()?),
        })
    }

    fn unsigned_here(&mut self) -> Option<u64> {
        let first = self.peek()?;
        self.at += 1;
        self.digits(first)
    }

    fn list(&mut self, depth: usize) -> Option<Vec<Form<'l>>> {
        if depth == LIST_DEPTH_MAX {
            return None;
        }
        let mut items = Vec::new();
        if self.peek()? == b']' {
            self.at += 1;
            return Some(items);
        }
        loop {
            items.push(self.form(depth + 1)?);
            match self.next()? {
                b',' => {}
                b']' => return Some(items),
                _ => return None,
            }
        }
    }
}

fn is_space(byte: u8) -> bool {
    matches!(byte, b' ' | b'\t' | b'\n' | b'\r')
}

fn digit(byte: u8) -> Option<u64> {
    byte.is_ascii_digit().then(|| u64::from(byte - b'0'))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::super::json;
    use super::*;

    /// Parses `text` with both the fast and the general parser.
    fn parse_both_ways(text: &str) -> (Option<Form<'_>>, Option<Form<'_>>) {
        let mut entries = Vec::new();
        let parsed = object(text, |name, value| {
            entries.push((Form::Text(name.into()), value));
            Some(())
        });
        (parsed.map(|()| Form::Map(entries)), json::form(text).ok())
    }

    const USUAL: &str =
        r#"{"client":1,"op":"write","key":"r","value":[1,"a",[null,-7]],"call":4,"return":9223372036854775807}"#;

    #[test]
    fn the_usual_line_is_read_without_ceremony() {
        for line in [
            USUAL,
            r#"{"client":0,"op":"read","key":null,"output":-9223372036854775808,"call":0,"return":7}"#,
            " { \"op\" : \"cas\", \"from\": 1, \"to\" :2, \"ok\":true ,\"return\":null, \"call\":5 } \r\n",
            r#"{"client":2,"op":"read","key":"é","output":[],"call":1,"return":2}"#,
        ] {
            let (quick, all) = parse_both_ways(line);
            assert!(quick.is_some(), "{line}");
            assert_eq!(quick, all, "{line}");
        }
    }

    const LETTERS: &[u8] = br#"{}[]",:\0123456789-+.eE ntrufalsclvk"#;

    proptest! {
        /// Mutates a few characters of a typical line. Any line that the fast parser accepts must be valid and parse
        /// identically.
        #[test]
        fn the_quick_parser_takes_no_line_that_means_something_else(
            edits in prop::collection::vec((0..USUAL.len(), prop::sample::select(LETTERS), 0..3u8), 0..4)
        ) {
            let mut bytes = USUAL.as_bytes().to_vec();
            for (at, byte, how) in edits {
                let at = at.min(bytes.len() - 1);
                match how {
                    0 => bytes[at] = byte,
                    1 => bytes.insert(at, byte),
                    _ => drop(bytes.remove(at)),
                }
            }
            let text = String::from_utf8(bytes).expect("ASCII");
            let (quick, all) = parse_both_ways(&text);
            if quick.is_some() {
                prop_assert_eq!(quick, all);
            }
        }
    }
}
