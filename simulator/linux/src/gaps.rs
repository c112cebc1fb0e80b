//! What the programs of a node have asked for and the simulation lacks. A report names these, so that a gap of ours is
//! not taken for their bug.
//!
//! An absent call or a missing file makes a run inconclusive if the process ends within 32 calls. For a crash, the
//! thread must also not have blocked since.

use crate::clock::KernelTime;
use crate::pid::Pid;
use crate::thread::ThreadId;
use squall_base::plain;
use std::fmt;
use std::path::Path;
use std::time::Duration;

/// A process that ends within this many calls after a gap has probably ended because of it. Printing does not count.
const CALLS_AFTER_MAX: u64 = 32;
/// The same for a missing file that its last lines do not name. Runtimes look for many such files, and do without.
const CALLS_AFTER_FILE_MAX: u64 = 6;
/// It must also exit or crash within this time. An orderly exit may first wait for other threads.
const EXIT_WITHIN: Duration = Duration::from_secs(1);
const CRASH_WITHIN: Duration = Duration::from_millis(100);
/// How many failed calls are remembered, and how many paths of each sort.
const FAILED_CALLS_MAX: usize = 16;
const PATHS_MAX: usize = 4;

/// A call that has failed, or has had no effect, only because the simulation lacks something.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Gap {
    /// The name of the system call.
    pub call: &'static str,
    /// What is lacking, with a remedy if there is one.
    pub why: &'static str,
    /// The file of `/proc`, `/sys` or `/dev` that is lacking, if that is the gap.
    path: Option<String>,
    has_failed: bool,
}

impl fmt::Display for Gap {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let what = if self.has_failed { "failed" } else { "ignored" };
        write!(f, "Squall {what} its call of `{}`", self.call)?;
        if let Some(path) = &self.path {
            write!(f, " for {}", plain::line(path))?;
        }
        write!(f, ": {}", self.why)
    }
}

/// What a process has done, for which a gap may be the reason.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Suspicion {
    /// An exit with any code.
    Exit,
    /// A panic or an abort that the program has chosen.
    Panic,
    /// A panic that its runtime has raised.
    RuntimeError,
    /// An invalid address or the like.
    Signal,
}

/// Who makes a call, and when.
#[derive(Clone, Copy)]
pub(crate) struct Occasion {
    pub pid: Pid,
    pub thread: ThreadId,
    pub now: KernelTime,
}

/// A call that has failed for a gap, and what its process has done since.
#[derive(Clone)]
struct FailedCall {
    gap: Gap,
    occasion: Occasion,
    calls_after: u64,
    /// Whether its thread has since slept, or waited for input.
    has_gone_on: bool,
    /// Whether its thread has since read or written data. A program may log why it gives up, but not before a crash.
    has_worked: bool,
    /// Whether the process has gone on after an earlier failure of the same call.
    is_repeated: bool,
}

#[derive(Clone, Default)]
pub(crate) struct Gaps {
    /// The latest is the last, in both.
    met: Vec<Gap>,
    failed_calls: Vec<FailedCall>,
    /// The real folders, and the files of `/proc`, `/sys` and `/dev`, at which a program has looked in vain.
    hidden: Vec<String>,
    missing: Vec<String>,
    /// The file that the current call has found missing.
    just_missed: Option<String>,
}

impl Gaps {
    /// Notes a gap, and returns it if it is new.
    pub(crate) fn note(
        &mut self,
        call: &'static str,
        why: &'static str,
        has_failed: bool,
        by: Occasion,
    ) -> Option<&Gap> {
        let gap = Gap {
            call,
            why,
            path: None,
            has_failed,
        };
        if has_failed {
            self.add_failed_call(gap.clone(), by);
        }
        // A known gap moves to the end. Only a new one makes the list longer, and is returned.
        let before = self.met.len();
        self.met.retain(|gap| gap.call != call || gap.why != why);
        self.met.push(gap);
        self.met.get(before)
    }

    fn add_failed_call(&mut self, gap: Gap, occasion: Occasion) {
        let calls = &mut self.failed_calls;
        let earlier = calls
            .iter()
            .position(|it| it.gap == gap && it.occasion.pid == occasion.pid);
        let earlier = earlier.map(|place| calls.remove(place));
        // The oldest failure is the least likely to explain an end.
        if calls.len() == FAILED_CALLS_MAX {
            calls.remove(0);
        }
        calls.push(FailedCall {
            gap,
            occasion,
            calls_after: 0,
            has_gone_on: false,
            has_worked: false,
            is_repeated: earlier.is_some_and(|it| it.is_repeated || it.has_gone_on),
        });
    }

    /// Ends a call of any kind. One that `is_counted` takes its process further from its gaps.
    pub(crate) fn end_call(&mut self, call: &'static str, is_counted: bool, by: Occasion) {
        for failed in self.failed_calls.iter_mut().filter(|it| it.occasion.pid == by.pid) {
            failed.calls_after += u64::from(is_counted);
        }
        if let Some(path) = self.just_missed.take() {
            let gap = Gap {
                call,
                why: "that file is not simulated. Turn off what reads it, if the program has an option for that",
                path: Some(path),
                has_failed: true,
            };
            self.add_failed_call(gap, by);
        }
    }

    /// Notes that a thread has slept or waited for input, and goes on. So it has survived its gaps.
    pub(crate) fn note_woken(&mut self, thread: ThreadId) {
        for failed in &mut self.failed_calls {
            failed.has_gone_on |= failed.occasion.thread == thread;
        }
    }

    pub(crate) fn note_work(&mut self, thread: ThreadId) {
        for failed in &mut self.failed_calls {
            failed.has_worked |= failed.occasion.thread == thread;
        }
    }

    /// Hands the failed calls of a child that has failed to its parent, which may now end for the same reason.
    pub(crate) fn pass_on(&mut self, child: Pid, parent: Pid) {
        for failed in self.failed_calls.iter_mut().filter(|it| it.occasion.pid == child) {
            failed.occasion.pid = parent;
            // The child has given up because of a missing file only if it has said so.
            if failed.gap.path.is_some() {
                failed.calls_after += CALLS_AFTER_FILE_MAX + 1;
            }
        }
    }

    pub(crate) fn note_hidden(&mut self, path: &str) {
        // Every machine has these, and a program that looks for them usually means to create its own.
        if path.matches('/').count() > 1 {
            remember(&mut self.hidden, path);
        }
    }

    pub(crate) fn note_missing(&mut self, path: &str) {
        // Runtimes look for the limits of a container, and many tools for SELinux. A node rightly has neither.
        if !path.contains("/cgroup") && !path.contains("/selinux") {
            remember(&mut self.missing, path);
            self.just_missed = Some(path.to_owned());
        }
    }

    /// Returns the call that has just failed in a process, unless the process has survived that.
    pub(crate) fn find_recent(
        &self,
        pid: Pid,
        suspicion: Suspicion,
        now: KernelTime,
        output_tail: &str,
    ) -> Option<&Gap> {
        let mut latest_first = self.failed_calls.iter().rev().filter(|it| it.occasion.pid == pid);
        let found = latest_first.find(|it| it.may_explain(suspicion, now, output_tail))?;
        Some(&found.gap)
    }

    /// Describes the gaps that were met, with the hidden folders that `is_suspect` accepts.
    pub(crate) fn describe(&self, is_suspect: &dyn Fn(&str) -> bool) -> Vec<String> {
        let mut lines: Vec<String> = self.met.iter().rev().map(Gap::to_string).collect();
        let hidden = Vec::from_iter(self.hidden.iter().map(String::as_str).filter(|path| is_suspect(path)));
        if !hidden.is_empty() {
            let folders = plain::line(&hidden.join(", ")).to_string();
            lines.push(format!(
                "Squall hid real folders from it: {folders}. If it needs one, link to that beside the system \
                 file or the program, or name it in `reading` in a Tokio test. What it writes there goes to its \
                 simulated disk"
            ));
        }
        if !self.missing.is_empty() {
            let files = plain::line(&self.missing.join(", ")).to_string();
            lines.push(format!(
                "Squall lacks parts of /proc, /sys and /dev. It last looked in vain for {files}"
            ));
        }
        lines
    }
}

impl FailedCall {
    fn may_explain(&self, suspicion: Suspicion, now: KernelTime, output_tail: &str) -> bool {
        let is_near = match (&self.gap.path, suspicion) {
            (None, _) => self.calls_after <= CALLS_AFTER_MAX,
            // A program that names the missing file in its last lines has stopped because of it.
            (Some(path), _) if output_tail.contains(path) => suspicion != Suspicion::RuntimeError,
            (Some(_), Suspicion::Exit) => self.calls_after <= CALLS_AFTER_FILE_MAX && !self.has_gone_on,
            // As when a program reads from the null pointer that `fopen` has returned.
            (Some(_), Suspicion::Signal) => self.calls_after == 0,
            (Some(_), Suspicion::Panic | Suspicion::RuntimeError) => false,
        };
        let age = now.since(self.occasion.now);
        let is_at_once = age <= CRASH_WITHIN && !self.has_gone_on;
        is_near
            && match suspicion {
                Suspicion::Exit => age <= EXIT_WITHIN,
                // A program may try a call several times before it gives up.
                Suspicion::Panic => is_at_once,
                Suspicion::RuntimeError => is_at_once && !self.is_repeated,
                Suspicion::Signal => is_at_once && !self.is_repeated && !self.has_worked,
            }
    }
}

/// Adds a path to the latest few.
fn remember(paths: &mut Vec<String>, path: &str) {
    // Programs look at each folder on the way to a path, so only the deepest says anything.
    if paths.iter().any(|known| Path::new(known).starts_with(path)) {
        return;
    }
    paths.retain(|known| !Path::new(path).starts_with(known));
    if paths.len() == PATHS_MAX {
        paths.remove(0);
    }
    paths.push(path.to_owned());
}
