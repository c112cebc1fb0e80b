//! Makes a command's single run under watch, and reports on it if it is stuck or cut off.

use crate::error::CliError;
use crate::shared::publish::{Reports, publish};
use crate::terminal::options::Global;
use crate::terminal::output::{self, layout};
use crate::terminal::progress;
use crate::terminal::signals::{self, interruption};
use squall_base::program;
use squall_report::cut::CutRunResult;
use squall_run::verdict::{Failure, FailureKind};
use squall_run::watchdog::{self, Cut, PoolOptions};
use std::sync::mpsc::channel;
use std::time::Duration;

/// How long a run that is cut off gets to end.
const WIND_UP: Duration = Duration::from_millis(300);

/// A single run, as its reports name it.
pub(crate) struct WatchedRun<'a> {
    /// The command, such as `squall run`.
    pub(crate) command: &'static str,
    pub(crate) scenario: String,
    pub(crate) seed: String,
    /// The command line that makes the run again.
    pub(crate) replay: String,
    /// The wall time after which it is cut off.
    pub(crate) time: Option<Duration>,
    pub(crate) reports: &'a Reports,
}

impl WatchedRun<'_> {
    /// Does `work`, which makes the run, on another thread.
    ///
    /// # Errors
    /// Fails if the run is stuck, or is cut off by a signal or the time limit.
    pub(crate) fn watch<T: Send + 'static>(
        &self,
        global: &Global,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, Cut> {
        let interrupted = interruption();
        let pool_options = PoolOptions {
            time: self.time,
            ..PoolOptions::new(&interrupted)
        };
        let mut next_line = progress::HEARTBEAT;
        // Nothing is ever sent. The channel closes when the work is over.
        let (working, worked) = channel::<()>();
        let work = move || {
            let _working = working;
            work()
        };
        let result = watchdog::watch(pool_options, work, |run| {
            if run.lasted >= next_line && progress::is_shown(global) {
                next_line = run.lasted + progress::HEARTBEAT;
                output::notice(global, &format_args!("{} s: {}", run.lasted.as_secs(), run.position));
            }
        });
        // The run ends at its next event. One in a process of its own then hands over what its nodes have printed.
        if matches!(result, Err(Cut::Stopped(_))) {
            _ = worked.recv_timeout(WIND_UP);
        }
        result
    }

    /// Prints and writes the reports of a run without an end, and returns the error that ends the command.
    pub(crate) fn report(&self, global: &Global, cut: &Cut) -> CliError {
        let signal = signals::ended_early().filter(|_| matches!(cut, Cut::Stopped(_)));
        let (command, scenario) = (program::named(self.command), &self.scenario);
        let result = CutRunResult::new(scenario, &self.seed, &self.replay, to_failure(cut), signal);
        let drafts = self.reports.drafts(global);
        publish(global, drafts, &result, &result.suite(command), || {
            result.text(layout())
        });
        CliError::Reported(result.exit_code)
    }
}

/// Returns why a run has no end.
pub(crate) fn to_failure(cut: &Cut) -> Failure {
    match cut {
        Cut::Stuck(failure) => Failure::clone(failure),
        Cut::Stopped(position) => {
            let by = signals::name().unwrap_or("--time");
            let message = format!("{by} stopped the run {position}");
            position.locate(Failure::new(FailureKind::Inconclusive, "run", "unfinished", message))
        }
    }
}
