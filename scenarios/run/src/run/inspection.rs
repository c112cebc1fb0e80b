//! What the command line asks of a system that can run a command or a debugger inside a replay. This is no stable
//! interface.

use super::RunReport;
use simulator::Time;
use std::ffi::OsString;
use std::path::PathBuf;
use std::sync::Arc;

/// A moment of a run, as the user has named it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Moment {
    /// Just before the step that has this event.
    Event(u64),
    /// After all events up to this time.
    Time(Time),
    /// Just before the failure, or at the end of a run that has none.
    Failure,
}

/// The run to look into.
pub trait Replay: Send + Sync {
    /// Makes the run once more.
    fn run(&self) -> RunReport;

    /// Returns a line that says how a whole run has ended, and whether it was the recorded one.
    fn summarize(&self, report: &RunReport) -> String;
}

/// Where to look.
#[derive(Clone)]
pub struct Visit {
    /// The run.
    pub replay: Arc<dyn Replay>,
    /// The moment in it.
    pub moment: Moment,
    /// The name of a machine, or of a process on it.
    pub node: Option<String>,
    /// Tells the user something beside the result.
    pub notify: Arc<dyn Fn(&str) + Send + Sync>,
}

/// Who speaks GDB's remote protocol to a replay.
#[derive(Clone, Debug)]
pub enum Frontend {
    /// GDB is started.
    Gdb {
        /// Its further arguments.
        arguments: Vec<OsString>,
        /// Is told whether GDB has the terminal, so that Ctrl-C is meant for that.
        hand_over_terminal: fn(bool),
    },
    /// Whoever connects to a new Unix socket at this path.
    Socket(PathBuf),
}

/// Looks into replays. Each method returns an exit code, or else what is wrong with a remedy.
pub trait Inspect: Sync {
    /// Runs a command line with this process's standard input, output and error.
    ///
    /// # Errors
    /// Fails if the run has no such moment or machine, or if the command cannot be simulated.
    fn exec(&self, visit: &Visit, command: &str) -> Result<u8, String>;

    /// Serves a debugger, which sees the process with this name or ID.
    ///
    /// # Errors
    /// Fails if the run has no such moment or process, or if the debugger cannot be started.
    fn debug(&self, visit: &Visit, process: Option<&str>, frontend: &Frontend) -> Result<u8, String>;
}
