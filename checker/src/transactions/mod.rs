//! Checks transactions at every isolation level, from read uncommitted to strict serializability.
//!
//! A history becomes an [`IsolationReport`] in stages. `database` indexes the transactions, and `infer` derives what
//! their responses show, with version orders from `lists` and `hints`. `dependencies` builds their graph.
//! `visibility` adds the edges for levels below snapshot isolation, and `polygraph` and `repair` add those for
//! registers, whose version order is unknown. `graph` and `cycles` find the cycles, which `tally` counts, `report`
//! describes and `picture` draws. `allowance` keeps all of it within a limit.
//!
//! [`Level`] defines each level. The verdict is exact if no value is written to a key twice. Lists take linear
//! time at all levels, with a factor of the number of clients at *causal*. So do registers below snapshot isolation.
//! From that level up the problem is NP-complete, and the verdict is *unknown* if the budget runs out.
//!
//! A refusal names each kind of anomaly as the literature does, and shows the transactions of its cycles. A failed
//! transaction did not happen. One of unknown outcome did if any transaction read from it.
//!
//! `tests/suite/isolation.rs` checks every level against all orders, and `tests/suite/anomalies.rs` plants each
//! anomaly.
//!
//! ```
//! use checker::history::History;
//! use checker::transactions::{Level, IsolationVerdict, check};
//!
//! let skew =
//! br#"{"client":1,"op":"txn","key":null,"value":[["r","x"],["append","y",1]],"output":[[]],"call":1,"return":8}
//! {"client":2,"op":"txn","key":null,"value":[["r","y"],["append","x",2]],"output":[[]],"call":2,"return":9}
//! "#;
//! let history = History::read(&skew[..])?;
//! assert!(matches!(check(&history, &[], Level::SnapshotIsolation, 1_000)?.verdict, IsolationVerdict::Consistent));
//! let report = check(&history, &[], Level::Serializable, 1_000)?;
//! let IsolationVerdict::Inconsistent(anomalies) = report.verdict else { panic!("it is write skew") };
//! assert_eq!((anomalies[0].name, anomalies[0].about), ("G2-item", "write skew"));
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

pub(crate) mod allowance;
mod cycles;
mod database;
mod decide;
mod dependencies;
mod graph;
mod hints;
mod infer;
mod level;
mod lists;
#[cfg(feature = "pictures")]
pub(crate) mod picture;
mod polygraph;
mod repair;
mod report;
mod tally;
mod visibility;

use crate::history::{Atom, History, Op, Operation, OperationId, OwnedValue};
use crate::internal::models::Transactions;
use crate::models::{ModelMismatch, Sequential};
use checker_core::budget::Budget;

pub use level::{Level, UnknownLevel};
pub use report::{Anomaly, Link};
pub use tally::AnomalyCount;

use allowance::Allowance;
use database::Database;
use decide::{Resolution, Scope, decide};

/// The bytes for a transaction, a step and a key in the index, the inference and the nodes of the graphs.
const TXN_BYTES: u64 = 160;
const STEP_BYTES: u64 = 64;
const KEY_BYTES: u64 = 400;

/// Whether a history satisfies an isolation level.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum IsolationVerdict {
    /// The level holds.
    Consistent,
    /// The level is violated. Holds an example of each kind of anomaly, worst first, and further ones up to eight in
    /// all.
    Inconsistent(Vec<Anomaly>),
    /// The check was inconclusive, for the given reason.
    Unknown(String),
}

/// The result of [`check`].
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct IsolationReport {
    /// The level that was checked.
    pub level: Level,
    /// The number of transactions in the history.
    pub transactions: usize,
    /// The number of transactions with an unknown outcome.
    pub unknown_outcomes: usize,
    /// The number of transactions that took effect and returned.
    pub succeeded: usize,
    /// The number of distinct keys; 0 if the memory did not suffice to index them.
    pub keys: usize,
    /// Whether the level holds.
    pub verdict: IsolationVerdict,
    /// Each kind of anomaly that was found, in the order of the verdict's examples.
    pub counts: Vec<AnomalyCount>,
    /// Whether the verdict is unknown because of the limit on memory.
    pub is_out_of_memory: bool,
}

/// Checks `history` against `level`, searching for at most `steps` steps. `initial` gives the registers' initial
/// values.
///
/// # Errors
///
/// When an operation is not a valid transaction.
pub fn check(
    history: &History,
    initial: &[(OwnedValue, OwnedValue)],
    level: Level,
    steps: u64,
) -> Result<IsolationReport, ModelMismatch> {
    check_isolation(history, initial, level, steps, u64::MAX, None)
}

/// Like [`check`], but uses at most about `memory_max` bytes besides the history, and polls `should_stop` every few
/// thousand steps. If that returns `true`, the verdict is unknown.
///
/// # Errors
///
/// See [`check`].
pub fn check_isolation(
    history: &History,
    initial: &[(OwnedValue, OwnedValue)],
    level: Level,
    steps: u64,
    memory_max: u64,
    should_stop: Option<&dyn Fn() -> bool>,
) -> Result<IsolationReport, ModelMismatch> {
    let (unknown_outcomes, succeeded) = history.outcomes();
    let mut result = IsolationReport {
        level,
        transactions: history.len(),
        unknown_outcomes,
        succeeded,
        keys: 0,
        verdict: IsolationVerdict::Unknown(
            "the transactions and their dependencies do not fit into the memory".to_owned(),
        ),
        counts: Vec::new(),
        is_out_of_memory: true,
    };
    let mut memory = Allowance::new(memory_max);
    if validate(history, &mut memory)?.is_none() {
        return Ok(result);
    }
    let all = history.ids().map(|id| (id, history.operation(id)));
    let database = Database::new(history, initial, all);
    result.keys = database.keys.len();
    if memory.take(result.keys, KEY_BYTES).is_none() {
        return Ok(result);
    }
    let mut budget = Budget::new(steps, u64::MAX, should_stop);
    result.verdict = match decide(&database, level, Scope::EveryKind, &mut budget, memory) {
        Resolution::Order(_) => IsolationVerdict::Consistent,
        Resolution::Impossible(tally) => {
            let (counts, examples) = tally.report(&database, level);
            result.counts = counts;
            IsolationVerdict::Inconsistent(examples)
        }
        Resolution::Unknown(why) => IsolationVerdict::Unknown(why),
        Resolution::OutOfMemory => return Ok(result),
    };
    result.is_out_of_memory = false;
    Ok(result)
}

/// Checks that each operation is a transaction, and takes the memory to index it. Returns `None` once that runs out.
fn validate(history: &History, memory: &mut Allowance) -> Result<Option<()>, ModelMismatch> {
    let model = Transactions::default();
    for id in history.ids() {
        let operation = history.operation(id);
        if let Some(what) = model.mismatch(history, operation.op, operation.output) {
            return Err(ModelMismatch::new(history, id, Sequential::name(&model), what));
        }
        let steps = match operation.op {
            Op::Txn {
                value: Atom::List(steps),
                ..
            } => history.list(steps).len(),
            _ => 0,
        };
        if memory.take(1, TXN_BYTES + steps as u64 * STEP_BYTES).is_none() {
            return Ok(None);
        }
    }
    Ok(Some(()))
}

/// Returns a serial order of the operations in `known` that respects real time, or else the operations that contradict
/// each other. Returns `None` if this cannot be decided within `budget`.
pub(crate) fn strict_order(
    history: &History,
    initial: &[(OwnedValue, OwnedValue)],
    known: impl Iterator<Item = (OperationId, Operation)>,
    budget: &mut Budget<'_>,
) -> Option<Result<Vec<OperationId>, Vec<OperationId>>> {
    let mut database = Database::new(history, initial, known);
    // Linearizability concerns only what clients saw, so the model ignores hints.
    database.hints.clear();
    let level = Level::StrictSerializable;
    match decide(&database, level, Scope::OneAnomaly, budget, Allowance::UNLIMITED) {
        Resolution::Order(order) => {
            let ids = order.into_iter().filter_map(|txn| database.txns[txn as usize].id);
            Some(Ok(ids.collect()))
        }
        Resolution::Impossible(tally) => Some(Err(tally.pick_transactions(&database, level))),
        Resolution::Unknown(_) | Resolution::OutOfMemory => None,
    }
}
