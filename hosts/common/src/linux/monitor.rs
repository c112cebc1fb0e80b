//! Finds the crashes of all processes of a kernel, and keeps them until the event is over.
//!
//! A crash shows in what a process prints, which `panics` reads, or in the signal that the kernel reports. This module
//! only says what has happened. `endings` says what that means for the run.

use crate::endings::{Cause, Crash, FatalSignal, JobEnd, is_about};
use crate::panics::{Exit, GoPanics, Output, Panic, Watch, is_main_missing};
use squall_linux::{Channel, Death, Destination, End, JobId, Kernel, ProcessId, ProcessInfo, Suspicion};
use std::collections::{BTreeMap, BTreeSet};

/// The same panic within this many nanoseconds is one that was seen twice, as from its process and from `tee`.
const ECHO_WITHIN: u64 = 200_000_000;
/// A program may panic in a loop, and its owner learns of that only after the event.
const UNTAKEN_MAX: usize = 100;

#[derive(Clone, Default)]
pub(super) struct Monitor {
    /// What the processes without a job have printed together.
    console: Output,
    /// The same for each job, with the channel of its last write.
    jobs: BTreeMap<JobId, (Output, Channel)>,
    /// What each process has printed by itself. Processes print in turns, which would break up their reports.
    watches: BTreeMap<ProcessId, Watch>,
    /// The processes whose output must be searched.
    unsearched: BTreeSet<ProcessId>,
    untaken: Vec<Crash>,
    /// For each job, the line with which an interpreter has ended that lacks the module that it was to run.
    missing_mains: BTreeMap<Option<JobId>, String>,
    /// The latest causes, each with its time.
    recent: Vec<(Cause, u64)>,
}

impl Monitor {
    pub(super) fn add_job(&mut self, id: JobId) {
        self.jobs.insert(id, (Output::default(), Channel::Output));
        self.missing_mains.remove(&Some(id));
    }

    /// Takes what a process has written in one call.
    pub(super) fn add_output(&mut self, writer: ProcessInfo<'_>, destination: Destination, bytes: &[u8]) {
        let now = writer.now();
        match destination {
            Destination::Console => self.console.add(bytes, now),
            Destination::Job { is_log: false, .. } => return,
            Destination::Job { job, channel, .. } => {
                let (output, last) = self.jobs.get_mut(&job).expect("only a running job has channels");
                // A panic is known by how its line begins, so what is left on the other channel must not lead it.
                if std::mem::replace(last, channel) != channel {
                    output.end_line();
                    self.watches.entry(writer.id()).or_default().output.end_line();
                }
                output.add(bytes, now);
            }
            Destination::Redirected => {}
        }
        // The next bytes would push out lines that may not have been searched.
        if self.watch(writer).output.is_full() {
            self.search(writer, false);
        }
        self.watch(writer).add(bytes, now, &|| writer.list_mapped_files());
        self.unsearched.insert(writer.id());
    }

    /// Returns the crashes since the last call. If the kernel `has_stopped`, a report counts as far as it has come.
    pub(super) fn take_crashes(&mut self, kernel: &Kernel, has_stopped: bool) -> Vec<Crash> {
        for id in std::mem::take(&mut self.unsearched) {
            let process = kernel.find_process(id).expect("a removed process is forgotten");
            if has_stopped {
                self.search_last_output(process);
            } else {
                self.search(process, kernel.is_quiet());
            }
        }
        std::mem::take(&mut self.untaken)
    }

    /// Adds the crash of a thread that has not recovered from a fault, after any report that it has printed.
    pub(super) fn examine_fault(&mut self, process: ProcessInfo<'_>, death: Death) {
        self.search_last_output(process);
        self.add_death(process, death);
    }

    /// Adds the crash with which a process ends, if it does.
    pub(super) fn examine_end(&mut self, process: ProcessInfo<'_>, end: &End, death: Option<Death>) {
        self.search_last_output(process);
        if *end == End::Exited(1)
            && let Some(line) = self.watch(process).output.tail().lines().last()
            && is_main_missing(process.list_arguments(), line)
        {
            self.missing_mains.insert(process.job(), line.to_owned());
        }
        if let Some(exit) = to_exit(end) {
            // A panic says more than the abort that follows it.
            if let Some(panic) = self.find_fatal_panic(process, exit) {
                return self.add_crash(process, Cause::Panic(panic));
            }
            // AddressSanitizer reports an invalid address from its handler, and exits there. That is one crash.
            if self.watch(process).has_just_reported(process.now()) {
                return;
            }
        }
        if let Some(death) = death {
            self.add_death(process, death);
        }
    }

    /// Finishes the search of a process that is about to be removed.
    pub(super) fn forget_process(&mut self, process: ProcessInfo<'_>) {
        self.search_last_output(process);
        self.watches.remove(&process.id());
        self.unsearched.remove(&process.id());
    }

    /// Call this only between events: the processes of a job that has ended need its output while they are removed.
    pub(super) fn forget_ended_jobs(&mut self, kernel: &Kernel) {
        self.jobs.retain(|id, _| kernel.has_job(*id));
    }

    /// Describes the end of the `first` process of a job or of the node.
    pub(super) fn describe_end(&self, first: ProcessInfo<'_>, end: End) -> JobEnd {
        let output = self.shared_output(first);
        let output_tail = output.output_tail(first.now());
        // A job that has printed more since then has done without the tool.
        let missing_tool = output_tail.lines().last().filter(|line| {
            first
                .find_missing_code(Some(&end))
                .is_some_and(|name| is_about(line, name))
                || self
                    .missing_mains
                    .get(&first.job())
                    .is_some_and(|of_main| of_main == line)
        });
        JobEnd {
            missing_tool: missing_tool.map(str::to_owned),
            logged: to_exit(&end).and_then(|exit| output.find_logged_exception(exit)),
            end,
            explanation: output.find_likely_cause(first.now()),
            gap: first.find_gap(Suspicion::Exit, &output_tail).cloned(),
            output_tail,
            output: output.text(),
            left_running: first.list_others(),
        }
    }

    pub(super) fn job_tail(&self, id: JobId) -> String {
        self.jobs.get(&id).map(|(output, _)| output.tail()).unwrap_or_default()
    }

    /// Returns the output that a process shares with the others of its job or its node.
    pub(super) fn shared_output(&self, process: ProcessInfo<'_>) -> &Output {
        match process.job() {
            Some(job) => &self.jobs[&job].0,
            None => &self.console,
        }
    }

    fn watch(&mut self, process: ProcessInfo<'_>) -> &mut Watch {
        self.watches.entry(process.id()).or_default()
    }

    fn search_last_output(&mut self, process: ProcessInfo<'_>) {
        self.watch(process).output.end_line();
        self.search(process, true);
    }

    fn search(&mut self, process: ProcessInfo<'_>, is_quiet: bool) {
        for report in self.watch(process).search(is_quiet, process.now()) {
            self.add_crash(process, report.into());
        }
        if self.watch(process).is_waiting() {
            self.unsearched.insert(process.id());
        }
    }

    fn find_fatal_panic(&mut self, process: ProcessInfo<'_>, exit: Exit) -> Option<Panic> {
        if exit == Exit::Code(1)
            && let Some(panic) = self.watch(process).take_uncaught_of_python(true)
        {
            return Some(panic);
        }
        let is_first = process.is_first();
        // Go's runtime always handles `SIGURG`, with which it preempts goroutines. Shells and most tools never do. But
        // the first process of a node without jobs may be a script that passes on how its child has ended.
        let may_be_go = process.handles(libc::SIGURG) || is_first && process.job().is_none();
        let go = |is_own: bool| match (may_be_go, is_own) {
            (false, _) => GoPanics::None,
            (true, false) => GoPanics::AtTheEnd,
            (true, true) => GoPanics::Any,
        };
        let own = &self.watches[&process.id()].output;
        let found = own.find_fatal_panic(exit, go(true));
        // A script that has failed may have had another process print for it.
        if found.is_none() && exit != Exit::Code(0) && (is_first || own.end() == 0) {
            return self.shared_output(process).find_fatal_panic(exit, go(is_first));
        }
        found
    }

    fn add_death(&mut self, process: ProcessInfo<'_>, death: Death) {
        let cause = match death {
            Death::Signal { number, function } => Cause::Signal(FatalSignal {
                number,
                function,
                explanation: self
                    .watch(process)
                    .output
                    .explain_signal(number == libc::SIGABRT, process.now()),
            }),
            Death::BrokenConnection => Cause::BrokenConnection,
            Death::EndedByParent(signal) => Cause::EndedByParent(signal),
        };
        self.add_crash(process, cause);
    }

    fn add_crash(&mut self, process: ProcessInfo<'_>, cause: Cause) {
        let now = process.now();
        self.recent.retain(|(_, at)| now <= at + ECHO_WITHIN);
        let is_printed = matches!(cause, Cause::Panic(_) | Cause::Sanitizer(_));
        let is_echo = is_printed && self.recent.iter().any(|(earlier, _)| *earlier == cause);
        if is_echo || self.untaken.len() >= UNTAKEN_MAX {
            return;
        }
        self.recent.push((cause.clone(), now));
        let mut output_tail = self.watch(process).output.output_tail(now);
        if output_tail.is_empty() {
            output_tail = self.shared_output(process).output_tail(now);
        }
        let suspicion = match &cause {
            // A failed call may lead to a null pointer, but not to a race or an overflow.
            Cause::Sanitizer(report) => (report.error == "SEGV").then_some(Suspicion::RuntimeError),
            _ if cause.is_deliberate() => Some(Suspicion::Panic),
            Cause::Panic(_) => Some(Suspicion::RuntimeError),
            _ => Some(Suspicion::Signal),
        };
        self.untaken.push(Crash {
            job: process.job(),
            child: (!process.is_first()).then(|| process.name()),
            cause,
            gap: suspicion.and_then(|it| process.find_gap(it, &output_tail)).cloned(),
            connection: process.find_connection(),
            missing_code: process.find_missing_code(None).map(str::to_owned),
            output_tail,
        });
    }
}

/// Returns `None` for an end that no runtime chooses after a panic.
fn to_exit(end: &End) -> Option<Exit> {
    match end {
        End::Exited(code) => Some(Exit::Code(*code)),
        End::Killed(libc::SIGABRT) => Some(Exit::Abort),
        _ => None,
    }
}
