//! What the user says of the records that meet a condition, as in `--unknown-if 'status=time*'`.

use std::fmt;

use super::edn::Form;
use super::text::form::{is_zero, number, spell};
use super::text::grammar::parse_text;
use crate::op::{OpInfo, Output};
use crate::value::Atom;

/// What a rule says of a record. If several apply, the first in this order counts: it claims the least.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Meaning {
    /// It is no part of the history.
    Skip,
    /// It begins an operation, which a later record completes.
    Invoke,
    /// The operation may take effect at any time after its call, or never.
    Unknown,
    /// The operation had no effect, and shows nothing.
    Failed,
    /// The operation found no value.
    Absent,
    /// The operation answered no.
    Refused,
}

impl Meaning {
    pub const ALL: [Meaning; 6] = [
        Meaning::Skip,
        Meaning::Invoke,
        Meaning::Unknown,
        Meaning::Failed,
        Meaning::Absent,
        Meaning::Refused,
    ];

    pub fn option(self) -> &'static str {
        match self {
            Meaning::Skip => "--skip-if",
            Meaning::Invoke => "--invoke-if",
            Meaning::Unknown => "--unknown-if",
            Meaning::Failed => "--failed-if",
            Meaning::Absent => "--absent-if",
            Meaning::Refused => "--refused-if",
        }
    }
}

/// The meanings of all rules that one record meets.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Meanings(u8);

impl Meanings {
    pub(super) fn insert(&mut self, meaning: Meaning) {
        self.0 |= 1 << meaning as u8;
    }

    #[inline]
    pub fn has(self, meaning: Meaning) -> bool {
        self.0 & (1 << meaning as u8) != 0
    }

    #[inline]
    pub fn is_empty(self) -> bool {
        self.0 == 0
    }

    /// Returns whether the record's answer, if it has one, does not count.
    #[inline]
    pub fn lacks_answer(self) -> bool {
        self.has(Meaning::Unknown) || self.has(Meaning::Failed)
    }

    /// Returns the answer that the rules give an operation. A struct has `found` false on writes too, so a rule says
    /// nothing of an operation that cannot answer so.
    #[inline]
    pub fn answer(self, info: &OpInfo) -> Option<Output<Atom>> {
        if self.is_empty() {
            return None;
        }
        let is_absent = self.has(Meaning::Absent);
        if is_absent && info.arguments.is_empty() && info.answers_value && !info.answers_done {
            return Some(Output::Value(Atom::Null));
        }
        let is_no = self.has(Meaning::Refused) && info.answers_done || is_absent && info.name == "contains";
        is_no.then_some(Output::Done(false))
    }
}

/// A condition on the fields of a record, and what it means.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Rule {
    pub meaning: Meaning,
    pub condition: Condition,
}

impl Rule {
    pub fn new(meaning: Meaning, condition: Condition) -> Self {
        Rule { meaning, condition }
    }
}

impl fmt::Display for Rule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.meaning.option(), self.condition.text)
    }
}

/// Tests joined by `&`, each of which is `NAME`, `!NAME`, `NAME=VALUE` or `NAME!=VALUE`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Condition {
    /// As the user wrote it.
    pub text: String,
    tests: Vec<Test>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct Test {
    path: String,
    /// `None` asks whether the field is set.
    pattern: Option<String>,
    is_negated: bool,
}

impl Condition {
    /// Parses `text`, or says how to write it.
    pub fn parse(text: &str) -> Result<Self, String> {
        let tests: Option<Vec<Test>> = text.split('&').map(Test::parse).collect();
        Ok(Condition {
            text: text.to_owned(),
            tests: tests.ok_or("write NAME, !NAME, NAME=VALUE or NAME!=VALUE, or several joined by one `&`; for \"or\", repeat the option")?,
        })
    }

    pub fn paths(&self) -> impl Iterator<Item = &str> {
        self.tests.iter().map(|test| &*test.path)
    }

    /// Returns whether it holds for a record, in which `find` looks up a field.
    pub(super) fn holds<'f>(&self, find: &dyn Fn(&str) -> Option<&'f Form<'f>>) -> bool {
        self.tests
            .iter()
            .all(|test| test.holds(find(&test.path).unwrap_or(&Form::Nil)))
    }
}

impl Test {
    fn parse(text: &str) -> Option<Self> {
        let text = text.trim();
        let (name, negated, pattern) = match text.split_once('=') {
            Some((name, pattern)) => (name, name.strip_suffix('!'), Some(pattern.trim())),
            None => (text, text.strip_prefix('!'), None),
        };
        let path = negated.unwrap_or(name).trim();
        // The operators of other languages would only make a test that never holds.
        let is_foreign = path.contains(['<', '>', '!', '~', '|'])
            || pattern.is_some_and(|text| text.starts_with('=') || text.contains('|'));
        (!path.is_empty() && !is_foreign).then(|| Test {
            path: path.to_owned(),
            pattern: pattern.map(str::to_owned),
            is_negated: negated.is_some(),
        })
    }

    fn holds(&self, value: &Form<'_>) -> bool {
        let holds = match &self.pattern {
            // A data frame writes 0 as `0.0` in a column that has gaps.
            None => !is_zero(value) && !matches!(value, Form::Other(text) if is_zero(&number(text))),
            Some(pattern) => is_match(value, pattern),
        };
        holds != self.is_negated
    }
}

fn is_match(value: &Form<'_>, pattern: &str) -> bool {
    match value {
        Form::Text(text) if fits_pattern(text, pattern) => true,
        Form::Keyword(name) => fits_pattern(name, pattern.trim_start_matches(':')),
        _ if pattern.contains('*') => *value != Form::Nil && fits_pattern(&spell(value).unwrap_or_default(), pattern),
        // A table's `True`, `NA` and `1.0` have been parsed, so the pattern is too.
        Form::Other(text) => number(text) == number(pattern),
        _ => *value == parse_text(pattern),
    }
}

/// Returns whether `text` is `pattern`, in which `*` stands for any characters.
fn fits_pattern(text: &str, pattern: &str) -> bool {
    let Some((start, rest)) = pattern.split_once('*') else {
        return text == pattern;
    };
    let (middle, end) = rest.rsplit_once('*').unwrap_or(("", rest));
    let Some(inside) = text.strip_prefix(start).and_then(|text| text.strip_suffix(end)) else {
        return false;
    };
    middle
        .split('*')
        .try_fold(inside, |text, piece| Some(&text[text.find(piece)? + piece.len()..]))
        .is_some()
}
