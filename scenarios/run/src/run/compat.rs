//! The released functions that start a run or register a system. Their signatures are frozen.
//!
//! Each only fills in a `RunRequest` or calls the registry. A new way to run belongs there, not in another function.

use super::request::{RunRequest, Source};
use super::{Branch, Deviation, RunOptions, RunReport, Steering};
use crate::run_plan::RunPlan;
use simulator::{ConfigError, DecisionSource, TraceSink};
use squall_scenario::scenario::Scenario;
use std::cell::Cell;

/// Runs one seed of a scenario. The same scenario, seed and options produce the same report on any machine.
///
/// A panic in the code under test becomes the run's failure, and everything recorded before it is kept. Properties
/// omitted from `[expect] properties` are not checked.
pub fn run(scenario: &Scenario, seed: u64, options: RunOptions) -> RunReport {
    RunRequest::new(scenario, seed, options).execute()
}

/// Runs one seed as [`run`] does, with the branches, the trace sink and the probe of `steering`.
pub fn run_steered(scenario: &Scenario, seed: u64, options: RunOptions, steering: Steering<'_>) -> RunReport {
    let mut request = RunRequest::new(scenario, seed, options);
    request.steering = steering;
    request.execute()
}

/// Like [`run()`], but catches a panic anywhere in the run, including setup, and reports it as the failure.
pub fn guarded(scenario: &Scenario, seed: u64, options: RunOptions) -> RunReport {
    RunRequest::new(scenario, seed, options).execute_guarded()
}

/// Like [`guarded`], but streams the trace to `sink`.
pub fn guarded_with_sink(
    scenario: &Scenario,
    seed: u64,
    options: RunOptions,
    sink: Option<Box<dyn TraceSink>>,
) -> RunReport {
    let mut request = RunRequest::new(scenario, seed, options);
    request.steering.sink = sink;
    request.execute_guarded()
}

/// Like [`guarded_with_sink`], and also returns the scripted events that did not happen once and at their time.
pub fn guarded_with_deviations(
    scenario: &Scenario,
    seed: u64,
    options: RunOptions,
    sink: Option<Box<dyn TraceSink>>,
) -> (RunReport, Vec<Deviation>) {
    let deviations = Cell::default();
    let mut request = RunRequest::new(scenario, seed, options);
    request.steering.sink = sink;
    request.deviations = Some(&deviations);
    let report = request.execute_guarded();
    (report, deviations.take())
}

/// Runs a scenario with an explicit run plan instead of one drawn from the seed. Every choice in the scenario must
/// already be fixed, as by `Parameters::fix`. The seed is used only for the random decisions, and only if `chance`
/// does not supply them.
///
/// # Errors
/// Returns an error if the plan names nodes or clients that the scenario does not have.
pub fn run_with_plan(
    scenario: &Scenario,
    seed: u64,
    run_plan: &RunPlan,
    chance: &DecisionSource,
    (options, sink): (RunOptions, Option<Box<dyn TraceSink>>),
) -> Result<RunReport, ConfigError> {
    let mut request = RunRequest::new(scenario, seed, options);
    request.source = Source::Plan { run_plan, chance };
    request.steering.sink = sink;
    request.try_execute()
}

/// Runs `seed` of a resolved scenario along `trunk` and then along each of `futures`, which all begin at one moment.
/// Each report is that of [`run_steered`] with the same branches.
pub fn run_futures(
    scenario: &Scenario,
    seed: u64,
    options: RunOptions,
    (trunk, futures): (&[Branch], &[Branch]),
) -> Vec<RunReport> {
    let mut request = RunRequest::new(scenario, seed, options);
    request.steering.branches = trunk;
    request.execute_futures(futures)
}

/// Runs `seed` along `branches`, and reports a panic anywhere as the failure.
pub fn run_branched(scenario: &Scenario, seed: u64, options: RunOptions, branches: &[Branch]) -> RunReport {
    let mut request = RunRequest::new(scenario, seed, options);
    request.steering.branches = branches;
    request.execute_guarded()
}
