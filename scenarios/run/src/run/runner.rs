//! The run code that is compiled for one system, behind a trait that hides the system's type.
//!
//! The layers above a run (sweeps, shrinking, capsules, the command line) are not generic over the system. Starting a
//! run takes one dynamic call, and everything inside it is monomorphized.

use super::branch::{self, Branch};
use super::fork::{Forked, PausedRun};
use super::handlers::{self, Handler};
use super::prepare::prepare;
use super::steady::gaps::{self, Gap};
use super::{RunInputs, RunReport, Steering};
use crate::panics;
use crate::system::System;
use crate::system::hooks::{HostHooks, Origin};
use crate::system::own_workload::OwnWorkload;
use simulator::ConfigError;
use squall_scenario::scenario::Scenario;
use std::sync::Arc;

/// Runs a system.
pub(super) trait Runner: Send + Sync {
    /// Makes one run on the calling thread.
    fn execute(&self, inputs: &RunInputs<'_>, steering: Steering<'_>) -> Result<RunReport, ConfigError>;

    /// See [`branch::run_on_copies`].
    fn run_on_copies(&self, inputs: &RunInputs<'_>, trunk: &[Branch], futures: &[Branch]) -> Option<Vec<RunReport>>;

    /// Creates a run paused before its first event.
    fn begin<'a>(&self, inputs: &RunInputs<'a>) -> Result<Box<dyn Forked<'a> + 'a>, ConfigError>;

    /// Returns where the code of the nodes' event handlers is, for a debugger.
    fn list_handlers(&self) -> Vec<Handler>;

    /// Returns what keeps `expect.steady` from checking the system's promises in this scenario.
    fn list_gaps(&self, scenario: &Scenario, seed: u64) -> Vec<Gap>;

    // The rest are those of the system's `HostHooks` that are called outside a run.

    fn bind(&self, scenario: &mut Scenario, origin: Origin) -> Result<Option<String>, String>;

    fn runs_by_default(&self, scenario: &Scenario) -> bool;

    fn own_workload(&self, scenario: &Scenario) -> Option<Arc<dyn OwnWorkload>>;

    fn nondeterminism_causes(&self) -> Option<&'static str>;
}

pub(super) struct SystemRunner<S: System>(pub &'static S);

impl<S: System> Runner for SystemRunner<S> {
    fn execute(&self, inputs: &RunInputs<'_>, steering: Steering<'_>) -> Result<RunReport, ConfigError> {
        let mut run = prepare(self.0, inputs, steering.sink)?;
        run.probe = steering.probe;
        // A panic ends the run like a violation, so that the report keeps all that happened before it.
        let ended = panics::caught(|| run.drive(steering.branches)).flatten();
        Ok(run.conclude(inputs, ended))
    }

    fn run_on_copies(&self, inputs: &RunInputs<'_>, trunk: &[Branch], futures: &[Branch]) -> Option<Vec<RunReport>> {
        branch::run_on_copies(self.0, inputs, trunk, futures)
    }

    fn begin<'a>(&self, inputs: &RunInputs<'a>) -> Result<Box<dyn Forked<'a> + 'a>, ConfigError> {
        let _watched = inputs.show_to_watchdog();
        let run = prepare(self.0, inputs, None)?;
        Ok(Box::new(PausedRun { run }))
    }

    fn list_handlers(&self) -> Vec<Handler> {
        handlers::locate::<S::Process>()
    }

    fn list_gaps(&self, scenario: &Scenario, seed: u64) -> Vec<Gap> {
        gaps::list_gaps(self.0, scenario, seed)
    }

    fn bind(&self, scenario: &mut Scenario, origin: Origin) -> Result<Option<String>, String> {
        self.0.host_hooks().bind(scenario, origin)
    }

    fn runs_by_default(&self, scenario: &Scenario) -> bool {
        self.0.host_hooks().runs_by_default(scenario)
    }

    fn own_workload(&self, scenario: &Scenario) -> Option<Arc<dyn OwnWorkload>> {
        self.0.host_hooks().own_workload(scenario)
    }

    fn nondeterminism_causes(&self) -> Option<&'static str> {
        self.0.host_hooks().nondeterminism_causes()
    }
}
