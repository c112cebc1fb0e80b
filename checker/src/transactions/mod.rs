//! Transactions at every level of isolation, from read committed to strict serialisability.
//!
//! Owns the way from a history of transactions to a [`Report`]. `database` brings the transactions into a form, `infer`
//! says what their answers show, with the order of versions from `lists` and `hints`; `level` makes a graph of that,
//! `seen` adds what follows below snapshots and `polygraph` with `mending` what follows for registers, whose versions
//! nobody knows the order of; `graph` and `cycles` find the shortest cycle, `report` has the words and `picture` the
//! drawing.
//!
//! What a level asks for is in [`Level`]. The verdict is exact where every value is written once to a key: for lists it
//! takes linear time at all levels (but a number for each client at *causal*); for registers it does below snapshots,
//! and from there on the problem is NP-complete, with a budget whose end says *unknown*. A refusal names the anomaly as
//! the literature does, and shows the transactions of the shortest cycle. A transaction that failed did not happen; one
//! of unknown outcome did if somebody has read from it.
//!
//! ```
//! use checker::history::History;
//! use checker::transactions::{Level, Verdict, check};
//!
//! let skew = br#"{"client":1,"op":"txn","key":null,"value":[["r","x"],["append","y",1]],"output":[[]],"call":1,"return":8}
//! {"client":2,"op":"txn","key":null,"value":[["r","y"],["append","x",2]],"output":[[]],"call":2,"return":9}
//! "#;
//! let history = History::read(&skew[..])?;
//! assert!(matches!(check(&history, &[], Level::SnapshotIsolation, 1_000)?.verdict, Verdict::Consistent));
//! let report = check(&history, &[], Level::Serializable, 1_000)?;
//! let Verdict::Inconsistent(anomalies) = report.verdict else { panic!("it is write skew") };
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
mod mending;
mod picture;
mod polygraph;
mod report;
mod seen;

use crate::budget::Budget;
use crate::history::{History, Operation, OperationId, OwnedValue};
use crate::models::{Misfit, Sequential, Transactions};

pub use level::{Level, NoLevel};
pub use picture::picture;
pub use report::{Anomaly, Link};

use database::{Database, START, Unfit};
use graph::{Bare, Edge, Edges, Graph};
use infer::Inferred;
use level::Nodes;
use polygraph::Outcome;

/// Most anomalies of one report.
const ANOMALIES_MAX: usize = 8;

/// The answer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// The level holds.
    Consistent,
    /// It does not: at most eight anomalies, the worst first.
    Inconsistent(Vec<Anomaly>),
    /// Why nothing can be said.
    Unknown(String),
}

/// What [`check`] found.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Report {
    /// What was asked for.
    pub level: Level,
    /// Transactions in the history.
    pub transactions: usize,
    /// Of those, how many have an unknown outcome.
    pub unknown_outcomes: usize,
    /// How many took effect and returned.
    pub succeeded: usize,
    /// Keys of the database.
    pub keys: usize,
    /// The answer.
    pub verdict: Verdict,
}

/// Checks the transactions of `history`, whose registers hold what `initial` says at the start, with at most `steps`
/// steps of search.
///
/// # Errors
///
/// When an operation is no transaction.
pub fn check(
    history: &History,
    initial: &[(OwnedValue, OwnedValue)],
    level: Level,
    steps: u64,
) -> Result<Report, Misfit> {
    check_until(history, initial, level, steps, None)
}

/// As [`check`], and `should_stop` is asked every few thousand steps; once it says yes, the verdict is unknown.
///
/// # Errors
///
/// As [`check`].
pub fn check_until(
    history: &History,
    initial: &[(OwnedValue, OwnedValue)],
    level: Level,
    steps: u64,
    should_stop: Option<&dyn Fn() -> bool>,
) -> Result<Report, Misfit> {
    let model = Transactions::default();
    for id in history.ids() {
        let operation = history.operation(id);
        if let Some(what) = model.misfit(history, operation.op, operation.output) {
            return Err(Misfit::new(history, id, Sequential::name(&model), what));
        }
    }
    let all = history.ids().map(|id| (id, history.operation(id)));
    let database = Database::new(history, initial, all);
    let verdict = match decide(&database, level, &mut Budget::new(steps, u64::MAX, should_stop)) {
        Decision::Order(_) => Verdict::Consistent,
        Decision::Impossible(anomalies) => Verdict::Inconsistent(anomalies),
        Decision::Unknown(why) => Verdict::Unknown(why),
    };
    let (unknown_outcomes, succeeded) = history.outcomes();
    Ok(Report {
        level,
        transactions: history.len(),
        unknown_outcomes,
        succeeded,
        keys: database.keys.len(),
        verdict,
    })
}

/// An order in which the operations, of which `known` tells all that is known, may have taken effect one after another
/// in real time, or those that contradict each other; `None`: nobody can tell within `budget`.
pub(crate) fn strict_order(
    history: &History,
    initial: &[(OwnedValue, OwnedValue)],
    known: impl Iterator<Item = (OperationId, Operation)>,
    budget: &mut Budget<'_>,
) -> Option<Result<Vec<OperationId>, Vec<OperationId>>> {
    let mut database = Database::new(history, initial, known);
    // Linearizability is about what clients saw: the model does not know hints.
    database.hints.clear();
    match decide(&database, Level::StrictSerializable, budget) {
        Decision::Order(order) => {
            let ids = order.into_iter().filter_map(|txn| database.txns[txn as usize].id);
            Some(Ok(ids.collect()))
        }
        Decision::Impossible(anomalies) => Some(Err(anomalies.into_iter().next()?.transactions)),
        Decision::Unknown(_) => None,
    }
}

enum Decision {
    /// The transactions in an order that keeps all that is known.
    Order(Vec<u32>),
    Impossible(Vec<Anomaly>),
    Unknown(String),
}

fn decide(database: &Database<'_>, level: Level, budget: &mut Budget<'_>) -> Decision {
    let inferred = match infer::infer(database, level) {
        Ok(inferred) => inferred,
        Err(Unfit(why)) => return Decision::Unknown(why),
    };
    let direct: Vec<Anomaly> = inferred
        .direct
        .iter()
        .filter(|direct| direct.kind.is_forbidden(level))
        .take(ANOMALIES_MAX)
        .map(|direct| direct.anomaly(database))
        .collect();
    if !direct.is_empty() {
        return Decision::Impossible(direct);
    }
    let nodes = Nodes::of(level);
    let has_registers = level.has_anti_dependencies() && inferred.has_registers(database);
    if !has_registers && let Some(mut graph) = level::graph::<Bare>(database, &inferred, level) {
        if nodes.is_snapshot {
            guess_unread(database, &inferred, &mut graph, nodes);
        }
        if let Some(order) = graph.order() {
            return ordered(&inferred, order, nodes);
        }
    }
    let Some(graph) = level::graph::<Graph>(database, &inferred, level) else {
        let too_many = "there are too many clients for the clocks of causal consistency; check a part of the history";
        return Decision::Unknown(too_many.to_owned());
    };
    if has_registers || nodes.is_snapshot && inferred.unread.iter().any(|unread| unread.len() > 1) {
        return registers(database, &inferred, graph, nodes, budget);
    }
    acyclic(database, &inferred, &graph, nodes)
}

/// The transactions that took effect, by where their ends stand in an `order` of nodes.
fn ordered(inferred: &Inferred, order: Vec<u32>, nodes: Nodes) -> Decision {
    let ends = order.into_iter().filter_map(|node| {
        let txn = nodes.txn(node, inferred.is_committed.len())?;
        let counts = nodes.end(txn) == node && txn != START && inferred.is_committed[txn as usize];
        counts.then_some(txn)
    });
    Decision::Order(ends.collect())
}

/// Whether all that is known has an order.
fn acyclic(database: &Database<'_>, inferred: &Inferred, graph: &Graph, nodes: Nodes) -> Decision {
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
    anomalies.sort_by_key(|anomaly| (anomaly.name, anomaly.cycle.len()));
    Decision::Impossible(anomalies)
}

/// Under snapshots even the appends that nobody has read need an order. Tries the one in which they returned.
fn guess_unread(database: &Database<'_>, inferred: &Inferred, graph: &mut Bare, nodes: Nodes) {
    for (key, unread) in (0..).zip(&inferred.unread) {
        let mut order = unread.clone();
        order.sort_by_key(|&txn| {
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
) -> Decision {
    match polygraph::decide(database, inferred, &mut graph, nodes, budget) {
        Outcome::Order(order) => Decision::Order(order.into_iter().filter(|&txn| txn != START).collect()),
        Outcome::Cycle => acyclic(database, inferred, &graph, nodes),
        Outcome::None => Decision::Impossible(vec![report::no_order()]),
        Outcome::Unknown(why) => Decision::Unknown(why.to_owned()),
    }
}
