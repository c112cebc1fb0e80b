//! The second input to the properties: what a node tells other nodes and its clients about its log and its votes.
//!
//! An [`Observation`](super::Observation) says what a node holds. A fact says what others may rely on from now on, so
//! that the properties can compare the two.
//!
//! Users match `Observation` exhaustively, so every new kind of report is a fact.

/// Something that a node has said, and that others may rely on.
///
/// Facts and observations form one stream, in the order in which they occurred. Each kind is optional: the properties
/// that need it check nothing until it is reported. Clocks are the node's own, in nanoseconds, and stand still where
/// they would go back between two boots.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum Fact {
    /// The node sent an acknowledgement that `leader` may count toward a commit. Report all of them or none, including
    /// those of heartbeats and snapshots, and each as it leaves the node.
    Acknowledged {
        /// The receiver.
        leader: u32,
        /// The term of the message.
        term: u64,
        /// The index up to which the node says that it holds the leader's log.
        index: u64,
    },
    /// The node appended an entry for a client's proposal. Reported after the entry.
    Proposed {
        /// The ID of the proposal, which is unique on this node between two boots. A retry has a new one.
        proposal: u64,
        /// The index of the entry.
        index: u64,
    },
    /// The node answered a proposal. The answer to one that it has not appended may be reported, and is not checked.
    Answered {
        /// The ID given in [`Fact::Proposed`].
        proposal: u64,
        /// What the client was told.
        outcome: ProposalOutcome,
    },
    /// The node has booted. Reported after the boot. Without it, no promise is taken to outlive a restart.
    Started {
        /// The node's clock.
        clock: u64,
    },
    /// The node has heard from the leader of `term`, whose lease may rest on it from now on. Only a system with leases
    /// makes such promises.
    Promised {
        /// The term of the leader.
        term: u64,
        /// The node's clock.
        clock: u64,
        /// The least time on that clock for which the node will vote in no later term, unless the leader hands over.
        lasts: u64,
    },
    /// A node that makes promises has voted, for itself or for another. Pre-votes do not count.
    Voted {
        /// The term of the vote.
        term: u64,
        /// The node's clock, when it decided or later.
        clock: u64,
    },
}

/// What a node tells a client of its proposal.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum ProposalOutcome {
    /// It is committed.
    Committed,
    /// It has had no effect and never will.
    Refused,
    /// The node cannot tell.
    Unknown,
}

/// Returns a node's place in a table that grows as nodes report.
#[inline]
pub(super) fn slot<T: Default>(table: &mut Vec<T>, node: u32) -> &mut T {
    let place = node as usize;
    if place >= table.len() {
        std::hint::cold_path();
        table.resize_with(place + 1, T::default);
    }
    &mut table[place]
}
