//! Builds a history from the clients' records and checks it against the scenario's model.

use super::offsets::{self, Place};
use crate::operation::objects::{
    ACCOUNTS, BankCall, Call, CallResult, CounterCall, Datum, ListCall, LockCall, LogCall, OPENING_BALANCE, OrderCall,
    OrderState, PriorityQueueCall, QueueCall, RegistersCall, RegistersStep, SetCall, StackCall,
};
use crate::operation::record::OperationRecord;
use crate::operation::{Key, Operation, Reply};
use checker::history::{Clock, History, Op, OperationId, Output, OwnedValue, Value};
use checker::internal::linearizability::{Guide, Precompiled, check_guided};
use checker::internal::models::{EventLog, Orders, Transactions};
use checker::internal::sort;
use checker::linearizability::{Options, Report};
use checker::models::{AppendList, Bank, Collection, Counter, KeyValue, Lock, ModelMismatch, Set};
use checker::properties::Observation;
use squall_scenario::scenario::Model;
use std::borrow::Cow;
use std::sync::LazyLock;

/// The log index at which each command took effect, as reported by the nodes. Other checks detect nodes that disagree.
#[derive(Clone, Debug, Default)]
pub struct EffectIndexes {
    /// By session and sequence number; 0 for a command that has not taken effect.
    indexes: Vec<Vec<u64>>,
    /// Index of the entry that was applied last.
    last_applied: u64,
}

impl EffectIndexes {
    /// Learns the log index of a command from two observations that a node makes in a row: that it has applied an
    /// entry, and that the command in it has taken effect. A duplicate of a command has `effect: false`.
    #[inline(always)]
    pub fn observe(&mut self, observation: &Observation<'_>) {
        match *observation {
            Observation::Applied { entry, .. } => self.last_applied = entry.index,
            Observation::SessionApplied {
                session,
                sequence,
                effect: true,
                ..
            } => self.note_effect(session as usize, sequence as usize),
            _ => {}
        }
    }

    fn note_effect(&mut self, session: usize, sequence: usize) {
        if self.indexes.len() <= session {
            self.indexes.resize(session + 1, Vec::new());
        }
        let indexes = &mut self.indexes[session];
        if indexes.len() <= sequence {
            indexes.resize(sequence + 1, 0);
        }
        // Every node reports the command. Only the first report counts, and until then the index is 0.
        if indexes[sequence] == 0 {
            indexes[sequence] = self.last_applied;
        }
    }

    /// Returns the index at which an operation changed the state, if it is known to have.
    pub(crate) fn find_update(&self, record: &OperationRecord) -> Option<u64> {
        self.index(record).filter(|_| !is_query(&record.operation))
    }

    /// Returns where an operation stands in the order of the log, if that is known.
    fn find_place(&self, record: &OperationRecord) -> Option<Place> {
        match record.applied {
            // A query may bypass the log. It follows the last entry that the answering node had applied.
            Some(applied) if is_query(&record.operation) => Some(Place::query_after(applied)),
            _ => self.index(record).map(Place::entry),
        }
    }

    /// Returns the log index at which an operation took effect, if a node has reported one.
    pub(crate) fn index(&self, record: &OperationRecord) -> Option<u64> {
        let (session, sequence) = record.command;
        let index = *self.indexes.get(session as usize)?.get(sequence as usize)?;
        (index > 0).then_some(index)
    }
}

/// The client history, with the order that the log suggests for it.
#[derive(Clone, Debug)]
pub struct ClientHistory {
    /// The invocations and responses of all clients.
    pub history: History,
    /// The candidate linearization: commands in log order, and each query after the last command that it observed.
    pub order: Vec<OperationId>,
    /// The event numbers of each operation's invocation and return.
    pub events: Vec<(u64, Option<u64>)>,
}

impl ClientHistory {
    /// Returns the event number of an operation's invocation.
    pub fn call(&self, id: OperationId) -> u64 {
        self.events[id.index()].0
    }

    /// Returns the event number of an operation's return, if it has ended.
    pub fn end(&self, id: OperationId) -> Option<u64> {
        self.events[id.index()].1
    }
}

/// Builds a history from recorded operations, which may be in any order, and suggests a linearization for the checker
/// to try first. Operations that were refused must have had no effect, so they are left out.
pub fn history(mut recorded: Vec<&OperationRecord>, effects: &EffectIndexes, clients: u16) -> ClientHistory {
    recorded.retain(|operation| !operation.is_refused());
    sort::by_key(&mut recorded, |operation| {
        (operation.call.0, u64::from(operation.process))
    });
    let mut history = History::new();
    let text_bytes = recorded.iter().map(|record| count_new_bytes(&record.operation)).sum();
    history.reserve(recorded.len(), text_bytes);
    history.set_clock(Clock::Nanoseconds);
    history.set_simulated_clients(clients);
    let mut placed = Vec::with_capacity(recorded.len());
    // If the nodes have reported no log indexes and the clients use an event log, the offsets in its answers still
    // suggest an order.
    let places_by_offset = effects.indexes.is_empty().then(|| offsets::find_places(&recorded));
    for (number, record) in recorded.iter().enumerate() {
        let asked = CheckerOp::of(&record.operation);
        let id = history.invoke_inlined(record.client(), record.call.0, asked.op());
        if let Some((time, reply)) = &record.returned {
            history.complete_inlined(id, time.0, output(reply, &owned_value(reply)));
        }
        let place_by_offset = places_by_offset.as_ref().and_then(|places| places[number]);
        // An operation without a known place is in the history, but not in the suggested order.
        if let Some(place) = place_by_offset.or(effects.find_place(record)) {
            placed.push((place, id));
        }
    }
    // The sort is stable, so operations of one place stay in the order of their IDs.
    sort::by_key(&mut placed, |(place, _)| place.to_key());
    let order = placed.into_iter().map(|(_, id)| id).collect();
    let events = recorded.iter().map(|operation| (operation.event, operation.end));
    ClientHistory {
        history,
        order,
        events: events.collect(),
    }
}

/// Returns the length of the text that an operation writes.
pub(super) fn count_new_bytes(operation: &Operation) -> usize {
    match operation {
        Operation::Write { value, .. } | Operation::Append { value, .. } | Operation::Cas { to: value, .. } => {
            value.len()
        }
        Operation::Own(command) => command.name.len() + command.json.len(),
        _ => 0,
    }
}

/// Returns the length of the text in a reply.
pub(super) fn count_read_bytes(reply: &Reply) -> usize {
    match reply {
        Reply::Value { value } => value.len(),
        _ => 0,
    }
}

/// Returns whether an operation changes nothing.
pub(super) fn is_query(operation: &Operation) -> bool {
    match operation {
        Operation::Read { .. } => true,
        Operation::Call { call, .. } => call.is_query(),
        _ => false,
    }
}

/// Checks a history against the specification of `model`.
///
/// # Errors
/// Returns an error if an operation does not fit the model. The scripts never generate such operations.
pub fn judge(model: Model, seen: &ClientHistory, options: &Options) -> Result<Report, ModelMismatch> {
    let history = &seen.history;
    let guide = Guide {
        order: Some(&seen.order),
        ..Guide::default()
    };
    match model {
        // Most systems have these, so only this check is compiled here, where a user's profile optimises it.
        Model::Kv | Model::Register => check_guided(history, &KeyValue, options, guide),
        Model::Counter => Counter.check(history, options, guide),
        Model::Set => Set.check(history, options, guide),
        Model::Queue => Collection::Queue.check(history, options, guide),
        Model::Stack => Collection::Stack.check(history, options, guide),
        Model::PriorityQueue => Collection::PriorityQueue.check(history, options, guide),
        Model::AppendList => AppendList.check(history, options, guide),
        Model::EventLog => EventLog.check(history, options, guide),
        Model::Transactions => Transactions::default().check(history, options, guide),
        Model::Bank => bank().check(history, options, guide),
        Model::Lock => Lock.check(history, options, guide),
        Model::Orders => Orders::default().check(history, options, guide),
        _ => unreachable!("the model `{}` has no specification", model.name()),
    }
}

/// Returns the bank specification, with the same opening balances as the service.
pub(super) fn bank() -> Bank {
    let accounts = OwnedValue::List(
        (0..ACCOUNTS)
            .map(|account| OwnedValue::List(vec![OwnedValue::Integer(account), OwnedValue::Integer(OPENING_BALANCE)]))
            .collect(),
    );
    Bank::new(&accounts).expect("a list of accounts, each once")
}

/// An operation, plus the owned data that its checker representation borrows.
pub(super) struct CheckerOp<'a> {
    operation: &'a Operation,
    key: Cow<'static, str>,
    argument: OwnedValue,
}

impl<'a> CheckerOp<'a> {
    pub(super) fn of(operation: &'a Operation) -> Self {
        let (key, argument) = match operation {
            Operation::Call { key, call } => (*key, argument(call)),
            // `op` borrows the strings of these from the operation itself.
            Operation::Read { key }
            | Operation::Write { key, .. }
            | Operation::Cas { key, .. }
            | Operation::Append { key, .. } => (*key, OwnedValue::Null),
            _ => unreachable!("operator commands are not part of the clients' history"),
        };
        Self {
            operation,
            key: name(key),
            argument,
        }
    }

    pub(super) fn op(&self) -> Op<Value<'_>> {
        let key = &*self.key;
        match self.operation {
            Operation::Write { value, .. } => Op::write(key, &**value),
            Operation::Cas { from, to, .. } => Op::cas(key, &**from, &**to),
            Operation::Append { value, .. } => Op::append(key, &**value),
            Operation::Call { call, .. } => op(key, call, self.argument.as_value()),
            _ => Op::read(key),
        }
    }
}

/// Returns a key's name, such as `k3`. Every operation needs one, so the first 256 are formatted only once.
fn name(key: Key) -> Cow<'static, str> {
    fn spelled(key: Key) -> String {
        format!("k{key}")
    }
    static COMMON: LazyLock<Vec<String>> = LazyLock::new(|| (0..256).map(spelled).collect());
    COMMON
        .get(usize::from(key))
        .map_or_else(|| spelled(key).into(), Cow::from)
}

/// Returns a call's arguments as one value: an integer, a list, or null if there are none. The two states of an order's
/// transition are left to `op`, which passes them separately.
fn argument(call: &Call) -> OwnedValue {
    let integers = |items: &[i64]| OwnedValue::List(items.iter().copied().map(OwnedValue::Integer).collect());
    match *call {
        Call::Counter(CounterCall::Add(value))
        | Call::Set(SetCall::Add(value) | SetCall::Remove(value) | SetCall::Contains(value))
        | Call::Queue(QueueCall::Enqueue(value))
        | Call::Stack(StackCall::Push(value))
        | Call::PriorityQueue(PriorityQueueCall::Insert(value))
        | Call::List(ListCall::Append(value))
        | Call::Log(LogCall::Append(value) | LogCall::Fetch(value))
        | Call::Lock(LockCall::Release(value) | LockCall::Guard(value))
        | Call::Bank(BankCall::Confirm(value) | BankCall::Cancel(value)) => OwnedValue::Integer(value),
        Call::Bank(BankCall::Transfer { from, to, amount }) => integers(&[from, to, amount]),
        Call::Bank(BankCall::Reserve { saga, from, to, amount }) => integers(&[saga, from, to, amount]),
        Call::Registers(RegistersCall::Txn(ref steps)) => OwnedValue::List(steps.iter().map(step).collect()),
        _ => OwnedValue::Null,
    }
}

/// Translates a step of a transaction into the checker's `["r", register]` or `["w", register, value]`.
fn step(step: &RegistersStep) -> OwnedValue {
    let text = |text: &str| OwnedValue::Text(text.to_owned());
    OwnedValue::List(match step {
        RegistersStep::Read(register) => vec![text("r"), OwnedValue::Integer(*register)],
        RegistersStep::Write(register, value) => {
            vec![text("w"), OwnedValue::Integer(*register), OwnedValue::Integer(*value)]
        }
    })
}

/// Translates a call into the checker's operation. `argument` is what [`argument`] returned for it.
fn op<'a>(key: &'a str, call: &'a Call, argument: Value<'a>) -> Op<Value<'a>> {
    let state = |state: &OrderState| state.name().map_or(Value::Null, Value::Text);
    match call {
        Call::Counter(CounterCall::Read)
        | Call::Set(SetCall::Read)
        | Call::List(ListCall::Read)
        | Call::Bank(BankCall::Read)
        | Call::Order(OrderCall::Read) => Op::read(key),
        Call::Counter(CounterCall::Add(_)) | Call::Set(SetCall::Add(_)) => Op::add(key, argument),
        Call::Set(SetCall::Remove(_)) => Op::remove(key, argument),
        Call::Set(SetCall::Contains(_)) => Op::contains(key, argument),
        Call::Queue(QueueCall::Enqueue(_)) => Op::enqueue(key, argument),
        Call::Queue(QueueCall::Dequeue) => Op::dequeue(key),
        Call::Stack(StackCall::Push(_)) => Op::push(key, argument),
        Call::Stack(StackCall::Pop) => Op::pop(key),
        Call::PriorityQueue(PriorityQueueCall::Insert(_)) => Op::insert(key, argument),
        Call::PriorityQueue(PriorityQueueCall::PopMin) => Op::pop_min(key),
        Call::List(ListCall::Append(_)) | Call::Log(LogCall::Append(_)) => Op::append(key, argument),
        Call::Log(LogCall::Fetch(_)) => Op::fetch(key, argument),
        Call::Registers(RegistersCall::Txn(_)) => Op::txn(key, argument),
        Call::Bank(BankCall::Transfer { .. }) => Op::transfer(key, argument),
        Call::Bank(BankCall::Reserve { .. }) => Op::reserve(key, argument),
        Call::Bank(BankCall::Confirm(_)) => Op::confirm(key, argument),
        Call::Bank(BankCall::Cancel(_)) => Op::cancel(key, argument),
        Call::Lock(LockCall::Acquire) => Op::acquire(key),
        Call::Lock(LockCall::Release(_)) => Op::release(key, argument),
        Call::Lock(LockCall::Guard(_)) => Op::guard(key, argument),
        Call::Order(OrderCall::Transition(from, to)) => Op::transition(key, state(from), state(to)),
    }
}

fn owned(datum: &Datum) -> OwnedValue {
    match datum {
        Datum::Nothing => OwnedValue::Null,
        Datum::Number(number) => OwnedValue::Integer(*number),
        Datum::Name(name) => OwnedValue::Text(name.clone()),
        Datum::List(items) => OwnedValue::List(items.iter().map(owned).collect()),
    }
}

/// Returns a reply's payload, for [`output`] to borrow.
pub(super) fn owned_value(reply: &Reply) -> OwnedValue {
    match reply {
        Reply::Answer {
            answer: CallResult::Value(datum),
        } => owned(datum),
        _ => OwnedValue::Null,
    }
}

/// Translates a reply into the checker's output, which borrows `value` if the reply has one.
pub(super) fn output<'a>(reply: &'a Reply, value: &'a OwnedValue) -> Output<Value<'a>> {
    match reply {
        Reply::Value { value } => Output::value(&**value),
        Reply::Done => Output::Ok,
        Reply::Swapped { swapped } => Output::Done(*swapped),
        Reply::Answer { answer } => match answer {
            CallResult::Ok => Output::Ok,
            CallResult::Done(done) => Output::Done(*done),
            CallResult::Value(_) => Output::Value(value.as_value()),
        },
        Reply::NotLeader { .. } | Reply::Unknown | Reply::Refused | Reply::Expired => {
            unreachable!("these replies never complete an operation")
        }
    }
}
