//! Counts the interesting situations that a run reaches. Faults exist to provoke these situations.
//!
//! Situations have three uses: reports count them, `[expect] reach` requires them, and a `[[fault]]` can fire `when`
//! one is reached. [`Situation`] lists them. [`Watcher`] detects them from a run's observations, signals and steps.
//! Internally, `view` tracks one node, `cluster` derives cluster-wide conditions, and `landmark` is what a
//! search sees. Correctness is left to the checker.

mod catalog;
mod cluster;
mod landmark;
mod node_mask;
mod view;
mod watcher;

#[cfg(test)]
mod tests;

pub use catalog::{Situation, Sometimes};
pub use cluster::Connectivity;
pub use landmark::{ClusterShape, Landmark, Sighting};
pub(crate) use node_mask::{NodeMask, bit};
pub(crate) use view::MemberMasks;
pub use watcher::Watcher;

pub use catalog::SITUATIONS_MAX;

/// An event that is reported only to detect situations. No property needs it, so it is not an
/// [`Observation`](checker::properties::Observation).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ServiceSignal {
    /// A granted vote arrived.
    Vote {
        /// The node that granted the vote.
        from: u32,
        /// The term of the election.
        term: u64,
    },
    /// An append or snapshot chunk arrived from the leader of an old term.
    StaleAppend,
    /// A snapshot chunk arrived for the receiver's term or a later one.
    SnapshotChunk {
        /// The leader's term.
        term: u64,
    },
    /// A read was forwarded to the leader.
    ReadForwarded,
    /// A read was refused, so the client must retry on this node or another.
    ReadRefused,
    /// An update was refused during a leadership transfer.
    UpdateHeldUp,
    /// A membership change was refused.
    ChangeRefused,
    /// A leadership transfer started.
    TransferStarted,
    /// A leadership transfer timed out and was aborted.
    TransferAborted,
    /// A command arrived after its session had moved on.
    StaleCommand,
    /// A restarted node found a torn write at the end of its file.
    TornTail,
    /// A restarted node found a log file that it had rewritten.
    RewrittenLog,
    /// A restarted node found a rewritten log file whose old part had not been durably discarded.
    RewriteCutShort,
}

/// A counter for each situation that a system can reach.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Situations {
    counts: [u64; SITUATIONS_MAX],
    /// The bit set of reachable situations.
    admitted: u128,
}

impl Default for Situations {
    fn default() -> Self {
        Self {
            counts: [0; SITUATIONS_MAX],
            admitted: 0,
        }
    }
}

impl Situations {
    /// Creates zeroed counters for the given situations.
    pub fn of(admitted: impl IntoIterator<Item = Situation>) -> Self {
        Self {
            admitted: admitted.into_iter().fold(0, |bits, situation| bits | situation.bit()),
            ..Self::default()
        }
    }

    /// Marks more situations as reachable.
    pub fn admit(&mut self, situations: &[Situation]) {
        self.admitted = situations
            .iter()
            .fold(self.admitted, |bits, situation| bits | situation.bit());
    }

    /// Counts a situation `times` times.
    pub fn reached(&mut self, situation: Situation, times: u64) {
        self.counts[situation.index()] += times;
        self.admitted |= situation.bit();
    }

    /// Returns how often `situation` was reached.
    pub fn count(&self, situation: Situation) -> u64 {
        self.counts[situation.index()]
    }

    /// Adds the counts of another run.
    pub fn merge(&mut self, other: &Self) {
        for (count, more) in self.counts.iter_mut().zip(other.counts) {
            *count += more;
        }
        self.admitted |= other.admitted;
    }

    /// Returns a copy with each count capped at 1. Summed over runs, this gives the number of runs that reached each
    /// situation.
    #[must_use]
    pub fn present(&self) -> Self {
        Self {
            counts: self.counts.map(|count| count.min(1)),
            ..*self
        }
    }

    /// Iterates over the reachable situations and their counts.
    pub fn iter(&self) -> impl Iterator<Item = (Situation, u64)> + '_ {
        Situation::all()
            .filter(|situation| self.admitted & situation.bit() != 0)
            .map(|situation| (situation, self.count(situation)))
    }
}
