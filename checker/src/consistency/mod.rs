//! Optional guarantees that are weaker than linearizability: sequential consistency and bounded staleness.
//!
//! *Sequential consistency* (Lamport 1979) requires a single order of all operations that agrees with the model and
//! preserves each client's program order; real time does not matter. Unlike linearizability it is not local: every key
//! may be consistent while the whole history is not, so all keys are checked at once. `sequential` tries three methods:
//!
//! 1. A linearizable history is sequentially consistent.
//! 2. For registers, `accesses` finds the write that each read saw, which is known where a value is written to a key
//!    only once. `waits` then searches for an `execution` of them, and `conflict` explains why there is none. This
//!    decides long histories of many clients.
//! 3. `interleavings` searches in any model. It soon finds an order in which the writes respect real time, but the
//!    worst case is exponential in the number of clients.
//!
//! *Bounded staleness* lets a read-only operation observe a state from up to a given bound before its call, as a
//! follower with bounded lag would. It is checked as linearizability of the history with those calls moved earlier.
//!
//! An operation of unknown outcome may take effect at any time after its client's earlier operations, or never.

mod accesses;
mod conflict;
mod execution;
mod interleavings;
pub(crate) mod sequential;
mod waits;

use std::fmt;

use crate::history::{Atom, History, Op, OperationId};
use crate::linearizability::{Options, Spent};
use crate::models::{self, Model, ModelError, ModelMismatch, Visitor};
use crate::transactions::allowance::Allowance;

pub use conflict::Conflict;

use sequential::{Decision, Evidence};

/// Returns whether `op` is read-only regardless of its response.
fn is_read(op: Op<Atom>) -> bool {
    matches!(op, Op::Read { .. } | Op::Contains { .. } | Op::Fetch { .. })
}

/// Returns a copy of `history` in which every read may take effect up to `bound` before its call. Operation IDs are
/// unchanged. If the history's times are indices of events that carry their own timestamps, as in Jepsen files, `bound`
/// is in nanoseconds.
pub fn with_stale_reads(history: &History, bound: u64) -> History {
    let mut stale = history.clone();
    let has_event_times = history.has_event_times();
    for id in history.ids() {
        let operation = history.operation(id);
        if is_read(operation.op) {
            stale.call_earlier(id, bound, has_event_times);
        }
    }
    stale
}

/// The result of a sequential consistency check.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SequentialVerdict {
    /// This order explains every response.
    Consistent(Vec<OperationId>),
    /// No valid order exists.
    Inconsistent(DeadEnd),
    /// The budget was exhausted.
    Unknown {
        /// The step limit, from [`Options::steps_max`].
        steps_max: u64,
        /// The resource that ran out.
        spent: Spent,
    },
}

/// The result of [`decide_sequential`].
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum SequentialOutcome {
    /// This order explains every response. It was replayed against the model.
    Consistent(Vec<OperationId>),
    /// No valid order exists.
    Inconsistent(Conflict),
    /// A limit of the [`Options`] was reached, or the caller asked to stop.
    Unknown(Spent),
    /// The limit on memory was reached.
    OutOfMemory,
}

/// The furthest point that any order reaches. If a history is too long to find that, this is about a part of it that
/// has no order either. [`decide_sequential`] gives a better reason then.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DeadEnd {
    /// The key that is inconsistent on its own, or `None` if the inconsistency involves several keys.
    pub key: Option<String>,
    /// The number of completed operations in the longest order.
    pub explained: usize,
    /// The total number of completed operations.
    pub completed: usize,
    /// Each client's next operation, none of which can extend that order.
    pub next: Vec<OperationId>,
    /// A description of each operation in `next`.
    pub described: Vec<String>,
}

impl fmt::Display for DeadEnd {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{}", conflict::headline(self.key.as_deref()))?;
        writeln!(
            f,
            "the longest order explains {} of {} completed operations, and then none of these can come next:",
            self.explained, self.completed
        )?;
        for (place, line) in self.described.iter().enumerate() {
            let end = if place + 1 < self.described.len() { "\n" } else { "" };
            write!(f, "  {line}{end}")?;
        }
        Ok(())
    }
}

/// Checks `history` against `model` for sequential consistency.
///
/// # Errors
///
/// Fails if an operation does not fit the model.
pub fn check_sequential<M: Model>(
    history: &History,
    model: &M,
    options: &Options,
) -> Result<SequentialVerdict, ModelMismatch> {
    check_sequential_until(history, model, options, None)
}

/// Like [`check_sequential`], but polls `should_stop`. Once that returns `true`, the verdict is unknown.
///
/// # Errors
///
/// See [`check_sequential`].
pub fn check_sequential_until<M: Model>(
    history: &History,
    model: &M,
    options: &Options,
    should_stop: Option<&dyn Fn() -> bool>,
) -> Result<SequentialVerdict, ModelMismatch> {
    let unknown = |spent| SequentialVerdict::Unknown {
        steps_max: options.steps_max,
        spent,
    };
    let decision = sequential::decide(
        history,
        model,
        options,
        Evidence::DeadEnd,
        Allowance::UNLIMITED,
        should_stop,
    )?;
    Ok(match decision {
        Decision::Order(order) => SequentialVerdict::Consistent(order),
        Decision::DeadEnd(dead_end) => SequentialVerdict::Inconsistent(dead_end),
        Decision::Conflict(_) => unreachable!("a dead end was asked for"),
        Decision::Spent(spent) => unknown(spent),
        Decision::OutOfMemory => unknown(Spent::Configurations),
    })
}

/// Like [`check_sequential_until`], but uses at most about `memory_max` bytes besides the history, and explains a
/// refusal by a few operations where it can.
///
/// # Errors
///
/// See [`check_sequential`].
pub fn decide_sequential<M: Model>(
    history: &History,
    model: &M,
    options: &Options,
    memory_max: u64,
    should_stop: Option<&dyn Fn() -> bool>,
) -> Result<SequentialOutcome, ModelMismatch> {
    let decision = sequential::decide(
        history,
        model,
        options,
        Evidence::Best,
        Allowance::new(memory_max),
        should_stop,
    )?;
    Ok(match decision {
        Decision::Order(order) => SequentialOutcome::Consistent(order),
        Decision::Conflict(conflict) => SequentialOutcome::Inconsistent(conflict),
        Decision::DeadEnd(dead_end) => SequentialOutcome::Inconsistent(Conflict {
            reason: dead_end.to_string(),
            key: dead_end.key,
            operations: dead_end.next,
        }),
        Decision::Spent(spent) => SequentialOutcome::Unknown(spent),
        Decision::OutOfMemory => SequentialOutcome::OutOfMemory,
    })
}

/// Runs [`decide_sequential`] against the model named `model`, with the initial state from `options`.
///
/// # Errors
///
/// Fails if the model does not exist, the initial state is invalid for it, or an operation does not fit it.
pub fn decide_sequential_history(
    history: &History,
    model: &str,
    options: &Options,
    memory_max: u64,
    should_stop: Option<&dyn Fn() -> bool>,
) -> Result<Result<SequentialOutcome, ModelMismatch>, ModelError> {
    struct Check<'a>(&'a History, &'a Options, u64, Option<&'a dyn Fn() -> bool>);
    impl Visitor for Check<'_> {
        type Output = Result<SequentialOutcome, ModelMismatch>;
        fn visit<M: Model>(self, model: &M) -> Self::Output {
            decide_sequential(self.0, model, self.1, self.2, self.3)
        }
    }
    let check = Check(history, options, memory_max, should_stop);
    models::visit(model, options.initial.as_ref(), check)
}
