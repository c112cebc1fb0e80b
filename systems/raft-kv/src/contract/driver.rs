//! The driver does what the core tells it: it applies every entry, reports that, passes on every answer and keeps the
//! timer. Only entries and their answers wait for the state machine, and only if it is slow.

use super::Verdict;
use super::words::Words;
use raft_core::{Answer, Index, Outcome, Refusal};
use simulator::{Duration, LocalTime};
use squall_run::operation::{Operation, Reply};

/// The driver at the end of an event.
#[derive(Clone, Copy, Debug, Default)]
pub struct Driver {
    pub applied: Index,
    /// The number of requests that it has not answered.
    pub pending: usize,
    /// The number of replies that it keeps for answers to come.
    pub replies: usize,
    /// Whether entries or answers wait for the state machine.
    pub has_backlog: bool,
    /// The number of pieces of work that it has given to the state machine.
    pub pieces: u64,
    /// Whether such work takes time.
    pub is_slow: bool,
    /// The deadline that the world has for its timer.
    pub timer: Option<LocalTime>,
}

/// What the core has asked of the driver.
#[derive(Clone, Debug, Default)]
pub struct Duties {
    /// The number of requests that the core has not answered.
    unanswered: usize,
    /// The number of answers that need no state machine, and have not been passed on.
    urgent: usize,
    /// Whether the core has answered that something is committed in this event.
    has_committed: bool,
    pub deadline: Option<u64>,
    /// The driver, and the last entry that it was given, after the previous event.
    before: (Driver, Index),
}

impl Duties {
    /// Records a turn of the core.
    #[inline(always)]
    pub fn add(&mut self, is_request: bool, answers: impl Iterator<Item = Answer>) {
        self.unanswered += usize::from(is_request);
        for answer in answers {
            self.unanswered = self.unanswered.saturating_sub(1);
            match answer.outcome {
                Outcome::Committed { .. } => self.has_committed = true,
                _ => self.urgent += 1,
            }
        }
    }

    /// A refusal names the leader that the core knows. Any other makes a client retry and an operator give up.
    pub fn responded(&mut self, operation: &Operation, outcome: Outcome, reply: &Reply) -> Verdict {
        if !matches!(outcome, Outcome::Committed { .. }) {
            self.urgent = self.urgent.saturating_sub(1);
        }
        let Outcome::Refused(refusal) = outcome else {
            return Ok(());
        };
        let is_order = operation.changes_members() || matches!(operation, Operation::Transfer { .. });
        let is_right = match (refusal, reply) {
            (Refusal::NotLeader { leader }, Reply::NotLeader { leader: hint }) => {
                leader.map(|id| id.0) == hint.map(u64::from)
            }
            (Refusal::NotLeader { .. }, _) => false,
            _ if is_order => *reply == Reply::Refused,
            _ => *reply == Reply::NotLeader { leader: None },
        };
        require!(
            is_right,
            "refusal-garbled",
            "passes on {} as \"{reply}\"",
            refusal.words()
        );
        Ok(())
    }

    /// Checks a driver that was `given` the entries up to an index, and has `told` its core of those up to another.
    #[inline]
    pub fn check(&mut self, driver: Driver, given: Index, told: Index) -> Verdict {
        let Driver {
            applied,
            pending,
            replies,
            has_backlog,
            timer,
            ..
        } = driver;
        require!(
            applied == told && (has_backlog || applied == given),
            "applied-index",
            "has applied {applied} of {given} entries, but told its core of {told}"
        );
        let waiting = self.unanswered;
        require!(
            self.urgent == 0 && (has_backlog || pending == waiting),
            "answer-not-passed-on",
            "has not passed on every answer: {pending} of its clients wait, and its core owes answers to {waiting}"
        );
        require!(
            replies == 0,
            "replies-kept",
            "keeps {replies} replies that nobody will ask for"
        );
        require!(
            self.deadline
                .is_none_or(|deadline| timer.is_some_and(|timer| timer.0 <= deadline)),
            "timer-not-set",
            "has {}, although its core has a deadline at {} on its clock",
            timer.map_or_else(
                || "no timer".to_owned(),
                |timer| format!("its timer at {}", Duration(timer.0))
            ),
            Duration(self.deadline.unwrap_or_default())
        );
        let (before, given_before) = std::mem::replace(&mut self.before, (driver, given));
        let has_work = std::mem::take(&mut self.has_committed) || given > given_before;
        let may_wait = driver.is_slow || before.has_backlog;
        require!(
            (may_wait || !has_backlog) && (has_work || driver.pieces == before.pieces),
            "work-needless",
            "waits for a state machine that is fast or has nothing to do"
        );
        Ok(())
    }
}
