//! Promises that a server may have forgotten because its storage failed. One rule covers all cases: a node that cannot
//! be sure of what it promised makes no promises, and reports this in its [`Status`](crate::Status).
//!
//! *A failed write* ([`Input::WriteFailed`](crate::Input::WriteFailed)). Until the driver manages to make it durable,
//! the node behaves as if partitioned: it ignores messages, its timers stop, and a leader steps down. Being partitioned
//! is always safe, and so is coming back: no message that depended on the write has been sent, and everything in memory
//! will still be written, in order.
//!
//! *Lost entries* ([`DurableState::fence`](crate::DurableState::fence)), with term and vote intact. The fence is at or
//! after every index that the node has ever acknowledged. The node refuses to vote until its log agrees with a leader's
//! up to the fence and is durable that far. The surviving log, however long, does not count until a leader has
//! confirmed it: it may be an older version, whose entries the lost ones had replaced.
//!
//! This is sufficient because any leader elected without this node's vote has a majority of other nodes, and that
//! majority intersects every majority that committed an entry in some node other than this one. So every leader of a
//! later term has every committed entry, as in section 5.4.3 of the paper, and leaders of earlier terms are rejected
//! because the term is intact. The entries that the node receives up to the fence therefore include everything its
//! acknowledgements may have committed, and from then on its vote protects them as before.
//!
//! Meanwhile the node acknowledges the entries it receives, since they are durable. It reports the loss (`lost`), and
//! the leader then discards its earlier acknowledgements. The distinction between entries torn by a crash and entries
//! lost after they were durable is also central to Alagappan et al., *Protocol-Aware Recovery for Consensus-Based
//! Storage* (FAST 2018).
//!
//! *Amnesia* ([`DurableState::amnesia`](crate::DurableState::amnesia)). A node that may have forgotten its term or vote
//! cannot be made safe again by copying a log. It may have voted in a term that no reachable node has heard of, and
//! that vote may still be in flight; or it may already have left the term of the leader it now hears from. (Viewstamped
//! Replication's diskless recovery fails for this reason: Michael et al., *Recovering Shared Objects Without Stable
//! Storage*, DISC 2017.) So it never votes again, and its acknowledgements are marked so that they neither commit
//! entries nor confirm leadership. It receives the log like a learner, and can serve follower reads, until it is
//! replaced under a new id.

use crate::message::RequestStamp;
use crate::types::Index;

/// Whether a node can be sure of what it has promised.
#[derive(Clone, Copy, Debug, Hash)]
pub(crate) struct Promises {
    /// The node has lost entries up to this index, and does not vote until it has them again.
    fence: Option<Index>,
    /// Up to here the log is known to agree with a leader's. Only a node with a fence needs to know.
    confirmed: Index,
    /// Term or vote may be forgotten: the node never votes again.
    amnesia: bool,
}

impl Promises {
    /// Creates the state of a node that starts with the committed entries up to `snapshot`.
    pub(crate) fn restore(fence: Option<Index>, amnesia: bool, snapshot: Index) -> Self {
        Self {
            fence,
            confirmed: snapshot,
            amnesia,
        }
    }

    /// Returns whether the node remembers all its promises. If not, it neither votes nor campaigns.
    pub(crate) fn are_known(&self) -> bool {
        self.fence.is_none() && !self.amnesia
    }

    pub(crate) fn is_fenced(&self) -> bool {
        self.fence.is_some()
    }

    pub(crate) fn amnesia(&self) -> bool {
        self.amnesia
    }

    /// Returns the stamp for the reply to a request. A node with amnesia must not confirm leadership, so it clears the
    /// round.
    pub(crate) fn echo(&self, stamp: RequestStamp) -> RequestStamp {
        let round = if self.amnesia { 0 } else { stamp.round };
        RequestStamp { round, ..stamp }
    }

    /// Records that the log agrees with a leader's up to `index`.
    pub(crate) fn confirm(&mut self, index: Index) {
        self.confirmed = self.confirmed.max(index);
    }

    /// Records that the entries after `last` were removed from the log.
    pub(crate) fn truncated(&mut self, last: Index) {
        self.confirmed = self.confirmed.min(last);
    }

    /// Drops the fence once everything up to it is confirmed and durable.
    pub(crate) fn lift_fence(&mut self, durable: Index) {
        if self.fence.is_some_and(|fence| fence <= durable.min(self.confirmed)) {
            self.fence = None;
        }
    }
}
