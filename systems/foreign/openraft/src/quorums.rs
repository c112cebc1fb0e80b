//! Which nodes a scenario may take away for good.

use crate::node::Server;
use openraft::EntryPayload;
use squall::prelude::*;
use std::collections::BTreeSet;

/// Returns whether every voter set that may still matter keeps a majority without the `lost` nodes: those that a server
/// holds, and those that an operator has `asked` for.
pub(crate) fn survive(lost: &BTreeSet<NodeId>, all: &Survivors<'_, Server>, asked: &BTreeSet<Vec<u16>>) -> bool {
    let keeps_majority = |voters: &Vec<u16>| {
        let gone = voters.iter().filter(|voter| lost.contains(&NodeId(**voter)));
        2 * gone.count() < voters.len()
    };
    // Until the first entry is replicated, only its author knows that there is a cluster.
    let is_founded = all
        .up()
        .any(|(node, server)| !lost.contains(&node) && !voter_sets(server).is_empty());
    let mut held = all.up().flat_map(|(_, server)| voter_sets(server));
    is_founded && held.all(|voters| keeps_majority(&voters)) && asked.iter().all(keeps_majority)
}

fn voter_sets(server: &Server) -> Vec<Vec<u16>> {
    let stored = server.host.stored.borrow();
    let in_log = stored.entries.values().filter_map(|entry| match &entry.payload {
        EntryPayload::Membership(members) => Some(members),
        _ => None,
    });
    let memberships = in_log.chain([stored.snapshot.members.membership()]);
    let sets = memberships.flat_map(|members| members.get_joint_config());
    sets.map(|voters| voters.iter().copied().collect()).collect()
}
