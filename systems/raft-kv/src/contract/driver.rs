//! The driver does what the core tells it: it applies every entry, reports that, and passes on every answer.

use super::{Clauses, Verdict};
use raft_core::Index;

/// The driver at the end of an event.
#[derive(Clone, Copy, Debug)]
pub struct Driver {
    pub applied: Index,
    /// The number of requests that it has not answered.
    pub pending: usize,
    /// Whether entries or answers wait for a slow state machine.
    pub has_backlog: bool,
}

impl Driver {
    pub(super) fn check(self, clauses: &Clauses) -> Verdict {
        let Self {
            applied,
            pending,
            has_backlog,
        } = self;
        let (told, given) = (clauses.status.applied, clauses.applying.handed_out);
        require!(
            applied == told && (has_backlog || applied == given),
            "applied-index",
            "has applied {applied} of {given} entries, and told its core of {told}"
        );
        let waiting = clauses.unanswered;
        require!(
            has_backlog || pending == waiting,
            "answer-not-passed-on",
            "keeps {pending} clients waiting, and its core only {waiting}"
        );
        Ok(())
    }
}
