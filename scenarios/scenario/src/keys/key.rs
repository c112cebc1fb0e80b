//! The declaration of one key: first its options, and then the type of its value, which carries out the pass.
//!
//! A key whose value has a syntax of its own matches on [`Key::pass`] itself, as the methods here do.

use crate::keys::form::{Accepts, Form, SchemaKey, count_form, quantity_form};
use crate::keys::pass::{Keys, Pass};
use crate::spec::range::{Choice, DurationRange, NO_TIME, OffsetRange};
use crate::spec::rate::{Expected, read_expected};
use crate::syntax::document::{TomlNode, TomlValue};
use crate::syntax::error::{Result, SourceMark};
use crate::syntax::quantity::{self, DURATION, Family, RATIO, SIZE};
use crate::syntax::section::ReadValue;
use crate::syntax::value::{self, OFF, quoted, unknown_word};
use crate::syntax::words::{list_words, meaning_of, word_for};
use std::ops::RangeInclusive;

/// A key whose type is yet to be declared.
#[must_use = "a declaration ends with the type of its value"]
pub(super) struct Key<'k, 'd> {
    pub keys: &'k mut Keys<'d>,
    name: &'static str,
    about: &'static str,
    default_in_words: Option<&'k str>,
    is_written: bool,
    may_be_list: bool,
}

impl<'d> Keys<'d> {
    /// Starts the declaration of a key. `about` is its meaning, as one sentence without a full stop.
    pub(super) fn key(&mut self, name: &'static str, about: &'static str) -> Key<'_, 'd> {
        Key {
            keys: self,
            name,
            about,
            default_in_words: None,
            is_written: true,
            may_be_list: true,
        }
    }
}

// Options.
impl<'k> Key<'k, '_> {
    /// Documents a default that is no constant.
    pub(super) fn default_in_words(mut self, words: &'k str) -> Self {
        self.default_in_words = Some(words);
        self
    }

    /// Documents no default, because the one that is passed with the type is only a placeholder.
    pub(super) fn without_default(self) -> Self {
        self.default_in_words("")
    }

    /// Leaves the key out of a written file unless `condition` holds.
    pub(super) fn written_if(mut self, condition: bool) -> Self {
        self.is_written &= condition;
        self
    }

    /// Refuses a file that lacks the key. `example` is a line to add.
    pub(super) fn required(self, example: &'static str) -> Result<Self> {
        if self.pass() == Pass::Read && !self.is_given() {
            return Err(self.keys.section.missing(self.name, example));
        }
        Ok(self)
    }
}

// Types whose value goes straight into a field.
impl Key<'_, '_> {
    /// `true` or `false`.
    pub(super) fn flag(self, field: &mut bool, default: bool) -> Result<()> {
        match self.pass() {
            Pass::Read => *field = self.read(default, &value::flag)?,
            Pass::Write => self.write(field.to_string()),
            Pass::Describe => self.describe(Form::Flag, &default.to_string()),
        }
        Ok(())
    }

    /// A whole number.
    pub(super) fn count(self, field: &mut u32, default: u32, bounds: RangeInclusive<u32>) -> Result<()> {
        match self.pass() {
            Pass::Read => *field = self.read(default, &|node, path| value::count(node, path, default, &bounds))?,
            Pass::Write => self.write(field.to_string()),
            Pass::Describe => self.describe(count_form(&bounds), &default.to_string()),
        }
        Ok(())
    }

    /// A whole number, or `None` if the key is not given. An error suggests `example`.
    pub(super) fn optional_count(
        self,
        field: &mut Option<u32>,
        example: u32,
        bounds: RangeInclusive<u32>,
    ) -> Result<()> {
        let has_value = field.is_some() || self.is_given();
        let mut count = field.unwrap_or(example);
        self.written_if(has_value).count(&mut count, example, bounds)?;
        *field = has_value.then_some(count);
        Ok(())
    }

    /// A ratio, in parts per million.
    pub(super) fn ratio(self, field: &mut u32, default: u32, bounds: RangeInclusive<u32>) -> Result<()> {
        self.quantity(&RATIO, field, default, &bounds)
    }

    /// A duration, in nanoseconds.
    pub(super) fn duration(self, field: &mut u64, default: u64, bounds: RangeInclusive<u64>) -> Result<()> {
        self.quantity(&DURATION, field, default, &bounds)
    }

    /// A size, in bytes.
    pub(super) fn size(self, field: &mut u64, default: u64, bounds: RangeInclusive<u64>) -> Result<()> {
        self.quantity(&SIZE, field, default, &bounds)
    }

    /// A number with one of the units of `family`.
    pub(super) fn quantity<T>(
        self,
        family: &'static Family,
        field: &mut T,
        default: T,
        bounds: &RangeInclusive<T>,
    ) -> Result<()>
    where
        T: Copy + TryFrom<i128> + Into<i128> + PartialOrd,
    {
        match self.pass() {
            Pass::Read => *field = self.read(default, &|node, path| value::single(family, node, path, bounds))?,
            Pass::Write => self.write(quoted_quantity(family, (*field).into())),
            Pass::Describe => {
                let form = quantity_form(family, bounds, Accepts::One);
                self.describe(form, &quantity::format(family, default.into()));
            }
        }
        Ok(())
    }

    /// A number with one of the units of `family`, or `None` for "off", which is the default.
    pub(super) fn quantity_or_off(
        self,
        family: &'static Family,
        field: &mut Option<u64>,
        bounds: RangeInclusive<u64>,
    ) -> Result<()> {
        match self.pass() {
            Pass::Read => *field = self.read(None, &|node, path| value::single_or_off(family, node, path, &bounds))?,
            Pass::Write => match *field {
                Some(number) => self.write(quoted_quantity(family, number.into())),
                None => self.write(quoted(OFF)),
            },
            Pass::Describe => self.describe(quantity_form(family, &bounds, Accepts::OneOrOff), OFF),
        }
        Ok(())
    }

    /// A range of durations, or one duration.
    pub(super) fn durations(
        self,
        field: &mut DurationRange,
        default: DurationRange,
        bounds: RangeInclusive<u64>,
    ) -> Result<()> {
        match self.pass() {
            Pass::Read => {
                *field = self.read(default, &|node, path| {
                    let (min_ns, max_ns) = value::range(node, path, &bounds, "1ms..10ms")?;
                    Ok(DurationRange { min_ns, max_ns })
                })?;
            }
            Pass::Write => self.write(quoted(&format_durations(*field))),
            Pass::Describe => {
                let form = quantity_form(&DURATION, &bounds, Accepts::Range);
                self.describe(form, &format_durations(default));
            }
        }
        Ok(())
    }

    /// A range of durations, or `None` if the key is not given.
    pub(super) fn optional_durations(
        self,
        field: &mut Option<DurationRange>,
        bounds: RangeInclusive<u64>,
    ) -> Result<()> {
        let has_value = field.is_some() || self.is_given();
        let mut range = field.unwrap_or(NO_TIME);
        self.written_if(has_value).durations(&mut range, NO_TIME, bounds)?;
        *field = has_value.then_some(range);
        Ok(())
    }

    /// A range of durations that may be negative. It has no default.
    pub(super) fn offsets(self, field: &mut OffsetRange, bounds: RangeInclusive<i64>) -> Result<()> {
        match self.pass() {
            Pass::Read => {
                *field = self.read(*field, &|node, path| {
                    let (min_ns, max_ns) = value::range(node, path, &bounds, "-500ms..500ms")?;
                    Ok(OffsetRange { min_ns, max_ns })
                })?;
            }
            Pass::Write => {
                let range = quantity::format_range(&DURATION, field.min_ns.into(), field.max_ns.into());
                self.write(quoted(&range));
            }
            Pass::Describe => self.describe(quantity_form(&DURATION, &bounds, Accepts::Range), ""),
        }
        Ok(())
    }

    /// One of `names`.
    pub(super) fn one_of(self, field: &mut &'static str, default: &'static str, names: &[&'static str]) -> Result<()> {
        match self.pass() {
            Pass::Read => {
                *field = self.read(default, &|node, path| {
                    let word = match node.value {
                        // A word such as a status of HTTP needs no quotes.
                        TomlValue::Integer(number) if names.iter().any(|name| name.parse::<u32>().is_ok()) => {
                            &number.to_string()
                        }
                        _ => value::text(node, path, &format!("\"{}\"", names[0]))?,
                    };
                    match names.iter().find(|name| **name == word) {
                        Some(name) => Ok(*name),
                        None => Err(unknown_word(node.mark, path, word, names)),
                    }
                })?;
            }
            Pass::Write => self.write(quoted(field)),
            Pass::Describe => self.describe(Form::Word(names.to_vec()), default),
        }
        Ok(())
    }

    /// One of `words`, each of which stands for a value of the field.
    pub(super) fn word<T: Copy + PartialEq>(
        self,
        field: &mut T,
        default: T,
        words: &[(&'static str, T)],
    ) -> Result<()> {
        let mut word = word_for(words, field);
        self.one_of(&mut word, word_for(words, &default), &list_words(words))?;
        *field = meaning_of(words, word).expect("other words are refused");
        Ok(())
    }

    /// A flag or a list of flags, all of which the field keeps.
    pub(super) fn flag_choice(self, field: &mut Choice<bool>, default: bool) -> Result<()> {
        match self.pass() {
            Pass::Read => *field = self.read_choice(default, &value::flag)?,
            Pass::Write => self.write_choice(field, bool::to_string),
            Pass::Describe => self.describe(Form::Flag, &default.to_string()),
        }
        Ok(())
    }

    /// A whole number or a list of them, all of which the field keeps.
    pub(super) fn count_choice(self, field: &mut Choice<u32>, default: u32, bounds: RangeInclusive<u32>) -> Result<()> {
        match self.pass() {
            Pass::Read => {
                *field = self.read_choice(default, &|node, path| value::count(node, path, default, &bounds))?;
            }
            Pass::Write => self.write_choice(field, u32::to_string),
            Pass::Describe => self.describe(count_form(&bounds), &default.to_string()),
        }
        Ok(())
    }

    /// A size or a list of sizes, all of which the field keeps.
    pub(super) fn size_choice(self, field: &mut Choice<u64>, default: u64, bounds: RangeInclusive<u64>) -> Result<()> {
        match self.pass() {
            Pass::Read => {
                *field = self.read_choice(default, &|node, path| value::single(&SIZE, node, path, &bounds))?;
            }
            Pass::Write => self.write_choice(field, |bytes| quoted_quantity(&SIZE, (*bytes).into())),
            Pass::Describe => {
                let form = quantity_form(&SIZE, &bounds, Accepts::One);
                self.describe(form, &quantity::format(&SIZE, default.into()));
            }
        }
        Ok(())
    }
}

// Types whose value the caller interprets. Each writes `current`, unless that is `None`, and returns a value only if
// the pass reads a file that gives the key. An error suggests `example`.
impl<'d> Key<'_, 'd> {
    /// Any string.
    pub(super) fn text(mut self, current: Option<&str>, example: &str) -> Result<Option<(&'d str, SourceMark)>> {
        self.may_be_list = false;
        match (self.pass(), current) {
            (Pass::Read, _) => return self.keys.section.text(self.name, example),
            (Pass::Write, Some(text)) => self.write(quoted(text)),
            (Pass::Write, None) => {}
            (Pass::Describe, _) => self.describe(Form::Text, ""),
        }
        Ok(None)
    }

    /// A list of distinct strings.
    pub(super) fn texts(
        mut self,
        current: Option<&[String]>,
        example: &str,
    ) -> Result<Option<Vec<(&'d str, SourceMark)>>> {
        self.may_be_list = false;
        match (self.pass(), current) {
            (Pass::Read, _) => return self.keys.section.words(self.name, example),
            (Pass::Write, Some(texts)) => {
                let items: Vec<String> = texts.iter().map(|text| quoted(text)).collect();
                self.write(format_list(&items));
            }
            (Pass::Write, None) => {}
            (Pass::Describe, _) => self.describe(Form::Names, ""),
        }
        Ok(None)
    }

    /// A list of distinct names out of `known`.
    pub(super) fn names(
        self,
        current: Option<&[String]>,
        known: &[&str],
        example: &str,
    ) -> Result<Option<Vec<String>>> {
        let path = self.path();
        let Some(words) = self.texts(current, example)? else {
            return Ok(None);
        };
        let mut names = Vec::new();
        for (word, mark) in words {
            if !known.contains(&word) {
                return Err(unknown_word(mark, &path, word, known));
            }
            names.push(word.to_owned());
        }
        Ok(Some(names))
    }

    /// A list of distinct names out of `known`, each alone or with its rate.
    pub(super) fn names_with_rates(
        self,
        current: Option<&[Expected]>,
        known: &[&str],
        example: &str,
    ) -> Result<Option<Vec<Expected>>> {
        match (self.pass(), current) {
            (Pass::Read, _) => return read_expected(&self.keys.section, self.name, known, example),
            (Pass::Write, Some(all)) => {
                let items: Vec<String> = all.iter().map(format_expected).collect();
                self.write(format_list(&items));
            }
            (Pass::Write, None) => {}
            (Pass::Describe, _) => self.describe(Form::Expected, ""),
        }
        Ok(None)
    }
}

// The steps of which the types are made.
impl<'d> Key<'_, 'd> {
    pub(super) fn pass(&self) -> Pass {
        self.keys.pass
    }

    /// Returns the dotted path, such as `fault.0.for`.
    pub(super) fn path(&self) -> String {
        self.keys.section.path(self.name)
    }

    /// Returns the value in the file, if this pass reads a file that gives the key.
    pub(super) fn given(&self) -> Option<&'d TomlNode> {
        self.keys.section.get(self.name)
    }

    fn is_given(&self) -> bool {
        self.given().is_some()
    }

    /// Reads the value, or the first of a list of values.
    pub(super) fn read<T>(&self, default: T, read: &ReadValue<'_, T>) -> Result<T> {
        self.keys.section.one(self.name, default, read)
    }

    fn read_choice<T: Copy + Ord>(&self, default: T, read: &ReadValue<'_, T>) -> Result<Choice<T>> {
        let options = self.keys.section.all(self.name, default, read)?;
        Ok(Choice::among(options).expect("an empty list is refused"))
    }

    /// Writes `value`, which is in TOML syntax, or the key's list of values if it has one.
    pub(super) fn write(self, value: String) {
        if !self.is_written {
            return;
        }
        // The field holds only the first value of a list.
        if let Some(list) = self.keys.find_list(self.name) {
            self.keys.lines.push((self.name, format_list(&list.options)));
        } else {
            self.keys.lines.push((self.name, value));
        }
    }

    fn write_choice<T: Copy + Ord>(self, choice: &Choice<T>, format: fn(&T) -> String) {
        let options: Vec<String> = choice.options().iter().map(format).collect();
        match &options[..] {
            [single] => self.write(single.clone()),
            several => self.write(format_list(several)),
        }
    }

    /// Notes the key's description. `default` is empty if there is none.
    pub(super) fn describe(self, form: Form, default: &str) {
        let description = SchemaKey {
            path: self.path(),
            form,
            default: self.default_in_words.unwrap_or(default).to_owned(),
            is_choice: self.may_be_list && self.keys.section.may_be_list(),
            about: self.about,
        };
        self.keys.described.push((self.name, description));
    }
}

fn quoted_quantity(family: &'static Family, number: i128) -> String {
    quoted(&quantity::format(family, number))
}

fn format_durations(range: DurationRange) -> String {
    quantity::format_range(&DURATION, range.min_ns.into(), range.max_ns.into())
}

fn format_list(items: &[String]) -> String {
    format!("[{}]", items.join(", "))
}

fn format_expected(expected: &Expected) -> String {
    match expected.rate {
        None => quoted(&expected.name),
        Some(rate) => format!("{{ name = {}, rate = \"{rate}\" }}", quoted(&expected.name)),
    }
}
