//! Hooks for a system whose nodes are ordinary programs, with statics and thread-locals. This is no stable interface.

use crate::parameters::Parameters;
use crate::run::{Deviation, RunReport, Steering};
use crate::verdict::Failure;
use crate::watchdog::Shift;
use simulator::{ConfigError, FaultAction, Time};

/// Makes each run of a system in a place where no earlier run has left anything.
pub trait Sandbox: Sync {
    /// Calls `job.run` with `steering`, or with one that passes everything on to it.
    fn execute(&self, job: &Job<'_>, steering: Steering<'_>) -> JobResult;

    /// Called when the command line starts. No other code then expects to share memory with a run.
    fn take_process(&self);

    /// Makes the runs from now on in this process, to which a debugger is attached.
    fn stay_in_process(&self);

    /// Calls `test`, which is all that a `#[test]` does, where the other tests have left nothing either.
    fn run_test(&self, test: &dyn Fn() -> Result<(), String>) -> Result<(), String>;
}

/// A run for a [`Sandbox`] to make.
#[non_exhaustive]
pub struct Job<'a> {
    /// The run's seed.
    pub seed: u64,
    /// What the seed has drawn.
    pub draw: Parameters,
    /// Shows the run to the watchdog.
    pub shift: &'a Shift,
    /// Makes the run on the calling thread. It does not panic.
    pub run: &'a (dyn Fn(Steering<'_>) -> JobResult + Sync),
}

/// A run's report, and the scripted events that did not happen as written.
pub type JobResult = Result<(RunReport, Vec<Deviation>), ConfigError>;

/// A test whose own code asks for faults, and decides when its run is over. Such a run has no phase of recovery.
pub trait TestScript {
    /// Returns the next fault that the test has asked for.
    fn take_fault(&self) -> Option<FaultAction>;

    /// Returns the verdict, once there is one.
    fn find_verdict(&self) -> Option<Result<(), Box<Failure>>>;

    /// Returns when the test must be over.
    fn deadline(&self) -> Time;

    /// Returns the failure of a test that is not over by then.
    fn time_out(&self) -> Failure;
}
