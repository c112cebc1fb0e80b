//! What the tasks of one node or client share with the simulator: its clock, sockets, files and reports.
//!
//! A task cannot keep the simulator's context across an `await`. So it leaves its effects here, and the node or the
//! client carries them out once all tasks wait.

use super::chance::Cuts;
use super::clock::Clock;
use super::disk::Job;
use super::host::Report;
use super::sockets::Sockets;
use serde_json::Value;
use simulator::Stream;
use std::cell::RefCell;
use std::collections::VecDeque;
use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

thread_local! {
    /// The machine whose tasks are running.
    static CURRENT: RefCell<Option<Machine>> = const { RefCell::new(None) };
}

/// Only one thread uses it. The lock is there because tasks must be `Send`. No code under test runs under it.
#[derive(Clone)]
pub(crate) struct Machine(Arc<Mutex<State>>);

pub(crate) struct State {
    pub clock: Clock,
    pub random: Stream,
    pub cuts: Cuts,
    pub sockets: Sockets,
    /// The file operations that have not begun, or `None` on a client, which has no disk.
    pub jobs: Option<VecDeque<Job>>,
    pub reports: Vec<Report>,
    /// Events for the trace.
    pub notes: Vec<(&'static str, Value)>,
    /// How often a task has had to wait for a connection to have something to read.
    pub blocked_reads: u64,
}

impl State {
    /// Returns whether the tasks have left anything for the simulator.
    pub(crate) fn has_effects(&self) -> bool {
        let has_jobs = self.jobs.as_ref().is_some_and(|jobs| !jobs.is_empty());
        has_jobs || self.sockets.has_output() || !self.reports.is_empty() || !self.notes.is_empty()
    }
}

impl Machine {
    pub(crate) fn new(state: State) -> Self {
        Self(Arc::new(Mutex::new(state)))
    }

    pub(crate) fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Makes this the current machine until the result is dropped.
    pub(crate) fn enter(&self) -> Entered {
        Entered(CURRENT.replace(Some(self.clone())))
    }
}

impl fmt::Debug for Machine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("simulated")
    }
}

pub(crate) struct Entered(Option<Machine>);

impl Drop for Entered {
    fn drop(&mut self) {
        CURRENT.set(self.0.take());
    }
}

/// Calls `act` with the current machine, or returns `None` outside a simulation.
pub(crate) fn with_current<T>(act: impl FnOnce(&Machine) -> T) -> Option<T> {
    CURRENT.try_with(|current| current.borrow().as_ref().map(act)).ok()?
}

pub(crate) fn find_current() -> Option<Machine> {
    with_current(Machine::clone)
}
