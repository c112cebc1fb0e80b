//! What the ending of a process means: a failure, an excuse, or nothing.
//!
//! [`judge`] is pure. `reports` acts on its verdicts, and `restarts` decides when a process runs again. The table of
//! excuses in `docs/reference/verdicts.md` is the test of this module.

#[cfg(test)]
mod tests;

use super::state::{History, Judged, Life, State};
use simulator::{Duration, LocalTime};
use squall_hosting::endings::{Cause, Crash, JobEnd, find_excuse};
use squall_hosting::incidents::Excuse;
use squall_hosting::is_recent;
use squall_hosting::panics::{Origin, Panic};
use squall_linux::End;

/// A supervised process that exits with 0 after this time is in no crash loop. That is how a worker is recycled.
const RECYCLED_AFTER: Duration = Duration::from_millis(2_000);

/// The exceptions with which Python reports the death of a child. A pool raises its own only at its next use.
const OF_LOST_CHILD: [&str; 3] = ["BrokenProcessPool", "CalledProcessError", "WorkerLostError"];

/// All that a verdict on a server's process depends on, apart from its ending.
#[derive(Clone, Copy)]
pub(super) struct Standing<'a> {
    pub state: State,
    pub life: &'a Life,
    pub history: &'a History,
    pub is_supervised: bool,
    pub is_dependency: bool,
    /// Whether it runs the command of its `upgrade`.
    pub is_upgraded: bool,
    /// Whether the kernel has just given it an error of the disk.
    pub follows_disk_error: bool,
    /// Whether it uses the network, while a known failure keeps down another server that it may need.
    pub misses_server: bool,
    pub period: Period,
    pub now: LocalTime,
}

/// How far the run has come.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Period {
    /// The boot, or the time of the faults.
    Faults,
    /// The first half of `time.settle`.
    Recovery,
    /// All time after that.
    LateRecovery,
}

/// Something bad that a process has done.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Ending<'a> {
    /// One of its threads or children has crashed. The process may go on.
    Crash(&'a Crash),
    /// It has exited or died.
    Exit(&'a JobEnd),
    /// It has not reacted in time to its stop signal or to a request, and is killed.
    Unresponsive,
    /// It is not ready in time after a restart.
    NotReadyInTime,
    /// It is not ready at the end of a run that has recovered.
    NotReadyAtEnd,
}

/// What an ending means.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Verdict {
    /// It is nothing to report. For example, the process has obeyed a stop.
    Harmless,
    /// It follows from the process's last crash, whose verdict stands.
    OfLastCrash,
    Excused(Excuse),
    /// A supervised process has done some work, and exited with 0.
    Recycled,
    /// A supervised process has exited, and is in no crash loop yet.
    Supervised,
    /// It fails the run, unless the failure is known or a dependency is to blame.
    Fails(Offence),
}

/// Why an ending fails a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Offence {
    Crash,
    Exit,
    /// A fault has made the process exit, but only through a mistake that it has caught and logged.
    CaughtMistake,
    CrashLoop,
    NotReady,
}

/// Returns what an ending means for a server's process.
pub(super) fn judge(process: &Standing<'_>, ending: Ending<'_>) -> Verdict {
    let is_waiting = matches!(process.state, State::Waiting { .. });
    match ending {
        Ending::Crash(crash) => judge_crash(process, crash),
        Ending::Exit(ended) => judge_exit(process, ended),
        Ending::Unresponsive => Verdict::Excused(Excuse::SlowShutdown),
        // A rollback may come before the end of the run, which would then see nothing amiss.
        Ending::NotReadyInTime if process.is_upgraded && !is_waiting => Verdict::Excused(Excuse::UpgradeNotReady),
        Ending::NotReadyInTime => Verdict::Harmless,
        // A process that is known to fail, or is recycled all the time, may just be between two starts.
        Ending::NotReadyAtEnd if process.history.has_known_failure || process.history.was_stable => Verdict::Harmless,
        Ending::NotReadyAtEnd if process.is_dependency && !is_waiting => Verdict::Fails(Offence::NotReady),
        Ending::NotReadyAtEnd => Verdict::Excused(Excuse::NotReadyAgain),
    }
}

fn judge_crash(process: &Standing<'_>, crash: &Crash) -> Verdict {
    let last_crash = process.life.last_crash.as_ref();
    if last_crash.is_some_and(|(last, _)| last.is_repeated_by(crash, process.now)) {
        return Verdict::OfLastCrash;
    }
    if obeys_signal(process.life, crash) {
        return Verdict::Harmless;
    }
    // An entry script waits for another server like this, and so does a program that relies on its supervisor.
    let is_tried_again = !process.state.was_ready() && (crash.child.is_some() || process.is_supervised);
    find_excuse(crash, process.follows_disk_error)
        .or_else(|| (is_tried_again && crash.is_failed_connection()).then_some(Excuse::FailedConnection))
        .or_else(|| find_excuse_of_stop(process, crash))
        .or_else(|| may_be_probe(crash).then_some(Excuse::MissingTool))
        .map_or(Verdict::Fails(Offence::Crash), Verdict::Excused)
}

/// Returns whether a crash is only the way in which a runtime ends a program for the signal that it was sent.
fn obeys_signal(life: &Life, crash: &Crash) -> bool {
    let (Some((signal, _)), Cause::Panic(panic)) = (life.signalled, &crash.cause) else {
        return false;
    };
    let is_interrupt = panic.class.as_deref() == Some("KeyboardInterrupt");
    is_interrupt && Ok(signal) == "INT".parse() || panic.message.starts_with(&format!("SIG{signal}: "))
}

/// Returns why a crash is no failure, if it only follows from the stop of this process or of its child.
fn find_excuse_of_stop(process: &Standing<'_>, crash: &Crash) -> Option<Excuse> {
    let panic = match &crash.cause {
        Cause::Panic(panic) => Some(panic),
        _ => None,
    };
    let class = panic.and_then(|panic| panic.class.as_deref()).unwrap_or_default();
    // A worker reads from its parent, which has ended first. In a container both would have died together.
    if process.state.is_stopped() && crash.child.is_some() && class == "EOFError" {
        return Some(Excuse::BrokenConnection);
    }
    // A server that has only lost a thread neither stops nor restarts.
    let is_stop = crash.cause.is_deliberate() && panic.is_none_or(|panic| !panic.is_of_thread);
    let lost_child_at = process.life.lost_child_at;
    let names_child = lost_child_at.is_some() && OF_LOST_CHILD.iter().any(|name| class.ends_with(name));
    (is_stop && (names_child || is_recent(lost_child_at, process.now))).then_some(Excuse::LostChild)
}

/// Returns whether a child has ended for something that is not installed. A script may only have looked for that.
fn may_be_probe(crash: &Crash) -> bool {
    crash.child.is_some() && crash.find_missing_tool().is_some()
}

fn judge_exit(process: &Standing<'_>, ended: &JobEnd) -> Verdict {
    let life = process.life;
    // A server may take any time to notice the death of a child.
    let has_lost_child = life.lost_child_at.is_some();
    let follows_fault = process.state.is_stopped() || has_lost_child || process.follows_disk_error;
    // A handler at the top of a program catches its mistakes too.
    let is_new_mistake = |it: &Panic| it.origin == Origin::Runtime && !life.earlier_tail.contains(&it.message);
    if is_of_last_crash(life, ended, process.now) {
        Verdict::OfLastCrash
    } else if follows_fault && ended.logged.as_ref().is_some_and(is_new_mistake) {
        Verdict::Fails(Offence::CaughtMistake)
    } else if process.state.is_stopped() {
        Verdict::Harmless
    } else if has_lost_child {
        Verdict::Excused(Excuse::LostChild)
    } else if process.follows_disk_error {
        Verdict::Excused(Excuse::DiskError)
    } else if process.is_supervised {
        judge_supervised_exit(process, &ended.end)
    } else {
        Verdict::Fails(Offence::Exit)
    }
}

fn is_of_last_crash(life: &Life, ended: &JobEnd, now: LocalTime) -> bool {
    life.last_crash.as_ref().is_some_and(|(crash, judged)| {
        let has_done_without = matches!(judged, Judged::Deferred(_)) && !crash.is_last_word_of(ended);
        crash.explains(ended, now) && !has_done_without
    })
}

fn judge_supervised_exit(process: &Standing<'_>, end: &End) -> Verdict {
    let has_worked = process.life.is_restart && process.life.find_age(process.now) >= RECYCLED_AFTER;
    match process.period {
        _ if *end == End::Exited(0) && has_worked => Verdict::Recycled,
        Period::Faults => Verdict::Supervised,
        // It may exit only because it cannot reach the server that a known failure keeps down.
        _ if process.misses_server => Verdict::Excused(Excuse::KnownOutage),
        Period::LateRecovery if process.history.late_exits > 0 => Verdict::Fails(Offence::CrashLoop),
        // It may only be waiting for another process, which takes its time to recover.
        Period::Recovery | Period::LateRecovery => Verdict::Supervised,
    }
}

/// Returns why a crash in a test is no failure. Tests have no disk that fails, and no fault stops them.
pub(crate) fn find_excuse_of_test(crash: &Crash) -> Option<Excuse> {
    let follows_disk_error = false;
    let excuse = match find_excuse(crash, follows_disk_error) {
        // The checks that the thread of a test was to make are lost with it.
        Some(Excuse::BrokenConnection) if matches!(&crash.cause, Cause::Panic(panic) if panic.is_of_thread) => None,
        // A script sees the exit code of such a child, and usually tries again.
        None if crash.child.is_some() && crash.is_failed_connection() => Some(Excuse::FailedConnection),
        other => other,
    };
    excuse.or_else(|| may_be_probe(crash).then_some(Excuse::MissingTool))
}

/// Returns why an ending of the `[client]` is no failure.
pub(crate) fn find_excuse_of_client(ending: Ending<'_>) -> Option<Excuse> {
    let follows_disk_error = false;
    match ending {
        Ending::Crash(crash) => find_excuse(crash, follows_disk_error),
        Ending::Exit(_) => Some(Excuse::ClientExit),
        Ending::Unresponsive => Some(Excuse::ClientSilent),
        Ending::NotReadyInTime | Ending::NotReadyAtEnd => None,
    }
}
