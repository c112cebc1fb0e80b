//! What the kernel can tell its host about a crash: which process it is, and which signal has ended it.
//!
//! The kernel reads no output, and so knows nothing of panics and exceptions. The host finds those in what a process
//! [writes](crate::Host::take_output), and decides whether a crash fails the run.

pub(crate) mod ending;
pub(crate) mod setbacks;
pub(crate) mod symbols;

use crate::gaps::{Gap, Suspicion};
use crate::host::End;
use crate::job::JobId;
use crate::kernel::Kernel;
use crate::pid::{Pid, ProcessId};
use crate::thread::State;
use setbacks::Connection;

/// A signal that has ended a process, or has started a handler in which the process has ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Death {
    /// A signal that nobody has sent to end the process.
    Signal {
        /// The signal's number.
        number: i32,
        /// If an instruction has caused the signal: its function, or the name of its file if that has no symbols.
        function: Option<String>,
    },
    /// The process is a child, and has got `SIGPIPE` from a socket.
    BrokenConnection,
    /// The parent has ended the process with this signal, which otherwise means a crash.
    EndedByParent(i32),
}

/// What a host can ask about a live process.
#[derive(Clone, Copy)]
pub struct ProcessInfo<'a> {
    kernel: &'a Kernel,
    pid: Pid,
}

impl<'a> ProcessInfo<'a> {
    /// Returns what tells it from all other processes.
    pub fn id(self) -> ProcessId {
        ProcessId(self.pid)
    }

    /// Returns the name of its executable.
    pub fn name(self) -> String {
        self.kernel.processes[self.pid].name()
    }

    /// Returns the job that it or one of its ancestors was started for.
    pub fn job(self) -> Option<JobId> {
        self.kernel.processes[self.pid].job
    }

    /// Returns whether it is the first of its job, or without a job the first of the node.
    pub fn is_first(self) -> bool {
        let kernel = self.kernel;
        self.pid
            == self
                .job()
                .map_or(kernel.processes.first, |job| kernel.jobs[&job].leader)
    }

    /// Returns the names of the other processes of its job, or without a job those of the node.
    pub fn list_others(self) -> Vec<String> {
        let all = self.kernel.processes.list();
        let others = all.filter(|other| other.job == self.job() && other.pid != self.pid);
        others.map(crate::process::Process::name).collect()
    }

    /// Returns whether it has a handler for a signal.
    pub fn handles(self, signal: i32) -> bool {
        self.kernel.processes[self.pid].actions.get(signal).has_handler()
    }

    /// Returns the paths of the real files that it has mapped. This reads the real `/proc`, and so is slow.
    pub fn list_mapped_files(self) -> Vec<String> {
        symbols::list_files(&self.kernel.threads[self.kernel.processes[self.pid].leader].tracee)
    }

    /// Returns its call that has just failed for lack of support, if that may explain what it has done since. A path
    /// in `output_tail` makes a failed call for that path more suspect.
    pub fn find_gap(self, suspicion: Suspicion, output_tail: &str) -> Option<&'a Gap> {
        self.kernel
            .gaps
            .find_recent(self.pid, suspicion, self.kernel.clock.now(), output_tail)
    }

    /// Returns how it has lately fared as a client.
    pub fn find_connection(self) -> Connection {
        self.kernel.processes[self.pid].setbacks.find_connection(self.now())
    }

    /// Returns the file name of the latest program or library that it, or a descendant, has needed and not found.
    pub fn find_missing_code(self, end: Option<&End>) -> Option<&'a str> {
        let code = match end {
            Some(End::Exited(code)) => Some(*code),
            _ => None,
        };
        self.kernel.processes[self.pid].setbacks.find_missing(code)
    }

    /// Returns the arguments with which its program was started, from `argv[0]` on.
    pub fn list_arguments(self) -> &'a [Vec<u8>] {
        &self.kernel.processes[self.pid].program.arguments
    }

    /// Returns the time of its [kernel](Kernel::now).
    pub fn now(self) -> u64 {
        self.kernel.now()
    }
}

impl Kernel {
    pub(crate) fn describe_process(&self, pid: Pid) -> ProcessInfo<'_> {
        ProcessInfo { kernel: self, pid }
    }

    /// Returns the process with this [ID](ProcessInfo::id), unless it is gone.
    pub fn find_process(&self, ProcessId(pid): ProcessId) -> Option<ProcessInfo<'_>> {
        self.processes
            .find(pid)
            .map(|process| self.describe_process(process.pid))
    }

    /// Returns the first process, if the node has booted with one. It can still be asked after it has ended the node.
    pub fn first_process(&self) -> Option<ProcessInfo<'_>> {
        self.find_process(ProcessId(self.processes.first))
    }

    /// Returns the nanoseconds on a clock that never steps, as of the latest event.
    pub fn now(&self) -> u64 {
        self.clock.now().as_nanos()
    }

    /// Returns whether every thread waits for something. One that is only held up may be in the middle of a report.
    pub fn is_quiet(&self) -> bool {
        let mut threads = self.threads.list();
        !threads.any(|(_, thread)| matches!(thread.schedule.state(), State::Ready(_) | State::Late(..)))
    }
}
