//! Expected rates of occurrence, as integer fractions of a sweep's runs.

use crate::syntax::document::{TomlNode, TomlValue};
use crate::syntax::error::{ReadError, Result, SourceMark, shown};
use crate::syntax::quantity::{self, RATIO};
use crate::syntax::section::Section;
use crate::syntax::value::{OFF, unknown_word, wrong_type};
use std::fmt;

/// A minimum average rate: `of` out of every `runs` runs, from 1 in 1,000,000 up to every run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Rate {
    /// The numerator, from 1 to `runs`.
    pub of: u32,
    /// The denominator, at most 1,000,000.
    pub runs: u32,
}

/// The largest denominator, which is also the one used for percentages.
const RUNS_MAX: u32 = 1_000_000;

impl Rate {
    /// The default rate of a class or situation in `[expect]`. At this rate, a hundred runs are conclusive.
    pub const NAMED: Self = Self::one_in(7);

    /// Returns a rate of one in `runs`.
    ///
    /// # Panics
    ///
    /// If `runs` is 0 or above a million.
    pub const fn one_in(runs: u32) -> Self {
        assert!(runs > 0 && runs <= RUNS_MAX, "a rate is of 1 to 1,000,000 runs");
        Self { of: 1, runs }
    }

    fn from_text(text: &str) -> Option<Self> {
        let (of, runs) = match text.split_once('/') {
            Some((of, runs)) => (of.trim().parse().ok()?, runs.trim().parse().ok()?),
            None => (u32::try_from(quantity::parse(&RATIO, text).ok()?).ok()?, RUNS_MAX),
        };
        (of > 0 && of <= runs && runs <= RUNS_MAX).then_some(Self { of, runs })
    }
}

/// Formats the rate in scenario file syntax: `1/50`.
impl fmt::Display for Rate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.of, self.runs)
    }
}

/// A fault class or situation that a sweep is expected to cover.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Expected {
    /// The name of a fault class or a situation.
    pub name: String,
    /// The minimum rate, or `None` for the default.
    pub rate: Option<Rate>,
}

/// Reads a rate. `path` names the key in error messages.
fn rate(node: &TomlNode, path: &str) -> Result<Rate> {
    let example = "\"1/50\"";
    let TomlValue::Text(text) = &node.value else {
        return Err(wrong_type(node, path, "a rate in double quotes", example));
    };
    Rate::from_text(text).ok_or_else(|| {
        let what = format!("`{path}` is \"{}\", which is not a rate", shown(text));
        let remedy = "write a share of the runs such as \"1/50\" or \"2%\": above zero, and of at most 1,000,000 runs";
        ReadError::unfit(node.mark, what, remedy)
    })
}

/// Reads a rate or "off".
pub(crate) fn rate_or_off(node: &TomlNode, path: &str) -> Result<Option<Rate>> {
    match &node.value {
        TomlValue::Text(text) if text == OFF => Ok(None),
        _ => rate(node, path).map(Some),
    }
}

/// Reads one entry of `expect.fired` or `expect.reach`: a name, or a name with its rate.
fn expected<'n>(node: &'n TomlNode, path: &str, example: &str) -> Result<(&'n str, SourceMark, Option<Rate>)> {
    match &node.value {
        TomlValue::Text(name) => Ok((name, node.mark, None)),
        TomlValue::Table(table) => {
            let prefix = format!("{path}.");
            let title = format!("an entry of `{path}`");
            let section = Section::of(node, &prefix, &title, "{ name = \"crash\", rate = \"1/50\" }")?;
            section.only(&["name", "rate"])?;
            let rate = table.get("rate").map(|node| rate(node, &section.path("rate")));
            let Some(named) = table.get("name") else {
                return Err(section.missing("name", "name = \"crash\""));
            };
            let TomlValue::Text(name) = &named.value else {
                return Err(wrong_type(named, &section.path("name"), "a string", "\"crash\""));
            };
            Ok((name, named.mark, rate.transpose()?))
        }
        _ => Err(wrong_type(
            node,
            path,
            "a list of strings, or of { name = ..., rate = ... }",
            example,
        )),
    }
}

/// Reads a list of distinct names from `known`, each with an optional rate.
pub(crate) fn read_expected(
    section: &Section<'_>,
    key: &str,
    known: &[&str],
    example: &str,
) -> Result<Option<Vec<Expected>>> {
    let Some(node) = section.get(key) else { return Ok(None) };
    let path = section.path(key);
    let TomlValue::List(items) = &node.value else {
        return Err(wrong_type(node, &path, "a list of strings", example));
    };
    let mut all: Vec<Expected> = Vec::with_capacity(items.len());
    for item in items {
        let (name, mark, rate) = expected(item, &path, example)?;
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rate_is_a_share_of_the_runs() {
        assert_eq!(Rate::from_text("1/50"), Some(Rate::one_in(50)));
        assert_eq!(Rate::from_text(" 3 / 4 "), Some(Rate { of: 3, runs: 4 }));
        assert_eq!(
            Rate::from_text("2%"),
            Some(Rate {
                of: 20_000,
                runs: 1_000_000
            })
        );
        for text in [
            "",
            "0/5",
            "6/5",
            "1/0",
            "1/1000001",
            "-1/5",
            "1/5/6",
            "0%",
            "101%",
            "often",
            "1",
        ] {
            assert_eq!(Rate::from_text(text), None, "{text:?}");
        }
        assert_eq!(
            Rate::from_text("7/9").map(|rate| rate.to_string()),
            Some("7/9".to_owned())
        );
    }
}
