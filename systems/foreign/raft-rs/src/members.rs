//! Translates operator commands into [`ConfChangeV2`], and computes the configurations in a log.
//!
//! The library computes a configuration only when it applies the entry. The log checkers need it as soon as the entry
//! is appended, so this module computes it too.

use super::log::{decoded, latest_snapshot};
use super::node::Server;
use raft::prelude::*;
use squall::kit::{MemoryLog, Options};
use squall::logbook::Members;
use squall::prelude::*;
use std::collections::BTreeMap;

pub(crate) fn founders(options: &Options) -> ConfState {
    ConfState::from((1..=u64::from(options.founders), []))
}

pub(crate) fn is_change(entry: &Entry) -> bool {
    entry.get_entry_type() != EntryType::EntryNormal
}

/// Returns the configuration of the snapshot and those of the entries after it, by index.
pub(crate) fn list(memory: &MemoryLog<Server>) -> BTreeMap<u64, ConfState> {
    let mut meta = latest_snapshot(memory).take_metadata();
    let mut members = meta.take_conf_state();
    let mut all = BTreeMap::from([(meta.index, members.clone())]);
    let entries = memory.entries_from(meta.index + 1).unwrap_or_default();
    for entry in entries.iter().map(|entry| decoded(entry)).filter(is_change) {
        apply(&decoded(&entry.data), &mut members);
        all.insert(entry.index, members.clone());
    }
    all
}

fn apply(change: &ConfChangeV2, now: &mut ConfState) {
    if change.leave_joint() {
        now.learners.append(&mut now.learners_next);
        now.voters_outgoing.clear();
    } else if change.enter_joint().is_some() {
        now.voters_outgoing = now.voters.clone();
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
    let mut change = ConfChangeSingle::default();
    (change.node_id, change.change_type) = (node, to);
    change
}

/// Converts a configuration to the logbook's type.
pub(crate) fn told(members: &ConfState) -> Members {
    let nodes = |ids: &[u64]| ids.iter().map(|id| *id as u32 - 1).collect();
    Members {
        voters: nodes(&members.voters),
        outgoing: nodes(&members.voters_outgoing),
        learners: nodes(&members.learners),
    }
}
