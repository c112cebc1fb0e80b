//! The signals that the caller sends, blocks and takes.

use super::Caller;
use crate::abi::Siginfo;
use crate::pid::Pid;
use crate::signal::SignalSet;
use crate::thread::ThreadId;

impl Caller<'_> {
    pub(crate) fn signal_process(&mut self, pid: Pid, info: Siginfo) {
        if !self.is_dropped(pid, &info) {
            self.kernel.signal_process(pid, info);
        }
    }

    pub(crate) fn signal_thread(&mut self, id: ThreadId, info: Siginfo) {
        if !self.is_dropped(self.kernel.threads[id].pid, &info) {
            self.kernel.signal_thread(id, info);
        }
    }

    /// pid_namespaces(7): `SIGKILL` and `SIGSTOP` reach process 1 only from outside, and no caller is there.
    fn is_dropped(&mut self, receiver: Pid, info: &Siginfo) -> bool {
        if !self.kernel.processes.find(receiver).is_some_and(|it| it.is_unkillable) {
            return false;
        }
        if receiver == self.pid {
            self.kernel.note_own_signal_of_init(self.id, info.signal);
        }
        SignalSet::UNBLOCKABLE.has(info.signal)
    }

    /// Sends a signal to process 1, if that is an [init](crate::Container::has_init). Returns whether it is.
    pub(crate) fn signal_init(&mut self, signal: i32) -> bool {
        let Some(command) = self.kernel.find_child_of_init(self.pid.namespace) else {
            return false;
        };
        // An init passes on each signal that it can catch, but that of its own children.
        if signal != 0 && signal != libc::SIGCHLD && !SignalSet::UNBLOCKABLE.has(signal) {
            self.kernel.signal_from_init(command, signal);
        }
        true
    }

    /// Returns what the receiver learns of a signal that the caller sends.
    pub(crate) fn describe_signal(&self, signal: i32, code: i32) -> Siginfo {
        Siginfo {
            user: self.kernel.processes[self.pid].credentials.user.real,
            ..Siginfo::new(signal, code, self.pid.number)
        }
    }

    /// Notes that the caller gets a signal only because it is in the group to which it sends. That is no crash.
    pub(crate) fn note_signal_to_own_group(&mut self, signal: i32) {
        self.kernel.note_signal_to_own_group(self.pid, signal);
    }

    /// Notes that a handler has returned, so the thread has recovered from what had caused the signal.
    pub(crate) fn note_return_from_handler(&mut self) {
        self.kernel.note_return_from_handler(self.id);
    }

    /// Returns whether the thread would take a signal if it went on now.
    pub(crate) fn has_signal(&self) -> bool {
        !self.kernel.list_deliverable(self.id).is_empty()
    }

    pub(crate) fn dequeue_signal(&mut self, wanted: SignalSet) -> Option<Siginfo> {
        self.kernel.dequeue_signal(self.id, wanted)
    }

    /// Drops pending signals from the process and from all its threads.
    pub(crate) fn discard_signals(&mut self, signals: SignalSet) {
        self.kernel.discard_signals(self.pid, signals);
    }

    pub(crate) fn set_mask(&mut self, mask: SignalSet) {
        self.kernel.set_mask(self.id, mask);
    }
}
