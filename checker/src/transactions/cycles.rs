//! Finds the shortest cycle of the most informative kind in a component, and surveys a graph for the other kinds.
//!
//! The strongly connected components of each kind's edges show in linear time whether and where such a cycle exists, so
//! a cycle is always found. Only the searches for a shorter cycle and for one with a single anti-dependency have a
//! budget.

use std::collections::VecDeque;

use super::dependencies::Nodes;
use super::graph::{Edge, SortedGraph};
use super::report::Cycle;

/// The maximum number of edges followed in one search.
const LOOKS_MAX: u64 = 4_000_000;

/// The most edges that one pass of a survey follows before it starts no further search, and the most cycles it lists.
const SURVEY_LOOKS_MAX: u64 = 1_000_000;
const SURVEY_CYCLES_MAX: usize = 1_000;

/// The weight bounds to try in turn. Searches with a low bound are cheap.
const BOUNDS: [u32; 3] = [4, 16, u32::MAX];

/// The edges that a cycle may use. [`KINDS`] lists the more severe anomalies first.
#[derive(Clone, Copy)]
struct CycleKind {
    reads: bool,
    /// The maximum number of anti-dependencies: 0, 1 or unlimited.
    anti: u32,
    /// Whether session and real-time edges are allowed.
    order: bool,
    /// Whether write orders that no read shows are allowed. They explain little, so observed edges are preferred.
    deduced: bool,
}

const KINDS: [CycleKind; 16] = {
    const fn kind(reads: bool, anti: u32, order: bool) -> CycleKind {
        CycleKind {
            reads,
            anti,
            order,
            deduced: false,
        }
    }
    const fn deduced(reads: bool, anti: u32, order: bool) -> CycleKind {
        CycleKind {
            deduced: true,
            ..kind(reads, anti, order)
        }
    }
    [
        kind(false, 0, false),
        kind(true, 0, false),
        kind(true, 1, false),
        kind(true, u32::MAX, false),
        kind(false, 0, true),
        kind(true, 0, true),
        kind(true, 1, true),
        kind(true, u32::MAX, true),
        deduced(true, 1, false),
        deduced(true, u32::MAX, false),
        deduced(true, 0, false),
        deduced(false, 0, false),
        deduced(true, 1, true),
        deduced(true, u32::MAX, true),
        deduced(true, 0, true),
        deduced(false, 0, true),
    ]
};

impl CycleKind {
    fn takes(self, edge: Edge) -> bool {
        match edge {
            Edge::WriteWrite(_) | Edge::Step => true,
            Edge::DeducedWrite(_) => self.deduced,
            Edge::WriteRead(_) | Edge::Seen(..) => self.reads,
            Edge::ReadWrite(_) => self.anti > 0,
            Edge::Session | Edge::RealTime => self.order,
        }
    }
}

/// A walk through a graph: each node with the edge that leaves it.
type Walk = Vec<(u32, Edge)>;

/// Returns the cycle to report for `component`, and whether it is known to be the shortest of its kind.
pub(super) fn shortest(sorted: &SortedGraph, component: &[u32], nodes: Nodes, txns: usize) -> (Cycle, bool) {
    let mut numbers = component.to_vec();
    numbers.sort_unstable();
    let of_kind = |kind: CycleKind| {
        let part = sorted.part(&numbers, |edge| kind.takes(edge));
        let mut search = CycleSearch::new(&part, &part.order().err()?);
        let rest = (kind.anti == 1).then(|| sorted.part(&numbers, |edge| CycleKind { anti: 0, ..kind }.takes(edge)));
        let order = rest.map(|rest| rest.order().unwrap_or_default());
        BOUNDS.into_iter().find_map(|bound| {
            (search.best_weight, search.looks) = (bound, 0);
            match &order {
                Some(order) => search.through_one_anti_dependency(order),
                None => search.through_every_node(),
            }
            Some((
                collapsed(&numbers, search.best.as_ref()?, nodes, txns),
                search.looks <= LOOKS_MAX,
            ))
        })
    };
    KINDS
        .into_iter()
        .find_map(of_kind)
        .expect("one kind takes every edge, and a component has a cycle")
}

/// Lists cycles of every kind among the `cyclic` nodes. For each kind of edge, it finds a lightest cycle through each
/// node that such an edge leaves, with as few other kinds of edges as it can. So a G0 does not hide a G1c, which needs
/// a write-read edge.
pub(super) fn survey(sorted: &SortedGraph, mut cyclic: Vec<u32>, nodes: Nodes, txns: usize) -> Vec<Cycle> {
    type Takes = fn(Edge) -> bool;
    let is_write: Takes = |edge| matches!(edge, Edge::WriteWrite(_));
    let is_read: Takes = |edge| matches!(edge, Edge::WriteRead(_));
    let is_seen: Takes = |edge| matches!(edge, Edge::Seen(..));
    let is_anti: Takes = |edge| matches!(edge, Edge::ReadWrite(_));
    // Each kind of first edge, with the places in `KINDS` of the cycles that may go on from it.
    let passes: [(Takes, &[usize]); 4] = [
        (is_write, &[0, 4]),
        (is_read, &[1, 5]),
        (is_seen, &[1, 5]),
        (is_anti, &[2, 3, 6, 7]),
    ];
    cyclic.sort_unstable();
    let whole = sorted.part(&cyclic, |_| true);
    let all: Vec<u32> = (0..whole.len() as u32).collect();
    let mut found = Vec::new();
    for (is_first, kinds) in passes {
        let mut is_done = vec![false; all.len()];
        for kind in kinds.iter().map(|&place| KINDS[place]) {
            // A cycle with an edge from a third transaction's view has that edge's name, whatever else it holds.
            let takes_seen = is_first(Edge::Seen(0, 0));
            let part = whole.part(&all, |edge| kind.takes(edge) && (takes_seen || !is_seen(edge)));
            let walks = survey_part(&part, is_first, kind.anti == 1, &mut is_done);
            found.extend(walks.iter().map(|walk| collapsed(&cyclic, walk, nodes, txns)));
        }
    }
    // A walk that must take a given edge can pass a transaction's two nodes at different times. That is two cycles.
    found.retain(|cycle| {
        let mut txns: Vec<u32> = cycle.iter().map(|&(txn, _)| txn).collect();
        txns.sort_unstable();
        txns.len() > 1 && txns.windows(2).all(|pair| pair[0] != pair[1])
    });
    found
}

/// Returns cycles of `part` that begin with an edge that `is_first` accepts and, if `is_single`, have no other such
/// edge. Skips the nodes that an earlier cycle left by such an edge, and marks them in `is_done`.
fn survey_part(part: &SortedGraph, is_first: fn(Edge) -> bool, is_single: bool, is_done: &mut [bool]) -> Vec<Walk> {
    let Err(components) = part.order() else {
        return Vec::new();
    };
    let all: Vec<u32> = (0..part.len() as u32).collect();
    let mut ranks = vec![0; all.len()];
    if is_single {
        let order = part.part(&all, |edge| !is_first(edge)).order().unwrap_or_default();
        (0_u32..)
            .zip(order)
            .for_each(|(rank, node)| ranks[node as usize] = rank);
    }
    let (mut search, mut walks) = (CycleSearch::new(part, &components), Vec::new());
    for start in all {
        if search.looks > SURVEY_LOOKS_MAX || walks.len() == SURVEY_CYCLES_MAX {
            break;
        }
        let first: Walk = part
            .after(start)
            .iter()
            .copied()
            .filter(|&(_, edge)| is_first(edge))
            .collect();
        if first.is_empty() || is_done[start as usize] {
            continue;
        }
        search.best_weight = u32::MAX;
        search.close(start, &first, |node, edge| {
            !is_single || !is_first(edge) && ranks[node as usize] <= ranks[start as usize]
        });
        if let Some(walk) = search.best.take() {
            for &(node, edge) in &walk {
                is_done[node as usize] |= is_first(edge);
            }
            walks.push(walk);
        }
    }
    walks
}

/// A search for the lightest cycle of a graph. Steps weigh nothing, and every other edge weighs one.
struct CycleSearch<'a> {
    graph: &'a SortedGraph,
    /// The strongly connected component of each node that is on a cycle.
    components: Vec<Option<u32>>,
    /// For each node reached by the current walk: its distance, its predecessor, and the edge between them.
    reached: Vec<Option<(u32, u32, Edge)>>,
    best: Option<Walk>,
    best_weight: u32,
    looks: u64,
}

impl<'a> CycleSearch<'a> {
    fn new(graph: &'a SortedGraph, cyclic: &[Vec<u32>]) -> Self {
        let mut components = vec![None; graph.len()];
        for (number, nodes) in (0..).zip(cyclic) {
            nodes.iter().for_each(|&node| components[node as usize] = Some(number));
        }
        CycleSearch {
            graph,
            components,
            reached: vec![None; graph.len()],
            best: None,
            best_weight: u32::MAX,
            looks: 0,
        }
    }

    fn through_every_node(&mut self) {
        for start in 0..self.graph.len() as u32 {
            // Cycles through earlier nodes have been seen.
            self.close(start, self.graph.after(start), |node, _| node >= start);
        }
    }

    /// `order` is a topological order of all other edges, or empty if they are cyclic.
    fn through_one_anti_dependency(&mut self, order: &[u32]) {
        let mut ranks = vec![0; self.graph.len()];
        (0_u32..)
            .zip(order)
            .for_each(|(rank, &node)| ranks[node as usize] = rank);
        let is_anti = |edge| matches!(edge, Edge::ReadWrite(_));
        for start in 0..self.graph.len() as u32 {
            let first: Walk = self
                .graph
                .after(start)
                .iter()
                .copied()
                .filter(|&(_, edge)| is_anti(edge))
                .collect();
            self.close(start, &first, |node, edge| {
                !is_anti(edge) && ranks[node as usize] <= ranks[start as usize]
            });
        }
    }

    /// Looks for a lighter cycle that leaves `start` by an edge in `first` and continues along edges accepted by
    /// `takes`.
    fn close(&mut self, start: u32, first: &[(u32, Edge)], takes: impl Fn(u32, Edge) -> bool) {
        let component = self.components[start as usize];
        if component.is_none() || self.best_weight <= 2 || self.looks > LOOKS_MAX {
            return;
        }
        let (mut queue, mut touched) = (VecDeque::from([(start, 0)]), Vec::new());
        while let Some((node, weight)) = queue.pop_front() {
            if node == start && !touched.is_empty() {
                (self.best, self.best_weight) = (Some(self.walk_back(start)), weight);
                break;
            }
            for &(next, edge) in if node == start { first } else { self.graph.after(node) } {
                self.looks += 1;
                let further = weight + u32::from(edge != Edge::Step);
                let known = self.reached[next as usize].map_or(self.best_weight, |(weight, ..)| weight);
                if further < known
                    && self.components[next as usize] == component
                    && (node == start || takes(next, edge))
                {
                    self.reached[next as usize] = Some((further, node, edge));
                    touched.push(next);
                    if edge == Edge::Step {
                        queue.push_front((next, further));
                    } else {
                        queue.push_back((next, further));
                    }
                }
            }
        }
        touched.into_iter().for_each(|node| self.reached[node as usize] = None);
    }

    fn walk_back(&self, start: u32) -> Walk {
        let before = |node: u32| self.reached[node as usize].map(|(_, before, edge)| (before, edge));
        let back = std::iter::successors(before(start), |&(node, _)| before(node).filter(|_| node != start));
        let mut walk: Walk = back.collect();
        walk.reverse();
        walk
    }
}

/// Converts a cycle of nodes to a cycle of transactions, dropping auxiliary nodes and merging each transaction's two
/// nodes.
fn collapsed(numbers: &[u32], cycle: &[(u32, Edge)], nodes: Nodes, txns: usize) -> Cycle {
    let txn = |place: u32| nodes.txn(numbers[place as usize], txns);
    let mut collapsed: Cycle = Vec::new();
    // Begin at the first node of a transaction.
    let start = cycle.iter().position(|&(place, _)| txn(place).is_some()).unwrap_or(0);
    let mut why = Edge::Step;
    for step in 0..cycle.len() {
        let (place, edge) = cycle[(start + step) % cycle.len()];
        if let Some(txn) = txn(place) {
            match collapsed.last_mut() {
                Some(last) if last.0 == txn => {}
                Some(last) => {
                    last.1 = why;
                    collapsed.push((txn, Edge::Step));
                }
                None => collapsed.push((txn, Edge::Step)),
            }
            why = Edge::Step;
        }
        if edge != Edge::Step {
            why = edge;
        }
    }
    if collapsed.len() > 1 && collapsed.first().map(|first| first.0) == collapsed.last().map(|last| last.0) {
        collapsed.pop();
    } else if let Some(last) = collapsed.last_mut() {
        last.1 = why;
    }
    collapsed
}
