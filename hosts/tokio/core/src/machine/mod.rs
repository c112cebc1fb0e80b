//! What the tasks of one node or client share with the simulator: its clock, sockets, files and reports.
//!
//! A task cannot keep the simulator's context across an `await`. So it leaves its effects here, and the node or the
//! client carries them out once all tasks wait.

pub mod budget;
pub mod clock;
pub mod disk;
pub(crate) mod file_failure;
pub mod late_tasks;
pub mod own_process;
pub mod task_name;
pub mod task_panics;

// This crate may name no further one, so `squall-net` comes through one that it has always had.
pub use squall_net::{Environment, addresses, chance, connection, packet, readiness, sockets};

use chance::Cuts;
use clock::Clock;
use disk::Job;
use late_tasks::LateTasks;
use serde_json::Value;
use simulator::Stream;
use sockets::Sockets;
use spin::mutex::{SpinMutex, SpinMutexGuard};
use std::any::Any;
use std::backtrace::Backtrace;
use std::cell::RefCell;
use std::collections::VecDeque;
use std::panic::RefUnwindSafe;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::{fmt, io};

thread_local! {
    /// The machine whose tasks are running.
    static CURRENT: RefCell<Option<Machine>> = const { RefCell::new(None) };
}

/// A call that cannot be simulated. It ends the run as unsupported, whatever the program makes of its error.
#[derive(Debug)]
pub struct Refusal {
    /// The name of the function.
    pub call: &'static str,
    /// Why it cannot be simulated, and what to do.
    pub advice: String,
    pub backtrace: Backtrace,
}

/// A handle to a machine. One thread uses the machine at a time.
#[derive(Clone)]
pub struct Machine(Arc<Shared>);

struct Shared {
    /// The lock is there only because tasks must be `Send`. Nobody waits for it, so it is of the cheapest kind. Of the
    /// code under test, only its wakers and buffers are called under it.
    state: SpinMutex<State>,
    sees_waits: bool,
    blocked_reads: AtomicU64,
}

// Tokio's sockets are unwind safe, so ours must be. A panic leaves the state usable.
impl RefUnwindSafe for Shared {}

pub struct State {
    pub clock: Clock,
    pub random: Stream,
    pub cuts: Cuts,
    pub late_tasks: LateTasks,
    pub sockets: Sockets,
    /// The file operations that have not begun, or `None` on a client, which has no disk.
    pub jobs: Option<VecDeque<Job>>,
    /// What the tasks have told their `Host`. Only `squall-tokio-sim` knows the type.
    pub reports: Vec<Box<dyn Any + Send>>,
    /// The first call that could not be simulated.
    pub refusal: Option<Refusal>,
    /// The first panic that has ended a task.
    pub panic: Option<task_panics::TaskPanic>,
    /// Events for the trace.
    pub notes: Vec<(&'static str, Value)>,
    /// What has happened to the tasks, for the trace.
    pub late_notes: Vec<late_tasks::Note>,
}

impl State {
    /// Returns whether there is anything for the checks or the trace.
    #[inline]
    pub fn has_reports(&self) -> bool {
        !self.reports.is_empty() || !self.notes.is_empty() || !self.late_notes.is_empty()
    }

    #[inline]
    pub fn has_jobs(&self) -> bool {
        self.jobs.as_ref().is_some_and(|jobs| !jobs.is_empty())
    }

    /// Returns whether the tasks have left anything for the simulator.
    #[inline]
    pub fn has_effects(&self) -> bool {
        self.has_jobs() || self.sockets.has_output() || self.has_reports() || self.refusal.is_some()
    }
}

impl Machine {
    pub fn new(state: State, sees_waits: bool) -> Self {
        Self(Arc::new(Shared {
            state: SpinMutex::new(state),
            sees_waits,
            blocked_reads: AtomicU64::new(0),
        }))
    }

    /// Returns whether the simulator learns when a thread waits, and for how long. It can then run Tokio's threads,
    /// and knows all of its timers.
    pub fn sees_waits(&self) -> bool {
        self.0.sees_waits
    }

    /// Returns how often a task has had to wait for a connection to have something to read.
    #[inline]
    pub fn count_blocked_reads(&self) -> u64 {
        self.0.blocked_reads.load(Relaxed)
    }

    #[inline]
    pub(crate) fn note_blocked_read(&self) {
        self.0.blocked_reads.store(self.count_blocked_reads() + 1, Relaxed);
    }

    #[inline]
    pub fn lock(&self) -> SpinMutexGuard<'_, State> {
        self.0.state.lock()
    }

    /// Makes this the current machine until the result is dropped.
    pub fn enter(&self) -> Entered {
        Entered(CURRENT.with(|current| current.replace(Some(self.clone()))))
    }
}

impl fmt::Debug for Machine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("simulated")
    }
}

pub struct Entered(Option<Machine>);

impl Drop for Entered {
    fn drop(&mut self) {
        CURRENT.with(|current| std::mem::swap(&mut *current.borrow_mut(), &mut self.0));
    }
}

/// Calls `act` with the current machine, or returns `None` outside a simulation.
#[inline]
pub fn with_current<T>(act: impl FnOnce(&Machine) -> T) -> Option<T> {
    CURRENT.try_with(|current| current.borrow().as_ref().map(act)).ok()?
}

pub fn find_current() -> Option<Machine> {
    with_current(Machine::clone)
}

/// Refuses the function named `call` on the current machine, and returns the error for its caller.
pub fn refuse_call(call: &'static str, advice: &str) -> io::Error {
    // Only the first refusal is reported.
    if let Some(machine) = find_current().filter(|machine| machine.lock().refusal.is_none()) {
        let refusal = Refusal {
            call,
            advice: advice.to_owned(),
            backtrace: Backtrace::force_capture(),
        };
        machine.lock().refusal = Some(refusal);
    }
    io::Error::new(
        io::ErrorKind::Unsupported,
        format!("`{call}` cannot be simulated: {advice}"),
    )
}
