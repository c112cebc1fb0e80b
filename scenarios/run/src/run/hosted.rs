//! The runs of a system that has a [`Sandbox`] or a [`TestScript`].

use super::{Checked, Run, RunInputs, RunOptions, RunReport, Steering, execute};
use crate::panics;
use crate::system::System;
use crate::system::hosting::{Job, JobResult, Sandbox, TestScript};
use crate::verdict::Failure;
use crate::watchdog::Shift;
use simulator::ConfigError;
use std::cell::Cell;

/// Like [`execute`], in a sandbox.
pub(super) fn execute_in<S: System>(
    sandbox: &dyn Sandbox,
    shift: &Shift,
    system: &'static S,
    given: &RunInputs<'_>,
    options: RunOptions,
    steering: Steering<'_>,
) -> Result<RunReport, ConfigError> {
    let RunInputs {
        scenario,
        draw,
        seed,
        run_plan,
        ref chance,
        ..
    } = *given;
    let wants_deviations = given.deviations.is_some();
    let run = |steering: Steering<'_>| -> JobResult {
        // The caller's cell belongs to its thread.
        let deviations = Cell::default();
        let inputs = RunInputs {
            scenario,
            draw,
            seed,
            run_plan,
            chance: chance.clone(),
            deviations: wants_deviations.then_some(&deviations),
        };
        let report = match panics::caught(|| execute(system, &inputs, options, steering)) {
            Ok(report) => report?,
            Err(failure) => RunReport::without_events(seed, *draw, *failure),
        };
        Ok((report, deviations.take()))
    };
    let job = Job {
        seed,
        draw: *draw,
        shift,
        run: &run,
    };
    let (report, deviations) = sandbox.execute(&job, steering)?;
    if let Some(wanted) = given.deviations {
        wanted.set(deviations);
    }
    Ok(report)
}

impl<S: System> Run<'_, S> {
    /// Runs until a test has its verdict. The scenario's own faults end as in any other run.
    pub(super) fn follow_script(&mut self, script: &dyn TestScript) -> Checked {
        let mut until = self.faults_end.min(script.deadline());
        loop {
            if let Some(verdict) = script.find_verdict() {
                return verdict;
            }
            let step = match script.take_fault() {
                Some(fault) => Some(self.world.apply_unrecorded(fault)),
                None => self.world.step_until(until),
            };
            if let Some(step) = step {
                self.stepped(&step)?;
            } else if let Some(halt) = self.world.halted() {
                return Err(Box::new(Failure::halted(&halt)));
            } else if until < script.deadline() {
                self.world.heal();
                until = script.deadline();
            } else {
                return Err(Box::new(script.time_out()));
            }
        }
    }
}
