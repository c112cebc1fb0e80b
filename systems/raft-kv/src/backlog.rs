//! The queue of a slow state machine: entries not yet applied, and the answers that wait for them.
//!
//! The core emits each committed entry with the answer to its proposal. Both wait here, in order, for the simulated
//! duration of a piece of work. If work takes no time, the backlog is not used.

use super::node::{Ctx, KvNode};
use raft_core::{Answer, Index, Outcome, Output};
use std::collections::VecDeque;

/// Pending entries and answers, oldest first, each with the number of its piece of work.
#[derive(Clone, Debug, Default)]
pub struct Backlog {
    waiting: VecDeque<(u64, Output)>,
    /// The number of the latest piece of work that was started.
    pub(super) started: u64,
}

impl Backlog {
    /// Returns whether nothing is pending.
    pub fn is_empty(&self) -> bool {
        self.waiting.is_empty()
    }

    /// Adds an output to the next piece of work.
    pub fn push(&mut self, output: Output) {
        self.waiting.push_back((self.started + 1, output));
    }

    /// Starts the next piece of work, if there is anything in it.
    pub fn close(&mut self, ctx: &mut Ctx<'_>) {
        if self.waiting.back().is_some_and(|(piece, _)| *piece > self.started) {
            self.started += 1;
            ctx.work(self.started);
        }
    }

    fn pop(&mut self, done: u64) -> Option<Output> {
        let (_, output) = self.waiting.pop_front_if(|(piece, _)| *piece <= done)?;
        Some(output)
    }
}

impl KvNode {
    /// Returns whether `output` must wait for the state machine, as entries and the answers to their proposals do.
    pub(super) fn waits(&self, output: &Output) -> bool {
        match output {
            Output::Answer(Answer {
                outcome: Outcome::Committed { .. },
                ..
            }) => !self.backlog.is_empty(),
            Output::Answer(_) => false,
            _ => true,
        }
    }

    /// Processes the backlog up to piece of work `done`. Returns the last index applied, if any.
    pub(super) fn catch_up(&mut self, done: u64, ctx: &mut Ctx<'_>) -> Option<Index> {
        let mut applied = None;
        while let Some(output) = self.backlog.pop(done) {
            match output {
                Output::Apply(entry) => applied = Some(self.apply(&entry, ctx)),
                Output::Answer(answer) => self.answer(answer, ctx),
                _ => unreachable!("only entries and their answers wait"),
            }
        }
        applied
    }

    /// Drops the backlog, which a snapshot supersedes. The outcomes of its proposals are unknown to this node.
    pub(super) fn give_up_backlog(&mut self, ctx: &mut Ctx<'_>) {
        while let Some(output) = self.backlog.pop(u64::MAX) {
            if let Output::Answer(Answer { id, .. }) = output {
                let outcome = Outcome::Unknown;
                self.answer(Answer { id, outcome }, ctx);
            }
        }
    }
}
