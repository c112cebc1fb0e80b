//! Abstract operations, as the specialized algorithms in [`linearizability`](crate::linearizability) understand them.
//!
//! A model declares that it is one of these data types with [`Model::kind`](super::Model::kind), and translates its
//! operations with [`Model::action`](super::Model::action). It is then checked by that type's algorithm whenever the
//! values allow. All other models and operations use the general search. The translation is not trusted: any order that
//! a specialized algorithm finds is replayed against the model.

use super::{Accounts, Entry, Model};
use crate::history::{Atom, History, Operation, OwnedValue};

/// The data type of one partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// One value that is read, written, compared and set: [`Action::Read`], [`Action::Write`], [`Action::Cas`].
    Register {
        /// The initial value, or `None` if the history never mentions it.
        initial: Option<Atom>,
    },
    /// An append-only list, initially empty: [`Action::Insert`], [`Action::ReadAll`].
    List,
    /// A FIFO queue, initially empty: [`Action::Insert`], [`Action::Remove`], [`Action::RemoveNothing`].
    Queue,
    /// A LIFO stack, initially empty, with the actions of [`Kind::Queue`].
    Stack,
    /// A max-priority queue of integers, initially empty, with the actions of [`Kind::Queue`].
    PriorityQueue,
    /// A min-priority queue of integers, initially empty, with the actions of [`Kind::Queue`].
    LeastPriorityQueue,
    /// A set, initially empty: [`Action::Add`], [`Action::Delete`], [`Action::Contains`], [`Action::ReadAll`].
    Set,
    /// Transactional registers and lists, initialized from [`Model::registers`](super::Model::registers). Their
    /// operations have no action.
    Transactions,
    /// Accounts that operations post to and whose balances are read together:
    /// [`Model::accounts`](super::Model::accounts). Their operations are translated by
    /// [`Model::entry`](super::Model::entry) and have no action.
    Ledger,
    /// A type with no specialized algorithm.
    Other,
}

/// An operation with its response. Values are canonical: equal values are equal atoms.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action<'h> {
    /// An operation with no effect and no known result, such as a read of unknown outcome.
    Nothing,
    /// A register was read, and held this value.
    Read(Atom),
    /// A register was set to this value.
    Write(Atom),
    /// A register was set to `to` if it held `from`.
    Cas {
        /// The expected value.
        from: Atom,
        /// The new value.
        to: Atom,
        /// Whether the swap succeeded, or `None` if unknown.
        done: Option<bool>,
    },
    /// A value was appended, enqueued or pushed.
    Insert(Atom),
    /// This value was removed. With `None`, it is unknown which value was removed, if any.
    Remove(Option<Atom>),
    /// A removal found the collection empty.
    RemoveNothing,
    /// A read returned these values: in order for a list, in any order for a set.
    ReadAll(&'h [Atom]),
    /// A value was added to a set. The flag, if known, says whether it was new.
    Add(Atom, Option<bool>),
    /// A value was removed from a set. The flag, if known, says whether it was present.
    Delete(Atom, Option<bool>),
    /// A set membership test and its result.
    Contains(Atom, bool),
}

/// The part of a model that the specialized algorithms need: its data type and operations, but no states. Used as a
/// trait object, so that each algorithm is compiled once rather than per model.
pub trait DataType {
    /// See [`Model::kind`].
    fn kind(&self, history: &History) -> Kind;

    /// See [`Model::action`].
    fn action<'h>(&self, history: &'h History, operation: &Operation) -> Option<Action<'h>>;

    /// See [`Model::registers`].
    fn registers(&self) -> Vec<(OwnedValue, OwnedValue)>;

    /// See [`Model::accounts`].
    fn accounts(&self) -> Accounts;

    /// See [`Model::entry`].
    fn entry(&self, history: &History, operation: &Operation) -> Option<Entry>;
}

impl<M: Model> DataType for M {
    fn kind(&self, history: &History) -> Kind {
        Model::kind(self, history)
    }

    fn action<'h>(&self, history: &'h History, operation: &Operation) -> Option<Action<'h>> {
        Model::action(self, history, operation)
    }

    fn registers(&self) -> Vec<(OwnedValue, OwnedValue)> {
        Model::registers(self)
    }

    fn accounts(&self) -> Accounts {
        Model::accounts(self)
    }

    fn entry(&self, history: &History, operation: &Operation) -> Option<Entry> {
        Model::entry(self, history, operation)
    }
}
