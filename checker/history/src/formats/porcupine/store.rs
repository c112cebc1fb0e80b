//! Reads an operation of the key-value stores of Porcupine's own tests and of MIT's course 6.5840.

use super::Outcome;
use super::codes::{Codes, Kind};
use super::object::{self, FieldError, Object};
use crate::formats::builder::Builder;
use crate::formats::edn::Form;
use crate::formats::error::Place;
use crate::formats::text::tone::Tone;
use crate::import::Note;
use crate::op::{Op, Output};
use crate::value::{Atom, Value};

pub(super) struct Request {
    pub(super) op: Op<Atom>,
    /// Its answer, if it has returned.
    pub(super) output: Output<Atom>,
    /// The `Version` of its input and of its output, where they have one.
    pub(super) asked_version: Option<i64>,
    pub(super) answered_version: Option<i64>,
    pub(super) refusal: Option<Refusal>,
}

/// Why the store has refused a request, which then had no effect.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Refusal {
    NoKey,
    OtherVersion,
    /// The request was turned away before anybody looked at the key.
    NotTried,
}

pub(super) fn read(
    builder: &mut Builder<'_>,
    codes: &mut Codes,
    place: Place,
    input: &Form<'_>,
    output: Option<&Form<'_>>,
    is_endless: bool,
) -> Result<(Request, Outcome), FieldError> {
    let asked = Object::open(builder, Some(input), "Op Key Value Version")?;
    let bare = output.filter(|output| !matches!(output, Form::Map(_)));
    let answer = Object::open(builder, output.filter(|_| bare.is_none()), "Value Version Err Error")?;
    let name = object::text(asked.get("Op"), "Op").unwrap_or_default();
    let kind = Kind::find(&name, builder.options);
    let is_read = kind == Some(Kind::Read);
    if is_read && output.is_none() && !is_endless {
        return Err(FieldError::new("Output", "the `Output` of a get is not null"));
    }
    if !is_read && bare.is_some_and(|bare| *bare != Form::Boolean(true) && !object::is_ok(bare)) {
        let what = "the `Output` of a put or an append is an object, or null";
        return Err(FieldError::new("Output", what));
    }
    let what = "the `Op` of a key-value store is 0 or get, 1 or put, 2 or append; give `--op OPERATION=CODE` for \
                another";
    let kind = kind.ok_or_else(|| FieldError::new("Op", what))?;
    let given = asked.text("Value")?;
    let found = object::text(bare.filter(|_| is_read).or(answer.get("Value")), "Value")?;
    // A store may repeat what it was given.
    let has_news = !found.is_empty() && found != given;
    codes.watch(&name, kind, place, !given.is_empty(), has_news);
    if has_news && !is_read {
        builder.note(Note::new("not checked", "the values that puts and appends return"));
    }
    let key = builder.intern_value(Value::Text(&asked.text("Key")?))?;
    let value = builder.intern_value(Value::Text(&given))?;
    let (op, output) = match kind {
        Kind::Read => (
            Op::Read { key },
            Output::Value(builder.intern_value(Value::Text(&found))?),
        ),
        Kind::Write => (Op::Write { key, value }, Output::Ok),
        Kind::Append => (Op::Append { key, value }, Output::Ok),
        Kind::Delete => (Op::Delete { key }, Output::Ok),
    };
    let mut errors = answer.get("Err").into_iter().chain(answer.get("Error"));
    let (outcome, refusal) = match errors.find(|error| !object::is_ok(error)) {
        None if !is_endless => (Outcome::Known, None),
        Some(Form::Text(error)) if error == "ErrNoKey" => (Outcome::Known, (!is_read).then_some(Refusal::NoKey)),
        Some(Form::Text(error)) if error == "ErrVersion" => (Outcome::Known, Some(Refusal::OtherVersion)),
        Some(Form::Text(error)) if error == "ErrMaybe" => (Outcome::Unknown, None),
        Some(error) => read_error(builder, error, is_read),
        None => (Outcome::Unknown, None),
    };
    let request = Request {
        op,
        output,
        asked_version: read_version(builder, asked)?,
        answered_version: read_version(builder, answer)?,
        refusal,
    };
    Ok((request, outcome))
}

/// Reads an error that is not one of the course's, as it is read in any driver's file.
fn read_error(builder: &mut Builder<'_>, error: &Form<'_>, is_read: bool) -> (Outcome, Option<Refusal>) {
    let text = "the outcome is unknown, unless `Err` rules out an effect, or says that a get found nothing \
                (`--unknown-if` and `--failed-if` override)";
    builder.note(Note::new("errors", text));
    let tone = match Tone::of_value(error) {
        (Tone::Number, number) => Tone::of_status(number).unwrap_or(Tone::Failure),
        (tone, _) => tone,
    };
    match tone {
        Tone::Success | Tone::Zero | Tone::False => (Outcome::Known, None),
        Tone::Denial if is_read => (Outcome::Known, None),
        Tone::Void => (Outcome::Known, Some(Refusal::NotTried)),
        _ => (Outcome::Unknown, None),
    }
}

fn read_version(builder: &Builder<'_>, object: Object<'_>) -> Result<Option<i64>, FieldError> {
    let has_one = object.get("Version").is_some() && !builder.options.ignores_field("Version");
    has_one.then(|| object.number("Version")).transpose()
}
