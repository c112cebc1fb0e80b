//! A trace organized for display: lanes, messages, node states, fault intervals and client operations.
//!
//! A [`Timeline`] shows a trace that is in memory with the order, lanes and causes of its chronicle. Each submodule
//! derives one kind of interval from that chronicle. The explanation, the page and the exports are built from these,
//! not the raw lines, so they agree. A *row* is the index of an event in time order, and a *lane* is the index of a
//! node or a client.

pub mod faults;
#[doc(hidden)]
pub mod first_schema;
pub mod operations;
mod shown;
pub mod state;

pub use crate::chronicle::basics::{Row, cut_short, place, seconds};

use crate::chronicle::Chronicle;
use crate::chronicle::basics::name_peer_field;
use crate::chronicle::boot;
use simulator::trace::events::Violated;
use simulator::trace::format::Trace;
use simulator::{Endpoint, TraceEvent};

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
    pub(crate) chronicle: Chronicle,
}

impl<'a> Timeline<'a> {
    /// Builds the timeline of a trace.
    pub fn new(trace: &'a Trace) -> Self {
        let chronicle = Chronicle::new(trace);
        let mut events: Vec<&TraceEvent> = boot::list_shown(&trace.events).collect();
        for (row, event) in chronicle.rows_in_file().zip(events.clone()) {
            events[row] = event;
        }
        Self {
            trace,
            causes: (0..events.len()).map(|row| chronicle.cause(row)).collect(),
            events,
            lanes: chronicle.lanes.clone(),
            chronicle,
        }
    }

    /// The lane of an endpoint, if it has one.
    pub fn lane(&self, endpoint: Endpoint) -> Option<usize> {
        self.chronicle.lane(endpoint)
    }

    /// The lane where an event happened.
    pub fn lane_of(&self, event: &TraceEvent) -> Option<usize> {
        self.lane(place(event)?)
    }

    /// Returns the lane at the other end of a message: the receiver of a send, or the sender of an arrival or drop.
    pub fn peer_of(&self, event: &TraceEvent) -> Option<usize> {
        self.lane(event.fields.text(name_peer_field(&event.kind)?)?.parse().ok()?)
    }

    /// Returns the number of node lanes, which come first.
    pub fn nodes(&self) -> usize {
        self.chronicle.nodes()
    }

    /// Returns the end of the run or the time of its last event, whichever is later, in nanoseconds of true time.
    pub fn end(&self) -> u64 {
        self.chronicle.end()
    }

    /// Returns whether the run is known to have passed, which a truncated trace cannot show.
    pub fn passed(&self) -> bool {
        self.chronicle.passed()
    }

    /// Returns whether the trace shows that the run failed.
    pub fn failed(&self) -> bool {
        self.chronicle.failed()
    }

    /// Returns a sentence saying where the trace ends, if it is truncated.
    pub fn cut_short(&self) -> Option<String> {
        self.chronicle.cut_short()
    }

    /// Returns the violation that the run recorded.
    pub fn violated(&self) -> Option<Violated> {
        self.chronicle.violated()
    }

    /// Returns the last immediate effect of the violating event, since the property was checked against the node's
    /// state after it. If the violating event is not in the trace, returns the last event before it.
    pub fn failing(&self) -> Option<Row> {
        self.chronicle.failing()
    }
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
        self.chronicle.passages()
    }
}

impl Chronicle {
    /// Returns the fate of every copy of every message, in send order. A duplicated message has several.
    pub(crate) fn passages(&self) -> Vec<Passage> {
        // Each arrival or drop with the send that caused it, sorted by that send.
        let mut ends: Vec<(Row, Row)> = Vec::new();
        for (row, event) in self.events.iter().enumerate() {
            if matches!(&*event.kind, "deliver" | "request" | "response" | "drop") {
                ends.extend(self.cause(row).map(|sent| (sent, row)));
            }
        }
        ends.sort_unstable();
        let mut passages = Vec::new();
        for (sent, event) in self.events.iter().enumerate() {
            if event.kind != "send" {
                continue;
            }
            let first = ends.partition_point(|(cause, _)| *cause < sent);
            let after_last = ends.partition_point(|(cause, _)| *cause <= sent);
            if first == after_last {
                // The message was still in flight when the trace ended.
                passages.push(Passage {
                    sent,
                    ended: None,
                    lost: false,
                });
            }
            for &(_, row) in &ends[first..after_last] {
                passages.push(Passage {
                    sent,
                    ended: Some(row),
                    lost: self.events[row].kind == "drop",
                });
            }
        }
        passages
    }
}
