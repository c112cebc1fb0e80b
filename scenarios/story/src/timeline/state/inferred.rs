//! Infers the nodes' states from a trace of `squall-trace/1`, in which they reported less than they do now.
//!
//! The reader has migrated what it can event by event. The rest takes the whole trace: the terms of a log follow from
//! the entries delivered, and the length of a recovered log from its next change. A *lane* is the index of a node.

use super::life::Life;
use super::{DisplayStatus, Node, NodeState, ReportedState, term_at};
use crate::chronicle::{Chronicle, Event};
use crate::timeline::Row;
use serde_json::Value;
use simulator::internal::trace::events::{RetainedLog, TracedRole};
use simulator::internal::trace::format::NO_VOTE;
use simulator::trace::events::LogMark;

/// Returns the state changes of all nodes, indexed by lane.
pub(super) fn lives(chronicle: &Chronicle) -> Vec<Life> {
    // Nodes did not report that they start as followers.
    let started = if ReportedState::detect(chronicle).roles {
        DisplayStatus::Role(TracedRole::Follower)
    } else {
        DisplayStatus::Up
    };
    let mut lives = vec![Life::default(); chronicle.nodes()];
    let mut nodes = vec![Node::default(); lives.len()];
    for (row, event) in chronicle.events.iter().enumerate() {
        let Some(lane) = chronicle.lane_of(event).filter(|lane| *lane < lives.len()) else {
            continue;
        };
        let node = &mut nodes[lane];
        match &*event.kind {
            "boot" => node.state.stand = started,
            "restart" => {
                restart(node, &lives[lane], &chronicle.events[row..]);
                node.state.stand = started;
            }
            _ => apply_event(node, event, chronicle.cause(row).map(|cause| &chronicle.events[cause])),
        }
        node.state.last = node.log.last();
        lives[lane].note(row, node);
    }
    lives
}

/// Applies an event of a node other than its start.
fn apply_event(node: &mut Node, event: &Event, cause: Option<&Event>) {
    match &*event.kind {
        "role" => {
            // A vote was reported when its candidate changed, so the same candidate in the next term has no event.
            let vote = node.state.vote;
            node.take(&event.restore());
            node.state.vote = vote;
        }
        NO_VOTE => node.state.vote = None,
        // The node has lost its disk, so nothing but its status remains.
        "wiped" => {
            node.log = RetainedLog::default();
            node.state = NodeState {
                stand: node.state.stand,
                ..NodeState::default()
            };
        }
        "snapshot" => node.state.snapshot = event.fields.number("index").unwrap_or(node.state.snapshot),
        "install" => {
            let (Some(index), Some(term)) = (event.fields.number("index"), event.fields.number("term")) else {
                return;
            };
            // As in Raft, the log is kept only if it has the snapshot's last entry.
            if term_at(&node.log, index) != Some(term) {
                node.log = end_at(LogMark { index, term });
            }
            node.state.reset_to_snapshot(index);
        }
        // Entries that replace as many others change no length, so only their write shows that they were accepted.
        "write" => {
            if let Some(delivered) = cause
                .and_then(Delivered::read)
                .filter(|delivered| delivered.replaces(node))
            {
                for entry in delivered.entries {
                    put(&mut node.log, entry);
                }
            }
        }
        "append" | "truncate" => {
            let Some(last) = event.fields.number("last") else {
                return;
            };
            // The event says only where the log ends now. The terms before that come from the message that caused it.
            let entries = cause.and_then(Delivered::read).map(|delivered| delivered.entries);
            let entries = entries.unwrap_or_default();
            for entry in &entries {
                put(&mut node.log, *entry);
            }
            if let Some(term) = event.fields.number("term") {
                // Entries that no message delivered were appended by this node as the leader, so all have one term.
                if entries.is_empty() && event.fields.number("was") == Some(node.log.last()) {
                    let was = node.log.last();
                    super::append(&mut node.log, was, vec![(term, last)]);
                }
                put(&mut node.log, LogMark { index: last, term });
            }
            super::truncate(&mut node.log, last);
        }
        // Messages, timers and syncs change nothing here, so they need not be unpacked.
        _ if super::is_traffic(event) => {}
        _ => node.take(&event.restore()),
    }
}

/// Restarts a node with what it last reported, corrected by what it reports next. `events` starts with the restart.
fn restart(node: &mut Node, life: &Life, events: &[Event]) {
    // A node starts with its commit index at its snapshot.
    let snapshot = find_recovered(events, &["commit"]).unwrap_or(node.state.snapshot);
    node.state.reset_to_snapshot(snapshot);
    if let Some(last) = find_recovered(events, &["append", "truncate"]) {
        // The log may be longer than before the crash, if its truncation was not durable.
        let mut logs = life.logs_until(Row::MAX).rev().map(|(_, log)| log);
        let fitting = logs.find(|log| (log.start.index..=log.last()).contains(&last));
        node.log = fitting.unwrap_or_else(|| end_at(LogMark { index: last, term: 0 }));
        super::truncate(&mut node.log, last);
    }
}

/// Returns the index with which a node restarted in `events[0]`. The first event of the `kinds` that change that index
/// says what it `was`, unless the node crashed again or installed a snapshot before.
fn find_recovered(events: &[Event], kinds: &[&str]) -> Option<u64> {
    let own = events.iter().filter(|event| event.node == events[0].node);
    let mut until_crash = own.take_while(|event| event.kind != "crash");
    let first = until_crash.find(|event| event.kind == "install" || kinds.contains(&&*event.kind))?;
    first.fields.number("was")
}

/// Returns a log of which only the last entry is known.
fn end_at(start: LogMark) -> RetainedLog {
    RetainedLog {
        start,
        terms: Vec::new(),
    }
}

/// Puts an entry into a log as Raft does: an entry that conflicts with it goes, with all that follow.
fn put(log: &mut RetainedLog, entry: LogMark) {
    if entry.index <= log.start.index || term_at(log, entry.index) == Some(entry.term) {
        return;
    }
    if entry.index - 1 > log.last() {
        // The trace has not told the entries in between, so only this one is known.
        *log = end_at(entry);
    } else {
        super::append(log, entry.index - 1, vec![(entry.term, entry.index)]);
    }
}

/// The entries that a leader's message delivered.
struct Delivered {
    term: u64,
    previous: LogMark,
    entries: Vec<LogMark>,
}

fn read_mark(value: &Value) -> Option<LogMark> {
    Some(LogMark {
        index: value["index"].as_u64()?,
        term: value["term"].as_u64()?,
    })
}

impl Delivered {
    /// Reads the delivery of a message that appends entries. Returns `None` for any other event.
    fn read(event: &Event) -> Option<Self> {
        if event.kind != "deliver" {
            return None;
        }
        let message = event.fields.value("message")?;
        Some(Self {
            term: message["term"].as_u64()?,
            previous: read_mark(&message["body"]["prev"])?,
            entries: message["body"]["entries"]
                .as_array()?
                .iter()
                .filter_map(read_mark)
                .collect(),
        })
    }

    /// Returns whether Raft makes the node replace entries by these.
    fn replaces(&self, node: &Node) -> bool {
        let LogMark { index, term } = self.previous;
        let follows = index == 0 || term_at(&node.log, index) == Some(term);
        let conflicts = self
            .entries
            .iter()
            .any(|entry| term_at(&node.log, entry.index).is_some_and(|own| own != entry.term));
        self.term >= node.state.term && follows && conflicts
    }
}
