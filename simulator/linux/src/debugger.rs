//! What a debugger sees of a kernel. Nothing here changes a run.
//!
//! A *stretch* is what a thread runs between two stops that are the same in every run, such as system calls. The
//! debugger hears of each stretch, and may have the tracer [observe](squall_tracer::observe) it.

use crate::fd::{File, OpenFile};
use crate::host::{End, Host};
use crate::job::JobId;
use crate::kernel::Kernel;
use crate::pid::Pid;
use crate::process::Process;
use crate::thread::{State, Thread, ThreadId, Wait};
use squall_tracer::{Observer, Stop, VECTOR_BYTES, observe, read_vector_registers};
use std::cell::RefCell;
use std::io;
use std::rc::Rc;

thread_local! {
    static DEBUGGER: RefCell<Option<Rc<dyn Debugger>>> = const { RefCell::new(None) };
}

/// Follows all kernels of a thread. It knows threads by the IDs that their programs see.
pub trait Debugger: Observer {
    /// Learns that a thread begins a stretch. Returns whether it is to be observed.
    fn begin_stretch(&self, process: Debuggee<'_>, thread: i32) -> bool;

    /// Learns that a thread has caused a signal, which it has not got yet.
    fn note_fault(&self, process: Debuggee<'_>, thread: i32, signal: i32);

    /// Learns that a process is about to end. If it is told twice, the first time has the reason.
    fn note_end(&self, process: Debuggee<'_>, end: &End);
}

/// Gives the kernels of the calling thread a debugger, or takes it away.
pub fn set_debugger(debugger: Option<Rc<dyn Debugger>>) {
    DEBUGGER.set(debugger);
}

/// One program in one process. No two of a machine's boot have the same, and each replay of a run has the same.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct DebuggeeId {
    /// The number of its machine in the run.
    pub machine: u16,
    pid: Pid,
    space: u64,
}

/// A process, as a debugger sees it.
#[derive(Clone, Copy)]
pub struct Debuggee<'a> {
    kernel: &'a Kernel,
    process: &'a Process,
}

/// A thread that stands still.
#[derive(Clone, Debug)]
pub struct ThreadView {
    /// The ID that its program sees.
    pub id: i32,
    /// Its real ID.
    pub real_id: u32,
    /// Its name, which a program may have chosen.
    pub name: String,
    /// Such as `waits for a futex`.
    pub state: &'static str,
    /// Whether it has the turn.
    pub is_running: bool,
    /// In the order of `user_regs_struct`.
    pub registers: [u64; 27],
}

impl ThreadView {
    /// Returns its registers of x87 and SSE, as `fxsave` stores them. Call it on the thread of the run.
    pub fn read_vector_registers(&self) -> Option<[u8; VECTOR_BYTES]> {
        read_vector_registers(self.real_id).ok()
    }
}

impl Debuggee<'_> {
    /// Returns what tells it from the others.
    pub fn id(&self) -> DebuggeeId {
        DebuggeeId {
            machine: self.kernel.node,
            pid: self.process.pid,
            space: self.process.space.id,
        }
    }

    /// Returns its job, unless it has yet to start a program.
    pub fn job(&self) -> Option<JobId> {
        self.process.job.filter(|_| self.process.program.content.is_some())
    }

    /// Returns the ID that it sees.
    pub fn number(&self) -> i32 {
        self.process.pid.number
    }

    /// Returns the file name of its executable.
    pub fn name(&self) -> String {
        self.process.name()
    }

    /// Returns its real ID.
    pub fn real_id(&self) -> u32 {
        self.kernel.threads[self.process.leader].tracee.id()
    }

    /// Returns its auxiliary vector: see getauxval(3).
    ///
    /// # Errors
    /// Fails if the real process is gone.
    pub fn read_auxiliary_vector(&self) -> io::Result<Vec<[u64; 2]>> {
        let tracee = &self.kernel.threads[self.process.leader].tracee;
        let bytes = std::fs::read(format!("/proc/{}/auxv", tracee.id()))?;
        let entries = bytes.as_chunks::<16>().0.iter().copied().map(bytemuck::cast);
        // No value but an address lies in a range that was moved.
        Ok(entries
            .map(|[key, value]: [u64; 2]| [key, tracee.find_moved(value)])
            .collect())
    }

    /// Returns its threads, the oldest first.
    pub fn list_threads(&self) -> Vec<ThreadView> {
        let threads = self.kernel.threads.list_of(self.process.pid);
        threads.filter_map(|(_, thread)| view_thread(thread)).collect()
    }
}

fn view_thread(thread: &Thread) -> Option<ThreadView> {
    let state = match thread.schedule.state() {
        State::Zombie => return None,
        State::Running => "runs",
        State::Ready(_) => "is ready",
        State::Late(..) => "is held",
        State::Stopped(_) => "is stopped",
        State::Waiting(Wait::Futex { .. }) => "waits for a futex",
        State::Waiting(Wait::Time) => "sleeps",
        State::Waiting(Wait::Memory) => "spins",
        State::Waiting(Wait::Disk | Wait::Aio) => "waits for the disk",
        State::Waiting(_) => "waits",
    };
    Some(ThreadView {
        id: thread.tid.number,
        real_id: thread.tracee.id(),
        name: thread.name.clone(),
        state,
        is_running: matches!(thread.schedule.state(), State::Running),
        registers: thread.tracee.list_registers(),
    })
}

/// What a job does about its standard input.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum InputWait {
    /// No thread waits for it.
    None,
    /// A thread waits for it, but something else may also let the job go on.
    AmongOthers,
    /// Nothing else can let the job go on.
    Alone,
}

impl Kernel {
    /// Returns its processes.
    pub fn list_debuggees(&self) -> impl Iterator<Item = Debuggee<'_>> {
        self.processes.list().map(|process| Debuggee { kernel: self, process })
    }

    fn view_debuggee(&self, pid: Pid) -> Debuggee<'_> {
        Debuggee {
            kernel: self,
            process: &self.processes[pid],
        }
    }

    /// Runs a stretch, and shows it to the debugger if there is one.
    pub(crate) fn run_stretch(&mut self, id: ThreadId, host: &mut dyn Host) -> Result<Option<Stop>, End> {
        let Some(debugger) = DEBUGGER.with_borrow(Clone::clone) else {
            return self.run_to_stop(id, host);
        };
        let Thread { pid, tid, .. } = self.threads[id];
        let stop = if debugger.begin_stretch(self.view_debuggee(pid), tid.number) {
            observe(Rc::<dyn Debugger>::clone(&debugger), || self.run_to_stop(id, host))?
        } else {
            self.run_to_stop(id, host)?
        };
        if let Some(Stop::Fault(signal)) = stop {
            debugger.note_fault(self.view_debuggee(pid), tid.number, signal);
        }
        Ok(stop)
    }

    /// Shows the debugger a process that is about to end.
    pub(crate) fn show_end(&self, pid: Pid, end: &End) {
        if let Some(debugger) = DEBUGGER.with_borrow(Clone::clone) {
            debugger.note_end(self.view_debuggee(pid), end);
        }
    }

    /// Returns whether a job that is [fed](Self::feed_job) waits for more.
    pub fn find_input_wait(&self, job: JobId) -> InputWait {
        let Some(input) = self.find_input(job) else {
            return InputWait::None;
        };
        let is_pipe = |open: &OpenFile| matches!(*open.file.borrow(), File::Pipe(_));
        let is_input = |open: &OpenFile| match &*open.file.borrow() {
            File::Pipe(end) => Rc::ptr_eq(&end.pipe, &input.pipe),
            _ => false,
        };
        let mut is_awaited = false;
        let mut is_alone = true;
        for (_, thread) in self.threads.list() {
            if self.processes[thread.pid].job != Some(job) {
                continue;
            }
            is_alone &= thread.progress.deadline.is_none();
            match thread.schedule.state() {
                State::Waiting(Wait::Events(files)) => {
                    is_awaited |= files.iter().any(|(open, _)| is_input(open));
                    is_alone &= files.iter().all(|(open, _)| is_pipe(open));
                }
                State::Waiting(Wait::Child | Wait::Futex { .. } | Wait::Signal(_)) | State::Zombie => {}
                _ => is_alone = false,
            }
        }
        match (is_awaited && input.pipe.borrow().measure_input() == 0, is_alone) {
            (false, _) => InputWait::None,
            (true, false) => InputWait::AmongOthers,
            (true, true) => InputWait::Alone,
        }
    }
}
