//! Routes each fact to the properties that need it, and holds their violations back if that was asked for.
//!
//! `dispatch` tells the same properties of the observations that concern them.

use super::acknowledged_durable::{self, Acknowledgement};
use super::lease_promise::Promise;
use super::violation::{PropertyResult, Step, Violation};
use super::{At, Fact, Properties};
use std::hint::cold_path;

impl Properties {
    /// Keeps the first violation of a property over [facts](Fact) until [`at_rest`](Self::at_rest), and goes on
    /// checking the others. If it leads to the loss of a committed entry or a stale read, that is reported instead.
    #[must_use]
    pub fn defer_facts(mut self) -> Self {
        self.defers_facts = true;
        self
    }

    /// Returns the violation that [`defer_facts`](Self::defer_facts) has kept, if any.
    pub fn deferred(&self) -> Option<&Violation> {
        self.deferred.as_deref()
    }

    /// Records and checks one fact about `node`.
    ///
    /// # Errors
    ///
    /// Returns the first violation, as does every later call.
    ///
    /// # Panics
    ///
    /// If `node`, or a node that the fact names, is 1024 or above.
    pub fn observe_fact(&mut self, at: At, node: u32, fact: &Fact) -> PropertyResult {
        if let Some(violation) = &self.violation {
            cold_path();
            return Err(violation.clone());
        }
        if self.lost || self.deferred.is_some() {
            return Ok(());
        }
        self.ghost.admit(node);
        let step = Step { at, node };
        let verdict = self.settle(at.event).and_then(|()| self.check_fact(step, *fact));
        verdict.inspect_err(|violation| self.violation = Some(violation.clone()))
    }

    #[inline(always)]
    fn check_fact(&mut self, step: Step, fact: Fact) -> PropertyResult {
        let verdict = match fact {
            Fact::Acknowledged { leader, term, index } => {
                let sent = Acknowledgement { leader, term, index };
                self.ghost.admit(leader);
                self.committed_acknowledged.acknowledged(step, sent);
                self.pass_or_defer(acknowledged_durable::sent(
                    &self.ghost,
                    &self.election_safety,
                    step,
                    sent,
                ))?;
                self.fit_after_loss
                    .acknowledged(&self.ghost, &self.one_durable_vote, step, sent)
            }
            Fact::Proposed { proposal, index } => self.proposal_outcome.proposed(&self.ghost, step, proposal, index),
            Fact::Answered { proposal, outcome } => {
                self.proposal_outcome.answered(&self.ghost, step, proposal, outcome)
            }
            Fact::Started { clock } => {
                self.lease_promise.started(step, clock);
                Ok(())
            }
            Fact::Promised { term, clock, lasts } => {
                self.lease_promise.promised(step, Promise { term, clock, lasts });
                Ok(())
            }
            Fact::Voted { term, clock } => {
                self.lease_promise
                    .voted(&self.ghost, &self.lease_disjointness, step, term, clock)
            }
        };
        self.pass_or_defer(verdict)
    }

    /// Passes on the verdict of a property over facts, unless the property is disabled or its violation must wait.
    #[inline(always)]
    pub(super) fn pass_or_defer(&mut self, verdict: PropertyResult) -> PropertyResult {
        match self.enabled.pass(verdict) {
            Err(violation) if self.defers_facts => {
                self.deferred.get_or_insert(violation);
                Ok(())
            }
            verdict => verdict,
        }
    }
}
