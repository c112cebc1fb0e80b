//! A client that behaves like Maelstrom's, so that the figures of a run can be compared with that tool's.
//!
//! It keeps to a rate, stays with one node, and mixes its requests in the same ratios. Logs and transactions use a few
//! keys at a time, and give each up after some writes, so no value grows with the length of the run.

use super::Service;
use serde_json::{Value, json};
use simulator::{Duration, NodeId, Stream, Time};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// When the clients begin. Maelstrom's wait until every node has answered `init`.
const START: Time = Time(2 * START_SPREAD.0);

/// Under a rate, the nodes start within this time, as real processes would. Their timers are then out of step.
pub const START_SPREAD: Duration = Duration::from_millis(30);

const WRITES_PER_KEY: u32 = 16;

/// What all clients of a run know of the keys.
#[derive(Debug, Default)]
pub(super) struct KeyPool {
    /// The writes to each place. With n keys in use at a time, place p holds the key p, then p + n, and so on.
    writes: Vec<u32>,
    /// For `kafka`, the keys with a message that no poll has returned, and the offset of the last.
    unpolled: BTreeMap<String, u64>,
}

#[derive(Clone, Debug)]
pub(super) struct Paced {
    pub home: NodeId,
    /// The mean time between two requests of this client, and when its latest was due.
    interval: Duration,
    due: Time,
    /// The number of keys in use at a time.
    keys: u16,
    pool: Arc<Mutex<KeyPool>>,
    /// For `kafka`: the keys that this client polls, and the offsets from which it does so next.
    assigned: BTreeMap<String, u64>,
    /// The offsets that its last poll has reached, which it is to commit at once.
    uncommitted: BTreeMap<String, u64>,
}

impl Paced {
    pub(super) fn new(home: NodeId, interval: Duration, keys: u16, pool: Arc<Mutex<KeyPool>>) -> Self {
        Self {
            home,
            interval,
            due: START,
            keys,
            pool,
            assigned: BTreeMap::new(),
            uncommitted: BTreeMap::new(),
        }
    }

    fn pool(&self) -> MutexGuard<'_, KeyPool> {
        self.pool.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Draws the time until the next request, so that the client keeps its rate. A commit follows its poll at once.
    pub(super) fn draw_pause(&mut self, now: Time, stream: &mut Stream) -> Duration {
        if !self.uncommitted.is_empty() {
            return Duration::ZERO;
        }
        // The wait for a reply is a part of the interval. A client that has fallen behind does not catch up.
        self.due = now.max(self.due + Duration(stream.range(0, 2 * self.interval.0)));
        Duration(self.due.0 - now.0)
    }

    /// Draws one of the keys in use. Each is half as likely as the one before it.
    pub(super) fn draw_key(&self, is_write: bool, stream: &mut Stream) -> u32 {
        self.use_key(stream.below(1 << 32).trailing_ones(), is_write)
    }

    /// Returns the key that is now at a place of the pool.
    pub(super) fn use_key(&self, place: u32, is_write: bool) -> u32 {
        let keys = u32::from(self.keys);
        let place = place % keys;
        let mut pool = self.pool();
        pool.writes.resize(self.keys.into(), 0);
        let writes = &mut pool.writes[place as usize];
        *writes += u32::from(is_write);
        // Reads go to a full key until the next write replaces it.
        place + keys * (writes.saturating_sub(1) / WRITES_PER_KEY)
    }

    /// Draws a request of `kafka`, or returns `None` for a `send`.
    pub(super) fn draw_consumer_request(&mut self, has_commits: bool, stream: &mut Stream) -> Option<Value> {
        if !self.uncommitted.is_empty() {
            return Some(json!({ "type": "commit_offsets", "offsets": std::mem::take(&mut self.uncommitted) }));
        }
        // Now and then the client turns to other keys, and first asks what has been committed of those.
        if self.assigned.is_empty() || stream.below(8) == 0 {
            self.assign_keys(stream);
            if has_commits {
                return Some(json!({ "type": "list_committed_offsets", "keys": Vec::from_iter(self.assigned.keys()) }));
            }
        }
        (stream.below(2) == 0).then(|| json!({ "type": "poll", "offsets": self.assigned }))
    }

    /// Turns to one of the keys in use, and at times also to those whose messages nobody has polled.
    fn assign_keys(&mut self, stream: &mut Stream) {
        let mut keys = vec![self.draw_key(false, stream).to_string()];
        if stream.below(3) == 0 {
            keys.extend(self.pool().unpolled.keys().take(self.keys.into()).cloned());
        }
        self.assigned.retain(|key, _| keys.contains(key));
        for key in keys {
            self.assigned.entry(key).or_default();
        }
    }

    pub(super) fn note_sent(&self, key: &str, offset: u64) {
        let mut pool = self.pool();
        let last = pool.unpolled.entry(key.to_owned()).or_default();
        *last = offset.max(*last);
    }

    /// Moves on after a poll that has returned messages of `key` up to the offset `last`.
    pub(super) fn note_polled(&mut self, key: &str, last: u64, has_commits: bool) {
        self.pool().unpolled.retain(|other, sent| other != key || *sent > last);
        self.assigned.insert(key.to_owned(), last + 1);
        if has_commits {
            self.uncommitted.insert(key.to_owned(), last);
        }
    }
}

/// Draws a request of a counter. Maelstrom draws those of both counters alike, and skips what would lower a grow-only
/// one.
pub(super) fn draw_counter_request(service: Service, stream: &mut Stream) -> Value {
    // Ten outcomes are reads. Each other one is a delta, from 4 down to 0 or to -5.
    let deltas = if service == Service::GCounter { 5 } else { 10 };
    match stream.below(10 + deltas).checked_sub(10) {
        None => json!({ "type": "read" }),
        Some(drawn) => json!({ "type": "add", "delta": 4 - drawn as i64 }),
    }
}
