//! A simple way to define a model: validate operations, apply them, and format states.
//!
//! Every [`Sequential`] is automatically a [`Model`], searched through [`Direct`], which interns the specification's
//! states and memoizes its transitions. Interning keeps configurations small, but each new state must be cloned and
//! hashed. Types with large states therefore need a specialized algorithm ([`Sequential::kind`]) or their own compact
//! form.

use std::cell::RefCell;
use std::fmt;
use std::hash::{BuildHasher, Hash};

use hashbrown::{HashMap, HashTable};
use rustc_hash::FxBuildHasher;

use super::{Accounts, Action, Compiled, Entry, Flow, Kind, Model, ModelMismatch, Specification};
use crate::history::{Atom, History, Op, Operation, OperationId, Output, OwnedValue};
use crate::memory::{estimate_heap_bytes, growing_bytes, table_bytes};

/// A sequential specification over plain states. This is the easiest way to write a [`Model`].
///
/// ```
/// use checker::history::{Atom, History, Op, Output};
/// use checker::linearizability::{Options, check};
/// use checker::models::Sequential;
///
/// /// A flag that is raised once (`write`) and read as 0 or 1.
/// #[derive(Clone)]
/// struct Flag;
///
/// impl Sequential for Flag {
///     type State = bool;
///
///     fn name(&self) -> &'static str {
///         "flag"
///     }
///
///     fn initial(&self) -> bool {
///         false
///     }
///
///     fn mismatch(&self, _: &History, op: Op<Atom>, _: Option<Output<Atom>>) -> Option<&'static str> {
///         match op {
///             Op::Read { .. } | Op::Write { .. } => None,
///             _ => Some("a flag is read and raised"),
///         }
///     }
///
///     fn apply(&self, raised: &mut bool, _: &History, op: Op<Atom>, output: Option<Output<Atom>>) -> bool {
///         match (op, output) {
///             (Op::Read { .. }, Some(Output::Value(seen))) => seen == Atom::Integer(i64::from(*raised)),
///             (Op::Write { .. }, _) => {
///                 *raised = true;
///                 true
///             }
///             _ => true,
///         }
///     }
///
///     fn show(&self, raised: &bool, _: &History) -> String {
///         if *raised { "raised" } else { "down" }.to_owned()
///     }
/// }
///
/// let mut history = History::new();
/// let raise = history.invoke(1, 10, Op::write("f", 1));
/// history.complete(raise, 20, Output::Ok);
/// let read = history.invoke(2, 30, Op::read("f"));
/// history.complete(read, 40, Output::value(0));
/// assert!(!check(&history, &Flag, &Options::default())?.is_linearizable());
/// # Ok::<(), checker::models::ModelMismatch>(())
/// ```
pub trait Sequential {
    /// The state of one key.
    type State: Clone + Eq + Hash;

    /// Returns the model's name. Built-in models use their name in [`MODELS`](super::MODELS).
    fn name(&self) -> &'static str;

    /// The state before the first operation.
    fn initial(&self) -> Self::State;

    /// Explains why the model does not support this operation or response, or returns `None` if it does.
    fn mismatch(&self, history: &History, op: Op<Atom>, output: Option<Output<Atom>>) -> Option<&'static str>;

    /// Applies `op` to `state`. Returns `false`, leaving `state` unspecified, if `output` is impossible in that state.
    /// An `output` of `None` matches any response.
    fn apply(&self, state: &mut Self::State, history: &History, op: Op<Atom>, output: Option<Output<Atom>>) -> bool;

    /// Formats `state` for a report.
    fn show(&self, state: &Self::State, history: &History) -> String;

    /// Returns whether the operation never changes the state when it produces `output`. If in doubt, return `false`,
    /// which only costs time.
    fn is_read_only(&self, op: Op<Atom>, output: Option<Output<Atom>>) -> bool {
        matches!(op, Op::Read { .. } | Op::Contains { .. } | Op::Fetch { .. }) || output == Some(Output::Done(false))
    }

    /// Specializes the model to the operations `ids`, each applied at most once. It may then merge states that those
    /// operations cannot distinguish, which shrinks the search. The default returns a clone.
    #[must_use]
    fn among(&self, history: &History, ids: &[OperationId]) -> Self
    where
        Self: Clone,
    {
        let _ = (history, ids);
        self.clone()
    }

    /// Returns how far `state` is from one in which `op` can produce `output`: 0 if it already can, `None` if there is
    /// no measure. This only guides the search, and never decides a verdict.
    fn distance(
        &self,
        state: &Self::State,
        history: &History,
        op: Op<Atom>,
        output: Option<Output<Atom>>,
    ) -> Option<u64> {
        let _ = (state, history, op, output);
        None
    }

    /// Returns the heap memory behind `state`, in bytes. It counts against `Guide::memory_max`.
    /// The default is twice the bytes that the state hashes.
    fn heap_bytes(&self, state: &Self::State) -> usize {
        estimate_heap_bytes(state)
    }

    /// See [`Model::remark`].
    fn remark(
        &self,
        history: &History,
        operation: &Operation,
        called: &mut dyn Iterator<Item = Operation>,
    ) -> Option<String> {
        let _ = (history, operation, called);
        None
    }

    /// See [`Model::kind`].
    fn kind(&self) -> Kind {
        Kind::Other
    }

    /// See [`Model::action`].
    fn action<'h>(&self, history: &'h History, op: Op<Atom>, output: Option<Output<Atom>>) -> Option<Action<'h>> {
        let _ = (history, op, output);
        None
    }

    /// See [`Model::registers`].
    fn registers(&self) -> Vec<(OwnedValue, OwnedValue)> {
        Vec::new()
    }

    /// See [`Model::accounts`].
    fn accounts(&self) -> Accounts {
        Accounts::default()
    }

    /// Adds what `operation` gives, takes and shows to `flows`, so that counting can refute a history that is hard to
    /// search. Only the built-in models implement this; it is no stable interface.
    #[doc(hidden)]
    fn flows<'h>(&self, history: &'h History, operation: &Operation, flows: &mut Vec<Flow<'h>>) {
        let _ = (history, operation, flows);
    }

    /// See [`Model::entry`].
    fn entry(&self, history: &History, op: Op<Atom>, output: Option<Output<Atom>>) -> Option<Entry> {
        let _ = (history, op, output);
        None
    }
}

impl<M: Sequential + Clone + 'static> Model for M {
    fn name(&self) -> &'static str {
        Sequential::name(self)
    }

    type State = <M as Sequential>::State;

    fn initial(&self) -> Self::State {
        Sequential::initial(self)
    }

    fn apply(&self, state: &mut Self::State, history: &History, operation: &Operation) -> bool {
        Sequential::apply(self, state, history, operation.op, operation.output)
    }

    fn show(&self, state: &Self::State, history: &History) -> String {
        Sequential::show(self, state, history)
    }

    fn remark(
        &self,
        history: &History,
        operation: &Operation,
        called: &mut dyn Iterator<Item = Operation>,
    ) -> Option<String> {
        Sequential::remark(self, history, operation, called)
    }

    fn kind(&self, _: &History) -> Kind {
        Sequential::kind(self)
    }

    fn action<'h>(&self, history: &'h History, operation: &Operation) -> Option<Action<'h>> {
        Sequential::action(self, history, operation.op, operation.output)
    }

    fn registers(&self) -> Vec<(OwnedValue, OwnedValue)> {
        Sequential::registers(self)
    }

    fn accounts(&self) -> Accounts {
        Sequential::accounts(self)
    }

    fn entry(&self, history: &History, operation: &Operation) -> Option<Entry> {
        Sequential::entry(self, history, operation.op, operation.output)
    }

    fn flows<'h>(&self, history: &'h History, operation: &Operation, flows: &mut Vec<Flow<'h>>) {
        Sequential::flows(self, history, operation, flows);
    }

    type Compact<'h> = Direct<'h>;

    fn compile<'h>(
        &self,
        history: &'h History,
        partition: &[OperationId],
        counts: &dyn Fn(OperationId) -> bool,
    ) -> Result<Compiled<Direct<'h>>, ModelMismatch> {
        let mut calls: Vec<Call> = Vec::new();
        let mut index: HashMap<Call, u32, FxBuildHasher> = HashMap::default();
        let mut steps = Vec::with_capacity(partition.len());
        for &id in partition {
            let operation = history.operation(id);
            if let Some(what) = self.mismatch(history, operation.op, operation.output) {
                return Err(ModelMismatch::new(history, id, Sequential::name(self), what));
            }
            // A compare-and-set whose response is ignored may have replaced any value.
            let op = match operation.op {
                Op::Cas { key, to, .. } if !counts(id) => Op::Write { key, value: to },
                op => op,
            };
            let call = (op, operation.output.filter(|_| counts(id)));
            steps.push(*index.entry(call).or_insert_with(|| {
                calls.push(call);
                calls.len() as u32 - 1
            }));
        }
        let is_read_only = calls
            .iter()
            .map(|&(op, output)| Sequential::is_read_only(self, op, output))
            .collect();
        let mut machine = Machine {
            model: self.among(history, partition),
            history,
            calls,
            states: Vec::new(),
            states_bytes: 0,
            index: HashTable::new(),
            next: HashMap::default(),
        };
        machine.name(Sequential::initial(self));
        Ok(Compiled {
            specification: Direct {
                machine: RefCell::new(Box::new(machine)),
                is_read_only,
            },
            steps,
        })
    }
}

/// An operation with its response.
type Call = (Op<Atom>, Option<Output<Atom>>);

/// A [`Sequential`] model, searched on its own states. The model's type is erased so that the search is compiled only
/// once.
pub struct Direct<'h> {
    machine: RefCell<Box<dyn Transitions + 'h>>,
    /// Indexed by distinct operation.
    is_read_only: Vec<bool>,
}

impl fmt::Debug for Direct<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Direct").finish_non_exhaustive()
    }
}

/// A state machine whose states and operations are numbers.
trait Transitions {
    fn step(&mut self, state: u32, step: u32) -> Option<u32>;
    fn distance(&self, state: u32, step: u32) -> Option<u64>;
    fn heap_bytes(&self) -> usize;
}

/// The states of a model reached so far, and the memoized transitions between them.
struct Machine<'h, M: Sequential> {
    model: M,
    history: &'h History,
    /// The distinct operations of the partition; a step is an index.
    calls: Vec<Call>,
    /// The interned states, starting with the initial one.
    states: Vec<M::State>,
    /// The heap behind `states`.
    states_bytes: usize,
    index: HashTable<u32>,
    next: HashMap<(u32, u32), Option<u32>, FxBuildHasher>,
}

impl<M: Sequential> Machine<'_, M> {
    fn name(&mut self, state: M::State) -> u32 {
        let hash = FxBuildHasher.hash_one(&state);
        let Machine { states, index, .. } = self;
        if let Some(&known) = index.find(hash, |&name| states[name as usize] == state) {
            return known;
        }
        let name = u32::try_from(states.len()).expect("memory ends before 2^32 states");
        self.states_bytes += self.model.heap_bytes(&state);
        states.push(state);
        index.insert_unique(hash, name, |&name| FxBuildHasher.hash_one(&states[name as usize]));
        name
    }
}

impl<M: Sequential> Transitions for Machine<'_, M> {
    fn step(&mut self, state: u32, step: u32) -> Option<u32> {
        if let Some(&known) = self.next.get(&(state, step)) {
            return known;
        }
        let mut after = self.states[state as usize].clone();
        let (op, output) = self.calls[step as usize];
        let fits = self.model.apply(&mut after, self.history, op, output);
        let next = fits.then(|| self.name(after));
        self.next.insert((state, step), next);
        next
    }

    fn distance(&self, state: u32, step: u32) -> Option<u64> {
        let (op, output) = self.calls[step as usize];
        let state = &self.states[state as usize];
        Sequential::distance(&self.model, state, self.history, op, output)
    }

    fn heap_bytes(&self) -> usize {
        self.states_bytes
            + growing_bytes(&self.states)
            + table_bytes::<u32>(self.index.len(), self.index.capacity())
            + table_bytes::<((u32, u32), Option<u32>)>(self.next.len(), self.next.capacity())
    }
}

impl Specification for Direct<'_> {
    type State = u32;
    type Step = u32;

    fn initial(&self) -> u32 {
        0
    }

    fn step(&self, &state: &u32, &step: &u32) -> Option<u32> {
        self.machine.borrow_mut().step(state, step)
    }

    fn distance(&self, &state: &u32, &step: &u32) -> Option<u64> {
        self.machine.borrow().distance(state, step)
    }

    fn heap_bytes(&self) -> usize {
        self.machine.borrow().heap_bytes()
    }

    fn is_read_only(&self, &step: &u32) -> bool {
        self.is_read_only[step as usize]
    }
}
