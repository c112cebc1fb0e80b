//! Configurations: how an order becomes the library's [`ConfChangeV2`], and what a log that holds such changes comes
//! to.
//!
//! The library acts under a configuration when it has applied it, and computes it then. Whoever looks at logs wants to
//! know it as soon as it is appended, so it is computed here, too.

use super::log::{decoded, node_of};
use raft::prelude::*;
use squall::logbook::Members;
use squall::prelude::*;

/// The configuration that `change` makes of `before`.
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
            // Who still votes among the outgoing ones learns only after that.
            ConfChangeType::AddLearnerNode if now.voters_outgoing.contains(&node) => now.learners_next.push(node),
            ConfChangeType::AddLearnerNode => now.learners.push(node),
            ConfChangeType::RemoveNode => {}
        }
    }
    now
}

/// Whether a server votes alone, in the configuration that its log begins with or in one of the log.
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

/// What the library is asked for so that an order is carried out; nothing where all is as it should be.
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

/// The same for a logbook.
pub(crate) fn told(members: &ConfState) -> Members {
    let nodes = |ids: &[u64]| ids.iter().filter_map(|id| node_of(*id)).collect();
    Members {
        voters: nodes(&members.voters),
        outgoing: nodes(&members.voters_outgoing),
        learners: nodes(&members.learners),
    }
}
