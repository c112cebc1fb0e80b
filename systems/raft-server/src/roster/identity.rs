//! Whether another node belongs to this cluster.
//!
//! A cluster is its founders and their disks. A node that has stored anything has met the founders (a majority, if an
//! earlier release founded the cluster), or has heard of them from one that has.
//!
//! So two nodes of one cluster agree on some disk. Two clusters either have other founders, or the same ones on other
//! disks. This needs no entry in the log, and so holds before any election.
//!
//! This does not detect a lost disk of which no running node has heard, or a copy of a whole cluster's directories.

use super::{Cluster, Roster};
use raft_core::NodeId;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Verdict {
    /// It is of this cluster.
    Member,
    /// This node has founded nothing yet, and must join the other's cluster.
    Join,
    /// The same, the other way round. It will come again.
    Joins,
    /// It runs release 5, which names neither its version nor its cluster.
    Outdated,
    /// It is of another cluster.
    Foreign,
    /// This node counts the other among its founders, but that had a cluster already. Only earlier releases have
    /// founded a cluster without a founder.
    SecondCluster,
    /// It comes with another disk than it had.
    LostItsData,
    /// It knows this node with another disk.
    LostOwnData,
}

pub(super) fn judge(ours: &Roster, theirs: &Roster) -> Verdict {
    if theirs.nodes.get(&theirs.id).is_some_and(|node| node.version.is_none()) {
        return Verdict::Outdated;
    }
    let our = &ours.cluster;
    let their = &theirs.cluster;
    let is_related = ours.nodes.keys().any(|node| agree(ours, theirs, *node) == Some(true));
    let is_disputed = ours.nodes.keys().any(|node| agree(ours, theirs, *node) == Some(false));
    let has_new_disk = theirs.id == ours.id || agree(ours, theirs, theirs.id) == Some(false);
    if is_disputed && !is_related && our.is_founded && their.is_founded {
        return judge_other_cluster(ours, theirs);
    }
    // This comes before the next, so that a node that has lost its data cannot stop a healthy one.
    if has_new_disk {
        return Verdict::LostItsData;
    }
    // Nor can a stranger stop a node that has a past.
    if agree(ours, theirs, ours.id) == Some(false) && (is_related || !our.is_founded) {
        return Verdict::LostOwnData;
    }
    if is_disputed && !is_related {
        return Verdict::Foreign;
    }
    let may_have_guessed =
        (our.is_inherited && their.is_inherited) || is_related && (our.is_inherited || their.is_inherited);
    if our.founders == their.founders || (our.is_founded && their.is_founded && may_have_guessed) {
        Verdict::Member
    } else if yields(our, their) {
        Verdict::Join
    } else if yields(their, our) {
        Verdict::Joins
    } else if their.is_founded {
        judge_other_cluster(ours, theirs)
    } else {
        Verdict::Foreign
    }
}

/// Returns whether the other node has stored the disk of each founder, as this node knows it.
pub(super) fn knows_founders(ours: &Roster, theirs: &Roster) -> bool {
    ours.founders().iter().all(|id| agree(ours, theirs, *id) == Some(true))
}

/// Returns whether both rosters have the same disk for `node`, if both have one.
fn agree(ours: &Roster, theirs: &Roster, node: NodeId) -> Option<bool> {
    Some(ours.nodes.get(&node)?.disk == theirs.nodes.get(&node)?.disk)
}

fn yields(cluster: &Cluster, to: &Cluster) -> bool {
    if cluster.is_founded {
        return false;
    }
    if to.is_founded || cluster.founders.is_empty() {
        return true;
    }
    // Of two nodes that have founded nothing, the one with fewer founders wins: it need not wait for the other.
    !to.founders.is_empty() && to.founders.iter().all(|node| cluster.founders.contains(node))
}

/// This cluster is the later one if it was founded without the other node, which it counts among its founders, and if
/// that node's cluster either began without this node or has known it on another disk.
fn judge_other_cluster(ours: &Roster, theirs: &Roster) -> Verdict {
    let was_left_out = ours.founders().contains(&theirs.id) && !ours.nodes.contains_key(&theirs.id);
    if was_left_out && (!theirs.founders().contains(&ours.id) || theirs.nodes.contains_key(&ours.id)) {
        return Verdict::SecondCluster;
    }
    Verdict::Foreign
}
