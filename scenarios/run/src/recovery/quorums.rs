//! The nodes that a system can lose, if it has no rule of its own in `System::can_do_without`.

use crate::operation::Operation;
use crate::scenario::Assumptions;
use simulator::NodeId;
use std::collections::BTreeSet;

/// The nodes that count towards a quorum when the faults end.
pub(crate) struct Quorums {
    pub assumptions: Assumptions,
    pub founders: u16,
    /// The number of nodes, including spares.
    pub nodes: u16,
    /// The nodes that have lost durable data, and so may be unable to vote.
    pub damaged: BTreeSet<NodeId>,
}

impl Quorums {
    /// Returns whether the groups that the system declares can do without `lost`, or `None` if it declares none.
    pub(super) fn check_groups(&self, lost: &BTreeSet<NodeId>) -> Option<bool> {
        self.assumptions.allows_loss(&(lost | &self.damaged))
    }

    /// Returns whether a quorum remains without `lost`, whichever of the operators' `commands` take effect.
    pub(crate) fn can_lose(&self, lost: &BTreeSet<NodeId>, commands: &[Operation]) -> bool {
        if let Some(is_allowed) = self.check_groups(lost) {
            return is_allowed;
        }
        let gone = lost | &self.damaged;
        let has_majority = |voters: &BTreeSet<u16>| {
            2 * voters.iter().filter(|voter| gone.contains(&NodeId(**voter))).count() < voters.len()
        };
        // The engine cannot tell whether a system lets its spares vote, so both counts must hold.
        has_majority(&(0..self.nodes).collect()) && list_voter_sets(self.founders, commands).iter().all(has_majority)
    }
}

/// Returns the sets of voters that `commands` can produce from the founders, in any order.
fn list_voter_sets(founders: u16, commands: &[Operation]) -> BTreeSet<BTreeSet<u16>> {
    let mut sets = BTreeSet::new();
    let mut open: Vec<BTreeSet<u16>> = vec![(0..founders).collect()];
    while let Some(set) = open.pop() {
        if set.is_empty() || !sets.insert(set.clone()) {
            continue;
        }
        for command in commands {
            let mut after = set.clone();
            match command {
                Operation::Change { voters, .. } => after = voters.iter().copied().collect(),
                Operation::Join { node, learner: false } => _ = after.insert(*node),
                Operation::Join { node, .. } | Operation::Leave { node } => _ = after.remove(node),
                _ => {}
            }
            open.push(after);
        }
    }
    sets
}
