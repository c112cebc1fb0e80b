//! Imports records that each hold a whole operation, as [`jsonl`](super::jsonl) describes them.

mod missing;
mod response;

use std::ops::ControlFlow;

use hashbrown::HashMap;
use rustc_hash::FxBuildHasher;

use super::accesses::{Accesses, is_transaction, name_access, read_transfer, stepped};
use super::builder::Builder;
use super::builder::clients::Client;
use super::builder::times::Moment;
use super::builder::unknown::{Step, Usage};
use super::edn::Form;
use super::error::{HistoryError, PackedPlace, Place};
use super::evidence::Sign;
use super::files::Files;
use super::options::ReadOptions;
use super::records::mapper::Adapter;
use super::records::naming::Function;
use super::records::problem::Problem;
use super::records::record::Record;
use super::records::role::{Dialect, Role};
use super::rules::Meaning;
use super::syntax::Syntax;
use super::text::form::word;
use crate::op::{ARGUMENTS_MAX, Op, OpInfo, Output};
use crate::operation::OperationId;
use crate::value::Atom;
use crate::{History, sort};
use missing::describe_missing;
use response::{is_answer, is_unset, refuse_answer};

pub(super) fn read(
    files: &mut Files<'_>,
    options: &ReadOptions,
    adapter: Option<&dyn Adapter>,
) -> Result<History, HistoryError> {
    let mut importer = Importer {
        builder: Builder::new(Dialect::Operations, options),
        places: Vec::new(),
        exact: Vec::new(),
        keyless: None,
        failed: Vec::new(),
        omitted: [None, None, None],
        is_given: [false; 3],
    };
    importer.builder.history.import.evidence.is_table = matches!(files.syntax(), Some(Syntax::Table(_)));
    let naming = importer.builder.naming;
    let notes = files.import(naming, adapter, &mut |record| {
        importer.import(record).map(ControlFlow::Continue)
    })?;
    importer.builder.history.import.notes.extend(notes);
    importer.builder.history.import.line_names = files.name_lines();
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
    /// The operations that a rule calls failed. They stay in the history until their times are settled.
    failed: Vec<OperationId>,
    /// For `return`, `output` and `ok`: the error for the first record that lacks it, and whether any has it.
    omitted: [Option<HistoryError>; 3],
    is_given: [bool; 3],
}

/// The fields that a driver may leave out where they are null, as long as other records show their names.
const RETURN: usize = 0;
const OUTPUT: usize = 1;
const OK: usize = 2;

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
            self.builder.times.refuse_unclear()?;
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
        let options = self.builder.options;
        // What is left out needs neither a client nor times.
        if !options.ignored_operations.is_empty()
            && record
                .given(Role::Op)
                .and_then(word)
                .is_some_and(|name| self.builder.naming.function(name) == Ok(Function::Ignored))
        {
            self.builder.history.import.other_requests += 1;
            return Ok(None);
        }
        let (Some(client), Some(name), Some(call)) = (
            record.given(Role::Client),
            record.given(Role::Op),
            record.given(Role::Call),
        ) else {
            return Err(describe_missing(record, options));
        };
        let lacks_answer = record.stated.lacks_answer();
        if record.field(Role::Return).is_none() && !lacks_answer {
            self.omit(RETURN, record, || describe_missing(record, options))?;
        }
        let client =
            Client::parse(client).ok_or_else(|| Problem::in_field(Role::Client, "a client is a number or a name"));
        let client = self.builder.clients.number(client?);
        let name = word(name).ok_or_else(|| Problem::in_field(Role::Op, "`op` is the name of an operation"))?;
        let function = match self.builder.naming.function(name) {
            Ok(Function::Drain | Function::Kafka(_)) => {
                return Err(Problem::unknown_operation(name, Dialect::Operations));
            }
            Ok(function) => function,
            Err(name) => return Err(Problem::unknown_operation(&name, Dialect::Operations)),
        };
        if function == Function::Ignored {
            self.builder.history.import.other_requests += 1;
            return Ok(None);
        }
        self.builder.history.import.evidence.has_puts |= name.eq_ignore_ascii_case("put");
        // An answer shows that an operation has returned, however late.
        let returned = record
            .given(Role::Return)
            .filter(|end| !Moment::is_never(end, call) || record.given(Role::Output).is_some_and(is_answer));
        self.is_given[RETURN] |= returned.is_some();
        let returned = returned.filter(|_| !lacks_answer);
        let id = OperationId::new(self.builder.history.len()).ok_or_else(|| Problem::whole("too many operations"))?;
        self.account(record, client, function, returned.is_some())?;
        if record.stated.has(Meaning::Failed) && !record.stated.has(Meaning::Unknown) {
            self.failed.push(id);
        }
        let mut op = self.read_request(record, function)?;
        if let (
            Function::Step(..0),
            Op::Add {
                value: Atom::Integer(1..),
                ..
            },
        ) = (function, op)
        {
            self.builder.sign(id, Sign::NegativeDecrement);
        }
        let mut output = match returned {
            Some(_) => Some(self.read_response(record, function.info(), id)?),
            None if lacks_answer => None,
            None => {
                refuse_answer(record, self.builder.options)?;
                None
            }
        };
        if let Op::Txn { value, .. } = &mut op {
            // As in events, the results may stand in the accesses, which the answer may repeat.
            let repeated = record.given(Role::Output).filter(|output| is_transaction(output));
            if let Some(accesses) = repeated.or(record.given(Role::Value).filter(|it| !is_canonical(it))) {
                let accesses = Accesses::read(&mut self.builder, None, accesses)?;
                *value = self.builder.intern_list(&accesses.asked)?;
                if let Some(Output::Value(results)) = &mut output
                    && accesses.has_results
                    && (repeated.is_some()
                        || !record
                            .given(Role::Output)
                            .is_some_and(|it| matches!(it, Form::Sequence(items) if !items.is_empty())))
                {
                    *results = self.builder.intern_list(&accesses.results)?;
                }
            }
            if self.lacks_results(record, *value, output) {
                self.omit(OUTPUT, record, || {
                    record.describe_missing(&[Role::Output], Dialect::Operations)
                })?;
                self.builder.sign(id, Sign::NoOutput);
                output = Some(Output::Done(false));
            }
        }

        let (times, place) = (&mut self.builder.times, record.place);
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
        self.builder.invoke(client, call, op)?;
        if let Some(output) = output {
            self.builder.complete(id, returned, output);
        }
        self.builder.keep_null_words(record, id)?;
        if record.flag(Role::Final)? == Some(true) {
            self.builder.history.import.final_reads.push(id);
        }
        Ok(None)
    }

    /// Notes that `record` lacks the field at `index` of `omitted`.
    fn omit(&mut self, index: usize, record: &Record<'_>, describe: impl Fn() -> Problem) -> Result<(), Problem> {
        let has_answer = index == RETURN && record.given(Role::Output).is_some_and(is_answer);
        if has_answer || !self.builder.options.weighs_readings {
            return Err(describe());
        }
        self.omitted[index].get_or_insert_with(|| self.builder.explain(describe(), record));
        Ok(())
    }

    /// Accounts for the fields without a role.
    #[inline]
    fn account(
        &mut self,
        record: &Record<'_>,
        client: u32,
        function: Function,
        has_result: bool,
    ) -> Result<(), Problem> {
        let info = function.info();
        let (has_field, has_key) = (record.field(Role::Key).is_some(), record.given(Role::Key).is_some());
        self.builder.unknown.has_key_field |= has_field;
        self.builder.unknown.has_keys |= has_key;
        if !has_field && info.name != "txn" {
            self.keyless.get_or_insert(record.place);
        } else if record.fields.others.is_empty() {
            return Ok(());
        }
        let mut usage = Usage::new(client, Step::Whole);
        usage.id = OperationId::new(self.builder.history.len());
        usage.is_step = matches!(function, Function::Step(_));
        let mut set = |role, matters: bool| usage.set(role, matters && record.given(role).is_none());
        set(Role::Key, info.name != "txn");
        set(Role::Return, true);
        for role in [Role::Value, Role::From, Role::To] {
            let name = Dialect::Operations.name(role);
            set(role, info.arguments.contains(&name) && info.name != "release");
        }
        let answers_in_value = info.arguments.is_empty() && record.given(Role::Value).is_some();
        // The readings judge what may be the total of an addition or the token of a lock.
        let is_optional = self.builder.options.weighs_readings
            && (info.name == "add" || record.given(Role::Ok).is_some() && info.answers_done);
        if has_result && !is_optional || !info.answers_value {
            set(
                Role::Output,
                info.answers_value && !answers_in_value && info.name != "append",
            );
        }

        for other in &record.fields.others {
            self.builder.count_passed(&other.name);
        }
        // The user has said why this record lacks an answer, so no other field stands for one.
        if record.stated.lacks_answer() || record.stated.answer(info).is_some() {
            usage.lack_nothing();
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
            let problem = problem.adding("; write null for no value");
            if role != Role::From {
                return problem;
            }
            problem
                .adding(", or give `--assume expected=omitted`")
                .offering("--assume expected=omitted")
        };
        let require = |role| record.field(role).ok_or_else(|| missing(role));
        let mut arguments = [Atom::Null; ARGUMENTS_MAX];
        let has_ends = record.given(Role::From).is_some() || record.given(Role::To).is_some();
        let unused: &[Role] = match (info.arguments, record.given(Role::Value)) {
            // A `value` may be the answer of an operation that takes none.
            ([], _) => &[Role::From, Role::To],
            (["value"], Some(value)) if info.name == "transfer" => {
                arguments[0] = match (record.given(Role::From), record.given(Role::To)) {
                    (Some(from), Some(to)) if matches!(value, Form::Integer(_)) => intern(
                        Role::Value,
                        &Form::Sequence(vec![from.clone(), to.clone(), value.clone()]),
                    )?,
                    _ => read_transfer(&mut self.builder, value).map_err(|problem| problem.at(Role::Value))?,
                };
                &[]
            }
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
                if record.field(Role::Value) == record.field(Role::To) {
                    &[]
                } else {
                    &[Role::Value]
                }
            }
        };
        match unused
            .iter()
            .find(|&&role| record.field(role).is_some_and(|form| !is_unset(form)) && !self.may_ignore(record, role))
        {
            Some(&role) => Err(describe_unexpected(role, info)),
            None => Ok(Op::of(function.row(), key, arguments)),
        }
    }

    /// Returns whether `record` may have a `role` that its operation does not take: all is said, or the user has given
    /// one field two roles.
    fn may_ignore(&self, record: &Record<'_>, role: Role) -> bool {
        let options = self.builder.options;
        let is_named = options.find_field(Dialect::Operations.name(role)).is_some();
        options.is_complete
            || is_named
                && [Role::Value, Role::Output]
                    .iter()
                    .any(|&other| other != role && record.field(other) == record.field(role))
    }

    fn finish(mut self) -> Result<History, HistoryError> {
        if self.builder.history.is_empty() {
            return Err(HistoryError::Empty);
        }
        if let Some(error) = self
            .omitted
            .into_iter()
            .zip(self.is_given)
            .find_map(|(error, is_given)| error.filter(|_| !is_given))
        {
            return Err(error);
        }
        self.builder.settle_unknown()?;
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
                other: history
                    .import
                    .line_names
                    .name(Place::from(self.places[earlier.index()]).line),
            });
        }
        let places = self.places.iter().map(|&place| Place::from(place));
        history.import.evidence.lines = places.clone().map(|place| place.line as u32).collect();
        leave_out_failed(history, &self.failed);
        self.builder
            .finish(&|line| places.clone().find(|place| place.line == line))
    }
}

fn leave_out_failed(history: &mut History, failed: &[OperationId]) {
    if failed.is_empty() {
        return;
    }
    let mut keep = vec![true; history.len()];
    for &id in failed {
        keep[id.index()] = false;
        history.import.failed.push(history.operation(id));
    }
    history.retain_operations(&keep);
}

/// Returns whether a transaction is written as a history holds it, or else so that only a model can judge it.
fn is_canonical(accesses: &Form<'_>) -> bool {
    let Form::Sequence(accesses) = accesses else {
        return true;
    };
    accesses.iter().all(|access| match access {
        Form::Sequence(parts) => match parts.first().and_then(word) {
            Some("r") => parts.len() != 3,
            Some("w" | "append") | None => true,
            Some(name) => name_access(name).is_none(),
        },
        _ => !matches!(access, Form::Map(_)),
    })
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

/// Finds two operations of one client of which the second is called while the first is in flight. Notes on the way
/// whether any may touch.
pub(super) fn find_overlap(history: &mut History) -> Option<(OperationId, OperationId)> {
    // Usually each client's operations are in order, and nothing needs sorting.
    let mut free_from: HashMap<u32, u64, FxBuildHasher> = HashMap::default();
    let mut has_ties = false;
    let is_in_order = history.records.iter().all(|record| {
        let before = free_from.insert(record.client, record.returned().unwrap_or(record.call));
        has_ties |= before == Some(record.call);
        before.is_none_or(|before| before <= record.call)
    });
    history.import.evidence.may_have_ties = has_ties || !is_in_order;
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
