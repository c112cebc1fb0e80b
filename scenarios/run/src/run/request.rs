//! The one way to start a run: resolve the scenario for the seed, look up its system, and call that system's runner.

use super::{Branch, Deviation, Probe, RunInputs, RunOptions, RunReport, Steering, registry, sandbox};
use crate::panics;
use crate::run_plan::RunPlan;
use crate::verdict::{Failure, FailureKind};
use simulator::{ConfigError, DecisionSource, TraceSink};
use squall_scenario::parameters::Parameters;
use squall_scenario::scenario::Scenario;
use squall_scenario::swarm;
use std::borrow::Cow;
use std::cell::Cell;
use std::fmt;

/// Runs one seed of a scenario. The same scenario, seed and options produce the same report on any machine.
///
/// A panic in the code under test becomes the run's failure, and everything recorded before it is kept. Properties
/// omitted from `[expect] properties` are not checked.
pub fn run(scenario: &Scenario, seed: u64, options: RunOptions) -> RunReport {
    RunRequest::new(scenario, seed, options).execute()
}

/// Like [`run()`], but catches a panic anywhere in the run, including setup, and reports it as the failure.
pub fn guarded(scenario: &Scenario, seed: u64, options: RunOptions) -> RunReport {
    RunRequest::new(scenario, seed, options).execute_guarded()
}

/// All that a caller can ask of a run.
#[must_use = "nothing runs until the request is executed"]
pub struct RunRequest<'a> {
    scenario: &'a Scenario,
    seed: u64,
    options: RunOptions,
    pub(super) source: Source<'a>,
    steering: Steering<'a>,
    /// Receives the scripted events that did not happen as written, if they are wanted.
    deviations: Option<&'a Cell<Vec<Deviation>>>,
}

/// Where a run's faults, operations and random decisions come from.
#[derive(Clone, Copy)]
pub(super) enum Source<'a> {
    /// The seed draws them, after it has resolved the scenario's `[swarm]`.
    Seed,
    /// The seed draws them from a scenario that the caller has resolved.
    ResolvedSeed,
    /// They are given, as in the replay of a stored run. `chance` supplies the small decisions, such as latencies.
    Plan {
        run_plan: &'a RunPlan,
        chance: &'a DecisionSource,
    },
}

impl<'a> RunRequest<'a> {
    /// Asks for the plain run of a seed.
    pub fn new(scenario: &'a Scenario, seed: u64, options: RunOptions) -> Self {
        Self {
            scenario,
            seed,
            options,
            source: Source::Seed,
            steering: Steering::default(),
            deviations: None,
        }
    }

    /// Streams the trace to `sink`, if there is one, instead of keeping it in the report. That does not affect the run.
    pub fn with_sink(mut self, sink: Option<Box<dyn TraceSink>>) -> Self {
        self.steering.sink = sink;
        self
    }

    /// Lets `probe` inspect the world after each step.
    pub fn with_probe(mut self, probe: Probe<'a>) -> Self {
        self.steering.probe = Some(probe);
        self
    }

    /// Makes the run leave its seed at each of `branches`, which are in order.
    pub fn with_branches(mut self, branches: &'a [Branch]) -> Self {
        self.steering.branches = branches;
        self
    }

    /// Makes the run follow `run_plan` instead of one drawn from the seed. Every choice in the scenario must already be
    /// fixed, as by `Parameters::fix`. The seed then draws only the decisions that `chance` leaves to it.
    pub fn with_plan(mut self, run_plan: &'a RunPlan, chance: &'a DecisionSource) -> Self {
        self.source = Source::Plan { run_plan, chance };
        self
    }

    /// Makes the run. A panic in one of its events becomes its failure.
    ///
    /// # Errors
    /// Fails if a plan names nodes or clients that the scenario does not have.
    pub fn try_execute(self) -> Result<RunReport, ConfigError> {
        // With a `[swarm]`, each seed draws its own faults and settings, which the user's overrides may conflict with.
        let resolved = match self.source {
            Source::Seed => swarm::resolve(self.scenario, self.seed),
            Source::ResolvedSeed | Source::Plan { .. } => Ok(Cow::Borrowed(self.scenario)),
        };
        let scenario = match resolved {
            Ok(scenario) => scenario,
            Err(error) => {
                let failure = Failure::new(FailureKind::Inconclusive, "swarm", "override", error.to_string());
                return Ok(report_without_events(self.scenario, self.seed, failure));
            }
        };

        let mut draw = Parameters::new(&scenario, self.seed);
        if let Source::Plan { run_plan, .. } = self.source {
            // The original seed chose the nodes whose disks may lose data, and the plan has kept that choice.
            draw.damageable = run_plan.damageable;
        }
        let mut inputs = RunInputs::new(&scenario, &draw, self.seed, self.options);
        inputs.deviations = self.deviations;
        if let Source::Plan { run_plan, chance } = self.source {
            inputs.run_plan = Some(run_plan);
            inputs.chance = chance.clone();
        } else if self.options.run_plan {
            // The caller wants this run's plan, which includes the decisions that it draws.
            inputs.chance = DecisionSource::Recorded;
        }

        let runner = registry::runner(&scenario);
        let watched = inputs.show_to_watchdog();
        // Nodes that are ordinary programs have statics, and a sandbox keeps those apart from earlier runs.
        let mut report = match registry::find_sandbox(&scenario) {
            Some(sandbox) => sandbox::execute_in(sandbox, &watched, runner, &inputs, self.steering)?,
            None => runner.execute(&inputs, self.steering)?,
        };
        if let Cow::Owned(drawn_by_swarm) = scenario {
            report.resolved = Some(Box::new(drawn_by_swarm));
        }
        Ok(report)
    }

    /// Makes the run of a seed, which unlike a plan always fits its scenario.
    ///
    /// # Panics
    /// Panics where [`try_execute`](Self::try_execute) fails.
    pub fn execute(self) -> RunReport {
        self.try_execute()
            .expect("the scenario format admits only settings that make a world")
    }

    /// Like [`execute`](Self::execute), but a panic before the first event or after the last is a failure too.
    pub fn execute_guarded(self) -> RunReport {
        let Self { scenario, seed, .. } = self;
        panics::caught(|| self.execute()).unwrap_or_else(|failure| report_without_events(scenario, seed, *failure))
    }

    /// Like [`execute_guarded`](Self::execute_guarded), and also returns the scripted events that did not happen once
    /// and at their time.
    pub fn execute_with_deviations(self) -> (RunReport, Vec<Deviation>) {
        let deviations = Cell::default();
        let request = RunRequest {
            deviations: Some(&deviations),
            ..self
        };
        (request.execute_guarded(), deviations.take())
    }

    /// Makes one run for each of `futures`, which it takes after the request's own branches. The scenario must be
    /// resolved, and the futures must all begin at one moment.
    pub fn execute_futures(&self, futures: &[Branch]) -> Vec<RunReport> {
        let mut of_copies = self.run_on_copies(futures).unwrap_or_default().into_iter();
        let mut reports = Vec::new();
        for future in futures {
            match of_copies.next() {
                Some(report) if report.failure.is_none() => reports.push(report),
                // A copy checks the history only at its end, so it may fail later than a full run, or differently.
                // Such a future is run from the start, as is one that has no copy.
                _ => {
                    let branches = [self.steering.branches, std::slice::from_ref(future)].concat();
                    let request = RunRequest::new(self.scenario, self.seed, self.options);
                    reports.push(request.with_branches(&branches).execute_guarded());
                }
            }
        }
        reports
    }

    /// Runs what `futures` have in common only once. Returns `None` if that is not possible, or if anything panics.
    fn run_on_copies(&self, futures: &[Branch]) -> Option<Vec<RunReport>> {
        // Such nodes cannot be copied, and must not even boot outside their sandbox.
        if registry::find_sandbox(self.scenario).is_some() {
            return None;
        }
        let draw = Parameters::new(self.scenario, self.seed);
        let inputs = RunInputs::new(self.scenario, &draw, self.seed, self.options);
        let _watched = inputs.show_to_watchdog();
        let trunk = self.steering.branches;
        panics::caught(|| registry::runner(self.scenario).run_on_copies(&inputs, trunk, futures)).ok()?
    }
}

impl fmt::Debug for RunRequest<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "RunRequest({}, seed {})", self.scenario.name, self.seed)
    }
}

fn report_without_events(scenario: &Scenario, seed: u64, failure: Failure) -> RunReport {
    RunReport::without_events(seed, Parameters::new(scenario, seed), failure)
}
