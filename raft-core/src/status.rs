//! The externally visible state of a node, for operators and checkers.

use crate::config::Config;
use crate::configuration::Configuration;
use crate::log::Log;
use crate::progress::Progress;
use crate::raft::{Raft, Role, RoleState};
use crate::random::Jitter;
use crate::types::{HardState, Index, NodeId, Snapshot, Term, Time};
use core::ops::Range;

impl Raft {
    /// The settings that this node was started with.
    #[must_use]
    pub fn config(&self) -> &Config {
        &self.server.config
    }

    /// Reseeds the jitter of the election timeouts, to explore other futures of this node.
    pub fn reseed(&mut self, seed: u64) {
        self.server.timer.jitter = Jitter::new(seed);
    }

    /// The role of this node.
    #[must_use]
    #[inline]
    pub fn role(&self) -> Role {
        match self.role {
            RoleState::Follower { .. } => Role::Follower,
            RoleState::PreCandidate(_) => Role::PreCandidate,
            RoleState::Candidate(_) => Role::Candidate,
            RoleState::Leader(_) => Role::Leader,
        }
    }

    /// Returns the leader of the current term, if known.
    #[must_use]
    #[inline]
    pub fn leader(&self) -> Option<NodeId> {
        match &self.role {
            RoleState::Follower { leader } => *leader,
            RoleState::PreCandidate(_) => mutate!(self.server, PreCandidateKeepsLeader, None => self.memory.missed),
            RoleState::Candidate(_) => None,
            RoleState::Leader(_) => Some(self.server.config.id),
        }
    }

    /// The latest term that this node has seen.
    #[must_use]
    #[inline]
    pub fn term(&self) -> Term {
        self.server.term()
    }

    /// The current term and vote.
    #[must_use]
    #[inline]
    pub fn hard_state(&self) -> HardState {
        self.server.storage.hard_state()
    }

    /// The in-memory log, which may be ahead of the disk.
    #[must_use]
    #[inline]
    pub fn log(&self) -> &Log {
        self.server.storage.log()
    }

    /// The last entry that this node knows to be committed.
    #[must_use]
    #[inline]
    pub fn commit_index(&self) -> Index {
        self.server.committed.index
    }

    /// The last entry that this node's state machine has applied.
    #[must_use]
    #[inline]
    pub fn applied_index(&self) -> Index {
        self.server.committed.applied
    }

    /// The last entry that this node's disk is known to have.
    #[must_use]
    #[inline]
    pub fn durable_index(&self) -> Index {
        self.server.storage.durable_index()
    }

    /// Whether this node has lost durable data and has not made up for it: it is [fenced](Status::fenced), or has
    /// [amnesia](Status::amnesia).
    #[must_use]
    #[inline]
    pub fn has_lost_data(&self) -> bool {
        let promises = self.server.storage.promises();
        promises.is_fenced() || promises.amnesia()
    }

    /// The latest snapshot.
    #[must_use]
    #[inline]
    pub fn snapshot(&self) -> Option<&Snapshot> {
        self.server.storage.snapshot().map(AsRef::as_ref)
    }

    /// The last entry of the snapshot that is being received, and how many of its bytes have arrived.
    #[must_use]
    pub fn receiving(&self) -> Option<(Index, u64)> {
        let incoming = self.server.storage.incoming.as_ref()?;
        Some((incoming.last_index(), incoming.received()))
    }

    /// The active configuration, and the index of the entry that holds it.
    #[must_use]
    #[inline]
    pub fn configuration(&self) -> (Index, &Configuration) {
        let storage = &self.server.storage;
        (storage.configuration_index(), storage.configuration())
    }

    /// A leader's replication progress for each other member. Empty on any other node.
    #[must_use]
    #[inline]
    pub fn peers(&self) -> &[Progress] {
        match &self.role {
            RoleState::Leader(leader) => &leader.peers,
            _ => &[],
        }
    }

    /// Returns a range of [`peers`](Self::peers) that covers all that have changed since the last call. It spares a
    /// simulation from comparing every follower after every input, and is no stable interface.
    #[doc(hidden)]
    #[inline]
    pub fn take_changed_peers(&mut self) -> Range<usize> {
        match &mut self.role {
            RoleState::Leader(leader) => leader.peers.take_changed(),
            _ => 0..0,
        }
    }

    /// The latest round of heartbeats that this node has begun as leader.
    #[must_use]
    pub fn round(&self) -> u64 {
        self.server.stamp.round
    }

    /// Bytes of the entries that a leader has appended in its term and not committed yet. 0 on any other node.
    #[must_use]
    pub fn uncommitted_bytes(&self) -> usize {
        match &self.role {
            RoleState::Leader(leader) => leader.uncommitted_bytes,
            _ => 0,
        }
    }

    /// The number of heartbeat rounds that a leader remembers because no quorum has answered them. At most 64.
    #[must_use]
    pub fn rounds_pending(&self) -> usize {
        match &self.role {
            RoleState::Leader(leader) => leader.rounds.begun.len(),
            _ => 0,
        }
    }

    /// Whether the group is quiet, as far as this node knows: there are neither heartbeats nor elections.
    #[must_use]
    pub fn is_quiet(&self) -> bool {
        self.server.timer.quiet
    }

    /// Whether a write has failed and is not durable yet. Until it is, the node does not participate.
    #[must_use]
    pub fn has_failed(&self) -> bool {
        self.server.storage.has_failed()
    }

    /// Returns a summary of this node's state. Values that drivers need after every input also have their own getters.
    #[must_use]
    #[inline(always)]
    pub fn status(&self) -> Status {
        let (storage, committed) = (&self.server.storage, &self.server.committed);
        let HardState { term, voted_for } = storage.hard_state();
        let id = self.server.config.id;
        let unconfirmed_reads = match &self.role {
            RoleState::Leader(leader) => leader.rounds.pending(),
            _ => 0,
        };
        Status {
            id,
            role: self.role(),
            term,
            voted_for,
            leader: self.leader(),
            commit: committed.index,
            applied: committed.applied,
            first_index: storage.log().start().index + 1,
            last_index: storage.log().last_index(),
            durable_index: storage.durable_index(),
            snapshot_index: storage.snapshot_index(),
            configuration_index: storage.configuration_index(),
            joint: storage.configuration().is_joint(),
            voter: storage.configuration().is_voter(id),
            lease_until: self.lease_until(),
            quiet: self.is_quiet(),
            fenced: storage.promises().is_fenced(),
            amnesia: storage.promises().amnesia(),
            failed: storage.has_failed(),
            reads_pending: unconfirmed_reads + self.server.reads.pending(),
            proposals_pending: committed.proposals(),
        }
    }
}

/// A summary of a node's state. It is cheap to compute.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[cfg_attr(feature = "serde", derive(serde::Serialize))]
pub struct Status {
    /// The id of the node.
    pub id: NodeId,
    /// The node's current role.
    pub role: Role,
    /// The latest term that it has seen.
    pub term: Term,
    /// The candidate that got its vote in that term.
    pub voted_for: Option<NodeId>,
    /// The leader of that term, if known.
    pub leader: Option<NodeId>,
    /// The last entry that it knows to be committed.
    pub commit: Index,
    /// The last entry that its state machine has applied.
    pub applied: Index,
    /// The first entry that is not compacted. If there is none, the index that the next entry will have.
    pub first_index: Index,
    /// The last entry of the log.
    pub last_index: Index,
    /// The last entry that its disk is known to have.
    pub durable_index: Index,
    /// The last entry that its latest snapshot covers; 0 without a snapshot.
    pub snapshot_index: Index,
    /// The index of the entry with the active configuration; 0 for the members that the node was started with.
    pub configuration_index: Index,
    /// Whether the active configuration is joint.
    pub joint: bool,
    /// Whether the node is a voter in the active configuration.
    pub voter: bool,
    /// The time, on its own clock, until which it may serve reads locally. Only leaders have a lease.
    pub lease_until: Option<Time>,
    /// Whether the group is quiet, as far as the node knows.
    pub quiet: bool,
    /// Whether it has lost entries that it had acknowledged. Until it has them again, it neither votes nor campaigns.
    pub fenced: bool,
    /// Whether it may have forgotten its term or its vote. It will never vote again; replace it under a new id.
    pub amnesia: bool,
    /// Whether a write has failed and is not durable yet, so that the node does not participate.
    pub failed: bool,
    /// The number of unanswered reads.
    pub reads_pending: usize,
    /// The number of unanswered proposals.
    pub proposals_pending: usize,
}
