//! Pauses a run and explores different futures from that point.
//!
//! Each future clones the world and the checkers, reseeds the randomness (`World::reseed`) and keeps the fault plan.
//! The fraction of futures that fail shows how far the failure was already determined at that point.
//!
//! Real servers can be copied only as they are before a run's first event. So each of their futures repeats the run
//! from there, and then goes its own way.

use super::judgement::Judgement;
use super::registry::{find_sandbox, runner};
use super::runner::Forked;
use super::sandbox::{self, Sandbox};
use super::{Checked, LINEARIZABLE, Run, RunInputs, RunOptions, Steering, is_listed};
use crate::panics;
use crate::run_plan::RunPlan;
use crate::system::{PlantedBug, Runnable};
use crate::verdict::{Failure, FailureKind};
use crate::watchdog::WatchedRun;
use simulator::{DecisionSource, Time};
use squall_scenario::parameters::Parameters;
use squall_scenario::scenario::Scenario;
use std::sync::Arc;

/// A paused run that can be continued in different ways.
pub struct Fork<'a> {
    run: Box<dyn Forked<'a> + 'a>,
}

/// A paused run of system `S`.
pub(super) struct PausedRun<'a, S: Runnable> {
    pub run: Run<'a, S>,
}

/// A run that stands for its state at the time `at`, and is made again for each future.
struct RepeatedRun<'a> {
    sandbox: &'static dyn Sandbox,
    inputs: RunInputs<'a>,
    at: Time,
}

impl<'a> Fork<'a> {
    /// Creates a run paused before its first event. `scenario` must already be resolved for `seed` by
    /// [`swarm::resolve`](squall_scenario::swarm::resolve), and `draw` must be what the seed draws from it.
    ///
    /// # Errors
    /// Returns the failure if the run fails before its first event, or an inconclusive failure if the system's nodes
    /// cannot be copied.
    pub fn new(
        scenario: &'a Scenario,
        draw: &'a Parameters,
        seed: u64,
        bug: Option<&'static PlantedBug>,
    ) -> Result<Self, Box<Failure>> {
        let options = RunOptions {
            bug,
            ..RunOptions::default()
        };
        let inputs = RunInputs::new(scenario, draw, seed, options);
        if let Some(repeated) = Self::repeat(&inputs) {
            return Ok(repeated);
        }
        let run = runner(scenario).begin(&inputs);
        Self::start(
            run.expect("the scenario format admits only settings that make a world"),
            scenario,
        )
    }

    /// Creates a run that replays the faults, operations and random decisions in `run_plan`, paused before its first
    /// event. `draw` holds the scenario's parameters, with the damageable nodes taken from the plan.
    ///
    /// # Errors
    /// Fails like [`new`](Self::new), and also if the plan does not match the scenario.
    pub fn with_run_plan(
        (scenario, run_plan): (&'a Scenario, &'a RunPlan),
        draw: &'a Parameters,
        bug: Option<&'static PlantedBug>,
    ) -> Result<Self, Box<Failure>> {
        let options = RunOptions {
            bug,
            ..RunOptions::default()
        };
        let inputs = RunInputs {
            run_plan: Some(run_plan),
            chance: DecisionSource::Given(Arc::clone(&run_plan.decisions)),
            // The plan takes the place of the seed, so any will do.
            ..RunInputs::new(scenario, draw, 0, options)
        };
        if let Some(repeated) = Self::repeat(&inputs) {
            return Ok(repeated);
        }
        let run = runner(scenario)
            .begin(&inputs)
            .map_err(|error| Failure::new(FailureKind::Inconclusive, "capsule", "misfit", error.to_string()))?;
        Self::start(run, scenario)
    }

    fn repeat(inputs: &RunInputs<'a>) -> Option<Self> {
        let run = RepeatedRun {
            sandbox: find_sandbox(inputs.scenario).filter(|sandbox| sandbox.keeps_boots())?,
            inputs: inputs.clone(),
            at: Time::ZERO,
        };
        Some(Self { run: Box::new(run) })
    }

    /// Checks the first boots of `run`, and that it can be copied at all.
    fn start(mut run: Box<dyn Forked<'a> + 'a>, scenario: &Scenario) -> Result<Self, Box<Failure>> {
        if !run.begin()? {
            let message = format!(
                "the nodes of the system `{}` cannot be copied, so its runs cannot be forked: implement `System::copy`",
                scenario.known.system
            );
            let kind = FailureKind::Inconclusive;
            return Err(Box::new(Failure::new(kind, "fork", "not-copied", message)));
        }
        Ok(Self { run })
    }

    /// Returns a copy paused at the same point.
    pub fn copied(&self) -> Self {
        Self { run: self.run.copied() }
    }

    /// Advances to true time `to`, exactly as the original run did.
    ///
    /// # Errors
    /// Returns the run's failure if it occurs before then.
    pub fn advance(&mut self, to: Time) -> Result<(), Box<Failure>> {
        self.run.advance(to)
    }

    /// Runs one future up to true time `until` and returns its failure, if any. The same `number` gives the same
    /// future. Checking the client history is slow, so it is done only if `judge` is set.
    pub fn future(&self, number: u64, until: Time, judge: bool) -> Option<Box<Failure>> {
        self.run.future(number, until, judge)
    }
}

impl<'a, S: Runnable> Forked<'a> for PausedRun<'a, S> {
    fn begin(&mut self) -> Result<bool, Box<Failure>> {
        self.run.observe_all()?;
        Ok(self.run.copied().is_some())
    }

    fn copied(&self) -> Box<dyn Forked<'a> + 'a> {
        let run = self.run.copied().expect("it could be copied when it began");
        Box::new(Self { run })
    }

    fn advance(&mut self, to: Time) -> Checked {
        self.run.pause_at = Some(to);
        panics::caught(|| self.run.resume()).flatten()
    }

    fn future(&self, number: u64, until: Time, judge: bool) -> Option<Box<Failure>> {
        let mut run = self.run.copied().expect("it could be copied when it began");
        run.world.reseed(number);
        run.pause_at = Some(until);
        let ended: Checked = panics::caught(|| run.resume()).flatten();
        let scenario = run.scenario;
        let failure = ended.err().filter(|failure| is_listed(scenario, &failure.property));
        if failure.is_some() || !judge || !is_listed(scenario, LINEARIZABLE) {
            return failure;
        }
        let failure = Judgement::of(scenario.workload.model, &run.collect_history()).failure();
        failure.map(Box::new)
    }
}

impl<'a> Forked<'a> for RepeatedRun<'a> {
    fn begin(&mut self) -> Result<bool, Box<Failure>> {
        Ok(true)
    }

    fn copied(&self) -> Box<dyn Forked<'a> + 'a> {
        Box::new(Self {
            inputs: self.inputs.clone(),
            ..*self
        })
    }

    fn advance(&mut self, to: Time) -> Checked {
        self.at = to;
        Ok(())
    }

    /// It runs to its end, since only then is the history of a system's own workload judged.
    fn future(&self, number: u64, until: Time, _: bool) -> Option<Box<Failure>> {
        let inputs = RunInputs {
            future: Some((self.at, number)),
            ..self.inputs.clone()
        };
        let watched = WatchedRun::begin(&inputs.scenario.name, None);
        let runner = runner(inputs.scenario);
        let report = sandbox::execute_in(self.sandbox, &watched, runner, &inputs, Steering::default()).ok()?;
        let is_in_time = |failure: &Failure| failure.time.is_none_or(|time| time <= until.0);
        report.failure.filter(is_in_time).map(Box::new)
    }
}

impl<S: Runnable> Run<'_, S> {
    /// Makes the whole run, with the decisions of the future `number` after the time `from`.
    #[cold]
    pub(super) fn follow_future(&mut self, from: Time, number: u64) -> Checked {
        self.observe_all()?;
        self.pause_at = Some(from);
        self.resume()?;
        self.world.reseed(number);
        self.pause_at = None;
        self.resume()
    }
}
