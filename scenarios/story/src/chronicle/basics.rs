//! Places, peers and times of events.

use simulator::trace::format::TraceFooter;
use simulator::{Endpoint, TraceEvent};

/// The index of an event in time order.
pub type Row = usize;

/// Returns the field that names the other end of a message, in an event of this kind.
pub(crate) fn name_peer_field(kind: &str) -> Option<&'static str> {
    match kind {
        "send" => Some("to"),
        "deliver" | "request" | "response" | "drop" => Some("from"),
        _ => None,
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
