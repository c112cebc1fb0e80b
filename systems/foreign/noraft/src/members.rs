//! Translates an operator's command into a configuration for the library.

use noraft::{ClusterConfig, NodeId};
use squall::prelude::Operation;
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
