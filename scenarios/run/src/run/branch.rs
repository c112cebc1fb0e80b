//! Runs that follow their seed up to a moment and then go another way.
//!
//! A run is fully described by its seed and its branches, so any system can be branched by running it again. Runs that
//! differ only in their last branch share the work up to it if the system's nodes can be copied.

use super::runner::runner;
use super::{Checked, Phase, Run, RunInputs, RunOptions, RunReport, Steering, prepared, run_steered};
use crate::panics;
use crate::parameters::Parameters;
use crate::scenario::{Fault, Scenario};
use crate::system::System;
use simulator::{DecisionSource, Time};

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

/// Runs `seed` of a resolved scenario along `trunk` and then along each of `futures`, which all begin at one moment.
/// Each report is that of [`run_steered`] with the same branches.
pub fn run_futures(
    scenario: &Scenario,
    seed: u64,
    options: RunOptions,
    (trunk, futures): (&[Branch], &[Branch]),
) -> Vec<RunReport> {
    let given = RunInputs {
        scenario,
        draw: &Parameters::new(scenario, seed),
        seed,
        run_plan: None,
        chance: DecisionSource::Drawn,
        deviations: None,
    };
    let shared = panics::caught(|| runner(scenario).futures(given, options, (trunk, futures)));
    let mut shared = shared.ok().flatten().unwrap_or_default().into_iter();
    // A copy checks the history only at its end, so it may fail later or otherwise than the whole run.
    let report = |future: &Branch| match shared.next() {
        Some(report) if report.failure.is_none() => report,
        _ => run_branched(scenario, seed, options, &[trunk, std::slice::from_ref(future)].concat()),
    };
    futures.iter().map(report).collect()
}

/// Runs `seed` along `branches`, and reports a panic anywhere as the failure.
pub fn run_branched(scenario: &Scenario, seed: u64, options: RunOptions, branches: &[Branch]) -> RunReport {
    let steering = Steering {
        branches,
        ..Steering::default()
    };
    panics::caught(|| run_steered(scenario, seed, options, steering))
        .unwrap_or_else(|failure| RunReport::without_events(seed, Parameters::new(scenario, seed), *failure))
}

/// Runs the trunk once and each future on a copy. Returns `None` if the trunk fails or the nodes cannot be copied.
pub(super) fn on_copies<S: System>(
    system: &'static S,
    given: &RunInputs<'_>,
    options: RunOptions,
    (trunk, futures): (&[Branch], &[Branch]),
) -> Option<Vec<RunReport>> {
    let mut run = prepared(system, given, options, &mut Steering::default())
        .ok()?
        .copied()?;
    run.observe_all().ok()?;
    trunk.iter().try_for_each(|branch| run.take(branch)).ok()?;
    run.advance_to(futures.first()?.at).ok()?;
    let report = |future: &Branch| {
        let mut run = run.copied()?;
        let ended = run.take(future).and_then(|()| run.resume());
        Some(run.conclude(given, options, ended))
    };
    futures.iter().map(report).collect()
}

impl<S: System> Run<'_, S> {
    /// Continues to `branch` and takes it.
    pub(super) fn take(&mut self, branch: &Branch) -> Checked {
        self.advance_to(branch.at)?;
        self.world.redraw(branch.seed);
        self.triggers
            .branch(self.scenario, branch.seed, &branch.faults, &mut self.watcher);
        self.struck = None;
        Ok(())
    }

    fn advance_to(&mut self, at: Time) -> Checked {
        assert!(
            at < self.faults_end && matches!(self.phase, Phase::Faults),
            "a run branches in its fault phase"
        );
        self.stop = Some(at);
        let ended = self.run_fault_phase();
        self.stop = None;
        ended
    }
}
