//! Builds operations by pairing each process's invocations with their completions.

use std::collections::BTreeMap;

use super::clients::{Clients, Process};
use super::event::{Event, ParsedEvent, Problem, event_of, ignored_fields, process_of, word};
use super::nemesis;
use super::values::{
    accesses, filled_in, has_null, is_transaction, items, pair, registers, transfer, value_of, with_hints,
};
use crate::history::formats::edn::Form;
use crate::history::formats::independent::Shape;
use crate::history::formats::nearest::nearest;
use crate::history::import::ReadVersion;
use crate::history::op::ARGUMENTS_MAX;
use crate::history::{
    Atom, History, HistoryError, OPERATIONS, Op, OpInfo, Operation, OperationId, Output, OwnedValue, Value,
};
use crate::sort;

/// Builds a history from a stream of events.
#[derive(Default)]
pub(crate) struct Importer {
    history: History,
    /// Whether each operation is kept or dropped.
    keep: Vec<bool>,
    /// Each client's in-flight operation, excluding drains.
    pending: BTreeMap<u32, OperationId>,
    drains: BTreeMap<u32, Drain>,
    clients: Clients,
    /// The number of events so far.
    time: u64,
    /// The version in the value of the latest event.
    version: Option<i64>,
    /// The most recent `:index`.
    index: Option<i64>,
    shape: Shape,
}

/// An in-flight `:drain`, which removes every element from a queue.
struct Drain {
    /// The invocation time.
    call: u64,
    /// The time at which its latest dequeue completed, or else its invocation time.
    since: u64,
    /// Whether each removal is logged as a separate dequeue, as in Jepsen's RabbitMQ and Disque tests.
    has_dequeues: bool,
}

impl Importer {
    pub(crate) fn new(shape: Shape) -> Self {
        Importer {
            shape,
            ..Importer::default()
        }
    }

    pub(crate) fn finish(mut self) -> Result<History, HistoryError> {
        if self.time == 0 {
            return Err(HistoryError::Empty);
        }
        let mut kept = 0;
        let mut versions = std::mem::take(&mut self.history.import.read_versions);
        sort::by_key(&mut versions, |read| read.place as u64);
        let mut versions = versions.into_iter().peekable();
        for (place, &keep) in self.keep.iter().enumerate() {
            if let Some(read) = versions.next_if(|read| read.place == place) {
                self.history
                    .import
                    .read_versions
                    .push(ReadVersion { place: kept, ..read });
            }
            kept += usize::from(keep);
        }
        self.history.retain(&self.keep);
        self.history.import.has_keys_in_values = self.shape.has_keys;
        self.history.import.client_names = self.clients.names();
        Ok(self.history)
    }

    /// Imports the event `form`.
    pub(crate) fn form(&mut self, form: &Form<'_>) -> Result<(), Problem> {
        self.time += 1;
        ignored_fields(form, |name| self.history.import.pass(name));
        match event_of(form)? {
            ParsedEvent::Client(event) => self.event(&event),
            ParsedEvent::Nemesis(name) => {
                self.disturb(name);
                Ok(())
            }
        }
    }

    /// Imports a log line's process, type, function and value, skipping lines that are not events. See [`Event`] for
    /// `is_exact`.
    pub(super) fn log_fields(&mut self, fields: &[Form<'_>; 4], is_exact: bool) -> Result<(), Problem> {
        let [process, kind, function, value] = fields;
        self.time += 1;
        let (Form::Keyword(kind), Form::Keyword(function)) = (kind, function) else {
            return Ok(());
        };
        let Some(process) = process_of(process) else {
            if matches!(process, Form::Keyword(_)) {
                self.disturb(Some(function));
            }
            return Ok(());
        };
        self.event(&Event {
            process,
            kind,
            function: Some(function),
            key: &Form::Nil,
            value,
            index: None,
            time: None,
            is_exact,
        })
    }

    fn disturb(&mut self, name: Option<&str>) {
        self.history.import.nemesis_events += 1;
        if let Some(name) = name {
            nemesis::add(&mut self.history.disturbances, name, self.time);
        }
    }

    /// Rejects out-of-order events, because file order is taken as real-time order.
    fn in_order(&mut self, event: &Event<'_>) -> Result<(), Problem> {
        if let Some((before, index)) = self.index.zip(event.index)
            && index < before
        {
            return Err(Problem::whole(format!(
                "this event has :index {index} but comes after :index {before}; sort the events by :index"
            )));
        }
        self.index = event.index.or(self.index);
        if let Some(time) = event.time.and_then(|time| u64::try_from(time).ok()) {
            self.history.import.times.push((self.time, time));
        }
        Ok(())
    }

    /// Returns whether the event comes from a client. A keyword may also name a nemesis, which never invokes client
    /// operations.
    fn is_of_client(&self, event: &Event<'_>) -> bool {
        let Process::Keyword(keyword) = event.process else {
            return true;
        };
        let is_operation = |function| name(function) == "drain" || OpInfo::find(name(function)).is_some();
        self.clients.knows(keyword)
            || event.kind == "invoke" && (is_transaction(event.value) || event.function.is_some_and(is_operation))
    }

    fn event(&mut self, event: &Event<'_>) -> Result<(), Problem> {
        if !self.is_of_client(event) {
            self.disturb(event.function);
            return Ok(());
        }
        self.in_order(event)?;
        let client = match event.process {
            Process::Unnamed => self.unnamed(event),
            process => self
                .clients
                .number(process)
                .ok_or_else(|| Problem::of("process", "the number of a `:process` is from 0 to 2^32 - 1"))?,
        };
        let pairing = |what: &str| Problem::pairing(i64::from(client), what);
        if event.kind == "invoke" {
            let dequeues = event.function.map(name) == Some("dequeue");
            let drain = self.drains.get_mut(&client);
            if self.pending.contains_key(&client) || drain.is_some() && !dequeues {
                return Err(pairing(
                    "invokes an operation while another of its own is in flight; complete that one first (as :info if its outcome is unknown)",
                ));
            }
            if let Some(drain) = drain {
                drain.has_dequeues = true;
            }
            return self.invoke(client, event);
        }
        let kinds = ["ok", "fail", "info"];
        if !kinds.contains(&event.kind) {
            return Err(Problem::of("type", "`:type` is one of :invoke, :ok, :fail and :info"));
        }
        if event.function.is_none_or(|function| function == "drain")
            && !self.pending.contains_key(&client)
            && let Some(drain) = self.drains.remove(&client)
        {
            return self.drained(client, &drain, event);
        }
        if let Some(drain) = self.drains.get_mut(&client) {
            drain.since = self.time;
        }
        let Some(id) = self.pending.remove(&client) else {
            return Err(pairing(
                "completes an operation that it did not invoke; check that the file is complete",
            ));
        };
        let asked = self.history.operation(id).op;
        let is_same = event.function.is_none_or(|function| name(function) == asked.name());
        if !is_same && !matches!(asked, Op::Txn { .. }) {
            return Err(pairing(
                "completes a different :f than it invoked; check the order of the events",
            ));
        }
        match event.kind {
            "ok" => self.complete(id, event)?,
            "fail" if event.is_exact && matches!(asked, Op::Cas { .. }) && !says_why(event.value) => {
                let output = Output::Done(false);
                self.history.try_complete(id, self.time, output).ok_or_else(full)?;
            }
            "fail" => {
                self.keep[id.index()] = false;
                let mut failed = self.history.operation(id);
                failed.returned = Some(self.time);
                self.history.import.failed.push(failed);
            }
            _ => {}
        }
        Ok(())
    }

    /// Picks the client for an event without a process: an idle one for an invocation, or the latest one with a
    /// matching request for a completion.
    fn unnamed(&self, event: &Event<'_>) -> u32 {
        if event.kind == "invoke" {
            let is_free = |client: &u32| !self.pending.contains_key(client) && !self.drains.contains_key(client);
            return (0..u32::MAX)
                .find(is_free)
                .expect("fewer operations in flight than clients");
        }
        let value = if is_transaction(event.value) {
            accesses(event.value).ok().map(|(asked, _)| asked)
        } else {
            value_of(event.value).ok()
        };
        let asked = |(&client, &id): (&u32, &OperationId)| {
            let Operation { op, call, .. } = self.history.operation(id);
            let is_same = event.function.is_none_or(|function| name(function) == op.name());
            let mut arguments = op.arguments().map(|atom| self.history.value(atom));
            let is_equal = value
                .as_ref()
                .is_some_and(|value| arguments.any(|argument| argument == value.as_value()));
            (is_same, is_equal, call, client)
        };
        let drains = |(&client, drain): (&u32, &Drain)| (event.function == Some("drain"), false, drain.call, client);
        let in_flight = self.pending.iter().map(asked).chain(self.drains.iter().map(drains));
        in_flight.max().map_or(0, |(.., client)| client)
    }

    /// Splits an event's `:value` into its key and value.
    fn key_and_value<'f>(&mut self, event: &Event<'f>) -> Result<(&'f Form<'f>, &'f Form<'f>), Problem> {
        let (mut key, mut value) = (event.key, event.value);
        if self.shape.has_keys {
            match pair(value) {
                Some(parts) => (key, value) = parts,
                // A compare-and-set as [key from to].
                None if items(value).is_some_and(|items| items.len() == 3) => {
                    key = &items(value).expect("it has three")[0];
                }
                // Some tests report the result of a read without its key.
                None if event.kind == "ok" && event.function.map(name) == Some("read") => {}
                None if event.kind == "invoke" || event.kind == "ok" => {
                    return Err(Problem::of(
                        "value",
                        "the keys of this file are in its values, so `:value` is a vector [key value]; `--keys none` takes values as they stand",
                    ));
                }
                None => {}
            }
        }
        self.version = None;
        if self.shape.has_versions
            && let Some((version, versioned)) = pair(value)
        {
            value = versioned;
            self.version = match version {
                Form::Integer(version) if event.kind == "ok" => Some(*version),
                _ => None,
            };
            self.history.import.versions += usize::from(event.kind == "ok" && *version != Form::Nil);
        }
        Ok((key, value))
    }

    fn invoke(&mut self, client: u32, event: &Event<'_>) -> Result<(), Problem> {
        let (key, value) = self.key_and_value(event)?;
        let reads_registers = !self.shape.has_maps && registers(event.function, value).is_some();
        let function = if is_transaction(value) || reads_registers {
            "txn"
        } else {
            let function = event.function.ok_or_else(|| {
                Problem::whole("`:f` is missing; it names the operation, as :read, :write and :cas do")
            })?;
            name(function)
        };
        if function == "drain" {
            let drain = Drain {
                call: self.time,
                since: self.time,
                has_dequeues: false,
            };
            self.drains.insert(client, drain);
            return Ok(());
        }
        let row = OpInfo::find(function).ok_or_else(|| unknown_function(function))?;
        let arguments = self.arguments(row, event, value)?;
        let id = self.add(client, self.time, op(row, &value_of(key)?, &arguments))?;
        self.pending.insert(client, id);
        Ok(())
    }

    /// Extracts from `value` the arguments of the operation at `row` in [`OPERATIONS`].
    fn arguments(&self, row: usize, event: &Event<'_>, value: &Form<'_>) -> Result<Vec<OwnedValue>, Problem> {
        let OpInfo { name, arguments, .. } = OPERATIONS[row];
        Ok(match (arguments, value) {
            ([], _) => Vec::new(),
            (["from", "to"], Form::Sequence(pair)) if pair.len() == 2 => vec![value_of(&pair[0])?, value_of(&pair[1])?],
            (["from", "to"], Form::Sequence(parts)) if parts.len() == 3 && self.shape.has_keys => {
                vec![value_of(&parts[1])?, value_of(&parts[2])?]
            }
            (["from", "to"], _) => return Err(Problem::of("value", "the `:value` of this `:f` is a vector [from to]")),
            (_, value) if name == "txn" => vec![match registers(event.function, value) {
                Some(registers) => registers?.0,
                None => accesses(value)?.0,
            }],
            (_, value) if name == "add" && steps(event.function) != 0 => {
                vec![stepped(steps(event.function), value)?]
            }
            (_, value) if name == "transfer" => vec![transfer(value)?],
            (_, value) => vec![value_of(value)?],
        })
    }

    /// Fills in arguments that were nil at invocation from the completion's `value`.
    fn fill_in(&mut self, id: OperationId, event: &Event<'_>, value: &Form<'_>) -> Result<(), Problem> {
        let asked = self.history.operation(id).op;
        // For these operations, the completion's value is the response rather than the arguments.
        let is_answered = matches!(asked, Op::Contains { .. } | Op::Release { .. } | Op::Guard { .. });
        let has_nil = |atom| has_null(self.history.value(atom));
        if *value == Form::Nil || is_answered || !asked.arguments().any(has_nil) {
            return Ok(());
        }
        let Ok(told) = self.arguments(asked.index(), event, value) else {
            return Ok(());
        };
        let known = asked.arguments().map(|atom| OwnedValue::from(self.history.value(atom)));
        let arguments: Vec<_> = known.zip(told).map(|(known, told)| filled_in(known, told)).collect();
        let key = OwnedValue::from(self.history.value(asked.key()));
        let op = op(asked.index(), &key, &arguments);
        self.history.try_replace_op(id, op).ok_or_else(full)
    }

    fn add(&mut self, client: u32, call: u64, op: Op<Value<'_>>) -> Result<OperationId, Problem> {
        self.keep.push(true);
        self.history.try_invoke(client, call, op).ok_or_else(full)
    }

    fn complete(&mut self, id: OperationId, event: &Event<'_>) -> Result<(), Problem> {
        let (_, value) = self.key_and_value(event)?;
        self.fill_in(id, event, value)?;
        let Operation { op, .. } = self.history.operation(id);
        let info = op.info();
        let version = self.version;
        let read_version = |nil| {
            version.map(|version| ReadVersion {
                place: id.index(),
                version,
                nil,
            })
        };
        let answer;
        let output = match op {
            Op::Read { .. } if *value == Form::Nil && !event.is_exact => {
                self.keep[id.index()] = false;
                self.history.import.nil_reads += 1;
                let mut read = self.history.operation(id);
                (read.returned, read.output) = (Some(self.time), Some(Output::Value(Atom::Null)));
                self.history.import.nil.push(read);
                self.history.import.read_versions.extend(read_version(Some(read)));
                return Ok(());
            }
            Op::Txn { key, value: asked } => {
                let (completed, read) = registers(event.function, value).unwrap_or_else(|| accesses(value))?;
                if let Some(hinted) = with_hints(self.history.value(asked), completed.as_value()) {
                    let key = OwnedValue::from(self.history.value(key));
                    let op = Op::txn(key.as_value(), hinted.as_value());
                    self.history.try_replace_op(id, op).ok_or_else(full)?;
                }
                answer = OwnedValue::List(read);
                Output::Value(answer.as_value())
            }
            // The lock was acquired without a fencing token.
            Op::Acquire { .. } if matches!(value, Form::Nil | Form::Boolean(true)) => Output::Done(true),
            _ if info.answers_ok => Output::Ok,
            _ if info.answers_value => {
                self.history.import.read_versions.extend(read_version(None));
                answer = value_of(value)?;
                Output::Value(answer.as_value())
            }
            _ => Output::Done(*value != Form::Boolean(false)),
        };
        self.history.try_complete(id, self.time, output).ok_or_else(full)
    }

    /// Expands a completed drain into one dequeue per element, at any time during the drain, plus one that finds the
    /// queue empty.
    fn drained(&mut self, client: u32, drain: &Drain, event: &Event<'_>) -> Result<(), Problem> {
        let is_exhausted = |value| word(value) == Some("exhausted");
        // `:exhausted` is the only value that may omit its key.
        let (key, value) = match event.value {
            value if is_exhausted(value) => (event.key, value),
            _ => self.key_and_value(event)?,
        };
        let key = value_of(key)?;
        match (event.kind, items(value)) {
            ("ok", _) if drain.has_dequeues || is_exhausted(value) => self.found_empty(client, drain.since, &key),
            ("ok", Some(taken)) => {
                for (place, element) in taken.iter().enumerate() {
                    let element = value_of(element).map_err(|problem| problem.inside(place))?;
                    let id = self.add(client, drain.call, Op::dequeue(key.as_value()))?;
                    let output = Output::Value(element.as_value());
                    self.history.try_complete(id, self.time, output).ok_or_else(full)?;
                }
                self.found_empty(client, drain.call, &key)
            }
            ("ok", None) => Err(Problem::of(
                "value",
                "the `:value` of a :drain is a vector of what it took, or :exhausted",
            )),
            ("info", _) if !drain.has_dequeues => Err(Problem::whole(
                "a :drain of unknown outcome may have taken anything, so the queue cannot be judged; end the history before it",
            )),
            _ => Ok(()),
        }
    }

    /// Records the end of a drain: the queue was empty at some time since `call`.
    fn found_empty(&mut self, client: u32, call: u64, key: &OwnedValue) -> Result<(), Problem> {
        let id = self.add(client, call, Op::dequeue(key.as_value()))?;
        let output = Output::Value(Value::Null);
        self.history.try_complete(id, self.time, output).ok_or_else(full)
    }
}

/// Builds the operation at `row` in [`OPERATIONS`].
fn op<'v>(row: usize, key: &'v OwnedValue, given: &'v [OwnedValue]) -> Op<Value<'v>> {
    let mut arguments = [Value::Null; ARGUMENTS_MAX];
    for (argument, given) in arguments.iter_mut().zip(given) {
        *argument = given.as_value();
    }
    Op::of(row, key.as_value(), arguments)
}

fn full() -> Problem {
    Problem::whole("a history holds at most 2^32 - 2 operations, 4 GiB of distinct text and 2^32 items of lists")
}

fn unknown_function(function: &str) -> Problem {
    let names = OPERATIONS.iter().map(|info| info.name);
    let near = nearest(function, names).map_or_else(String::new, |name| format!("; did you mean :{name}?"));
    Problem::of(
        "f",
        format!(
            "`:{function}` is not an operation that can be imported: :read, :write, :cas, :append, :add, :enqueue, :dequeue, :txn and so \
             on (`squall list operations`){near}"
        ),
    )
}

/// Resolves an alias to the operation's canonical name.
fn name(function: &str) -> &str {
    match function {
        "get" | "r" => "read",
        "put" | "w" => "write",
        "compare-and-set" => "cas",
        "lock" => "acquire",
        "unlock" => "release",
        "increment" | "inc" | "decrement" | "dec" | "broadcast" => "add",
        "del" => "delete",
        "contains?" => "contains",
        other => other,
    }
}

/// Returns 1 for an increment, -1 for a decrement, and 0 otherwise.
fn steps(function: Option<&str>) -> i64 {
    match function {
        Some("increment" | "inc") => 1,
        Some("decrement" | "dec") => -1,
        _ => 0,
    }
}

/// Returns `steps` times `value`, treating nil as 1.
fn stepped(steps: i64, value: &Form<'_>) -> Result<OwnedValue, Problem> {
    match value {
        Form::Nil => Ok(OwnedValue::Integer(steps)),
        Form::Integer(amount) if amount.checked_mul(steps).is_some() => Ok(OwnedValue::Integer(steps * amount)),
        _ => Err(Problem::of(
            "value",
            "a counter goes up or down by an integer, or by one where `:value` is nil",
        )),
    }
}

/// Whether a failure has a reason of its own, such as `:timed-out`, in place of the value.
fn says_why(value: &Form<'_>) -> bool {
    matches!(value, Form::Keyword(_))
}
