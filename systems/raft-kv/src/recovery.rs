//! Recovery after the fault phase: which node leads, what keeps the members from converging, and which nodes the
//! service can afford to lose.

#[cfg(test)]
mod tests;

use super::limits;
use super::node::KvNode;
use raft_core::{Configuration, EntryId, Role};
use simulator::{Duration, NodeId};
use squall_run::operation::Operation;
use squall_run::recovery::keeps_majority;
use squall_run::system::{Cluster, Obstacle, Survivors};
use squall_scenario::scenario::{Flip, log};
use std::collections::BTreeSet;
use std::fmt;

/// Returns the time that the most lagging members need to catch up, on top of the scenario's recovery time: one
/// worst-case round trip and write for each window of missing entries. Assumes that upgrades may have left settings
/// flipped.
pub fn catch_up_allowance(all: &Survivors<'_, KvNode>, cluster: &Cluster<'_>) -> Duration {
    let Cluster { scenario, draw, .. } = *cluster;
    let last = |(_, process): (NodeId, Option<&KvNode>)| process.map_or(0, |node| node.raft().status().last_index);
    let longest = all.each().map(last).max().unwrap_or(0);
    let shortest = all.each().map(last).min().unwrap_or(0);
    let round_trip = 2 * scenario.network.latency.max_ns + scenario.disk.sync.max_ns;
    let logs = all.up().map(|(_, node)| node.raft().log());
    let entries = logs.flat_map(|log| log.from(log.start().index + 1));
    let largest = entries.map(|entry| entry.content.size() as u64).max().unwrap_or(0);
    let window = window(cluster, largest.max(draw.value_bytes));
    Duration((longest - shortest).div_ceil(window) * round_trip)
}

/// Returns how many entries of at most `largest` bytes can be in flight to a member at once, whichever node sends them
/// and whichever settings upgrades have left flipped.
fn window(cluster: &Cluster<'_>, largest: u64) -> u64 {
    let is_flipped = |flip| cluster.flips.is_some_and(|flips| flips.has(flip));
    // Flipping a setting above 1 sets it to 1.
    let at_least = |flip, drawn: u64| if is_flipped(flip) { 1 } else { drawn };
    let of_node = |node| {
        let cluster = cluster.at(NodeId(node));
        // An oversized entry is sent alone.
        let that_fit = cluster.number(log::MAX_BYTES_PER_APPEND.name) / largest.max(1);
        let batch = cluster.number(log::MAX_ENTRIES_PER_APPEND.name).min(that_fit.max(1));
        let by_count = at_least(Flip::Batches, batch) * at_least(Flip::Window, cluster.number(log::MAX_INFLIGHT.name));
        by_count.min((cluster.number(limits::MAX_INFLIGHT_BYTES.name) / largest.max(1)).max(1))
    };
    (0..cluster.nodes()).map(of_node).min().unwrap_or(1)
}

/// The leader of the latest term.
pub fn leader<'w>(survivors: &Survivors<'w, KvNode>) -> Option<(NodeId, &'w KvNode)> {
    survivors
        .up()
        .filter(|(_, node)| node.raft().role() == Role::Leader)
        .max_by_key(|(_, node)| node.raft().term())
}

/// Returns why the members have not all converged on the leader's state, or `None` if they have.
pub fn obstacle(survivors: &Survivors<'_, KvNode>) -> Option<Obstacle> {
    let (place, sentence) = unlike_leader(survivors, fmt::format)?;
    Some(Obstacle {
        place,
        sentence,
        is_late: LATE.contains(&place),
    })
}

/// Returns whether there is no [`obstacle`], without putting one into words.
pub(super) fn is_free_of_obstacles(survivors: &Survivors<'_, KvNode>) -> bool {
    unlike_leader(survivors, |_| String::new()).is_none()
}

/// Obstacles that keep no client waiting.
const LATE: [&str; 4] = ["node-down", "not-converged", "state-differs", "request-unanswered"];

/// The number of election timeouts within which a node must answer or refuse every request.
const ANSWERED_WITHIN: u64 = 10;

/// An obstacle to recovery: a short name and a sentence.
type NamedObstacle = (&'static str, String);

/// Writes the sentence of an obstacle, or leaves it out.
type Describe = fn(fmt::Arguments<'_>) -> String;

fn unlike_leader(survivors: &Survivors<'_, KvNode>, describe: Describe) -> Option<NamedObstacle> {
    let Some((leader, of_leader)) = leader(survivors) else {
        return Some(("no-leader", describe(format_args!("no node leads"))));
    };
    let want = of_leader.raft().status();
    if want.commit < want.last_index {
        let message = format_args!(
            "{leader} leads and has committed {} of {} entries",
            want.commit, want.last_index
        );
        return Some(("uncommitted-tail", describe(message)));
    }
    if want.joint {
        let message = format_args!("{leader} leads and has not left the joint configuration");
        return Some(("joint", describe(message)));
    }
    let members = of_leader.raft().configuration().1;
    for (node, process) in survivors.each() {
        // A former member may never learn what became of the log, but must give its clients' requests up some day.
        if !members.contains(raft_core::NodeId(node.0.into())) {
            if process.is_some_and(KvNode::has_stranded_request) {
                let message = format_args!("{node} is no member, and has no timer to answer a request that waits");
                return Some(("request-unanswered", describe(message)));
            }
            continue;
        }
        let Some(process) = process else {
            return Some(("node-down", describe(format_args!("{node} is down"))));
        };
        let have = process.raft().status();
        if (have.term, have.last_index, have.applied) != (want.term, want.last_index, want.applied) {
            let message = format_args!(
                "{node} has applied {} of {} entries in term {}, and the leader {leader} {} of {} in term {}",
                have.applied, have.last_index, have.term, want.applied, want.last_index, want.term
            );
            return Some(("not-converged", describe(message)));
        }
        if process.store().hash() != of_leader.store().hash() {
            let message = format_args!("{node} and leader {leader} have applied the same entries but differ in state");
            return Some(("state-differs", describe(message)));
        }
        let waited = Duration(process.longest_wait());
        if waited.0 > ANSWERED_WITHIN * process.raft().config().election_timeout_max {
            let message = format_args!("{node} has not answered a request for at least {waited}");
            return Some(("request-unanswered", describe(message)));
        }
    }
    None
}

/// The state of a surviving node that matters for elections.
#[derive(Clone, Debug)]
struct Elector {
    id: raft_core::NodeId,
    /// Whether it can vote: it is not lost, and is sure of its promises.
    votes: bool,
    /// The last entry of its log.
    last: EntryId,
    /// Its active configuration; empty until it has received one.
    members: Configuration,
}

/// Returns whether, without the `lost` nodes, every configuration that is active on some node or requested by an
/// operator still has a quorum able to vote, and one of those nodes can win.
///
/// With fixed membership, a live majority of voters can always elect the one with the newest log. During a change this
/// need not hold. A learner that is being promoted but does not know it yet does not campaign, and also refuses to vote
/// for any node with an older log. So the survivors must include a node that can win with the logs as they are.
pub fn can_continue_without(
    all: &Survivors<'_, KvNode>,
    lost: &BTreeSet<NodeId>,
    asked: &BTreeSet<Vec<u16>>,
    scripted: &[Operation],
) -> bool {
    let elector = |(node, process): (NodeId, Option<&KvNode>)| {
        let raft = process?.raft();
        let status = raft.status();
        Some(Elector {
            id: status.id,
            votes: !lost.contains(&node) && !status.fenced && !status.failed && !status.amnesia,
            last: raft.log().last(),
            members: raft.configuration().1.clone(),
        })
    };
    let electors: Vec<Elector> = all.each().filter_map(elector).collect();
    let named = |voters: &Vec<u16>| -> Vec<raft_core::NodeId> {
        let id = |voter: &u16| raft_core::NodeId(u64::from(*voter));
        voters.iter().map(id).collect()
    };
    asked
        .iter()
        .all(|voters| is_majority(&electors, &named(voters), |_| true))
        && survives_scripted_commands(scripted, &electors)
        && can_elect(&electors)
}

/// Returns whether a majority can vote in every set of voters that scripted commands may still produce from any node's
/// active configuration.
fn survives_scripted_commands(orders: &[Operation], electors: &[Elector]) -> bool {
    if orders.is_empty() {
        return true;
    }
    let number = |id: &raft_core::NodeId| u16::try_from(id.0).expect("nodes are numbered from 0 by the world");
    let is_gone = |node: u16| {
        !electors
            .iter()
            .any(|elector| elector.votes && number(&elector.id) == node)
    };
    electors.iter().all(|elector| {
        let voters: Vec<u16> = elector.members.voters.iter().map(number).collect();
        voters.is_empty() || keeps_majority(&voters, orders, &is_gone)
    })
}

/// Returns whether a majority of `voters` can vote and satisfy `is_for`.
fn is_majority(electors: &[Elector], voters: &[raft_core::NodeId], is_for: impl Fn(&Elector) -> bool) -> bool {
    let votes = |id: &&raft_core::NodeId| {
        let of_voter = |elector: &Elector| elector.id == **id && elector.votes && is_for(elector);
        electors.iter().any(of_voter)
    };
    2 * voters.iter().filter(votes).count() > voters.len()
}

fn is_quorum(electors: &[Elector], members: &Configuration, is_for: impl Fn(&Elector) -> bool) -> bool {
    let old = &members.outgoing;
    is_majority(electors, &members.voters, &is_for) && (old.is_empty() || is_majority(electors, old, &is_for))
}

/// Returns whether every node's active configuration has a quorum able to vote, and some node can win an election.
fn can_elect(electors: &[Elector]) -> bool {
    let mut founded = electors
        .iter()
        .filter(|elector| !elector.members.voters.is_empty())
        .peekable();
    if founded.peek().is_none() {
        return true;
    }
    let has_quorum = |elector: &Elector| is_quorum(electors, &elector.members, |_| true);
    let can_win = |one: &Elector| {
        one.votes && one.members.is_voter(one.id) && is_quorum(electors, &one.members, |voter| voter.last <= one.last)
    };
    founded.clone().all(has_quorum) && founded.any(can_win)
}
