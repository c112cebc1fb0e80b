//! Sends signals, chooses the thread that takes each, and acts on them when that thread next runs.

use super::{CONTINUED, Disposition, SignalSet};
use crate::abi::{Sigaction, Siginfo};
use crate::exit::Exit;
use crate::host::{End, Host};
use crate::kernel::Kernel;
use crate::outcome::lose_control;
use crate::pid::Pid;
use crate::scheduler::Next;
use crate::thread::{Resumption, State, ThreadId, Wait};
use bytemuck::Zeroable;
use rustix::io::Errno;

/// Where a `ucontext_t` has the mask that is restored when the handler returns.
pub(crate) const MASK_IN_CONTEXT: u64 = 296;
/// A handler's frame has its return address, and then that context.
const CONTEXT_IN_FRAME: u64 = 8;

/// Which of its signals a thread takes.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Signals {
    All,
    /// Only those that it cannot notice, since its call is still open.
    WithoutHandlers,
}

impl Kernel {
    /// Sends a signal to a process, unless that has ended.
    pub(crate) fn signal_process(&mut self, pid: Pid, info: Siginfo) {
        let Some(process) = self.processes.find(pid) else {
            return;
        };
        if self.admit_signal(process.leader, &info) {
            self.processes.get(pid).pending.add(info);
            self.wake_for_signals(pid);
        }
    }

    pub(crate) fn signal_thread(&mut self, id: ThreadId, info: Siginfo) {
        let pid = self.threads[id].pid;
        // `SIGKILL` and `SIGSTOP` act on the whole process, even if the thread itself cannot run.
        if SignalSet::UNBLOCKABLE.has(info.signal) {
            self.signal_process(pid, info);
        } else if self.admit_signal(id, &info) {
            self.threads.get(id).pending.add(info);
            self.wake_for_signals(pid);
        }
    }

    /// Does what sending a signal does at once, and returns whether the signal becomes pending.
    fn admit_signal(&mut self, id: ThreadId, info: &Siginfo) -> bool {
        let pid = self.threads[id].pid;
        let signal = info.signal;
        self.note_sender(pid, info);
        self.processes.signals_sent += 1;
        // POSIX: `SIGCONT` continues a process when it is sent, even if it is blocked or ignored, and drops pending
        // stops.
        if signal == libc::SIGCONT {
            self.discard_signals(pid, SignalSet::STOPPING);
            if self.continue_process(pid) {
                self.report_change(pid, CONTINUED);
            }
        } else if signal == libc::SIGKILL {
            // A stopped process must get a turn in order to die. Its parent is told of no continuation.
            self.continue_process(pid);
        } else if SignalSet::STOPPING.has(signal) {
            // POSIX: a stop signal drops a pending `SIGCONT`.
            self.discard_signals(pid, SignalSet::of(&[libc::SIGCONT]));
        }
        // A blocked signal is kept even if it is ignored: it may be waited for, or have a handler by then.
        self.threads[id].mask.has(signal) || self.processes[pid].find_disposition(signal) != Disposition::Ignore
    }

    pub(crate) fn discard_signals(&mut self, pid: Pid, signals: SignalSet) {
        self.processes.get(pid).pending.discard(signals);
        let ids: Vec<ThreadId> = self.threads.list_of(pid).map(|(id, _)| id).collect();
        for id in ids {
            self.threads.get(id).pending.discard(signals);
        }
    }

    /// Chooses a thread for each pending signal of a process, and ends the waits of those that have one to take.
    pub(crate) fn wake_for_signals(&mut self, pid: Pid) {
        let shared = self.processes[pid].pending.to_set();
        for signal in shared.list() {
            // signal(7): a signal for a process goes to any one thread that does not block it.
            let mut willing = self
                .threads
                .list_of(pid)
                .filter(|(_, it)| !it.mask.has(signal) && !matches!(it.schedule.state(), State::Zombie));
            // As on Linux, the first thread is preferred.
            if let Some((id, first)) = willing.next()
                && !first.is_signalled
                && !willing.any(|(_, other)| other.is_signalled)
            {
                drop(willing);
                self.threads.get(id).is_signalled = true;
            }
        }
        self.threads.wake_all(|thread, wait| {
            let own = thread.pending.to_set();
            // sigtimedwait(2) takes a signal although it is blocked.
            let is_awaited = matches!(wait, Wait::Signal(wanted) if !((own | shared) & *wanted).is_empty());
            let offered = if thread.is_signalled { own | shared } else { own };
            thread.pid == pid && wait.is_interruptible() && (is_awaited || !(offered - thread.mask).is_empty())
        });
    }

    /// Returns the signals that a thread would take if it went on now.
    pub(crate) fn list_deliverable(&self, id: ThreadId) -> SignalSet {
        let thread = &self.threads[id];
        let mut offered = thread.pending.to_set();
        if thread.is_signalled {
            offered = offered | self.processes[thread.pid].pending.to_set();
        }
        offered - thread.mask
    }

    /// Returns whether a signal would take effect if a thread went on now.
    pub(crate) fn has_signal(&self, id: ThreadId) -> bool {
        !self.list_deliverable(id).is_empty()
    }

    /// Returns the action of the handler that a thread would start first.
    pub(crate) fn find_next_handler(&self, id: ThreadId) -> Option<Sigaction> {
        let actions = &self.processes[self.threads[id].pid].actions;
        let mut deliverable = self.list_deliverable(id).list().map(|signal| actions.get(signal));
        deliverable.find(Sigaction::has_handler)
    }

    /// Takes one of these signals for a thread: one of its own, or else one of its process.
    pub(crate) fn dequeue_signal(&mut self, id: ThreadId, wanted: SignalSet) -> Option<Siginfo> {
        let thread = self.threads.get(id);
        let own = thread.pending.take(wanted);
        own.or_else(|| self.processes.get(thread.pid).pending.take(wanted))
    }

    pub(crate) fn set_mask(&mut self, id: ThreadId, mask: SignalSet) {
        let thread = self.threads.get(id);
        // sigprocmask(2): attempts to block `SIGKILL` or `SIGSTOP` are silently ignored.
        thread.mask = mask - SignalSet::UNBLOCKABLE;
        let pid = thread.pid;
        let shared = self.processes[pid].pending.to_set();
        if !shared.is_empty() {
            // A thread that unblocks a pending signal takes it before the call returns. One that blocks it hands it on.
            thread.is_signalled = !(shared - thread.mask).is_empty();
            self.wake_for_signals(pid);
        }
    }

    /// Ends the mask of a call such as `ppoll`, if the thread has one.
    pub(crate) fn restore_mask(&mut self, id: ThreadId) {
        if let Some(mask) = self.threads.get(id).saved_mask.take() {
            self.set_mask(id, mask);
        }
    }

    /// Acts on the signals of a thread that is about to run. If its process is stopped, it goes on as `later` says.
    pub(crate) fn take_signals(
        &mut self,
        id: ThreadId,
        which: Signals,
        later: Resumption,
        host: &mut dyn Host,
    ) -> Result<Next, End> {
        let pid = self.threads[id].pid;
        loop {
            let process = &self.processes[pid];
            // Each thread of a stopped process stops when its turn comes. Most that wait go on waiting.
            if process.is_stopped {
                let thread = &self.threads[id];
                let later = match (later, thread.progress.moved) {
                    (Resumption::Retry, 0) if thread.is_interrupted_by_stop() => Resumption::Answer(Err(Errno::INTR)),
                    // A call that has moved anything says how much, as it does after a handler.
                    (Resumption::Retry, moved) if thread.is_interrupted_by_stop() => {
                        Resumption::Answer(Ok(moved as i64))
                    }
                    _ => later,
                };
                self.threads.stop(id, later);
                return Ok(Next::GivesWay);
            }
            // Once this is sent, no thread of the process runs another instruction.
            let is_killed = process.pending.to_set().has(libc::SIGKILL);
            let deliverable = self.list_deliverable(id);
            let is_taken = |signal: &i32| which == Signals::All || !process.actions.get(*signal).has_handler();
            let signal = match (is_killed, deliverable.is_empty()) {
                (true, _) => Some(libc::SIGKILL),
                (false, true) => None,
                (false, false) => deliverable.list().find(is_taken),
            };
            let Some(signal) = signal else {
                if which == Signals::All {
                    self.threads.get(id).is_signalled = false;
                    if self.threads[id].saved_mask.is_some() {
                        // The thread's own mask may let other signals through.
                        self.restore_mask(id);
                        continue;
                    }
                }
                return Ok(Next::GoesOn);
            };
            let disposition = process.find_disposition(signal);
            let info = self
                .dequeue_signal(id, SignalSet::of(&[signal]))
                .expect("it is pending");
            match disposition {
                // The signal was blocked when it was sent, or its action has changed since.
                Disposition::Ignore => {}
                Disposition::Stop => {
                    self.processes.get(pid).is_stopped = true;
                    self.threads.wake_all(|thread, wait| {
                        thread.pid == pid && wait.is_interruptible() && thread.is_interrupted_by_stop()
                            // A thread that spins has no open call.
                            && !matches!(wait, Wait::Memory)
                    });
                    self.report_change(pid, libc::W_STOPCODE(signal));
                }
                Disposition::Terminate => return self.terminate(pid, signal, host),
                Disposition::Handle => {
                    let tracee = &mut self.threads.get(id).tracee;
                    let has_frame = tracee.handle_signal(signal, &bytemuck::cast(info));
                    // The stack has no room for the handler's frame. Linux then kills the process with `SIGSEGV`.
                    if !has_frame.map_err(lose_control)? {
                        return self.terminate(pid, libc::SIGSEGV, host);
                    }
                    self.begin_handler(id, signal)?;
                }
            }
        }
    }

    /// Acts on a signal that a thread's own instruction has caused. It can be neither ignored nor put off.
    pub(crate) fn take_fault(&mut self, id: ThreadId, signal: i32, host: &mut dyn Host) -> Result<Next, End> {
        let thread = self.threads.get(id);
        let pid = thread.pid;
        thread.note_fault(signal);
        // Linux kills a process that blocks or ignores the signal of a fault, since the instruction would only fault
        // again.
        if thread.mask.has(signal) || !self.processes[pid].actions.get(signal).has_handler() {
            return self.terminate(pid, signal, host);
        }
        if !thread.tracee.handle_fault(signal).map_err(lose_control)? {
            return self.terminate(pid, libc::SIGSEGV, host);
        }
        self.begin_handler(id, signal)?;
        Ok(Next::GoesOn)
    }

    fn terminate(&mut self, pid: Pid, signal: i32, host: &mut dyn Host) -> Result<Next, End> {
        self.exit_process(pid, Exit::Signal(signal), host)?;
        Ok(Next::GivesWay)
    }

    /// Completes the frame that Linux has built, and gives the thread the handler's mask.
    fn begin_handler(&mut self, id: ThreadId, signal: i32) -> Result<(), End> {
        self.note_handler(id, signal);
        let thread = self.threads.get(id);
        let action = self.processes.get(thread.pid).actions.get_mut(signal);
        // sigsuspend(2): after the handler, the thread gets the mask from before its call.
        let restored = thread.saved_mask.take().unwrap_or(thread.mask);
        let address = thread.tracee.stack_pointer() + CONTEXT_IN_FRAME + MASK_IN_CONTEXT;
        let memory = thread.tracee.memory();
        memory.write(address, &restored.0.to_ne_bytes()).map_err(lose_control)?;
        // sigaction(2): during a handler, `sa_mask` is blocked too, and so is the signal itself unless `SA_NODEFER` is
        // set.
        let mut mask = thread.mask | SignalSet(action.mask);
        if !action.has_flag(libc::SA_NODEFER) {
            mask = mask | SignalSet::of(&[signal]);
        }
        if action.has_flag(libc::SA_RESETHAND) {
            action.handler = Sigaction::zeroed().handler;
        }
        self.set_mask(id, mask);
        Ok(())
    }

    /// Lets a stopped process run again, and returns whether it was stopped.
    fn continue_process(&mut self, pid: Pid) -> bool {
        let mut stopped = Vec::new();
        for (id, thread) in self.threads.list_of(pid) {
            if let State::Stopped(resumption) = *thread.schedule.state() {
                stopped.push((id, resumption));
            }
        }
        for (id, resumption) in stopped {
            self.threads.make_ready(id, resumption);
        }
        std::mem::take(&mut self.processes.get(pid).is_stopped)
    }

    /// Tells the parent of a process that has been stopped or continued.
    fn report_change(&mut self, pid: Pid, status: i32) {
        let process = self.processes.get(pid);
        process.unreported = Some(status);
        let parent = process.family.parent;
        let user = process.credentials.user.real;
        if let Some(process) = self.processes.find(parent) {
            // sigaction(2): `SA_NOCLDSTOP` keeps back the signal, but `wait` still reports the change.
            let wants_signal = !process.actions.get(libc::SIGCHLD).has_flag(libc::SA_NOCLDSTOP);
            self.tell_parent(parent, wants_signal.then(|| Siginfo::of_child(pid, user, status)));
        }
    }
}
