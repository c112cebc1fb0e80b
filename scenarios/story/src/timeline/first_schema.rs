//! Tells the user where a trace of `squall-trace/1` is silent. Nodes reported less then than they do now.
//!
//! A *lane* is the index of a node, and `focus` is the index of the event that is being explained.

use super::Row;
use crate::chronicle::{Chronicle, Event};

/// What such a trace lacks, for the user.
pub const CAVEAT: &str = "this trace has the schema squall-trace/1, which records no members, leases, compactions, \
    recovered state or check of the history: the terms in a log are worked out from the entries delivered, and a \
    restarted node may be shown as it last reported; replay it with --trace for a full one";

/// Returns [`CAVEAT`], and a sentence for each node whose term and vote at `focus` date from before its restart.
pub(crate) fn caveats(chronicle: &Chronicle, focus: Row) -> Vec<String> {
    let mut caveats = vec![CAVEAT.to_owned()];
    for lane in 0..chronicle.nodes() {
        if let Some(last) = find_last(chronicle, lane, focus, &["role", "restart", "crash"])
            && last.kind == "restart"
        {
            caveats.push(format!(
                "{} has not reported its term since it restarted (#{}): it may have recovered an older term, vote or \
                 log",
                chronicle.lanes[lane], last.seq
            ));
        }
    }
    caveats
}

/// Returns the last event of one of these `kinds` that the node in `lane` had, up to and including `focus`.
fn find_last<'a>(chronicle: &'a Chronicle, lane: usize, focus: Row, kinds: &[&str]) -> Option<&'a Event> {
    let mut events = chronicle.events[..=focus].iter();
    events.rfind(|event| kinds.contains(&&*event.kind) && chronicle.lane_of(event) == Some(lane))
}

/// Returns whether the trace has the first schema and a node has reported nothing between its restart and `focus`.
pub(crate) fn is_unknown(chronicle: &Chronicle, lane: usize, focus: Row) -> bool {
    const REPORTS: [&str; 8] = [
        "restart", "role", "vote", "append", "truncate", "install", "commit", "apply",
    ];
    chronicle.header.is_first_schema()
        && find_last(chronicle, lane, focus, &REPORTS).is_some_and(|event| event.kind == "restart")
}
