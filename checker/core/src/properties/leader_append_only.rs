//! Leader Append-Only: a leader never overwrites or deletes entries in its log (Raft figure 3, §5.3).
//!
//! The check is stateless, and also requires a leader to create only entries of its own term. `committed-immutable`
//! checks what a follower may remove.

use super::PropertyInfo;
use super::ghost::{Ghost, Node};
use super::observation::EntryMark;
use super::violation::{PropertyResult, Step};

pub const INFO: PropertyInfo = PropertyInfo {
    name: "leader-append-only",
    about: "a leader only appends to its log, and only entries of its own term",
    source: "Raft figure 3 and section 5.3; CCF PermittedLogChangesProp",
};

/// Checks that the node may truncate its log at `from`, which is within the log.
pub fn truncated(ghost: &Ghost, step: Step, from: u64) -> PropertyResult {
    let node = ghost.node(step.node);
    if !node.leads() {
        return Ok(());
    }
    let (term, last) = (node.role_term, node.log.last());
    let message = format!(
        "n{}, leader of term {term}, removed entries {from} to {last} of its log.",
        step.node
    );
    Err(step
        .broken(INFO.name, "leader-truncated", message)
        .in_term(term)
        .at_index(from))
}

/// Checks that `node` may replace its log with a snapshot up to `index`.
pub fn installed(node: &Node, step: Step, index: u64) -> PropertyResult {
    if !node.leads() {
        return Ok(());
    }
    let term = node.role_term;
    let message = format!(
        "n{}, leader of term {term}, installed a snapshot up to entry {index}.",
        step.node
    );
    Err(step
        .broken(INFO.name, "leader-installed", message)
        .in_term(term)
        .at_index(index))
}

/// Checks that `node` may append `entry`.
pub fn appended(node: &Node, step: Step, entry: &EntryMark) -> PropertyResult {
    if !node.leads() || entry.term == node.role_term {
        return Ok(());
    }
    let (term, index) = (node.role_term, entry.index);
    let message = format!(
        "n{}, leader of term {term}, appended entry {index} of term {}; a leader creates entries of its own term.",
        step.node, entry.term
    );
    Err(step
        .broken(INFO.name, "foreign-entry", message)
        .in_term(term)
        .at_index(index))
}
