//! Small questions about a form, whichever syntax it came from.

use std::borrow::Cow;

use crate::formats::edn::{Form, number_or_symbol};

/// Returns the name of a keyword, or of a string used as one.
#[inline]
pub fn word<'f>(form: &'f Form<'_>) -> Option<&'f str> {
    match form {
        Form::Keyword(word) => Some(word),
        Form::Text(text) => Some(text.strip_prefix(':').unwrap_or(text)),
        _ => None,
    }
}

/// Returns whether `form` is what a program writes for a field that it never set.
pub fn is_zero(form: &Form<'_>) -> bool {
    match form {
        Form::Nil | Form::Boolean(false) | Form::Integer(0) => true,
        Form::Text(text) => text.is_empty(),
        Form::Sequence(items) | Form::Set(items) => items.is_empty(),
        Form::Map(entries) => entries.iter().all(|(_, value)| is_zero(value)),
        _ => false,
    }
}

/// Returns a form that is no collection as the user would type it.
pub fn spell<'f>(form: &'f Form<'_>) -> Option<Cow<'f, str>> {
    Some(match form {
        Form::Nil => "null".into(),
        Form::Boolean(true) => "true".into(),
        Form::Boolean(false) => "false".into(),
        Form::Integer(integer) => integer.to_string().into(),
        Form::Text(text) | Form::Other(text) => Cow::Borrowed(text),
        Form::Keyword(name) => Cow::Borrowed(name),
        Form::Sequence(_) | Form::Set(_) | Form::Map(_) => return None,
    })
}

/// Converts `number` to an `i64` if that is lossless.
pub(crate) fn integer(number: f64) -> Option<i64> {
    let is_of_64_bits = (-9_223_372_036_854_775_808.0..9_223_372_036_854_775_808.0).contains(&number);
    (is_of_64_bits && number.fract() == 0.0).then_some(number as i64)
}

/// Returns whether `number` is within the range of the 64-bit integers.
pub(crate) fn is_exact(number: f64) -> bool {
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
