//! Translates operator commands into [`ConfChangeV2`], and computes the configurations in a log.
//!
//! The library computes a configuration only when it applies the entry. The log checkers need it as soon as the entry
//! is appended, so this module computes it too.

use super::log::{decoded, node_of};
use super::node::Server;
use raft::prelude::*;
use squall::logbook::Members;
use squall::prelude::*;
use std::collections::BTreeSet;

/// Returns the result of applying `change` to `before`.
pub(crate) fn after(before: &ConfState, change: &ConfChangeV2) -> ConfState {
    let mut now = before.clone();
    if change.leave_joint() {
        let next = std::mem::take(&mut now.learners_next);
        now.learners.extend(next);
        now.voters_outgoing.clear();
        now.auto_leave = false;
        return now;
    }
    if let Some(leaves_itself) = change.enter_joint() {
        now.voters_outgoing = now.voters.clone();
        now.auto_leave = leaves_itself;
    }
    for single in change.get_changes() {
        let node = single.node_id;
        for list in [&mut now.voters, &mut now.learners, &mut now.learners_next] {
            list.retain(|member| *member != node);
        }
        match single.get_change_type() {
            ConfChangeType::AddNode => now.voters.push(node),
            // An outgoing voter becomes a learner only when the joint configuration ends.
            ConfChangeType::AddLearnerNode if now.voters_outgoing.contains(&node) => now.learners_next.push(node),
            ConfChangeType::AddLearnerNode => now.learners.push(node),
            ConfChangeType::RemoveNode => {}
        }
    }
    now
}

/// Returns whether a server is the sole voter in the initial configuration or in any configuration in its log.
pub(crate) fn is_ever_alone(first: &ConfState, entries: &[Entry], id: u64) -> bool {
    let is_alone = |members: &ConfState| members.voters == [id] && members.voters_outgoing.is_empty();
    let mut members = first.clone();
    let mut changes = entries
        .iter()
        .filter(|entry| entry.get_entry_type() != EntryType::EntryNormal);
    is_alone(first)
        || changes.any(|entry| {
            members = after(&members, &decoded(&entry.data));
            is_alone(&members)
        })
}

/// Returns the changes that implement an operator's command. Empty if nothing needs to change.
pub(crate) fn changes(now: &ConfState, order: &Operation) -> Vec<ConfChangeSingle> {
    let nodes = |ids: &[u64]| ids.iter().map(|id| *id as u16 - 1).collect::<Vec<_>>();
    let ids = |nodes: Vec<u16>| nodes.into_iter().map(|node| u64::from(node) + 1).collect::<Vec<_>>();
    let Some((voters, learners)) = order.members_after(&nodes(&now.voters), &nodes(&now.learners)) else {
        return Vec::new();
    };
    let (voters, learners) = (ids(voters), ids(learners));
    let members = now.voters.iter().chain(&now.learners);
    let leave = members.filter(|member| !voters.contains(member) && !learners.contains(member));
    let vote = voters.iter().filter(|voter| !now.voters.contains(voter));
    let learn = learners.iter().filter(|learner| !now.learners.contains(learner));
    let leave = leave.map(|member| single(*member, ConfChangeType::RemoveNode));
    let vote = vote.map(|voter| single(*voter, ConfChangeType::AddNode));
    let learn = learn.map(|learner| single(*learner, ConfChangeType::AddLearnerNode));
    vote.chain(learn).chain(leave).collect()
}

fn single(node: u64, to: ConfChangeType) -> ConfChangeSingle {
    let mut change = ConfChangeSingle {
        node_id: node,
        ..ConfChangeSingle::default()
    };
    change.set_change_type(to);
    change
}

/// Converts a configuration to the logbook's type.
pub(crate) fn told(members: &ConfState) -> Members {
    let nodes = |ids: &[u64]| ids.iter().filter_map(|id| node_of(*id)).collect();
    Members {
        voters: nodes(&members.voters),
        outgoing: nodes(&members.voters_outgoing),
        learners: nodes(&members.learners),
    }
}

/// Returns whether every voter set that a server holds or an operator has `asked` for keeps a quorum without `lost`.
pub(crate) fn survive(lost: &BTreeSet<NodeId>, all: &Survivors<'_, Server>, asked: &BTreeSet<Vec<u16>>) -> bool {
    let held = all.up().flat_map(|(_, server)| server.held.values());
    let held = held
        .flat_map(|members| [&members.voters, &members.voters_outgoing])
        .filter(|voters| !voters.is_empty());
    let held = held.map(|voters| voters.iter().map(|id| *id as u16 - 1).collect());
    held.chain(asked.iter().cloned())
        .all(|voters| 2 * lost.iter().filter(|node| voters.contains(&node.0)).count() < voters.len())
}
