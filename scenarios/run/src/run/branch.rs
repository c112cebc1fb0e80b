//! Runs that follow their seed up to a moment and then go another way.
//!
//! A run is fully described by its seed and its branches, so any system can be branched by running it again. Runs that
//! differ only in their last branch share the work up to it if the system's nodes can be copied.

use super::{Checked, Phase, Run};
use crate::system::Runnable;
use simulator::Time;
use squall_scenario::scenario::Fault;

/// A moment of the fault phase at which a run takes another way.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Branch {
    /// The branch is taken after all events of this true time.
    pub at: Time,
    /// The seed of the random decisions from then on. Faults that are already planned stay.
    pub seed: u64,
    /// Further faults, which replace those of the previous branch. Their times must be later than `at`.
    pub faults: Vec<Fault>,
}

impl<S: Runnable> Run<'_, S> {
    /// Continues to `branch` and takes it.
    pub(super) fn take_branch(&mut self, branch: &Branch) -> Checked {
        self.advance_to(branch.at)?;
        self.world.redraw(branch.seed);
        self.triggers
            .branch(self.scenario, branch.seed, &branch.faults, &mut self.watcher);
        // The faults are no longer just the scenario's, so the report cannot say which of those had an effect.
        self.fault_effects = None;
        Ok(())
    }

    /// Runs all events up to the time `at` of the fault phase.
    pub(super) fn advance_to(&mut self, at: Time) -> Checked {
        assert!(
            at < self.faults_end && matches!(self.phase, Phase::Faults),
            "a run branches in its fault phase"
        );
        self.pause_at = Some(at);
        let ended = self.run_fault_phase();
        self.pause_at = None;
        ended
    }
}
