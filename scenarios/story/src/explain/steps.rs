//! Groups events into steps. A step is a trigger and everything the node or client did in response at the same instant.
//! Causal chains link steps, so a message is one hop rather than a send and an arrival. `sentences` puts steps
//! into words.

use super::ingredients::{self, Ingredient};
use crate::chronicle::{Chronicle, Event, narrow};
use crate::timeline::Row;
use crate::timeline::state::ReportedState;
use squall_base::ranges::ranged;
use std::collections::BTreeSet;

/// The maximum length of a causal chain.
const HOPS_MAX: usize = 60;
/// The nanoseconds by which even a fast link may vary without a message being late.
const JITTER: u64 = 4_000_000;

/// The events of a trace, grouped into steps.
#[derive(Debug)]
pub(crate) struct Steps<'t> {
    /// The trace.
    pub timeline: &'t Chronicle,
    /// For each event, the first event of its step.
    roots: Vec<u32>,
    /// For each event, the next event of its step, or itself if it is the last.
    next: Vec<u32>,
    /// What the failure is about, which decides how much detail sentences have.
    pub ingredients: Vec<Ingredient>,
    /// The values at fault, which decide which changes of state a sentence keeps.
    pub values_at_fault: Vec<String>,
    /// The median nanoseconds that a message takes between nodes, and between a node and a client.
    usual_latencies: [u64; 2],
    /// Whether the nodes report a replicated log, which says more than the content of their messages.
    pub has_log: bool,
    /// The steps that are only context, of whose changes of state a sentence keeps fewer.
    pub terse: BTreeSet<Row>,
}

impl<'t> Steps<'t> {
    /// Groups a timeline's events.
    pub(crate) fn new(timeline: &'t Chronicle) -> Self {
        let count = timeline.events.len();
        let mut roots = Vec::with_capacity(count);
        for (row, event) in timeline.events.iter().enumerate() {
            // A client's immediate next action belongs to the response it received, but a node's timer starts a new
            // step.
            let arrives = matches!(
                &*event.kind,
                "deliver" | "request" | "response" | "drop" | "restart" | "sync" | "worked"
            ) || (event.kind == "timer" && event.node.is_some());
            let cause = timeline.cause(row).filter(|cause| {
                let cause = &timeline.events[*cause];
                // A violation belongs to the step that caused it, however late it was detected.
                let is_verdict = event.kind == "violation";
                is_verdict || !arrives && cause.t == event.t && cause.place() == event.place()
            });
            roots.push(cause.map_or(narrow(row), |cause| roots[cause]));
        }
        // From the last event back, each goes between its root and the members found so far.
        let mut next: Vec<u32> = (0..narrow(count)).collect();
        for (row, &root) in roots.iter().enumerate().rev() {
            if root != narrow(row) {
                let second = std::mem::replace(&mut next[root as Row], narrow(row));
                next[row] = if second == root { narrow(row) } else { second };
            }
        }
        Self {
            timeline,
            roots,
            next,
            ingredients: ingredients::of_failure(timeline),
            values_at_fault: Vec::new(),
            usual_latencies: ["deliver", "request"].map(|kind| find_median_latency(timeline, kind)),
            terse: BTreeSet::new(),
            has_log: ReportedState::detect(timeline).log,
        }
    }

    /// Returns the first event of this event's step.
    pub(crate) fn root(&self, row: Row) -> Row {
        self.roots[row] as Row
    }

    /// Returns the events of a step after its root, in order.
    pub(crate) fn members(&self, root: Row) -> impl Iterator<Item = Row> {
        let after = |row: Row| Some(self.next[row] as Row).filter(|next| *next != row);
        let first = after(root).filter(|_| self.root(root) == root);
        std::iter::successors(first, move |row| after(*row))
    }

    /// Returns all events of a step, in order.
    pub(crate) fn rows(&self, root: Row) -> impl Iterator<Item = Row> {
        std::iter::once(root).chain(self.members(root))
    }

    /// Returns the last event of this event's step.
    pub(crate) fn end(&self, row: Row) -> Row {
        self.members(self.root(row)).last().unwrap_or(row).max(row)
    }

    /// Returns the steps that led to an event, first cause first, and whether the chain was truncated. Unless `whole`
    /// is set, the chain stops at a spontaneous event: a client operation or a node's timer.
    pub(crate) fn chain(&self, row: Row, whole: bool) -> (Vec<Row>, bool) {
        let mut chain = Vec::new();
        let mut at = Some(row);
        while let Some(row) = at {
            let root = self.root(row);
            if chain.len() == HOPS_MAX {
                chain.reverse();
                if !whole {
                    self.skip_attempts(&mut chain);
                }
                return (chain, true);
            }
            chain.push(root);
            // A response also starts the client's next operation, but here we want the origin of the response.
            let is_answer = chain.len() == 1 && self.timeline.events[root].kind == "response";
            at = self
                .timeline
                .cause(root)
                .filter(|_| whole || is_answer || !self.begins(root));
        }
        chain.reverse();
        if !whole {
            self.skip_attempts(&mut chain);
        }
        (chain, false)
    }

    /// Removes all but the last of a client's retries from the chain.
    fn skip_attempts(&self, chain: &mut Vec<Row>) {
        let begun = chain
            .iter()
            .position(|root| self.begins(*root))
            .map_or(0, |begun| begun + 1);
        if let Some(last) = chain.iter().rposition(|root| self.is_attempt(*root)) {
            chain.drain(begun..last.max(begun));
        }
    }

    /// Returns whether an arrival took much longer than most of its kind.
    pub(crate) fn is_late(&self, row: Row) -> bool {
        let usual = self.usual_latencies[usize::from(self.timeline.events[row].kind != "deliver")];
        measure_latency(self.timeline, row) > Some(usual.saturating_mul(2).saturating_add(JITTER))
    }

    /// Returns whether this step is a client retry.
    pub(crate) fn is_attempt(&self, root: Row) -> bool {
        let event = &self.timeline.events[root];
        event.client.is_some() && event.kind == "timer" && !self.begins(root)
    }

    /// Returns the number of this attempt within its operation, starting at 1.
    pub(crate) fn attempts(&self, root: Row) -> usize {
        let mut count = 1;
        let mut at = Some(root);
        while let Some(row) = at {
            let root = self.root(row);
            count += usize::from(self.is_attempt(root));
            if self.begins(root) || count > 1_000 {
                break;
            }
            at = self.timeline.cause(root);
        }
        count
    }

    fn begins(&self, root: Row) -> bool {
        let kind = |row: Row| &*self.timeline.events[row].kind;
        (kind(root) == "timer" && self.timeline.events[root].node.is_some())
            || self.members(root).any(|row| matches!(kind(row), "invoke" | "order"))
    }

    /// If this step is only a completed sync, returns the step that made the write.
    pub(crate) fn written(&self, root: Row) -> Option<Row> {
        let is_done = self.timeline.events[root].kind == "sync"
            && self.effects(root).is_empty()
            // The reports of a replicated log make its messages predictable. Elsewhere they are all that shows.
            && (self.has_log || self.members(root).all(|row| self.timeline.events[row].kind != "send"))
            && self.describe_reported(root).is_empty();
        let cause = self.timeline.cause(root).filter(|_| is_done)?;
        Some(self.root(cause))
    }
}

fn measure_latency(timeline: &Chronicle, arrival: Row) -> Option<u64> {
    Some(timeline.events[arrival].t - timeline.events[timeline.cause(arrival)?].t)
}

fn find_median_latency(timeline: &Chronicle, kind: &str) -> u64 {
    let arrivals = (0..timeline.events.len()).filter(|row| timeline.events[*row].kind == kind);
    let mut latencies: Vec<u64> = arrivals.filter_map(|row| measure_latency(timeline, row)).collect();
    latencies.sort_unstable();
    latencies
        .get(latencies.len().saturating_sub(1) / 2)
        .copied()
        .unwrap_or(0)
}

/// Returns whether the event delivers a message that only leaders send.
pub(crate) fn is_from_leader(event: &Event) -> bool {
    event.kind == "deliver"
        && matches!(
            event.fields.text("type").as_deref(),
            Some("heartbeat" | "append-entries" | "install-snapshot")
        )
}

/// Joins words as `a, b and c`. Many names of nodes become ranges.
pub(crate) fn listed(words: &[String]) -> String {
    match &ranged(words)[..] {
        [] => String::new(),
        [only] => only.clone(),
        [first @ .., last] => format!("{} and {last}", first.join(", ")),
    }
}
