//! Runs of a system whose nodes are ordinary programs, with statics and thread-locals. This is no stable interface.

use super::inspection::Inspect;
use super::runner::Runner;
use super::{Deviation, RunInputs, RunReport, Steering};
use crate::panics;
use crate::watchdog::WatchedRun;
use simulator::ConfigError;
use squall_scenario::parameters::Parameters;
use std::cell::Cell;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

/// Makes each run of a system in a place where no earlier run has left anything.
pub trait Sandbox: Sync {
    /// Calls `job.run` with `steering`, or with one that passes everything on to it.
    fn execute(&self, job: &Job<'_>, steering: Steering<'_>) -> JobResult;

    /// Called when the command line starts. No other code then expects to share memory with a run.
    fn take_process(&self);

    /// Makes the runs from now on in this process, to which a debugger is attached.
    fn stay_in_process(&self);

    /// Returns the function that writes the state of all nodes to a folder, if there is one. Call that on the thread
    /// of a run, while the run lasts.
    fn find_dumper(&self) -> Option<fn(&Path)> {
        None
    }

    /// Returns what runs commands and debuggers inside its runs, if anything can.
    fn find_inspector(&self) -> Option<&'static dyn Inspect> {
        None
    }

    /// Returns whether a run may start from a copy of a cluster that an earlier run has booted.
    fn keeps_boots(&self) -> bool {
        false
    }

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
    pub watched: &'a WatchedRun,
    /// Whether it may start from a copy, and whether it has: see [`Sandbox::keeps_boots`].
    pub may_copy: bool,
    /// The sandbox sets it.
    pub has_copied: Cell<bool>,
    /// Makes the run.
    pub run: Arc<MakeRun>,
}

/// Makes a run on the calling thread, and does not panic. It borrows nothing, because a forked process does not keep
/// the stacks of other threads.
pub type MakeRun = dyn Fn(Steering<'_>) -> JobResult + Send + Sync;

/// A run's report, and the scripted events that did not happen as written.
pub type JobResult = Result<(RunReport, Vec<Deviation>), ConfigError>;

/// Set once a copy has turned out to differ from its original.
static ARE_COPIES_WRONG: AtomicBool = AtomicBool::new(false);

thread_local! {
    static IS_FROM_NOTHING: Cell<bool> = const { Cell::new(false) };
    static HAS_COPIED: Cell<bool> = const { Cell::new(false) };
}

/// Calls `run`, whose runs each boot a cluster of their own.
pub fn from_nothing<T>(run: impl FnOnce() -> T) -> T {
    let outer = IS_FROM_NOTHING.replace(true);
    let result = run();
    IS_FROM_NOTHING.set(outer);
    result
}

/// Returns whether the calling thread's last run has started from a copy.
pub fn has_copied() -> bool {
    HAS_COPIED.get()
}

/// Has all further runs of this process start [from nothing](from_nothing).
pub fn distrust_copies() {
    ARE_COPIES_WRONG.store(true, Relaxed);
}

/// Has `sandbox` call `runner`, which it may do on another thread or in another process.
pub(super) fn execute_in(
    sandbox: &dyn Sandbox,
    watched: &WatchedRun,
    runner: &'static dyn Runner,
    inputs: &RunInputs<'_>,
    steering: Steering<'_>,
) -> Result<RunReport, ConfigError> {
    // The caller's cell for deviations cannot leave its thread. So the job copies all other inputs, collects the
    // deviations in a cell of its own, and returns them with the report.
    let RunInputs {
        scenario,
        draw,
        seed,
        options,
        run_plan,
        ref chance,
        deviations: callers_cell,
        future,
    } = *inputs;
    let scenario = scenario.clone();
    let draw = *draw;
    let chance = chance.clone();
    let run_plan = run_plan.cloned();
    let wants_deviations = callers_cell.is_some();
    let run = move |steering: Steering<'_>| -> JobResult {
        let deviations = Cell::default();
        let inputs = RunInputs {
            scenario: &scenario,
            draw: &draw,
            seed,
            options,
            run_plan: run_plan.as_ref(),
            chance: chance.clone(),
            deviations: wants_deviations.then_some(&deviations),
            future,
        };
        let report = match panics::caught(|| runner.execute(&inputs, steering)) {
            Ok(report) => report?,
            Err(failure) => RunReport::without_events(seed, draw, *failure),
        };
        Ok((report, deviations.take()))
    };
    let job = Job {
        seed,
        draw,
        watched,
        may_copy: !IS_FROM_NOTHING.get() && !ARE_COPIES_WRONG.load(Relaxed),
        has_copied: Cell::new(false),
        run: Arc::new(run),
    };
    let (report, deviations) = sandbox.execute(&job, steering)?;
    HAS_COPIED.set(job.has_copied.get());
    if let Some(cell) = callers_cell {
        cell.set(deviations);
    }
    Ok(report)
}
