//! Between a kernel and a run: what the kernel boots with, and the failures that its ends stand for.

use crate::settings::TIMER_SLACK;
use simulator::{Context, Process};
use squall_base::names::UNSUPPORTED;
use squall_base::plain;
use squall_engine::machine;
use squall_engine::panics::PANIC;
use squall_engine::system::Cluster;
use squall_engine::verdict::{Failure, FailureKind};
use squall_linux::{End, Gap, Identity, Limit, MEMORY_BYTES, Panic, Reading, Rules};

/// Returns whether the user wants each system call in the trace.
pub fn traces_calls() -> bool {
    std::env::var_os("SQUALL_CALLS").is_some_and(|value| value == "all")
}

/// Returns the kernel's form of an identity.
pub fn convert_identity(identity: machine::Identity) -> Identity {
    Identity {
        epoch: identity.epoch,
        uptime: identity.uptime,
        process_id: identity.process_id,
        host_name: identity.host_name,
        cores: identity.cores,
        memory_bytes: MEMORY_BYTES,
    }
}

/// Returns how the kernels of a run simulate.
pub fn find_rules(cluster: &Cluster<'_>) -> Rules {
    Rules {
        timer_slack: cluster.number(TIMER_SLACK.name),
        is_second_edition: cluster.number(machine::EDITION.name) <= 2,
    }
}

/// Reads a node's clock for its kernel.
pub fn read_clock<P: Process>(ctx: &mut Context<'_, P>) -> Reading {
    Reading {
        local: ctx.now(),
        stepped: ctx.watch_clock_steps(),
    }
}

fn unsupported(what: &str, message: String) -> Failure {
    Failure::new(FailureKind::Inconclusive, UNSUPPORTED, what, message)
}

/// Returns the end of a run for which no process could be started. `remedy` follows "Allow them".
pub fn describe_unstarted(error: &std::io::Error, remedy: &str) -> Failure {
    if let Some(advice) = squall_linux::Launcher::explain_limit(error) {
        return unsupported("limit", format!("no process could be started for a node: {advice}"));
    }
    let message = format!(
        "no process could be started for a node: {error}. That needs `ptrace` and seccomp, which some containers \
         forbid, and which do not work under a debugger that follows forks. Allow them{remedy}"
    );
    unsupported("ptrace", message)
}

/// Returns the end of a run in which the machine `name` has made a call that cannot be simulated.
pub fn describe_refusal(name: &str, call: &str, advice: &str) -> Failure {
    let advice = plain::line(advice);
    match call {
        // That is no system call.
        "reading" => unsupported(call, format!("{name} was stopped: {advice}")),
        _ => unsupported(call, format!("{name}'s call of `{call}` was refused: {advice}")),
    }
}

/// Returns the end of a run in which the machine `name` has met a limit.
pub fn describe_limit(name: &str, limit: Limit, advice: &str) -> Failure {
    let rule = match limit {
        Limit::RealMachine => "limit",
        Limit::Memory => "memory",
    };
    unsupported(rule, format!("{name} was stopped: {}", plain::line(advice)))
}

/// Returns the end of the run, if the machine `name` has ended for a reason that says nothing about its program.
pub fn find_unsupported(name: &str, end: &End) -> Option<Failure> {
    match end {
        End::Refused(call, advice) => Some(describe_refusal(name, call, advice)),
        End::Exceeded(limit, advice) => Some(describe_limit(name, *limit, advice)),
        _ => None,
    }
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
pub fn blame_gap(gap: &Gap, name: &str, how: &str, output_tail: &str) -> Failure {
    Failure {
        details: quote_output_tail(output_tail),
        ..unsupported(gap.call, format!("{name} has {how} right after {gap}"))
    }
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
    const SIGILL: i32 = 4;
    const SIGABRT: i32 = 6;
    const SIGBUS: i32 = 7;
    const SIGFPE: i32 = 8;
    const SIGSEGV: i32 = 11;
    match end {
        End::Exited(code) => format!("exited with code {code}"),
        End::Killed(SIGABRT) => "aborted".to_owned(),
        End::Killed(SIGSEGV | SIGBUS) => "used an invalid address".to_owned(),
        End::Killed(SIGILL) => "run an illegal instruction".to_owned(),
        End::Killed(SIGFPE) => "divided by zero".to_owned(),
        End::Killed(signal) => format!("died of signal {signal}"),
        End::Returned(_) | End::Refused(..) | End::Exceeded(..) | End::Stuck(_) => unreachable!("{end:?} is no exit"),
    }
}

/// Says that a process is [stuck](End::Stuck), in words that follow its name.
pub fn describe_computing() -> String {
    format!(
        "computed for {:?} of processor time without a system call, so it may loop for ever. If it is only slow, \
         raise the limit (--stuck-after)",
        squall_engine::watchdog::limit()
    )
}
