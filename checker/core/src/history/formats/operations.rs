//! Imports records that each hold a whole operation, as [`jsonl`](super::jsonl) describes them.

use std::io::BufRead;
use std::ops::ControlFlow;

use hashbrown::HashMap;
use rustc_hash::FxBuildHasher;

use super::ReadOptions;
use super::edn::Form;
use super::error::PackedPlace;
use super::events::Accesses;
use super::options::is_same_name;
use super::records::{Builder, Client, Dialect, Function, Moment, Problem, Record, Role, Step, Usage, is_zero, word};
use super::syntax::Syntax;
use crate::history::op::ARGUMENTS_MAX;
use crate::history::{Atom, History, HistoryError, Note, Op, OpInfo, OperationId, Output, Place};
use crate::sort;

pub(super) fn read(source: &mut dyn BufRead, syntax: Syntax, options: &ReadOptions) -> Result<History, HistoryError> {
    let mut importer = Importer {
        builder: Builder::new(Dialect::Operations, options),
        places: Vec::new(),
        exact: Vec::new(),
        keyless: None,
        answers: Answers::default(),
    };
    let naming = importer.builder.naming;
    let notes = syntax.read(source, &naming, &mut |record| {
        importer.import(record).map(ControlFlow::Continue)
    })?;
    importer.builder.history.import.notes.extend(notes);
    importer.finish()
}

struct Importer<'o> {
    builder: Builder<'o>,
    /// Where each operation is in the file.
    places: Vec<PackedPlace>,
    /// The times that are not plain integers. Until the end, their operations have the time 0.
    exact: Vec<Interval>,
    /// The first operation that needs a key and has no field for it.
    keyless: Option<Place>,
    answers: Answers,
}

/// How a file uses `ok`.
#[derive(Default)]
struct Answers {
    /// The first operation that is never refused but has `ok` false, and whether there is one that has not.
    false_ok: Option<Place>,
    lacks_false_ok: bool,
    /// Whether an operation that may be refused has `ok` true.
    uses_ok: bool,
}

struct Interval {
    operation: usize,
    call: Moment,
    returned: Option<Moment>,
}

impl Importer<'_> {
    #[inline]
    fn import(&mut self, record: &Record<'_>) -> Result<(), HistoryError> {
        let operation = self.builder.history.len();
        let times = self
            .add(record)
            .map_err(|problem| self.builder.explain(problem, record))?;
        if let Some((call, returned)) = times {
            return Err(match (call.as_whole(), returned.as_whole()) {
                (Some(call), Some(returned)) => HistoryError::ReturnBeforeCall {
                    place: record.place,
                    call,
                    returned,
                },
                _ => record
                    .place
                    .refuse("the operation returns before its call; check the recorder's clock, or set `return` to null if the outcome is unknown"),
            });
        }
        if self.builder.history.len() > operation {
            self.places.push(record.place.into());
        }
        // An operation that is left out takes time too.
        let records = self.places.len() + self.builder.history.import.other_requests;
        let beside = size_of::<PackedPlace>() * records + size_of_val(&self.exact[..]);
        self.builder.limit(beside, record.place)
    }

    /// Adds the operation of `record`, unless it returns before its call: then returns those two times.
    #[inline]
    fn add(&mut self, record: &Record<'_>) -> Result<Option<(Moment, Moment)>, Problem> {
        let (Some(client), Some(name), Some(call), Some(_)) = (
            record.given(Role::Client),
            record.given(Role::Op),
            record.given(Role::Call),
            record.field(Role::Return),
        ) else {
            return Err(describe_missing(record));
        };
        let client =
            Client::parse(client).ok_or_else(|| Problem::in_field(Role::Client, "a client is a number or a name"));
        let client = self.builder.clients.number(client?);
        let name = word(name).ok_or_else(|| Problem::in_field(Role::Op, "`op` is the name of an operation"))?;
        let function = match self.builder.naming.function(name) {
            Ok(Function::Drain | Function::Kafka(_)) => Err(self.builder.naming.describe_unknown(name)),
            function => function,
        };
        let function = function.map_err(|what| Problem::in_field(Role::Op, what))?;
        if function == Function::Ignored {
            self.builder.history.import.other_requests += 1;
            return Ok(None);
        }
        self.account(record, client, function)?;
        let mut op = self.read_request(record, function)?;
        let mut output = self.read_response(record, function.info())?;
        if let (Op::Txn { value, .. }, Some(accesses)) = (&mut op, record.given(Role::Value))
            && record.given(Role::Output).is_none()
            && has_results(accesses)
        {
            let accesses = Accesses::read(&mut self.builder, None, accesses)?;
            *value = self.builder.intern_list(&accesses.asked)?;
            if let Some(Output::Value(results)) = &mut output {
                *results = self.builder.intern_list(&accesses.results)?;
            }
        }

        let (times, place, returned) = (&mut self.builder.times, record.place, record.given(Role::Return));
        let whole = (
            times.read_whole(call, place),
            returned.map(|time| times.read_whole(time, place)),
        );
        let (call, returned) = match whole {
            (Some(call), None) => (call, call),
            (Some(call), Some(Some(returned))) if call <= returned => (call, returned),
            _ => {
                let mut read = |time, role| {
                    times.read(time, place).map_err(|what| {
                        Problem::in_field(role, format!("`{}`: {what}", Dialect::Operations.name(role)))
                    })
                };
                let call = read(call, Role::Call)?;
                let returned = returned.map(|time| read(time, Role::Return)).transpose()?;
                if let Some(returned) = returned.filter(|&returned| returned < call) {
                    return Ok(Some((call, returned)));
                }
                self.exact.push(Interval {
                    operation: self.builder.history.len(),
                    call,
                    returned,
                });
                (0, 0)
            }
        };
        let id = self.builder.invoke(client, call, op)?;
        if let Some(output) = output {
            self.builder.complete(id, returned, output);
        }
        if record.is_final() {
            self.builder.history.import.final_reads.push(id);
        }
        Ok(None)
    }

    /// Accounts for the fields without a role.
    #[inline]
    fn account(&mut self, record: &Record<'_>, client: u32, function: Function) -> Result<(), Problem> {
        let (info, has_result) = (function.info(), record.given(Role::Return).is_some());
        self.builder.unknown.results[function.row()] += u64::from(has_result);
        let (has_field, has_key) = (record.field(Role::Key).is_some(), record.given(Role::Key).is_some());
        self.builder.unknown.has_key_field |= has_field;
        self.builder.unknown.has_keys |= has_key;
        if !has_field && info.name != "txn" {
            self.keyless.get_or_insert(record.place);
        } else if record.fields.others.is_empty() {
            return Ok(());
        }
        let mut usage = Usage::new(client, Step::Whole);
        (usage.begins, usage.is_write) = (OperationId::new(self.builder.history.len()), info.name == "write");
        usage.result = usage.begins.filter(|_| has_result).map(|id| (id, function.row()));
        let mut set = |role, matters: bool| usage.set(role, matters && record.given(role).is_none());
        set(Role::Key, info.name != "txn");
        set(Role::Return, true);
        for role in [Role::Value, Role::From, Role::To] {
            let name = Dialect::Operations.name(role);
            set(role, info.arguments.contains(&name) && info.name != "release");
        }
        let answers_in_value = info.arguments.is_empty() && record.given(Role::Value).is_some();
        if has_result || !info.answers_value {
            set(Role::Output, info.answers_value && !answers_in_value);
        }
        if has_result {
            set(Role::Ok, info.answers_done);
        }
        for other in &record.fields.others {
            self.builder.count_passed(&other.name);
        }
        self.builder.watch(record, usage)
    }

    #[inline]
    fn read_request(&mut self, record: &Record<'_>, function: Function) -> Result<Op<Atom>, Problem> {
        let info = function.info();
        let mut intern = |role, form: &Form<'_>| self.builder.intern(form).map_err(|problem| problem.at(role));
        let key = intern(Role::Key, record.field(Role::Key).unwrap_or(&Form::Nil))?;
        let missing = |role| {
            let problem = record.describe_missing(&[role], Dialect::Operations);
            problem.adding("; write null for no value")
        };
        let require = |role| record.field(role).ok_or_else(|| missing(role));
        let mut arguments = [Atom::Null; ARGUMENTS_MAX];
        let has_ends = record.given(Role::From).is_some() || record.given(Role::To).is_some();
        let unused: &[Role] = match (info.arguments, record.given(Role::Value)) {
            // A `value` may be the answer of an operation that takes none.
            ([], _) => &[Role::From, Role::To],
            (["value"], value) => {
                arguments[0] = match function {
                    Function::Step(steps) => stepped(steps, value.unwrap_or(&Form::Nil))?,
                    _ if info.name == "release" && value.is_none() => Atom::Null,
                    _ => intern(Role::Value, require(Role::Value)?)?,
                };
                &[Role::From, Role::To]
            }
            (["from"], _) => {
                arguments[0] = intern(Role::From, require(Role::From)?)?;
                &[Role::To]
            }
            (_, Some(Form::Sequence(ends))) if ends.len() == 2 && !has_ends => {
                arguments = [intern(Role::Value, &ends[0])?, intern(Role::Value, &ends[1])?];
                &[]
            }
            _ => {
                arguments = [
                    intern(Role::From, require(Role::From)?)?,
                    intern(Role::To, require(Role::To)?)?,
                ];
                &[Role::Value]
            }
        };
        match unused
            .iter()
            .find(|&&role| record.field(role).is_some_and(|form| !is_zero(form)))
        {
            Some(&role) => Err(describe_unexpected(role, info)),
            None => Ok(Op::of(function.row(), key, arguments)),
        }
    }

    /// Returns the response, or `None` if the outcome is unknown.
    #[inline]
    fn read_response(&mut self, record: &Record<'_>, info: &OpInfo) -> Result<Option<Output<Atom>>, Problem> {
        let takes_value = matches!(info.arguments, ["value"] | [_, _]);
        let (output, role) = match (
            record.field(Role::Output),
            record.field(Role::Value).filter(|_| !takes_value),
        ) {
            (None, Some(value)) if info.answers_value => (Some(value), Role::Value),
            (output, Some(value)) if !is_zero(value) && output != Some(value) => {
                return Err(describe_unexpected(Role::Value, info));
            }
            (output, _) => (output, Role::Output),
        };
        let done = match record.given(Role::Ok) {
            None => None,
            Some(Form::Boolean(done)) => Some(*done),
            Some(Form::Integer(done @ (0 | 1))) => Some(*done == 1),
            // As PostgreSQL writes them.
            Some(Form::Text(done)) if done == "t" || done == "f" => Some(done == "t"),
            Some(_) => {
                return Err(Problem::in_field(
                    Role::Ok,
                    "`ok` is true or false; write it so, or as 1 or 0",
                ));
            }
        };
        let given = output.filter(|output| **output != Form::Nil);
        if record.given(Role::Return).is_none() {
            let what = "the outcome is unknown (`return` is null), so there can be no `output` and no `ok`; remove it, \
                        or give the return";
            let is_known = given.is_some_and(|output| !is_zero(output)) || done == Some(true);
            return if is_known { Err(Problem::whole(what)) } else { Ok(None) };
        }
        let only_acknowledges = |output: &Form<'_>| {
            // A zero or `false` beside no `ok` could be the answer.
            is_zero(output) && (done.is_some() || !info.answers_done && !is_false(output))
                || word(output).is_some_and(|word| is_same_name(word, "ok"))
        };
        let done = match done {
            _ if info.answers_done => {
                self.answers.uses_ok |= done == Some(true);
                done
            }
            Some(false) => {
                self.answers.false_ok.get_or_insert(record.place);
                None
            }
            _ => {
                self.answers.lacks_false_ok = true;
                done
            }
        };
        Ok(Some(match (given, done) {
            (Some(Form::Boolean(said)), _) if !info.answers_value && info.answers_done && done != Some(!said) => {
                Output::Done(*said)
            }
            (Some(output), Some(false)) if info.answers_value && !is_zero(output) => {
                return Err(Problem::whole("an answer is `output` or `ok`, not both; remove one"));
            }
            (Some(output), None | Some(true)) if info.answers_value => {
                Output::Value(self.builder.intern(output).map_err(|problem| problem.at(role))?)
            }
            (Some(output), _) if !only_acknowledges(output) => return Err(describe_unexpected(role, info)),
            // The model refuses this for a transaction that has reads.
            (None, None | Some(true)) if info.name == "txn" => Output::Value(self.builder.intern_list(&[])?),
            (_, Some(done)) if info.answers_done => Output::Done(done),
            _ if info.answers_ok => Output::Ok,
            _ if info.answers_value && output.is_some() => Output::Value(Atom::Null),
            _ => {
                let role = if info.answers_value { Role::Output } else { Role::Ok };
                let problem = record.describe_missing(&[role], Dialect::Operations);
                return Err(problem.adding("; an operation that has returned has an answer, which may be null"));
            }
        }))
    }

    fn finish(mut self) -> Result<History, HistoryError> {
        if self.builder.history.is_empty() {
            return Err(HistoryError::Empty);
        }
        self.builder.settle_unknown()?;
        if let Some(place) = self.answers.false_ok {
            // A struct has its `ok` unset on every operation that does not use it.
            if self.answers.lacks_false_ok || !self.answers.uses_ok {
                return Err(place.refuse(
                    "`ok` is false, but this operation is never refused; set `return` to null if its outcome is \
                     unknown, or leave it out if it had no effect",
                ));
            }
            let text = "`ok` is false on every operation that is never refused, and is taken to be unset there";
            self.builder.note(Note::new("values", text).guessed());
        }
        if let Some(place) = self.keyless.filter(|_| self.builder.unknown.has_key_field) {
            return Err(place.refuse("`key` is missing, although other operations have one; write null for no key"));
        }
        let scale = self.builder.settle_times(None)?;
        let history = &mut self.builder.history;
        if !scale.is_identity() {
            history.retime(&|time| scale.apply(Moment::whole(time)));
        }
        for interval in &self.exact {
            let record = &mut history.records[interval.operation];
            let returned = interval.returned.unwrap_or(interval.call);
            record.set_times(scale.apply(interval.call), scale.apply(returned));
        }
        history.clock = scale.shown.unwrap_or_default();
        if let Some((earlier, later)) = find_overlap(history) {
            return Err(HistoryError::Overlap {
                place: self.places[later.index()].into(),
                client: history.operation(later).client,
                call: history.call(later),
                returned: history.returned(earlier).expect("it is in flight until then"),
                other: Place::from(self.places[earlier.index()]).line,
            });
        }
        Ok(self.builder.finish())
    }
}

/// Returns whether `output` is `false`, or an object that holds it.
fn is_false(output: &Form<'_>) -> bool {
    match output {
        Form::Map(entries) => entries.iter().any(|(_, value)| is_false(value)),
        _ => *output == Form::Boolean(false),
    }
}

/// Returns whether a transaction has its results in its reads, `["r", key, result]`, as Elle writes them.
fn has_results(accesses: &Form<'_>) -> bool {
    let has_result =
        |access: &Form<'_>| matches!(access, Form::Sequence(parts) if parts.len() == 3 && word(&parts[0]) == Some("r"));
    matches!(accesses, Form::Sequence(accesses) if accesses.iter().any(has_result))
}

/// Returns `steps` times `value`, treating nil as 1.
pub(super) fn stepped(steps: i64, value: &Form<'_>) -> Result<Atom, Problem> {
    match value {
        Form::Nil => Ok(Atom::Integer(steps)),
        Form::Integer(amount) if amount.checked_mul(steps).is_some() => Ok(Atom::Integer(steps * amount)),
        _ => Err(Problem::in_field(
            Role::Value,
            "a counter goes up or down by an integer, or by one where the value is null",
        )),
    }
}

fn describe_missing(record: &Record<'_>) -> Problem {
    let mut roles = vec![Role::Client, Role::Op, Role::Call];
    roles.retain(|&role| record.given(role).is_none());
    roles.extend(record.field(Role::Return).is_none().then_some(Role::Return));
    let example = r#"{"client":1,"op":"write","key":"r","value":1,"call":4,"return":8}"#;
    let problem = record.describe_missing(&roles, Dialect::Operations);
    problem.adding(&format!(
        "; an operation looks like {example}, with `return` null for an unknown outcome"
    ))
}

/// Describes a field that the operation does not take.
fn describe_unexpected(role: Role, info: &OpInfo) -> Problem {
    let mut takes = info.arguments.to_vec();
    takes.extend(info.answers_value.then_some("output"));
    takes.extend(info.answers_done.then_some("ok"));
    let name = Dialect::Operations.name(role);
    let what = format!(
        "`{name}` does not belong to this operation, which takes {}",
        takes.join(", ")
    );
    Problem::in_field(role, what + "; remove it, or make it null")
}

/// Finds two operations of one client of which the second is called while the first is in flight.
pub(super) fn find_overlap(history: &History) -> Option<(OperationId, OperationId)> {
    // Usually each client's operations are in order, and nothing needs sorting.
    let mut free_from: HashMap<u32, u64, FxBuildHasher> = HashMap::default();
    let is_in_order = history.records.iter().all(|record| {
        let before = free_from.insert(record.client, record.returned().unwrap_or(record.call));
        before.is_none_or(|before| before <= record.call)
    });
    if is_in_order {
        return None;
    }
    let record = |id: OperationId| &history.records[id.index()];
    let mut ids: Vec<OperationId> = history.ids().collect();
    sort::by_key(&mut ids, |&id| record(id).returned().unwrap_or(0));
    sort::by_key(&mut ids, |&id| (u64::from(record(id).client), record(id).call));
    ids.windows(2).map(|pair| (pair[0], pair[1])).find(|&(earlier, later)| {
        let (earlier, later) = (record(earlier), record(later));
        earlier.client == later.client && earlier.returned().is_some_and(|end| end > later.call)
    })
}
