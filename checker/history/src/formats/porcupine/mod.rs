//! Imports Porcupine's operations, `{"ClientId":0,"Input":…,"Call":3,"Output":…,"Return":8}`, in an array or
//! concatenated.
//!
//! What `Input` and `Output` hold is up to the recorder. Two kinds are understood: the gets, puts and appends of a
//! key-value store, which `store` reads with `codes` and `versions`, and the requests that etcd's robustness tests
//! write to `operations.json`, which `etcd` reads and `translate` turns into operations. `object` refuses any field in
//! them that is neither known nor zero.
//!
//! In Porcupine's operations, a key starts as the empty string. An `Err` leaves the outcome unknown, unless it rules
//! out an effect or says that a get found nothing. One with words of both kinds is read both ways.

mod codes;
mod etcd;
mod object;
mod store;
mod translate;
mod versions;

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
use super::text::name::is_same_name;
use super::text::tone::Tone;
use crate::History;
use crate::operation::OperationId;
use codes::Codes;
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
    Store(store::Request),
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
    let mut codes = Codes::default();
    let notes = files.import(Naming::new(None, options), None, &mut |record| {
        let is_ignored = is_ignored(record, options);
        let fields = record.fields.others.drain(..);
        let form = Form::Map(fields.map(|field| (Form::Text(field.name), field.value)).collect());
        has_clients = has_clients || Object::of(&form).get("ClientId").is_some();
        let is_unknown = record.stated.has(Meaning::Unknown);
        let call = if is_ignored || record.stated.has(Meaning::Failed) && !is_unknown {
            Ok(None)
        } else {
            read_call(&mut builder, &mut codes, &form, record.place, is_unknown)
        };
        let call = call.map_err(|error| error.locate(record.text, record.place))?;
        // An operation that is left out takes time too.
        bytes += 2 * size_of::<Call>();
        match call {
            Some(call) => {
                let kept = keep_others(&mut builder, &form, calls.len(), &call, is_unknown);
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
    builder.history.import.line_names = files.name_lines();
    if bytes == 0 {
        return Err(HistoryError::Empty);
    }
    builder.history.import.notes.extend(codes.settle(options)?);
    let has_etcd = calls.iter().any(|call| matches!(call.request, Request::Etcd(_)));
    let scale = builder.settle_times(has_etcd.then_some(TimeUnit::Nanoseconds))?;
    let places = translate::translate(&mut builder, &calls, scale, bytes)?;
    versions::keep(&mut builder, &calls, scale).map_err(|problem| Place::START.refuse(problem.what))?;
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

/// Keeps the unknown fields of `call`, under its `index` among the calls. `is_unknown` is what a rule says.
fn keep_others(
    builder: &mut Builder<'_>,
    form: &Form<'_>,
    index: usize,
    call: &Call,
    is_unknown: bool,
) -> Result<(), FieldError> {
    // An error with words of both kinds has left the outcome unknown, but a reading asks whether it had any effect.
    let output = Object::of(form).get("Output").map(Object::of);
    for name in ["Err", "Error"] {
        if let (Request::Store(..), Some(id)) = (&call.request, OperationId::new(index))
            && let Some(error) = output.and_then(|output| output.get(name))
            && Tone::of_value(error).0 == Tone::Mixed
            && !is_unknown
        {
            builder.unknown.keep(name, error, id, false, builder.options)?;
        }
    }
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
    codes: &mut Codes,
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
        let (request, outcome) = store::read(builder, codes, place, input, output, is_endless)?;
        Some((Request::Store(request), outcome))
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
