//! Finds the crashes of all processes of a node, and keeps them until the host takes them.
//!
//! A crash shows in what a process prints (`watch`), or in how it ends (`ending`). The kernel only says what has
//! happened. Whether that fails the run is for the host to decide.

pub(crate) mod ending;
pub(crate) mod symbols;
mod watch;

use crate::gaps::{Gap, Suspicion};
use crate::job::JobId;
use crate::kernel::Kernel;
use crate::panics::sanitizer::SanitizerReport;
use crate::panics::{Origin, Panic, python};
use crate::process::Pid;
use crate::thread::State;
use std::collections::{BTreeMap, BTreeSet};
use watch::Watch;

/// The same panic within this many nanoseconds is one that was seen twice, as from its process and from `tee`.
const ECHO_WITHIN: u64 = 200_000_000;
/// A program may panic in a loop, and the host hears of that only after the event.
const UNTAKEN_MAX: usize = 100;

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
            Self::Signal(signal) => signal.is_deliberate(),
            Self::BrokenConnection | Self::EndedByParent(_) => true,
        }
    }
}

#[derive(Clone, Default)]
pub(crate) struct Crashes {
    watches: BTreeMap<Pid, Watch>,
    /// The processes whose output must be searched.
    unsearched: BTreeSet<Pid>,
    untaken: Vec<Crash>,
    /// The latest causes, each with its time.
    recent: Vec<(Cause, u64)>,
}

impl Kernel {
    /// Returns the crashes since the last call, in their order. Call it after each event, before you judge the end of
    /// a job or of the node.
    pub fn take_crashes(&mut self) -> Vec<Crash> {
        if !self.crashes.unsearched.is_empty() {
            // A thread that is held up may be in the middle of a report.
            let mut threads = self.threads.list();
            let is_quiet = !threads.any(|(_, thread)| matches!(thread.state, State::Ready(_) | State::Late(..)));
            drop(threads);
            for pid in std::mem::take(&mut self.crashes.unsearched) {
                self.search_output(pid, is_quiet);
            }
        }
        std::mem::take(&mut self.crashes.untaken)
    }

    /// Takes what a process has written in one call to its log, or to its standard error wherever that leads.
    pub(crate) fn watch_output(&mut self, pid: Pid, bytes: &[u8]) {
        if self.watch(pid).output.is_full() {
            self.search_output(pid, false);
        }
        let is_traceback = bytes.trim_ascii_end().ends_with(python::TRACEBACK.as_bytes());
        let python = is_traceback.then(|| self.find_python_version(pid)).flatten();
        let now = self.clock.now();
        self.watch(pid).add(bytes, now, python);
        self.crashes.unsearched.insert(pid);
    }

    pub(crate) fn end_watched_line(&mut self, pid: Pid) {
        self.watch(pid).output.end_line();
    }

    /// Reads the reports that have begun as far as they have come, since no thread will go on.
    pub fn finish_reports(&mut self) {
        for pid in std::mem::take(&mut self.crashes.unsearched) {
            self.search_last_output(pid);
        }
    }

    /// Finishes the search of a process that is about to be removed.
    pub(crate) fn end_watch(&mut self, pid: Pid) {
        self.search_last_output(pid);
        self.crashes.watches.remove(&pid);
        self.crashes.unsearched.remove(&pid);
    }

    fn watch(&mut self, pid: Pid) -> &mut Watch {
        self.crashes.watches.entry(pid).or_default()
    }

    fn search_last_output(&mut self, pid: Pid) {
        self.end_watched_line(pid);
        self.search_output(pid, true);
    }

    fn search_output(&mut self, pid: Pid, is_quiet: bool) {
        let now = self.clock.now();
        for cause in self.watch(pid).search(is_quiet, now) {
            self.add_crash(pid, cause);
        }
        if self.watch(pid).is_waiting() {
            self.crashes.unsearched.insert(pid);
        }
    }

    fn add_crash(&mut self, pid: Pid, cause: Cause) {
        let now = self.clock.now();
        let recent = &mut self.crashes.recent;
        recent.retain(|(_, at)| now <= at + ECHO_WITHIN);
        let is_printed = matches!(cause, Cause::Panic(_) | Cause::Sanitizer(_));
        let is_echo = is_printed && recent.iter().any(|(earlier, _)| *earlier == cause);
        if is_echo || self.crashes.untaken.len() >= UNTAKEN_MAX {
            return;
        }
        recent.push((cause.clone(), now));
        let mut output_tail = self.watch(pid).output.output_tail(now);
        if output_tail.is_empty() {
            output_tail = self.shared_output(pid).output_tail(now);
        }
        let suspicion = match &cause {
            // A failed call may lead to a null pointer, but not to a race or an overflow.
            Cause::Sanitizer(report) => (report.error == "SEGV").then_some(Suspicion::RuntimeError),
            _ if cause.is_deliberate() => Some(Suspicion::Panic),
            Cause::Panic(_) => Some(Suspicion::RuntimeError),
            _ => Some(Suspicion::Signal),
        };
        let gap = suspicion.and_then(|it| self.gaps.find_recent(pid, it, now, &output_tail));
        let process = &self.processes[pid];
        self.crashes.untaken.push(Crash {
            job: process.job,
            child: (!self.is_first_process(pid)).then(|| process.name()),
            cause,
            output_tail,
            gap: gap.cloned(),
        });
    }

    /// Returns whether a process is the first of its job, or without a job the first of the node.
    fn is_first_process(&self, pid: Pid) -> bool {
        let job = self.processes[pid].job;
        pid == job.map_or(self.processes.first, |job| self.jobs[&job].leader)
    }

    /// Returns the output that a process shares with the others of its job or its node.
    fn shared_output(&self, pid: Pid) -> &crate::output::Output {
        self.processes[pid]
            .job
            .map_or(&self.output, |job| &self.jobs[&job].output)
    }
}
