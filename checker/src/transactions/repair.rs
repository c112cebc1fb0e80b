//! Searches for a transaction order by repairing a candidate until every read is explained.
//!
//! The search starts from a time-based order that respects all known dependencies, and executes the transactions in it.
//! It stops at the first one that finds a different register version than it read or, under snapshot isolation, whose
//! write conflicts with an intervening one. That identifies two writers of one key, one of which must come first along
//! with all its readers. If one choice would close a cycle, the other is forced. Otherwise the search picks the one
//! that moves less, and backtracks if that turns out wrong.
//!
//! Only pairs that the order gets wrong are ever decided. There are few, since a database executes most transactions in
//! the order it answers them. The order is maintained incrementally as edges are added (Pearce and Kelly 2006). When
//! both choices are impossible, the search flips the latest choice involved in the conflict, skipping unrelated ones
//! (Prosser 1993: conflict-directed backjumping). The problem is NP-complete, so the search has a budget.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use super::allowance::Allowance;
use super::database::{Database, START};
use super::dependencies::{Nodes, committed};
use super::graph::{Edge, Graph, SortedGraph};
use super::infer::Inferred;
use checker_core::budget::Budget;

const NONE: u32 = u32::MAX;

/// The bytes for a [`Choice`] or an [`AddedEdge`], and for an entry of [`Choice::follows`].
const ITEM_BYTES: u64 = 64;
const FOLLOWS_BYTES: u64 = 8;

/// What a transaction reads and writes, by key.
#[derive(Clone, Debug, Default)]
struct Task {
    is_there: bool,
    /// The (key, writer) of each read.
    reads: Vec<(u32, u32)>,
    writes: Vec<u32>,
    /// The last writer of each key in `writes` when the snapshot was taken.
    begun: Vec<u32>,
}

/// An edge that a choice has added.
struct AddedEdge {
    from: u32,
    to: u32,
    /// The previously added edges with the same source and the same target, respectively.
    before_from: u32,
    before_to: u32,
    /// The index of the choice that added the edge.
    by: u32,
}

/// An ordering of two transactions that wrote `key`.
#[derive(Clone, Copy, Debug)]
struct Pair {
    key: u32,
    first: u32,
    second: u32,
}

impl Pair {
    fn turned(self) -> Self {
        Pair {
            first: self.second,
            second: self.first,
            ..self
        }
    }
}

struct Choice {
    pair: Pair,
    /// The free choices that imply this one, in ascending order. A free choice lists itself.
    follows: Vec<u32>,
    /// The number of added edges before this choice.
    edges: usize,
    /// The memory that was left before this choice.
    memory: Allowance,
}

pub(super) struct OrderRepair {
    nodes: Nodes,
    tasks: Vec<Task>,
    /// The readers of each register version, sorted by key and writer.
    readers: Vec<((u32, u32), u32)>,
    after: SortedGraph,
    before: SortedGraph,
    added: Vec<AddedEdge>,
    last_from: Vec<u32>,
    last_to: Vec<u32>,
    /// The nodes in order, and the position of each node.
    order: Vec<u32>,
    place: Vec<u32>,
    /// The length of the prefix of `order` that has executed successfully.
    right: usize,
    /// The last writer of each key, and an undo log of (position, key, previous writer).
    held: Vec<u32>,
    changes: Vec<(usize, u32, u32)>,
    choices: Vec<Choice>,
    /// A pair for which neither order is possible, regardless of other choices.
    impossible: Option<Pair>,
    /// The last search that visited each node, and the edge that led to it.
    seen: Vec<u32>,
    via: Vec<(u32, u32)>,
    searches: u32,
    /// The memory that is left for choices.
    memory: Allowance,
}

impl OrderRepair {
    /// Returns `None` if the known dependencies already have a cycle.
    pub(super) fn new(
        database: &Database<'_>,
        inferred: &Inferred,
        graph: &Graph,
        nodes: Nodes,
        memory: Allowance,
    ) -> Option<Self> {
        let txns = database.txns.len();
        let mut tasks = vec![Task::default(); txns];
        for txn in committed(inferred) {
            tasks[txn as usize].is_there = true;
        }
        for (key, (writers, unread)) in inferred.writers.iter().zip(&inferred.unread).enumerate() {
            // Under snapshot isolation, unread appends must be ordered too.
            let unread = Some(unread).filter(|unread| nodes.is_snapshot && unread.len() > 1);
            for &writer in writers.iter().chain(unread.into_iter().flatten()) {
                tasks[writer as usize].writes.push(key as u32);
            }
        }
        let mut readers = Vec::new();
        for view in &inferred.views {
            if !database.is_list[view.key as usize] {
                tasks[view.txn as usize].reads.push((view.key, view.writer));
                readers.push(((view.key, view.writer), view.txn));
            }
        }
        readers.sort_unstable();
        readers.dedup();
        let (after, before) = (graph.sorted(), graph.reversed().sorted());
        // A single-node transaction took effect somewhere between its invocation and its response.
        let time = |node: u32| match nodes.txn(node, txns) {
            None | Some(START) => 0,
            Some(txn) => {
                let txn = &database.txns[txn as usize];
                let returned = txn.returned.unwrap_or(txn.call);
                if nodes.is_snapshot {
                    if node.is_multiple_of(2) { txn.call } else { returned }
                } else {
                    txn.call / 2 + returned / 2
                }
            }
        };
        let order = by_time(&after, time)?;
        let mut place = vec![0; order.len()];
        for (at, &node) in (0..).zip(&order) {
            place[node as usize] = at;
        }
        let count = order.len();
        Some(OrderRepair {
            nodes,
            tasks,
            readers,
            after,
            before,
            added: Vec::new(),
            last_from: vec![NONE; count],
            last_to: vec![NONE; count],
            order,
            place,
            right: 0,
            held: vec![START; database.keys.len()],
            changes: Vec::new(),
            choices: Vec::new(),
            impossible: None,
            seen: vec![0; count],
            via: vec![(NONE, NONE); count],
            searches: 0,
            memory,
        })
    }

    /// Searches for a valid order. Returns `Some(None)` if there is none, and `None` if the budget or the memory runs
    /// out.
    pub(super) fn run(&mut self, budget: &mut Budget<'_>) -> Option<Option<Vec<u32>>> {
        while let Some(pair) = self.execute(budget)? {
            if !self.decide(pair, budget)? {
                return Some(None);
            }
        }
        let txns = self.tasks.len();
        let ends = self.order.iter().filter_map(|&node| {
            let txn = self.nodes.txn(node, txns)?;
            (self.nodes.end(txn) == node && self.tasks[txn as usize].is_there).then_some(txn)
        });
        Some(Some(ends.collect()))
    }

    /// Resumes execution after the verified prefix. Returns the first conflicting pair of writers, or `Some(None)` on
    /// reaching the end.
    fn execute(&mut self, budget: &mut Budget<'_>) -> Option<Option<Pair>> {
        while self.right < self.order.len() {
            budget.step(1)?;
            let node = self.order[self.right];
            if let Some(txn) = self.nodes.txn(node, self.tasks.len())
                && self.tasks[txn as usize].is_there
                && let Some(pair) = self.execute_one(node, txn)
            {
                return Some(Some(pair));
            }
            self.right += 1;
        }
        Some(None)
    }

    fn execute_one(&mut self, node: u32, txn: u32) -> Option<Pair> {
        let OrderRepair { tasks, held, .. } = self;
        let task = &mut tasks[txn as usize];
        if self.nodes.begin(txn) == node {
            for &(key, writer) in &task.reads {
                let held = held[key as usize];
                if held != writer {
                    return Some(Pair {
                        key,
                        first: writer,
                        second: held,
                    });
                }
            }
            if self.nodes.is_snapshot {
                task.begun = task.writes.iter().map(|&key| held[key as usize]).collect();
            }
        }
        if self.nodes.end(txn) == node {
            if self.nodes.is_snapshot {
                for (&key, &begun) in task.writes.iter().zip(&task.begun) {
                    let held = held[key as usize];
                    if held != begun {
                        return Some(Pair {
                            key,
                            first: held,
                            second: txn,
                        });
                    }
                }
            }
            for &key in &task.writes {
                let before = std::mem::replace(&mut held[key as usize], txn);
                self.changes.push((self.right, key, before));
            }
        }
        None
    }

    /// Undoes execution from position `place` onward.
    fn rewind(&mut self, place: usize) {
        self.right = self.right.min(place);
        while let Some(&(at, key, before)) = self.changes.last()
            && at >= self.right
        {
            self.held[key as usize] = before;
            self.changes.pop();
        }
    }

    /// Commits to `pair` or its reverse. Returns `false` if the search is exhausted.
    fn decide(&mut self, pair: Pair, budget: &mut Budget<'_>) -> Option<bool> {
        if pair.second == START {
            unreachable!("what was there at the start is never found after a write");
        }
        let forth = self.obstacle(pair, budget)?;
        let back = if pair.first == START {
            // Nothing was written before the start.
            Some(Vec::new())
        } else {
            self.obstacle(pair.turned(), budget)?
        };
        let conflict = match (forth, back) {
            (None, None) => {
                let pair = if self.moved(pair) <= self.moved(pair.turned()) {
                    pair
                } else {
                    pair.turned()
                };
                let own = self.choices.len() as u32;
                self.choose(pair, vec![own], budget)?;
                return Some(true);
            }
            (None, Some(follows)) => {
                self.choose(pair, follows, budget)?;
                return Some(true);
            }
            (Some(follows), None) => {
                self.choose(pair.turned(), follows, budget)?;
                return Some(true);
            }
            (Some(one), Some(other)) => union(one, &other),
        };
        if conflict.is_empty() {
            self.impossible = Some(pair);
        }
        self.backjump(conflict, budget)
    }

    /// Backjumps by flipping the latest of the conflicting choices.
    fn backjump(&mut self, mut conflict: Vec<u32>, budget: &mut Budget<'_>) -> Option<bool> {
        while let Some(latest) = conflict.pop() {
            let undone = self.choices.drain(latest as usize..).next().expect("it was made");
            self.memory = undone.memory;
            while self.added.len() > undone.edges {
                let edge = self.added.pop().expect("longer");
                self.last_from[edge.from as usize] = edge.before_from;
                self.last_to[edge.to as usize] = edge.before_to;
            }
            let pair = undone.pair.turned();
            match self.obstacle(pair, budget)? {
                None => {
                    self.choose(pair, conflict, budget)?;
                    return Some(true);
                }
                Some(other) => conflict = union(conflict, &other),
            }
        }
        Some(false)
    }

    /// Returns the edges that `pair` implies: from the first transaction and its readers to the second.
    fn sources(&self, pair: Pair) -> impl Iterator<Item = (u32, u32)> + use<> {
        let Pair { key, first, second } = pair;
        let nodes = self.nodes;
        let start = self.readers.partition_point(|reader| reader.0 < (key, first));
        let readers = self.readers[start..].iter();
        let readers: Vec<u32> = readers
            .take_while(|reader| reader.0 == (key, first))
            .map(|reader| reader.1)
            .filter(|&reader| reader != second)
            .collect();
        let writer = (first != START).then(|| (nodes.end(first), nodes.begin(second)));
        let readers = readers
            .into_iter()
            .map(move |reader| (nodes.begin(reader), nodes.end(second)));
        writer.into_iter().chain(readers)
    }

    /// If some pair is impossible in both orders regardless of other choices, returns edges that form a cycle: those of
    /// all forced choices, plus one order of that pair.
    pub(super) fn contradiction(&self) -> Option<Vec<(u32, u32, Edge)>> {
        let impossible = self.impossible?;
        let forced = self.choices.iter().filter(|choice| choice.follows.is_empty());
        let pairs = forced.map(|choice| choice.pair).chain([impossible]);
        let edges = pairs.flat_map(|pair| {
            let writer = self.nodes.end(pair.first);
            self.sources(pair).map(move |(from, to)| {
                let is_write = from == writer && to == self.nodes.begin(pair.second) && pair.first != START;
                let edge = if is_write {
                    Edge::DeducedWrite(pair.key)
                } else {
                    Edge::ReadWrite(pair.key)
                };
                (from, to, edge)
            })
        });
        Some(edges.collect())
    }

    /// Returns how far choosing `pair` would move nodes in the current order.
    fn moved(&self, pair: Pair) -> u32 {
        let far = |(from, to): (u32, u32)| self.place[from as usize].saturating_sub(self.place[to as usize]);
        self.sources(pair).map(far).max().unwrap_or(0)
    }

    /// If `pair` would close a cycle, returns the free choices responsible.
    fn obstacle(&mut self, pair: Pair, budget: &mut Budget<'_>) -> Option<Option<Vec<u32>>> {
        for (from, to) in self.sources(pair).collect::<Vec<_>>() {
            if self.place[from as usize] > self.place[to as usize] && self.reaches(to, from, budget)? {
                let mut follows = Vec::new();
                let mut node = from;
                while node != to {
                    let (before, by) = self.via[node as usize];
                    if by != NONE {
                        follows = union(follows, &self.choices[by as usize].follows);
                    }
                    node = before;
                }
                return Some(Some(follows));
            }
        }
        Some(None)
    }

    /// Returns whether there is a path from `from` to `to`, marking each visited node in `seen`.
    fn reaches(&mut self, from: u32, to: u32, budget: &mut Budget<'_>) -> Option<bool> {
        self.searches += 1;
        let last = self.place[to as usize];
        let mut open = vec![from];
        self.seen[from as usize] = self.searches;
        while let Some(node) = open.pop() {
            budget.step(1)?;
            let known = self.after.after(node).iter().map(|&(next, _)| (next, NONE));
            let chosen = chain(&self.added, self.last_from[node as usize], |edge| edge.before_from);
            for (next, by) in known.chain(chosen.map(|edge| (edge.to, edge.by))) {
                if self.place[next as usize] <= last && self.seen[next as usize] != self.searches {
                    self.seen[next as usize] = self.searches;
                    self.via[next as usize] = (node, by);
                    if next == to {
                        return Some(true);
                    }
                    open.push(next);
                }
            }
        }
        Some(false)
    }

    fn choose(&mut self, pair: Pair, follows: Vec<u32>, budget: &mut Budget<'_>) -> Option<()> {
        let by = self.choices.len() as u32;
        let (memory, sources) = (self.memory, self.sources(pair).collect::<Vec<_>>());
        self.memory.take(follows.len(), FOLLOWS_BYTES)?;
        self.memory.take(1 + sources.len(), ITEM_BYTES)?;
        self.choices.push(Choice {
            pair,
            follows,
            edges: self.added.len(),
            memory,
        });
        for (from, to) in sources {
            if self.place[from as usize] > self.place[to as usize] {
                self.reorder(from, to, budget)?;
            }
            let edge = self.added.len() as u32;
            self.added.push(AddedEdge {
                from,
                to,
                before_from: std::mem::replace(&mut self.last_from[from as usize], edge),
                before_to: std::mem::replace(&mut self.last_to[to as usize], edge),
                by,
            });
        }
        Some(())
    }

    /// Moves `from` and its predecessors before `to` and its successors.
    fn reorder(&mut self, from: u32, to: u32, budget: &mut Budget<'_>) -> Option<()> {
        let (first, last) = (self.place[to as usize], self.place[from as usize]);
        let is_reached = self.reaches(to, from, budget)?;
        assert!(!is_reached, "a choice that closes a cycle is not made");
        let mut later: Vec<u32> = Vec::new();
        // Collect the nodes that the forward search visited. A separate search then covers the other side.
        let ahead = self.searches;
        let mut open = vec![to];
        while let Some(node) = open.pop() {
            later.push(self.place[node as usize]);
            self.seen[node as usize] = 0;
            let known = self.after.after(node).iter().map(|&(next, _)| next);
            let chosen = chain(&self.added, self.last_from[node as usize], |edge| edge.before_from);
            for next in known.chain(chosen.map(|edge| edge.to)) {
                if self.seen[next as usize] == ahead {
                    self.seen[next as usize] = 0;
                    open.push(next);
                }
            }
        }
        self.searches += 1;
        let mut earlier: Vec<u32> = Vec::new();
        open.push(from);
        self.seen[from as usize] = self.searches;
        while let Some(node) = open.pop() {
            budget.step(1)?;
            earlier.push(self.place[node as usize]);
            let known = self.before.after(node).iter().map(|&(next, _)| next);
            let chosen = chain(&self.added, self.last_to[node as usize], |edge| edge.before_to);
            for next in known.chain(chosen.map(|edge| edge.from)) {
                if self.place[next as usize] >= first && self.seen[next as usize] != self.searches {
                    self.seen[next as usize] = self.searches;
                    open.push(next);
                }
            }
        }
        assert!(earlier.iter().all(|&place| place <= last));
        earlier.sort_unstable();
        later.sort_unstable();
        let moved: Vec<u32> = earlier
            .iter()
            .chain(&later)
            .map(|&place| self.order[place as usize])
            .collect();
        let mut places: Vec<u32> = earlier.into_iter().chain(later).collect();
        places.sort_unstable();
        self.rewind(places[0] as usize);
        for (place, node) in places.into_iter().zip(moved) {
            self.order[place as usize] = node;
            self.place[node as usize] = place;
        }
        Some(())
    }
}

/// Iterates over the edges added to a node, newest first.
fn chain(added: &[AddedEdge], last: u32, before: impl Fn(&AddedEdge) -> u32) -> impl Iterator<Item = &AddedEdge> {
    std::iter::successors(added.get(last as usize), move |edge| added.get(before(edge) as usize))
}

/// Returns the sorted union of two sorted lists.
fn union(mut one: Vec<u32>, other: &[u32]) -> Vec<u32> {
    if !other.is_empty() {
        one.extend(other);
        one.sort_unstable();
        one.dedup();
    }
    one
}

/// Returns a topological order that breaks ties by time, or `None` if there is a cycle.
fn by_time(after: &SortedGraph, time: impl Fn(u32) -> u64) -> Option<Vec<u32>> {
    let count = after.len() as u32;
    let mut waits = vec![0u32; count as usize];
    for node in 0..count {
        for &(to, _) in after.after(node) {
            waits[to as usize] += 1;
        }
    }
    let entry = |node: u32| Reverse((time(node), node));
    let first = (0..count).filter(|&node| waits[node as usize] == 0);
    let mut ready: BinaryHeap<_> = first.map(entry).collect();
    let mut order = Vec::with_capacity(count as usize);
    while let Some(Reverse((_, node))) = ready.pop() {
        order.push(node);
        for &(to, _) in after.after(node) {
            waits[to as usize] -= 1;
            if waits[to as usize] == 0 {
                ready.push(entry(to));
            }
        }
    }
    (order.len() == count as usize).then_some(order)
}
