//! Handles registers, whose write order is unknown: of any two writers of a key, either may be first.
//!
//! A choice that would close a cycle forces the opposite one, and if both would, no order exists (Papadimitriou's
//! polygraphs, pruned as in Cobra, Tan et al. 2020). [`repair`](super::repair) finds an order if there is one. If
//! not, this module finds a cycle that shows why.

use super::allowance::Allowance;
use super::database::{Database, START};
use super::dependencies::Nodes;
use super::graph::{EDGE_BYTES, Edge, Edges, Graph};
use super::infer::{INITIAL_READERS_MAX, Inferred};
use super::repair::OrderRepair;
use checker_core::budget::Budget;

/// The maximum number of nodes for which the transitive closure is stored.
const NODES_MAX: usize = 1 << 12;

/// The most pairs of transactions that the closure is asked about, and the bytes for one with its edge.
const PAIRS_MAX: usize = 1 << 23;
const PAIR_BYTES: u64 = 48 + EDGE_BYTES;

/// The transitive closure of a graph, as a bit matrix.
struct Reachability {
    words: usize,
    bits: Vec<u64>,
}

impl Reachability {
    /// Returns `None` if the graph has a cycle or too many nodes.
    fn new(graph: &Graph) -> Option<Self> {
        let sorted = graph.sorted();
        if sorted.len() > NODES_MAX {
            return None;
        }
        let order = sorted.order().ok()?;
        let words = sorted.len().div_ceil(64);
        let mut after = Reachability {
            words,
            bits: vec![0; words * sorted.len()],
        };
        for &node in order.iter().rev() {
            for &(to, _) in sorted.after(node) {
                after.join(node as usize, to as usize);
            }
        }
        Some(after)
    }

    fn has(&self, from: u32, to: u32) -> bool {
        from == to || self.bits[from as usize * self.words + to as usize / 64] >> (to % 64) & 1 == 1
    }

    fn join(&mut self, from: usize, to: usize) {
        self.bits[from * self.words + to / 64] |= 1 << (to % 64);
        for word in 0..self.words {
            self.bits[from * self.words + word] |= self.bits[to * self.words + word];
        }
    }

    fn add(&mut self, from: u32, to: u32) {
        if self.has(from, to) {
            return;
        }
        for node in 0..(self.bits.len() / self.words) as u32 {
            if self.has(node, from) && !self.has(node, to) {
                self.join(node as usize, to as usize);
            }
        }
    }
}

/// The writers of one key, each with its readers.
struct KeyWriters {
    key: u32,
    writers: Vec<(u32, Vec<u32>)>,
}

/// Collects the writers of each key. Under snapshot isolation this includes unread appends, because writers of the same
/// key must not overlap.
fn keys(database: &Database<'_>, inferred: &Inferred, is_snapshot: bool) -> Vec<KeyWriters> {
    let mut keys: Vec<KeyWriters> = Vec::new();
    let mut places = vec![usize::MAX; database.keys.len()];
    for (key, writers) in inferred.writers.iter().enumerate() {
        if !writers.is_empty() {
            places[key] = keys.len();
            let all = std::iter::once(START).chain(writers.iter().copied());
            keys.push(KeyWriters {
                key: key as u32,
                writers: all.map(|writer| (writer, Vec::new())).collect(),
            });
        }
    }
    for (key, writers) in inferred.unread.iter().enumerate() {
        if is_snapshot && writers.len() > 1 {
            let all = std::iter::once(START).chain(writers.iter().copied());
            keys.push(KeyWriters {
                key: key as u32,
                writers: all.map(|writer| (writer, Vec::new())).collect(),
            });
        }
    }
    for view in &inferred.views {
        if let Some(key) = keys.get_mut(places[view.key as usize])
            && let Ok(place) = key.writers.binary_search_by_key(&view.writer, |writer| writer.0)
        {
            key.writers[place].1.push(view.txn);
        }
    }
    keys
}

/// The result of searching for a write order.
pub(super) enum OrderOutcome {
    /// A valid order of the transactions. Under snapshot isolation, it is the order of their ends.
    Order(Vec<u32>),
    /// The graph now contains a cycle, and only edges that hold in any order of the writes.
    Cycle,
    /// The graph now contains a cycle, with the edges of one order of two writes that are possible in neither.
    DeducedCycle,
    /// Every order was tried, and none is valid.
    None,
    /// The budget or the memory ran out.
    Unknown,
}

pub(super) fn decide(
    database: &Database<'_>,
    inferred: &Inferred,
    graph: &mut Graph,
    nodes: Nodes,
    budget: &mut Budget<'_>,
    mut memory: Allowance,
) -> OrderOutcome {
    // The search keeps the graph in both directions.
    if memory.take(graph.edge_count(), EDGE_BYTES).is_none() {
        return OrderOutcome::Unknown;
    }
    let Some(mut mending) = OrderRepair::new(database, inferred, graph, nodes, memory) else {
        return OrderOutcome::Cycle;
    };
    match mending.run(budget) {
        Some(Some(order)) => return OrderOutcome::Order(order),
        Some(None) => {}
        None => return OrderOutcome::Unknown,
    }
    // No order exists. Look for a cycle that shows why.
    let keys = keys(database, inferred, nodes.is_snapshot);
    let count_pairs = |key: &KeyWriters| key.writers.len() * (key.writers.len() / 2 + INITIAL_READERS_MAX);
    let pairs: usize = keys.iter().map(count_pairs).sum();
    let fits = graph.node_count() <= NODES_MAX
        && memory.take(graph.node_count().pow(2) / 8, 1).is_some()
        && pairs <= memory.room(PAIR_BYTES).min(PAIRS_MAX);
    if !fits {
        let Some(edges) = mending.contradiction() else {
            return OrderOutcome::None;
        };
        edges.into_iter().for_each(|(from, to, edge)| graph.add(from, to, edge));
        return if graph.is_full() {
            OrderOutcome::None
        } else {
            OrderOutcome::DeducedCycle
        };
    }
    drop(mending);
    // The initial version precedes all others. Where it has many readers, the graph says so already.
    for key in keys.iter().filter(|key| key.writers[0].1.len() <= INITIAL_READERS_MAX) {
        let first = &key.writers[0].1;
        for &(writer, _) in &key.writers[1..] {
            for &reader in first {
                if reader != writer {
                    let (from, to) = nodes.ends(reader, writer, Edge::ReadWrite(key.key));
                    graph.add(from, to, Edge::ReadWrite(key.key));
                }
            }
        }
    }
    if graph.sorted().order().is_err() {
        return OrderOutcome::Cycle;
    }
    if let Some(mut after) = Reachability::new(graph)
        && prune(&keys, graph, nodes, &mut after, budget) == Some(false)
        && !graph.is_full()
    {
        return OrderOutcome::DeducedCycle;
    }
    OrderOutcome::None
}

/// Applies forced choices until none remain. Returns `false` if both sides of some choice are impossible.
fn prune(
    keys: &[KeyWriters],
    graph: &mut Graph,
    nodes: Nodes,
    after: &mut Reachability,
    budget: &mut Budget<'_>,
) -> Option<bool> {
    let mut open: Vec<(usize, usize, usize)> = Vec::new();
    for (index, key) in keys.iter().enumerate() {
        for one in 1..key.writers.len() {
            budget.step(key.writers.len() as u64)?;
            open.extend((one + 1..key.writers.len()).map(|other| (index, one, other)));
        }
    }
    loop {
        let before = open.len();
        let mut left = Vec::with_capacity(before);
        for (index, one, other) in open {
            let key = &keys[index];
            budget.step(1 + (key.writers[one].1.len() + key.writers[other].1.len()) as u64 / 8)?;
            let may = |first: usize, second: usize| {
                let ((writer, readers), later) = (&key.writers[first], key.writers[second].0);
                !after.has(nodes.begin(later), nodes.end(*writer))
                    && !readers
                        .iter()
                        .any(|&reader| reader != later && after.has(nodes.end(later), nodes.begin(reader)))
            };
            let (first, second) = match (may(one, other), may(other, one)) {
                (true, true) => {
                    left.push((index, one, other));
                    continue;
                }
                (true, false) => (one, other),
                (false, true) => (other, one),
                (false, false) => {
                    // Either way there is a cycle: take one.
                    choose(key, one, other, graph, nodes, None);
                    return Some(false);
                }
            };
            let added = choose(key, first, second, graph, nodes, Some(after));
            budget.step(added * (after.bits.len() / after.words) as u64 / 8)?;
        }
        open = left;
        if open.len() == before || open.is_empty() {
            return Some(true);
        }
    }
}

/// Orders the first writer and its readers before the second writer. Returns the number of new edges.
fn choose(
    key: &KeyWriters,
    first: usize,
    second: usize,
    graph: &mut Graph,
    nodes: Nodes,
    mut after: Option<&mut Reachability>,
) -> u64 {
    let mut added = 0;
    let ((writer, readers), later) = (&key.writers[first], key.writers[second].0);
    let mut add = |from, to, edge| {
        let (from, to) = nodes.ends(from, to, edge);
        if after.as_ref().is_some_and(|after| after.has(from, to)) {
            return;
        }
        added += 1;
        graph.add(from, to, edge);
        if let Some(after) = &mut after {
            after.add(from, to);
        }
    };
    add(*writer, later, Edge::DeducedWrite(key.key));
    for &reader in readers.iter().filter(|&&reader| reader != later) {
        add(reader, later, Edge::ReadWrite(key.key));
    }
    added
}
