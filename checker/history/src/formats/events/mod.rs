//! Imports events, as [`jepsen`](super::jepsen) describes them, by pairing each process's invocations with their
//! completions.
//!
//! `event` reads a record, `layout` finds where the keys are, and `order` settles real time. `values` says what the
//! values of an operation's two events mean, with `kafka`. `nemesis` records the faults, and `skips` leaves out what is
//! no part of the history.
//!
//! An operation's arguments are those of its invocation, with any nil filled in from its completion. A transaction's
//! accesses are those of its completion, as in Elle.

mod event;
mod kafka;
mod layout;
mod nemesis;
mod order;
mod signs;
mod skips;
mod values;

use hashbrown::{HashMap, HashSet};
use rustc_hash::FxBuildHasher;

use std::ops::ControlFlow;

use super::accesses::{is_transaction, pair};
use super::builder::Builder;
use super::builder::clients::Client;
use super::builder::unknown::{Step, Usage};
use super::edn::Form;
use super::error::{HistoryError, Place};
use super::evidence::Sign;
use super::files::Files;
use super::options::{ReadOptions, TimeUnit};
use super::records::mapper::Adapter;
use super::records::naming::Function;
use super::records::problem::Problem;
use super::records::record::Record;
use super::records::role::{Dialect, Role};
use super::syntax::Syntax;
use super::text::name::shorten;
use super::text::tone::Tone;
use crate::op::{Op, Output};
use crate::operation::OperationId;
use crate::value::Atom;
use crate::{History, sort};
use event::{Event, Parsed, Type};
use layout::{Layout, LayoutDetector};
use order::Order;
use signs::Signs;

/// The most operations in flight in a file whose events name no process. Each completion is compared with all.
const UNNAMED_MAX: usize = 1_024;

pub(super) fn read(
    files: &mut Files<'_>,
    options: &ReadOptions,
    adapter: Option<&dyn Adapter>,
) -> Result<History, HistoryError> {
    let mut builder = Builder::new(Dialect::Events, options);
    let naming = builder.naming;
    let mut detector = LayoutDetector::new(options);
    files.look(naming, adapter, usize::MAX, &mut |record| detector.look(record))?;
    let layout = detector.finish(&mut builder)?;
    let syntax = files.syntax().ok_or(HistoryError::Empty)?;
    let mut importer = Importer {
        builder,
        layout,
        order: Order::default(),
        keep: Vec::new(),
        pending: HashMap::default(),
        drains: HashMap::default(),
        skipping: HashSet::default(),
        signs: Signs::default(),
    };
    let evidence = &mut importer.builder.history.import.evidence;
    evidence.has_events = true;
    evidence.has_typed_outcomes = true;
    evidence.is_table = matches!(syntax, Syntax::Table(_));
    evidence.has_foreign_events = !matches!(syntax, Syntax::Edn | Syntax::Log | Syntax::Text);
    importer.builder.times.is_of_one_machine = syntax == Syntax::Log;
    let notes = files.import(naming, adapter, &mut |record| {
        importer.import(record).map(ControlFlow::Continue)
    })?;
    importer.builder.history.import.notes.extend(notes);
    importer.builder.history.import.line_names = files.name_lines();
    // Jepsen counts nanoseconds, and so its own syntaxes do.
    let is_of_jepsen = matches!(syntax, Syntax::Edn | Syntax::Log) && !importer.builder.times.has_fractions();
    importer.finish(is_of_jepsen.then_some(TimeUnit::Nanoseconds))
}

/// Builds a history from a stream of events. Until the end, its times are their positions in the file.
struct Importer<'o> {
    builder: Builder<'o>,
    layout: Layout,
    order: Order,
    /// Whether each operation is kept or dropped.
    keep: Vec<bool>,
    /// Each client's operation in flight, excluding drains.
    pending: HashMap<u32, Pending, FxBuildHasher>,
    drains: HashMap<u32, Drain, FxBuildHasher>,
    /// The clients whose latest event was skipped.
    skipping: HashSet<u32, FxBuildHasher>,
    signs: Signs,
}

#[derive(Clone, Copy)]
struct Pending {
    function: Function,
    /// `None` for an operation that is left out.
    id: Option<OperationId>,
    /// The value of an invocation that needs none.
    needless: Option<Atom>,
}

/// A `:drain` in flight, which removes every element from a queue.
struct Drain {
    place: Place,
    key: Atom,
    call: u64,
    /// The time at which its latest dequeue completed, or else its invocation time.
    since: u64,
    /// Whether each removal is logged as a separate dequeue, as in Jepsen's RabbitMQ and Disque tests.
    has_dequeues: bool,
}

const NOT_INVOKED: &str = "completes an operation that it did not invoke; check that the file is complete";

impl Importer<'_> {
    fn import(&mut self, record: &Record<'_>) -> Result<(), HistoryError> {
        if self.skip(record) {
            return Ok(());
        }
        for other in &record.fields.others {
            self.builder.count_passed(&other.name);
        }
        let imported = event::parse(record).and_then(|parsed| match parsed {
            Parsed::Client(event) if self.is_of_client(&event)? => self.import_event(&event),
            Parsed::Client(Event { name, .. }) | Parsed::Nemesis(name) => self.disturb(record, name),
        });
        imported.map_err(|problem| self.builder.explain(problem, record))?;
        if let Some((place, process)) = self.signs.uninvoked.filter(|_| self.signs.has_invocations) {
            return Err(HistoryError::Pairing {
                place,
                process: process.into(),
                what: NOT_INVOKED.to_owned(),
            });
        }
        let in_flight = 96 * (self.pending.len() + self.drains.len());
        self.builder
            .limit(self.order.bytes() + self.keep.len() + in_flight, record.place)
    }

    fn disturb(&mut self, record: &Record<'_>, name: Option<&str>) -> Result<(), Problem> {
        self.order.add(&mut self.builder, record, None)?;
        let history = &mut self.builder.history;
        history.import.nemesis_events += 1;
        if let Some(name) = name {
            nemesis::add(&mut history.disturbances, name, self.order.position());
        }
        Ok(())
    }

    /// Returns whether the event comes from a client. A keyword may also name a nemesis, which does none of a client's
    /// operations.
    fn is_of_client(&mut self, event: &Event<'_>) -> Result<bool, Problem> {
        const NEMESES_MAX: usize = 64;
        let Some(Client::Keyword(keyword)) = event.client else {
            return Ok(true);
        };
        let is_known = |name| {
            self.builder
                .naming
                .function(name)
                .is_ok_and(|function| function != Function::Kafka("crash"))
        };
        let is_operation = is_transaction(event.value) || event.name.is_some_and(is_known);
        let is_client = self.builder.clients.knows(keyword) || event.kind != Type::Info && is_operation;
        let name = shorten(keyword);
        match (is_client, self.signs.nemeses.contains(&name)) {
            (true, true) => {
                return Err(Problem::whole(format!(
                    ":{name} acts as a client here, but began with an operation that is not known; name that with `--op`"
                )));
            }
            // A nemesis neither succeeds nor fails.
            (false, _) if matches!(event.kind, Type::Ok | Type::Fail) || self.signs.nemeses.len() == NEMESES_MAX => {
                return Err(Problem::unknown_operation(event.name.unwrap_or("nil"), Dialect::Events));
            }
            (false, false) => self.signs.nemeses.push(name),
            _ => {}
        }
        Ok(is_client)
    }

    fn import_event(&mut self, event: &Event<'_>) -> Result<(), Problem> {
        let function = self.find_function(event)?;
        let client = match event.client {
            Some(client) => self.builder.clients.number(client),
            None => self.find_client(event, function)?,
        };
        self.order
            .add(&mut self.builder, event.record, Some((client, event.kind)))?;
        if event.kind == Type::Invoke {
            self.signs.has_invocations = true;
            self.builder.history.import.evidence.has_puts |=
                event.name.is_some_and(|name| name.eq_ignore_ascii_case("put"));
            self.account(event, client, function)?;
            return self.invoke(client, function, event);
        }
        let pending = self.pending.get(&client).map(|pending| pending.function);
        if pending.is_none() && !self.drains.contains_key(&client) && !self.signs.has_invocations {
            if self.builder.options.needs_real_time {
                return Err(Problem::pairing(client, NOT_INVOKED)
                    .adding(
                        ". A file of completions alone has no real time: choose a level that needs none, such as \
                     `--consistency serializable` or `sequential`",
                    )
                    .offering("--consistency serializable"));
            }
            self.signs.uninvoked.get_or_insert((event.record.place, client));
            self.invoke(client, function, event)?;
        }
        self.account(event, client, pending.or(function))?;
        self.end(client, function, event)
    }

    /// Returns what the event's operation is, or `None` for a completion that does not say.
    fn find_function(&self, event: &Event<'_>) -> Result<Option<Function>, Problem> {
        let named = event.name.map(|name| self.builder.naming.function(name));
        let (_, value) = self.split_key(event).unwrap_or((&Form::Nil, event.value));
        let is_txn = named == Some(Ok(Function::txn())) || named.is_none();
        let has_registers = matches!(value, Form::Map(entries) if !entries.is_empty()) && !self.layout.has_maps;
        Ok(match named {
            Some(Ok(Function::Ignored)) => Some(Function::Ignored),
            _ if is_txn && kafka::is_transaction(value) => Some(Function::Kafka("txn")),
            // The accesses say what an operation is, whatever its name.
            _ if is_transaction(value) => Some(Function::txn()),
            Some(Ok(function)) if has_registers && matches!(function.info().name, "read" | "write" | "append") => {
                Some(Function::txn())
            }
            Some(Ok(function)) => Some(function),
            // A transaction that failed may have its reason for a value.
            Some(Err(_)) if matches!(event.kind, Type::Fail | Type::Info) && self.signs.has_invocations => None,
            Some(Err(name)) => return Err(Problem::unknown_operation(&name, Dialect::Events)),
            None => None,
        })
    }

    /// Picks the client for an event without a process: an idle one for an invocation, or the one with a matching
    /// request for a completion.
    fn find_client(&mut self, event: &Event<'_>, function: Option<Function>) -> Result<u32, Problem> {
        let lacks_process = |why: &str| {
            event
                .record
                .describe_missing(&[Role::Client], Dialect::Events)
                .adding(why)
        };
        self.signs.unnamed.get_or_insert(event.record.place);
        if self.builder.options.needs_sessions {
            return Err(lacks_process("; this level follows the order of each process"));
        }
        if self.pending.len() + self.drains.len() > UNNAMED_MAX {
            return Err(lacks_process(
                "; too many operations are in flight to tell them apart without it",
            ));
        }
        if event.kind == Type::Invoke {
            let is_free = |client: &u32| !self.pending.contains_key(client) && !self.drains.contains_key(client);
            return Ok((0..u32::MAX)
                .find(is_free)
                .expect("fewer operations in flight than clients"));
        }
        let request = function.and_then(|function| self.read_request(function, event).ok());
        let rank = |(&client, pending): (&u32, &Pending)| {
            let is_same = function.is_none_or(|function| function.row() == pending.function.row());
            let asked = pending.id.map(|id| self.builder.history.operation(id).op);
            ((is_same, is_same && asked == request), client)
        };
        let drains = self
            .drains
            .keys()
            .map(|&client| ((function == Some(Function::Drain), false), client));
        let ranked: Vec<_> = self.pending.iter().map(rank).chain(drains).collect();
        let Some(&(best, client)) = ranked.iter().max() else {
            return Ok(0);
        };
        if ranked.iter().filter(|(rank, _)| *rank == best).count() > 1 {
            return Err(lacks_process(
                "; this event may complete any of several operations in flight",
            ));
        }
        Ok(client)
    }

    /// Accounts for the fields without a role.
    fn account(&mut self, event: &Event<'_>, client: u32, function: Option<Function>) -> Result<(), Problem> {
        let record = event.record;
        let Some(function) = function.filter(|function| *function != Function::Ignored) else {
            return Ok(());
        };
        let (info, is_ok, is_invocation) = (function.info(), event.kind == Type::Ok, event.kind == Type::Invoke);
        let mut usage = Usage::new(
            client,
            if is_invocation {
                Step::Invocation
            } else {
                Step::Completion
            },
        );
        let id = self
            .pending
            .get(&client)
            .and_then(|pending| pending.id)
            .filter(|_| is_ok);
        usage.id = id.or(OperationId::new(self.keep.len()).filter(|_| is_invocation && function != Function::Drain));
        usage.is_step = matches!(function, Function::Step(_));
        usage.set(Role::Client, event.client.is_none());
        usage.set(Role::Time, record.given(Role::Time).is_none());
        self.builder.unknown.has_times |= record.given(Role::Time).is_some();
        if record.given(Role::Key).is_some() {
            self.builder.unknown.has_keys = true;
            usage.set(Role::Key, false);
        } else if !self.layout.has_keys && info.name != "txn" && (is_invocation || !self.builder.unknown.has_keys) {
            usage.set(Role::Key, true);
        }
        let answers = is_ok && info.answers_value && !info.answers_ok && info.name != "acquire";
        let asks = is_invocation && !info.arguments.is_empty() && info.name != "release";
        let (_, value) = self.split_key(event).unwrap_or((&Form::Nil, event.value));
        // A read needs no value, unless that holds its key.
        let has_pair = record.fields.others.iter().any(|other| pair(&other.value).is_some());
        let asks = asks || is_invocation && has_pair;
        if *value != Form::Nil {
            usage.set(Role::Value, false);
        } else if (answers || asks) && !matches!(function, Function::Kafka("crash")) {
            usage.set(Role::Value, true);
        }
        if is_invocation || answers {
            usage.set(Role::Output, answers && *value == Form::Nil);
        }

        if !is_invocation && record.stated.answer(info).is_some() {
            usage.lack_nothing();
        }
        self.builder.watch(record, usage)
    }

    fn invoke(&mut self, client: u32, function: Option<Function>, event: &Event<'_>) -> Result<(), Problem> {
        let Some(function) = function else {
            let problem = event.record.describe_missing(&[Role::Op], Dialect::Events);
            return Err(problem.adding("; it names the operation, as :read, :write and :cas do"));
        };
        let dequeues = function != Function::Drain && function.info().name == "dequeue";
        let follows_ignored = (self.pending.get(&client)).is_some_and(|it| it.function == Function::Ignored);
        if follows_ignored || self.builder.options.assumes("returns", "lost") {
            // The operation stays without an end, so its outcome is unknown.
            self.pending.remove(&client);
        }
        let drain = self.drains.get_mut(&client);
        if self.pending.contains_key(&client) || drain.is_some() && !dequeues {
            return Err(Problem::pairing(
                client,
                "invokes an operation while another of its own is in flight; complete that one first (as :info if its \
                 outcome is unknown), or give `--assume returns=lost`",
            )
            .offering("--assume returns=lost"));
        }
        if let Some(drain) = drain {
            drain.has_dequeues = true;
        }
        let call = self.order.position();
        let mut pending = Pending {
            function,
            id: None,
            needless: None,
        };
        match function {
            Function::Drain => {
                let drain = Drain {
                    place: event.record.place,
                    key: self.read_request(function, event)?.key(),
                    call,
                    since: call,
                    has_dequeues: false,
                };
                self.drains.insert(client, drain);
                return Ok(());
            }
            Function::Ignored => self.builder.history.import.other_requests += 1,
            _ => {
                let op = self.read_request(function, event)?;
                pending.needless = self.read_needless_value(function, event)?;
                let id = self.add(client, call, op)?;
                pending.id = Some(id);
                self.mark_final(id, event)?;
                self.builder.keep_null_words(event.record, id)?;
                if matches!(function, Function::Step(_)) && *self.split_key(event)?.1 == Form::Nil {
                    self.builder.sign(id, Sign::NoAmount);
                }
            }
        }
        self.pending.insert(client, pending);
        Ok(())
    }

    fn add(&mut self, client: u32, call: u64, op: Op<Atom>) -> Result<OperationId, Problem> {
        self.keep.push(true);
        self.builder.history.import.evidence.lines.push(self.order.line());
        self.builder.invoke(client, call, op)
    }

    fn mark_final(&mut self, id: OperationId, event: &Event<'_>) -> Result<(), Problem> {
        if event.record.flag(Role::Final)? == Some(true) {
            self.builder.history.import.final_reads.push(id);
        }
        Ok(())
    }

    /// Imports a completion of any type.
    fn end(&mut self, client: u32, function: Option<Function>, event: &Event<'_>) -> Result<(), Problem> {
        let now = self.order.position();
        if function.is_none_or(|function| function == Function::Drain)
            && !self.pending.contains_key(&client)
            && let Some(drain) = self.drains.remove(&client)
        {
            return self.end_drain(client, &drain, event);
        }
        if let Some(drain) = self.drains.get_mut(&client) {
            drain.since = now;
        }
        let pending = self
            .pending
            .remove(&client)
            .ok_or_else(|| Problem::pairing(client, NOT_INVOKED))?;
        let is_same = function.is_none_or(|function| function.row() == pending.function.row());
        if !is_same && pending.function != Function::txn() {
            let what = "completes a different :f than it invoked; check the order of the events";
            return Err(Problem::pairing(client, what));
        }
        let Some(id) = pending.id else { return Ok(()) };
        self.mark_final(id, event)?;
        let is_cas = pending.function.info().name == "cas";
        let stated = event.record.stated;
        // A `:fail` may be an answer too, as when its error is "not found".
        if event.kind != Type::Info
            && !stated.lacks_answer()
            && let Some(answer) = self.builder.find_stated_answer(event.record, pending.function.info())
        {
            self.builder.complete(id, now, answer);
            return Ok(());
        }
        match event.kind {
            Type::Ok => self.complete(id, pending, event)?,
            // A keyword, such as `:timed-out`, is a reason of its own.
            Type::Fail if event.is_exact() && is_cas && !matches!(event.value, Form::Keyword(_)) => {
                self.builder.complete(id, now, Output::Done(false));
            }
            Type::Fail => {
                self.keep[id.index()] = false;
                let mut failed = self.builder.history.operation(id);
                failed.returned = Some(now);
                let import = &mut self.builder.history.import;
                let mut values = event
                    .record
                    .fields
                    .others
                    .iter()
                    .map(|other| &other.value)
                    .chain([event.value]);
                if import.evidence.has_foreign_events
                    && !stated.lacks_answer()
                    && values.any(|value| Tone::of_value(value).0 >= Tone::Timeout)
                {
                    import
                        .evidence
                        .timeouts
                        .push((import.failed.len(), event.record.place.line));
                }
                import.failed.push(failed);
            }
            Type::Info | Type::Invoke => self.fill_in_unknown(id, pending, event)?,
        }
        Ok(())
    }

    fn finish(mut self, unit: Option<TimeUnit>) -> Result<History, HistoryError> {
        if self.order.position() == 0 {
            return Err(self.signs.first_marker.unwrap_or(HistoryError::Empty));
        }
        self.finish_skips();
        self.builder.settle_unknown()?;
        if let Some(place) = self.signs.unordered_read.filter(|_| self.signs.has_appends) {
            return Err(place
                .refuse(
                    "this read returns a set or a map, which has no order, but the file appends to lists, and sets in \
                 transactions are not supported; record the items as a vector in their order, or, outside \
                 transactions, check a set with `--op add=append`",
                )
                .offering("--op add=append"));
        }
        // What a drain without an end took matters only to what others did meanwhile.
        let is_disturbed = |drain: &&Drain| drain.call < self.builder.history.latest();
        let unended = self.drains.iter().filter(|(_, drain)| !drain.has_dequeues);
        // The client breaks a tie, so that the map's order does not.
        let first = unended.min_by_key(|(client, drain)| (drain.call, **client));
        if let Some(drain) = first.map(|(_, drain)| drain).filter(is_disturbed) {
            return Err(drain.place.refuse(values::UNKNOWN_DRAIN));
        }
        let import = &mut self.builder.history.import;
        import.notes.extend(self.signs.list_notes(&import.line_names));
        self.order.settle(&mut self.builder, unit)?;
        let history = &mut self.builder.history;
        let import = &mut history.import;
        sort::by_key(&mut import.read_versions, |read| read.place as u64);
        import.final_reads.sort_unstable();
        import.final_reads.dedup();
        import.has_keys_in_values = self.layout.has_keys;
        history.retain_operations(&self.keep);
        self.builder.finish(&|line| self.order.find_place(line))
    }
}
