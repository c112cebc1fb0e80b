//! The commit index never decreases while a node is up (Raft figure 2).
//!
//! The check is stateless and uses the mirrored commit index, which a boot resets to the snapshot.

use super::PropertyInfo;
use super::ghost::Ghost;
use super::violation::{PropertyResult, Step};

pub const INFO: PropertyInfo = PropertyInfo {
    name: "monotonic-commit",
    about: "a node's commit index never falls while the node is up",
    source: "Raft figure 2; CCF MonotonicCommitIndexProp",
};

/// Checks that the node's new commit index is not below the old one.
pub fn advanced(ghost: &Ghost, step: Step, index: u64) -> PropertyResult {
    let before = ghost.node(step.node).commit;
    if index >= before {
        return Ok(());
    }
    let message = format!("n{} moved its commit index from {before} back to {index}.", step.node);
    let violation = step.broken(INFO.name, "commit-fell", message);
    Err(violation.at_index(index).about_entries([before]))
}
