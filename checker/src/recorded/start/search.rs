//! Chooses the next start after a failure, by dynamic backtracking (Ginsberg 1993) in a fixed order of the unknowns.
//!
//! A failure names the unknowns that it depends on, and rules out every start that agrees on those. The last of them
//! gets its next candidate. If it has none, the unknowns that its failures depended on are to blame in turn.

use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};

use super::candidates::Unknown;
use crate::history::History;
use crate::linearizability::Spent;

/// The steps that a check makes between two calls of `should_stop`.
const STEPS_PER_POLL: u64 = 1 << 12;

/// The steps that another check of a whole history costs, apart from its search.
const RETRY_STEPS: u64 = 5_000;
const RETRY_STEPS_PER_OPERATION: u64 = 10;

/// Failures, with the indices of the unknowns that they depend on.
struct Reason<F> {
    blamed: BTreeSet<usize>,
    failures: Vec<F>,
}

pub(super) struct Search<F> {
    /// Why each unknown has left its earlier candidates. A reason blames only unknowns of smaller index.
    reasons: BTreeMap<usize, Reason<F>>,
}

impl<F> Search<F> {
    pub(super) fn new() -> Self {
        Search {
            reasons: BTreeMap::new(),
        }
    }

    /// Moves `unknowns` on from a start that has failed. If none is left, returns failures that rule out all starts.
    pub(super) fn advance(
        &mut self,
        unknowns: &mut [Unknown],
        failure: F,
        mut blamed: BTreeSet<usize>,
    ) -> Option<Vec<F>> {
        blamed.retain(|&index| unknowns[index].is_open());
        let mut reason = Reason {
            blamed,
            failures: vec![failure],
        };
        while let Some(last) = reason.blamed.pop_last() {
            if let Some(mut earlier) = self.reasons.remove(&last) {
                earlier.blamed.extend(reason.blamed);
                earlier.failures.extend(reason.failures);
                reason = earlier;
            }
            self.forget_dependents(unknowns, last);
            let unknown = &mut unknowns[last];
            unknown.choice = (unknown.choice + 1) % unknown.candidates.len();
            if unknown.choice > 0 {
                self.reasons.insert(last, reason);
                return None;
            }
        }
        Some(reason.failures)
    }

    /// Starts over with the unknowns whose reasons rest on the value of the one at `index`, which is about to change.
    fn forget_dependents(&mut self, unknowns: &mut [Unknown], index: usize) {
        let mut changed = BTreeSet::from([index]);
        self.reasons.retain(|&later, reason| {
            let stands = reason.blamed.is_disjoint(&changed);
            if !stands {
                unknowns[later].choice = 0;
                changed.insert(later);
            }
            stands
        });
    }
}

/// One budget for several checks that do not say how many steps they took. It counts their calls of `should_stop`.
pub(super) struct Meter<'a> {
    steps: Cell<u64>,
    should_stop: Option<&'a dyn Fn() -> bool>,
}

impl<'a> Meter<'a> {
    pub(super) fn new(steps: u64, should_stop: Option<&'a dyn Fn() -> bool>) -> Self {
        Meter {
            steps: Cell::new(steps),
            should_stop,
        }
    }

    pub(super) fn steps(&self) -> u64 {
        self.steps.get()
    }

    pub(super) fn poll(&self) -> bool {
        self.steps.set(self.steps().saturating_sub(STEPS_PER_POLL));
        self.should_stop.is_some_and(|should_stop| should_stop())
    }

    /// Pays for checking `history` from another start.
    pub(super) fn pay_retry(&self, history: &History) -> Result<(), Spent> {
        let cost = RETRY_STEPS + RETRY_STEPS_PER_OPERATION * history.len() as u64;
        self.steps.set(self.steps().checked_sub(cost).ok_or(Spent::Steps)?);
        if self.poll() { Err(Spent::Stopped) } else { Ok(()) }
    }
}
