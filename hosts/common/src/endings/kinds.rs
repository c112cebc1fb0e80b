//! How the processes of a kernel can end: the crash of any process, and the end of a job.

use crate::panics::{Origin, Panic, Report, SanitizerReport, is_abort_of_runtime};
use squall_linux::{Connection, End, Gap, JobId};

/// The signals with which a program stops itself on purpose.
const STOP_SIGNALS: [i32; 5] = [libc::SIGABRT, libc::SIGINT, libc::SIGKILL, libc::SIGQUIT, libc::SIGTERM];

/// Something that has gone wrong in a process, which may have survived it.
#[derive(Clone, Debug)]
pub struct Crash {
    /// The job of the process, if it has one.
    pub job: Option<JobId>,
    /// The name of the process's executable, unless it is the first process of its job or its node.
    pub child: Option<String>,
    /// What has happened.
    pub cause: Cause,
    /// The last lines that the process has printed.
    pub output_tail: String,
    /// The call that has just failed for lack of support, if that may be why.
    pub gap: Option<Gap>,
    /// How the kernel has seen the process fare as a client.
    pub connection: Connection,
    /// The program or library that the kernel has seen the process need and not find.
    pub missing_code: Option<String>,
}

impl Crash {
    /// Returns whether a script has ended for an error of the network.
    pub fn is_failed_connection(&self) -> bool {
        let Cause::Panic(panic) = &self.cause else {
            return false;
        };
        match panic.origin {
            Origin::FailedConnection => true,
            Origin::FailedRequest => self.connection != Connection::Untried,
            Origin::Library => self.connection == Connection::JustFailed,
            _ => false,
        }
    }

    /// Returns the message of its exception, if it has been raised because a program or a module is not installed.
    pub fn find_missing_tool(&self) -> Option<&str> {
        let Cause::Panic(panic) = &self.cause else {
            return None;
        };
        let is_missing = match panic.origin {
            Origin::MissingModule => true,
            Origin::Program | Origin::Library => self
                .missing_code
                .as_ref()
                .is_some_and(|it| is_about(&panic.message, it)),
            _ => false,
        };
        is_missing.then_some(&panic.message)
    }
}

/// Returns whether a report can be about the missing file `name`. If not, the program has failed for something else.
pub(crate) fn is_about(report: &str, name: &str) -> bool {
    // A program with a path may have been on the simulated disk, and lost in a crash.
    let mut words = report.split(|it: char| it.is_whitespace() || ":,'\"`‘’\\()[]".contains(it));
    words.any(|word| word == name)
}

/// What has gone wrong in a process.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Cause {
    /// It has printed a panic or an uncaught exception.
    Panic(Panic),
    /// It has printed the report of a sanitizer.
    Sanitizer(SanitizerReport),
    /// A signal has ended it, or has started a handler in which it has ended.
    Signal(FatalSignal),
    /// It is a child, and has got `SIGPIPE` from a socket.
    BrokenConnection,
    /// Its parent has ended it with this signal, which otherwise means a crash.
    EndedByParent(i32),
}

/// A signal that nobody has sent to end a process.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FatalSignal {
    /// The signal's number.
    pub number: i32,
    /// If an instruction has caused the signal: its function, or the name of its file if that has no symbols.
    pub function: Option<String>,
    /// The line in which the program has said what was wrong, if there is one.
    pub explanation: Option<String>,
}

impl Cause {
    /// Returns whether the program has chosen to stop, by an abort or a panic of its own.
    pub fn is_deliberate(&self) -> bool {
        match self {
            Self::Panic(panic) => panic.origin != Origin::Runtime,
            Self::Sanitizer(_) => false,
            Self::Signal(signal) => {
                STOP_SIGNALS.contains(&signal.number) && !signal.explanation.as_deref().is_some_and(is_abort_of_runtime)
            }
            Self::BrokenConnection | Self::EndedByParent(_) => true,
        }
    }
}

impl From<Report> for Cause {
    fn from(report: Report) -> Self {
        match report {
            Report::Panic(panic) => Self::Panic(panic),
            Report::Sanitizer(report) => Self::Sanitizer(report),
        }
    }
}

/// How a job has ended, or the first process of a node that has no jobs.
#[derive(Debug)]
pub struct JobEnd {
    /// The exit or the signal of its first process, or what that has returned.
    pub end: End,
    /// The last lines that it has printed.
    pub output_tail: String,
    /// All of its output that was kept, which is at least the last 128 KiB.
    pub output: String,
    /// The line among those that says why it has stopped, if one seems to.
    pub explanation: Option<String>,
    /// The exception of Python with which they end. Unless that is a [crash](Crash) too, it was caught.
    pub logged: Option<Panic>,
    /// The call that has just failed for lack of support, if one has.
    pub gap: Option<Gap>,
    /// The last of those lines, if the job has ended because a program or a module is not installed.
    pub missing_tool: Option<String>,
    /// The names of its other processes, which have ended with it.
    pub left_running: Vec<String>,
}
