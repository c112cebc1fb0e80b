//! The traits that hide a system's type from the code that starts its runs.
//!
//! The layers above a run (sweeps, shrinking, capsules, the command line) are not generic over the system. Starting a
//! run takes one dynamic call, and everything inside it is monomorphized.

use super::branch::Branch;
use super::handlers::Handler;
use super::steady::gaps::Gap;
use super::{Checked, RunInputs, RunReport, Steering};
use crate::system::hooks::Origin;
use crate::system::own_workload::OwnWorkload;
use crate::verdict::Failure;
use simulator::{ConfigError, Time};
use squall_scenario::scenario::Scenario;
use std::sync::Arc;

/// Runs a system.
pub(super) trait Runner: Send + Sync {
    /// Makes one run on the calling thread.
    fn execute(&self, inputs: &RunInputs<'_>, steering: Steering<'_>) -> Result<RunReport, ConfigError>;

    /// Takes the shared branches of `trunk` once, and then each of `futures` on its own copy of that run. The futures
    /// must all begin at one moment. Returns `None` if the shared part fails or the nodes cannot be copied.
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

/// A paused run with its system type erased.
pub(super) trait Forked<'a> {
    /// Reports the initial boots to the checkers. Returns whether the run can be copied.
    fn begin(&mut self) -> Result<bool, Box<Failure>>;
    /// See `Fork::copied`.
    fn copied(&self) -> Box<dyn Forked<'a> + 'a>;
    /// See `Fork::advance`.
    fn advance(&mut self, to: Time) -> Checked;
    /// See `Fork::future`.
    fn future(&self, number: u64, until: Time, judge: bool) -> Option<Box<Failure>>;
}
