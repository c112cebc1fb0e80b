//! Imports Porcupine operations, `{"ClientId":0,"Input":…,"RecordedCall":3,"Output":…,"Return":8}`, in an array or
//! concatenated.
//!
//! The contents of `Input` and `Output` depend on the recorder. Two schemas are supported: the requests that etcd's
//! robustness tests write to `operations.json`, and the gets, puts and appends of a key-value store (`Op` 0, 1 and 2,
//! or by name).
//!
//! If every etcd request touches a single key, they become reads, writes and compare-and-sets; otherwise they become
//! transactions. etcd compares revisions, so a condition's expected value is known only if some response ties that
//! revision to a value. A request that ended in an error has an unknown outcome.

use std::collections::{BTreeMap, BTreeSet};
use std::io::BufRead;

use super::detect::place_after;
use super::edn::Form;
use super::objects::{self, Objects};
use crate::history::{History, HistoryError, Op, Output, OwnedValue, Place, Value};

/// Reads a history of Porcupine operations.
pub(super) fn read(source: &mut impl BufRead) -> Result<History, HistoryError> {
    let mut calls = Vec::new();
    let mut other_requests = 0;
    let mut objects = Objects::new(source);
    while let Some((place, object)) = objects.next()? {
        let text = std::str::from_utf8(object).map_err(|error| HistoryError::NotText {
            place: place_after(place, &object[..error.valid_up_to()]),
            found: object[error.valid_up_to()],
        })?;
        let wrong = |what: String, at: usize| HistoryError::Syntax {
            place: place_after(place, &object[..at]),
            what,
        };
        let form = objects::form(text).map_err(|error| wrong(error.to_string(), 0))?;
        match RecordedCall::of(&form) {
            Ok(Some(call)) => {
                if call.returned < call.call {
                    return Err(HistoryError::ReturnBeforeCall {
                        place,
                        call: call.call,
                        returned: call.returned,
                    });
                }
                calls.push(call);
            }
            Ok(None) => other_requests += 1,
            Err(FieldError(field, what)) => {
                return Err(wrong(what.to_owned(), after_name(text, field)));
            }
        }
    }
    if calls.is_empty() && other_requests == 0 {
        return Err(HistoryError::Empty);
    }
    let mut builder = HistoryBuilder::new(&calls);
    builder.history.import.other_requests = other_requests;
    for call in &calls {
        builder.call(call).ok_or(HistoryError::TooLarge {
            place: Place::START,
            what: "a history holds at most 2^32 - 2 operations, 4 GiB of distinct text and 2^32 items of lists",
        })?;
    }
    Ok(builder.history)
}

/// Returns the offset of the value of the field `name`, ignoring case.
fn after_name(text: &str, name: &str) -> usize {
    let lower = text.to_ascii_lowercase();
    let quoted = format!("\"{}\"", name.to_ascii_lowercase());
    let Some(at) = lower.find(&quoted) else { return 0 };
    let rest = &text[at + quoted.len()..];
    text.len() - rest.trim_start_matches(|c: char| c == ':' || c.is_whitespace()).len()
}

/// The name of an invalid field, and a message that says what was expected.
struct FieldError(&'static str, &'static str);

/// Looks up a non-null field of an object, ignoring case.
fn field<'f>(form: &'f Form<'_>, name: &str) -> Option<&'f Form<'f>> {
    let Form::Map(entries) = form else { return None };
    let is_it = |key: &Form<'_>| matches!(key, Form::Text(text) if text.eq_ignore_ascii_case(name));
    let found = entries.iter().find(|(key, _)| is_it(key)).map(|(_, value)| value);
    found.filter(|value| **value != Form::Nil)
}

fn text(form: &Form<'_>, name: &str) -> String {
    match field(form, name) {
        Some(Form::Text(text)) => text.clone().into_owned(),
        Some(Form::Integer(integer)) => integer.to_string(),
        _ => String::new(),
    }
}

fn number(form: &Form<'_>, name: &str) -> i64 {
    match field(form, name) {
        Some(Form::Integer(integer)) => *integer,
        _ => 0,
    }
}

fn items<'f>(form: &'f Form<'_>, name: &str) -> &'f [Form<'f>] {
    match field(form, name) {
        Some(Form::Sequence(items)) => items,
        _ => &[],
    }
}

/// Returns the `Value` field, or its hash if the recorder hashed a long value.
fn value(form: &Form<'_>) -> String {
    let Some(value) = field(form, "Value") else {
        return String::new();
    };
    match value {
        Form::Map(_) if number(value, "Hash") != 0 => format!("hash {}", number(value, "Hash")),
        Form::Map(_) => text(value, "Value"),
        _ => text(form, "Value"),
    }
}

/// A parsed Porcupine operation.
struct RecordedCall {
    client: u32,
    call: u64,
    returned: u64,
    /// Whether the outcome is known.
    is_known: bool,
    request: Request,
}

enum Request {
    /// Get, put or append of a key-value store.
    Store { key: String, asked: StoreOp },
    Etcd {
        /// The expected revision of each key, or `None` if the condition is not on a revision.
        conditions: Vec<(String, Option<i64>)>,
        /// The steps executed. If the conditions failed, `instead_of` holds the first step of the success branch.
        steps: Vec<EtcdStep>,
        instead_of: Option<Option<EtcdStep>>,
        /// The revision of the response, which is also that of any writes.
        revision: i64,
    },
}

enum StoreOp {
    Get(String),
    Put(String),
    Append(String),
}

#[derive(Clone)]
enum EtcdStep {
    Range {
        start: String,
        end: String,
        /// Keys with their values and revisions.
        found: Vec<(String, String, i64)>,
        /// Whether the result was truncated.
        is_cut: bool,
    },
    Put(String, String),
    Delete(String),
}

impl EtcdStep {
    /// Returns the step's key, or `None` if it covers a range.
    fn key(&self) -> Option<&str> {
        match self {
            EtcdStep::Range { start, end, .. } => end.is_empty().then_some(start),
            EtcdStep::Put(key, _) | EtcdStep::Delete(key) => Some(key),
        }
    }
}

fn range(form: &Form<'_>, answer: Option<&Form<'_>>) -> EtcdStep {
    let shown = answer.map_or(&[][..], |answer| items(answer, "KVs")).iter();
    let found: Vec<(String, String, i64)> = shown
        .map(|found| (text(found, "Key"), value(found), number(found, "ModRevision")))
        .collect();
    let (mut start, mut end) = (text(form, "Start"), text(form, "End"));
    if start.is_empty() {
        start = text(form, "Key");
    }
    if field(form, "WithPrefix") == Some(&Form::Boolean(true)) {
        end = format!("{start}{}", char::MAX);
    }
    EtcdStep::Range {
        start,
        end,
        is_cut: answer.is_some_and(|answer| number(answer, "Count") > found.len() as i64),
        found,
    }
}

/// Parses a transaction step in either the current or the old format of the robustness tests.
fn step(form: &Form<'_>, answer: Option<&Form<'_>>) -> Option<EtcdStep> {
    let of = |name: &str| field(form, name).unwrap_or(form);
    match text(form, "Type").trim_end_matches("-operation") {
        "range" | "get" => Some(range(of("Range"), answer)),
        "put" => Some(EtcdStep::Put(text(of("Put"), "Key"), value(of("Put")))),
        "delete" => Some(EtcdStep::Delete(text(of("Delete"), "Key"))),
        _ => None,
    }
}

impl RecordedCall {
    /// Parses an operation. Returns `None` if it neither reads nor writes the current state.
    fn of(form: &Form<'_>) -> Result<Option<Self>, FieldError> {
        let (Some(input), Some(output)) = (field(form, "Input"), field(form, "Output")) else {
            return Err(FieldError(
                "Input",
                "a Porcupine operation has an `Input` and an `Output`, and neither is null",
            ));
        };
        let time = |name: &'static str| match field(form, name) {
            Some(&Form::Integer(time @ 0..)) => Ok(time as u64),
            _ => Err(FieldError(
                name,
                "the times of an operation, `Call` and `Return`, are integers from 0",
            )),
        };
        let client = match field(form, "ClientId") {
            None => Ok(0),
            Some(&Form::Integer(client)) => u32::try_from(client).map_err(drop),
            Some(_) => Err(()),
        };
        let client = client.map_err(|()| FieldError("ClientId", "`ClientId` is an integer from 0 to 2^32 - 1"))?;
        let is_known = field(output, "Error").is_none_or(|error| *error == Form::Text("".into()))
            && !matches!(field(output, "Persisted"), Some(Form::Boolean(true)));
        let request = if field(input, "Op").is_some() {
            Some(store(input, output)?)
        } else {
            etcd(input, is_known.then_some(output))?
        };
        let (call, returned) = (time("Call")?, time("Return")?);
        Ok(request.map(|request| RecordedCall {
            client,
            call,
            returned,
            is_known,
            request,
        }))
    }
}

fn store(input: &Form<'_>, output: &Form<'_>) -> Result<Request, FieldError> {
    let asked = match text(input, "Op").to_ascii_lowercase().as_str() {
        "0" | "get" | "read" => StoreOp::Get(text(output, "Value")),
        "1" | "put" | "write" => StoreOp::Put(text(input, "Value")),
        "2" | "append" => StoreOp::Append(text(input, "Value")),
        _ => {
            return Err(FieldError(
                "Op",
                "the `Op` of a key-value store is 0 or get, 1 or put, 2 or append",
            ));
        }
    };
    Ok(Request::Store {
        key: text(input, "Key"),
        asked,
    })
}

fn etcd(input: &Form<'_>, answer: Option<&Form<'_>>) -> Result<Option<Request>, FieldError> {
    let revision = answer.map_or(0, |answer| number(answer, "Revision"));
    let plain = |steps| Request::Etcd {
        conditions: Vec::new(),
        steps,
        instead_of: None,
        revision,
    };
    let has_failed = answer.is_some_and(|answer| !text(answer, "ClientError").is_empty());
    match text(input, "Type").as_str() {
        "range" => {
            let Some(asked) = field(input, "Range") else {
                return Err(FieldError("Type", "a request of type range has a `Range`"));
            };
            // A read at an earlier revision says nothing about the current state.
            let is_past = number(asked, "Revision") > 0 || has_failed || answer.is_none();
            Ok((!is_past).then(|| plain(vec![range(asked, answer.and_then(|answer| field(answer, "Range")))])))
        }
        "txn" => {
            let Some(asked) = field(input, "Txn") else {
                return Err(FieldError("Type", "a request of type txn has a `Txn`"));
            };
            if has_failed {
                return Ok(None);
            }
            let answer = answer.and_then(|answer| field(answer, "Txn"));
            let is_refused = answer.is_some_and(|answer| field(answer, "Failure") == Some(&Form::Boolean(true)));
            let asked_steps = items(
                asked,
                if is_refused {
                    "OperationsOnFailure"
                } else {
                    "OperationsOnSuccess"
                },
            );
            let results = answer.map_or(&[][..], |answer| items(answer, "Results"));
            let steps = asked_steps
                .iter()
                .enumerate()
                .map(|(place, form)| step(form, results.get(place)));
            let unknown = || {
                FieldError(
                    "OperationsOnSuccess",
                    "an operation of a transaction is a range, a put or a delete",
                )
            };
            let steps = steps.collect::<Option<Vec<EtcdStep>>>().ok_or_else(unknown)?;
            let condition = |form: &Form<'_>| {
                let is_version = number(form, "ExpectedVersion") != 0;
                let revision = number(form, "ExpectedRevision");
                (text(form, "Key"), (!is_version).then_some(revision))
            };
            let first = || {
                items(asked, "OperationsOnSuccess")
                    .first()
                    .and_then(|form| step(form, None))
            };
            Ok(Some(Request::Etcd {
                conditions: items(asked, "Conditions").iter().map(condition).collect(),
                steps,
                instead_of: is_refused.then(first),
                revision,
            }))
        }
        "leaseGrant" | "defragment" | "compact" => Ok(None),
        "leaseRevoke" => Err(FieldError(
            "Type",
            "revoking a lease deletes keys, which no model supports; record without leases",
        )),
        _ => Err(FieldError(
            "Input",
            "expected a request to etcd (`Type` range or txn) or to a key-value store (`Op`, `Key`, `Value`); write others as JSON Lines \
             (`squall schema history`)",
        )),
    }
}

/// Converts parsed Porcupine operations into a history.
struct HistoryBuilder {
    history: History,
    /// Whether every request touches a single key.
    is_single: bool,
    keys: BTreeSet<String>,
    /// The value of each key at each known revision.
    values: BTreeMap<(String, i64), String>,
    /// How often each value was written to a key.
    written: BTreeMap<(String, String), u32>,
}

impl HistoryBuilder {
    fn new(calls: &[RecordedCall]) -> Self {
        let mut builder = HistoryBuilder {
            history: History::new(),
            is_single: true,
            keys: BTreeSet::new(),
            values: BTreeMap::new(),
            written: BTreeMap::new(),
        };
        for call in calls {
            let Request::Etcd {
                conditions,
                steps,
                instead_of,
                revision,
            } = &call.request
            else {
                continue;
            };
            let first = instead_of.iter().flatten();
            let keys: BTreeSet<Option<&str>> = steps.iter().chain(first).map(EtcdStep::key).collect();
            let conditioned = conditions.iter().map(|(key, _)| Some(&**key));
            let all: BTreeSet<Option<&str>> = keys.iter().copied().chain(conditioned).collect();
            builder.is_single &= all.len() <= 1 && !all.contains(&None) && steps.len() <= 1;
            builder.keys.extend(all.into_iter().flatten().map(str::to_owned));
            for step in steps {
                match step {
                    EtcdStep::Range { found, .. } => {
                        for (key, value, revision) in found {
                            builder.keys.insert(key.clone());
                            builder.values.insert((key.clone(), *revision), value.clone());
                        }
                    }
                    EtcdStep::Put(key, value) => {
                        if call.is_known {
                            builder.values.insert((key.clone(), *revision), value.clone());
                        }
                        *builder.written.entry((key.clone(), value.clone())).or_default() += 1;
                    }
                    EtcdStep::Delete(_) => {}
                }
            }
        }
        builder
    }

    fn call(&mut self, call: &RecordedCall) -> Option<()> {
        match &call.request {
            Request::Store { key, asked } => {
                let key = Value::Text(key);
                let (op, output) = match asked {
                    StoreOp::Get(value) => (Op::read(key), Output::Value(Value::Text(value))),
                    StoreOp::Put(value) => (Op::write(key, &**value), Output::Ok),
                    StoreOp::Append(value) => (Op::append(key, &**value), Output::Ok),
                };
                self.add(call, op, Some(output))
            }
            Request::Etcd {
                conditions,
                steps,
                instead_of,
                ..
            } => {
                // If the failure branch ran, the conditions did not hold.
                let held = if instead_of.is_some() && !steps.is_empty() {
                    &[]
                } else {
                    &conditions[..]
                };
                if self.is_single {
                    self.single(call, held, steps, instead_of.as_ref())
                } else {
                    let held = if instead_of.is_some() { &[] } else { held };
                    self.transaction(call, held, steps)
                }
            }
        }
    }

    fn add(&mut self, call: &RecordedCall, op: Op<Value<'_>>, output: Option<Output<Value<'_>>>) -> Option<()> {
        let id = self.history.try_invoke(call.client, call.call, op)?;
        match output {
            Some(output) if call.is_known => self.history.try_complete(id, call.returned, output),
            _ => Some(()),
        }
    }

    /// Returns the value that `key` must have for a condition to hold, if any response revealed it.
    fn expected(&self, key: &str, revision: Option<i64>) -> Option<OwnedValue> {
        match revision? {
            0 => Some(OwnedValue::Null),
            revision => {
                let value = self.values.get(&(key.to_owned(), revision))?;
                Some(OwnedValue::Text(value.clone()))
            }
        }
    }

    fn single(
        &mut self,
        call: &RecordedCall,
        conditions: &[(String, Option<i64>)],
        steps: &[EtcdStep],
        instead_of: Option<&Option<EtcdStep>>,
    ) -> Option<()> {
        let condition = conditions.first();
        let from = condition.and_then(|(key, revision)| self.expected(key, *revision));
        let written = |step: &EtcdStep| match step {
            EtcdStep::Put(_, value) => OwnedValue::Text(value.clone()),
            EtcdStep::Delete(_) | EtcdStep::Range { .. } => OwnedValue::Null,
        };
        match (steps.first(), instead_of) {
            (Some(EtcdStep::Range { start, found, .. }), _) => {
                let read = found.first().map_or(Value::Null, |(_, value, _)| Value::Text(value));
                self.add(call, Op::read(&**start), Some(Output::Value(read)))
            }
            (Some(step), _) => {
                let key = step.key().expect("each request is about one key");
                let to = written(step);
                match from {
                    Some(from) => {
                        let op = Op::cas(key, from.as_value(), to.as_value());
                        self.add(call, op, Some(Output::Done(true)))
                    }
                    None => self.add(call, Op::write(key, to.as_value()), Some(Output::Ok)),
                }
            }
            (None, Some(first)) => {
                let is_once = match &from {
                    Some(OwnedValue::Text(value)) => {
                        let key = condition.map_or("", |(key, _)| key);
                        self.written.get(&(key.to_owned(), value.clone())) == Some(&1)
                    }
                    from => from.is_some(),
                };
                match (condition, from, first) {
                    (Some((key, _)), Some(from), Some(first)) if is_once => {
                        let to = written(first);
                        let op = Op::cas(&**key, from.as_value(), to.as_value());
                        self.add(call, op, Some(Output::Done(false)))
                    }
                    _ => {
                        self.history.import.other_requests += 1;
                        Some(())
                    }
                }
            }
            (None, None) => Some(()),
        }
    }

    fn transaction(
        &mut self,
        call: &RecordedCall,
        conditions: &[(String, Option<i64>)],
        steps: &[EtcdStep],
    ) -> Option<()> {
        let text = |text: &str| OwnedValue::Text(text.to_owned());
        let (mut accesses, mut answers) = (Vec::new(), Vec::new());
        let mut read = |key: &str, value: OwnedValue| {
            answers.push(value);
            OwnedValue::List(vec![text("r"), text(key)])
        };
        for (key, revision) in conditions {
            if let Some(value) = self.expected(key, *revision) {
                accesses.push(read(key, value));
            }
        }
        for step in steps {
            match step {
                EtcdStep::Put(key, value) => accesses.push(OwnedValue::List(vec![text("w"), text(key), text(value)])),
                EtcdStep::Delete(key) => accesses.push(OwnedValue::List(vec![text("w"), text(key), OwnedValue::Null])),
                EtcdStep::Range {
                    start,
                    end,
                    found,
                    is_cut,
                } => {
                    let last = found.last().filter(|_| *is_cut).map(|(key, ..)| key);
                    let is_in = |key: &&String| match end.as_str() {
                        "" => *key == start,
                        "\0" => *key >= start,
                        end => *key >= start && key.as_str() < end,
                    };
                    for key in self
                        .keys
                        .iter()
                        .filter(is_in)
                        .filter(|key| last.is_none_or(|last| *key <= last))
                    {
                        let value = found.iter().find(|(found, ..)| found == key);
                        accesses.push(read(key, value.map_or(OwnedValue::Null, |(_, value, _)| text(value))));
                    }
                }
            }
        }
        if accesses.is_empty() {
            return Some(());
        }
        let (accesses, answers) = (OwnedValue::List(accesses), OwnedValue::List(answers));
        let op = Op::txn(Value::Null, accesses.as_value());
        self.add(call, op, Some(Output::Value(answers.as_value())))
    }
}
