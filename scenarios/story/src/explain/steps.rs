//! Groups events into steps. A step is a trigger and everything the node or client did in response at the same instant.
//! Causal chains link steps, so a message is one hop rather than a send and an arrival. `sentences` puts steps
//! into words.

use super::ingredients::{self, Ingredient};
use super::suspects::Suspects;
use crate::timeline::{Row, Timeline, place};
use std::collections::BTreeSet;

/// The maximum length of a causal chain.
const HOPS_MAX: usize = 60;

/// The events of a trace, grouped into steps.
#[derive(Debug)]
pub(crate) struct Steps<'t, 'a> {
    /// The trace.
    pub timeline: &'t Timeline<'a>,
    /// For each event, the first event of its step.
    roots: Vec<Row>,
    /// For each event, the next event of its step, or itself if it is the last.
    next: Vec<Row>,
    /// What the failure is about, which decides how much detail sentences have.
    pub ingredients: Vec<Ingredient>,
    /// The values at fault, which decide which changes of state a sentence keeps.
    pub suspects: Suspects,
    /// The steps that are only context, of whose changes of state a sentence keeps fewer.
    pub terse: BTreeSet<Row>,
}

impl<'t, 'a> Steps<'t, 'a> {
    /// Groups a timeline's events.
    pub(crate) fn new(timeline: &'t Timeline<'a>) -> Self {
        let count = timeline.events.len();
        let (mut roots, mut next) = (Vec::with_capacity(count), (0..count).collect::<Vec<Row>>());
        // For each root, the latest event of its step so far.
        let mut last = next.clone();
        for (row, event) in timeline.events.iter().enumerate() {
            // A client's immediate next action belongs to the response it received, but a node's timer starts a new
            // step.
            let arrives = matches!(
                &*event.kind,
                "deliver" | "request" | "response" | "drop" | "restart" | "sync" | "worked"
            ) || (event.kind == "timer" && event.node.is_some());
            let cause = timeline.causes[row].filter(|cause| {
                let cause = timeline.events[*cause];
                // A violation belongs to the step that caused it, however late it was detected.
                let is_verdict = event.kind == "violation";
                is_verdict || !arrives && cause.t == event.t && place(cause) == place(event)
            });
            let root = cause.map_or(row, |cause| roots[cause]);
            if root != row {
                next[std::mem::replace(&mut last[root], row)] = row;
            }
            roots.push(root);
        }
        Self {
            timeline,
            roots,
            next,
            ingredients: ingredients::of_failure(timeline),
            suspects: Suspects::default(),
            terse: BTreeSet::new(),
        }
    }

    /// Returns the first event of this event's step.
    pub(crate) fn root(&self, row: Row) -> Row {
        self.roots[row]
    }

    /// Returns the events of a step after its root, in order.
    pub(crate) fn members(&self, root: Row) -> impl Iterator<Item = Row> {
        let after = |row: Row| Some(self.next[row]).filter(|next| *next != row);
        let first = after(root).filter(|_| self.roots[root] == root);
        std::iter::successors(first, move |row| after(*row))
    }

    /// Returns all events of a step, in order.
    pub(crate) fn rows(&self, root: Row) -> impl Iterator<Item = Row> {
        std::iter::once(root).chain(self.members(root))
    }

    /// Returns the last event of this event's step.
    pub(crate) fn end(&self, row: Row) -> Row {
        self.members(self.roots[row]).last().unwrap_or(row).max(row)
    }

    /// Returns the steps that led to an event, first cause first, and whether the chain was truncated. Unless `whole`
    /// is set, the chain stops at a spontaneous event: a client operation or a node's timer.
    pub(crate) fn chain(&self, row: Row, whole: bool) -> (Vec<Row>, bool) {
        let mut chain = Vec::new();
        let mut at = Some(row);
        while let Some(row) = at {
            let root = self.roots[row];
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
            at = self.timeline.causes[root].filter(|_| whole || is_answer || !self.begins(root));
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

    /// Returns whether this step is a client retry.
    pub(crate) fn is_attempt(&self, root: Row) -> bool {
        let event = self.timeline.events[root];
        event.client.is_some() && event.kind == "timer" && !self.begins(root)
    }

    /// Returns the number of this attempt within its operation, starting at 1.
    pub(crate) fn attempts(&self, root: Row) -> usize {
        let mut count = 1;
        let mut at = Some(root);
        while let Some(row) = at {
            let root = self.roots[row];
            count += usize::from(self.is_attempt(root));
            if self.begins(root) || count > 1_000 {
                break;
            }
            at = self.timeline.causes[root];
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
            && self.describe_reported(root).is_empty();
        let cause = self.timeline.causes[root].filter(|_| is_done)?;
        Some(self.roots[cause])
    }
}

/// Returns whether the event delivers a message that only leaders send.
pub(crate) fn is_from_leader(event: &simulator::TraceEvent) -> bool {
    event.kind == "deliver"
        && matches!(
            event.fields.text("type").as_deref(),
            Some("heartbeat" | "append-entries" | "install-snapshot")
        )
}

/// Joins words as `a, b and c`.
pub(crate) fn listed(words: &[String]) -> String {
    match words {
        [] => String::new(),
        [only] => only.clone(),
        [first @ .., last] => format!("{} and {last}", first.join(", ")),
    }
}
