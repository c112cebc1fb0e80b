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

use crate::history::{Atom, History, Op, OperationId};
use crate::internal::models::{self, Visitor};
use crate::linearizability::{CheckError, Options, Spent};
use crate::models::{Model, ModelMismatch};

pub use conflict::Conflict;
pub use sequential::decide_sequential;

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
) -> Result<SequentialOutcome, CheckError> {
    struct Check<'a>(&'a History, &'a Options, u64, Option<&'a dyn Fn() -> bool>);
    impl Visitor for Check<'_> {
        type Output = Result<SequentialOutcome, ModelMismatch>;
        fn visit<M: Model>(self, model: &M) -> Self::Output {
            decide_sequential(self.0, model, self.1, self.2, self.3)
        }
    }
    let check = Check(history, options, memory_max, should_stop);
    Ok(models::visit(model, options.initial.as_ref(), check)??)
}
