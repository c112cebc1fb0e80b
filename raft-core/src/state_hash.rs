//! State equivalence, for an exhaustive search that expands each state of a cluster only once.
//!
//! The `Hash` of a [`Raft`] covers exactly the state that can affect the server's behaviour. It omits:
//! - absolute time: only elapsed time counts, and only if a setting makes the server use it;
//! - the random election timeouts, since a timer may fire at any moment in such a search;
//! - write ids, since writes are distinguished by their order;
//! - the order in which votes arrived;
//! - when a node without a leader gives up on its requests, and how it numbers forwarded reads after a restart, since
//!   neither changes what the node stores or whom it follows;
//! - how soon a write that hangs will make the node refuse pre-votes, which the others cannot tell from lost messages;
//! - what a leader has measured of its links, so a search must turn
//!   [`pace_replication`](crate::Options::pace_replication) off.
//!
//! Each `distinguish` destructures its type exhaustively, so a new field does not compile until someone decides whether
//! it matters.

use crate::config::Config;
use crate::leader::Leader;
use crate::liveness::ElectionTimer;
use crate::raft::{Raft, RoleState};
use crate::server::Server;
use crate::types::Time;
use core::hash::{Hash, Hasher};

/// Servers with equal settings, drained outboxes and equal hashes react identically to all future inputs, provided that
/// between deadlines a server's clock either stands still or advances by at least the minimum election timeout.
impl Hash for Raft {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.server.distinguish(state);
        core::mem::discriminant(&self.role).hash(state);
        match &self.role {
            RoleState::Follower { leader } => leader.hash(state),
            RoleState::PreCandidate(votes) | RoleState::Candidate(votes) => votes.distinguish(state),
            RoleState::Leader(leader) => leader.distinguish(&self.server, state),
        }
        #[cfg(feature = "bugs")]
        {
            let remembered = self.memory.peers.iter();
            remembered.for_each(|peer| peer.distinguish(&self.server.config, self.server.now, true, state));
            (self.memory.missed, self.memory.successor).hash(state);
        }
    }
}

impl Server {
    fn distinguish<H: Hasher>(&self, state: &mut H) {
        let Self {
            config,
            options: _,
            now,
            storage,
            committed,
            timer,
            reads,
            stamp,
            outbox,
            planted,
        } = self;
        assert!(outbox.is_empty(), "outputs are fetched before states are compared");
        storage.distinguish(state);
        (committed, stamp, planted).hash(state);
        timer.distinguish(config, *now, state);
        reads.distinguish(*now, state);
        if config.pre_vote {
            self.is_too_slow_to_vote().hash(state);
        }
    }
}

impl ElectionTimer {
    fn distinguish<H: Hasher>(&self, config: &Config, now: Time, state: &mut H) {
        let Self {
            jitter: _,
            deadline: _,
            failed_elections,
            leader_heard,
            led_until: _,
            hard_state_awaited_since: _,
            quiet,
        } = self;
        if config.priority < Config::MAX_PRIORITY {
            failed_elections.hash(state);
        }
        if config.pre_vote || config.check_quorum {
            let is_heard = |heard: Time| now < heard.after(config.election_timeout_min);
            leader_heard.is_some_and(is_heard).hash(state);
        }
        quiet.hash(state);
    }
}

impl Leader {
    fn distinguish<H: Hasher>(&self, server: &Server, state: &mut H) {
        let Self {
            peers,
            former: _,
            rounds,
            tick_deadline: _,
            busy_at,
            uncommitted_bytes,
            transfer,
            lease_revoked,
            change,
            own_writes,
        } = self;
        let (config, now) = (&server.config, server.now);
        let confirms = rounds.pending() > 0 || config.lease_drift_ppm.is_some();
        peers
            .iter()
            .for_each(|peer| peer.distinguish(config, now, confirms, state));
        rounds.distinguish(config, now, state);
        if server.options.announce_commits {
            peers.iter().for_each(|peer| peer.commit_told.hash(state));
        }
        if server.options.resend_chunks_sparingly {
            peers.iter().for_each(|peer| peer.is_silent.hash(state));
        }
        if config.check_quorum {
            own_writes.hash(state);
        }
        if config.quiesce_after.is_some() {
            ago(now, *busy_at).hash(state);
        }
        (uncommitted_bytes, lease_revoked, change).hash(state);
        if let Some(transfer) = transfer {
            transfer.distinguish(now, state);
        }
    }
}

/// Returns the nanoseconds elapsed since `then`, saturating at zero.
pub(crate) fn ago(now: Time, then: Time) -> u64 {
    now.0.saturating_sub(then.0)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::message::{Body, Message};
    use crate::{Config, DurableState, Input, NodeId, Output};
    use alloc::vec::Vec;

    /// FNV-1a, which is enough for two states.
    struct Fnv(u64);

    impl Hasher for Fnv {
        fn finish(&self) -> u64 {
            self.0
        }

        fn write(&mut self, bytes: &[u8]) {
            for byte in bytes {
                self.0 = (self.0 ^ u64::from(*byte)).wrapping_mul(0x0100_0000_01b3);
            }
        }
    }

    fn hash(raft: &Raft) -> u64 {
        let mut state = Fnv(0xcbf2_9ce4_8422_2325);
        raft.hash(&mut state);
        state.finish()
    }

    /// Returns one of five nodes, started at time `started` and campaigning in `term`.
    fn candidate(started: u64, term: u64) -> Raft {
        let mut config = Config::new(NodeId(1), (1..=5).map(NodeId).collect(), 7);
        config.pre_vote = false;
        config.check_quorum = false;
        let mut raft = Raft::restore(config, DurableState::default(), Time(started)).expect("valid settings");
        for _ in 0..term {
            handle(&mut raft, Input::Timeout);
        }
        raft
    }

    /// Handles an input, at the deadline if it is a timeout, and completes all writes.
    fn handle(raft: &mut Raft, input: Input) {
        let now = match input {
            Input::Timeout => raft.next_deadline().expect("a voter has a timer"),
            _ => Time(0),
        };
        let mut inputs = Vec::from([input]);
        while let Some(input) = inputs.pop() {
            raft.handle(now, input);
            while let Some(output) = raft.poll_output() {
                if let Output::Persist(write) = output {
                    inputs.push(Input::Persisted(write.id));
                }
            }
        }
    }

    fn refusal(from: u64, term: u64) -> Input {
        Input::Message(Message {
            from: NodeId(from),
            to: NodeId(1),
            term,
            body: Body::VoteReply { granted: false },
        })
    }

    #[test]
    fn time_and_chance_make_no_difference_and_terms_do() {
        let mut reseeded = candidate(0, 1);
        reseeded.reseed(8);
        assert_eq!(hash(&candidate(0, 1)), hash(&reseeded));
        assert_eq!(hash(&candidate(0, 1)), hash(&candidate(1_000, 1)));
        assert_ne!(hash(&candidate(0, 1)), hash(&candidate(0, 2)));
    }

    #[test]
    fn who_voted_makes_a_difference_and_who_came_first_does_not() {
        let after = |voters: &[u64]| {
            let mut raft = candidate(0, 1);
            voters.iter().for_each(|from| handle(&mut raft, refusal(*from, 1)));
            hash(&raft)
        };
        assert_eq!(after(&[2, 3]), after(&[3, 2]));
        assert_ne!(after(&[2]), after(&[3]));
        assert_eq!(after(&[2, 2]), after(&[2]), "a vote that arrives again is not counted");
    }
}
