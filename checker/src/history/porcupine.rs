//! Operations as Porcupine keeps them: `{"ClientId":0,"Input":…,"Call":3,"Output":…,"Return":8}`, in an array or one
//! after another.
//!
//! What is in `Input` and `Output` is the recorder's own. Two are known: requests to etcd as its robustness tests write
//! them into `operations.json`, and gets, puts and appends of a key-value store (`Op` 0, 1 and 2, or by name).
//!
//! Requests to etcd become reads, writes and compare-and-sets of single keys where all of them are; else transactions.
//! What was compared is a revision, so it is known as a value where somebody has told which one that revision has. A
//! request that ended in an error has an unknown outcome.

use std::collections::{BTreeMap, BTreeSet};
use std::io::BufRead;

use super::edn::Form;
use super::format::place_after;
use super::objects::{self, Objects};
use super::{History, HistoryError, Op, Output, OwnedValue, Place, Value};

/// Reads such operations.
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
        match Call::of(&form) {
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
            Err(Unfit(field, what)) => {
                return Err(wrong(what.to_owned(), after_name(text, field)));
            }
        }
    }
    if calls.is_empty() && other_requests == 0 {
        return Err(HistoryError::Empty);
    }
    let mut writer = Writer::new(&calls);
    writer.history.import.other_requests = other_requests;
    for call in &calls {
        writer.call(call).ok_or(HistoryError::TooLarge {
            place: Place::START,
            what: "a history holds at most 2^32 - 2 operations, 4 GiB of distinct text and 2^32 items of lists",
        })?;
    }
    Ok(writer.history)
}

/// Where the value of the field `name` begins, whatever its letters' case.
fn after_name(text: &str, name: &str) -> usize {
    let lower = text.to_ascii_lowercase();
    let quoted = format!("\"{}\"", name.to_ascii_lowercase());
    let Some(at) = lower.find(&quoted) else { return 0 };
    let rest = &text[at + quoted.len()..];
    text.len() - rest.trim_start_matches(|c: char| c == ':' || c.is_whitespace()).len()
}

/// A field that is not as it should be, and how it should be.
struct Unfit(&'static str, &'static str);

/// The field of an object, whatever its letters' case.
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

/// A value, or its hash where it is long.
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

/// One operation.
struct Call {
    client: u32,
    call: u64,
    returned: u64,
    /// Whether its outcome is.
    is_known: bool,
    request: Request,
}

enum Request {
    /// Get, put or append of a key-value store.
    Store { key: String, asked: Stored },
    Etcd {
        /// Keys and the revision that each had to have; `None`: it is not known in revisions.
        conditions: Vec<(String, Option<i64>)>,
        /// What was done, and of a transaction that did not find what it asked for, what would have been done first.
        steps: Vec<Step>,
        instead_of: Option<Option<Step>>,
        /// That of the answer, which is that of what was written.
        revision: i64,
    },
}

enum Stored {
    Get(String),
    Put(String),
    Append(String),
}

#[derive(Clone)]
enum Step {
    Range {
        start: String,
        end: String,
        /// Keys with their values and revisions.
        found: Vec<(String, String, i64)>,
        /// Whether there was more than is shown.
        is_cut: bool,
    },
    Put(String, String),
    Delete(String),
}

impl Step {
    /// The only key that it can be about.
    fn key(&self) -> Option<&str> {
        match self {
            Step::Range { start, end, .. } => end.is_empty().then_some(start),
            Step::Put(key, _) | Step::Delete(key) => Some(key),
        }
    }
}

fn range(form: &Form<'_>, answer: Option<&Form<'_>>) -> Step {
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
    Step::Range {
        start,
        end,
        is_cut: answer.is_some_and(|answer| number(answer, "Count") > found.len() as i64),
        found,
    }
}

/// A step of a transaction, as today's robustness tests write it or as they used to.
fn step(form: &Form<'_>, answer: Option<&Form<'_>>) -> Option<Step> {
    let of = |name: &str| field(form, name).unwrap_or(form);
    match text(form, "Type").trim_end_matches("-operation") {
        "range" | "get" => Some(range(of("Range"), answer)),
        "put" => Some(Step::Put(text(of("Put"), "Key"), value(of("Put")))),
        "delete" => Some(Step::Delete(text(of("Delete"), "Key"))),
        _ => None,
    }
}

impl Call {
    /// `None`: it neither reads nor writes what there is now.
    fn of(form: &Form<'_>) -> Result<Option<Self>, Unfit> {
        let (Some(input), Some(output)) = (field(form, "Input"), field(form, "Output")) else {
            return Err(Unfit(
                "Input",
                "an operation of Porcupine has an `Input` and an `Output`, and neither is null",
            ));
        };
        let time = |name: &'static str| match field(form, name) {
            Some(&Form::Integer(time @ 0..)) => Ok(time as u64),
            _ => Err(Unfit(
                name,
                "the times of an operation, `Call` and `Return`, are integers from 0",
            )),
        };
        let client = match field(form, "ClientId") {
            None => Ok(0),
            Some(&Form::Integer(client)) => u32::try_from(client).map_err(drop),
            Some(_) => Err(()),
        };
        let client = client.map_err(|()| Unfit("ClientId", "`ClientId` is an integer from 0 to 2^32 - 1"))?;
        let is_known = field(output, "Error").is_none_or(|error| *error == Form::Text("".into()))
            && !matches!(field(output, "Persisted"), Some(Form::Boolean(true)));
        let request = if field(input, "Op").is_some() {
            Some(store(input, output)?)
        } else {
            etcd(input, is_known.then_some(output))?
        };
        let (call, returned) = (time("Call")?, time("Return")?);
        Ok(request.map(|request| Call {
            client,
            call,
            returned,
            is_known,
            request,
        }))
    }
}

fn store(input: &Form<'_>, output: &Form<'_>) -> Result<Request, Unfit> {
    let asked = match text(input, "Op").to_ascii_lowercase().as_str() {
        "0" | "get" | "read" => Stored::Get(text(output, "Value")),
        "1" | "put" | "write" => Stored::Put(text(input, "Value")),
        "2" | "append" => Stored::Append(text(input, "Value")),
        _ => {
            return Err(Unfit(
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

fn etcd(input: &Form<'_>, answer: Option<&Form<'_>>) -> Result<Option<Request>, Unfit> {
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
                return Err(Unfit("Type", "a request of type range has a `Range`"));
            };
            // What was there at an earlier revision says nothing of now.
            let is_past = number(asked, "Revision") > 0 || has_failed || answer.is_none();
            Ok((!is_past).then(|| plain(vec![range(asked, answer.and_then(|answer| field(answer, "Range")))])))
        }
        "txn" => {
            let Some(asked) = field(input, "Txn") else {
                return Err(Unfit("Type", "a request of type txn has a `Txn`"));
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
                Unfit(
                    "OperationsOnSuccess",
                    "an operation of a transaction is a range, a put or a delete",
                )
            };
            let steps = steps.collect::<Option<Vec<Step>>>().ok_or_else(unknown)?;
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
        "leaseRevoke" => Err(Unfit(
            "Type",
            "a lease that is revoked takes keys with it, which no model here knows; record without leases",
        )),
        _ => Err(Unfit(
            "Input",
            "expected a request to etcd (`Type` range or txn) or to a key-value store (`Op`, `Key`, `Value`); write others as JSON Lines \
             (`squall schema history`)",
        )),
    }
}

/// Makes a history of calls.
struct Writer {
    history: History,
    /// Whether each request is about one key.
    is_single: bool,
    keys: BTreeSet<String>,
    /// Which value of a key a revision has.
    values: BTreeMap<(String, i64), String>,
    /// How often each value was written to a key.
    written: BTreeMap<(String, String), u32>,
}

impl Writer {
    fn new(calls: &[Call]) -> Self {
        let mut writer = Writer {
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
            let keys: BTreeSet<Option<&str>> = steps.iter().chain(first).map(Step::key).collect();
            let conditioned = conditions.iter().map(|(key, _)| Some(&**key));
            let all: BTreeSet<Option<&str>> = keys.iter().copied().chain(conditioned).collect();
            writer.is_single &= all.len() <= 1 && !all.contains(&None) && steps.len() <= 1;
            writer.keys.extend(all.into_iter().flatten().map(str::to_owned));
            for step in steps {
                match step {
                    Step::Range { found, .. } => {
                        for (key, value, revision) in found {
                            writer.keys.insert(key.clone());
                            writer.values.insert((key.clone(), *revision), value.clone());
                        }
                    }
                    Step::Put(key, value) => {
                        if call.is_known {
                            writer.values.insert((key.clone(), *revision), value.clone());
                        }
                        *writer.written.entry((key.clone(), value.clone())).or_default() += 1;
                    }
                    Step::Delete(_) => {}
                }
            }
        }
        writer
    }

    fn call(&mut self, call: &Call) -> Option<()> {
        match &call.request {
            Request::Store { key, asked } => {
                let key = Value::Text(key);
                let (op, output) = match asked {
                    Stored::Get(value) => (Op::read(key), Output::Value(Value::Text(value))),
                    Stored::Put(value) => (Op::write(key, &**value), Output::Ok),
                    Stored::Append(value) => (Op::append(key, &**value), Output::Ok),
                };
                self.add(call, op, Some(output))
            }
            Request::Etcd {
                conditions,
                steps,
                instead_of,
                ..
            } => {
                // What was compared did not hold where something else was done instead.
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

    fn add(&mut self, call: &Call, op: Op<Value<'_>>, output: Option<Output<Value<'_>>>) -> Option<()> {
        let id = self.history.try_invoke(call.client, call.call, op)?;
        match output {
            Some(output) if call.is_known => self.history.try_complete(id, call.returned, output),
            _ => Some(()),
        }
    }

    /// The value that a key has to have so that a condition holds; `None`: nobody has told.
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
        call: &Call,
        conditions: &[(String, Option<i64>)],
        steps: &[Step],
        instead_of: Option<&Option<Step>>,
    ) -> Option<()> {
        let condition = conditions.first();
        let from = condition.and_then(|(key, revision)| self.expected(key, *revision));
        let written = |step: &Step| match step {
            Step::Put(_, value) => OwnedValue::Text(value.clone()),
            Step::Delete(_) | Step::Range { .. } => OwnedValue::Null,
        };
        match (steps.first(), instead_of) {
            (Some(Step::Range { start, found, .. }), _) => {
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

    fn transaction(&mut self, call: &Call, conditions: &[(String, Option<i64>)], steps: &[Step]) -> Option<()> {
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
                Step::Put(key, value) => accesses.push(OwnedValue::List(vec![text("w"), text(key), text(value)])),
                Step::Delete(key) => accesses.push(OwnedValue::List(vec![text("w"), text(key), OwnedValue::Null])),
                Step::Range {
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
