//! A leader commits only what a quorum has acknowledged in its term (Raft section 5.3).
//!
//! `committed-durable` is content if the entries happen to be on the disks. This property asks whether the leader can
//! know that, so it also catches one that counts a node whose word does not count. The leader itself always counts
//! here, and so does a node that has acknowledged a later term, since only its latest acknowledgement is kept.

use super::PropertyInfo;
use super::acknowledged_durable::Acknowledgement;
use super::fact::slot;
use super::ghost::Ghost;
use super::names::names;
use super::violation::{PropertyResult, Step};

pub const INFO: PropertyInfo = PropertyInfo {
    name: "committed-acknowledged",
    about: "a leader commits only what a quorum has acknowledged in its term",
    source: "Raft figure 2 and section 5.3; raft.tla AdvanceCommitIndex",
};

/// The highest acknowledgement of each node.
#[derive(Clone, Debug, Default, Hash)]
pub struct CommittedAcknowledged {
    /// Indexed by node: the term, then the index. It is empty unless the system reports acknowledgements.
    highest: Vec<(u64, u64)>,
}

impl CommittedAcknowledged {
    /// Records an acknowledgement that the node sent.
    #[inline]
    pub fn acknowledged(&mut self, step: Step, sent: Acknowledgement) {
        let highest = slot(&mut self.highest, step.node);
        *highest = (sent.term, sent.index).max(*highest);
    }

    /// Checks a leader that is the first to commit up to `index`.
    #[inline]
    pub fn committed(&self, ghost: &Ghost, step: Step, index: u64) -> PropertyResult {
        if self.highest.is_empty() {
            return Ok(());
        }
        let leader = ghost.node(step.node);
        let term = leader.role_term;
        let agrees = |voter: u32| voter == step.node || self.highest.get(voter as usize) >= Some(&(term, index));
        // The commit may come before or after a change of members in the same event.
        let before = ghost.configurations.get(leader.membership.active_before(step.at.event));
        if before.decides(agrees) || ghost.configurations.get(leader.membership.active()).decides(agrees) {
            return Ok(());
        }
        std::hint::cold_path();
        let others = ghost.nodes().map(|(id, _)| id);
        let others: Vec<u32> = others.filter(|id| *id != step.node && agrees(*id)).collect();
        let message = format!(
            "n{}, leader of term {term}, committed entry {index}, which was acknowledged by {}; it needs a quorum of {}.",
            step.node,
            names(others.iter().copied()),
            before.named()
        );
        let violation = step.broken(INFO.name, "no-quorum", message);
        Err(violation.in_term(term).at_index(index).with_nodes(others))
    }
}
