//! Finds where a node took the lead, in a system that does not report its leaders.
//!
//! A leader shows by its traffic: it keeps broadcasting one type of message, which the others only receive. This only
//! chooses steps, and no sentence says that a node leads.

use super::past::Past;
use crate::timeline::Row;
use litemap::LiteMap;
use std::collections::BTreeSet;

/// What happens to one type of message.
#[derive(Default)]
struct Traffic {
    broadcasts: usize,
    /// The nodes that have broadcast it since they last received it from another.
    senders: BTreeSet<usize>,
    /// The steps in which a node joined those.
    takeovers: Vec<Row>,
}

/// Returns the takeovers among these steps, in order.
pub(crate) fn find(past: Past<'_>, roots: &[Row]) -> Vec<Row> {
    let mut by_type: LiteMap<String, Traffic> = LiteMap::new();
    for &root in roots {
        let Some(node) = past.node_of(root) else { continue };
        let sends = past
            .scene
            .steps
            .members(root)
            .filter(|row| past.event(*row).kind == "send" && !past.is_answer(*row));
        let mut receivers: LiteMap<String, BTreeSet<usize>> = LiteMap::new();
        for row in sends {
            receivers
                .entry(past.name_kind(row))
                .or_default()
                .extend(past.peer_of(row));
        }
        // A late message may come from a former leader.
        if past.event(root).kind == "deliver" && past.peer_of(root) != Some(node) && !past.scene.steps.is_late(root) {
            by_type.entry(past.name_kind(root)).or_default().senders.remove(&node);
        }
        for (kind, _) in receivers.into_iter().filter(|(_, peers)| peers.len() > 1) {
            let traffic = by_type.entry(kind).or_default();
            traffic.broadcasts += 1;
            // A node that leads from its start has taken nothing over.
            if traffic.senders.insert(node) && past.event(root).kind != "boot" {
                traffic.takeovers.push(root);
            }
        }
    }
    // If the sender changes all the time, the nodes gossip, and none leads.
    let steady = by_type
        .into_iter()
        .map(|(_, traffic)| traffic)
        .filter(|traffic| traffic.broadcasts >= 2 * traffic.takeovers.len());
    steady
        .max_by_key(|traffic| traffic.broadcasts)
        .unwrap_or_default()
        .takeovers
}
