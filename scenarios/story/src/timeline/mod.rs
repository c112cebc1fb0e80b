//! A trace organized for display: lanes, messages, node states, fault intervals and client operations.
//!
//! Each submodule derives one kind of interval from a [`Chronicle`]. The explanation, the page and the exports are
//! built from these, not the raw lines, so they agree. A *row* is the index of an event in time order, and a *lane* is
//! the index of a node or a client.

pub mod faults;
pub mod first_schema;
pub mod operations;
mod shown;
pub mod state;
pub(crate) mod strikes;

pub use crate::chronicle::basics::{Row, cut_short, place, seconds};

use crate::chronicle::Chronicle;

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

impl Chronicle {
    /// Returns the fate of every copy of every message, in send order. A duplicated message has several.
    pub fn passages(&self) -> Vec<Passage> {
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
