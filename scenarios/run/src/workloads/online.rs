//! Checks linearizability during a run, so that the run stops at the first impossible reply.
//!
//! Nodes report the index at which each command took effect. While that order explains every reply, checking costs a
//! step or two per operation. Otherwise the run falls back to the full check. If that finds a different valid order,
//! online checking continues without the log order, as long as it needs few configurations. Anything undecided is
//! checked at the end of the run.

use super::boxed_model::BoxedModel;
use super::client::Client;
use super::history::{CheckerOp, bank, is_query, output, owned_value};
use crate::operation::record::OperationRecord;
use checker::history::{History, Op, Output, Value};
use checker::internal::linearizability::InOrder;
use checker::internal::models::{EventLog, Orders, Transactions};
use checker::internal::sort;
use checker::linearizability::{CallId, OnlineCheck, OnlineVerdict, Steps};
use checker::models::{AppendList, Collection, Counter, KeyValue, Lock, Model, Set};
use checker::properties::Observation;
use squall_scenario::scenario;

/// The maximum number of configurations kept per key when checking without the log order. A configuration is a state
/// that the key may be in, together with the pending operations that have led to it.
const CONFIGURATIONS_MAX: usize = 256;

/// The online linearizability check of one run.
pub struct Online {
    checker: Box<dyn IncrementalCheck>,
    clients: Vec<ClientTracker>,
    /// Index of the entry that was applied last.
    last_applied: u64,
    is_broken: bool,
}

/// The check's state for one client. The client's number is also its session ID.
#[derive(Clone, Debug, Default)]
struct ClientTracker {
    /// The client's operations. Sequence numbers count from 1, so number `n` is at position `n - 1`.
    operations: Vec<TrackedOperation>,
    /// The number of operations that have ended.
    ended: usize,
}

#[derive(Clone, Debug)]
struct TrackedOperation {
    /// The operation's index in the history.
    id: usize,
    has_taken_effect: bool,
}

/// A strategy for checking a history incrementally. Operations are identified by their index in the history.
trait IncrementalCheck {
    fn invoke(&mut self, client: u32, time: u64, op: Op<Value<'_>>) -> usize;
    /// Records that an operation has taken effect at the log index `index`. Returns `false` if that cannot be
    /// explained.
    fn take_effect(&mut self, operation: usize, index: u64) -> bool;
    /// Records a reply, and returns `false` if it cannot be explained. For a query, `asked_at` is the last log index
    /// that the answering node had applied.
    fn complete(&mut self, operation: usize, time: u64, output: Output<Value<'_>>, asked_at: Option<u64>) -> bool;
    /// Records that an operation will never get a reply.
    fn lose(&mut self, operation: usize);
    /// Returns a check of the same history that ignores the log order, or `None` if this one already does.
    fn without_order(&self) -> Option<Box<dyn IncrementalCheck>>;
}

impl<M: Steps + Clone + 'static> IncrementalCheck for InOrder<M> {
    fn invoke(&mut self, client: u32, time: u64, op: Op<Value<'_>>) -> usize {
        InOrder::invoke(self, client, time, op).index()
    }

    fn take_effect(&mut self, operation: usize, index: u64) -> bool {
        let id = self.history().id(operation).expect("it was called");
        InOrder::take_effect(self, id, index).is_ok()
    }

    fn complete(&mut self, operation: usize, time: u64, output: Output<Value<'_>>, asked_at: Option<u64>) -> bool {
        let id = self.history().id(operation).expect("it was called");
        InOrder::complete(self, id, time, output, asked_at).is_ok()
    }

    fn lose(&mut self, operation: usize) {
        let id = self.history().id(operation).expect("it was called");
        InOrder::lose(self, id);
    }

    fn without_order(&self) -> Option<Box<dyn IncrementalCheck>> {
        Some(Box::new(WithoutOrder::new(self.model().clone(), self.history())))
    }
}

/// Checks a history by tracking all possible configurations.
struct WithoutOrder<M: Steps> {
    check: OnlineCheck<M>,
    calls: Vec<CallId>,
}

impl<M: Steps> WithoutOrder<M> {
    /// Creates the check and replays `history` into it.
    fn new(model: M, history: &History) -> Self {
        let mut checker = Self {
            check: OnlineCheck::with_configurations(model, CONFIGURATIONS_MAX),
            calls: Vec::new(),
        };
        // An event is `(time, is_return, id)`. Sorting puts calls before returns of the same time, so such operations
        // count as concurrent.
        let mut events = Vec::new();
        for id in history.ids() {
            let operation = history.operation(id);
            events.push((operation.call, false, id));
            events.extend(operation.returned.map(|returned| (returned, true, id)));
        }
        sort::ascending(&mut events);
        // A history stores each value once, and its operations hold atoms, which are handles to those values.
        for (time, is_return, id) in events {
            let operation = history.operation(id);
            if is_return {
                let output = operation.output.expect("what returned was answered");
                checker
                    .check
                    .complete(checker.calls[id.index()], time, output.map(|atom| history.value(atom)));
            } else {
                let op = operation.op.map(|atom| history.value(atom));
                checker.invoke(operation.client, time, op);
            }
        }
        checker
    }
}

impl<M: Steps> IncrementalCheck for WithoutOrder<M> {
    fn invoke(&mut self, client: u32, time: u64, op: Op<Value<'_>>) -> usize {
        self.calls.push(self.check.invoke(client, time, op));
        self.calls.len() - 1
    }

    fn take_effect(&mut self, _: usize, _: u64) -> bool {
        true
    }

    fn complete(&mut self, operation: usize, time: u64, output: Output<Value<'_>>, _: Option<u64>) -> bool {
        self.check.complete(self.calls[operation], time, output);
        // At the instant of a response, only the client that received it can invoke an operation.
        self.check.settle(time + 1) == OnlineVerdict::Possible
    }

    fn lose(&mut self, operation: usize) {
        self.check.lose(self.calls[operation]);
    }

    fn without_order(&self) -> Option<Box<dyn IncrementalCheck>> {
        None
    }
}

/// Returns a check that follows the log order. The model is boxed so that the check is compiled once for all models.
fn check_in_log_order(model: impl Model + 'static) -> Box<dyn IncrementalCheck> {
    Box::new(InOrder::new(BoxedModel::new(model)))
}

impl Online {
    /// Creates a check for `clients` clients with an empty history.
    pub fn new(model: scenario::Model, clients: u16) -> Self {
        let checker: Box<dyn IncrementalCheck> = match model {
            // Most runs have this model, so it alone is spared the cost of boxing.
            scenario::Model::Kv | scenario::Model::Register => Box::new(InOrder::new(KeyValue)),
            scenario::Model::Counter => check_in_log_order(Counter),
            scenario::Model::Set => check_in_log_order(Set),
            scenario::Model::Queue => check_in_log_order(Collection::Queue),
            scenario::Model::Stack => check_in_log_order(Collection::Stack),
            scenario::Model::PriorityQueue => check_in_log_order(Collection::PriorityQueue),
            scenario::Model::AppendList => check_in_log_order(AppendList),
            scenario::Model::EventLog => check_in_log_order(EventLog),
            scenario::Model::Transactions => check_in_log_order(Transactions::default()),
            scenario::Model::Bank => check_in_log_order(bank()),
            scenario::Model::Lock => check_in_log_order(Lock),
            scenario::Model::Orders => check_in_log_order(Orders::default()),
            _ => unreachable!("the model `{}` has no specification", model.name()),
        };
        Self {
            checker,
            clients: vec![ClientTracker::default(); clients.into()],
            last_applied: 0,
            is_broken: false,
        }
    }

    /// Learns the log index of a command from two observations that a node makes in a row: that it has applied an
    /// entry, and that the command in it has taken effect. A duplicate of a command has `effect: false`.
    #[inline]
    pub fn observe(&mut self, observation: &Observation<'_>) {
        match *observation {
            Observation::Applied { entry, .. } => self.last_applied = entry.index,
            Observation::SessionApplied {
                session,
                sequence,
                effect: true,
                ..
            } => {
                // Every node reports the command, and only the first report counts.
                if let Some(tracker) = self.clients.get_mut(session as usize)
                    && let Some(position) = (sequence as usize).checked_sub(1)
                    && let Some(operation) = tracker.operations.get_mut(position)
                    && !operation.has_taken_effect
                {
                    operation.has_taken_effect = true;
                    self.is_broken |= !self.checker.take_effect(operation.id, self.last_applied);
                }
            }
            _ => {}
        }
    }

    /// Feeds the check with what `client`, whose ID is `number`, has done since the previous call: first the operations
    /// that have ended, and then the one that it has begun. Call this after each step of the client.
    pub fn look(&mut self, number: u16, client: &Client) {
        let Some(tracker) = self.clients.get_mut(usize::from(number)) else {
            return;
        };
        for recorded in &client.recorded()[tracker.ended..] {
            let (_, sequence) = recorded.command;
            let id = tracker
                .operations
                .get(sequence as usize - 1)
                .expect("a client is looked at after each of its steps")
                .id;
            match &recorded.returned {
                Some((time, reply)) => {
                    let value = owned_value(reply);
                    // A query may bypass the log, so it is placed by how far the answering node had applied it.
                    let asked_at = recorded.applied.filter(|_| is_query(&recorded.operation));
                    let output = output(reply, &value);
                    self.is_broken |= !self.checker.complete(id, time.0, output, asked_at);
                }
                // The client has given up, and the outcome stays unknown.
                None => self.checker.lose(id),
            }
            tracker.ended += 1;
        }
        let has_new_operation = client.invoked() as usize > tracker.operations.len();
        if has_new_operation
            && let Some(OperationRecord {
                process,
                call,
                operation,
                ..
            }) = client.in_flight()
        {
            let asked = CheckerOp::of(&operation);
            let id = self.checker.invoke(process, call.0, asked.op());
            tracker.operations.push(TrackedOperation {
                id,
                has_taken_effect: false,
            });
        }
    }

    /// Returns whether the current strategy has failed to explain a reply.
    pub fn is_broken(&self) -> bool {
        self.is_broken
    }

    /// Continues without the log order, after the full check found a different valid order. Returns `None` if the log
    /// order was already dropped.
    pub fn without_order(self) -> Option<Self> {
        Some(Self {
            checker: self.checker.without_order()?,
            is_broken: false,
            ..self
        })
    }
}
