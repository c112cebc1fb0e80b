//! Guesses an order of one key's calls, before the checker searches for one. A guess never proves a violation.
//!
//! The checker's search is depth first. After one wrong choice it tries every set of the commands of unknown outcome
//! before it takes that choice back, and with a user's model few of those sets lead to the same state. So it often
//! gives up on a correct history. This search is best first instead: using such a command costs as much as going back
//! several returns, and an old one costs more. Like the checker's, it places a command only when some call must return.
//!
//! With many clients, even the orders of the calls in flight are too many. So the search first follows *hints*: orders
//! that are nearly right, such as that in which the requests arrived. Each departure from a hint has a cost too.

use super::explain::Line;
use super::states::States;
use checker::internal::sort;
use squall_run::watchdog::is_abandoned;
use std::collections::{BTreeMap, BTreeSet, BinaryHeap};

/// What a command of unknown outcome costs, in returns, if none was called after it. Each later one adds 1.
const UNKNOWN_COST: i64 = 8;

/// What it costs to pass over the next call of a hint: if it would have got its reply, and if it would not.
const FITTING_COST: i64 = 8;
const UNFIT_COST: i64 = 1;

/// The most commands that are tried, and how many more for each return that some order has explained.
const TRIES_MAX: usize = 10_000;
const TRIES_PER_RETURN: usize = 20;

/// How far an order has got. Two orders that agree in this have the same future.
#[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Progress {
    /// The number of returns that it explains.
    returns: usize,
    state: u32,
    /// The calls in it that return later or never, ascending.
    placed: Vec<usize>,
}

/// An order, as its last call and the order before it.
#[derive(Default)]
struct Node {
    progress: Progress,
    /// What its commands of unknown outcome and its departures from the hint have cost.
    cost: i64,
    /// The number of its answered calls.
    answered: usize,
    /// The place in the hint after the furthest call that it has taken from there.
    cursor: usize,
    last: Option<(usize, usize)>,
}

/// One way to extend an order. The greatest is tried first, and among equal scores that of the newest node.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Move {
    score: i64,
    node: usize,
    source: Source,
    /// The place of `call` among the calls of that source.
    rank: usize,
    call: usize,
    cost: i64,
}

/// The two lists of calls that may come next in an order. In each, later ones cost no less.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Source {
    /// The calls of unknown outcome, the latest first.
    Unknown,
    /// The calls in flight that the hint has passed or lacks, and then those that it has next.
    Likely,
}

struct Search<'a> {
    lines: &'a [Line],
    /// The calls in the order to prefer. It may lack some, or be empty.
    hint: Vec<usize>,
    /// The place of each call in the hint.
    places: BTreeMap<usize, usize>,
    /// The answered calls, by their returns.
    answered: Vec<usize>,
    /// For each return, the answered calls that are in flight at it, by their returns. The first is due.
    in_flight: Vec<Vec<usize>>,
    /// The calls of unknown outcome that may change the state, by the times of their calls.
    unknown: Vec<usize>,
    nodes: Vec<Node>,
    seen: BTreeSet<Progress>,
    moves: BinaryHeap<Move>,
}

/// Returns an order of `calls`, which are ascending, or else the call whose reply it could not get past.
pub(super) fn guess(
    lines: &[Line],
    calls: &[usize],
    hints: &[Vec<usize>],
    states: &mut States,
) -> Result<Vec<usize>, usize> {
    let mut stuck_at = None;
    for hint in hints.iter().chain([&Vec::new()]) {
        let mut search = Search::new(lines, calls, hint, states);
        match search.run(states) {
            Ok(order) => return Ok(order),
            Err(call) => stuck_at = stuck_at.max(Some((lines[call].returned(), call))),
        }
        // A hint changes only the order of the moves, so another is of no use once all have been tried.
        if search.moves.is_empty() {
            break;
        }
    }
    Err(stuck_at.expect("there is always a search without a hint").1)
}

impl<'a> Search<'a> {
    fn new(lines: &'a [Line], calls: &[usize], hint: &[usize], states: &States) -> Self {
        let (mut answered, mut unknown): (Vec<usize>, Vec<usize>) =
            calls.iter().partition(|&&call| lines[call].answer.is_some());
        sort::by_key(&mut answered, |&call| lines[call].returned());
        unknown.retain(|&call| !states.is_read(call));
        sort::by_key(&mut unknown, |&call| lines[call].called);

        let mut in_flight = vec![Vec::new(); answered.len()];
        for (own, &call) in answered.iter().enumerate() {
            let first = answered.partition_point(|&other| lines[other].returned() < lines[call].called);
            for calls in &mut in_flight[first..=own] {
                calls.push(call);
            }
        }
        let mut hint = hint.to_vec();
        hint.retain(|&call| {
            calls.binary_search(&call).is_ok() && (lines[call].answer.is_some() || !states.is_read(call))
        });
        Self {
            lines,
            places: hint.iter().copied().zip(0..).collect(),
            hint,
            answered,
            in_flight,
            unknown,
            nodes: Vec::new(),
            seen: BTreeSet::new(),
            moves: BinaryHeap::new(),
        }
    }

    fn run(&mut self, states: &mut States) -> Result<Vec<usize>, usize> {
        if self.answered.is_empty() {
            return Ok(Vec::new());
        }
        self.add(Node::default());
        let mut furthest = 0;
        let mut tries = 0;
        while tries < TRIES_MAX + TRIES_PER_RETURN * furthest {
            tries += 1;
            let Some(next) = self.moves.pop().filter(|_| !is_abandoned()) else {
                break;
            };
            let progress = self.advance(&next, states);
            let cost = next.cost + self.price_passing(&next, progress.is_some(), states);
            self.offer(next.node, next.source, next.rank + 1, cost);
            let Some(progress) = progress else { continue };
            if progress.returns == self.answered.len() {
                return Ok(self.list_order(&next));
            }
            furthest = progress.returns.max(furthest);
            let before = &self.nodes[next.node];
            // A command of unknown outcome may be taken long before its place in the hint.
            let taken = self
                .find_ahead(before, next.call)
                .filter(|_| next.source == Source::Likely);
            self.add(Node {
                progress,
                cost: next.cost,
                answered: before.answered + usize::from(self.lines[next.call].answer.is_some()),
                cursor: taken.map_or(before.cursor, |place| place + 1),
                last: Some((next.node, next.call)),
            });
        }
        Err(self.answered[furthest])
    }

    /// Returns how much more than `passed` the next move of its node and source costs.
    fn price_passing(&self, passed: &Move, does_fit: bool, states: &States) -> i64 {
        if passed.source == Source::Unknown || self.hint.is_empty() {
            return 0;
        }
        let is_first_detour = passed.cost < self.nodes[passed.node].cost + FITTING_COST;
        match self.lines[passed.call].answer {
            Some(_) if does_fit => FITTING_COST,
            // A read often waits for a while, in which later commands take effect.
            Some(_) if states.is_read(passed.call) => 0,
            Some(_) => UNFIT_COST,
            // One fault can drop many commands in a row, so only the first counts.
            None if does_fit && is_first_detour => FITTING_COST,
            None => 0,
        }
    }

    fn add(&mut self, node: Node) {
        if self.seen.insert(node.progress.clone()) {
            let cost = node.cost;
            self.nodes.push(node);
            for source in [Source::Likely, Source::Unknown] {
                self.offer(self.nodes.len() - 1, source, 0, cost);
            }
        }
    }

    /// Returns the place of a call in the hint, unless the hint lacks it or the order has passed it.
    fn find_ahead(&self, node: &Node, call: usize) -> Option<usize> {
        self.places.get(&call).copied().filter(|place| *place >= node.cursor)
    }

    /// Queues the first move of a node and a source from this rank on. The next is queued only once that one is tried.
    /// `cost` is that of a likely move. One of unknown outcome costs by its rank.
    fn offer(&mut self, index: usize, source: Source, from: usize, cost: i64) {
        let node = &self.nodes[index];
        let is_open = |call: &usize| node.progress.placed.binary_search(call).is_err();
        // Only a call that has begun by the return that is due can come next.
        let now = self.lines[self.answered[node.progress.returns]].returned();
        let found = match source {
            Source::Likely => {
                let in_flight = &self.in_flight[node.progress.returns];
                let ahead = self.hint[node.cursor..]
                    .iter()
                    .take_while(|call| self.lines[**call].called <= now);
                let passed = in_flight
                    .iter()
                    .filter(|call| is_open(call) && self.find_ahead(node, **call).is_none());
                let is_pending = |call: &&usize| self.lines[**call].answer.is_none() || in_flight.contains(call);
                let next = ahead.filter(|call| is_open(call)).filter(is_pending);
                passed.chain(next).nth(from).map(|call| (from, *call, cost))
            }
            Source::Unknown => {
                let begun = self.unknown.partition_point(|&call| self.lines[call].called <= now);
                let mut latest = self.unknown[..begun].iter().rev().enumerate().skip(from);
                let found = latest.find(|(_, call)| is_open(call));
                found.map(|(rank, call)| (rank, *call, node.cost + UNKNOWN_COST + rank as i64))
            }
        };
        // A hint runs ahead of the returns, and each call that fits confirms it.
        let gain = if self.hint.is_empty() {
            node.progress.returns
        } else {
            node.answered
        };
        self.moves.extend(found.map(|(rank, call, cost)| Move {
            score: gain as i64 - cost,
            node: index,
            source,
            rank,
            call,
            cost,
        }));
    }

    /// Returns how far a move gets, or `None` if its command has another reply, or is of no use.
    fn advance(&self, next: &Move, states: &mut States) -> Option<Progress> {
        let before = &self.nodes[next.node].progress;
        let is_answered = self.lines[next.call].answer.is_some();
        let state = states.step(before.state, next.call, is_answered.then_some(next.call))?;
        if !is_answered && state == before.state {
            return None;
        }
        let mut progress = before.clone();
        progress.state = state;
        let place = progress.placed.partition_point(|&call| call < next.call);
        progress.placed.insert(place, next.call);
        // Pass all returns whose calls are placed by now.
        while let Some(due) = self.answered.get(progress.returns)
            && let Ok(place) = progress.placed.binary_search(due)
        {
            progress.placed.remove(place);
            progress.returns += 1;
        }
        Some(progress)
    }

    fn list_order(&self, end: &Move) -> Vec<usize> {
        let mut order = vec![end.call];
        let mut node = end.node;
        while let Some((before, call)) = self.nodes[node].last {
            order.push(call);
            node = before;
        }
        order.reverse();
        order
    }
}
