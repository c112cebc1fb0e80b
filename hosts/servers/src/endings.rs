//! The failures of a system file's programs: their messages, and signatures that tell one bug from the next.

use crate::{secrets, shown};
use simulator::{Duration, Endpoint, LocalTime};
use squall_base::signatures;
use squall_hosting::endings::{
    self, Cause, Crash, FatalSignal, JobEnd, KEEPS_RUNNING, add_gaps, blame_missing_tool, describe_exit,
    describe_panic, quote_output_tail,
};
use squall_hosting::is_recent;
use squall_hosting::panics::{Origin, Panic};
use squall_linux::End;
use squall_run::panics::PANIC;
use squall_run::verdict::{Failure, FailureKind};

/// The property that each test passes.
pub(crate) const TEST: &str = "test";

/// ThreadSanitizer lets a program go on, and changes its exit code to this.
const AFTER_RACE: End = End::Exited(66);

/// The hook for the panics of a thread exits or aborts within this time, if it does.
const HOOK_ENDS_WITHIN: Duration = Duration::from_millis(20);

/// A crash for which its job may be about to end. That end is then no second failure.
#[derive(Clone)]
pub(crate) struct RecentCrash {
    at: LocalTime,
    cause: Cause,
    output_tail: String,
}

impl RecentCrash {
    pub(crate) fn new(crash: &Crash, now: LocalTime) -> Self {
        Self {
            at: now,
            cause: crash.cause.clone(),
            output_tail: crash.output_tail.clone(),
        }
    }

    /// Returns whether the end of its job follows from it.
    pub(crate) fn explains(&self, ended: &JobEnd, now: LocalTime) -> bool {
        let ends_process = match &self.cause {
            Cause::Panic(panic) => !panic.is_of_thread,
            Cause::Sanitizer(_) if ended.end == AFTER_RACE => return true,
            Cause::Sanitizer(report) => report.tool == "AddressSanitizer",
            _ => true,
        };
        if ends_process {
            return is_recent(Some(self.at), now);
        }
        // A hook of the thread may end the process at once. A job that goes on first, or says more, ends for another
        // reason.
        now.0 <= self.at.0 + HOOK_ENDS_WITHIN.0 && self.is_last_word_of(ended)
    }

    /// Returns whether a job has printed nothing after this crash.
    pub(crate) fn is_last_word_of(&self, ended: &JobEnd) -> bool {
        let last_line = ended.output_tail.lines().last();
        last_line.is_none_or(|line| self.output_tail.contains(line))
    }

    /// Returns whether a crash is only a wrapper that raises the signal of its child again.
    pub(crate) fn is_repeated_by(&self, crash: &Crash, now: LocalTime) -> bool {
        let Cause::Signal(raised) = &crash.cause else {
            return false;
        };
        let is_same = match &self.cause {
            Cause::Signal(signal) => signal.number == raised.number,
            // An assertion of C aborts.
            Cause::Panic(panic) => !panic.is_of_thread && crash.cause.is_deliberate(),
            _ => false,
        };
        is_same && raised.function.is_none() && is_recent(Some(self.at), now)
    }
}

/// Returns the failure with the node on which it has happened, unless that is a client.
pub(crate) fn place_on(failure: Failure, machine: Endpoint) -> Failure {
    let node = machine.node().map(|node| u32::from(node.0));
    Failure {
        node,
        nodes: node.into_iter().collect(),
        ..failure
    }
}

/// Returns the words of a line as a part of a signature. That ends up in the names of folders, so it has no secret.
pub(crate) fn summarize(line: &str) -> Option<String> {
    let line = shown::without_mounts(&secrets::mask(line));
    signatures::summarize(&put_message_first(&line))
}

/// Moves the message of a line of logfmt or JSON to its front. The time and the level would fill the few words that a
/// signature shows. They stay at the end, since the name of a source file among them tells failures apart.
fn put_message_first(line: &str) -> String {
    const KEYS: [&str; 4] = [" msg=", " message=", "\"msg\":", "\"message\":"];
    let is_structured = line.contains("level=") || line.contains("\"level\":");
    match KEYS.iter().find_map(|key| line.split_once(key)) {
        Some((fields, message)) if is_structured => format!("{message} {fields}"),
        _ => line.to_owned(),
    }
}

/// Returns the failure of a crash in the server or the client `name`. `gaps` is what its machine has missed.
pub(crate) fn describe_crash(crash: &Crash, name: &str, at: Endpoint, gaps: &[String]) -> Failure {
    let who = format!("{name} on {at}");
    let mut failure = describe_any_crash(crash, &who);
    if failure.kind == FailureKind::Inconclusive {
        return failure;
    }
    failure.signature += &format!("/{name}");
    if let Cause::Signal(signal) = &crash.cause {
        failure = failure.with_line(signal.explanation.as_deref());
    }
    let identity = match &crash.cause {
        Cause::Signal(signal) => Some(identify(signal)),
        Cause::Panic(panic) => identify_panic(panic),
        _ => None,
    };
    failure.signature.extend(identity.map(|it| format!("/{it}")));
    if failure.property == PANIC {
        // The message is that of any panic, by which a retry knows it again.
        let child = crash.child.as_ref().map(|child| format!("the child \"{child}\" of "));
        let place = format!("That was in {}{who}.", child.unwrap_or_default());
        failure.details = format!("{place}\n{}", failure.details).trim_end().to_owned();
    }
    add_gaps(&mut failure.details, &at.to_string(), gaps);
    place_on(failure, at)
}

fn describe_any_crash(crash: &Crash, who: &str) -> Failure {
    match crash.find_missing_tool() {
        Some(line) => blame_missing_tool(who, line, &crash.output_tail),
        None => endings::describe_crash(crash, who),
    }
}

/// Returns what tells a panic from the others of its place. One helper may raise all errors of a program, and C++ has
/// no place at all. But the runtime's own message varies only with the values.
fn identify_panic(panic: &Panic) -> Option<String> {
    let has_line = panic.place.contains(|it: char| it.is_ascii_digit());
    summarize(panic.message.lines().next()?).filter(|_| panic.origin != Origin::Runtime || !has_line)
}

/// Returns what tells one fatal signal of a program from another.
fn identify(signal: &FatalSignal) -> String {
    // A program that crashes itself on purpose does so in one function, whatever the reason.
    let words = signal.explanation.as_deref().and_then(summarize);
    let function = signal.function.as_ref().filter(|name| *name != "unknown");
    match (function, words) {
        (Some(function), Some(words)) => format!("{function}/{words}"),
        (Some(function), None) => function.clone(),
        (None, Some(words)) => words,
        (None, None) => format!("signal-{}", signal.number),
    }
}

/// Returns the end of a run if a job has ended for a gap of Squall or for a missing tool.
pub(crate) fn find_other_party(ended: &JobEnd, who: &str, how: &str) -> Option<Failure> {
    if ended.end == End::Exited(0) && ended.gap.is_none() {
        return None;
    }
    // A script may have failed first, and then missed a tool as it cleaned up.
    match &ended.missing_tool {
        Some(line) if find_verdict_line(ended).is_none() => Some(blame_missing_tool(who, line, &ended.output_tail)),
        _ => ended.blame_gap(who, how),
    }
}

/// Returns the failure of a server that has exited without a crash.
pub(crate) fn describe_stop(ended: &JobEnd, name: &str, at: Endpoint) -> Failure {
    let details = quote_output_tail(&ended.output_tail);
    if let Some(panic) = &ended.logged {
        let mut failure = describe_panic(panic, &[]);
        failure.signature += &format!("/{name}");
        failure
            .signature
            .extend(identify_panic(panic).map(|it| format!("/{it}")));
        return place_on(Failure { details, ..failure }, at);
    }
    let words = ended.explanation.as_deref().and_then(summarize);
    let rule = format!("stops/{name}/{}", words.as_deref().unwrap_or("no-output"));
    let message = format!("{name} on {at} has {}", describe_exit(&ended.end));
    let failure = Failure {
        details: format!("{details}\n{}", advise(ended)).trim().to_owned(),
        ..Failure::new(FailureKind::Safety, KEEPS_RUNNING, &rule, message)
    };
    place_on(failure.with_line(ended.explanation.as_deref()), at)
}

fn advise(ended: &JobEnd) -> String {
    if !ended.left_running.is_empty() {
        format!(
            "It has left other processes behind, which end with it: {}. If it means to go into the background, have \
             it stay in the foreground.",
            ended.left_running.join(", ")
        )
    } else if ended.end == End::Exited(0) {
        // Any other code may be that of a crash in a form that we do not know, which this would hide.
        "If it is meant to exit there and be started again, say so with `supervised = true`.".to_owned()
    } else {
        String::new()
    }
}

/// Returns the failure of a supervised server that has exited `times` in a row since the faults ended.
pub(crate) fn describe_restart_loop(ended: &JobEnd, name: &str, at: Endpoint, times: u32) -> Failure {
    let words = ended.explanation.as_deref().and_then(summarize);
    let rule = format!("restarts/{name}/{}", words.as_deref().unwrap_or("no-output"));
    let message = format!(
        "{name} on {at} is in a loop of restarts: since the faults ended, it has exited {times} times soon after its \
         start. The last time it has {}",
        describe_exit(&ended.end)
    );
    let failure = Failure {
        details: quote_output_tail(&ended.output_tail),
        ..Failure::new(FailureKind::Liveness, KEEPS_RUNNING, &rule, message)
    };
    place_on(failure.with_line(ended.explanation.as_deref()), at)
}

/// Returns the failure of a crash in any process or thread of the test `name`, which a message calls `who`.
pub(crate) fn describe_crash_of_test(crash: &Crash, name: &str, who: &str) -> Failure {
    let failure = describe_any_crash(crash, who);
    if failure.kind == FailureKind::Inconclusive {
        return failure;
    }
    let (identity, message) = match &crash.cause {
        Cause::Panic(panic) => {
            // One helper of a test may raise all its errors.
            let words = summarize(&panic.message).unwrap_or_else(|| "no-message".to_owned());
            let message = format!("{who} has failed at {}: {}", panic.place, panic.message);
            (format!("{}/{words}", panic.place), message)
        }
        Cause::Signal(signal) => (identify(signal), failure.message.clone()),
        _ => (failure.rule().to_owned(), failure.message.clone()),
    };
    Failure {
        details: failure.details,
        line: message.lines().next().map(str::to_owned),
        ..Failure::new(FailureKind::Safety, TEST, &format!("{name}/crash/{identity}"), message)
    }
}

/// Returns the failure of a test that has exited with another code than 0.
pub(crate) fn describe_exit_of_test(ended: &JobEnd, name: &str, who: &str) -> Failure {
    let names: Vec<&str> = ended
        .output
        .lines()
        .map(str::trim)
        .filter(|line| names_failed_test(line))
        .collect();
    // `make` only says that a recipe has failed.
    let mut own_lines = ended
        .output_tail
        .lines()
        .rev()
        .filter(|line| !line.starts_with("make: ") && !line.starts_with("make["));
    let last = own_lines.find(|line| summarize(line).is_some());
    let last_lines = [find_verdict_line(ended), last]
        .map(Option::unwrap_or_default)
        .join(" ");
    // A second test that fails must not pass for the first.
    let words = summarize(&names.join(" ")).or_else(|| summarize(&last_lines));
    let line = names.first().copied().or(find_verdict_line(ended)).or(last);
    let rule = format!("{name}/exit/{}", words.as_deref().unwrap_or("no-output"));
    let message = format!("{who} has {}", describe_exit(&ended.end));
    Failure {
        details: quote_output_tail(&ended.output_tail),
        ..Failure::new(FailureKind::Safety, TEST, &rule, message).with_line(line)
    }
}

/// Returns the line in which a script says that it has failed. It may print more as it cleans up.
fn find_verdict_line(ended: &JobEnd) -> Option<&str> {
    ended.output_tail.lines().rev().find(|line| line.starts_with("FAIL"))
}

/// Returns whether a runner names a failed test in this line. Its last line only counts the failures.
fn names_failed_test(line: &str) -> bool {
    let starts_with_any = |starts: &[&str]| starts.iter().any(|start| line.starts_with(start));
    let is_of_pytest = starts_with_any(&["FAILED ", "ERROR "]) && line.contains(".py::");
    let is_of_unittest = starts_with_any(&["FAIL: test", "ERROR: test"]);
    let is_of_rust = line.starts_with("test ") && line.ends_with(" ... FAILED");
    is_of_pytest || is_of_unittest || is_of_rust || starts_with_any(&["--- FAIL: ", "not ok ", "✖ "])
}

/// Returns the failure of a test that has not ended by a time, which `when` describes.
pub(crate) fn describe_hang(name: &str, when: &str, output_tail: &str) -> Failure {
    let message = format!("the test {name} has not ended {when}");
    Failure {
        details: quote_output_tail(output_tail),
        ..Failure::new(FailureKind::Liveness, TEST, &format!("{name}/hang"), message)
    }
}
