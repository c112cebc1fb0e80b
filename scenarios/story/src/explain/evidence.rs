//! What the reports of a replicated log say about a violated property: remarks in Raft's terms, and the steps that
//! they cite. A property's *ingredients* are the topics that it is about, such as votes or leases.

use super::ingredients::Ingredient;
use super::past::{Evidence, Past};
use super::phrases::MATCH_INDEX;
use super::witnesses::Witnesses;
use super::{origins, progress, reads};
use crate::timeline::Row;

/// The number of recent messages reported between two nodes.
const EXCHANGE_MAX: usize = 6;

/// Collects the evidence for each ingredient of a violation. It is about the failing node, and about the first other
/// node that the violation names, its `peer`.
pub(crate) fn of_violation(past: Past<'_>, violation: &Witnesses) -> Evidence {
    let mut found = Evidence::default();
    let Some(node) = past.node_of(past.focus) else {
        return found;
    };
    let peer = violation.nodes.iter().copied().find(|other| *other != node);
    let involved: Vec<usize> = std::iter::once(node).chain(peer).collect();
    for ingredient in &past.scene.steps.ingredients {
        match ingredient {
            Ingredient::Acks if past.leader() == Some(node) => {
                let peers = past
                    .nodes()
                    .filter(|other| peer.is_none() || violation.nodes.contains(other));
                let acks = peers.filter_map(|peer| past.highest_ack(node, peer, MATCH_INDEX));
                found.events.extend(acks.map(|(_, row)| row));
            }
            Ingredient::Applies => {
                found.events.extend(past.since_start(node, &["apply"]).next());
                // A read is judged by its index, so it does not matter where the state came from.
                if !past.is_about(Ingredient::Reads) {
                    found.add(involved.iter().filter_map(|node| origins::trace_snapshot(past, *node)));
                }
            }
            Ingredient::Silence => found.events.extend(past.last_from_leader(node)),
            Ingredient::Exchange => found.events.extend(list_last_messages(past, node, peer)),
            Ingredient::Leases => found.add(involved.iter().filter_map(|node| reads::lease_basis(past, *node))),
            // If the step answers no read, the failure is about one that is waiting.
            Ingredient::Reads => {
                found.add(reads::confirmation(past, node).or_else(|| progress::unanswered(past, [node])));
            }
            // The last two of each show what the node has now, and what that replaced.
            Ingredient::Members => {
                let steps = past
                    .latest(node, &["configuration"])
                    .map(|row| past.scene.steps.root(row));
                let changes = steps.filter(|root| !matches!(&*past.event(*root).kind, "boot" | "restart"));
                found.events.extend(changes.take(2));
            }
            Ingredient::Votes => {
                found.events.extend(past.latest(node, &["vote"]).take(2));
                found.events.extend(past.latest(node, &["role"]).take(2));
            }
            // These only add columns to the table and details to sentences.
            Ingredient::Acks | Ingredient::Logs | Ingredient::Disks => {}
        }
    }
    // A leader may neither change the members nor serve reads before it has committed an entry of its own term. In a
    // failure about votes the leader is new, and it is no news that it has not.
    let needs_commit = past.is_about(Ingredient::Members) || past.is_about(Ingredient::Acks);
    if needs_commit && !past.is_about(Ingredient::Votes) || past.is_about(Ingredient::Reads) {
        found.add(progress::uncommitted_term(past, node));
    }
    found
}

/// Returns the last messages between a node and its peer. Without a peer, the failure may be about any node that it has
/// left waiting, so this returns its last message to each.
fn list_last_messages(past: Past<'_>, node: usize, peer: Option<usize>) -> Vec<Row> {
    if let Some(peer) = peer {
        return past.exchange(node, peer).take(EXCHANGE_MAX).collect();
    }
    let others = past.nodes().filter(|other| *other != node).take(EXCHANGE_MAX);
    others
        .filter_map(|other| {
            past.latest(node, &["send"])
                .find(|row| past.peer_of(*row) == Some(other))
        })
        .collect()
}

/// Collects the evidence of where a recovery is stuck although there is a leader: the request that has no answer, or
/// how far the leader's log has come and how far each node has acknowledged it.
pub(crate) fn of_recovery(past: Past<'_>) -> Option<Evidence> {
    let leader = past.leader().filter(|_| past.scene.tells.roles)?;
    if past.scene.timeline.footer.verdict.ends_with("request-unanswered") {
        return progress::unanswered(past, past.nodes());
    }
    let acks = past
        .nodes()
        .filter_map(|peer| past.highest_ack(leader, peer, MATCH_INDEX));
    let behind = acks.filter(|(index, _)| *index < past.state(leader).last);
    let own = past.latest(leader, &["append", "commit"]).take(2);
    Some(Evidence::new(behind.map(|(_, row)| row).chain(own), None))
}
