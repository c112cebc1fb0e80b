//! Checks transactions at every isolation level, from read committed to strict serializability.
//!
//! A history becomes a [`IsolationReport`] in stages. `database` indexes the transactions, and `infer` derives what
//! their responses show, with version orders from `lists` and `hints`. `level` builds the dependency graph.
//! `visibility` adds the edges for levels below snapshot isolation, and `polygraph` and `repair` add those for
//! registers, whose version order is unknown. `graph` and `cycles` find the shortest cycle, which `report` describes
//! and `picture` draws.
//!
//! [`Level`] defines each level. The verdict is exact if no value is written to the same key twice. Lists take linear
//! time at all levels, with a factor of the number of clients at *causal*. So do registers below snapshot isolation.
//! From that level up the problem is NP-complete, and the verdict is *unknown* if the budget runs out.
//!
//! A refusal gives the anomaly's name from the literature, and shows the transactions of the shortest cycle. A failed
//! transaction did not happen. One of unknown outcome did if any transaction read from it.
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

mod cycles;
mod database;
mod graph;
mod hints;
mod infer;
mod level;
mod lists;
#[cfg(feature = "pictures")]
mod picture;
mod polygraph;
mod repair;
mod report;
mod visibility;

use crate::budget::Budget;
use crate::history::{History, Operation, OperationId, OwnedValue};
use crate::models::{ModelMismatch, Sequential, Transactions};
use crate::sort;

pub use level::{Level, UnknownLevel};
#[cfg(feature = "pictures")]
pub use picture::picture;
pub use report::{Anomaly, Link};

use database::{Database, START, Unanalyzable};
use graph::{Edge, Edges, Graph, UnlabeledGraph};
use infer::Inferred;
use level::Nodes;
use polygraph::OrderOutcome;

/// The maximum number of anomalies in a report.
const ANOMALIES_MAX: usize = 8;

/// Whether a history satisfies an isolation level.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum IsolationVerdict {
    /// The level holds.
    Consistent,
    /// The level is violated. Holds at most eight anomalies, worst first.
    Inconsistent(Vec<Anomaly>),
    /// The check was inconclusive, for the given reason.
    Unknown(String),
}

/// The result of [`check`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct IsolationReport {
    /// The level that was checked.
    pub level: Level,
    /// The number of transactions in the history.
    pub transactions: usize,
    /// The number of transactions with an unknown outcome.
    pub unknown_outcomes: usize,
    /// The number of transactions that took effect and returned.
    pub succeeded: usize,
    /// The number of distinct keys.
    pub keys: usize,
    /// Whether the level holds.
    pub verdict: IsolationVerdict,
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
    check_until(history, initial, level, steps, None)
}

/// Like [`check`], but polls `should_stop` every few thousand steps. If it returns `true`, the verdict is unknown.
///
/// # Errors
///
/// See [`check`].
pub fn check_until(
    history: &History,
    initial: &[(OwnedValue, OwnedValue)],
    level: Level,
    steps: u64,
    should_stop: Option<&dyn Fn() -> bool>,
) -> Result<IsolationReport, ModelMismatch> {
    let model = Transactions::default();
    for id in history.ids() {
        let operation = history.operation(id);
        if let Some(what) = model.mismatch(history, operation.op, operation.output) {
            return Err(ModelMismatch::new(history, id, Sequential::name(&model), what));
        }
    }
    let all = history.ids().map(|id| (id, history.operation(id)));
    let database = Database::new(history, initial, all);
    let verdict = match decide(&database, level, &mut Budget::new(steps, u64::MAX, should_stop)) {
        Resolution::Order(_) => IsolationVerdict::Consistent,
        Resolution::Impossible(anomalies) => IsolationVerdict::Inconsistent(anomalies),
        Resolution::Unknown(why) => IsolationVerdict::Unknown(why),
    };
    let (unknown_outcomes, succeeded) = history.outcomes();
    Ok(IsolationReport {
        level,
        transactions: history.len(),
        unknown_outcomes,
        succeeded,
        keys: database.keys.len(),
        verdict,
    })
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
    match decide(&database, Level::StrictSerializable, budget) {
        Resolution::Order(order) => {
            let ids = order.into_iter().filter_map(|txn| database.txns[txn as usize].id);
            Some(Ok(ids.collect()))
        }
        Resolution::Impossible(anomalies) => Some(Err(anomalies.into_iter().next()?.transactions)),
        Resolution::Unknown(_) => None,
    }
}

enum Resolution {
    /// An order of the transactions that respects all known dependencies.
    Order(Vec<u32>),
    Impossible(Vec<Anomaly>),
    Unknown(String),
}

fn decide(database: &Database<'_>, level: Level, budget: &mut Budget<'_>) -> Resolution {
    let inferred = match infer::infer(database, level) {
        Ok(inferred) => inferred,
        Err(Unanalyzable(why)) => return Resolution::Unknown(why),
    };
    let direct: Vec<Anomaly> = inferred
        .direct
        .iter()
        .filter(|direct| direct.kind.is_forbidden(level))
        .take(ANOMALIES_MAX)
        .map(|direct| direct.anomaly(database))
        .collect();
    if !direct.is_empty() {
        return Resolution::Impossible(direct);
    }
    let nodes = Nodes::of(level);
    let has_registers = level.has_anti_dependencies() && inferred.has_registers();
    if !has_registers && let Some(mut graph) = level::graph::<UnlabeledGraph>(database, &inferred, level) {
        if nodes.is_snapshot {
            guess_unread(database, &inferred, &mut graph, nodes);
        }
        if let Some(order) = graph.order() {
            return ordered(&inferred, order, nodes);
        }
    }
    let Some(graph) = level::graph::<Graph>(database, &inferred, level) else {
        let too_many = "there are too many clients for the clocks of causal consistency; check a part of the history";
        return Resolution::Unknown(too_many.to_owned());
    };
    if has_registers || nodes.is_snapshot && inferred.unread.iter().any(|unread| unread.len() > 1) {
        return registers(database, &inferred, graph, nodes, budget);
    }
    acyclic(database, &inferred, &graph, nodes)
}

/// Orders the transactions that took effect by the position of their end nodes in `order`.
fn ordered(inferred: &Inferred, order: Vec<u32>, nodes: Nodes) -> Resolution {
    let ends = order.into_iter().filter_map(|node| {
        let txn = nodes.txn(node, inferred.is_committed.len())?;
        let counts = nodes.end(txn) == node && txn != START && inferred.is_committed[txn as usize];
        counts.then_some(txn)
    });
    Resolution::Order(ends.collect())
}

/// Returns an order if `graph` is acyclic, and its anomalies otherwise.
fn acyclic(database: &Database<'_>, inferred: &Inferred, graph: &Graph, nodes: Nodes) -> Resolution {
    let sorted = graph.sorted();
    let components = match sorted.order() {
        Ok(order) => return ordered(inferred, order, nodes),
        Err(components) => components,
    };
    let anomaly = |component: &Vec<u32>| {
        let (cycle, is_shortest) = cycles::shortest(&sorted, component, nodes, database.txns.len());
        report::anomaly_of(database, &cycle, is_shortest)
    };
    let mut anomalies: Vec<Anomaly> = components.iter().take(ANOMALIES_MAX).map(anomaly).collect();
    sort::by(&mut anomalies, &|one, other| {
        (one.name, one.cycle.len()).cmp(&(other.name, other.cycle.len()))
    });
    Resolution::Impossible(anomalies)
}

/// Under snapshot isolation, even unread appends need an order. Tries the order in which they returned.
fn guess_unread(database: &Database<'_>, inferred: &Inferred, graph: &mut UnlabeledGraph, nodes: Nodes) {
    for (key, unread) in (0..).zip(&inferred.unread) {
        let mut order = unread.clone();
        sort::by_key(&mut order, |&txn| {
            let txn = &database.txns[txn as usize];
            (txn.returned.unwrap_or(u64::MAX), txn.call)
        });
        for pair in order.windows(2) {
            graph.add(nodes.end(pair[0]), nodes.begin(pair[1]), Edge::WriteWrite(key));
        }
    }
}

fn registers(
    database: &Database<'_>,
    inferred: &Inferred,
    mut graph: Graph,
    nodes: Nodes,
    budget: &mut Budget<'_>,
) -> Resolution {
    match polygraph::decide(database, inferred, &mut graph, nodes, budget) {
        OrderOutcome::Order(order) => Resolution::Order(order.into_iter().filter(|&txn| txn != START).collect()),
        OrderOutcome::Cycle => acyclic(database, inferred, &graph, nodes),
        OrderOutcome::None => Resolution::Impossible(vec![report::no_order()]),
        OrderOutcome::Unknown(why) => Resolution::Unknown(why.to_owned()),
    }
}
