//! Reads a single TOML value as a string, a flag, a count or a quantity, and checks its bounds.
//!
//! Each function takes the dotted `path` of its key, for error messages.

use crate::syntax::document::{TomlNode, TomlValue};
use crate::syntax::error::{Problem, ReadError, Result, SourceMark, shown};
use crate::syntax::nearest::nearest;
use crate::syntax::quantity::{self, DURATION, Family, RATIO};
use std::ops::RangeInclusive;

/// The word that disables a setting that otherwise takes a quantity.
pub(crate) const OFF: &str = "off";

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

pub(crate) fn text<'d>(node: &'d TomlNode, path: &str, example: &str) -> Result<&'d str> {
    match &node.value {
        TomlValue::Text(text) => Ok(text),
        _ => Err(wrong_type(node, path, "a string", example)),
    }
}

pub(crate) fn flag(node: &TomlNode, path: &str) -> Result<bool> {
    match node.value {
        TomlValue::Flag(flag) => Ok(flag),
        _ => Err(wrong_type(node, path, "a flag", "true")),
    }
}

pub(crate) fn count(node: &TomlNode, path: &str, example: u32, bounds: &RangeInclusive<u32>) -> Result<u32> {
    match &node.value {
        TomlValue::Integer(number) => bounded(node.mark, path, i128::from(*number), bounds, i128::to_string),
        TomlValue::Unsupported("integer", spelling) => {
            Err(out_of_range(node.mark, path, shown(spelling), bounds, u32::to_string))
        }
        _ => Err(wrong_type(node, path, "a whole number", &example.to_string())),
    }
}

/// Reads one quantity, or `None` for "off".
pub(crate) fn single_or_off<T>(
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

pub(crate) fn single<T>(family: &'static Family, node: &TomlNode, path: &str, bounds: &RangeInclusive<T>) -> Result<T>
where
    T: Copy + TryFrom<i128> + Into<i128> + PartialOrd,
{
    one_quantity(family, node, path, bounds, "")
}

pub(crate) fn range<T>(node: &TomlNode, path: &str, bounds: &RangeInclusive<T>, example: &str) -> Result<(T, T)>
where
    T: Copy + TryFrom<i128> + Into<i128> + PartialOrd,
{
    let TomlValue::Text(text) = &node.value else {
        return Err(wrong_type(
            node,
            path,
            "a range of durations with their units",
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
    let noun = family.noun;
    let example = family.example;
    let TomlValue::Text(text) = &node.value else {
        let expected = format!("a {noun} with its unit{otherwise}");
        let example = meant_ratio(family, node).unwrap_or_else(|| example.to_owned());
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

/// Returns the ratio that a bare number stands for: `5%` for `0.05`, and for `5`, which is too much for a fraction.
fn meant_ratio(family: &Family, node: &TomlNode) -> Option<String> {
    let number = match &node.value {
        _ if *family != RATIO => return None,
        TomlValue::Integer(number) => number.to_string(),
        TomlValue::Unsupported(_, number) => match quantity::parse_fraction(number) {
            Some(fraction) => return Some(quantity::ratio(fraction)),
            None => number.to_string(),
        },
        _ => return None,
    };
    let percent = format!("{number}%");
    let is_ratio = quantity::parse(&RATIO, &percent).is_ok_and(|ppm| (0..=1_000_000).contains(&ppm));
    is_ratio.then_some(percent)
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
    let min = format(bounds.start());
    let max = format(bounds.end());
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

/// Formats a string as a TOML value.
pub(crate) fn quoted(text: &str) -> String {
    toml::Value::String(text.to_owned()).to_string()
}
