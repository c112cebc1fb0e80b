//! What the crash of a process means for its run, for every host of a kernel.

use crate::incidents::Excuse;
use crate::linux::{blame_gap, describe_exit, describe_panic, quote_output_tail};
use squall_base::names::SANITIZER;
use squall_base::{plain, signatures};
use squall_engine::account::NOT_EXERCISED;
use squall_engine::verdict::{Failure, FailureKind};
use squall_linux::{Cause, Crash, End, FatalSignal, Origin, SanitizerReport};

/// The property that a process neither exits nor dies.
pub const KEEPS_RUNNING: &str = "keeps-running";

/// How runtimes and the dynamic loader say that code is not installed.
const MISSING_CODE: [&str; 8] = [
    "Cannot find module '",
    "Cannot find package '",
    "ClassNotFoundException: ",
    "error while loading shared libraries",
    "executable file not found in $PATH",
    "Cannot run program \"",
    ": No module named ",
    "NoClassDefFoundError: ",
];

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

/// Returns the end of a run in which `who` has failed because a program or a library is not installed, if its last
/// words say so. `exception` is the message of the exception that has ended it, if there is one.
pub fn blame_missing_tool(who: &str, output_tail: &str, exception: Option<&str>) -> Option<Failure> {
    let says_so = |line: &&str| is_missing_program(line) || MISSING_CODE.iter().any(|words| line.contains(words));
    // Python and Node.js say of a missing program only that a file is missing.
    let is_of_spawn = |line: &&str| {
        line.starts_with("FileNotFoundError") && output_tail.contains(", in _execute_child")
            || line.contains(": spawn") && line.ends_with(" ENOENT")
    };
    let line = match exception {
        Some(message) => Some(message).filter(|message| says_so(message) || is_of_spawn(message))?,
        // A program that has said more has done without.
        None => output_tail.lines().last().filter(says_so)?,
    };
    let message = format!(
        "{who} needs something that it cannot find: {}. That says nothing about the servers. Install it, or name its \
         folder in `env`, as with PATH or PYTHONPATH: a command gets none of your variables",
        plain::line(line)
    );
    Some(Failure {
        details: quote_output_tail(output_tail),
        ..Failure::new(FailureKind::Inconclusive, NOT_EXERCISED, "missing-tool", message)
    })
}

/// Returns whether a shell, or a tool such as `env`, says in this line that it cannot find a program.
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
