//! Sequential specifications: how an object behaves for a single client.
//!
//! [`MODELS`] lists the built-in models. A model describes one object. An operation's key names its object, and each
//! object is checked independently.
//!
//! The register and key-value models are deliberately implemented twice. [`Model::apply`] is the specification: a few
//! readable lines over plain values, against which every witness is replayed. [`Model::compile`] turns one partition of
//! a history into a [`Specification`] over compact states, which the search runs on. The two share no code, and the
//! tests check them against each other. All other models implement [`Sequential`], and are searched directly on the
//! specification's states.

pub(crate) mod action;
mod append_list;
mod bank;
mod cell;
mod collections;
mod counter;
mod entry;
mod event_log;
pub(crate) mod flow;
mod kv;
mod lock;
mod mutex;
mod orders;
mod register;
mod registry;
mod semaphore;
mod sequential;
mod set;
pub(crate) mod transactions;
mod unique_ids;
mod versioned_register;

use std::hash::Hash;

use crate::history::{Atom, History, Operation, OperationId, OwnedValue, Value};

pub(crate) use action::DataType;
pub use action::{Action, Kind};
pub use append_list::AppendList;
pub use bank::{Bank, BankState, Transfer, other_name};
pub use cell::{Cell, CellState, CellStep};
pub use collections::Collection;
pub use counter::Counter;
pub use entry::{Accounts, Entry};
pub use event_log::EventLog;
pub(crate) use flow::Flow;
pub use kv::KeyValue;
pub use lock::{Lock, LockState};
pub use mutex::Mutex;
pub use orders::Orders;
pub use register::{CasRegister, Register};
pub use registry::{MODELS, ModelError, ModelInfo, Visitor, find, visit};
pub use semaphore::Semaphore;
pub use sequential::{Direct, Sequential};
pub use set::Set;
pub use transactions::Transactions;
pub use unique_ids::UniqueIds;
pub use versioned_register::VersionedRegister;

/// Formats the items of a state as a list.
fn shown(history: &History, atoms: impl ExactSizeIterator<Item = Atom>) -> String {
    let items: Vec<Value<'_>> = atoms.map(|atom| history.value(atom)).collect();
    Value::from(&items[..]).to_string()
}

/// Formats the parts of a state, comma-separated and in braces.
fn joined(parts: impl Iterator<Item = String>) -> String {
    format!("{{{}}}", parts.collect::<Vec<String>>().join(", "))
}

/// A sequential specification over the operations of a history, written independently of any system.
///
/// A model describes *one partition*: operations with different keys never influence each other, so each key is checked
/// alone (Herlihy and Wing 1990, section 3: linearizability is local).
pub trait Model {
    /// Returns the model's name. Built-in models use their name in [`MODELS`].
    fn name(&self) -> &'static str;

    /// The state of one key.
    type State: Clone + Eq;

    /// The state before the first operation.
    fn initial(&self) -> Self::State;

    /// Applies `operation` to `state`. Returns `false`, leaving `state` unspecified, if the recorded output is
    /// impossible in that state. An operation without a recorded output may have had any output.
    fn apply(&self, state: &mut Self::State, history: &History, operation: &Operation) -> bool;

    /// Formats `state` for a report.
    fn show(&self, state: &Self::State, history: &History) -> String;

    /// Describes in one sentence an obvious error in the response of `operation` that no order explains, such as a
    /// change in a bank's total. `called` yields the operations invoked on the key so far, as they were known at that
    /// point. Returns `None` if there is nothing to add.
    // Only an explanation calls this. The built-in models mark it `#[inline]`, so that this crate need not optimise it.
    fn remark(
        &self,
        history: &History,
        operation: &Operation,
        called: &mut dyn Iterator<Item = Operation>,
    ) -> Option<String> {
        let _ = (history, operation, called);
        None
    }

    /// Returns the data type, if it has a specialized algorithm. [`Kind::Other`] selects the general search.
    fn kind(&self, history: &History) -> Kind {
        let _ = history;
        Kind::Other
    }

    /// Translates `operation` to an action of the data type given by [`kind`](Self::kind). Returns `None` if there is
    /// no such action or the operation does not fit the model. The general search then checks the partition or reports
    /// the mismatch.
    fn action<'h>(&self, history: &'h History, operation: &Operation) -> Option<Action<'h>> {
        let _ = (history, operation);
        None
    }

    /// Returns the initial registers, if the [`kind`](Self::kind) is a transactional database.
    fn registers(&self) -> Vec<(OwnedValue, OwnedValue)> {
        Vec::new()
    }

    /// Returns the initial accounts, if the [`kind`](Self::kind) is a ledger.
    fn accounts(&self) -> Accounts {
        Accounts::default()
    }

    /// Translates `operation` to a ledger entry. `None` means the same as for [`action`](Self::action).
    fn entry(&self, history: &History, operation: &Operation) -> Option<Entry> {
        let _ = (history, operation);
        None
    }

    /// Adds what `operation` gives, takes and shows to `flows`, so that counting can refute a history that is hard to
    /// search. Only the built-in models implement this; it is no stable interface.
    #[doc(hidden)]
    fn flows<'h>(&self, history: &'h History, operation: &Operation, flows: &mut Vec<Flow<'h>>) {
        let _ = (history, operation, flows);
    }

    /// The compact form that the search runs on.
    type Compact<'h>: Specification;

    /// Compiles the operations of one key.
    ///
    /// `counts` says whether an operation's response must be checked. If not, the operation may compile to any step
    /// that allows at least everything it might have done. This lets a compact form forget values that nothing
    /// observes.
    ///
    /// # Errors
    ///
    /// When an operation, a value or an output does not fit the model.
    fn compile<'h>(
        &self,
        history: &'h History,
        partition: &[OperationId],
        counts: &dyn Fn(OperationId) -> bool,
    ) -> Result<Compiled<Self::Compact<'h>>, ModelMismatch>;
}

/// One partition, ready to be searched.
#[derive(Clone, Debug)]
pub struct Compiled<S: Specification> {
    /// The specification of this partition.
    pub specification: S,
    /// One step for each operation of the partition, in the same order.
    pub steps: Vec<S::Step>,
}

/// A deterministic state machine over compiled operations.
///
/// It may merge states that no operation of its partition can tell apart: fewer states, smaller searches.
pub trait Specification {
    /// A state; cheap to clone, to compare and to hash.
    type State: Clone + Eq + Hash;
    /// One operation with its recorded output. Equal steps are interchangeable.
    type Step: Clone + Eq + Hash;

    /// The state before the first operation.
    fn initial(&self) -> Self::State;

    /// Returns the state after applying `step` to `state`, or `None` if the recorded output is impossible there.
    fn step(&self, state: &Self::State, step: &Self::Step) -> Option<Self::State>;

    /// Returns the state, if any, that represents every value the partition never observes. Operations omitted from a
    /// partition can then be replaced by ones that lead to this state.
    fn elsewhere(&self) -> Option<Self::State> {
        None
    }

    /// Returns how far `state` is from one that allows `step`: 0 if it already does, `None` if there is no measure.
    fn distance(&self, state: &Self::State, step: &Self::Step) -> Option<u64> {
        let _ = (state, step);
        None
    }

    /// Returns the heap memory, in bytes, that the specification has gathered while it was searched, such as a table of
    /// states. It counts against `Guide::memory_max`, and is asked for at every step.
    fn heap_bytes(&self) -> usize {
        0
    }

    /// Returns whether `step` never changes the state. Without an output, such a step constrains nothing.
    fn is_read_only(&self, step: &Self::Step) -> bool;
}

/// The error returned when an operation is not valid for the chosen model.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "{id} (`{described}` by client {client}, called at {at}) does not fit the model {model}: {what}; choose another model (`squall list models`) or \
     correct the history"
)]
pub struct ModelMismatch {
    /// The offending operation.
    pub id: OperationId,
    /// The operation, as formatted by [`History::describe`].
    pub described: String,
    /// The client that invoked the operation.
    pub client: u32,
    /// The invocation time.
    pub call: u64,
    /// The invocation time, formatted.
    at: String,
    /// The name of the model.
    pub model: &'static str,
    /// Why the model rejects the operation.
    pub what: &'static str,
}

impl ModelMismatch {
    /// Creates the error for operation `id` of `history`.
    pub fn new(history: &History, id: OperationId, model: &'static str, what: &'static str) -> Self {
        let operation = history.operation(id);
        ModelMismatch {
            id,
            described: history.describe(id),
            client: operation.client,
            call: operation.call,
            at: history.clock().time(operation.call),
            model,
            what,
        }
    }
}
