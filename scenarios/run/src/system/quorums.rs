//! The nodes that a system can lose, if it has no rule of its own in `System::can_do_without`.

use crate::operation::Operation;
use crate::out_of_line::collect_nodes;
use simulator::NodeId;
use squall_scenario::scenario::Assumptions;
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
    /// The union of two sets would compile a sort and another way to build a tree.
    fn add_damaged(&self, lost: &BTreeSet<NodeId>) -> BTreeSet<NodeId> {
        collect_nodes(&mut lost.iter().chain(&self.damaged).copied())
    }

    /// Returns whether the groups that the system declares can do without `lost`, or `None` if it declares none.
    pub(crate) fn check_groups(&self, lost: &BTreeSet<NodeId>) -> Option<bool> {
        self.assumptions.allows_loss(&self.add_damaged(lost))
    }

    /// Returns whether a quorum remains without `lost`, whichever of the operators' `commands` take effect.
    pub(crate) fn can_lose(&self, lost: &BTreeSet<NodeId>, commands: &[Operation]) -> bool {
        if let Some(is_allowed) = self.check_groups(lost) {
            return is_allowed;
        }
        let gone = self.add_damaged(lost);
        let is_gone = |node: u16| gone.contains(&NodeId(node));
        // The engine cannot tell whether a system lets its spares vote, so both counts must hold.
        keeps_majority(&Vec::from_iter(0..self.nodes), &[], &is_gone)
            && keeps_majority(&Vec::from_iter(0..self.founders), commands, &is_gone)
    }
}

/// Returns whether a majority is left in every set of voters that `commands` can produce from `voters`, in any order.
pub fn keeps_majority(voters: &[u16], commands: &[Operation], is_gone: &dyn Fn(u16) -> bool) -> bool {
    survives_single_changes(voters, commands, is_gone)
        && commands.iter().all(|command| match command {
            Operation::Change { voters, .. } => survives_single_changes(voters, commands, is_gone),
            _ => true,
        })
}

/// Returns whether a majority of `voters` is left, whichever of the commands that add or remove one voter take effect.
///
/// Each such command doubles the possible sets, so only the worst is checked: every gone node that may join does, and
/// every live node that may leave or become a learner does.
fn survives_single_changes(voters: &[u16], commands: &[Operation], is_gone: &dyn Fn(u16) -> bool) -> bool {
    let mut worst = voters.to_vec();
    for command in commands {
        match *command {
            Operation::Join { node, learner: false } if is_gone(node) && !worst.contains(&node) => worst.push(node),
            Operation::Join { node, learner: true } | Operation::Leave { node } if !is_gone(node) => {
                worst.retain(|voter| *voter != node);
            }
            _ => {}
        }
    }
    // The last voter cannot leave. If the set is empty, that voter is one that is not gone.
    worst.is_empty() || 2 * worst.iter().filter(|voter| is_gone(**voter)).count() < worst.len()
}
