//! How a host ends a job, or one child of it, while the kernel goes on.
//!
//! The stop signal goes to the first process alone, as Docker sends it. Many commands are a shell or a package manager
//! that dies of it without telling the server below. So the children of such a process get the signal in their turn,
//! and the job lasts until its last process has ended. A container has none of that help: it ends with its process 1.

use super::JobId;
use crate::abi::Siginfo;
use crate::exit::Exit;
use crate::fd::pipe::Pipe;
use crate::fd::table::Fd;
use crate::fd::{File, OpenFile};
use crate::host::{End, Host};
use crate::kernel::Kernel;
use crate::pid::{Pid, ProcessId};
use std::cell::RefCell;
use std::rc::Rc;

/// A job that its host has told to end.
#[derive(Clone, Default)]
pub(super) struct Shutdown {
    /// The latest signal that the host has sent, or 0.
    signal: i32,
    /// How its first process has ended, once it has.
    end: Option<End>,
    /// Whether all its processes are killed in the next event.
    is_killed: bool,
    /// The processes that have not had the signal yet, because another one writes to them.
    readers: Vec<Pid>,
}

impl Kernel {
    /// Sends a running job the signal that tells it to end. Its number is from 1 to 64.
    pub fn terminate_job(&mut self, id: JobId, signal: i32) {
        let job = self.jobs.running.get_mut(&id).expect("the job runs");
        // Before it has asked for its command, the process still has the host's own handlers.
        let is_killed = job.command.is_some();
        let shutdown = job.shutdown.get_or_insert_default();
        shutdown.is_killed |= is_killed;
        shutdown.signal = signal;
        let leader = job.leader;
        self.signal_from_init(leader, signal);
    }

    /// Has the next event kill all processes of a running job. Unlike with [`Self::kill_job`], the host is told.
    pub fn doom_job(&mut self, id: JobId) {
        let job = self.jobs.running.get_mut(&id).expect("the job runs");
        job.shutdown.get_or_insert_default().is_killed = true;
    }

    /// Returns the ID and the name of each process of a job but its first.
    pub fn list_children(&self, id: JobId) -> Vec<(ProcessId, String)> {
        let leader = self.jobs.running.get(&id).map(|job| job.leader);
        let children = self
            .list_processes_of(id)
            .into_iter()
            .filter(|pid| Some(*pid) != leader);
        children
            .map(|pid| (ProcessId(pid), self.processes[pid].name()))
            .collect()
    }

    /// Sends a signal to one of [those](Self::list_children).
    pub fn signal_child(&mut self, ProcessId(pid): ProcessId, signal: i32) {
        self.signal_from_init(pid, signal);
    }

    pub(crate) fn signal_from_init(&mut self, pid: Pid, signal: i32) {
        let has_init = self.find_child_of_init(pid.namespace) == Some(pid);
        let sender = if has_init { pid.namespace.init() } else { Pid::INIT };
        let mut info = Siginfo::new(signal, libc::SI_USER, pid.namespace.show(sender));
        if pid.is_in_container() {
            info.user = 0;
        }
        self.signal_process(pid, info);
    }

    /// Returns the signal by which the job of a process has been told to end, if it has.
    pub(crate) fn find_stop_signal(&self, pid: Pid) -> Option<i32> {
        Some(self.jobs[&self.processes[pid].job?].shutdown.as_ref()?.signal)
    }

    /// Returns whether the job of a process has been told to end.
    pub(crate) fn is_shutting_down(&self, pid: Pid) -> bool {
        self.find_stop_signal(pid).is_some()
    }

    /// Ends a process of a job that is shutting down, and with the last one the job.
    pub(crate) fn exit_in_shutdown(&mut self, pid: Pid, exit: Exit, end: End, host: &mut dyn Host) {
        let id = self.processes[pid].job.expect("only a job shuts down");
        let is_last = self.list_processes_of(id) == [pid];
        let job = self.jobs.running.get_mut(&id).expect("a job outlives its processes");
        let shutdown = job.shutdown.as_mut().expect("it is shutting down");
        let is_first = job.leader == pid;
        let signal = shutdown.signal;
        let has_died = end == End::Killed(signal);
        if is_first {
            shutdown.end = Some(end.clone());
        }
        // While the first process runs, another may leave children behind on purpose.
        let leaves_children = has_died || shutdown.end.is_some();
        if is_last {
            // A wrapper that has merely died of the signal says less than the server below it.
            let of_first = shutdown.end.take().filter(|end| *end != End::Killed(signal));
            let end = of_first.unwrap_or(end);
            host.end_job(id, self.describe_process(pid), end);
            return self.remove_job(id, host);
        }
        // A process that a double fork has left to init would otherwise never hear of the shutdown.
        let is_orphaned = |parent: Pid| leaves_children && parent == pid || is_first && parent == Pid::INIT;
        let mut orphans = self.list_processes_of(id);
        orphans.retain(|other| *other != pid && is_orphaned(self.processes[*other].family.parent));
        self.remove_process(pid, exit, host);
        let mut readers = std::mem::take(&mut self.find_shutdown(id).readers);
        readers.retain(|reader| self.processes.find(*reader).is_some());
        let others = self.list_processes_of(id);
        for process in std::mem::take(&mut readers).into_iter().chain(orphans) {
            if self.is_needed_as_reader(process, &others) {
                readers.push(process);
            } else if signal != 0 {
                self.signal_from_init(process, signal);
            }
        }
        self.find_shutdown(id).readers = readers;
    }

    fn find_shutdown(&mut self, id: JobId) -> &mut Shutdown {
        let job = self.jobs.running.get_mut(&id).expect("a job outlives its processes");
        job.shutdown.as_mut().expect("it is shutting down")
    }

    /// Returns whether a process reads what one of its siblings prints, as in `server | tee`, or has yet to read what
    /// one has printed. A server that is fed through a pipe gets the signal once its writer has ended.
    fn is_needed_as_reader(&self, reader: Pid, others: &[Pid]) -> bool {
        let is_input = |_, open: &OpenFile| open.is_readable();
        let inputs = self.list_pipes(reader, &is_input);
        // A server may read the output of its own children.
        let is_sibling = |other: &&Pid| **other != reader && self.processes[**other].family.parent != reader;
        let is_output = |fd: Fd, _: &OpenFile| fd == Fd(1) || fd == Fd(2);
        let mut outputs = others
            .iter()
            .filter(is_sibling)
            .flat_map(|writer| self.list_pipes(*writer, &is_output));
        let standard_input = self.list_pipes(reader, &|fd, _| fd == Fd(0));
        outputs.any(|output| inputs.iter().any(|input| Rc::ptr_eq(input, &output)))
            || standard_input.iter().any(|input| input.borrow().measure_input() > 0)
    }

    fn list_pipes(&self, pid: Pid, is_wanted: &dyn Fn(Fd, &OpenFile) -> bool) -> Vec<Rc<RefCell<Pipe>>> {
        let mut pipes = Vec::new();
        for (fd, open) in self.processes[pid].descriptors.list() {
            if let File::Pipe(end) = &*open.file.borrow()
                && is_wanted(fd, open)
            {
                pipes.push(Rc::clone(&end.pipe));
            }
        }
        pipes
    }

    /// Kills the jobs that are [doomed](Self::doom_job).
    pub(crate) fn kill_doomed_jobs(&mut self, host: &mut dyn Host) {
        let is_doomed = |job: &super::Job| job.shutdown.as_ref().is_some_and(|it| it.is_killed);
        while let Some((&id, _)) = self.jobs.running.iter().find(|(_, job)| is_doomed(job)) {
            let any = self.list_processes_of(id)[0];
            host.end_job(id, self.describe_process(any), End::Killed(libc::SIGKILL));
            self.remove_job(id, host);
        }
    }
}
