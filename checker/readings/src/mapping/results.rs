//! Reads an answer that is a `Result` of Rust, as serde or `Debug` writes it.

use std::borrow::Cow;

use checker_core::internal::formats::{Record, Role, parse_text, word};

use crate::verbs;
use checker_core::history::edn::Form;

pub(crate) fn split<'t>(form: &Form<'t>) -> Option<Result<Form<'t>, Form<'t>>> {
    let (name, inside) = match form {
        Form::Map(entries) if entries.len() == 1 => (word(&entries[0].0)?, entries[0].1.clone()),
        Form::Text(Cow::Borrowed(text)) => {
            let (name, inside) = text.strip_suffix(')')?.split_once('(')?;
            (name, parse_text(inside))
        }
        _ => return None,
    };
    match name {
        "Ok" => Some(Ok(inside)),
        "Err" => Some(Err(inside)),
        _ => None,
    }
}

/// Returns the answer in `result`. An error goes into the field `error` of `record`, unless it is the answer no.
pub(crate) fn apply<'t>(result: Result<Form<'t>, Form<'t>>, record: &mut Record<'t>) -> Form<'t> {
    let verb = verbs::strip(record.given(Role::Op).and_then(word).unwrap_or_default());
    let expected = super::previous::find_expected(record);
    match (&*verb, result) {
        // An atomic answers with the value that it found, either way.
        ("compareexchange", Ok(found)) if expected == Some(&found) => Form::Boolean(true),
        ("compareexchange", Err(found)) if expected == Some(&found) => Form::Boolean(false),
        ("compareexchange", Err(found @ Form::Integer(_))) if record.field(Role::Type).is_none() => {
            super::previous::make_read(record);
            found
        }
        (_, Ok(answer)) => answer,
        (_, Err(error)) => {
            record.push("error".into(), error);
            Form::Nil
        }
    }
}
