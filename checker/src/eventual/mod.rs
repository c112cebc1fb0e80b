//! Eventual consistency of sets, broadcast and counters: reads may lag, but invent nothing, and in the end they hold
//! every acknowledged write. Each key is checked on its own.
//!
//! No finite history refutes "in the end", so the check needs reads that stand for the end. `ending` picks them, and
//! `set` and `counter` judge them. Without such reads the verdict is unknown.
//!
//! ```
//! use checker::eventual::check;
//! use checker::findings::Verdict;
//! use checker::history::{History, Op, Output, Value};
//!
//! let mut history = History::new();
//! let add = history.invoke(1, 10, Op::add("s", 7));
//! history.complete(add, 20, Output::Ok);
//! let early = history.invoke(2, 30, Op::read("s"));
//! history.complete(early, 40, Output::Value(Value::Null));
//! let late = history.invoke(2, 50, Op::read("s"));
//! history.complete(late, 60, Output::value(&[Value::from(7)]));
//!
//! let report = check(&history, None, None, None)?;
//! assert_eq!(report.verdict, Verdict::Consistent);
//! assert_eq!(report.finding("stale").map(|stale| stale.count), Some(1));
//! # Ok::<(), checker::eventual::Error>(())
//! ```

mod counter;
pub(crate) mod duplicates;
mod ending;
mod set;
mod sums;

use crate::findings::Report;
use crate::history::{Atom, History, Op, OperationId, Output, OwnedValue};
use crate::models::ModelMismatch;

/// Why a history cannot be checked for eventual consistency.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// An operation does not fit the model.
    #[error(transparent)]
    Mismatch(#[from] ModelMismatch),
    /// The model is neither `set` nor `counter`.
    #[error("eventual consistency is defined for the models set and counter, not for {name}; choose one of those")]
    Model {
        /// The name that was given.
        name: String,
    },
    /// The initial value does not fit the model.
    #[error("the model {model} rejects this initial value; for example, write --initial '{example}'")]
    Initial {
        /// The name of the model.
        model: &'static str,
        /// A value that it accepts.
        example: &'static str,
    },
}

/// Checks `history` for eventual consistency, in time and memory nearly linear in its size.
///
/// `model` is `set`, which also serves for broadcast, or `counter`. Without it, the first value that an operation
/// returned decides, and every other operation must fit. Each key starts as `initial`: a list for a set and an integer
/// for a counter, by default empty or 0. `finals` are the reads that the test made after it gave the system time to
/// converge, whether they completed or not. IDs of other operations among them are ignored.
///
/// # Errors
///
/// If the model is another one, or if an operation or the initial value does not fit it.
pub fn check(
    history: &History,
    model: Option<&str>,
    initial: Option<&OwnedValue>,
    finals: Option<&[OperationId]>,
) -> Result<Report, Error> {
    let initial = initial.unwrap_or(&OwnedValue::Null);
    let marks = ending::Marks::new(history, finals.unwrap_or_default());
    let rejected = |model, example| Err(Error::Initial { model, example });
    match (model.unwrap_or_else(|| infer_model(history, initial)), initial) {
        ("set", OwnedValue::Null) => Ok(set::check(history, &[], &marks)?),
        ("set", OwnedValue::List(elements)) => Ok(set::check(history, elements, &marks)?),
        ("set", _) => rejected("set", "[1,2]"),
        ("counter", OwnedValue::Null) => Ok(counter::check(history, 0, &marks)?),
        ("counter", OwnedValue::Integer(start)) => Ok(counter::check(history, *start, &marks)?),
        ("counter", _) => rejected("counter", "0"),
        (name, _) => Err(Error::Model { name: name.to_owned() }),
    }
}

/// Returns the report of a check that does not start because it would need more than `memory_max` bytes, if it would.
pub fn exceeds(history: &History, memory_max: u64) -> Option<Report> {
    let model = infer_model(history, &OwnedValue::Null);
    // One key is judged at a time. Its elements were added, or are at least those of its longest read.
    let mut keys = vec![(0, 0, 0); history.keys().len()];
    for id in history.ids() {
        let (writes, reads, longest) = &mut keys[history.key_place(id) as usize];
        let operation = history.operation(id);
        *(if matches!(operation.op, Op::Read { .. }) {
            reads
        } else {
            writes
        }) += 1;
        if let Some(Output::Value(Atom::List(list))) = operation.output {
            *longest = history.list(list).len().max(*longest);
        }
    }
    let write_bytes = if model == "set" { set::ELEMENT_BYTES } else { 96 };
    let of_keys = keys
        .iter()
        .map(|&(writes, reads, longest)| write_bytes * longest.max(writes) + 3 * size_of::<ending::Read>() * reads);
    let bytes = of_keys.max().unwrap_or(0) + 8 * history.len() + 48 * keys.len();
    (bytes as u64 > memory_max).then(|| Report::out_of_memory(model))
}

fn infer_model(history: &History, initial: &OwnedValue) -> &'static str {
    let by_output = history
        .operations()
        .find_map(|operation| match (operation.op, operation.output?) {
            (Op::Read { .. } | Op::Add { .. }, Output::Value(Atom::Integer(_))) => Some("counter"),
            (Op::Read { .. }, Output::Value(Atom::List(_))) => Some("set"),
            _ => None,
        });
    by_output.unwrap_or(match initial {
        OwnedValue::Integer(_) => "counter",
        _ => "set",
    })
}

/// Returns the operations of each key that has any, in the order in which the keys first appear.
fn split_by_key(history: &History) -> Vec<Vec<OperationId>> {
    let mut keys = vec![Vec::new(); history.keys().len()];
    for id in history.ids() {
        keys[history.key_place(id) as usize].push(id);
    }
    keys.retain(|ids| !ids.is_empty());
    keys
}
