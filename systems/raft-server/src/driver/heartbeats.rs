//! Holds back a heartbeat for a moment, and drops it if entries follow.
//!
//! A leader announces each commit with a heartbeat. Under load the next entries come within a millisecond and say the
//! same, so that heartbeat and its answer would be nearly half of all messages between peers, for nothing.

use raft_core::{Body, Message, NodeId, Time};
use std::collections::BTreeMap;

/// In nanoseconds.
const DELAY: u64 = 2_000_000;

#[derive(Default)]
pub(super) struct Heartbeats {
    /// Each with the time at which it is due.
    held: BTreeMap<NodeId, (Time, Message)>,
    /// The latest round that each follower was sent.
    rounds: BTreeMap<NodeId, u64>,
}

impl Heartbeats {
    /// Returns the message, unless it is held back.
    pub(super) fn hold(&mut self, now: Time, message: Message) -> Option<Message> {
        let Body::AppendEntries { entries, stamp, .. } = &message.body else {
            return Some(message);
        };
        let earlier = self.held.remove(&message.to);
        // A read waits for a new round.
        let is_new_round = self.rounds.insert(message.to, stamp.round) != Some(stamp.round);
        if is_new_round || !entries.is_empty() {
            return Some(message);
        }
        let due = earlier.map_or(now.after(DELAY), |(due, _)| due);
        self.held.insert(message.to, (due, message));
        None
    }

    pub(super) fn next_deadline(&self) -> Option<Time> {
        self.held.values().map(|(due, _)| *due).min()
    }

    pub(super) fn take_due(&mut self, now: Time) -> impl Iterator<Item = Message> {
        let due = self.held.extract_if(.., move |_, (due, _)| *due <= now);
        due.map(|(_, (_, message))| message)
    }
}
