//! The registry of built-in models: lists them, and instantiates one by name.

use super::{
    AppendList, Bank, CasRegister, Collection, Counter, EventLog, KeyValue, Lock, Model, Mutex, Orders, Register,
    Semaphore, Set, Transactions, UniqueIds, VersionedRegister,
};
use crate::history::OwnedValue;

/// The command-line name and description of a model.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ModelInfo {
    /// The name that selects the model.
    pub name: &'static str,
    /// A one-line description.
    pub about: &'static str,
    /// Whether an initial value can be given.
    pub has_initial: bool,
}

const fn row(name: &'static str, about: &'static str) -> ModelInfo {
    ModelInfo {
        name,
        about,
        has_initial: false,
    }
}

const fn row_with_initial(name: &'static str, about: &'static str) -> ModelInfo {
    ModelInfo {
        name,
        about,
        has_initial: true,
    }
}

/// Every model, in alphabetical order.
pub const MODELS: &[ModelInfo] = &[
    row("append-list", "an append-only list: append, read"),
    row_with_initial(
        "bank",
        "accounts whose total never changes: read, transfer, and sagas: reserve, confirm, cancel; --initial lists the balances",
    ),
    row_with_initial(
        "bank-overdraft",
        "like bank, but a balance may fall below zero: every transfer between known accounts succeeds",
    ),
    row_with_initial(
        "cas-register",
        "one register per key: read, write, compare-and-set; starts as null or --initial",
    ),
    row("counter", "additions and their sum: add, read; starts at 0"),
    row(
        "event-log",
        "records with offsets, none missing, duplicated or out of order: append, fetch, read",
    ),
    row(
        "kv",
        "a map of strings: read, write, append, compare-and-set, delete; an absent key reads \"\"",
    ),
    row("lock", "a lock with fencing tokens 1, 2, 3, …: acquire, release, guard"),
    row("mutex", "a lock without tokens: acquire, release"),
    row_with_initial(
        "orders",
        "an order that moves along a table of legal transitions: transition, read; starts as null or --initial",
    ),
    row("priority-queue", "smallest integer first: insert, pop-min"),
    row("queue", "first in, first out: enqueue, dequeue"),
    row_with_initial(
        "register",
        "one register per key: read, write; starts as null or --initial",
    ),
    row_with_initial(
        "semaphore",
        "a fixed number of permits: acquire, release; --initial is their number",
    ),
    row("set", "a set: add, remove, contains, read"),
    row("stack", "last in, first out: push, pop"),
    row_with_initial(
        "transactions",
        "registers and lists that transactions read, write and append to together: txn; at any isolation level (--consistency); --initial \
         lists registers",
    ),
    row("unique-ids", "identifiers that are never issued twice: generate"),
    row(
        "versioned-register",
        "a register that counts its writes: read, which answers [version, value], write, compare-and-set; starts as [0, null]",
    ),
];

/// Looks up a model by name.
pub fn find(name: &str) -> Option<&'static ModelInfo> {
    MODELS.iter().find(|model| model.name == name)
}

/// Why a model cannot be used.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ModelError {
    /// No model has this name.
    #[error("no model is called {name:?}; there are {}", names())]
    Unknown {
        /// The name that was given.
        name: String,
    },
    /// An initial value was given to a model that does not take one.
    #[error(
        "the model {model} takes no initial value; leave it out, or choose one of {}",
        names_with_initial()
    )]
    NoInitial {
        /// The name of the model.
        model: &'static str,
    },
    /// The model requires an initial value, but none was given.
    #[error(
        "the model {model} needs an initial value, for example --initial '{}'",
        initial_example(model)
    )]
    NeedsInitial {
        /// The name of the model.
        model: &'static str,
    },
    /// The initial value is invalid for the model.
    #[error(
        "the model {model} rejects this initial value: {what}; for example, write --initial '{}'",
        initial_example(model)
    )]
    BadInitial {
        /// The name of the model.
        model: &'static str,
        /// The requirement that the value fails to meet.
        what: &'static str,
    },
}

fn initial_example(model: &str) -> &'static str {
    match model {
        "semaphore" => "3",
        _ => r#"[["a",100],["b",100]]"#,
    }
}

fn names() -> String {
    MODELS.iter().map(|model| model.name).collect::<Vec<_>>().join(", ")
}

fn names_with_initial() -> String {
    let with = MODELS.iter().filter(|model| model.has_initial);
    with.map(|model| model.name).collect::<Vec<_>>().join(", ")
}

/// A callback that is generic over the model type, for use with [`visit`].
pub trait Visitor {
    /// The result of the callback.
    type Output;

    /// Called once with the selected model.
    fn visit<M: Model>(self, model: &M) -> Self::Output;
}

/// Builds the model called `name` with the value `initial`, and passes it to `visitor`.
///
/// # Errors
///
/// When there is no such model, or it rejects `initial`.
pub fn visit<V: Visitor>(name: &str, initial: Option<&OwnedValue>, visitor: V) -> Result<V::Output, ModelError> {
    let info = find(name).ok_or_else(|| ModelError::Unknown { name: name.to_owned() })?;
    if initial.is_some() && !info.has_initial {
        return Err(ModelError::NoInitial { model: info.name });
    }
    let given = || initial.cloned().unwrap_or_default();
    let refused = |what| match initial {
        None => ModelError::NeedsInitial { model: info.name },
        Some(_) => ModelError::BadInitial { model: info.name, what },
    };
    Ok(match info.name {
        "append-list" => visitor.visit(&AppendList),
        "bank" => visitor.visit(&Bank::new(&given()).map_err(refused)?),
        "bank-overdraft" => visitor.visit(&Bank::with_overdraft(&given()).map_err(refused)?),
        "cas-register" => visitor.visit(&CasRegister { initial: given() }),
        "counter" => visitor.visit(&Counter),
        "event-log" => visitor.visit(&EventLog),
        "kv" => visitor.visit(&KeyValue),
        "lock" => visitor.visit(&Lock),
        "mutex" => visitor.visit(&Mutex),
        "orders" => visitor.visit(&Orders {
            initial: given(),
            ..Orders::default()
        }),
        "priority-queue" => visitor.visit(&Collection::PriorityQueue),
        "queue" => visitor.visit(&Collection::Queue),
        "register" => visitor.visit(&Register { initial: given() }),
        "semaphore" => visitor.visit(&Semaphore::new(&given()).map_err(refused)?),
        "set" => visitor.visit(&Set),
        "stack" => visitor.visit(&Collection::Stack),
        "transactions" => visitor.visit(&Transactions::new(&given()).map_err(refused)?),
        "unique-ids" => visitor.visit(&UniqueIds),
        "versioned-register" => visitor.visit(&VersionedRegister),
        other => unreachable!("{other} is in the table of models"),
    })
}
