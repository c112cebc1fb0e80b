//! Translates an operator's command into a configuration for the library, and says which nodes may be lost.

use super::node::Server;
use noraft::{ClusterConfig, Log, LogEntry, NodeId};
use squall::prelude::{self, Operation, Survivors};
use std::collections::BTreeSet;

/// Returns the configuration to propose, or `None` if a change is in progress or there is nothing to change.
pub(crate) fn after(now: &ClusterConfig, order: &Operation) -> Option<ClusterConfig> {
    let nodes = |ids: &BTreeSet<NodeId>| ids.iter().map(|id| id.get() as u16).collect::<Vec<_>>();
    let ids = |nodes: Vec<u16>| {
        nodes
            .into_iter()
            .map(|node| NodeId::new(node.into()))
            .collect::<BTreeSet<_>>()
    };
    let (voters, learners) = order.members_after(&nodes(&now.voters), &nodes(&now.non_voters))?;
    let (voters, learners) = (ids(voters), ids(learners));
    let mut next = now.clone();
    if voters != now.voters {
        next.new_voters = voters.clone();
    }
    // "A node is either a voter or a non-voter": a current voter can become a learner only after this change.
    next.non_voters = learners.difference(&now.voters).copied().collect();
    (!now.is_joint_consensus() && next != *now && !voters.is_empty()).then_some(next)
}

pub(crate) fn votes(config: &ClusterConfig, node: NodeId) -> bool {
    config.voters.contains(&node) || config.new_voters.contains(&node)
}

/// Returns whether every voter set that a server holds or an operator has `asked` for keeps a quorum without `lost`.
pub(crate) fn survive(
    lost: &BTreeSet<prelude::NodeId>,
    all: &Survivors<'_, Server>,
    asked: &BTreeSet<Vec<u16>>,
) -> bool {
    // Until the first entry is replicated, only its author knows that there is a cluster.
    let is_founded = all
        .up()
        .any(|(node, server)| !lost.contains(&node) && !server.raft.config().voters.is_empty());
    let held = all.up().flat_map(|(_, server)| voter_sets(server.raft.log()));
    is_founded
        && held
            .chain(asked.iter().cloned())
            .all(|voters| 2 * lost.iter().filter(|node| voters.contains(&node.0)).count() < voters.len())
}

fn voter_sets(log: &Log) -> impl Iterator<Item = Vec<u16>> {
    let in_log = log.entries().iter().filter_map(|entry| match entry {
        LogEntry::ClusterConfig(config) => Some(config),
        _ => None,
    });
    in_log
        .chain([log.snapshot_config().clone()])
        .flat_map(|config| [config.voters, config.new_voters])
        .filter(|voters| !voters.is_empty())
        .map(|voters| voters.iter().map(|id| id.get() as u16).collect())
}
