//! What the reports of a replicated log say about a violated property: remarks in Raft's terms, and the steps that
//! they cite.

use super::ingredients::Ingredient;
use super::past::{Evidence, Past};
use super::phrases::MATCH_INDEX;
use super::steps::is_from_leader;
use super::witnesses::Witnesses;
use super::{origins, progress, reads};
use crate::timeline::Row;
use std::collections::BTreeSet;

/// The number of recent messages reported between two nodes.
const EXCHANGE_MAX: usize = 6;

/// Collects the evidence for each ingredient of a violation.
pub(crate) fn of_violation(past: Past<'_>, violation: &Witnesses) -> Evidence {
    let named = &violation.nodes;
    let mut found = Evidence::default();
    let Some(node) = past.node_of(past.focus) else {
        return found;
    };
    let peer = named.iter().copied().find(|other| *other != node);
    let involved = || std::iter::once(node).chain(peer);
    for ingredient in &past.scene.steps.ingredients {
        match ingredient {
            Ingredient::Acks if past.leader() == Some(node) => {
                let is_relevant = |other: &usize| peer.is_none() || named.contains(other);
                let peers = past.nodes().filter(is_relevant);
                let acks = peers.filter_map(|peer| past.highest_ack(node, peer, MATCH_INDEX));
                found.events.extend(acks.map(|(_, row)| row));
            }
            Ingredient::Applies => {
                found.events.extend(past.since_start(node, &["apply"]).next());
                // A read is judged by its index, whatever the state holds.
                if !past.is_about(Ingredient::Reads) {
                    found.add(origins::trace_states(past, &involved().collect::<Vec<_>>()));
                }
            }
            Ingredient::Silence => {
                let mut arrivals = past.since_start(node, &["deliver"]);
                found
                    .events
                    .extend(arrivals.find(|row| is_from_leader(past.event(*row))));
            }
            Ingredient::Exchange => {
                let messages = peer.into_iter().flat_map(|peer| past.exchange(node, peer));
                found.events.extend(messages.take(EXCHANGE_MAX));
                // If the failure names no peer, it may be about any that the node has left waiting.
                for other in past
                    .nodes()
                    .filter(|other| peer.is_none() && *other != node)
                    .take(EXCHANGE_MAX)
                {
                    found.events.extend(
                        past.latest(node, &["send"])
                            .find(|row| past.peer_of(*row) == Some(other)),
                    );
                }
            }
            Ingredient::Leases => found.add(involved().filter_map(|node| reads::lease_basis(past, node))),
            Ingredient::Members => found.events.extend(reconfigurations(past, node).take(2)),
            Ingredient::Reads => {
                // If the step answers no read, the failure is about one that is waiting.
                let waiting = || progress::unanswered(past, &BTreeSet::from([node]));
                found.add(reads::confirmation(past, node).or_else(waiting));
            }
            Ingredient::Votes => {
                found.events.extend(past.latest(node, &["vote"]).take(2));
                found.events.extend(past.latest(node, &["role"]).take(2));
            }
            Ingredient::Acks | Ingredient::Logs | Ingredient::Disks => {}
        }
    }
    // A leader may neither change the members nor serve reads before it has committed an entry of its own term.
    if past.is_about(Ingredient::Members) && !past.is_about(Ingredient::Votes) || past.is_about(Ingredient::Reads) {
        found.add(progress::uncommitted_term(past, node));
    }
    found
}

/// Collects the evidence of where a recovery is stuck. `members` holds the nodes that should have recovered.
pub(crate) fn of_recovery(past: Past<'_>, members: &BTreeSet<usize>) -> Evidence {
    let mut found = Evidence::default();
    if !past.scene.tells.roles {
        return found;
    }
    match past.leader() {
        Some(_) if past.scene.timeline.footer.verdict.ends_with("request-unanswered") => {
            found.add(progress::unanswered(past, members));
        }
        Some(leader) => {
            found.events.extend(past.latest(leader, &["commit"]).next());
            // If the leader's last entry is not committed, show when its own disk had it.
            if let Some(appended) = past.latest(leader, &["append"]).next()
                && past.state(leader).commit < past.state(leader).last
            {
                let synced = past.latest(leader, &["sync"]).take_while(|row| *row > appended);
                found.events.extend(synced.last().into_iter().chain([appended]));
            }
            found.add(progress::laggard(past, leader, members));
        }
        None => found.add(members.iter().filter_map(|node| progress::stale_redirect(past, *node))),
    }
    found
}

/// Returns the events at which a node's members changed, latest first.
fn reconfigurations(past: Past<'_>, node: usize) -> impl Iterator<Item = Row> {
    past.scene.lives[node].members.windows(2).rev().filter_map(move |pair| {
        let ((_, old), (row, new)) = (&pair[0], &pair[1]);
        let differs = (&old.voters, &old.outgoing, &old.learners) != (&new.voters, &new.outgoing, &new.learners);
        let is_restart = past.event(past.scene.steps.root(*row)).kind == "restart";
        (*row <= past.focus && differs && !is_restart).then_some(*row)
    })
}
