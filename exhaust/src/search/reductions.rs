//! What the search may leave out without missing a violation.
//!
//! A state *dominates* another if it differs only by more messages in flight. Messages may be delayed forever, so
//! whatever can follow the other state can follow this one too.

use super::{Change, Search, State, ViolatingStep};
use crate::system::System;
use crate::table::number_of;

/// The step by which a state was first reached. It defines the state's *sleep set* (Godefroid, "Partial-order methods
/// for the verification of concurrent systems", 1996): the steps that are taken in the other order anyway.
///
/// A step `u` sleeps after `t` if it belongs to a lower node, was possible before `t`, and the judge sees at most one
/// of the two. Then `u` followed by `t` leads to the same state. `t` can sleep after `u` only in favour of a still
/// higher node, so one of the orders is always taken.
#[derive(Clone, Copy, Debug)]
pub(super) struct LastStep {
    pub node: u8,
    /// The messages that were in flight before the step.
    pub in_flight: u32,
    pub has_notes: bool,
}

impl<S: System> Search<'_, S> {
    /// Returns whether `cause`, an input of `node` that results in `change`, is in the sleep set after `last`.
    pub(super) fn sleeps(&self, last: Option<LastStep>, node: usize, cause: u32, change: Change) -> bool {
        last.is_some_and(|last| {
            let was_in_flight = || self.network.messages(last.in_flight).binary_search(&cause).is_ok();
            node < last.node.into()
                && !(last.has_notes && change.notes.is_some())
                && (self.is_act(cause) || was_in_flight())
        })
    }

    /// Returns whether `node` may change its state. In a symmetric system, every run has a twin in which the nodes do
    /// so for the first time in order of id.
    pub(super) fn may_move(&self, state: &State, node: usize) -> bool {
        !self.system.is_symmetric() || node <= state.moved.into()
    }

    /// Puts in flight every message that the nodes can send without changing their state, and returns the resulting
    /// state, which dominates `state`, with its origin.
    pub(super) fn with_all_answers(
        &mut self,
        mut origin: u32,
        mut state: State,
    ) -> Result<(u32, State), ViolatingStep<S>> {
        loop {
            let known = state.in_flight;
            for node in 0..self.system.nodes() {
                for at in self.effective(node, state.nodes[node], known) {
                    let cause = self.arrivals[at];
                    let change = self.change(state.nodes[node], cause);
                    if change.node != state.nodes[node] || change.is_beyond {
                        continue;
                    }
                    let in_flight = self.network.after(state.in_flight, None, change.sent);
                    if in_flight == state.in_flight || self.judged(state.judge, change, (origin, cause))? != state.judge
                    {
                        continue;
                    }
                    state.in_flight = in_flight;
                    let answered = number_of(self.origins.len());
                    self.origins.push((origin, cause));
                    origin = answered;
                }
            }
            if state.in_flight == known {
                return Ok((origin, state));
            }
        }
    }
}
