//! The threads and processes that the caller starts and ends.

use super::Caller;
use crate::exit::Exit;
use crate::outcome::{Effect, Outcome, SyscallError, lose_control};
use crate::process::Process;
use crate::thread::{Resumption, ThreadId};
use squall_tracer::Tracee;

impl Caller<'_> {
    /// Shows the program that the caller has just executed the fixed processor.
    pub(crate) fn fix_processor(&mut self) {
        self.thread().tracee.fix_processor();
    }

    /// Returns whether the caller's process is the first of a job.
    pub(crate) fn leads_job(&self) -> bool {
        let process = self.kernel.describe_process(self.pid);
        process.job().is_some() && process.is_first()
    }

    /// Adds a ready thread with the caller's name: one of the caller's process, or else the first of a new process.
    pub(crate) fn add_thread(&mut self, tracee: Tracee, is_sibling: bool) -> ThreadId {
        let name = self.thread().name.clone();
        self.kernel
            .threads
            .add(tracee, self.pid.namespace, is_sibling.then_some(self.pid), name)
    }

    pub(crate) fn add_process(&mut self, child: Process) {
        self.kernel.processes.insert(child);
        // The child may run before its parent.
        self.effect.raise_to(Effect::SeenByOthers);
    }

    pub(crate) fn exit_thread(&mut self, code: i32) -> Outcome {
        self.kernel.exit_thread(self.id, code, self.host)?;
        Err(SyscallError::Exited)
    }

    pub(crate) fn exit_process(&mut self, code: i32) -> Outcome {
        self.kernel.exit_process(self.pid, Exit::Code(code), self.host)?;
        Err(SyscallError::Exited)
    }

    /// Ends all threads of the process but the first, which becomes the caller. Returns whether there were any.
    pub(crate) fn end_other_threads(&mut self) -> Outcome<bool> {
        let leader = self.process().leader;
        let kernel = &mut *self.kernel;
        // A handler of a crash may start a debugger or the program anew, and then no end would show the crash.
        kernel.examine_abandoned_handler(self.id, self.host);
        let others: Vec<ThreadId> = kernel.threads.list_of(self.pid).map(|(id, _)| id).skip(1).collect();
        if self.id != leader {
            // The leader's own call is over, so neither a sync nor a child of `vfork` may answer it later.
            kernel.files.abandon_syncs(leader);
            for child in kernel.processes.list_mut() {
                child.vfork_parent.take_if(|parent| *parent == leader);
            }
            kernel.threads.replace_leader(leader, self.id);
            // On Linux it is the leader that ends, and the caller that lives on with its children.
            kernel.hand_over_children(self.pid, leader);
            for child in kernel.processes.list_mut() {
                if child.parent_thread == Some(self.id) {
                    child.parent_thread = Some(leader);
                }
            }
            self.id = leader;
        }
        for id in &others {
            kernel.release_futexes(*id);
            kernel.threads.remove(*id).tracee.end_thread().map_err(lose_control)?;
            kernel.hand_over_children(self.pid, *id);
        }
        Ok(!others.is_empty())
    }

    /// Ends an `execve` whose own thread is [gone](Self::end_other_threads). The new program waits for its turn.
    pub(crate) fn go_on_as_leader(&mut self) -> Outcome {
        self.kernel.threads.make_ready(self.id, Resumption::Plain);
        Err(SyscallError::Exited)
    }

    /// Lets the thread go on that has started the caller's process by `vfork`, if one waits.
    pub(crate) fn release_vfork_parent(&mut self) {
        self.kernel.release_vfork_parent(self.pid);
    }
}
