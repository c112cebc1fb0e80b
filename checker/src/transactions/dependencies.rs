//! The dependency graph that decides each isolation level.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use hashbrown::HashMap;
use rustc_hash::FxBuildHasher;

use super::allowance::Allowance;
use super::database::{Database, START, Txn};
use super::graph::{Edge, Edges};
use super::infer::{Dependency, Inferred, View};
use super::level::Level;
use super::visibility;
use crate::sort;

/// Maps transactions to graph nodes: either one each, or an even node for the reads and an odd node for the writes.
#[derive(Clone, Copy, Debug)]
pub(super) struct Nodes {
    pub(super) is_snapshot: bool,
}

impl Nodes {
    pub(super) fn of(level: Level) -> Self {
        Nodes {
            is_snapshot: level.is_snapshot(),
        }
    }

    pub(super) fn begin(self, txn: u32) -> u32 {
        if self.is_snapshot { 2 * txn } else { txn }
    }

    pub(super) fn end(self, txn: u32) -> u32 {
        if self.is_snapshot { 2 * txn + 1 } else { txn }
    }

    /// Returns the source and target nodes of an edge between two transactions.
    pub(super) fn ends(self, from: u32, to: u32, edge: Edge) -> (u32, u32) {
        match edge {
            Edge::ReadWrite(_) => (self.begin(from), self.end(to)),
            _ => (self.end(from), self.begin(to)),
        }
    }

    pub(super) fn count(self, txns: usize) -> usize {
        if self.is_snapshot { 2 * txns } else { txns }
    }

    /// Returns the transaction that `node` belongs to, or `None` for an auxiliary node.
    pub(super) fn txn(self, node: u32, txns: usize) -> Option<u32> {
        let txn = if self.is_snapshot { node / 2 } else { node };
        ((txn as usize) < txns && (node as usize) < self.count(txns)).then_some(txn)
    }
}

/// Builds the graph of known dependencies at `level`. Returns `None` if it does not fit into `memory`.
pub(super) fn graph<G: Edges>(
    database: &Database<'_>,
    inferred: &Inferred,
    level: Level,
    memory: Allowance,
) -> Option<G> {
    let (nodes, txns) = (Nodes::of(level), database.txns.len());
    let mut graph = G::new(nodes.count(txns), memory);
    match level {
        Level::MonotonicReadCommitted => visibility::add_monotonic(database, inferred, &mut graph),
        Level::ReadAtomic => visibility::add_atomic(database, inferred, &mut graph),
        Level::StrongSessionReadAtomic => {
            visibility::add_atomic(database, inferred, &mut graph);
            visibility::add_own_writes(database, inferred, &mut graph);
        }
        Level::Causal => visibility::add_causal(database, inferred, &mut graph, memory)?,
        Level::StrictSerializable => real_time(database, inferred, &mut graph),
        _ => (0..txns as u32).for_each(|txn| graph.add(nodes.begin(txn), nodes.end(txn), Edge::Step)),
    }
    let (takes_reads, takes_anti) = (level != Level::ReadUncommitted, level.has_anti_dependencies());
    let takes = |edge: Edge| match edge {
        Edge::WriteRead(_) => takes_reads,
        Edge::ReadWrite(_) => takes_anti,
        _ => true,
    };
    let depend = |graph: &mut G, from, to, edge| {
        if from != to && takes(edge) {
            let (from, to) = nodes.ends(from, to, edge);
            graph.add(from, to, edge);
        }
    };
    for (key, versions) in (0..).zip(&inferred.versions) {
        for pair in versions.windows(2) {
            depend(&mut graph, pair[0].writer, pair[1].writer, Edge::WriteWrite(key));
        }
    }
    for &View {
        txn,
        key,
        writer,
        length,
    } in &inferred.views
    {
        depend(&mut graph, writer, txn, Edge::WriteRead(key));
        if let Some(next) = inferred.versions[key as usize].get(length as usize + 1)
            && !next.is_void
        {
            depend(&mut graph, txn, next.writer, Edge::ReadWrite(key));
        }
    }
    for dependency in &inferred.dependencies {
        match *dependency {
            Dependency::UnderSnapshots(..) if !level.has_anti_dependencies() => {}
            Dependency::One(from, to, edge) | Dependency::UnderSnapshots(from, to, edge) => {
                depend(&mut graph, from, to, edge);
            }
            Dependency::All(ref from, ref to, edge) if takes(edge) => {
                let between = graph.node();
                for &from in from {
                    graph.add(nodes.ends(from, START, edge).0, between, Edge::Step);
                }
                for &to in to {
                    graph.add(between, nodes.ends(START, to, edge).1, edge);
                }
            }
            Dependency::All(..) => {}
        }
    }
    if level.uses_session_order() {
        sessions(database, inferred, |earlier, txn| {
            if earlier != START {
                depend(&mut graph, earlier, txn, Edge::Session);
            }
        });
    }
    (!graph.is_full()).then_some(graph)
}

/// Visits the transactions in invocation order, each with its client's previous one or [`START`]. A transaction of
/// unknown outcome is never a predecessor.
pub(super) fn sessions(database: &Database<'_>, inferred: &Inferred, mut visit: impl FnMut(u32, u32)) {
    let mut last: HashMap<u32, u32, FxBuildHasher> = HashMap::default();
    for txn in by_call(database, inferred) {
        let Txn { client, returned, .. } = database.txns[txn as usize];
        let last = last.entry(client).or_insert(START);
        visit(*last, txn);
        if returned.is_some() {
            *last = txn;
        }
    }
}

fn by_call(database: &Database<'_>, inferred: &Inferred) -> Vec<u32> {
    let mut order: Vec<u32> = committed(inferred).collect();
    sort::by_key(&mut order, |&txn| {
        let txn = &database.txns[txn as usize];
        (txn.call, txn.returned.unwrap_or(u64::MAX))
    });
    order
}

pub(super) fn committed(inferred: &Inferred) -> impl Iterator<Item = u32> {
    let is_committed = |&txn: &u32| inferred.is_committed[txn as usize];
    (START + 1..inferred.is_committed.len() as u32).filter(is_committed)
}

/// Puts each transaction after all that had returned before its call. A chain of nodes, one for each run of returns,
/// keeps the number of edges linear.
fn real_time(database: &Database<'_>, inferred: &Inferred, graph: &mut impl Edges) {
    let (mut in_flight, mut last) = (BinaryHeap::new(), None);
    for txn in by_call(database, inferred) {
        let Txn { call, returned, .. } = database.txns[txn as usize];
        let mut link = None;
        while let Some(&Reverse((end, earlier))) = in_flight.peek()
            && end < call
        {
            in_flight.pop();
            let link = *link.get_or_insert_with(|| graph.node());
            graph.add(earlier, link, Edge::Step);
        }
        if let Some((last, link)) = last.zip(link) {
            graph.add(last, link, Edge::Step);
        }
        last = link.or(last);
        if let Some(last) = last {
            graph.add(last, txn, Edge::RealTime);
        }
        in_flight.extend(returned.map(|end| Reverse((end, txn))));
    }
}
