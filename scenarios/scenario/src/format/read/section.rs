//! Typed access to one table of a scenario. Each accessor takes a key, a default and bounds, and returns a validated
//! value or a [`ReadError`].
//!
//! This module performs the checks common to all keys: unknown keys, types, units, bounds and lists of choices.
//! The other modules of `read` define the keys and the constraints between them.

use super::document::{SourceMark, TomlNode, TomlTable, TomlValue};
use crate::format::error::{Problem, ReadError, shown};
use crate::format::nearest::nearest;
use crate::format::quantity::{self, DURATION, Family, RATIO, SIZE};
use crate::format::rate::{self, Expected, Rate};
use crate::format::schema::{Form, SchemaKey};
use crate::format::spec::{Choice, DurationRange, OffsetRange};
use crate::format::{MAX_CHOICES, OFF, Result};
use std::ops::RangeInclusive;

/// One table with its name and its keys.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Section<'d> {
    /// The prefix of keys in error messages: "network.", "fault.0.", or empty at the top level.
    prefix: &'d str,
    /// The section's name in error messages: "[network]", "the 1st [[fault]]" or "the top of the file".
    title: &'d str,
    /// Where the section starts.
    mark: SourceMark,
    /// `None` for a section that is left out.
    table: Option<&'d TomlTable>,
}

impl<'d> Section<'d> {
    /// The table at the top of the document.
    pub(crate) fn top(table: &'d TomlTable) -> Self {
        Self {
            prefix: "",
            title: "the top of the file",
            mark: SourceMark::Whole,
            table: Some(table),
        }
    }

    /// Wraps `node`, which must be a table. Otherwise the error suggests `example`.
    pub(crate) fn of(node: &'d TomlNode, prefix: &'d str, title: &'d str, example: &str) -> Result<Self> {
        let TomlValue::Table(table) = &node.value else {
            return Err(wrong_type(node, prefix.trim_end_matches('.'), "a section", example));
        };
        Ok(Self {
            prefix,
            title,
            mark: node.mark,
            table: Some(table),
        })
    }

    /// The section called `name`; an empty one if the document leaves it out.
    pub(crate) fn child(&self, name: &str, prefix: &'d str, title: &'d str) -> Result<Self> {
        match self.get(name) {
            Some(node) => Self::of(
                node,
                prefix,
                title,
                &format!("{title} on a line of its own, above its keys"),
            ),
            None => Ok(Self {
                prefix,
                title,
                mark: self.mark,
                table: None,
            }),
        }
    }

    /// Rejects keys that are not in `known`.
    pub(crate) fn only(&self, known: &'static [&'static str]) -> Result<()> {
        self.only_and(known, &[])
    }

    /// Rejects keys that are in neither `known` nor `more`. The error lists only `known`.
    pub(crate) fn only_and(&self, known: &'static [&'static str], more: &[&str]) -> Result<()> {
        let entries = self.table.map_or(&[][..], |table| &table.entries);
        let is_stray = |key: &str| !known.contains(&key) && !more.contains(&key);
        let Some(stray) = entries.iter().find(|entry| is_stray(&entry.key)) else {
            return Ok(());
        };
        let problem = Problem::UnknownKey {
            section: self.title.to_owned(),
            key: shown(&stray.key),
            nearest: nearest(&stray.key, known),
            known,
        };
        Err(ReadError::new(stray.key_mark, problem))
    }

    /// Returns the raw value of `key`.
    pub(crate) fn get(&self, key: &str) -> Option<&'d TomlNode> {
        self.table.and_then(|table| table.get(key))
    }

    /// Returns the source location of `key` itself, if present.
    pub(crate) fn key_mark(&self, key: &str) -> Option<SourceMark> {
        self.table?
            .entries
            .iter()
            .find(|entry| entry.key == key)
            .map(|entry| entry.key_mark)
    }

    /// Returns the location to blame for a conflict between `keys`, some of which may be defaulted. Prefers the first
    /// overridden key, then the first key present, then the section itself.
    pub(crate) fn mark_of(&self, keys: &[&str]) -> SourceMark {
        let marks = || keys.iter().filter_map(|key| self.get(key)).map(|node| node.mark);
        marks()
            .find(|mark| matches!(mark, SourceMark::Override(_)))
            .or_else(|| marks().next())
            .unwrap_or(self.mark)
    }

    /// Returns the dotted path of `key`.
    pub(crate) fn path(&self, key: &str) -> String {
        format!("{}{key}", self.prefix)
    }

    /// Creates the error for a missing required key. `example` is a valid line.
    pub(crate) fn missing(&self, key: &'static str, example: &'static str) -> ReadError {
        ReadError::new(
            self.mark,
            Problem::Missing {
                section: self.title.to_owned(),
                key,
                example,
            },
        )
    }

    /// Reads a string.
    pub(crate) fn text(&self, key: &str, example: &str) -> Result<Option<(&'d str, SourceMark)>> {
        self.note_fixed(key, || (Form::Text, String::new()));
        self.get(key)
            .map(|node| Ok((text(node, &self.path(key), example)?, node.mark)))
            .transpose()
    }

    /// Reads a list of distinct strings.
    pub(crate) fn words(&self, key: &str, example: &str) -> Result<Option<Vec<(&'d str, SourceMark)>>> {
        self.note_fixed(key, || (Form::Names, String::new()));
        let Some(node) = self.get(key) else { return Ok(None) };
        let path = self.path(key);
        let TomlValue::List(items) = &node.value else {
            return Err(wrong_type(node, &path, "a list of strings", example));
        };
        let mut words: Vec<(&str, SourceMark)> = Vec::with_capacity(items.len());
        for item in items {
            let word = text(item, &path, example)?;
            if words.iter().any(|(earlier, _)| *earlier == word) {
                let what = format!("`{path}` lists \"{}\" twice", shown(word));
                return Err(ReadError::unfit(item.mark, what, "name each one once"));
            }
            words.push((word, item.mark));
        }
        Ok(Some(words))
    }

    /// Reads a list of distinct names from `known`, each with an optional rate.
    pub(crate) fn expected(&self, key: &str, known: &[&str], example: &str) -> Result<Option<Vec<Expected>>> {
        self.note(key, || (Form::Expected, String::new()));
        let Some(node) = self.get(key) else { return Ok(None) };
        let path = self.path(key);
        let TomlValue::List(items) = &node.value else {
            return Err(wrong_type(node, &path, "a list of strings", example));
        };
        let mut all: Vec<Expected> = Vec::with_capacity(items.len());
        for item in items {
            let (name, mark, rate) = rate::expected(item, &path, example)?;
            if all.iter().any(|earlier| earlier.name == name) {
                let what = format!("`{path}` lists \"{}\" twice", shown(name));
                return Err(ReadError::unfit(mark, what, "name each one once"));
            }
            if !known.contains(&name) {
                return Err(unknown_word(mark, &path, name, known));
            }
            all.push(Expected {
                name: name.to_owned(),
                rate,
            });
        }
        Ok(Some(all))
    }

    /// Reads a rate. Returns `Some(None)` for "off" and `None` if the key is absent.
    pub(crate) fn rate_or_off(&self, key: &str) -> Result<Option<Option<Rate>>> {
        self.note(key, || (Form::Rate, String::new()));
        let read = |node| rate::rate_or_off(node, &self.path(key));
        self.get(key).map(read).transpose()
    }

    /// Reads one of the `known` words and returns the associated value.
    pub(crate) fn word<T: Copy + PartialEq>(&self, key: &str, default: T, known: &[(&'static str, T)]) -> Result<T> {
        self.word_or(key, default, known, "", |_, _, _| None)
    }

    /// Reads one of the `known` words, or else a string that `other` parses. `other` returns `None` for strings it does
    /// not recognize. `example`, if not empty, is a string that it accepts.
    pub(crate) fn word_or<T: Copy + PartialEq>(
        &self,
        key: &str,
        default: T,
        known: &[(&'static str, T)],
        example: &'static str,
        other: impl Fn(&TomlNode, &str, &str) -> Option<Result<T>>,
    ) -> Result<T> {
        let names: Vec<&str> = known.iter().map(|(name, _)| *name).collect();
        let usual = known.iter().find(|(_, meaning)| *meaning == default);
        self.note_word(key, &names, usual.map_or("", |(name, _)| name), example);
        self.one(key, default, |node, path| {
            let word = text(node, path, &format!("\"{}\"", names[0]))?;
            match names.iter().position(|name| *name == word) {
                Some(place) => Ok(known[place].1),
                None => {
                    other(node, path, word).unwrap_or_else(|| Err(unknown_word_or(node, path, word, &names, example)))
                }
            }
        })
    }

    fn note_word(&self, key: &str, names: &[&'static str], usual: &str, example: &'static str) {
        self.note(key, || {
            let form = match example {
                "" => Form::Word(names.to_vec()),
                _ => Form::WordOr(names.to_vec(), example),
            };
            (form, usual.to_owned())
        });
    }

    /// Reads a boolean.
    pub(crate) fn flag(&self, key: &str, default: bool) -> Result<bool> {
        self.note(key, || (Form::Flag, default.to_string()));
        self.one(key, default, flag)
    }

    /// Reads a boolean or a list of booleans.
    pub(crate) fn flags(&self, key: &str, default: bool) -> Result<Choice<bool>> {
        self.note_choice(key, || (Form::Flag, default.to_string()));
        self.choice(key, default, flag)
    }

    /// Reads an integer.
    pub(crate) fn count(&self, key: &str, default: u32, bounds: RangeInclusive<u32>) -> Result<u32> {
        self.note(key, || (of_count(&bounds), default.to_string()));
        self.one(key, default, |node, path| count(node, path, default, &bounds))
    }

    /// Reads an integer or a list of integers.
    pub(crate) fn counts(&self, key: &str, default: u32, bounds: RangeInclusive<u32>) -> Result<Choice<u32>> {
        self.note_choice(key, || (of_count(&bounds), default.to_string()));
        self.choice(key, default, |node, path| count(node, path, default, &bounds))
    }

    /// Reads a size or a list of sizes, in bytes.
    pub(crate) fn sizes(&self, key: &str, default: u64, bounds: RangeInclusive<u64>) -> Result<Choice<u64>> {
        self.note_choice(key, || (of_quantity(&SIZE, &bounds), written(&SIZE, default)));
        self.choice(key, default, |node, path| single(&SIZE, node, path, &bounds))
    }

    /// Reads a ratio, in parts per million.
    pub(crate) fn ratio(&self, key: &str, default: u32, bounds: RangeInclusive<u32>) -> Result<u32> {
        self.note(key, || (of_quantity(&RATIO, &bounds), written(&RATIO, default)));
        self.one(key, default, |node, path| single(&RATIO, node, path, &bounds))
    }

    /// Reads a duration, in nanoseconds.
    pub(crate) fn duration(&self, key: &str, default: u64, bounds: RangeInclusive<u64>) -> Result<u64> {
        self.note(key, || (of_quantity(&DURATION, &bounds), written(&DURATION, default)));
        self.one(key, default, |node, path| single(&DURATION, node, path, &bounds))
    }

    /// Reads a ratio, in parts per million. Returns `None` if the key is "off" or absent.
    pub(crate) fn ratio_or_off(&self, key: &str, bounds: RangeInclusive<u32>) -> Result<Option<u32>> {
        self.note(key, || (or_off(of_quantity(&RATIO, &bounds)), OFF.to_owned()));
        self.one(key, None, |node, path| single_or_off(&RATIO, node, path, &bounds))
    }

    /// Reads a size, in bytes.
    pub(crate) fn size(&self, key: &str, default: u64, bounds: RangeInclusive<u64>) -> Result<u64> {
        self.note(key, || (of_quantity(&SIZE, &bounds), written(&SIZE, default)));
        self.one(key, default, |node, path| single(&SIZE, node, path, &bounds))
    }

    /// Reads a size, in bytes. Returns `None` if the key is "off" or absent.
    pub(crate) fn size_or_off(&self, key: &str, bounds: RangeInclusive<u64>) -> Result<Option<u64>> {
        self.note(key, || (or_off(of_quantity(&SIZE, &bounds)), OFF.to_owned()));
        self.one(key, None, |node, path| single_or_off(&SIZE, node, path, &bounds))
    }

    /// Reads a duration, in nanoseconds. Returns `None` if the key is "off" or absent.
    pub(crate) fn duration_or_off(&self, key: &str, bounds: RangeInclusive<u64>) -> Result<Option<u64>> {
        self.note(key, || (or_off(of_quantity(&DURATION, &bounds)), OFF.to_owned()));
        self.one(key, None, |node, path| single_or_off(&DURATION, node, path, &bounds))
    }

    /// Reads a range of durations.
    pub(crate) fn durations(
        &self,
        key: &str,
        default: DurationRange,
        bounds: RangeInclusive<u64>,
    ) -> Result<DurationRange> {
        let usual = || quantity::format_range(&DURATION, default.min_ns.into(), default.max_ns.into());
        self.note(key, || (ranged(of_quantity(&DURATION, &bounds)), usual()));
        self.one(key, default, |node, path| {
            let (min_ns, max_ns) = range(node, path, &bounds, "1ms..10ms")?;
            Ok(DurationRange { min_ns, max_ns })
        })
    }

    /// Reads a range of signed durations. Returns `None` if the key is absent.
    pub(crate) fn offsets(&self, key: &str, bounds: RangeInclusive<i64>) -> Result<Option<OffsetRange>> {
        self.note(key, || (ranged(of_quantity(&DURATION, &bounds)), String::new()));
        self.one(key, None, |node, path| {
            let (min_ns, max_ns) = range(node, path, &bounds, "-500ms..500ms")?;
            Ok(Some(OffsetRange { min_ns, max_ns }))
        })
    }

    /// Returns whether keys are being recorded for the schema, in which case the caller must ask for every key.
    pub(crate) fn is_observed(&self) -> bool {
        self.table.is_some_and(|table| table.record.is_some())
    }

    /// Records that a key was asked for, along with its type and default.
    fn note(&self, key: &str, said: impl FnOnce() -> (Form, String)) {
        self.note_as(key, self.may_be_list(), said);
    }

    /// Like [`note`](Self::note), for a key that does not accept a list of alternatives.
    fn note_fixed(&self, key: &str, said: impl FnOnce() -> (Form, String)) {
        self.note_as(key, false, said);
    }

    fn note_choice(&self, key: &str, said: impl FnOnce() -> (Form, String)) {
        self.note_as(key, true, said);
    }

    fn note_as(&self, key: &str, is_choice: bool, said: impl FnOnce() -> (Form, String)) {
        let Some(record) = self.table.and_then(|table| table.record.as_ref()) else {
            return;
        };
        let (form, default) = said();
        record.borrow_mut().push(SchemaKey {
            path: self.path(key),
            form,
            default,
            is_choice,
            about: "",
        });
    }

    fn choice<T: Copy + Ord>(
        &self,
        key: &str,
        default: T,
        read: impl Fn(&TomlNode, &str) -> Result<T>,
    ) -> Result<Choice<T>> {
        let Some(node) = self.get(key) else {
            return Ok(Choice::one(default));
        };
        let path = self.path(key);
        let TomlValue::List(items) = &node.value else {
            return Ok(Choice::one(read(node, &path)?));
        };
        let options = options(node, items, &path, &read)?;
        Ok(Choice::among(options).expect("an empty list is refused"))
    }

    /// Reads a single value. If the key holds a list of alternatives and lists are allowed, records its path and
    /// returns the first element.
    fn one<T>(&self, key: &str, default: T, read: impl Fn(&TomlNode, &str) -> Result<T>) -> Result<T> {
        let Some(node) = self.get(key) else {
            return Ok(default);
        };
        let path = self.path(key);
        let lists = self.table.and_then(|table| table.lists.as_ref());
        match (&node.value, lists) {
            (TomlValue::List(items), Some(lists)) if self.may_be_list() => {
                let first = options(node, items, &path, &read)?.swap_remove(0);
                lists.borrow_mut().push(path);
                Ok(first)
            }
            _ => read(node, &path),
        }
    }

    /// Returns whether this section's settings may vary per seed. A sweep's expectations are the same for all seeds.
    fn may_be_list(&self) -> bool {
        !self.prefix.starts_with("expect.") && !self.prefix.starts_with("swarm.")
    }
}

fn unknown_word_or(node: &TomlNode, path: &str, word: &str, names: &[&str], example: &str) -> ReadError {
    let mut listed = names.to_vec();
    listed.extend(Some(example).filter(|example| !example.is_empty()));
    unknown_word(node.mark, path, word, &listed)
}

/// Reads a list of values for seeds to draw from.
fn options<T>(
    node: &TomlNode,
    items: &[TomlNode],
    path: &str,
    read: &dyn Fn(&TomlNode, &str) -> Result<T>,
) -> Result<Vec<T>> {
    check_options(node, items, path)?;
    let mut values = Vec::with_capacity(items.len());
    for item in items {
        values.push(read(item, path)?);
    }
    Ok(values)
}

fn check_options(node: &TomlNode, items: &[TomlNode], path: &str) -> Result<()> {
    if items.is_empty() {
        return Err(ReadError::unfit(
            node.mark,
            format!("`{path}` is an empty list"),
            "list at least one value to draw from",
        ));
    }
    if items.len() > MAX_CHOICES {
        let what = format!("`{path}` lists {} values", items.len());
        return Err(ReadError::unfit(node.mark, what, format!("list at most {MAX_CHOICES}")));
    }
    Ok(())
}

fn of_count(bounds: &RangeInclusive<u32>) -> Form {
    Form::Count {
        min: *bounds.start(),
        max: *bounds.end(),
    }
}

fn of_quantity<T: Copy + Into<i128>>(family: &'static Family, bounds: &RangeInclusive<T>) -> Form {
    Form::quantity(family, written(family, *bounds.start()), written(family, *bounds.end()))
}

fn written<T: Into<i128>>(family: &'static Family, value: T) -> String {
    quantity::format(family, value.into())
}

fn ranged(mut form: Form) -> Form {
    if let Form::Quantity { is_range, .. } = &mut form {
        *is_range = true;
    }
    form
}

fn or_off(mut form: Form) -> Form {
    if let Form::Quantity { or_off, .. } = &mut form {
        *or_off = true;
    }
    form
}

/// Creates the error for a `word` that is not in `known`.
pub(crate) fn unknown_word(mark: SourceMark, path: &str, word: &str, known: &[&str]) -> ReadError {
    let problem = Problem::UnknownWord {
        path: path.to_owned(),
        word: shown(word),
        nearest: nearest(word, known).map(str::to_owned),
        known: known.iter().map(|&name| name.to_owned()).collect(),
    };
    ReadError::new(mark, problem)
}

/// Creates the error for a `node` that does not have the `expected` type.
pub(crate) fn wrong_type(node: &TomlNode, path: &str, expected: impl Into<String>, example: &str) -> ReadError {
    let problem = Problem::WrongType {
        path: shown(path),
        expected: expected.into(),
        found: node.described(),
        example: example.to_owned(),
    };
    ReadError::new(node.mark, problem)
}

fn text<'d>(node: &'d TomlNode, path: &str, example: &str) -> Result<&'d str> {
    match &node.value {
        TomlValue::Text(text) => Ok(text),
        _ => Err(wrong_type(node, path, "a string", example)),
    }
}

fn flag(node: &TomlNode, path: &str) -> Result<bool> {
    match node.value {
        TomlValue::Flag(flag) => Ok(flag),
        _ => Err(wrong_type(node, path, "a flag", "true")),
    }
}

fn count(node: &TomlNode, path: &str, example: u32, bounds: &RangeInclusive<u32>) -> Result<u32> {
    match &node.value {
        TomlValue::Integer(number) => bounded(node.mark, path, i128::from(*number), bounds, i128::to_string),
        TomlValue::Unsupported("integer", spelling) => {
            Err(out_of_range(node.mark, path, shown(spelling), bounds, u32::to_string))
        }
        _ => Err(wrong_type(node, path, "a whole number", &example.to_string())),
    }
}

/// Reads one quantity, or `None` for "off".
fn single_or_off<T>(
    family: &'static Family,
    node: &TomlNode,
    path: &str,
    bounds: &RangeInclusive<T>,
) -> Result<Option<T>>
where
    T: Copy + TryFrom<i128> + Into<i128> + PartialOrd,
{
    match &node.value {
        TomlValue::Text(text) if text == OFF => Ok(None),
        _ => one_quantity(family, node, path, bounds, " or \"off\"").map(Some),
    }
}

fn single<T>(family: &'static Family, node: &TomlNode, path: &str, bounds: &RangeInclusive<T>) -> Result<T>
where
    T: Copy + TryFrom<i128> + Into<i128> + PartialOrd,
{
    one_quantity(family, node, path, bounds, "")
}

/// Reads one quantity within `bounds`. `otherwise` describes the other accepted values, for error messages.
fn one_quantity<T>(
    family: &'static Family,
    node: &TomlNode,
    path: &str,
    bounds: &RangeInclusive<T>,
    otherwise: &str,
) -> Result<T>
where
    T: Copy + TryFrom<i128> + Into<i128> + PartialOrd,
{
    let (noun, example) = (family.noun, family.example);
    let TomlValue::Text(text) = &node.value else {
        let expected = format!("a {noun} in double quotes{otherwise}");
        return Err(wrong_type(node, path, expected, &format!("\"{example}\"")));
    };
    if text.contains("..") {
        let what = format!("`{path}` is one {noun}, and \"{}\" is a range", shown(text));
        let instead = format!("write one value, such as \"{example}\"{otherwise}");
        return Err(ReadError::unfit(node.mark, what, instead));
    }
    let value = quantity::parse(family, text).map_err(|error| {
        let units = family.unit_names().join(", ");
        let instead = format!("write a {noun} such as \"{example}\"{otherwise}; the units are {units}");
        let path = path.to_owned();
        ReadError::new(node.mark, Problem::Quantity { path, error, instead })
    })?;
    bounded(node.mark, path, value, bounds, |value| quantity::format(family, *value))
}

fn range<T>(node: &TomlNode, path: &str, bounds: &RangeInclusive<T>, example: &str) -> Result<(T, T)>
where
    T: Copy + TryFrom<i128> + Into<i128> + PartialOrd,
{
    let TomlValue::Text(text) = &node.value else {
        return Err(wrong_type(
            node,
            path,
            "a range of durations in double quotes",
            &format!("\"{example}\""),
        ));
    };
    let (first, second) = quantity::parse_range(&DURATION, text).map_err(|error| {
        let units = DURATION.unit_names().join(", ");
        let instead =
            format!("write a range of durations such as \"{example}\" or one duration; the units are {units}");
        ReadError::new(
            node.mark,
            Problem::Quantity {
                path: path.to_owned(),
                error,
                instead,
            },
        )
    })?;
    let format = |value: &i128| quantity::format(&DURATION, *value);
    if first > second {
        let problem = Problem::Inverted {
            path: path.to_owned(),
            first: format(&first),
            second: format(&second),
        };
        return Err(ReadError::new(node.mark, problem));
    }
    Ok((
        bounded(node.mark, path, first, bounds, format)?,
        bounded(node.mark, path, second, bounds, format)?,
    ))
}

/// Converts `value` to `T` if it is within `bounds`.
fn bounded<T>(
    mark: SourceMark,
    path: &str,
    value: i128,
    bounds: &RangeInclusive<T>,
    format: impl Fn(&i128) -> String,
) -> Result<T>
where
    T: Copy + TryFrom<i128> + Into<i128> + PartialOrd,
{
    let inside = T::try_from(value).ok().filter(|value| bounds.contains(value));
    inside.ok_or_else(|| out_of_range(mark, path, format(&value), bounds, |&bound| format(&bound.into())))
}

fn out_of_range<T>(
    mark: SourceMark,
    path: &str,
    value: String,
    bounds: &RangeInclusive<T>,
    format: impl Fn(&T) -> String,
) -> ReadError {
    let (min, max) = (format(bounds.start()), format(bounds.end()));
    ReadError::new(
        mark,
        Problem::OutOfRange {
            path: path.to_owned(),
            value,
            min,
            max,
        },
    )
}

/// Names the repeated section at a 0-based index as a reader would count it: "the 1st \[\[fault\]\]".
pub fn numbered(section: &str, index: usize) -> String {
    let number = index + 1;
    let suffix = match (number % 100, number % 10) {
        (11..=13, _) | (_, 0 | 4..) => "th",
        (_, 1) => "st",
        (_, 2) => "nd",
        (_, 3) => "rd",
    };
    format!("the {number}{suffix} [[{section}]]")
}

/// Returns whether `name` is kebab-case: groups of lower-case letters and digits joined by single hyphens, starting
/// with a letter.
pub(crate) fn is_kebab_case(name: &str) -> bool {
    let plain = |group: &str| !group.is_empty() && group.chars().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit());
    name.starts_with(|c: char| c.is_ascii_lowercase()) && name.split('-').all(plain)
}
