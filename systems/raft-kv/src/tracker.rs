//! Tracks a core's state from input to input. The checkers (`observe`) and the trace (`traced`) both report the same
//! [`Transition`].

use raft_core::{Body, HardState, Index, Output, Raft, Role};

/// The part of a core's state whose changes are reported.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct CoreState {
    pub role: Role,
    pub hard_state: HardState,
    pub last_index: Index,
    /// The last compacted entry.
    pub start: Index,
    /// The last entry that the snapshot covers, or 0 without a snapshot.
    pub snapshot: Index,
    pub commit: Index,
    /// The entry that holds the active configuration.
    pub configuration: Index,
    /// The end of the lease, in nanoseconds on the node's own clock.
    pub lease_until: Option<u64>,
}

/// A core's state before and after one input.
pub(super) struct Transition {
    pub before: CoreState,
    pub after: CoreState,
}

impl CoreState {
    #[inline(always)]
    pub fn of(raft: &Raft) -> Self {
        Self {
            role: raft.role(),
            hard_state: raft.hard_state(),
            last_index: raft.log().last_index(),
            start: raft.log().start().index,
            snapshot: raft.snapshot().map_or(0, |snapshot| snapshot.last.index),
            commit: raft.commit_index(),
            configuration: raft.configuration().0,
            lease_until: raft.lease_until().map(|until| until.0),
        }
    }

    #[inline(always)]
    pub fn is_current(&self, raft: &Raft) -> bool {
        *self == Self::of(raft)
    }

    /// Catches up with `raft` and returns the change.
    #[inline(always)]
    pub fn advance(&mut self, raft: &Raft) -> Transition {
        let after = Self::of(raft);
        let before = std::mem::replace(self, after);
        Transition { before, after }
    }
}

impl Transition {
    pub fn changes_term(&self) -> bool {
        self.before.hard_state.term != self.after.hard_state.term
    }

    pub fn changes_role_or_term(&self) -> bool {
        self.before.role != self.after.role || self.changes_term()
    }
}

/// Returns whether an output must be reported even if the [`CoreState`] is as before. Entries, for example, may be
/// replaced by as many others.
#[inline(always)]
pub(super) fn is_reported(output: &Output) -> bool {
    match output {
        Output::Persist(_) | Output::Restore(_) => true,
        Output::Send(message) => matches!(message.body, Body::TimeoutNow),
        _ => false,
    }
}
