//! Values that are written as JSON.

use std::borrow::Cow;
use std::str::FromStr;

use super::ReadOptions;
use super::edn::{Form, number_or_symbol};
use super::records::{Builder, Dialect};
use super::syntax::json;
use crate::OwnedValue;

/// Converts `number` to an `i64` if that is lossless.
pub(super) fn integer(number: f64) -> Option<i64> {
    let is_of_64_bits = (-9_223_372_036_854_775_808.0..9_223_372_036_854_775_808.0).contains(&number);
    (is_of_64_bits && number.fract() == 0.0).then_some(number as i64)
}

/// Returns whether `number` is within the range of the 64-bit integers.
pub(super) fn is_exact(number: f64) -> bool {
    number > -9_223_372_036_854_775_808.0 && number < 18_446_744_073_709_551_616.0
}

/// Parses a JSON number. Numbers compare by value, so `7.0` is 7, and an integer of any size keeps its digits.
pub fn number(text: &str) -> Form<'_> {
    // `9007199254740993.0` has more digits than a float.
    let whole = text.strip_suffix(".0").unwrap_or(text);
    match text.parse::<f64>() {
        Ok(float) if is_exact(float) && whole.contains(['.', 'e', 'E']) => match integer(float) {
            Some(integer) => Form::Integer(integer),
            None => Form::Other(Cow::Owned(format!("{float:?}"))),
        },
        _ => number_or_symbol(whole),
    }
}

/// Converts `form` as a field of an operation is converted.
pub fn to_value(form: &Form<'_>) -> Result<OwnedValue, String> {
    let options = ReadOptions::default();
    let mut builder = Builder::new(Dialect::Operations, &options);
    let atom = builder.intern(form).map_err(|problem| problem.what)?;
    Ok(builder.history.value(atom).into())
}

/// Parses a JSON value: `null`, `5`, `"five"`, `[["a",100],["b",100]]`.
impl FromStr for OwnedValue {
    type Err = NotAValue;

    fn from_str(text: &str) -> Result<Self, NotAValue> {
        let wrong = |what: String| NotAValue {
            text: text.to_owned(),
            what,
        };
        let form = json::form(text).map_err(|error| wrong(error.to_string()))?;
        to_value(&json::settle_numbers(form)).map_err(wrong)
    }
}

/// The error returned when a string is not a valid JSON value.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{text:?} is not a value: {what}; a value is written as JSON: null, 5, \"five\", [[\"a\",100],[\"b\",100]]")]
pub struct NotAValue {
    text: String,
    what: String,
}
