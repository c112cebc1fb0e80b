//! A parser for EDN as Clojure prints it: nil, booleans, integers, strings, keywords, vectors, lists, sets and maps.
//! Comments and commas are whitespace. A record (`#jepsen.history.Op{…}`) is read as a map, a list tagged as a set is
//! read as a set, and metadata is dropped. Other forms (floats, ratios, integers beyond 64 bits, characters, regexes,
//! vars, symbolic and tagged values, symbols) become [`Form::Other`], so a history may have them in ignored fields.
//!
//! This module handles only syntax. [`jepsen`](super::jepsen) interprets the maps of a Jepsen history.

use std::borrow::Cow;

use super::error::{HistoryError, Place};

/// The maximum size of a top-level form, in bytes.
pub const FORM_BYTES_MAX: usize = 16 << 20;

/// The maximum nesting depth of a form.
pub const DEPTH_MAX: usize = 64;

/// One EDN value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Form<'t> {
    /// `nil`.
    Nil,
    /// `true` or `false`.
    Boolean(bool),
    /// A 64-bit integer.
    Integer(i64),
    /// An unescaped string.
    Text(Cow<'t, str>),
    /// A keyword, without its colon.
    Keyword(&'t str),
    /// A vector or a list.
    Sequence(Vec<Form<'t>>),
    /// A set, in file order.
    Set(Vec<Form<'t>>),
    /// A map, in file order.
    Map(Vec<(Form<'t>, Form<'t>)>),
    /// Any other form, verbatim. Numbers are normalized so that equal numbers have the same text.
    Other(Cow<'t, str>),
}

impl Form<'_> {
    /// Returns a form that outlives its text. A keyword becomes a string.
    pub fn into_owned(self) -> Form<'static> {
        match self {
            Form::Nil => Form::Nil,
            Form::Boolean(flag) => Form::Boolean(flag),
            Form::Integer(number) => Form::Integer(number),
            Form::Text(text) => Form::Text(text.into_owned().into()),
            Form::Keyword(name) => Form::Text(name.to_owned().into()),
            Form::Sequence(items) => Form::Sequence(items.into_iter().map(Form::into_owned).collect()),
            Form::Set(items) => Form::Set(items.into_iter().map(Form::into_owned).collect()),
            Form::Map(entries) => Form::Map(
                entries
                    .into_iter()
                    .map(|(name, value)| (name.into_owned(), value.into_owned()))
                    .collect(),
            ),
            Form::Other(text) => Form::Other(text.into_owned().into()),
        }
    }
}

/// Reads forms from a text, one after another.
#[derive(Clone, Debug)]
pub struct Reader<'t> {
    text: &'t str,
    at: usize,
    /// The position of `text` in the file.
    start: Place,
}

impl<'t> Reader<'t> {
    /// Creates a reader for `text`, which begins at `start` in its file. Skips a leading byte order mark.
    ///
    /// # Errors
    ///
    /// When there is a zero byte in `text`.
    pub fn of(text: &'t str, start: Place) -> Result<Self, HistoryError> {
        if let Some(at) = text.find('\0') {
            return Err(HistoryError::NotText {
                place: start.after(&text.as_bytes()[..at]),
                found: 0,
            });
        }
        let is_marked = start.byte == 0 && text.starts_with('\u{feff}');
        Ok(Reader {
            text,
            at: if is_marked { 3 } else { 0 },
            start,
        })
    }

    /// Moves to byte offset `at`.
    pub(super) fn skip_to(&mut self, at: usize) {
        self.at = at;
    }

    pub(super) fn is_at_end(&self) -> bool {
        self.at == self.text.len()
    }

    /// Returns the whole text, including the part already read.
    pub(super) fn text(&self) -> &'t str {
        self.text
    }

    /// Returns the current byte offset, which is that of the next form once whitespace has been skipped.
    pub fn offset(&self) -> usize {
        self.at
    }

    /// Converts a byte offset to a position in the file.
    pub fn place(&self, offset: usize) -> Place {
        self.start.after(&self.text.as_bytes()[..offset])
    }

    /// Creates a syntax error at a byte offset.
    pub(super) fn syntax(&self, offset: usize, what: impl Into<String>) -> HistoryError {
        self.place(offset).refuse(what)
    }

    fn truncated(&self, what: &'static str) -> HistoryError {
        HistoryError::Truncated {
            place: self.place(self.text.len()),
            what,
        }
    }

    /// Skips whitespace, commas, comments and discarded forms, and returns the next character, or `None` at the end.
    ///
    /// # Errors
    ///
    /// When a discarded form (`#_`) is malformed.
    pub fn peek(&mut self) -> Result<Option<char>, HistoryError> {
        self.peek_at(0)
    }

    fn peek_at(&mut self, depth: usize) -> Result<Option<char>, HistoryError> {
        loop {
            let rest = &self.text[self.at..];
            let Some(next) = rest.chars().next() else {
                return Ok(None);
            };
            if next.is_whitespace() || next == ',' {
                self.at += next.len_utf8();
            } else if next == ';' {
                self.at += rest.find('\n').unwrap_or(rest.len());
            } else if rest.starts_with("#_") {
                self.at += 2;
                self.form(depth + 1)?;
            } else {
                return Ok(Some(next));
            }
        }
    }

    /// Consumes `expected` if it is the next character, and returns whether it was.
    ///
    /// # Errors
    ///
    /// See [`peek`](Self::peek).
    pub fn take(&mut self, expected: char) -> Result<bool, HistoryError> {
        let is_next = self.peek()? == Some(expected);
        if is_next {
            self.at += expected.len_utf8();
        }
        Ok(is_next)
    }

    /// Reads the next form.
    ///
    /// # Errors
    ///
    /// When the form is missing, malformed, or nested deeper than [`DEPTH_MAX`].
    pub fn read(&mut self) -> Result<Form<'t>, HistoryError> {
        self.form(0)
    }

    fn form(&mut self, depth: usize) -> Result<Form<'t>, HistoryError> {
        if depth > DEPTH_MAX {
            return Err(self.syntax(
                self.at,
                format!("forms are nested deeper than {DEPTH_MAX}; this is not a history"),
            ));
        }
        let Some(first) = self.peek_at(depth)? else {
            return Err(self.truncated("a form"));
        };
        match first {
            '[' => Ok(Form::Sequence(self.sequence(']', depth)?)),
            '(' => Ok(Form::Sequence(self.sequence(')', depth)?)),
            '{' => self.map(depth),
            '"' => self.string(),
            ']' | ')' | '}' => Err(self.syntax(
                self.at,
                format!("`{first}` has no matching opening bracket; check the brackets"),
            )),
            '#' => self.dispatch(depth),
            '\\' => self.character(),
            '^' => {
                self.at += 1;
                self.form(depth + 1)?;
                self.form(depth + 1)
            }
            _ => self.token(),
        }
    }

    fn sequence(&mut self, end: char, depth: usize) -> Result<Vec<Form<'t>>, HistoryError> {
        self.at += 1;
        let mut forms = Vec::new();
        loop {
            match self.peek_at(depth)? {
                None => return Err(self.truncated("a vector, list or set")),
                Some(next) if next == end => break,
                Some(_) => forms.push(self.form(depth + 1)?),
            }
        }
        self.at += 1;
        Ok(forms)
    }

    fn map(&mut self, depth: usize) -> Result<Form<'t>, HistoryError> {
        self.at += 1;
        let mut entries = Vec::new();
        loop {
            match self.peek_at(depth)? {
                None => return Err(self.truncated("a map")),
                Some('}') => break,
                Some(_) => {}
            }
            let key = self.form(depth + 1)?;
            match self.peek_at(depth)? {
                None => return Err(self.truncated("a map")),
                Some('}') => {
                    return Err(self.syntax(self.at, "the last key of this map has no value; complete the pair"));
                }
                Some(_) => {}
            }
            entries.push((key, self.form(depth + 1)?));
        }
        self.at += 1;
        Ok(Form::Map(entries))
    }

    /// Reads a form that starts with `#`, such as `#{…}` or `#tag form`.
    fn dispatch(&mut self, depth: usize) -> Result<Form<'t>, HistoryError> {
        let start = self.at;
        self.at += 1;
        match self.text[self.at..].chars().next() {
            Some('{') => return Ok(Form::Set(self.sequence('}', depth)?)),
            // A symbolic value (`##Inf`, `##NaN`) or a var (`#'jepsen.core/run!`).
            Some('#' | '\'') => {
                self.at += 1;
                self.token()?;
            }
            // A regex, whose escapes are kept verbatim.
            Some('"') => self.regex()?,
            // The legacy syntax for metadata.
            Some('^') => {
                self.at += 1;
                self.form(depth + 1)?;
                return self.form(depth + 1);
            }
            _ => {
                let tag_at = self.at;
                self.token()?;
                let tag = &self.text[tag_at..self.at];
                match self.form(depth + 1)? {
                    Form::Map(entries) if tag.contains('.') => return Ok(Form::Map(entries)),
                    Form::Sequence(items) | Form::Set(items) if is_set(tag) => return Ok(Form::Set(items)),
                    // A key-value pair from `jepsen.independent`.
                    Form::Sequence(items) if is_pair(tag) => return Ok(Form::Sequence(items)),
                    // An ordered map, written as `[key value]` entries.
                    Form::Sequence(entries) if tag.ends_with("/map") => match entries_of(entries) {
                        Ok(map) => return Ok(Form::Map(map)),
                        Err(entries) => return Ok(Form::Sequence(entries)),
                    },
                    _ => {}
                }
            }
        }
        Ok(Form::Other(Cow::Borrowed(&self.text[start..self.at])))
    }

    fn regex(&mut self) -> Result<(), HistoryError> {
        let mut chars = self.text[self.at + 1..].char_indices();
        while let Some((offset, next)) = chars.next() {
            match next {
                '"' => {
                    self.at += offset + 2;
                    return Ok(());
                }
                '\\' => drop(chars.next()),
                _ => {}
            }
        }
        Err(self.truncated("a regex"))
    }

    fn character(&mut self) -> Result<Form<'t>, HistoryError> {
        let start = self.at;
        let rest = &self.text[start + 1..];
        let Some(first) = rest.chars().next() else {
            return Err(self.truncated("a character"));
        };
        let tail = rest[first.len_utf8()..]
            .find(ends_token)
            .unwrap_or(rest.len() - first.len_utf8());
        self.at += 1 + first.len_utf8() + tail;
        Ok(Form::Other(Cow::Borrowed(&self.text[start..self.at])))
    }

    fn string(&mut self) -> Result<Form<'t>, HistoryError> {
        let start = self.at + 1;
        let rest = &self.text[start..];
        let mut undone: Option<String> = None;
        let mut chars = rest.char_indices();
        while let Some((offset, next)) = chars.next() {
            match next {
                '"' => {
                    self.at = start + offset + 1;
                    return Ok(Form::Text(undone.map_or(Cow::Borrowed(&rest[..offset]), Cow::Owned)));
                }
                '\\' => {
                    let undone = undone.get_or_insert_with(|| rest[..offset].to_owned());
                    match chars.next() {
                        Some((_, 'n')) => undone.push('\n'),
                        Some((_, 't')) => undone.push('\t'),
                        Some((_, 'r')) => undone.push('\r'),
                        Some((_, same @ ('"' | '\\'))) => undone.push(same),
                        Some((_, 'b')) => undone.push('\u{8}'),
                        Some((_, 'f')) => undone.push('\u{c}'),
                        Some((_, 'u')) => undone.push(self.unicode(&mut chars, start + offset)?),
                        Some((_, octal @ '0'..='7')) => undone.push(character_of_octal(octal, &mut chars)),
                        Some((_, other)) => {
                            return Err(self.syntax(
                                start + offset,
                                format!("`\\{other}` is not a valid escape; write `\\\\` for a backslash"),
                            ));
                        }
                        None => break,
                    }
                }
                other => {
                    if let Some(undone) = &mut undone {
                        undone.push(other);
                    }
                }
            }
        }
        Err(self.truncated("a string"))
    }

    fn unicode(&self, chars: &mut std::str::CharIndices<'_>, offset: usize) -> Result<char, HistoryError> {
        let mut unit = self.code_unit(chars, offset)?;
        // Characters above U+FFFF are written as surrogate pairs.
        if (0xd800..0xdc00).contains(&unit) && chars.as_str().starts_with("\\u") {
            chars.nth(1);
            let low = self.code_unit(chars, offset)?;
            if (0xdc00..0xe000).contains(&low) {
                unit = 0x1_0000 + ((unit - 0xd800) << 10) + (low - 0xdc00);
            }
        }
        char::from_u32(unit).ok_or_else(|| {
            self.syntax(
                offset,
                "this `\\u` is not a valid character; write the character itself",
            )
        })
    }

    fn code_unit(&self, chars: &mut std::str::CharIndices<'_>, offset: usize) -> Result<u32, HistoryError> {
        let mut code = 0;
        for _ in 0..4 {
            let digit = chars.next().and_then(|(_, digit)| digit.to_digit(16));
            code = code * 16 + digit.ok_or_else(|| self.syntax(offset, "`\\u` needs four hexadecimal digits"))?;
        }
        Ok(code)
    }

    fn token(&mut self) -> Result<Form<'t>, HistoryError> {
        let rest = &self.text[self.at..];
        let token = &rest[..rest.find(ends_token).unwrap_or(rest.len())];
        if token.is_empty() {
            return Err(self.syntax(self.at, "a name is missing here; remove the stray character"));
        }
        let start = self.at;
        self.at += token.len();
        Ok(match token {
            "nil" => Form::Nil,
            "true" => Form::Boolean(true),
            "false" => Form::Boolean(false),
            _ => match token.strip_prefix(':') {
                Some("") => return Err(self.syntax(start, "a keyword has no name")),
                Some(keyword) => Form::Keyword(keyword),
                None => number_or_symbol(token),
            },
        })
    }
}

/// Parses a number or symbol. Integers beyond 64 bits keep their text, minus any `+` or `N`. Floats are normalized to
/// the shortest text that round-trips.
pub(super) fn number_or_symbol(token: &str) -> Form<'_> {
    let digits = token.strip_suffix('N').unwrap_or(token);
    let unsigned = digits.strip_prefix(['-', '+']).unwrap_or(digits);
    let is_integer = !unsigned.is_empty() && unsigned.bytes().all(|byte| byte.is_ascii_digit());
    match digits.parse() {
        Ok(integer) if is_integer => Form::Integer(integer),
        _ if is_integer => Form::Other(Cow::Borrowed(digits.strip_prefix('+').unwrap_or(digits))),
        _ => match token.parse::<f64>() {
            Ok(float) if float.is_finite() => Form::Other(Cow::Owned(format!("{float:?}"))),
            _ => Form::Other(Cow::Borrowed(token)),
        },
    }
}

/// Returns whether `tag` marks a key-value pair.
fn is_pair(tag: &str) -> bool {
    tag.ends_with("/tuple") || tag.ends_with(".Tuple") || tag.ends_with("MapEntry")
}

/// Converts a list of pairs to map entries. Returns the list unchanged if any item is not a pair.
fn entries_of(pairs: Vec<Form<'_>>) -> Result<Vec<(Form<'_>, Form<'_>)>, Vec<Form<'_>>> {
    let is_pair = |form: &Form<'_>| matches!(form, Form::Sequence(pair) if pair.len() == 2);
    if !pairs.iter().all(is_pair) {
        return Err(pairs);
    }
    let entry = |form| match form {
        Form::Sequence(mut pair) => pair.pop().and_then(|value| Some((pair.pop()?, value))),
        _ => None,
    };
    Ok(pairs.into_iter().filter_map(entry).collect())
}

/// Returns whether `tag` marks the following list as a set, as `#ordered/set` does.
fn is_set(tag: &str) -> bool {
    tag == "set" || tag.ends_with("/set") || tag.ends_with("-set") || tag.ends_with("Set")
}

/// Reads an escape of up to three octal digits starting with `first`, which is how Clojure prints control characters.
fn character_of_octal(first: char, chars: &mut std::str::CharIndices<'_>) -> char {
    let mut code = first.to_digit(8).expect("an octal digit");
    for _ in 0..2 {
        let Some(digit) = chars.as_str().chars().next().and_then(|next| next.to_digit(8)) else {
            break;
        };
        chars.next();
        code = code * 8 + digit;
    }
    char::from_u32(code).expect("below 512")
}

fn ends_token(c: char) -> bool {
    c.is_whitespace() || matches!(c, ',' | ';' | '"' | '(' | ')' | '[' | ']' | '{' | '}')
}
