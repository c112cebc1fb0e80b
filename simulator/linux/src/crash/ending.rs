//! Tells from how a process ends whether it has crashed.
//!
//! A signal alone does not tell. The JVM and Go handle `SIGSEGV` and go on, other programs handle it and exit, and
//! processes end each other with signals all the time.

use super::{Death, symbols};
use crate::abi::Siginfo;
use crate::clock::KernelTime;
use crate::exit::Exit;
use crate::fd::File;
use crate::fd::table::Fd;
use crate::host::{End, Host};
use crate::kernel::Kernel;
use crate::pid::Pid;
use crate::signal::SignalSet;
use crate::thread::{State, Thread, ThreadId};
use std::time::Duration;

/// The signals that mean a mistake of the process that gets them.
const OF_MISTAKES: SignalSet = SignalSet::of(&[
    libc::SIGABRT,
    libc::SIGBUS,
    libc::SIGFPE,
    libc::SIGILL,
    libc::SIGSEGV,
    libc::SIGSYS,
    libc::SIGTRAP,
]);
/// How far below its frame the stack of a handler may reach.
const HANDLER_STACK_BYTES_MAX: u64 = 256 << 10;
/// The place of the instruction pointer among the registers of a core file.
const INSTRUCTION_POINTER: usize = 16;
/// If process 1 ends so soon after a signal by which it has tried to, that signal is the cause.
const SURVIVED_FOR: Duration = Duration::from_secs(1);

/// A signal of a mistake by which process 1 has tried to end itself, as in `abort`. Linux ignores it. The C library
/// then runs an invalid instruction, and Go exits, neither of which says what has gone wrong.
#[derive(Clone)]
pub(crate) struct SurvivedSignal {
    signal: i32,
    /// What the host would have been told if the signal had ended the process.
    death: Death,
    at: KernelTime,
}

/// A signal of a mistake that a thread has got, and from which it has not recovered.
#[derive(Clone, Copy)]
pub(crate) struct Mistake {
    signal: i32,
    /// The address of the instruction, if one has caused the signal, and the stack pointer at that time.
    instruction: Option<(u64, u64)>,
    /// Once its handler has started: the address of the handler's frame, and the return address in it.
    frame: Option<(u64, u64)>,
    /// Whether the signal is blocked while that handler runs.
    is_blocked_in_handler: bool,
}

impl Thread {
    /// Returns the mistake whose handler still runs. A handler may leave by `siglongjmp`, which no call shows.
    fn find_unrecovered(&self) -> Option<Mistake> {
        let mistake = self.mistake?;
        let Some((frame, return_address)) = mistake.frame else {
            return Some(mistake);
        };
        let depth = frame.checked_sub(self.tracee.stack_pointer())?;
        (depth < HANDLER_STACK_BYTES_MAX && symbols::read_word(&self.tracee, frame) == Some(return_address))
            .then_some(mistake)
    }

    /// Like [`Self::find_unrecovered`], for a thread that does not end by a signal. A handler unblocks its signal only
    /// to raise it again, or as it leaves by `siglongjmp`.
    fn find_handler(&self) -> Option<Mistake> {
        self.find_unrecovered()
            .filter(|it| !it.is_blocked_in_handler || self.mask.has(it.signal))
    }

    /// Notes a signal that its own instruction has caused. One in the handler of another only follows from that.
    pub(crate) fn note_fault(&mut self, signal: i32) {
        self.mistake = self.find_handler().or(Some(Mistake {
            signal,
            instruction: Some((
                self.tracee.list_registers()[INSTRUCTION_POINTER],
                self.tracee.stack_pointer(),
            )),
            frame: None,
            is_blocked_in_handler: false,
        }));
    }
}

impl Kernel {
    /// Notes that a thread is at the first instruction of a handler.
    pub(crate) fn note_handler(&mut self, id: ThreadId, signal: i32) {
        if !OF_MISTAKES.has(signal) {
            return;
        }
        let is_expected = self.processes[self.threads[id].pid].expected_signals.has(signal);
        let is_blocked = !self.processes[self.threads[id].pid]
            .actions
            .get(signal)
            .has_flag(libc::SA_NODEFER);
        let thread = self.threads.get(id);
        let sent = Mistake {
            signal,
            instruction: None,
            frame: None,
            is_blocked_in_handler: false,
        };
        thread.mistake = thread.find_unrecovered().or((!is_expected).then_some(sent));
        let frame = thread.tracee.stack_pointer();
        let return_address = symbols::read_word(&thread.tracee, frame).unwrap_or(0);
        if let Some(mistake) = thread.mistake.as_mut().filter(|it| it.frame.is_none()) {
            mistake.frame = Some((frame, return_address));
            mistake.is_blocked_in_handler = is_blocked;
        }
    }

    /// Notes that a handler has returned, which has taken the return address from its frame.
    pub(crate) fn note_return_from_handler(&mut self, id: ThreadId) {
        let thread = &self.threads[id];
        let frame = thread.tracee.stack_pointer().wrapping_sub(size_of::<u64>() as u64);
        let Some(mistake) = thread
            .mistake
            .filter(|it| it.frame.is_some_and(|(own, _)| own == frame))
        else {
            return;
        };
        // A handler that has raised its signal again returns only to die of it.
        let process = &self.processes[thread.pid];
        let is_pending = (thread.pending.to_set() | process.pending.to_set()).has(mistake.signal);
        let is_fatal = is_pending && !process.actions.get(mistake.signal).has_handler();
        self.threads.get(id).mistake = is_fatal.then_some(Mistake {
            frame: None,
            is_blocked_in_handler: false,
            ..mistake
        });
    }

    /// Tells the host if a thread is in the handler of an invalid address or the like, and is about to end, to start
    /// another program, or to wait for ever. The process goes on then, and so has no end that could be examined.
    pub(crate) fn examine_abandoned_handler(&mut self, id: ThreadId, host: &mut dyn Host) {
        let Some(mistake) = self.threads[id].find_handler().filter(|it| it.instruction.is_some()) else {
            return;
        };
        let function = self.name_function(id, mistake);
        self.threads.get(id).mistake = None;
        let death = Death::Signal {
            number: mistake.signal,
            function,
        };
        host.note_fault(self.describe_process(self.threads[id].pid), death);
    }

    fn name_function(&self, id: ThreadId, mistake: Mistake) -> Option<String> {
        let (address, stack) = mistake.instruction?;
        Some(symbols::name_function(&self.threads[id].tracee, address, stack))
    }

    /// Notes a signal that is sent to a process. If another process sends it, it may end the receiver on purpose.
    pub(crate) fn note_sender(&mut self, receiver: Pid, info: &Siginfo) {
        // A sender outside the receiver's namespace has the number 0, as a parent there does.
        let sender = info.pid;
        let parent = receiver.namespace.show(self.processes[receiver].family.parent);
        let is_of_other =
            [libc::SI_USER, libc::SI_TKILL, libc::SI_QUEUE].contains(&info.code) && sender != receiver.number;
        if is_of_other && (!OF_MISTAKES.has(info.signal) || sender == parent) {
            self.expect_signal(receiver, info.signal);
        }
    }

    /// Notes a signal that a thread of process 1 sends to that process.
    pub(crate) fn note_own_signal_of_init(&mut self, id: ThreadId, signal: i32) {
        let pid = self.threads[id].pid;
        let is_default = self.processes[pid].actions.get(signal).handler == libc::SIG_DFL as u64;
        if !OF_MISTAKES.has(signal) || !is_default || self.find_survived_signal(pid).is_some() {
            return;
        }
        // The handler of an invalid address may end in `abort`.
        let mistake = self.threads[id].find_unrecovered();
        let death = Death::Signal {
            number: mistake.map_or(signal, |it| it.signal),
            function: mistake.and_then(|it| self.name_function(id, it)),
        };
        let at = self.clock.now();
        self.processes.get(pid).survived_signal = Some(SurvivedSignal { signal, death, at });
    }

    fn find_survived_signal(&self, pid: Pid) -> Option<&SurvivedSignal> {
        let survived = self.processes[pid].survived_signal.as_ref();
        survived.filter(|it| self.clock.now() <= it.at + SURVIVED_FOR)
    }

    /// Returns how a process would end if it were not process 1. No program can tell, since all end with that one.
    pub(crate) fn find_intended_exit(&self, pid: Pid, exit: Exit) -> Exit {
        match (self.find_survived_signal(pid), exit) {
            (None, _) | (_, Exit::Code(0) | Exit::Signal(libc::SIGKILL)) => exit,
            (Some(survived), _) => Exit::Signal(survived.signal),
        }
    }

    /// Notes that a process has sent a signal to its whole group. That is meant for the others, but reaches it too.
    pub(crate) fn note_signal_to_own_group(&mut self, sender: Pid, signal: i32) {
        if !OF_MISTAKES.has(signal) {
            self.expect_signal(sender, signal);
        }
    }

    /// The process may also handle the signal, clean up, and raise it again.
    fn expect_signal(&mut self, pid: Pid, signal: i32) {
        let expected = &mut self.processes.get(pid).expected_signals;
        *expected = *expected | SignalSet::of(&[signal]);
    }

    /// Tells the host how a process ends. The process must still have its threads.
    pub(crate) fn examine_end(&mut self, pid: Pid, end: &End, host: &mut dyn Host) {
        host.note_end(self.describe_process(pid), end, self.examine_signal(pid, end));
        // A wrapper such as a shell or `timeout` ends as its child has.
        let parent = self.processes[pid].family.parent;
        if self.processes.find(parent).is_some() && *end != End::Exited(0) {
            self.gaps.pass_on(pid, parent);
            if let Some(name) = self.describe_process(pid).find_missing_code(Some(end)) {
                let name = name.to_owned();
                self.processes.get(parent).setbacks.inherit_missing(name);
            }
            if let End::Killed(signal) = end {
                self.expect_signal(parent, *signal);
            }
        }
    }

    /// Returns the mistake in whose handler a process ends, or for which it has none.
    fn find_mistake(&self, pid: Pid, end: &End) -> Option<(ThreadId, Mistake)> {
        self.threads.list_of(pid).find_map(|(id, thread)| {
            let mistake = match end {
                End::Killed(_) => thread.find_unrecovered()?,
                _ => thread.find_handler()?,
            };
            // Another thread may be held up in a handler that would return. But any may take a signal raised again.
            let is_cause = matches!(thread.schedule.state(), State::Running) || *end == End::Killed(mistake.signal);
            is_cause.then_some((id, mistake))
        })
    }

    fn examine_signal(&self, pid: Pid, end: &End) -> Option<Death> {
        if let Some(survived) = self.find_survived_signal(pid)
            && *end == End::Killed(survived.signal)
        {
            return Some(survived.death.clone());
        }
        let expected_signals = self.processes[pid].expected_signals;
        let (number, function) = match (self.find_mistake(pid, end), end) {
            (Some((thread, mistake)), _) => (mistake.signal, self.name_function(thread, mistake)),
            // Its supervisor has asked for this end, by whatever signal the program brings it about.
            (None, End::Killed(signal)) if self.is_shutting_down(pid) && !OF_MISTAKES.has(*signal) => return None,
            (None, End::Killed(signal)) if self.find_stop_signal(pid) == Some(*signal) => return None,
            (None, End::Killed(signal)) if self.describe_process(pid).is_first() => (*signal, None),
            (None, End::Killed(signal)) if expected_signals.has(*signal) => {
                return OF_MISTAKES.has(*signal).then_some(Death::EndedByParent(*signal));
            }
            // That is how the writer of a pipeline ends, once its reader has had enough.
            (None, End::Killed(libc::SIGPIPE)) => {
                return self.has_written_to_socket(pid).then_some(Death::BrokenConnection);
            }
            (None, End::Killed(signal)) => (*signal, None),
            (None, _) => return None,
        };
        Some(Death::Signal { number, function })
    }

    /// Returns whether the last call of the running thread was on a socket.
    fn has_written_to_socket(&self, pid: Pid) -> bool {
        let mut threads = self.threads.list_of(pid);
        let running = threads.find(|(_, thread)| matches!(thread.schedule.state(), State::Running));
        let Some(call) = running.and_then(|(_, thread)| thread.call) else {
            return false;
        };
        let mut descriptors = self.processes[pid].descriptors.list();
        descriptors
            .any(|(fd, open)| fd == Fd(call.arguments[0] as i32) && matches!(*open.file.borrow(), File::Socket(_)))
    }
}
