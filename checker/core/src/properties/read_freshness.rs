//! Reads are fresh: a read sees everything that was committed anywhere when it arrived (Raft §8; thesis §6.4).
//!
//! For each read that reaches a node, the check records the highest index committed on any node at that time. If a read
//! arrives twice before it is served, the first arrival counts. A crash clears a node's pending reads. Each in-flight
//! read takes one map entry, as does each refused read until the node restarts. The linearizability check verifies the
//! returned value.

use hashbrown::HashMap;
use rustc_hash::FxBuildHasher;

use super::PropertyInfo;
use super::ghost::Ghost;
use super::violation::{PropertyResult, Step};

pub const INFO: PropertyInfo = PropertyInfo {
    name: "read-freshness",
    about: "a read is answered from a state that holds all that was committed anywhere when it was asked",
    source: "Raft section 8; thesis section 6.4; etcd ReadIndex",
};

/// A read that a node has received but not served.
#[derive(Clone, Copy, Debug, Hash)]
pub(super) struct PendingRead {
    /// The highest index committed anywhere when the read first arrived.
    floor: u64,
    /// The number of outstanding responses.
    due: u32,
}

/// Tracks the reads in flight.
#[derive(Clone, Debug, Default)]
pub struct ReadFreshness {
    /// Indexed by node, then keyed by read ID. Used only for lookups.
    pub(super) asked: Vec<HashMap<u64, PendingRead, FxBuildHasher>>,
}

impl ReadFreshness {
    /// Records that the node received `read`.
    pub fn asked(&mut self, ghost: &Ghost, step: Step, read: u64) {
        let place = step.node as usize;
        if place >= self.asked.len() {
            self.asked.resize_with(place + 1, HashMap::default);
        }
        let floor = ghost.committed_last();
        let asked = self.asked[place].entry(read).or_insert(PendingRead { floor, due: 0 });
        asked.due += 1;
    }

    /// Forgets the reads of a node that crashed or booted.
    pub fn restarted(&mut self, step: Step) {
        if let Some(asked) = self.asked.get_mut(step.node as usize) {
            asked.clear();
        }
    }

    /// Checks a read that the node served with read index `index`.
    pub fn served(&mut self, ghost: &Ghost, step: Step, read: u64, index: u64) -> PropertyResult {
        let applied = ghost.node(step.node).applied;
        let (rule, other, message) = match self.take(step, read) {
            None => (
                "never-asked",
                0,
                format!(
                    "n{} answered a read with read index {index}, but no such read had reached it.",
                    step.node
                ),
            ),
            Some(floor) if index < floor => (
                "stale-read",
                floor,
                format!(
                    "n{} answered a read with read index {index}; {floor} {} committed when the read reached it.",
                    step.node,
                    if floor == 1 { "entry was" } else { "entries were" }
                ),
            ),
            Some(_) if index > applied => (
                "read-ahead-of-applied",
                applied,
                format!(
                    "n{} answered a read with read index {index}, but has applied only up to entry {applied}.",
                    step.node
                ),
            ),
            Some(_) => return Ok(()),
        };
        let violation = step.broken(INFO.name, rule, message).at_index(index);
        Err(violation.about_entries([other]))
    }

    /// Consumes one request for `read` and returns its floor, or `None` if the node never received it.
    fn take(&mut self, step: Step, read: u64) -> Option<u64> {
        let asked = self.asked.get_mut(step.node as usize)?;
        let this = asked.get_mut(&read)?;
        let floor = this.floor;
        this.due -= 1;
        if this.due == 0 {
            asked.remove(&read);
        }
        Some(floor)
    }
}
