//! Reads the objects that Go writes for its structs: every field has its type, and none goes unnoticed.

use std::borrow::Cow;

use crate::formats::builder::Builder;
use crate::formats::edn::Form;
use crate::formats::error::{HistoryError, Place};
use crate::formats::records::problem::Problem;
use crate::formats::text::form::{is_zero, word};
use crate::formats::text::name::shorten;

/// What is wrong with a field, and how to mend it.
pub(super) struct FieldError {
    name: String,
    what: String,
    /// The option that the message names, if any.
    option: Option<String>,
}

impl FieldError {
    pub(super) fn new(name: &str, what: impl Into<String>) -> Self {
        FieldError {
            name: name.to_owned(),
            what: what.into(),
            option: None,
        }
    }

    pub(super) fn unknown(name: &str) -> Self {
        let shown = shorten(name);
        let what = format!(
            "the field `{shown}` is not known, and may change what the operation means; give `--ignore-field {shown}` \
             if it does not, or write the history as JSON Lines (`squall schema history`)"
        );
        FieldError {
            option: Some(format!("--ignore-field {shown}")),
            ..FieldError::new(name, what)
        }
    }

    /// Points at the value of the first field of this name in the operation `text`, which begins at `place`.
    pub(super) fn locate(self, text: &str, place: Place) -> HistoryError {
        let quoted = format!("\"{}\"", self.name.to_ascii_lowercase());
        let after = text
            .to_ascii_lowercase()
            .find(&quoted)
            .map(|at| &text[at + quoted.len()..]);
        let value = after.map_or(text, |rest| {
            rest.trim_start_matches(|c: char| c == ':' || c.is_whitespace())
        });
        let place = place.after(&text.as_bytes()[..text.len() - value.len()]);
        self.option
            .into_iter()
            .fold(place.refuse(self.what), HistoryError::offering)
    }
}

impl From<Problem> for FieldError {
    fn from(problem: Problem) -> Self {
        FieldError::new("", problem.what)
    }
}

/// The fields of an object. As in Go, letter case does not matter, and a missing field is zero.
#[derive(Clone, Copy, Default)]
pub(super) struct Object<'f>(&'f [(Form<'f>, Form<'f>)]);

impl<'f> Object<'f> {
    /// Takes `form` as it is; anything but an object has no fields.
    pub(super) fn of(form: &'f Form<'f>) -> Self {
        match form {
            Form::Map(entries) => Object(entries),
            _ => Object::default(),
        }
    }

    /// Takes an object, or null, whose fields are among the words of `known`. Any other must be zero.
    pub(super) fn open(builder: &mut Builder<'_>, form: Option<&'f Form<'f>>, known: &str) -> Result<Self, FieldError> {
        let object = match form {
            None => Object::default(),
            Some(Form::Map(entries)) => Object(entries),
            Some(_) => {
                let what = format!(
                    "an object with the fields {} is expected in this operation",
                    known.replace(' ', ", ")
                );
                return Err(FieldError::new("", what));
            }
        };
        for (name, value) in object.others(known) {
            if builder.options.ignores_field(name) {
                builder.count_passed(name);
            } else if is_zero(value) {
                builder.count_unknown(name)?;
            } else {
                return Err(FieldError::unknown(name));
            }
        }
        Ok(object)
    }

    fn entries(self) -> impl Iterator<Item = (&'f str, &'f Form<'f>)> {
        self.0.iter().filter_map(|(name, value)| Some((word(name)?, value)))
    }

    /// Returns the fields that are not among the words of `known`.
    pub(super) fn others(self, known: &str) -> impl Iterator<Item = (&'f str, &'f Form<'f>)> {
        self.entries()
            .filter(move |(name, _)| !known.split(' ').any(|known| known.eq_ignore_ascii_case(name)))
    }

    /// Returns a field unless it is null.
    pub(super) fn get(self, name: &str) -> Option<&'f Form<'f>> {
        let found = self.entries().find(|(own, _)| own.eq_ignore_ascii_case(name));
        found.map(|(_, value)| value).filter(|value| **value != Form::Nil)
    }

    pub(super) fn text(self, name: &str) -> Result<Cow<'f, str>, FieldError> {
        text(self.get(name), name)
    }

    pub(super) fn number(self, name: &str) -> Result<i64, FieldError> {
        match self.get(name) {
            None => Ok(0),
            Some(Form::Integer(integer)) => Ok(*integer),
            Some(_) => Err(FieldError::new(name, format!("`{name}` is an integer of 64 bits"))),
        }
    }

    pub(super) fn flag(self, name: &str) -> Result<bool, FieldError> {
        match self.get(name) {
            None => Ok(false),
            Some(Form::Boolean(flag)) => Ok(*flag),
            Some(_) => Err(FieldError::new(name, format!("`{name}` is true or false"))),
        }
    }

    pub(super) fn items(self, name: &str) -> Result<&'f [Form<'f>], FieldError> {
        match self.get(name) {
            None => Ok(&[]),
            Some(Form::Sequence(items)) => Ok(items),
            Some(_) => Err(FieldError::new(name, format!("`{name}` is an array"))),
        }
    }
}

/// Reads the value of the field `name` as a string.
pub(super) fn text<'f>(form: Option<&'f Form<'f>>, name: &str) -> Result<Cow<'f, str>, FieldError> {
    match form {
        None => Ok(Cow::Borrowed("")),
        Some(Form::Text(text)) => Ok(Cow::Borrowed(text)),
        Some(Form::Integer(integer)) => Ok(Cow::Owned(integer.to_string())),
        Some(_) => Err(FieldError::new(name, format!("`{name}` is a string or an integer"))),
    }
}

/// Returns whether an error, or a bare answer, says that all went well. Go writes any `error` as `{}`.
pub(super) fn is_ok(form: &Form<'_>) -> bool {
    matches!(form, Form::Text(text) if text.is_empty() || text.eq_ignore_ascii_case("ok"))
}
