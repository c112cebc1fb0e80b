//! Values that are written as JSON.

use std::str::FromStr;

use crate::history::OwnedValue;

/// Converts `number` to an `i64` if that is lossless.
pub(super) fn integer(number: f64) -> Option<i64> {
    let is_of_64_bits = (-9_223_372_036_854_775_808.0..9_223_372_036_854_775_808.0).contains(&number);
    (is_of_64_bits && number.fract() == 0.0).then_some(number as i64)
}

/// Parses a JSON value: `null`, `5`, `"five"`, `[["a",100],["b",100]]`.
impl FromStr for OwnedValue {
    type Err = NotAValue;

    fn from_str(text: &str) -> Result<Self, NotAValue> {
        super::jsonl::value(text).map_err(|what| NotAValue {
            text: text.to_owned(),
            what,
        })
    }
}

/// The error returned when a string is not a valid JSON value.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{text:?} is not a value: {what}; a value is written as JSON: null, 5, \"five\", [[\"a\",100],[\"b\",100]]")]
pub struct NotAValue {
    text: String,
    what: String,
}
