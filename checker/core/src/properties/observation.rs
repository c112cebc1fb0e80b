//! The input to the properties: plain numbers that describe one node at one moment of a run.
//!
//! These types are the interface between a harness and the checks, and depend on no simulator or consensus library. The
//! driver of a run translates what it sees into observations, and the properties draw the conclusions.

use serde::Serialize;

/// The point in a run at which something was observed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Hash)]
pub struct At {
    /// Number of the event in the run.
    pub event: u64,
    /// True time of the event, in nanoseconds since the start of the run.
    pub time: u64,
}

/// The role of a node (Raft paper, figure 4; pre-candidate: thesis, section 9.6; learner: section 4.2.1).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Hash)]
#[serde(rename_all = "kebab-case")]
pub enum Role {
    /// Follows a leader, or waits for one. Every voter (re)starts here.
    Follower,
    /// Asks whether it could win, in a term that it has not entered yet.
    PreCandidate,
    /// Campaigns in its current term.
    Candidate,
    /// Won the election of its current term.
    Leader,
    /// Receives the log and has no vote.
    Learner,
}

impl Role {
    /// Returns the role's name for use in messages, for example `pre-candidate`.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Follower => "follower",
            Self::PreCandidate => "pre-candidate",
            Self::Candidate => "candidate",
            Self::Leader => "leader",
            Self::Learner => "learner",
        }
    }
}

/// The parts of a log entry that the properties need.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize)]
pub struct EntryMark {
    /// Position in the log; the first entry has index 1.
    pub index: u64,
    /// Term of the leader that created the entry.
    pub term: u64,
    /// Digest of the content: kind and payload, not index and term. Equal contents have equal digests on all nodes.
    pub digest: u64,
}

/// A change or action observed on one node.
///
/// The harness reports every change in the order it occurred. Within an event, the order follows the algorithm: term,
/// role, log, commit, apply, then responses to reads. A configuration comes right after its entry. Leases and the
/// active configuration may come anywhere after the log. A vote comes only after the write that makes it durable.
///
/// Everything that a node does in one event carries the same [`At::event`]. Some facts may be reported late within an
/// event: the active configuration, and a commit that permits a configuration change. Their checks are deferred until
/// the next event is observed.
///
/// The variants from `Installed` onward are optional. If a harness does not report a feature, it is not checked.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum Observation<'a> {
    /// The node started or restarted from its disk, as a follower. Its hard state and log, both durable and in memory,
    /// are exactly as listed. Its commit and applied indices start at `snapshot`.
    Booted {
        /// Recovered current term; 0 on an empty disk.
        term: u64,
        /// Recovered vote of that term.
        voted_for: Option<u32>,
        /// Index of the last entry that the recovered snapshot covers; 0 without a snapshot.
        snapshot: u64,
        /// Recovered log, starting at index `snapshot + 1`.
        entries: &'a [EntryMark],
    },
    /// While the node was down, its disk lost or corrupted durable data. Its next boot may recover less, including term
    /// and vote, without that being a violation. Its later behavior is checked as usual. The harness must report this
    /// from the faults it injected, never from the node's own claims.
    Damaged,
    /// The node's process ended. Its disk is preserved and still counts toward quorums.
    Crashed,
    /// The current term changed in memory.
    Term {
        /// The new current term.
        term: u64,
    },
    /// The node changed its role.
    Role {
        /// The new role.
        role: Role,
        /// The term in which the node has this role.
        term: u64,
    },
    /// The in-memory log was truncated at `from`.
    Truncated {
        /// Index of the first removed entry.
        from: u64,
    },
    /// One entry was appended at the end of the log in memory.
    Appended(EntryMark),
    /// The disk now durably holds this hard state. Reported in the order of the writes.
    DurableHardState {
        /// Durable current term.
        term: u64,
        /// Durable vote of that term.
        voted_for: Option<u32>,
    },
    /// The log on disk was durably truncated at `from`.
    DurableTruncated {
        /// Index of the first removed entry.
        from: u64,
    },
    /// The disk now durably holds this entry at the end of its log.
    DurableAppended(EntryMark),
    /// The node sent a vote: either a granted reply (not to a pre-vote), or a candidate's own vote when it sends its
    /// request. The same vote may be sent repeatedly.
    VoteCast {
        /// Term of the vote.
        term: u64,
        /// The candidate voted for.
        candidate: u32,
    },
    /// The node's commit index changed.
    Committed {
        /// The new commit index.
        index: u64,
    },
    /// The node applied an entry to its state machine.
    Applied {
        /// The applied entry.
        entry: EntryMark,
        /// Hash of the state machine after applying the entry.
        state_hash: u64,
    },
    /// A leader's snapshot replaced the in-memory log up to `index`, which becomes the commit and applied index. Later
    /// entries are kept if the log held the snapshot's last entry, and discarded otherwise.
    Installed {
        /// Term of the last entry that the snapshot covers.
        term: u64,
        /// Index of that entry.
        index: u64,
    },
    /// A leader's snapshot durably replaced the log on disk up to `index`. Later entries are treated as for
    /// [`Observation::Installed`].
    DurableInstalled {
        /// Term of the last entry that the snapshot covers.
        term: u64,
        /// Index of that entry.
        index: u64,
    },
    /// The entry at `index` of the in-memory log holds a configuration. Reported after its [`Observation::Appended`].
    /// Node numbers may be in any order, without duplicates.
    ///
    /// After a boot, this is reported for the snapshot's configuration, if any, and then for each recovered
    /// configuration entry in order. After [`Observation::Installed`], it is reported for the snapshot's configuration.
    /// A snapshot's configuration has the snapshot's index.
    ///
    /// Index 0, after a boot, reports the node's initial configuration if that is not just the founding voters. The
    /// first node to report one is a founder.
    ConfigurationAppended {
        /// Index of the entry, or of the snapshot.
        index: u64,
        /// The voters; in a joint configuration the incoming ones.
        voters: &'a [u32],
        /// The outgoing voters of a joint configuration; empty in a simple one.
        outgoing: &'a [u32],
        /// Nodes that receive the log and have no vote.
        learners: &'a [u32],
    },
    /// The node's active configuration is now the one in this entry. Reported on every change and after a boot. An
    /// index covered by the snapshot means the snapshot's configuration, and 0 means the founding one.
    ConfigurationActive {
        /// Index of the entry.
        index: u64,
    },
    /// The node, as leader of its current term, holds a lease to serve reads locally. Reported on every change, after
    /// the role. The lease ends implicitly with the role, the term or the process.
    LeaseHeld {
        /// The exclusive end of the lease in true time, in nanoseconds since the start of the run.
        until: u64,
    },
    /// The node gave up its lease early.
    LeaseDropped,
    /// A client's read reached the node.
    ReadAsked {
        /// The ID of the read, which may be retried on this or another node.
        read: u64,
    },
    /// The node served a read from its state machine. Reported once per request, but not for reads that are refused or
    /// forwarded. The node must have received the read since it last booted.
    ReadServed {
        /// The ID given in [`Observation::ReadAsked`].
        read: u64,
        /// The read index. The state machine had applied the log at least this far.
        index: u64,
    },
    /// The state machine processed the session command in the last applied entry. Reported right after its
    /// [`Observation::Applied`]. Not reported for commands that are rejected without a reply of their own, because the
    /// session expired or the reply was forgotten.
    SessionApplied {
        /// The session, unique in the run.
        session: u32,
        /// The command's sequence number within the session.
        sequence: u64,
        /// Whether the command was executed. It is `false` for a detected duplicate, which only gets the same reply
        /// again.
        effect: bool,
        /// Hash of the reply.
        reply: u64,
    },
    /// The leader of `term` told the node to campaign immediately (thesis, section 3.10).
    TransferReceived {
        /// Current term of the node, which is the leader's.
        term: u64,
    },
    /// The node is processing entries, a heartbeat or a snapshot chunk from the leader of `term`, and is not in a later
    /// term.
    LeaderHeard {
        /// Term of the leader.
        term: u64,
        /// The node's own clock, in nanoseconds. In all observations it is monotonic between boots: a clock that goes
        /// back is treated as standing still.
        clock: u64,
    },
    /// The node received a vote request for a later term than its own, outside of a leadership transfer. Reported
    /// before the node reacts.
    VoteAsked {
        /// The term of the candidate.
        term: u64,
        /// The node's own clock, in nanoseconds.
        clock: u64,
    },
    /// The node sent a granted pre-vote.
    PreVoteGranted {
        /// The term in which the requester may campaign.
        term: u64,
        /// The node's own clock, in nanoseconds.
        clock: u64,
    },
    /// The node received a granted pre-vote. Reported before the node reacts.
    PreVoteReceived {
        /// The term in which the node may campaign.
        term: u64,
        /// The node that granted the pre-vote.
        from: u32,
    },
    /// A leader that is not quiesced has acted, and has sent a member nothing for more than a heartbeat interval on its
    /// own clock, or nothing since it became leader or the member joined. Reported after everything it sent.
    MemberSilent {
        /// The member that has been sent nothing.
        member: u32,
        /// The time since the last message, in nanoseconds.
        silence: u64,
        /// The time since the member replied, in nanoseconds, if it has replied since that message was sent.
        answered: Option<u64>,
    },
    /// A leader that is not quiesced has acted, and has not heard from a member for longer than the maximum election
    /// timeout on its own clock. The time counts from the member's last reply, the start of its current `acquaintance`,
    /// or when the group woke, whichever is latest.
    MemberUnheard {
        /// The unresponsive member.
        member: u32,
        /// The length of the silence, in nanoseconds.
        unheard: u64,
        /// The node's own clock, in nanoseconds.
        clock: u64,
    },
    /// A leader is about to step down within its term, and has not heard from this member for the maximum election
    /// timeout on its own clock. Reported before the role change.
    MemberLost {
        /// The unresponsive member.
        member: u32,
    },
    /// A leader's view of a member's progress. Reported whenever `acquaintance` or the match index changes, the next
    /// index decreases, or nothing remains in flight.
    MemberProgress {
        /// The member being tracked.
        member: u32,
        /// A generation number within this leadership, which changes when the leader resets its tracking of the member.
        acquaintance: u64,
        /// The index up to which the member's durable log matches the leader's.
        match_index: u64,
        /// The first entry that the next message will hold.
        next_index: u64,
        /// The number of unanswered messages that carry entries.
        messages: u64,
        /// The total size of the entries in those messages.
        bytes: u64,
    },
    /// A leader processed a member's rejection of the entries after `prev_index`, where the member lacks the leader's
    /// entry. Reported before the resulting progress. Stale rejections are not reported: those with a different
    /// `acquaintance`, for entries since acknowledged, for an index past the one being probed, or from a member that is
    /// receiving a snapshot.
    MemberRefused {
        /// The member that rejected the entries.
        member: u32,
        /// The generation number, as in [`Observation::MemberProgress`].
        acquaintance: u64,
        /// The index of the entry that the member lacks.
        prev_index: u64,
        /// The index up to which the member's durable log matches the leader's.
        match_index: u64,
        /// The first entry that the next message will hold.
        next_index: u64,
    },
    /// A leader has committed its whole log, and reports its counter of uncommitted bytes.
    Uncommitted {
        /// The size of the entries that the leader still counts as uncommitted.
        bytes: u64,
    },
    /// A leader received a command to transfer leadership.
    TransferBegun,
    /// The node answered the transfer command: it was refused, abandoned or completed, or the term changed.
    TransferEnded,
    /// The node, as leader of `term`, told a member to campaign immediately.
    TransferOrdered {
        /// The term that the node leads.
        term: u64,
        /// The target of the transfer.
        member: u32,
    },
    /// The node, as leader of `term`, told a member that the group is quiescing: heartbeats stop until something
    /// happens.
    QuietOrdered {
        /// The term that the node leads.
        term: u64,
        /// The recipient of the message.
        member: u32,
    },
}
