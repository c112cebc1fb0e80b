//! A trace organized for display: lanes, messages, node states, fault intervals and client operations.
//!
//! This module owns event order, lane assignment and causal links. Each submodule derives one kind of interval. The
//! page and the exports are built from the timeline, not the raw lines, so they agree. Traces are untrusted: numbers
//! may be absurd, causes may be missing, and strings may contain anything.

pub mod faults;
#[doc(hidden)]
pub mod first_schema;
pub mod operations;
mod shown;
pub mod state;

use simulator::trace::events::{TypedEvent, Violated};
use simulator::trace::format::{Trace, TraceFooter};
use simulator::{Endpoint, TraceEvent};
use std::collections::BTreeMap;

/// The maximum number of nodes, and of clients, that get a lane just because the header declares them.
const DECLARED_MAX: u16 = 64;

/// The index of an event in a [`Timeline`].
pub type Row = usize;

/// A trace in time order, with its lanes.
#[derive(Debug)]
pub struct Timeline<'a> {
    /// The underlying trace.
    pub trace: &'a Trace,
    /// The events, sorted by time and then by sequence number.
    pub events: Vec<&'a TraceEvent>,
    /// Nodes first, then clients, each ascending.
    pub lanes: Vec<Endpoint>,
    /// For each event, the event that caused it.
    pub causes: Vec<Option<Row>>,
    numbers: BTreeMap<LaneKey, usize>,
}

/// An endpoint's sort key, which puts nodes before clients.
type LaneKey = (bool, u16);

fn key(endpoint: Endpoint) -> LaneKey {
    match endpoint {
        Endpoint::Node(node) => (false, node.0),
        Endpoint::Client(client) => (true, client.0),
    }
}

impl<'a> Timeline<'a> {
    /// Builds the timeline of a trace.
    pub fn new(trace: &'a Trace) -> Self {
        let mut events: Vec<&TraceEvent> = trace.events.iter().collect();
        if !events.is_sorted_by_key(|event| (event.t, event.seq)) {
            events.sort_by_key(|event| (event.t, event.seq));
        }
        let mut lanes = BTreeMap::new();
        let nodes = (0..trace.header.nodes.min(DECLARED_MAX)).map(|node| Endpoint::Node(simulator::NodeId(node)));
        let clients =
            (0..trace.header.clients.min(DECLARED_MAX)).map(|client| Endpoint::Client(simulator::ClientId(client)));
        let seen = events.iter().copied().filter_map(place);
        lanes.extend(
            nodes
                .chain(clients)
                .chain(seen)
                .map(|endpoint| (key(endpoint), endpoint)),
        );
        let numbers = lanes
            .keys()
            .copied()
            .enumerate()
            .map(|(lane, key)| (key, lane))
            .collect();
        // Sequence numbers increase with time unless the trace has been tampered with.
        let is_ascending = events.is_sorted_by(|one, other| one.seq < other.seq);
        let numbered = events.iter().enumerate().filter(|_| !is_ascending);
        let rows: BTreeMap<u64, Row> = numbered.map(|(row, event)| (event.seq, row)).collect();
        let row_of = |seq: u64| {
            if is_ascending {
                return events.binary_search_by_key(&seq, |event| event.seq).ok();
            }
            rows.get(&seq).copied()
        };
        let cause = |(row, event): (Row, &&TraceEvent)| {
            let cause = event.cause.and_then(row_of);
            cause.filter(|cause| *cause < row)
        };
        let mut causes: Vec<Option<Row>> = events.iter().enumerate().map(cause).collect();
        if trace.header.is_first_schema()
            && let Some(violation) = events.iter().rposition(|event| event.kind == "violation")
        {
            causes[violation] = first_schema::find_judged(&events, &causes, violation);
        }
        Self {
            trace,
            causes,
            events,
            lanes: lanes.into_values().collect(),
            numbers,
        }
    }

    /// The lane of an endpoint, if it has one.
    pub fn lane(&self, endpoint: Endpoint) -> Option<usize> {
        self.numbers.get(&key(endpoint)).copied()
    }

    /// The lane where an event happened.
    pub fn lane_of(&self, event: &TraceEvent) -> Option<usize> {
        self.lane(place(event)?)
    }

    /// Returns the lane at the other end of a message: the receiver of a send, or the sender of an arrival or drop.
    pub fn peer_of(&self, event: &TraceEvent) -> Option<usize> {
        let name = match &*event.kind {
            "send" => "to",
            "deliver" | "request" | "response" | "drop" => "from",
            _ => return None,
        };
        self.lane(event.fields.text(name)?.parse().ok()?)
    }

    /// Returns the number of node lanes, which come first.
    pub fn nodes(&self) -> usize {
        self.lanes.iter().filter(|lane| lane.node().is_some()).count()
    }

    /// Returns the end of the run or the time of its last event, whichever is later, in nanoseconds of true time.
    pub fn end(&self) -> u64 {
        let last = self.events.last().map_or(0, |event| event.t);
        last.max(self.trace.footer.end)
    }

    /// Returns whether the run is known to have passed, which a truncated trace cannot show.
    pub fn passed(&self) -> bool {
        self.trace.footer.verdict == "pass"
    }

    /// Returns whether the trace shows that the run failed.
    pub fn failed(&self) -> bool {
        !self.passed() && (self.cut_short().is_none() || self.violated().is_some())
    }

    /// Returns a sentence saying where the trace ends, if it is truncated.
    pub fn cut_short(&self) -> Option<String> {
        cut_short(&self.trace.footer, self.events.last().map(|event| event.seq))
    }

    /// Returns the violation that the run recorded.
    pub fn violated(&self) -> Option<Violated> {
        if self.trace.header.is_first_schema() {
            return first_schema::read_violation(self);
        }
        self.events.iter().rev().find_map(|event| Violated::read(event))
    }

    /// Returns the last immediate effect of the violating event, since the property was checked against the node's
    /// state after it. If the violating event is not in the trace, returns the last event before it.
    pub fn failing(&self) -> Option<Row> {
        let violated = self.violated()?;
        let judged = self.events.iter().rposition(|event| event.seq <= violated.event)?;
        if self.events[judged].seq != violated.event {
            return Some(judged);
        }
        let belongs = |row: &Row| {
            let event = self.events[*row];
            let begins = matches!(
                &*event.kind,
                "timer" | "deliver" | "request" | "response" | "sync" | "worked" | "restart" | "drop" | "violation"
            );
            !begins && self.causes[*row] == Some(judged) && event.t == self.events[judged].t
        };
        (judged + 1..self.events.len())
            .take_while(belongs)
            .last()
            .or(Some(judged))
    }

    /// Reads a numeric field of an event.
    pub(crate) fn number(event: &TraceEvent, field: &str) -> Option<u64> {
        event.fields.number(field)
    }
}

/// Returns a sentence saying where a truncated trace ends. `last` is the sequence number of its last event.
pub fn cut_short(footer: &TraceFooter, last: Option<u64>) -> Option<String> {
    footer.is_missing().then(|| match last {
        Some(seq) => format!(
            "the trace is cut short: it ends after event {seq}, at {}, and the rest of the run is unknown",
            seconds(footer.end)
        ),
        None => "the trace is cut short before its first event".to_owned(),
    })
}

/// Formats a timestamp in nanoseconds as seconds with nine decimals.
pub fn seconds(t: u64) -> String {
    format!("{}.{:09} s", t / 1_000_000_000, t % 1_000_000_000)
}

/// Returns the node or client where an event happened.
pub fn place(event: &TraceEvent) -> Option<Endpoint> {
    let node = event.node.map(|node| Endpoint::Node(simulator::NodeId(node)));
    node.or_else(|| event.client.map(|client| Endpoint::Client(simulator::ClientId(client))))
}

/// The fate of one copy of a message.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Passage {
    /// The send event.
    pub sent: Row,
    /// The arrival or drop event, or `None` if the copy was still in flight at the end.
    pub ended: Option<Row>,
    /// Whether the copy was dropped.
    pub lost: bool,
}

impl Timeline<'_> {
    /// Returns every copy of every message, request and response, in send order.
    pub fn passages(&self) -> Vec<Passage> {
        let mut ends: Vec<Vec<Row>> = vec![Vec::new(); self.events.len()];
        for (row, event) in self.events.iter().enumerate() {
            let is_end = matches!(&*event.kind, "deliver" | "request" | "response" | "drop");
            if let (true, Some(sent)) = (is_end, self.causes[row]) {
                ends[sent].push(row);
            }
        }
        let mut passages = Vec::new();
        for (sent, event) in self.events.iter().enumerate() {
            if event.kind != "send" {
                continue;
            }
            let whole = |ended: Option<Row>| Passage {
                sent,
                ended,
                lost: ended.is_some_and(|row| self.events[row].kind == "drop"),
            };
            if ends[sent].is_empty() {
                passages.push(whole(None));
            }
            passages.extend(ends[sent].iter().map(|row| whole(Some(*row))));
        }
        passages
    }
}

#[cfg(test)]
pub(crate) mod tests;
