//! Reads the requests and responses of etcd's robustness tests, in today's shape and in the flatter one of 2023.

use super::object::{FieldError, Object};
use super::{Outcome, object};
use crate::formats::builder::Builder;
use crate::formats::detect::ETCD_TYPES;
use crate::formats::edn::Form;
use crate::value::{Atom, Value};

const REQUEST: &str = "Type LeaseGrant LeaseRevoke Range Txn Defragment Compact";
const RESPONSE: &str = "Txn Range LeaseGrant LeaseRevoke Defragment Compact ClientError Revision member-id Persisted \
                        PersistedRevision Error Err PartialResponse ResultUnknown";
const RANGE: &str = "Start End Limit KeysOnly Revision Key WithPrefix";
const STEP: &str = "Type Range Put Delete Start End Limit Key WithPrefix Value LeaseID";
const RESULT: &str = "KVs Count Deleted";

/// A transaction, of which a range is the simplest, or the revocation of a lease.
#[derive(Default)]
pub(super) struct Request {
    pub(super) conditions: Vec<Condition>,
    /// The steps for when the conditions hold, and for when they do not. Only those that ran have results.
    pub(super) on_success: Vec<Step>,
    pub(super) on_failure: Vec<Step>,
    /// Whether the conditions are known not to have held.
    pub(super) is_refused: bool,
    pub(super) revoked: Option<i64>,
    /// The revision of the response, which is also that of any writes.
    pub(super) revision: i64,
}

pub(super) struct Condition {
    pub(super) key: Atom,
    /// The revision at which the key was last written, or 0 if it is absent. `None` for a condition on its version.
    pub(super) revision: Option<i64>,
}

pub(super) enum Step {
    Range(Range),
    Put { key: Atom, value: Atom, lease: i64 },
    Delete { key: Atom, found_nothing: bool },
}

pub(super) struct Range {
    pub(super) start: Atom,
    /// Empty for a single key, and a zero byte for all keys from the start on.
    pub(super) end: String,
    pub(super) found: Vec<Found>,
    /// Whether a limit has cut the result short.
    pub(super) is_cut: bool,
}

pub(super) struct Found {
    pub(super) key: Atom,
    /// `None` if only keys were asked for.
    pub(super) value: Option<Atom>,
    pub(super) revision: i64,
}

impl Step {
    /// Returns the step's key, or `None` if it covers a range.
    pub(super) fn key(&self) -> Option<Atom> {
        match self {
            Step::Range(range) => range.end.is_empty().then_some(range.start),
            Step::Put { key, .. } | Step::Delete { key, .. } => Some(*key),
        }
    }
}

impl Request {
    /// Returns a bound on the memory that the request and its entries in the tables of `translate` take.
    pub(super) fn bytes(&self) -> usize {
        let step = |step: &Step| match step {
            Step::Range(range) => 256 + range.end.len() + 192 * range.found.len(),
            Step::Put { .. } | Step::Delete { .. } => 512,
        };
        self.on_success.iter().chain(&self.on_failure).map(step).sum::<usize>() + 128 * self.conditions.len()
    }
}

/// Reads a request. Returns `None` if it neither reads nor writes the current state.
pub(super) fn read(
    builder: &mut Builder<'_>,
    input: &Form<'_>,
    output: Option<&Form<'_>>,
    is_endless: bool,
) -> Result<Option<(Request, Outcome)>, FieldError> {
    let kind = Object::of(input).text("Type").unwrap_or_default();
    if !ETCD_TYPES.contains(&&*kind) {
        return Err(FieldError::new(
            "Input",
            "expected a request to etcd (`Type` range or txn) or to a key-value store (`Op`, `Key`, `Value`); write \
             others as JSON Lines (`squall schema history`)",
        ));
    }
    if output.is_none() && !is_endless {
        return Err(FieldError::new(
            "Output",
            "a request to etcd has an `Output`, which is not null",
        ));
    }
    let (asked, answer) = (
        Object::open(builder, Some(input), REQUEST)?,
        Object::open(builder, output, RESPONSE)?,
    );
    let has_error = answer
        .get("Error")
        .into_iter()
        .chain(answer.get("Err"))
        .any(|error| !object::is_ok(error));
    let is_partial = answer.flag("Persisted")? || answer.flag("PartialResponse")? || answer.flag("ResultUnknown")?;
    let is_known = !(has_error || is_partial || is_endless);
    // The server has refused the request.
    if is_known && !answer.text("ClientError")?.is_empty() {
        return Ok(None);
    }
    let mut request = Request {
        revision: answer.number("Revision")?,
        ..Request::default()
    };
    let part = |object: Object<'_>, name: &str, whole: &str| {
        let what = || {
            FieldError::new(
                whole,
                format!("the `{whole}` of a request of type {kind} has a `{name}`"),
            )
        };
        object.get(name).map(drop).ok_or_else(what)
    };
    match &*kind {
        "range" => {
            part(asked, "Range", "Input")?;
            let range = Object::open(builder, asked.get("Range"), RANGE)?;
            // A read at an earlier revision says nothing about the current state.
            if range.number("Revision")? > 0 || !is_known {
                return Ok(None);
            }
            part(answer, "Range", "Output")?;
            let result = Object::open(builder, answer.get("Range"), RESULT)?;
            request
                .on_success
                .push(Step::Range(read_range(builder, range, result)?));
        }
        "txn" => {
            part(asked, "Txn", "Input")?;
            if is_known {
                part(answer, "Txn", "Output")?;
            }
            read_txn(
                builder,
                &mut request,
                asked.get("Txn"),
                answer.get("Txn").filter(|_| is_known),
            )?;
        }
        "leaseRevoke" => {
            part(asked, "LeaseRevoke", "Input")?;
            request.revoked = Some(Object::open(builder, asked.get("LeaseRevoke"), "LeaseID")?.number("LeaseID")?);
        }
        _ => return Ok(None),
    }
    Ok(Some((
        request,
        if is_known { Outcome::Known } else { Outcome::Unknown },
    )))
}

fn read_txn(
    builder: &mut Builder<'_>,
    request: &mut Request,
    asked: Option<&Form<'_>>,
    answer: Option<&Form<'_>>,
) -> Result<(), FieldError> {
    let asked = Object::open(builder, asked, "Conditions OperationsOnSuccess OperationsOnFailure")?;
    let (is_known, answer) = (answer.is_some(), Object::open(builder, answer, "Failure Results")?);
    request.is_refused = answer.flag("Failure")?;
    for condition in asked.items("Conditions")? {
        let condition = Object::open(builder, Some(condition), "Key ExpectedRevision ExpectedVersion")?;
        let is_of_revision = condition.number("ExpectedVersion")? == 0;
        request.conditions.push(Condition {
            key: intern(builder, &condition.text("Key")?)?,
            revision: is_of_revision.then_some(condition.number("ExpectedRevision")?),
        });
    }
    for (name, steps, has_run) in [
        (
            "OperationsOnSuccess",
            &mut request.on_success,
            is_known && !request.is_refused,
        ),
        ("OperationsOnFailure", &mut request.on_failure, request.is_refused),
    ] {
        let results = if has_run { answer.items("Results")? } else { &[] };
        for (place, step) in asked.items(name)?.iter().enumerate() {
            let step = read_step(builder, step, results.get(place))?;
            if has_run && results.len() <= place && matches!(step, Step::Range(_)) {
                return Err(FieldError::new(
                    "Results",
                    "`Results` has an entry for each operation that ran",
                ));
            }
            steps.push(step);
        }
    }
    Ok(())
}

fn read_step(builder: &mut Builder<'_>, step: &Form<'_>, result: Option<&Form<'_>>) -> Result<Step, FieldError> {
    let (step, result) = (
        Object::open(builder, Some(step), STEP)?,
        Object::open(builder, result, RESULT)?,
    );
    let mut open = |name: &str, known: &str| match step.get(name) {
        None => Ok(step),
        part => Object::open(builder, part, known),
    };
    Ok(match step.text("Type")?.trim_end_matches("-operation") {
        "range" | "get" => {
            let range = open("Range", RANGE)?;
            Step::Range(read_range(builder, range, result)?)
        }
        "put" => {
            let put = open("Put", "Key Value LeaseID")?;
            Step::Put {
                key: intern(builder, &put.text("Key")?)?,
                value: read_value(builder, put)?,
                lease: put.number("LeaseID")?,
            }
        }
        "delete" => {
            let key = open("Delete", "Key")?.text("Key")?;
            Step::Delete {
                key: intern(builder, &key)?,
                found_nothing: result.get("Deleted") == Some(&Form::Integer(0)),
            }
        }
        _ => {
            let what = "an operation of a transaction is a range, a put or a delete";
            return Err(FieldError::new("OperationsOnSuccess", what));
        }
    })
}

fn read_range(builder: &mut Builder<'_>, range: Object<'_>, result: Object<'_>) -> Result<Range, FieldError> {
    let has_values = !range.flag("KeysOnly")?;
    let mut found = Vec::new();
    for entry in result.items("KVs")? {
        let entry = Object::open(builder, Some(entry), "Key Value ModRevision Version")?;
        found.push(Found {
            key: intern(builder, &entry.text("Key")?)?,
            value: has_values.then(|| read_value(builder, entry)).transpose()?,
            revision: entry.number("ModRevision")?,
        });
    }
    let start = range.text(if range.text("Start")?.is_empty() {
        "Key"
    } else {
        "Start"
    })?;
    let limit = range.number("Limit")?;
    Ok(Range {
        start: intern(builder, &start)?,
        end: if range.flag("WithPrefix")? {
            format!("{start}{}", char::MAX)
        } else {
            range.text("End")?.into_owned()
        },
        is_cut: result.number("Count")? > found.len() as i64
            || limit == found.len() as i64 && limit > 0 && result.get("Count").is_none(),
        found,
    })
}

/// Returns the field `Value`, or its hash if the recorder hashed a long value.
fn read_value(builder: &mut Builder<'_>, holder: Object<'_>) -> Result<Atom, FieldError> {
    let Some(value @ Form::Map(_)) = holder.get("Value") else {
        return intern(builder, &holder.text("Value")?);
    };
    let value = Object::open(builder, Some(value), "Value Hash")?;
    match value.number("Hash")? {
        0 => intern(builder, &value.text("Value")?),
        hash => intern(builder, &format!("hash {hash}")),
    }
}

fn intern(builder: &mut Builder<'_>, text: &str) -> Result<Atom, FieldError> {
    Ok(builder.intern_value(Value::Text(text))?)
}
