//! The planted bugs: documented consensus bugs, each one guard removed or one expression replaced, so that a harness
//! can be measured by what it catches. They exist only with the feature `bugs`, and a node has at most one of them.
//!
//! This module holds their names, [`mutate!`], and any buggy code that does not fit on one line. The harness's
//! catalogue describes what each bug breaks, what exposes it and what hides it.

#[cfg(feature = "bugs")]
use crate::{
    Configuration, DurableState, Role, Time,
    config::{Config, ConfigError},
    io::Input,
    leader::Leader,
    message::{Body, RequestStamp},
    progress::Progress,
    quorum::{self, Vote},
    raft::{Raft, RoleState},
    rounds::{Reader, Rounds},
    server::Server,
    types::{Content, Entry, Index, NodeId, RequestId, Term, WriteId},
};
#[cfg(feature = "bugs")]
use alloc::boxed::Box;
#[cfg(feature = "bugs")]
use alloc::vec::Vec;

/// `mutate!(self, Name, right => wrong)` evaluates to `right`, or to `wrong` if the `bugs` feature is on and the
/// planted bug `Name` is enabled. The first argument is any value with a `planted` field.
#[cfg(feature = "bugs")]
macro_rules! mutate {
    ($holder:expr, $($bug:ident)|+, $right:expr => $wrong:expr) => {
        if matches!($holder.planted.bug, Some($($crate::Bug::$bug)|+)) {
            // Keeps the planted bugs out of the instruction cache.
            core::hint::cold_path();
            $wrong
        } else {
            $right
        }
    };
}
#[cfg(not(feature = "bugs"))]
macro_rules! mutate {
    ($holder:expr, $($bug:ident)|+, $right:expr => $wrong:expr) => {{
        let _ = $holder.planted;
        $right
    }};
}

/// The enabled bug. Zero-sized without the `bugs` feature.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Hash)]
pub(crate) struct Planted {
    #[cfg(feature = "bugs")]
    pub(crate) bug: Option<Bug>,
}

/// Extra state that a server with a planted bug keeps and a correct one discards.
#[cfg(feature = "bugs")]
#[derive(Clone, Debug, Default)]
pub(crate) struct Memory {
    /// `LateProgressReset`: the followers' progress from the last time this node led.
    pub(crate) peers: Vec<Progress>,
    /// `PreCandidateKeepsLeader`: the leader that this node timed out on.
    pub(crate) missed: Option<NodeId>,
    /// `TermBumpWithoutStepDown`: the actual leader of the term that this leader has entered.
    pub(crate) successor: Option<NodeId>,
}

#[cfg(feature = "bugs")]
impl Raft {
    /// Like [`restore`](Self::restore), but enables a planted bug.
    ///
    /// # Errors
    /// See [`restore`](Self::restore).
    pub fn restore_with_bug(
        config: Config,
        durable: DurableState,
        now: Time,
        bug: Option<Bug>,
    ) -> Result<Self, ConfigError> {
        let mut raft = Self::restore_planted(config, durable, now, Planted { bug })?;
        mutate!(raft.server, ResumeLeaderAfterRestart, () => raft.resume_leadership());
        Ok(raft)
    }

    /// Enables a bug in a running node. Bugs in the log, the storage and a follower's progress need
    /// [`restore_with_bug`](Self::restore_with_bug) instead, because those parts keep what they started with.
    pub fn plant(&mut self, bug: Bug) {
        self.server.planted.bug = Some(bug);
    }
}

/// Buggy code that is too long to sit next to the correct code. Each method's comment names its bug.
#[cfg(feature = "bugs")]
impl Raft {
    /// `ResumeLeaderAfterRestart`: a node that voted for itself in the term of its last entry assumes it led that term,
    /// and leads again.
    pub(crate) fn resume_leadership(&mut self) {
        let (storage, id) = (&self.server.storage, self.server.config.id);
        if storage.hard_state().voted_for == Some(id) && storage.log().last().term == storage.term() {
            let mut leader = Leader::elected(self.server.now);
            leader.follow_new_members(&mut self.server);
            self.role = RoleState::Leader(Box::new(leader));
        }
    }

    /// `LateProgressReset`: a new leader reuses its followers' progress from the last time it led.
    pub(crate) fn recall_peers(&mut self) {
        if let RoleState::Leader(leader) = &mut self.role {
            *leader.peers.change_all() = core::mem::take(&mut self.memory.peers);
        }
    }

    /// `TermBumpWithoutStepDown`: a leader that hears from the leader of a later term enters that term and does nothing
    /// else.
    pub(crate) fn puts_off_stepping_down(&mut self, from: NodeId, term: Term, body: &Body) -> bool {
        let is_deposed = term > self.term() && matches!(body, Body::AppendEntries { .. });
        if is_deposed && self.role() == Role::Leader {
            self.server.storage.adopt_term(term);
            self.memory.successor = Some(from);
            return true;
        }
        false
    }

    /// `TermBumpWithoutStepDown`: the leader steps down at its next tick.
    pub(crate) fn step_down_late(&mut self) {
        let is_due = matches!(&self.role, RoleState::Leader(leader) if leader.tick_deadline <= self.server.now);
        match self.memory.successor.take_if(|_| is_due) {
            Some(successor) => self.become_follower(self.term(), Some(successor)),
            None => self.lead(Leader::on_timer),
        }
    }

    /// `StaleVoteRespCounted` and `AcceptStaleTermAppend`: returns whether a message from an earlier term is treated as
    /// current.
    pub(crate) fn takes_stale(&self, body: &Body) -> bool {
        match body {
            Body::VoteReply { granted } => *granted && self.server.planted.bug == Some(Bug::StaleVoteRespCounted),
            Body::AppendEntries { .. } => {
                self.role() != Role::Leader && self.server.planted.bug == Some(Bug::AcceptStaleTermAppend)
            }
            _ => false,
        }
    }

    /// `SnapshotChunksJoined`.
    pub(crate) fn join_snapshots(&mut self, term: Term) {
        if let Some(incoming) = &mut self.server.storage.incoming {
            incoming.attribute_to(term);
        }
    }

    /// `TimerResetByTraffic`.
    pub(crate) fn reset_timer_for(&mut self, input: &Input) {
        if matches!(input, Input::Message(_) | Input::Propose { .. } | Input::Read { .. }) {
            self.server.reset_election_timer();
        }
    }

    /// `RemovedLeaderQuitsEarly`.
    pub(crate) fn quit_if_removed(&mut self) {
        let is_voter = self.server.storage.configuration().is_voter(self.server.config.id);
        if self.role() == Role::Leader && !is_voter {
            self.become_follower(self.term(), None);
        }
    }
}

#[cfg(feature = "bugs")]
impl Leader {
    /// `LeaveJointEarly`: a new leader leaves a joint configuration that may not be committed.
    pub(crate) fn leave_joint_early(&mut self, server: &mut Server) {
        let active = server.storage.configuration();
        if active.is_joint() {
            let next = Content::Configuration(Box::new(active.left()));
            self.append(server, next);
        }
    }

    /// `ReadQuorumMinusOne`: returns the latest round acknowledged by one node fewer than a quorum.
    pub(crate) fn round_of_too_few(&self, server: &Server) -> u64 {
        let round = |id| self.peer(id).map_or(server.stamp.round, |peer| peer.round);
        let fewer = |voters| quorum::majority(voters).saturating_sub(1).max(1);
        server.storage.configuration().reached_by(fewer, round)
    }
}

#[cfg(feature = "bugs")]
impl Rounds {
    /// `LeaseFromAckTime`: the lease counts from when a quorum has answered.
    pub(crate) fn answered_at(&mut self, round: u64, now: Time) -> (Vec<Reader>, Index) {
        let before = self.confirmed_at;
        let confirmed = self.answered(round);
        if self.confirmed_at != before {
            self.confirmed_at = Some(now);
        }
        confirmed
    }
}

#[cfg(feature = "bugs")]
impl Server {
    /// `ReadIndexWithoutTermCommit` does not compare the terms, and `ReadIndexByTermParity` only their lowest bits.
    pub(crate) fn seems_to_have_committed_in_term(&self) -> bool {
        let committed = self.storage.log().term(self.committed.index);
        self.planted.bug == Some(Bug::ReadIndexWithoutTermCommit)
            || committed.is_some_and(|term| term % 2 == self.term() % 2)
    }

    /// `LocalLeaderRead` and `LocalFollowerRead`: answers a read from this node's applied state.
    pub(crate) fn read_locally(&mut self, id: RequestId) {
        self.reads.confirm(self.committed.applied, id);
        self.answer_reads();
    }

    /// `CompactBeforeSnapshotDurable`.
    pub(crate) fn compact_at_once(&mut self) {
        let tail = self.config.snapshot_tail;
        if let Some(start) = self.storage.take_due_compaction(WriteId(u64::MAX), tail) {
            self.storage.compact(start);
        }
    }

    /// `PurgedPrevIsConflict` treats entries that begin before the start of the log as a conflict and clears the log.
    /// `PrevZeroMatches` appends them regardless of their position.
    pub(crate) fn on_compacted_prev(
        &mut self,
        from: NodeId,
        prev_index: Index,
        entries: Vec<Entry>,
        leader_commit: Index,
        stamp: RequestStamp,
    ) {
        if self.planted.bug == Some(Bug::PurgedPrevIsConflict) {
            let start = self.storage.clear_log();
            return self.reject_entries(from, start, stamp);
        }
        let verified = self.take_over(prev_index, entries);
        self.learn_commit(leader_commit, verified);
        self.acknowledge(from, verified, stamp);
    }
}

/// `HalfQuorum` treats half of an even number of voters as a majority, `UnionQuorum` accepts a majority of the union of
/// both sets in a joint configuration, and `LearnerCounted` lets learners vote.
#[cfg(feature = "bugs")]
impl Configuration {
    fn as_seen_with(&self, planted: Planted) -> Self {
        let mut seen = self.clone();
        match planted.bug {
            Some(Bug::UnionQuorum) => {
                seen.voters = self.members().filter(|id| self.is_voter(*id)).collect();
                seen.outgoing.clear();
            }
            Some(Bug::LearnerCounted) => seen.voters.extend(&self.learners),
            _ => {}
        }
        seen
    }

    pub(crate) fn reached_by_wrong_quorum(&self, planted: Planted, value: impl Fn(NodeId) -> u64) -> u64 {
        match planted.bug {
            Some(Bug::HalfQuorum) => self.reached_by(|voters| voters.div_ceil(2), value),
            _ => self.as_seen_with(planted).reached(value),
        }
    }

    pub(crate) fn tally_by_wrong_quorum(&self, planted: Planted, granted: &[NodeId], refused: &[NodeId]) -> Vote {
        if planted.bug != Some(Bug::HalfQuorum) {
            return self.as_seen_with(planted).tally(granted, refused);
        }
        let tally_in = |voters: &[NodeId]| {
            let count = |list: &[NodeId]| list.iter().filter(|id| voters.contains(id)).count();
            quorum::tally(voters.len(), voters.len().div_ceil(2), count(granted), count(refused))
        };
        self.voter_sets().map(tally_in).fold(Vote::Won, Vote::and)
    }

    fn reached_by(&self, quorum: impl Fn(usize) -> usize, value: impl Fn(NodeId) -> u64) -> u64 {
        let reached_in = |voters: &[NodeId]| {
            let mut values: Vec<u64> = voters.iter().copied().map(&value).collect();
            quorum::reached(&mut values, quorum(voters.len()))
        };
        self.voter_sets().map(reached_in).min().unwrap_or(0)
    }
}

/// A planted bug of the core.
#[cfg(feature = "bugs")]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Hash)]
#[non_exhaustive]
pub enum Bug {
    // Elections and terms.
    /// Votes are sent before the term and the vote are durable.
    TermVoteNotPersisted,
    /// A candidate asks for votes before its own vote is durable.
    SelfVoteAfterSend,
    /// The vote is cleared whenever a node becomes a follower, even within the same term.
    VoteClearedSameTerm,
    /// A vote is granted without comparing the logs.
    VoteWithoutLogCheck,
    /// A candidate must be ahead both in the term and in the length of its log.
    LogCompareComponentwise,
    /// A vote that was granted in an earlier term is counted.
    StaleVoteRespCounted,
    /// Votes are counted by message instead of by voter.
    VoteRespCountedPerMessage,
    /// A reply from a later term is dropped.
    IgnoreHigherTermInReply,
    /// Entries from a leader of an earlier term are accepted.
    AcceptStaleTermAppend,
    /// A leader enters a later term at once and steps down only at its next tick.
    TermBumpWithoutStepDown,
    /// A pre-vote request of an earlier term is dropped, and its sender never learns of the later one.
    PreVoteLowTermDropped,
    /// A campaigning node still believes in the leader that it timed out on.
    PreCandidateKeepsLeader,
    /// The election timeout is always the same on all nodes.
    FixedElectionTimeout,
    /// Any message or request resets the election timer.
    TimerResetByTraffic,
    /// Elections skip pre-vote even though it is enabled.
    NoPreVote,
    /// A leader that does not hear from a quorum does not step down.
    NoCheckQuorum,
    // Quorums and commitment.
    /// Half of an even number of voters counts as a majority.
    HalfQuorum,
    /// Learners count in quorums.
    LearnerCounted,
    /// A leader commits only when another node acknowledges.
    SingleVoterNeverCommits,
    /// An entry of an earlier term is committed by counting its replicas.
    CommitPriorTerm,
    /// The search for committable entries stops at the first entry of an earlier term.
    CommitBreakAtOldTerm,
    // Log replication.
    /// A follower compares the index of the preceding entry and not its term.
    SkipPrevTermCheck,
    /// A follower truncates everything after the preceding entry, whether it conflicts or not.
    TruncateUnconditionally,
    /// A conflicting entry is replaced, but the entries after it are kept.
    AppendWithoutTruncate,
    /// An entry that does not fit into a message is skipped, and smaller ones after it are sent.
    BatchGap,
    /// When a batch begins before the commit index, entries already in the log are appended again.
    PrevZeroMatches,
    /// A follower's commit index is bounded by its last entry instead of the last entry that the leader verified.
    CommitNotCapped,
    /// The commit index may decrease.
    CommitRegress,
    /// The match index may decrease.
    MatchRegress,
    /// A follower acknowledges its last entry instead of the last that the leader verified.
    AckLastIndex,
    /// A leader treats the hint in a rejection as an acknowledgement.
    NackAdvancesMatch,
    /// The hint in a rejection is the follower's last entry, and the leader continues from there.
    NackHintLastIndex,
    /// A leader rewinds on a stale rejection, even past acknowledged entries.
    StaleNackRewinds,
    /// A new leader reuses its followers' progress from the last time it led.
    LateProgressReset,
    // Storage and durability.
    /// A follower acknowledges entries before they are durable.
    AckBeforePersist,
    /// A failed write is treated as durable.
    IgnoreWriteError,
    /// A leader counts its own entries before they are durable.
    LeaderSelfAckBeforePersist,
    /// A node that led before it stopped starts as leader.
    ResumeLeaderAfterRestart,
    /// A candidate advertises entries that its disk does not have yet. Expected to be harmless: a negative control.
    ElectOnUnpersistedLog,
    /// A completed write confirms entries that have since replaced the ones it contained.
    AsyncAppendAba,
    // Snapshots and compaction.
    /// Installing a snapshot sets the current term to that of its last entry.
    SnapshotSetsTerm,
    /// A snapshot that covers only already committed entries is installed.
    AcceptStaleSnapshot,
    /// Entries that begin before the start of a compacted log are treated as a conflict, and the log is cleared.
    PurgedPrevIsConflict,
    /// A leader sends entries to a follower whose next entry is the last that was compacted.
    SnapshotBoundaryOffByOne,
    /// Installing a snapshot clears the log, including matching entries after the snapshot.
    SnapshotDropsMatchingSuffix,
    /// A snapshot keeps only the incoming voters of the configuration.
    SnapshotDropsConfig,
    /// A snapshot is labelled with the commit index, applied or not.
    SnapshotIndexAhead,
    /// The log is compacted before the snapshot that replaces it is durable.
    CompactBeforeSnapshotDurable,
    /// A leader ignores the acknowledgement that completes a snapshot transfer.
    SnapshotAckLost,
    /// A node continues one leader's snapshot with the chunks of the next leader's, if both end at the same entry and
    /// have the same size.
    SnapshotChunksJoined,
    // Membership.
    /// In a joint configuration a majority of all voters decides, instead of one of each set.
    UnionQuorum,
    /// A new leader changes the members before it has committed an entry of its own term.
    ConfChangeBeforeTermCommit,
    /// A new leader leaves a joint configuration that is not committed.
    LeaveJointEarly,
    /// A configuration stays in force when its entry is removed from the log.
    ConfigNotRolledBack,
    /// A leader steps down as soon as it has appended a configuration without itself.
    RemovedLeaderQuitsEarly,
    /// A node that does not consider itself a voter refuses to vote.
    LearnerRefusesVote,
    /// Non-voters campaign.
    LearnerCampaigns,
    /// The configuration of a snapshot replaces a later one from the log.
    JoinerAcceptsOlderConfig,
    // Reads, leases, transfer.
    /// A leader confirms reads before it has committed an entry of its own term.
    ReadIndexWithoutTermCommit,
    /// A leader takes an entry committed two terms ago for one of its own, and confirms reads.
    ReadIndexByTermParity,
    /// A leader answers reads without confirming that it still leads.
    LocalLeaderRead,
    /// One acknowledgement fewer than a quorum confirms a read.
    ReadQuorumMinusOne,
    /// A read is answered when its index is committed, applied or not.
    ReadBeforeApplied,
    /// A lease begins when its confirmation arrives.
    LeaseFromAckTime,
    /// The lease duration assumes that all clocks run at the same rate.
    LeaseIgnoresDrift,
    /// Voters consider candidates even though they have just heard from a leader.
    LeaseWithoutStickiness,
    /// A follower answers reads from its own state.
    LocalFollowerRead,
    /// A forwarded read that gets no answer is forgotten.
    ForwardedReadForgotten,
    /// A leader accepts proposals during a leadership transfer.
    TransferKeepsWriting,
    /// A leader transfers leadership immediately, however far behind the target is.
    TransferToLaggard,
    /// A node votes in a term that it learned from a reply, although a lease may rest on its promise.
    VoteDuringLease,
    // Applying and flow control.
    /// Entries are handed to the state machine as soon as they are appended.
    ApplyUncommitted,
    /// A change of replication mode clears the in-flight messages but not their byte count.
    InflightLeak,
    /// A group goes quiet as soon as one member has everything.
    QuietWithLaggards,
    /// An answer does not end the back-off of heartbeats.
    BackoffNotCleared,
    /// The pause between heartbeats to a silent follower doubles without bound.
    HeartbeatBackoffUncapped,
    /// A rejection does not stop pipelining.
    NoProbeFallback,
}
