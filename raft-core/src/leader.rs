//! Leader-only state (paper, figure 2: "volatile state on leaders"). It is created on election and dropped on stepping
//! down, so nothing has to be reset by hand.
//!
//! A leader's behaviour is in the modules `replication`, `commit`, `membership`, `snapshot`, `read`, `transfer`,
//! `liveness` and `stalls`. Each of their methods borrows the leader and the [`Server`] that it works on.

use crate::io::{Outcome, Refusal};
use crate::message::{Body, RequestStamp};
use crate::peers::Peers;
use crate::progress::Progress;
use crate::quorum;
use crate::rounds::{Reader, Rounds};
use crate::server::Server;
use crate::stalls::OwnWrites;
use crate::transfer::Transfer;
use crate::types::{Index, NodeId, RequestId, Time};
use alloc::vec::Vec;
use core::cell::Cell;

/// Up to this many voters, finding what a quorum has reached is as fast as ruling it out.
const FEW_VOTERS: usize = 5;

/// Whether a node is still the leader after an action.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[must_use = "a leader whose tenure is over must step down"]
pub(crate) enum Tenure {
    Continues,
    Over,
}

/// Most leader actions cannot end the tenure, and so return `()`.
impl From<()> for Tenure {
    fn from((): ()) -> Self {
        Self::Continues
    }
}

/// The state of a leader.
#[derive(Clone, Debug)]
pub(crate) struct Leader {
    /// The replication progress of each other member (figure 2: `nextIndex[]` and `matchIndex[]`).
    pub(crate) peers: Peers,
    /// The peers that are no members any more.
    pub(crate) former: FormerMembers,
    /// The heartbeat rounds in which a quorum confirms this node's leadership.
    pub(crate) rounds: Rounds,
    /// The end of the current heartbeat interval.
    pub(crate) tick_deadline: Time,
    /// When the last request arrived; an idle group goes quiet some time after it.
    pub(crate) busy_at: Time,
    /// The size in bytes of this term's entries that have not been handed to the state machine yet.
    pub(crate) uncommitted_bytes: usize,
    /// The leadership transfer in progress.
    pub(crate) transfer: Option<Transfer>,
    /// Whether another node was told to campaign in this term. It may win at any time, despite the promises that a
    /// lease relies on, so this leader no longer has a lease.
    pub(crate) lease_revoked: bool,
    /// The request for the membership change in progress.
    pub(crate) change: Option<RequestId>,
    /// How this node's disk keeps up with its log.
    pub(crate) own_writes: OwnWrites,
}

/// The peers that a configuration leaves out. It follows from both, and is kept because most replies need it.
#[derive(Clone, Debug, Default)]
pub(crate) struct FormerMembers {
    /// The index of that configuration, or `None` until they are first listed.
    pub(crate) as_of: Option<Index>,
    pub(crate) ids: Vec<NodeId>,
}

impl Leader {
    /// Creates a leader elected at `now`, with no peers yet.
    pub(crate) fn elected(now: Time) -> Self {
        Self {
            peers: Peers::default(),
            former: FormerMembers::default(),
            rounds: Rounds::default(),
            tick_deadline: now,
            busy_at: now,
            uncommitted_bytes: 0,
            transfer: None,
            lease_revoked: false,
            change: None,
            own_writes: OwnWrites::default(),
        }
    }

    /// Answers every pending request that only a leader can complete. `deposed` means that a later term has begun, and
    /// `successor` is the new leader, if known.
    pub(crate) fn step_down(self, server: &mut Server, deposed: bool, successor: Option<NodeId>) {
        if let Some(transfer) = self.transfer {
            let outcome = if deposed {
                Outcome::Transferred
            } else {
                Outcome::Unknown
            };
            server.answer(transfer.id, outcome);
        }
        if let Some(id) = self.change {
            server.answer(id, Outcome::Unknown);
        }
        for reader in self.rounds.into_unconfirmed() {
            match reader {
                Reader::Client(id) => server.refuse(id, Refusal::NotLeader { leader: successor }),
                Reader::Node { id, read } => {
                    server.reply_after_hard_state(id, Body::ReadIndexReply { read, index: None });
                }
            }
        }
    }

    pub(crate) fn peer(&self, id: NodeId) -> Option<&Progress> {
        self.peers.iter().find(|peer| peer.id == id)
    }

    /// Records a reply and returns the follower's place in `peers`, if the reply belongs to its current session.
    pub(crate) fn answering_peer(&mut self, now: Time, from: NodeId, stamp: RequestStamp) -> Option<usize> {
        let is_current = |peer: &Progress| peer.id == from && peer.session() == stamp.session;
        let place = self.peers.iter().position(is_current)?;
        self.peers.change(place).answered(now);
        Some(place)
    }

    /// Returns whether too few peers satisfy `counts` to be a quorum, even with this node. It may miss such a case. In
    /// a large cluster it spares most replies the sort in [`Self::reached_by_quorum`].
    #[inline(always)]
    pub(crate) fn is_short_of_quorum(&self, server: &Server, counts: impl Fn(&Progress) -> bool) -> bool {
        let voters = server.storage.configuration().voters.len();
        if voters <= FEW_VOTERS {
            return false;
        }
        // Learners are counted too, which can only make the answer `false`.
        let at_most = 1 + self.peers.iter().filter(|peer| counts(peer)).count();
        mutate!(server, HalfQuorum | UnionQuorum | LearnerCounted | ReadQuorumMinusOne,
            at_most < quorum::majority(voters) => false)
    }

    /// Returns the largest value reached by a quorum, given `own` for this node and `of_peer` for each peer.
    #[inline(always)]
    pub(crate) fn reached_by_quorum(&self, server: &Server, own: u64, of_peer: impl Fn(&Progress) -> u64) -> u64 {
        // The peers are usually in the order of the voters, and then none has to be searched for.
        let next_peer = Cell::new(0);
        let value = |id| match self.peers.get(next_peer.get()) {
            Some(peer) if peer.id == id => {
                next_peer.set(next_peer.get() + 1);
                of_peer(peer)
            }
            _ if id == server.config.id => own,
            _ => self.peer(id).map_or(0, &of_peer),
        };
        let members = server.storage.configuration();
        mutate!(server, HalfQuorum | UnionQuorum | LearnerCounted,
            members.reached(value) => members.reached_by_wrong_quorum(server.planted, value))
    }
}
