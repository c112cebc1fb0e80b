//! Imports Porcupine's operations, `{"ClientId":0,"Input":…,"Call":3,"Output":…,"Return":8}`, in an array or
//! concatenated.
//!
//! What `Input` and `Output` hold is up to the recorder. Two kinds are understood: the gets, puts and appends of a
//! key-value store, here, and the requests that etcd's robustness tests write to `operations.json`, which `etcd` reads
//! and `translate` turns into operations. `object` refuses any field in them that is neither known nor zero.

mod etcd;
mod object;
mod translate;

use std::ops::ControlFlow;

use super::builder::Builder;
use super::builder::clients::Client;
use super::builder::times::Moment;
use super::edn::Form;
use super::error::{HistoryError, Place};
use super::files::Files;
use super::operations::find_overlap;
use super::options::{ReadOptions, TimeUnit};
use super::records::naming::Naming;
use super::records::record::Record;
use super::records::role::Dialect;
use super::rules::Meaning;
use super::text::name::{is_same_name, plain_name};
use super::text::tone::Tone;
use crate::History;
use crate::import::Note;
use crate::op::{Op, Output};
use crate::operation::OperationId;
use crate::value::{Atom, Value};
use object::{FieldError, Object};

/// One operation of the file.
struct Call {
    place: Place,
    client: u32,
    call: Moment,
    /// `None` if the outcome is unknown.
    returned: Option<Moment>,
    request: Request,
}

enum Request {
    /// An operation of a key-value store, and its answer if it has one.
    Store(Op<Atom>, Output<Atom>),
    Etcd(etcd::Request),
}

/// What an operation's `Output` says about its outcome.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Outcome {
    Known,
    Unknown,
}

pub(super) fn read(files: &mut Files<'_>, options: &ReadOptions) -> Result<History, HistoryError> {
    let mut builder = Builder::new(Dialect::Events, options);
    let mut calls = Vec::new();
    let mut bytes = 0;
    let mut has_clients = false;
    let notes = files.import(Naming::new(None, options), None, &mut |record| {
        let is_ignored = is_ignored(record, options);
        let fields = record.fields.others.drain(..);
        let form = Form::Map(fields.map(|field| (Form::Text(field.name), field.value)).collect());
        has_clients = has_clients || Object::of(&form).get("ClientId").is_some();
        let is_unknown = record.stated.has(Meaning::Unknown);
        let call = if is_ignored || record.stated.has(Meaning::Failed) && !is_unknown {
            Ok(None)
        } else {
            read_call(&mut builder, &form, record.place, is_unknown)
        };
        let call = call.map_err(|error| error.locate(record.text, record.place))?;
        // An operation that is left out takes time too.
        bytes += 2 * size_of::<Call>();
        match call {
            Some(call) => {
                let kept = keep_others(&mut builder, &form, calls.len(), &call);
                kept.map_err(|error| error.locate(record.text, record.place))?;
                if let Request::Etcd(request) = &call.request {
                    bytes += request.bytes();
                }
                calls.push(call);
            }
            None => builder.history.import.other_requests += 1,
        }
        builder.limit(bytes, record.place).map(ControlFlow::Continue)
    })?;
    builder.history.import.notes.extend(notes);
    if bytes == 0 {
        return Err(HistoryError::Empty);
    }
    let has_etcd = calls.iter().any(|call| matches!(call.request, Request::Etcd(_)));
    let scale = builder.settle_times(has_etcd.then_some(TimeUnit::Nanoseconds))?;
    let places = translate::translate(&mut builder, &calls, scale, bytes)?;
    builder.settle_unknown()?;
    let overlap = find_overlap(&mut builder.history);
    let evidence = &mut builder.history.import.evidence;
    evidence.lines = places.iter().map(|place| place.line as u32).collect();
    // Without `ClientId`, all operations seem to be of one client. etcd's requests may be several operations each.
    evidence.may_have_ties &= overlap.is_none() && !has_etcd && has_clients;
    for column in &mut evidence.columns {
        column.cells.retain_mut(|cell| {
            let id = places
                .binary_search(&calls[cell.id.index()].place)
                .ok()
                .and_then(OperationId::new);
            id.map(|id| cell.id = id).is_some()
        });
    }
    if let Some((_, later)) = overlap.filter(|_| options.needs_sessions) {
        return Err(places[later.index()].refuse(
            "this client has two operations in flight, but the level follows the order of each client; give each \
             session its own `ClientId`",
        ));
    }
    // Hand-made files of etcd's shape count events, so the unit is shown only where the user gave it.
    let is_shown = options.unit.is_some() || !scale.is_identity();
    builder.history.clock = scale.shown.filter(|_| is_shown).unwrap_or_default();
    builder.finish(&|line| places.iter().copied().find(|place| place.line == line))
}

fn is_ignored(record: &Record<'_>, options: &ReadOptions) -> bool {
    options.ignored_operations.iter().any(|ignored| {
        let name = record.find_porcupine_operation();
        name.is_some_and(|name| is_same_name(&name, ignored))
    })
}

/// Keeps the unknown fields of `call`, under its `index` among the calls.
fn keep_others(builder: &mut Builder<'_>, form: &Form<'_>, index: usize, call: &Call) -> Result<(), FieldError> {
    // `Metadata` only annotates Porcupine's picture.
    for (name, value) in Object::of(form).others("ClientId Input Call Output Return Metadata") {
        builder.count_unknown(name)?;
        match (&call.request, OperationId::new(index)) {
            _ if builder.options.ignores_field(name) => {}
            (Request::Store(..), Some(id)) => builder.unknown.keep(name, value, id, false, builder.options)?,
            _ if Tone::of_field(Tone::of_text(name), value).0.is_adverse() => return Err(FieldError::unknown(name)),
            _ => {}
        }
    }
    Ok(())
}

/// Reads an operation. Returns `None` if it neither reads nor writes the current state.
fn read_call(
    builder: &mut Builder<'_>,
    form: &Form<'_>,
    place: Place,
    is_unknown: bool,
) -> Result<Option<Call>, FieldError> {
    let record = Object::of(form);
    if record.get("Kind").is_some() && record.get("Input").is_none() {
        return Err(FieldError::new(
            "Kind",
            "these are Porcupine's events, which cannot be imported; write its operations, with `Input`, `Call`, \
             `Output` and `Return`",
        ));
    }
    let Some(input) = record.get("Input") else {
        return Err(FieldError::new(
            "Input",
            "a Porcupine operation has an `Input`, which is not null",
        ));
    };
    let client = record.get("ClientId").map_or(Some(Client::Number(0)), Client::parse);
    let client = client.ok_or_else(|| FieldError::new("ClientId", "`ClientId` is a number or a name"))?;
    let mut read_time = |name: &str| {
        let time = record
            .get(name)
            .ok_or_else(|| format!("a Porcupine operation has a time `{name}`"));
        time.and_then(|time| builder.times.read(time, place))
            .map_err(|what| FieldError::new(name, what))
    };
    let call = read_time("Call")?;
    // Porcupine has no unknown outcome, so its users let such an operation return at the end of time.
    let is_endless = is_unknown
        || record
            .get("Return")
            .zip(record.get("Call"))
            .is_some_and(|(end, call)| Moment::is_never(end, call));
    let returned = (!is_endless).then(|| read_time("Return")).transpose()?;
    if returned.is_some_and(|returned| returned < call) {
        return Err(FieldError::new(
            "Return",
            "the operation returns before its call; check the recorder's clock",
        ));
    }
    let output = record.get("Output").filter(|_| !is_endless);
    let request = if Object::of(input).get("Op").is_some() {
        read_store(builder, input, output, is_endless)?
    } else {
        let request = etcd::read(builder, input, output, is_endless)?;
        request.map(|(request, outcome)| (Request::Etcd(request), outcome))
    };
    Ok(request.map(|(request, outcome)| Call {
        place,
        client: builder.clients.number(client),
        call,
        returned: returned.filter(|_| outcome == Outcome::Known),
        request,
    }))
}

/// Reads an operation of the key-value stores of Porcupine's own tests and of MIT's course 6.5840.
fn read_store(
    builder: &mut Builder<'_>,
    input: &Form<'_>,
    output: Option<&Form<'_>>,
    is_endless: bool,
) -> Result<Option<(Request, Outcome)>, FieldError> {
    let asked = Object::open(builder, Some(input), "Op Key Value Version")?;
    let is_bare = output.is_some_and(|output| !matches!(output, Form::Map(_)));
    let answer = Object::open(builder, output.filter(|_| !is_bare), "Value Version Err Error")?;
    let mut intern = |form, name| {
        let text = object::text(form, name)?;
        Ok::<_, FieldError>(builder.intern_value(Value::Text(&text))?)
    };
    let (key, value) = (intern(asked.get("Key"), "Key")?, intern(asked.get("Value"), "Value")?);
    let name = object::text(asked.get("Op"), "Op").unwrap_or_default();
    let (op, answered) = match &*plain_name(&name) {
        "0" | "get" | "read" if output.is_none() && !is_endless => {
            return Err(FieldError::new("Output", "the `Output` of a get is not null"));
        }
        "0" | "get" | "read" => {
            let found = intern(if is_bare { output } else { answer.get("Value") }, "Value")?;
            (Op::Read { key }, Output::Value(found))
        }
        _ if is_bare && !matches!(output, Some(Form::Boolean(true))) && !output.is_some_and(object::is_ok) => {
            return Err(FieldError::new(
                "Output",
                "the `Output` of a put or an append is an object, or null",
            ));
        }
        "1" | "put" | "write" => (Op::Write { key, value }, Output::Ok),
        "2" | "append" => (Op::Append { key, value }, Output::Ok),
        _ => {
            return Err(FieldError::new(
                "Op",
                "the `Op` of a key-value store is 0 or get, 1 or put, 2 or append",
            ));
        }
    };
    let is_read = matches!(op, Op::Read { .. });
    let unread = [
        (
            asked.number("Version")? != 0 || answer.number("Version")? != 0,
            "versions",
        ),
        (
            !is_read && !object::text(answer.get("Value"), "Value")?.is_empty(),
            "the values that puts and appends return",
        ),
    ];
    for (_, what) in unread.into_iter().filter(|(is_there, _)| *is_there) {
        builder.note(Note::new("not checked", what));
    }
    let error = answer
        .get("Err")
        .into_iter()
        .chain(answer.get("Error"))
        .find(|error| !object::is_ok(error));
    let outcome = match error {
        None if !is_endless => Outcome::Known,
        Some(Form::Text(error)) if error == "ErrNoKey" && is_read => Outcome::Known,
        // The store has refused the put.
        Some(Form::Text(error)) if error == "ErrNoKey" || error == "ErrVersion" => return Ok(None),
        _ => Outcome::Unknown,
    };
    Ok(Some((Request::Store(op, answered), outcome)))
}
