//! The one way from an ending to an excuse or a failure, for every user of a [`HostedKernel`].
//!
//! | what has happened | excuse | failure |
//! |---|---|---|
//! | no process could be started | none | [`HostedKernel::boot`] returns it |
//! | a refused call, a limit, an endless loop | none | [`describe_halt`] |
//! | a process has crashed | [`find_excuse`] | [`describe_crash`] |
//! | a job has ended | its owner's choice | [`JobEnd::blame_gap`], or else its owner's words for [`describe_exit`] |
//!
//! A gap of the simulation comes before any verdict on the program. An excuse needs a fact that the kernel has seen, or
//! the class of an exception. The words of a message can only take an excuse away.
//!
//! A failed assertion is never an *error of the network*. These are:
//!
//! - In Python, a class such as `ConnectionRefusedError` or `redis.exceptions.ConnectionError`, or an exception raised
//!   from one or in its handler. So a script that gives up retrying should exit, or raise `from` the last error.
//! - In Node.js, an error whose `code`, or that of its `cause`, is one such as `ECONNREFUSED`.
//! - A class such as `TimeoutError`, `HTTPError` (except for 4xx) or `psycopg2.OperationalError`, if the process has
//!   called `connect`.
//! - An installed package's own class, within 100 ms after a connection was refused, reset or closed.
//!
//! A module is *missing* at `ModuleNotFoundError`, `MODULE_NOT_FOUND`, `ClassNotFoundException` or
//! `NoClassDefFoundError`, or if `python -m` or `java` cannot find what it was to run. A program or a library is
//! missing if the kernel saw the search for it fail, and the exception or the last line names it.
//!
//! [`HostedKernel`]: crate::linux::HostedKernel
//! [`HostedKernel::boot`]: crate::linux::HostedKernel::boot

use crate::incidents::Excuse;
use crate::panics::{Origin, Panic, SanitizerReport};
use libc::{SIGABRT, SIGBUS, SIGFPE, SIGILL, SIGSEGV};
use squall_base::names::{PROCESS, SANITIZER, UNSUPPORTED};
use squall_base::{plain, signatures};
use squall_engine::internal::account::NOT_EXERCISED;
use squall_linux::{End, Gap, Limit, Loop, Remedy};
use squall_run::panics::PANIC;
use squall_run::verdict::{Failure, FailureKind};
use squall_run::watchdog;

mod kinds;

pub(crate) use kinds::is_about;
pub use kinds::{Cause, Crash, FatalSignal, JobEnd};

/// The property that a process neither exits nor dies.
pub const KEEPS_RUNNING: &str = "keeps-running";

/// Returns why a crash is no failure, if there is a reason that holds for every host.
pub fn find_excuse(crash: &Crash, follows_disk_error: bool) -> Option<Excuse> {
    match &crash.cause {
        Cause::BrokenConnection => Some(Excuse::BrokenConnection),
        Cause::Panic(panic) if panic.origin == Origin::BrokenConnection => Some(Excuse::BrokenConnection),
        Cause::Panic(panic) if panic.origin == Origin::BrokenPipe && crash.child.is_some() => {
            Some(Excuse::BrokenConnection)
        }
        Cause::EndedByParent(_) => Some(Excuse::EndedByParent),
        cause if follows_disk_error && cause.is_deliberate() => Some(Excuse::DiskError),
        _ => None,
    }
}

/// Returns the failure of a crash in the job or on the node `who`. Its signature does not name a process yet.
pub fn describe_crash(crash: &Crash, who: &str) -> Failure {
    let who = match &crash.child {
        Some(child) => format!("the child \"{child}\" of {who}"),
        None => who.to_owned(),
    };
    if let Some(gap) = &crash.gap {
        let how = match &crash.cause {
            Cause::Panic(panic) => format!("panicked at {}", panic.place),
            _ => "stopped".to_owned(),
        };
        return blame_gap(gap, &who, &how, &crash.output_tail);
    }
    let failure = match &crash.cause {
        Cause::Sanitizer(report) => return describe_report(report, &who),
        Cause::Panic(panic) => describe_panic(panic, &[]),
        _ => {
            let message = format!("{who} has {}", describe_death(crash));
            Failure::new(FailureKind::Safety, KEEPS_RUNNING, "dies", message)
        }
    };
    Failure {
        details: quote_output_tail(&crash.output_tail),
        ..failure
    }
}

fn describe_report(report: &SanitizerReport, who: &str) -> Failure {
    let SanitizerReport { tool, error, place, .. } = report;
    let message = plain::line(&format!("{tool} has found an error in {who}: {error} at {place}")).into_owned();
    let error = signatures::summarize(error).unwrap_or_else(|| "error".to_owned());
    Failure {
        details: plain::block(&report.lines).into_owned(),
        ..Failure::new(FailureKind::Panic, SANITIZER, &format!("{error}/{place}"), message)
    }
}

/// Says what has happened to a process, in words that follow its name and "has".
pub fn describe_death(crash: &Crash) -> String {
    match &crash.cause {
        Cause::Panic(panic) => format!("panicked at {}: {}", panic.place, panic.message),
        Cause::Sanitizer(report) => format!("made {} report {} at {}", report.tool, report.error, report.place),
        Cause::Signal(signal) => describe_signal(signal),
        Cause::BrokenConnection => "died of SIGPIPE".to_owned(),
        Cause::EndedByParent(signal) => describe_exit(&End::Killed(*signal)),
    }
}

fn describe_signal(signal: &FatalSignal) -> String {
    let mut how = describe_exit(&End::Killed(signal.number));
    if let Some(function) = signal.function.as_ref().filter(|name| *name != "unknown") {
        how += &format!(" in `{}`", plain::line(function));
    }
    if let Some(line) = &signal.explanation {
        how += &format!(". It said: {}", plain::line(line));
    }
    how
}

/// Returns the end of a run in which `who` has failed because a program or a library is not installed, as `line` says.
pub fn blame_missing_tool(who: &str, line: &str, output_tail: &str) -> Failure {
    let message = format!(
        "{who} needs something that it cannot find: {}. That says nothing about the servers. Install it, or name its \
         folder in `env`, as with PATH or PYTHONPATH: a command gets none of your variables",
        plain::line(line)
    );
    Failure {
        details: quote_output_tail(output_tail),
        ..Failure::new(FailureKind::Inconclusive, NOT_EXERCISED, "missing-tool", message)
    }
}

/// Returns whether a shell, or a tool such as `env`, says in this line that it cannot find a program. That is only
/// worth a warning, and decides no verdict.
pub fn is_missing_program(line: &str) -> bool {
    let parts: Vec<&str> = line.split(": ").collect();
    // A program with a path may have been on the simulated disk, and lost in a crash.
    let is_name = |name: &str| !name.contains(['/', ' ']);
    match parts[..] {
        [.., name, "command not found"] => is_name(name),
        [_script, number, .., name, "not found"] => {
            number.trim_start_matches("line ").parse::<u32>().is_ok() && is_name(name)
        }
        [tool, name, "No such file or directory"] => {
            tool.ends_with("env") && is_name(name) || name.starts_with("failed to run command")
        }
        _ => false,
    }
}

fn unsupported(what: &str, message: String) -> Failure {
    Failure::new(FailureKind::Inconclusive, UNSUPPORTED, what, message)
}

/// Returns the end of a run for which no process could be started. `remedy` follows "Allow them".
pub(crate) fn describe_unstarted(error: &std::io::Error, remedy: &str) -> Failure {
    if let Some(advice) = squall_linux::Launcher::explain_limit(error) {
        return unsupported("limit", format!("no process could be started for a node: {advice}"));
    }
    let message = format!(
        "no process could be started for a node: {error}. That needs `ptrace` and seccomp, which some containers \
         forbid, and which do not work under a debugger that follows forks. Allow them{remedy}"
    );
    unsupported("ptrace", message)
}

/// Returns the end of a run in which the machine `name` has met a limit.
pub fn describe_limit(name: &str, limit: Limit, advice: &str) -> Failure {
    let rule = match limit {
        Limit::RealMachine => "limit",
        Limit::Memory => "memory",
        Limit::Output => "output",
    };
    unsupported(rule, format!("{name} was stopped: {}", plain::line(advice)))
}

/// Returns the end of the run if the kernel of the machine `name` has stopped by no exit of its program.
pub fn describe_halt(name: &str, end: &End) -> Option<Failure> {
    Some(match end {
        End::Exited(_) | End::Killed(_) | End::Returned(_) => return None,
        End::Refused(call, advice) => unsupported(
            call,
            format!("{name}'s call of `{call}` was refused: {}", plain::line(advice)),
        ),
        End::Unreadable(advice) => unsupported("reading", format!("{name} was stopped: {}", plain::line(advice))),
        End::Exceeded(limit, advice) => describe_limit(name, *limit, advice),
        End::Stuck(found) => describe_loop(name, found),
    })
}

fn describe_loop(name: &str, found: &Loop) -> Failure {
    let Loop {
        process,
        thread_name,
        function,
        ..
    } = found;
    let what = format!("{process} on {name} keeps computing without a system call, in {function} on {thread_name}");
    let slow = format!(
        "If it only needs more than {:?} of processor time, raise the limit (--stuck-after)",
        watchdog::limit()
    );
    if found.remedy == Remedy::None {
        let message =
            format!("{what}. Squall sees nothing that it could be waiting for, so it may loop for ever. {slow}");
        return Failure::new(FailureKind::Liveness, PROCESS, watchdog::TIMEOUT, message);
    }
    let message = format!(
        "{what}. It may be waiting for another thread, and cannot be made to give way: that is a gap of Squall. {slow}"
    );
    unsupported("loop", message)
}

/// Returns the failure of a panic, with the lines that name the gaps which its node has met.
pub fn describe_panic(Panic { message, place, .. }: &Panic, gaps: &[String]) -> Failure {
    let message = format!("the code under test panicked at {place}: {message}");
    Failure {
        details: gaps.join("\n"),
        ..Failure::new(FailureKind::Panic, PANIC, place, message)
    }
}

/// Returns what becomes of a program's end if a call has just failed for lack of support: no verdict.
pub(crate) fn blame_gap(gap: &Gap, name: &str, how: &str, output_tail: &str) -> Failure {
    Failure {
        details: quote_output_tail(output_tail),
        ..unsupported(gap.call, format!("{name} has {how} right after {gap}"))
    }
}

impl JobEnd {
    /// Returns the end of the run if a call of the job `who` has just failed for lack of support. `how` follows "has".
    pub fn blame_gap(&self, who: &str, how: &str) -> Option<Failure> {
        Some(blame_gap(self.gap.as_ref()?, who, how, &self.output_tail))
    }
}

/// Adds to a failure what the machine `name` has asked for and the simulation lacks.
pub fn add_gaps(details: &mut String, name: &str, gaps: &[String]) {
    crate::add_lines(details, &format!("What may have troubled {name}"), gaps);
}

/// Returns a program's last lines under a heading, or nothing if there are none.
pub fn quote_output_tail(output_tail: &str) -> String {
    if output_tail.is_empty() {
        return String::new();
    }
    format!("it last printed:\n{}", plain::block(output_tail))
}

/// Says how a process has ended, in words that follow its name.
pub fn describe_exit(end: &End) -> String {
    match end {
        End::Exited(code) => format!("exited with code {code}"),
        End::Killed(SIGABRT) => "aborted".to_owned(),
        End::Killed(SIGSEGV) => "used an invalid address".to_owned(),
        End::Killed(SIGBUS) => {
            "used an invalid address, such as one of a mapping beyond the end of its file".to_owned()
        }
        End::Killed(SIGILL) => "run an illegal instruction".to_owned(),
        End::Killed(SIGFPE) => "divided by zero".to_owned(),
        End::Killed(signal) => format!("died of signal {signal}"),
        _ => unreachable!("{end:?} is no exit"),
    }
}
