//! Tells the connections of real servers that broke, were refused or got no answer. Repeated tries are one sentence.

use super::{FAULT, Fact, Teller, are_peers, deed};
use crate::explain::past::Past;
use crate::explain::phrases::span;
use crate::lookup::{LookupMap, LookupSet};
use crate::timeline::Row;
use checker::internal::sort;

/// The same trouble is told anew after so many nanoseconds without it.
const EPISODE_GAP: u64 = 5_000_000_000;
/// Connections that fail within so many nanoseconds have failed together, and were no new tries.
const AT_ONCE: u64 = 20_000_000;
/// How much the connections between a cluster's members rank behind. Their logs tell the same.
const OF_PEERS: u32 = 14;

/// What has happened to a connection, at the lane that has noticed it.
struct Trouble {
    row: Row,
    lane: usize,
    peer: usize,
    connection: u64,
    words: String,
}

pub(super) fn add(teller: &mut Teller<'_>) {
    let past = teller.past;
    // Each episode has its first trouble, the last event of its like, and their number.
    let mut episodes: Vec<(Trouble, Row, usize)> = Vec::new();
    let mut latest: LookupMap<(usize, String), usize> = LookupMap::default();
    for trouble in list_troubles(past) {
        // It is why a message of the story never got through.
        if let Some(&rank) = teller.disturbed.get(&trouble.connection) {
            teller.facts.push(Fact {
                rank,
                ..deed(trouble.row, trouble.words.clone())
            });
            if rank < FAULT {
                continue;
            }
        }
        let key = (trouble.lane, trouble.words.clone());
        let is_recent = |last: Row| past.event(trouble.row).t.saturating_sub(past.event(last).t) <= EPISODE_GAP;
        match latest.get(&key).map(|index| &mut episodes[*index]) {
            Some((_, last, count)) if is_recent(*last) => {
                *last = trouble.row;
                *count += 1;
            }
            _ => {
                latest.insert(key, episodes.len());
                let row = trouble.row;
                episodes.push((trouble, row, 1));
            }
        }
    }
    let mut of_clients = Vec::new();
    let mut of_peers = Vec::new();
    for (first, last, count) in episodes {
        let note = match past.event(last).t.saturating_sub(past.event(first.row).t) {
            _ if count == 1 => String::new(),
            ..AT_ONCE => format!(" ({count} connections)"),
            length => format!(" ({count} times in {})", span(length)),
        };
        let facts = if are_peers(past, first.lane, first.peer) {
            &mut of_peers
        } else {
            &mut of_clients
        };
        facts.push(Fact {
            rank: teller.weigh_distance(first.row),
            note,
            ..deed(first.row, first.words)
        });
    }
    teller.add_by_distance(FAULT + 1, 3, of_clients);
    teller.add_by_distance(FAULT + OF_PEERS, 8, of_peers);
}

/// Returns the first trouble of each connection, in order.
fn list_troubles(past: Past<'_>) -> Vec<Trouble> {
    let timeline = past.scene.timeline;
    let mut troubles: Vec<Trouble> = Vec::new();
    // Connections that have had their trouble, or that a program has closed. A reset is no news for those.
    let mut over: LookupSet<u64> = LookupSet::default();
    let mut unanswered: LookupMap<u64, Trouble> = LookupMap::default();
    for row in 0..=past.scene.steps.end(past.focus) {
        let event = past.event(row);
        if !matches!(
            &*event.kind,
            "deliver" | "request" | "response" | "drop" | "connection-breaks"
        ) {
            continue;
        }
        let fields = event.fields.unpack();
        let kind = fields.text("type").unwrap_or_default();
        if kind == "data" {
            continue;
        }
        let packet = fields.value("message").unwrap_or_default();
        let peer = fields.text(if kind.is_empty() { "to" } else { "from" });
        let peer = peer.and_then(|name| timeline.lane(name.parse().ok()?));
        let connection = packet["tcp"].as_u64().or(fields.number("tcp"));
        let (Some(lane), Some(peer), Some(connection)) = (timeline.lane_of(event), peer, connection) else {
            continue;
        };
        let port = packet["port"].as_u64().unwrap_or(0);
        let sent = timeline.cause(row).unwrap_or(row);
        let words = match (&*event.kind, &*kind) {
            ("connection-breaks", _) => format!("its connection to {} breaks", past.name(peer)),
            // A drop is an event of the machine that the packet was for.
            ("drop", "connect") => {
                unanswered.entry(connection).or_insert(Trouble {
                    row: sent,
                    lane: peer,
                    peer: lane,
                    connection,
                    words: format!(
                        "tries to connect to port {port} of {}, and gets no answer",
                        past.name(lane)
                    ),
                });
                continue;
            }
            ("drop", _) => continue,
            (_, "accept") => {
                unanswered.remove(&connection);
                continue;
            }
            (_, "refuse") => format!("its connection to port {port} of {} is refused", past.name(peer)),
            (_, "close" | "reset") if has_process_ended(past, sent) => {
                format!("loses its connection to {}, whose process has ended", past.name(peer))
            }
            (_, "reset") => format!("its connection to {} is reset", past.name(peer)),
            (_, "close") => {
                over.insert(connection);
                continue;
            }
            _ => continue,
        };
        unanswered.remove(&connection);
        if over.insert(connection) {
            troubles.push(Trouble {
                row,
                lane,
                peer,
                connection,
                words,
            });
        }
    }
    troubles.extend(unanswered.into_values());
    sort::by_any_key(&mut troubles, |trouble| trouble.row);
    troubles
}

/// Returns whether a process of a node has ended in the step of an event.
fn has_process_ended(past: Past<'_>, row: Row) -> bool {
    let steps = &past.scene.steps;
    let mut events = steps.rows(steps.root(row)).map(|row| past.event(row));
    events.any(|event| event.node.is_some() && matches!(&*event.kind, "process-ends" | "child-dies"))
}
