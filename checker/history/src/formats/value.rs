//! Values that are written as JSON.

use std::str::FromStr;

use super::builder::Builder;
use super::edn::Form;
use super::options::ReadOptions;
use super::records::role::Dialect;
use super::text::json;
use crate::value::OwnedValue;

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
        let form = json::form(text).ok_or_else(|| {
            wrong(json::find_error(text).map_or_else(|| "it is not JSON".to_owned(), |error| error.to_string()))
        })?;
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
