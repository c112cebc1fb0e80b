//! An order of the transactions, mended until each of them reads what it has read.
//!
//! Begins with an order by time that keeps all that is known, and carries the transactions out in it, up to the first
//! one that finds another version of a register than it has read; of snapshots also the first whose write comes upon
//! another that was made in between. Then two transactions that wrote one key are in question: one of them comes first,
//! with all that have read from it. Where that would close a cycle the other one does; else the choice that moves less
//! is made, and taken back when it turns out wrong.
//!
//! Only what the order gets wrong is ever decided, and that is little, since a database works off most transactions in
//! the order in which it answers them. The order is kept up as edges are added (Pearce and Kelly 2006). When both
//! choices are impossible, the latest choice that has to do with it is changed, and those in between that do not are
//! passed over (Prosser 1993: conflict-directed backjumping). The problem is NP-complete, so there is a budget.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use super::database::{Database, START};
use super::graph::{Edge, Graph, Sorted};
use super::infer::Inferred;
use super::level::{Nodes, committed};
use crate::budget::Budget;

const NONE: u32 = u32::MAX;

/// What a transaction reads and writes, by key.
#[derive(Clone, Debug, Default)]
struct Task {
    is_there: bool,
    /// From whom it has read.
    reads: Vec<(u32, u32)>,
    writes: Vec<u32>,
    /// Of a snapshot that was taken: who had written each of `writes` last.
    begun: Vec<u32>,
}

/// An edge that a choice has added.
struct Added {
    from: u32,
    to: u32,
    /// The edge added before that leaves the same node, and the one that comes to the same.
    before_from: u32,
    before_to: u32,
    /// The choice.
    by: u32,
}

/// Of two transactions that wrote `key`, which is first.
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
    /// The free choices from which it follows, ascending; itself where it is free.
    follows: Vec<u32>,
    /// How many edges there were before it.
    edges: usize,
}

pub(super) struct Mending {
    nodes: Nodes,
    tasks: Vec<Task>,
    /// Who has read each version of a register, by key and writer.
    readers: Vec<((u32, u32), u32)>,
    after: Sorted,
    before: Sorted,
    added: Vec<Added>,
    last_from: Vec<u32>,
    last_to: Vec<u32>,
    /// The nodes in order, and the place of each.
    order: Vec<u32>,
    place: Vec<u32>,
    /// Everything before this place has been carried out, and was right.
    right: usize,
    /// Who has written each key last, and what that was before, by place.
    held: Vec<u32>,
    changes: Vec<(usize, u32, u32)>,
    choices: Vec<Choice>,
    /// Of which neither order is possible, whatever else was chosen.
    impossible: Option<Pair>,
    /// The search in which each node was seen last, and the edge that led to it.
    seen: Vec<u32>,
    via: Vec<(u32, u32)>,
    searches: u32,
}

impl Mending {
    /// `None`: what is known has a cycle.
    pub(super) fn new(database: &Database<'_>, inferred: &Inferred, graph: &Graph, nodes: Nodes) -> Option<Self> {
        let txns = database.txns.len();
        let mut tasks = vec![Task::default(); txns];
        for txn in committed(inferred) {
            tasks[txn as usize].is_there = true;
        }
        for (key, (writers, unread)) in inferred.writers.iter().zip(&inferred.unread).enumerate() {
            // Of snapshots, what nobody has read of a list has to be ordered too.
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
        // A transaction of one moment was carried out somewhere between its call and its return.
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
        Some(Mending {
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
        })
    }

    /// The transactions in an order, or `None` within if there is none; `None` if the budget was spent.
    pub(super) fn run(&mut self, budget: &mut Budget<'_>) -> Option<Option<Vec<u32>>> {
        while let Some(pair) = self.carry_out(budget)? {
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

    /// Goes on from what is known to be right. Two transactions whose order is wrong, as they should be, or `None`
    /// within at the end.
    fn carry_out(&mut self, budget: &mut Budget<'_>) -> Option<Option<Pair>> {
        while self.right < self.order.len() {
            budget.step(1)?;
            let node = self.order[self.right];
            if let Some(txn) = self.nodes.txn(node, self.tasks.len())
                && self.tasks[txn as usize].is_there
                && let Some(pair) = self.carry_out_one(node, txn)
            {
                return Some(Some(pair));
            }
            self.right += 1;
        }
        Some(None)
    }

    fn carry_out_one(&mut self, node: u32, txn: u32) -> Option<Pair> {
        let Mending { tasks, held, .. } = self;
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

    /// Takes back what was carried out from `place` on.
    fn rewind(&mut self, place: usize) {
        self.right = self.right.min(place);
        while let Some(&(at, key, before)) = self.changes.last()
            && at >= self.right
        {
            self.held[key as usize] = before;
            self.changes.pop();
        }
    }

    /// Puts `pair` or its contrary in order. `false`: everything was tried.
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
        self.turn_back(conflict, budget)
    }

    /// Changes the latest of the choices that exclude each other.
    fn turn_back(&mut self, mut conflict: Vec<u32>, budget: &mut Budget<'_>) -> Option<bool> {
        while let Some(latest) = conflict.pop() {
            let undone = self.choices.drain(latest as usize..).next().expect("it was made");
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

    /// Who comes before the second of `pair` if the first does, with the node of the second before which it comes.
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

    /// Where two transactions exclude each other whatever else is chosen: what follows from that without a choice, and
    /// one of their orders. With these edges there is a cycle.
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

    /// How far `pair` would move what is in order.
    fn moved(&self, pair: Pair) -> u32 {
        let far = |(from, to): (u32, u32)| self.place[from as usize].saturating_sub(self.place[to as usize]);
        self.sources(pair).map(far).max().unwrap_or(0)
    }

    /// Why `pair` is impossible, if it is: the free choices that close a cycle with it.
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

    /// Whether a path leads from one node to another. All that was seen on the way has `seen` of this search.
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
        self.choices.push(Choice {
            pair,
            follows,
            edges: self.added.len(),
        });
        for (from, to) in self.sources(pair).collect::<Vec<_>>() {
            if self.place[from as usize] > self.place[to as usize] {
                self.reorder(from, to, budget)?;
            }
            let edge = self.added.len() as u32;
            self.added.push(Added {
                from,
                to,
                before_from: std::mem::replace(&mut self.last_from[from as usize], edge),
                before_to: std::mem::replace(&mut self.last_to[to as usize], edge),
                by,
            });
        }
        Some(())
    }

    /// Moves `from`, and what leads to it, before `to` and what follows from that.
    fn reorder(&mut self, from: u32, to: u32, budget: &mut Budget<'_>) -> Option<()> {
        let (first, last) = (self.place[to as usize], self.place[from as usize]);
        let is_reached = self.reaches(to, from, budget)?;
        assert!(!is_reached, "a choice that closes a cycle is not made");
        let mut later: Vec<u32> = Vec::new();
        // All that the search has seen, by a search of its own for the other side.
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
        debug_assert!(earlier.iter().all(|&place| place <= last));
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

/// The edges of a node that were added, the last first.
fn chain(added: &[Added], last: u32, before: impl Fn(&Added) -> u32) -> impl Iterator<Item = &Added> {
    std::iter::successors(added.get(last as usize), move |edge| added.get(before(edge) as usize))
}

/// Both, ascending.
fn union(mut one: Vec<u32>, other: &[u32]) -> Vec<u32> {
    if !other.is_empty() {
        one.extend(other);
        one.sort_unstable();
        one.dedup();
    }
    one
}

/// The nodes in an order that every edge keeps, and else by time; `None`: there is none.
fn by_time(after: &Sorted, time: impl Fn(u32) -> u64) -> Option<Vec<u32>> {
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
