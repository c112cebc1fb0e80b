//! A leader commits only entries of its own term by counting replicas. Earlier entries commit along with them (Raft
//! §5.4.2, figure 8).
//!
//! A later leader may overwrite an old entry even if a majority stores it, so counting its replicas proves nothing.
//! Each advance of a leader's commit index must therefore end at an entry of its own term. The check is stateless.

use super::PropertyInfo;
use super::ghost::Ghost;
use super::violation::{PropertyResult, Step};

pub const INFO: PropertyInfo = PropertyInfo {
    name: "commit-own-term",
    about: "a leader moves its commit index only to an entry of its own term",
    source: "Raft figure 8 and section 5.4.2; CCF NeverCommitEntryPrevTermsProp",
};

/// Checks that the node may advance its commit index to `index`, which is within its log.
pub fn committed(ghost: &Ghost, step: Step, index: u64) -> PropertyResult {
    let node = ghost.node(step.node);
    let entry_term = node
        .log
        .mark(index)
        .expect("a commit index within the log was checked by index-order")
        .term;
    if !node.leads() || entry_term == node.role_term {
        return Ok(());
    }
    let term = node.role_term;
    let message = format!(
        "n{}, leader of term {term}, moved its commit index from {} to entry {index}, which is of the earlier term \
         {entry_term}.",
        step.node, node.commit
    );
    Err(step
        .broken(INFO.name, "entry-of-an-earlier-term", message)
        .in_term(term)
        .at_index(index)
        .about_entries([node.commit]))
}
