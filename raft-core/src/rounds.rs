//! Heartbeat rounds that confirm leadership (thesis, section 6.4): a quorum that acknowledges a round has not yet
//! elected another leader. A read is confirmed by a round that began after the read arrived. The same rounds extend the
//! lease, because nodes that acknowledge a round elect no other leader for a while after it began (section 6.4.1).

use crate::config::Config;
use crate::state_hash::ago;
use crate::types::{Index, NodeId, RequestId, Time};
use alloc::collections::VecDeque;
use alloc::vec::Vec;
use core::hash::{Hash, Hasher};

/// The origin of a read request.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Hash)]
pub(crate) enum Reader {
    /// A client of the leader.
    Client(RequestId),
    /// Another node, on behalf of one of its clients.
    Node { id: NodeId, read: u64 },
}

/// The rounds of one leadership, and the reads that wait for them. At most one round at a time confirms reads; those
/// that arrive meanwhile share the next one.
#[derive(Clone, Debug, Default)]
pub(crate) struct Rounds {
    /// The rounds that no quorum has answered yet, oldest first, and when each began.
    pub(crate) begun: VecDeque<(u64, Time)>,
    /// The start time of the latest round that a quorum has acknowledged.
    pub(crate) confirmed_at: Option<Time>,
    /// The reads not yet assigned to a round.
    waiting: Vec<Reader>,
    /// The reads in the round `confirming_round`.
    confirming: Vec<Reader>,
    confirming_round: u64,
    /// The commit index when that round began.
    confirming_index: Index,
}

impl Rounds {
    /// The maximum number of unacknowledged rounds to remember. Older ones could no longer extend the lease.
    const MAX_BEGUN: usize = 64;

    pub(crate) fn arrived(&mut self, reader: Reader) {
        self.waiting.push(reader);
    }

    /// Returns whether reads are waiting for a new round and no round is currently confirming reads.
    pub(crate) fn is_due(&self) -> bool {
        self.confirming.is_empty() && !self.waiting.is_empty()
    }

    /// Returns the oldest round that still needs the answers of a quorum, for itself or for a read.
    pub(crate) fn oldest_awaited(&self) -> Option<u64> {
        let begun = self.begun.front().map(|(round, _)| *round);
        if self.confirming.is_empty() {
            return begun;
        }
        // The round of the reads may be so old that `begun` has dropped it.
        Some(self.confirming_round.min(begun.unwrap_or(u64::MAX)))
    }

    /// Starts a round. From now on, every request from the leader carries its number.
    pub(crate) fn begin(&mut self, round: u64, now: Time) {
        if self.begun.len() == Self::MAX_BEGUN {
            self.begun.pop_front();
        }
        self.begun.push_back((round, now));
    }

    /// Assigns the waiting reads to `round`, which has just begun with commit index `commit`.
    pub(crate) fn join(&mut self, round: u64, commit: Index) {
        assert!(self.is_due(), "one round at a time");
        self.confirming_round = round;
        self.confirming_index = commit;
        core::mem::swap(&mut self.confirming, &mut self.waiting);
    }

    /// Records that a quorum has acknowledged `round` or a later one. Returns the reads that this confirms, and the
    /// index that must be applied before they are served.
    pub(crate) fn answered(&mut self, round: u64) -> (Vec<Reader>, Index) {
        while let Some((_, began)) = self.begun.pop_front_if(|(number, _)| *number <= round) {
            self.confirmed_at = Some(began);
        }
        let is_confirmed = round >= self.confirming_round;
        let confirmed = if is_confirmed {
            core::mem::take(&mut self.confirming)
        } else {
            Vec::new()
        };
        (confirmed, self.confirming_index)
    }

    /// See `state_hash`. Without a lease, only rounds that confirm reads matter.
    pub(crate) fn distinguish<H: Hasher>(&self, config: &Config, now: Time, state: &mut H) {
        let Self {
            begun,
            confirmed_at,
            waiting,
            confirming,
            confirming_round,
            confirming_index,
        } = self;
        (waiting, confirming).hash(state);
        if !confirming.is_empty() {
            (confirming_round, confirming_index).hash(state);
        }
        if config.lease_drift_ppm.is_some() {
            confirmed_at.map(|at| ago(now, at)).hash(state);
            begun.iter().for_each(|(round, at)| (round, ago(now, *at)).hash(state));
        }
    }

    /// Returns the number of unconfirmed reads.
    pub(crate) fn pending(&self) -> usize {
        self.waiting.len() + self.confirming.len()
    }

    /// Returns the unconfirmed reads, oldest first.
    pub(crate) fn into_unconfirmed(self) -> impl Iterator<Item = Reader> {
        self.confirming.into_iter().chain(self.waiting)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use alloc::vec;

    #[test]
    fn thesis_6_4_1_a_lease_counts_from_when_the_latest_answered_round_began() {
        let mut rounds = Rounds::default();
        for round in 1..=70 {
            rounds.begin(round, Time(round));
        }
        rounds.answered(3);
        assert_eq!(rounds.confirmed_at, None, "a round so long ago is forgotten");
        rounds.answered(69);
        assert_eq!(rounds.confirmed_at, Some(Time(69)));
        rounds.answered(69);
        assert_eq!(rounds.confirmed_at, Some(Time(69)));
    }

    #[test]
    fn thesis_6_4_a_read_that_arrives_during_a_round_waits_for_the_next() {
        let (first, second) = (Reader::Client(RequestId(1)), Reader::Client(RequestId(2)));
        let mut rounds = Rounds::default();
        rounds.arrived(first);
        rounds.begin(1, Time(1));
        rounds.join(1, 4);
        rounds.arrived(second);
        assert!(!rounds.is_due(), "one round at a time");
        assert_eq!(rounds.answered(1), (vec![first], 4));
        assert!(rounds.is_due());
        assert_eq!(rounds.pending(), 1);
    }
}
