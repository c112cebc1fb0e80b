//! Entries are applied in log order, once per process lifetime, and only when committed (Raft figure 2, §5.3).
//!
//! The check is stateless and uses the mirrored applied and commit indices. After a boot, applying resumes after the
//! snapshot.

use super::PropertyInfo;
use super::ghost::Ghost;
use super::violation::{PropertyResult, Step};

pub const INFO: PropertyInfo = PropertyInfo {
    name: "apply-order",
    about: "entries are applied in order, without gap or repetition, and only when committed",
    source: "Raft figure 2 and section 5.3; thesis section 3.8",
};

/// Checks that the node may apply the entry at `index`.
pub fn applied(ghost: &Ghost, step: Step, index: u64) -> PropertyResult {
    let node = ghost.node(step.node);
    let (applied, commit) = (node.applied, node.commit);
    let (rule, message) = if index <= applied {
        (
            "applied-again",
            format!("n{} applied entry {index} again, after entry {applied}.", step.node),
        )
    } else if index != applied + 1 {
        (
            "gap",
            format!(
                "n{} applied entry {index} and skipped entry {}.",
                step.node,
                applied + 1
            ),
        )
    } else if index > commit {
        (
            "not-committed",
            format!(
                "n{} applied entry {index}, which it has not committed: its commit index is {commit}.",
                step.node
            ),
        )
    } else {
        return Ok(());
    };
    let violation = step.broken(INFO.name, rule, message);
    Err(violation.at_index(index).about_entries([applied]))
}
