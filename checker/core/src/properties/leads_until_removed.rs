//! A leader that removes itself keeps leading until the removal is committed (thesis §4.2.2). If it steps down earlier,
//! there may be no electable node that has the entry, and both the change and the cluster stall until a timeout.
//!
//! Checked only in the event in which the leader appends a configuration where it has no vote. In that event, the only
//! valid reason to step down within its term is losing contact with a quorum. Later there may be others, such as a
//! failed write.

use super::PropertyInfo;
use super::ghost::Ghost;
use super::observation::Role;
use super::violation::{PropertyResult, Step};

pub const INFO: PropertyInfo = PropertyInfo {
    name: "leads-until-removed",
    about: "a leader that appends its own removal keeps leading until that is committed",
    source: "thesis section 4.2.2",
};

/// Tracks the latest entry with which a leader removed itself.
#[derive(Clone, Debug, Default, Hash)]
pub struct LeadsUntilRemoved {
    /// The event and node, and the index of the entry.
    removal: Option<(Step, u64)>,
    /// The members that the leader had lost contact with by then.
    lost: Vec<u32>,
}

impl LeadsUntilRemoved {
    /// Records that the node appended a configuration at `index`.
    pub fn appended(&mut self, ghost: &Ghost, step: Step, index: u64) {
        let node = ghost.node(step.node);
        let id = node.membership.at(index).id;
        if node.leads_now() && !ghost.configurations.get(id).votes(step.node) {
            self.removal = Some((step, index));
            self.lost.clear();
        }
    }

    /// Records that the leader is stepping down and has not heard from `member` for an election timeout.
    pub fn lost(&mut self, step: Step, member: u32) {
        if self.removal.is_some_and(|(removal, _)| is_same_event(removal, step)) {
            self.lost.push(member);
        }
    }

    /// Checks that the node may change to `role`.
    pub fn changed(&self, ghost: &Ghost, step: Step, role: Role, term: u64) -> PropertyResult {
        let node = ghost.node(step.node);
        let quits = node.leads() && role != Role::Leader && term == node.role_term;
        let open = |(removal, index): &(Step, u64)| is_same_event(*removal, step) && node.commit < *index;
        let Some((_, index)) = self.removal.filter(|removal| quits && open(removal)) else {
            return Ok(());
        };
        let configuration = ghost.configurations.get(node.membership.at(index).id);
        if !configuration.decides(|voter| !self.lost.contains(&voter)) {
            return Ok(());
        }
        let message = format!(
            "n{}, leader of term {term}, stepped down before entry {index}, which removes it, was committed.",
            step.node
        );
        let violation = step.broken(INFO.name, "quit-before-committed", message);
        Err(violation.in_term(term).at_index(index))
    }
}

fn is_same_event(one: Step, other: Step) -> bool {
    (one.node, one.at.event) == (other.node, other.at.event)
}
