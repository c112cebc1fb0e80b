//! Groups events into steps. A step is a trigger and everything the node or client did in response at the same instant.
//! A *row* is the index of an event. A step goes by the row of its trigger, its *root*, and its other events are its
//! *members*. Causal chains link steps, so a message is one hop. `sentences` puts steps into words.

use super::ingredients::{self, Ingredient};
use super::phrases::{is_message, is_reply_of_service};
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
    /// The less important steps, whose sentences list fewer changes of state.
    pub terse: BTreeSet<Row>,
}

impl<'t> Steps<'t> {
    /// Groups a timeline's events.
    pub(crate) fn new(timeline: &'t Chronicle) -> Self {
        let count = timeline.events.len();
        let mut roots = Vec::with_capacity(count);
        for (row, event) in timeline.events.iter().enumerate() {
            // These begin a step even at the instant of their cause. A client's timer is not among them, so that what
            // a client does right after a response belongs to that response.
            let is_trigger = matches!(
                &*event.kind,
                "deliver" | "request" | "response" | "drop" | "restart" | "sync" | "worked"
            ) || (event.kind == "timer" && event.node.is_some());
            let cause = timeline.cause(row).filter(|cause| {
                let cause = &timeline.events[*cause];
                // A violation belongs to the step that caused it, however late it was detected.
                let is_verdict = event.kind == "violation";
                is_verdict || !is_trigger && cause.t == event.t && cause.place() == event.place()
            });
            roots.push(cause.map_or(narrow(row), |cause| roots[cause]));
        }
        // Each step is a linked list. Inserting right behind the root, from the last event back, leaves it in order.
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

    /// Returns those events of a step after its root that are of one kind.
    pub(crate) fn of_kind(&self, root: Row, kind: &str) -> impl Iterator<Item = Row> {
        self.members(root)
            .filter(move |row| self.timeline.events[*row].kind == kind)
    }

    /// Returns all events of a step, in order.
    pub(crate) fn rows(&self, root: Row) -> impl Iterator<Item = Row> {
        std::iter::once(root).chain(self.members(root))
    }

    /// Returns the last event of this event's step.
    pub(crate) fn end(&self, row: Row) -> Row {
        self.members(self.root(row)).last().unwrap_or(row).max(row)
    }

    /// Returns the steps that led to an event, first cause first, and whether there were too many to return them all.
    /// Unless `is_whole` is set, the chain begins at the nearest spontaneous step, and has only a client's last retry.
    pub(crate) fn chain(&self, row: Row, is_whole: bool) -> (Vec<Row>, bool) {
        let mut chain = Vec::new();
        let mut next = Some(self.root(row));
        while let Some(root) = next.filter(|_| chain.len() < HOPS_MAX) {
            // A response's step may also begin the client's next operation, but the question is about the response.
            let is_answer = chain.is_empty() && self.timeline.events[root].kind == "response";
            chain.push(root);
            let goes_on = is_whole || is_answer || !self.is_spontaneous(root);
            let cause = self.find_call_of_service(root).or(self.timeline.cause(root));
            next = cause.filter(|_| goes_on).map(|cause| self.root(cause));
        }
        chain.reverse();
        if !is_whole && let Some(last_retry) = chain.iter().rposition(|root| self.is_retry(*root)) {
            // The invocation stays, if the chain reaches back to it.
            chain.drain(usize::from(self.is_spontaneous(chain[0]))..last_retry);
        }
        (chain, next.is_some())
    }

    /// If a program gets a reply from one of Maelstrom's services in this step, returns its call. The cause in the
    /// trace is of no use here: the host carries calls and replies on the node's timer.
    fn find_call_of_service(&self, root: Row) -> Option<Row> {
        let events = &self.timeline.events;
        let reply = &events[self.members(root).find(|row| is_reply_of_service(&events[*row]))?];
        let id = reply
            .fields
            .value("msg_id")
            .filter(|id| !id.is_null() && events[root].kind == "timer")?;
        events[..root].iter().rposition(|call| {
            call.kind == "call" && call.node == reply.node && call.fields.value("msg_id").as_ref() == Some(&id)
        })
    }

    /// Returns whether an arrival took much longer than most of its kind.
    pub(crate) fn is_late(&self, row: Row) -> bool {
        let usual = self.usual_latencies[usize::from(self.timeline.events[row].kind != "deliver")];
        measure_latency(self.timeline, row) > Some(usual.saturating_mul(2).saturating_add(JITTER))
    }

    /// Returns whether this step is a client's timer that begins no new operation.
    pub(crate) fn is_retry(&self, root: Row) -> bool {
        let event = &self.timeline.events[root];
        event.client.is_some() && event.kind == "timer" && !self.is_spontaneous(root)
    }

    /// Returns whether a step begins something new: a node acts on its timer, or a client invokes an operation.
    fn is_spontaneous(&self, root: Row) -> bool {
        let events = &self.timeline.events;
        (events[root].kind == "timer" && events[root].node.is_some() && self.find_call_of_service(root).is_none())
            || self
                .members(root)
                .any(|row| matches!(&*events[row].kind, "invoke" | "order"))
    }

    /// If this step is a completed sync and has nothing else to tell, returns the step that asked for the sync.
    pub(crate) fn find_writer(&self, root: Row) -> Option<Row> {
        let is_bare_sync = self.timeline.events[root].kind == "sync"
            && self.effects(root).is_empty()
            // What a replicated log sends after a sync follows from its reports. Of other systems it is all we know.
            && (self.has_log || self.of_kind(root, "send").next().is_none())
            && self.describe_reported(root).is_empty();
        let cause = self.timeline.cause(root).filter(|_| is_bare_sync)?;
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
    event.kind == "deliver" && is_message(event, &["heartbeat", "append-entries", "install-snapshot"])
}

/// Joins words as `a, b and c`. Many names of nodes become ranges.
pub(crate) fn listed(words: &[String]) -> String {
    match &ranged(words)[..] {
        [] => String::new(),
        [only] => only.clone(),
        [first @ .., last] => format!("{} and {last}", first.join(", ")),
    }
}
