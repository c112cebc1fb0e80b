//! A leader's flow-control counters return to zero when nothing is outstanding. This catches bugs like etcd's leaks of
//! in-flight windows and uncommitted bytes.
//!
//! - If no messages are in flight, no bytes are.
//! - Once a member has acknowledged everything sent to it, no messages are in flight.
//! - Once a leader has committed its whole log, it counts no uncommitted bytes.
//!
//! A counter that stays too high narrows the window until the next leader, or forever. Counters that are too low, and
//! the limits themselves, are not checked.

use super::ghost::Ghost;
use super::violation::{PropertyResult, Step};
use super::{PropertyInfo, names};

pub const INFO: PropertyInfo = PropertyInfo {
    name: "nothing-under-way",
    about: "a leader's in-flight and uncommitted counters are zero when nothing is outstanding",
    source: "etcd/raft tracker.Inflights and uncommittedSize; etcd a370b6f, e419ba5",
};

/// A leader's in-flight counters for one member.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct InFlightCounters {
    pub member: u32,
    pub messages: u64,
    pub bytes: u64,
    /// Whether the member has acknowledged everything sent to it.
    pub acknowledged: bool,
}

/// Checks the leader's in-flight counters for one member.
pub fn counted(ghost: &Ghost, step: Step, in_flight: InFlightCounters) -> PropertyResult {
    let InFlightCounters {
        member,
        messages,
        bytes,
        acknowledged,
    } = in_flight;
    let rule = if messages == 0 && bytes > 0 {
        "bytes-without-messages"
    } else if acknowledged && messages > 0 {
        "messages-after-their-acknowledgement"
    } else {
        return Ok(());
    };
    let message = format!(
        "n{} counts {} and {} as in flight to n{member}{}.",
        step.node,
        names::counted(messages, "message"),
        names::counted(bytes, "byte"),
        if acknowledged {
            ", which has acknowledged everything"
        } else {
            ""
        }
    );
    Err(step
        .broken(INFO.name, rule, message)
        .in_term(ghost.node(step.node).term)
        .with_nodes([member]))
}

/// Checks the leader's count of uncommitted bytes in entries of its term.
pub fn uncommitted(ghost: &Ghost, step: Step, bytes: u64) -> PropertyResult {
    let node = ghost.node(step.node);
    if bytes == 0 || !node.leads_now() || node.commit < node.log.last() {
        return Ok(());
    }
    let message = format!(
        "n{}, leader of term {}, has committed its whole log but still counts {bytes} bytes as uncommitted.",
        step.node, node.role_term
    );
    Err(step
        .broken(INFO.name, "uncommitted-without-entries", message)
        .in_term(node.role_term))
}
