//! Online checking: calls and returns are fed in one by one, and the first unexplainable return is reported
//! immediately.
//!
//! Decided operations are discarded. For each key, the checker keeps every possible *configuration*: a state, the
//! in-flight operations that have already taken effect (each with the state that it saw, for checking its response),
//! and the operations of unknown outcome that were used. If a returning operation is not yet placed in a configuration,
//! it is placed then, after any choice of other in-flight operations (just-in-time linearization: Lowe 2017, section
//! 5). If no configuration survives, the history is impossible. Memory depends on the number of operations that are in
//! flight or of unknown outcome, not on the total; distinct strings and lists are retained, but integers are not.
//!
//! The checker stores no history and gives no explanation; to get one, keep the history and call
//! `check`. `InOrder` is cheaper if the order of effects is known.

pub mod in_order;
mod per_key;

use crate::history::{Atom, History, Op, Operation, Output, Value};
use crate::models::Model;
use per_key::PerKey;

/// What the online checks need of a model. Every [`Model`] has it, so implement that.
// The engine implements it for one type that stands for many models, and so compiles these checks only twice.
pub trait Steps {
    /// See [`Model::State`].
    type Reached: Clone + Eq;

    /// See [`Model::initial`].
    fn begin(&self) -> Self::Reached;

    /// See [`Model::apply`].
    fn step(&self, state: &mut Self::Reached, history: &History, operation: &Operation) -> bool;
}

impl<M: Model> Steps for M {
    type Reached = M::State;

    fn begin(&self) -> M::State {
        self.initial()
    }

    fn step(&self, state: &mut M::State, history: &History, operation: &Operation) -> bool {
        self.apply(state, history, operation)
    }
}

/// Identifies an in-flight operation of an [`OnlineCheck`]. An ID is reused once its operation has returned.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct CallId(u32);

/// The verdict on the history so far.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OnlineVerdict {
    /// Everything so far can be explained.
    Possible,
    /// Nothing explains the return of `call`.
    Impossible {
        /// The ID that the operation had while in flight.
        call: CallId,
        /// The number of calls and returns up to that return, including simultaneous ones.
        event: usize,
    },
    /// A key had too many configurations, or a return took too many steps. That key is no longer checked.
    GaveUp,
}

/// An operation in flight, or of unknown outcome.
#[derive(Clone, Copy, Debug)]
struct Open {
    operation: Operation,
    /// Whether it will never return.
    is_lost: bool,
}

/// One possible state of a key.
#[derive(Clone, Debug, PartialEq, Eq)]
struct OnlineConfig<S> {
    state: S,
    /// The in-flight operations that have taken effect, sorted by ID, with the states that they saw.
    placed: Vec<(CallId, S)>,
    /// The operations of unknown outcome that have taken effect, sorted by ID.
    used: Vec<CallId>,
}

impl<S: Eq> OnlineConfig<S> {
    /// Returns whether `self` can reach every state that `other` can. States may be long, so compare sketches first.
    fn dominates(&self, other: &Self) -> bool {
        self.state == other.state
            && self.placed == other.placed
            && self.used.iter().all(|call| other.used.binary_search(call).is_ok())
    }

    fn sketch(&self) -> Sketch {
        let add = |bits: u64, call: CallId| bits | 1 << (call.0 % u64::BITS);
        Sketch {
            placed: self.placed.iter().map(|(call, _)| *call).fold(0, add),
            used: self.used.iter().copied().fold(0, add),
        }
    }
}

/// The operations of a configuration as bits, which rule out most pairs of configurations at once.
#[derive(Clone, Copy)]
struct Sketch {
    placed: u64,
    used: u64,
}

impl Sketch {
    fn may_dominate(self, other: Self) -> bool {
        self.placed == other.placed && self.used & !other.used == 0
    }
}

/// The configurations and open operations of one key.
#[derive(Clone, Debug)]
struct Object<S> {
    /// Empty once the checker has given up on the key.
    configurations: Vec<OnlineConfig<S>>,
    open: Vec<CallId>,
}

/// Checks a history against a [`Model`] while it is being recorded.
///
/// ```
/// use checker::history::{Op, Output};
/// use checker::linearizability::{OnlineCheck, OnlineVerdict};
/// use checker::models::KeyValue;
///
/// let mut check = OnlineCheck::new(KeyValue);
/// let write = check.invoke(1, 10, Op::write("x", "a"));
/// check.complete(write, 20, Output::Ok);
/// let read = check.invoke(2, 30, Op::read("x"));
/// check.complete(read, 40, Output::value(""));
/// assert!(matches!(check.settle(50), OnlineVerdict::Impossible { call, event: 4 } if call == read));
/// ```
#[derive(Clone, Debug)]
pub struct OnlineCheck<M: Steps> {
    model: M,
    configurations_max: usize,
    /// Holds only interned values, no operations.
    values: History,
    calls: Vec<Option<Open>>,
    vacant: Vec<CallId>,
    objects: PerKey<Object<M::Reached>>,
    /// Returns at the current time. They are deferred because calls at the same time are concurrent with them.
    returning: Vec<(CallId, Output<Atom>)>,
    now: u64,
    events: usize,
    verdict: OnlineVerdict,
}

impl<M: Steps> OnlineCheck<M> {
    /// Creates a checker that keeps at most 1,024 configurations per key.
    pub fn new(model: M) -> Self {
        Self::with_configurations(model, 1 << 10)
    }

    /// Creates a checker that keeps at most `configurations_max` configurations per key and takes at most 64 times as
    /// many steps per return.
    pub fn with_configurations(model: M, configurations_max: usize) -> Self {
        OnlineCheck {
            model,
            configurations_max,
            values: History::new(),
            calls: Vec::new(),
            vacant: Vec::new(),
            objects: PerKey::new(),
            returning: Vec::new(),
            now: 0,
            events: 0,
            verdict: OnlineVerdict::Possible,
        }
    }

    /// Records an invocation at `time`, which must not precede any earlier event. The operation must fit the model.
    ///
    /// # Panics
    ///
    /// Panics if the distinct strings exceed 4 GiB.
    pub fn invoke(&mut self, client: u32, time: u64, op: Op<Value<'_>>) -> CallId {
        self.settle(time);
        self.events += 1;
        let op = self.values.intern_op(op).expect("at most 4 GiB of distinct text");
        let open = Open {
            operation: Operation {
                client,
                call: time,
                returned: None,
                op,
                output: None,
            },
            is_lost: false,
        };
        let call = match self.vacant.pop() {
            Some(call) => call,
            None => {
                self.calls.push(None);
                CallId(u32::try_from(self.calls.len() - 1).expect("fewer than 2^32 operations in flight"))
            }
        };
        self.calls[call.0 as usize] = Some(open);
        let initial = || Object {
            configurations: vec![OnlineConfig {
                state: self.model.begin(),
                placed: Vec::new(),
                used: Vec::new(),
            }],
            open: Vec::new(),
        };
        self.objects.get_or_add(op.key(), initial).open.push(call);
        call
    }

    /// Records the return of the in-flight `call` at `time`. It is checked as soon as a later time is reported.
    ///
    /// # Panics
    ///
    /// Panics if the distinct strings exceed 4 GiB.
    pub fn complete(&mut self, call: CallId, time: u64, output: Output<Value<'_>>) -> OnlineVerdict {
        self.settle(time);
        self.events += 1;
        let output = self
            .values
            .intern_output(output)
            .expect("at most 4 GiB of distinct text");
        self.returning.push((call, output));
        self.verdict
    }

    /// Records that `call` will never return. It may take effect at any time, or never.
    pub fn lose(&mut self, call: CallId) {
        let open = self.calls[call.0 as usize].as_mut().expect("what is lost is in flight");
        open.is_lost = true;
        let object = self.objects.get_mut(open.operation.op.key());
        for configuration in &mut object.configurations {
            if let Some(place) = configuration.placed.iter().position(|&(placed, _)| placed == call) {
                configuration.placed.remove(place);
                let place = configuration.used.partition_point(|&used| used < call);
                configuration.used.insert(place, call);
            }
        }
        self.forget_used(call);
    }

    /// Checks all returns before `time`. Once the history is impossible, the verdict is final.
    pub fn settle(&mut self, time: u64) -> OnlineVerdict {
        if time > self.now {
            for (call, output) in std::mem::take(&mut self.returning) {
                if !matches!(self.verdict, OnlineVerdict::Impossible { .. }) {
                    self.judge(call, output);
                }
            }
            self.now = time;
        }
        self.verdict
    }

    /// Returns the number of configurations across all keys.
    pub fn configurations(&self) -> usize {
        self.objects
            .values()
            .iter()
            .map(|object| object.configurations.len())
            .sum()
    }

    /// Returns the number of operations that are in flight or of unknown outcome.
    pub fn open(&self) -> usize {
        self.calls.len() - self.vacant.len()
    }

    fn judge(&mut self, call: CallId, output: Output<Atom>) {
        let mut due = self.calls[call.0 as usize]
            .expect("what returns is in flight")
            .operation;
        (due.returned, due.output) = (Some(self.now), Some(output));
        let key = due.op.key();
        let Object { configurations, open } = self.objects.get_mut(key);
        let (configurations, mut open) = (std::mem::take(configurations), std::mem::take(open));
        let was_given_up = configurations.is_empty();
        let mut kept = Vec::new();
        let mut steps = 64 * self.configurations_max;
        let mut is_overfull = false;
        for mut configuration in configurations {
            match configuration.placed.iter().position(|&(placed, _)| placed == call) {
                Some(place) => {
                    let (_, mut found) = configuration.placed.remove(place);
                    if self.model.step(&mut found, &self.values, &due) {
                        keep(&mut kept, configuration);
                    }
                }
                None => is_overfull |= !self.place(configuration, (call, &due), &open, &mut kept, &mut steps),
            }
            is_overfull |= kept.len() > self.configurations_max;
            if is_overfull {
                break;
            }
        }
        if is_overfull {
            kept.clear();
            self.verdict = OnlineVerdict::GaveUp;
        } else if kept.is_empty() && !was_given_up {
            let event = self.events;
            self.verdict = OnlineVerdict::Impossible { call, event };
        }
        open.retain(|&other| other != call);
        let lost: Vec<CallId> = open.iter().copied().filter(|&call| self.is_lost(call)).collect();
        *self.objects.get_mut(key) = Object {
            configurations: kept.into_iter().map(|(_, configuration)| configuration).collect(),
            open,
        };
        self.free(call);
        lost.into_iter().for_each(|call| self.forget_used(call));
    }

    /// Adds to `kept` every way for `due` to take effect in `from`, possibly after other operations. Returns `false` if
    /// the steps run out.
    fn place(
        &self,
        from: OnlineConfig<M::Reached>,
        (call, due): (CallId, &Operation),
        open: &[CallId],
        kept: &mut Vec<(Sketch, OnlineConfig<M::Reached>)>,
        steps: &mut usize,
    ) -> bool {
        let mut tried = vec![(from.sketch(), from)];
        let mut next = 0;
        while next < tried.len() {
            let Some(left) = steps.checked_sub(1 + tried.len() / 16) else {
                return false;
            };
            *steps = left;
            let here = tried[next].1.clone();
            next += 1;
            for &other in open {
                if other != call
                    && let Some(after) = self.before_due(&here, other, open)
                    && let sketch = after.sketch()
                    && !is_dominated(&after, sketch, &tried)
                {
                    tried.push((sketch, after));
                }
            }
            let mut after = here;
            if self.model.step(&mut after.state, &self.values, due) {
                keep(kept, after);
            }
        }
        true
    }

    /// Returns `here` after `other` takes effect, if that can matter.
    fn before_due(
        &self,
        here: &OnlineConfig<M::Reached>,
        other: CallId,
        open: &[CallId],
    ) -> Option<OnlineConfig<M::Reached>> {
        let Open { operation, is_lost } = self.calls[other.0 as usize].expect("it is in flight");
        // A generated identifier is known only from the response. Identifiers are unordered, so placing the operation
        // at its return is early enough.
        if matches!(operation.op, Op::Generate { .. }) {
            return None;
        }
        let is_placed =
            here.placed.iter().any(|&(placed, _)| placed == other) || here.used.binary_search(&other).is_ok();
        let is_same = |&equal: &CallId| {
            let equal_open = self.calls[equal.0 as usize].expect("it is in flight");
            equal < other
                && equal_open.is_lost
                && equal_open.operation.op == operation.op
                && here.used.binary_search(&equal).is_err()
        };
        if is_placed || is_lost && open.iter().any(is_same) {
            return None;
        }
        let mut after = here.clone();
        if !self.model.step(&mut after.state, &self.values, &operation) {
            return None;
        }
        if is_lost {
            if after.state == here.state {
                return None;
            }
            let place = after.used.partition_point(|&used| used < other);
            after.used.insert(place, other);
        } else {
            let place = after.placed.partition_point(|&(placed, _)| placed < other);
            after.placed.insert(place, (other, here.state.clone()));
        }
        Some(after)
    }

    fn is_lost(&self, call: CallId) -> bool {
        self.calls[call.0 as usize].is_some_and(|open| open.is_lost)
    }

    /// Forgets a lost operation that has taken effect in every configuration.
    fn forget_used(&mut self, call: CallId) {
        let open = self.calls[call.0 as usize].expect("what is lost is open");
        let object = self.objects.get_mut(open.operation.op.key());
        let is_used = |configuration: &OnlineConfig<M::Reached>| configuration.used.binary_search(&call).is_ok();
        if object.configurations.is_empty() || object.configurations.iter().all(is_used) {
            for configuration in &mut object.configurations {
                configuration.used.retain(|&used| used != call);
            }
            object.open.retain(|&other| other != call);
            self.free(call);
        }
    }

    fn free(&mut self, call: CallId) {
        self.calls[call.0 as usize] = None;
        self.vacant.push(call);
    }
}

/// Adds `configuration` unless one in `kept` dominates it, and drops those that it dominates.
fn keep<S: Eq>(kept: &mut Vec<(Sketch, OnlineConfig<S>)>, configuration: OnlineConfig<S>) {
    let sketch = configuration.sketch();
    if !is_dominated(&configuration, sketch, kept) {
        kept.retain(|(rough, other)| !(sketch.may_dominate(*rough) && configuration.dominates(other)));
        kept.push((sketch, configuration));
    }
}

/// Returns whether one of `others` dominates `configuration`, whose sketch is `sketch`.
fn is_dominated<S: Eq>(configuration: &OnlineConfig<S>, sketch: Sketch, others: &[(Sketch, OnlineConfig<S>)]) -> bool {
    others
        .iter()
        .any(|(rough, other)| rough.may_dominate(sketch) && other.dominates(configuration))
}
