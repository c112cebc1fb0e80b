//! Hands a sweep's jobs out to its threads. A *job* is one seed of one scenario.
//!
//! The threads borrow nothing from the sweep, so it can end while one of them is still stuck in a run.

use super::follow_ups::{FollowUp, FollowUps};
use super::isolate::{Isolated, Isolation, Limits};
use super::jobs::{Jobs, Task};
use super::{JobOutcome, Sweep, SweepState};
use squall_base::clock::WallWatch;
use squall_run::watchdog::{self, Worker};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Condvar, Mutex, PoisonError};
use std::time::Duration;

/// How often a thread that waits for its slot to be filled looks whether the sweep has ended.
const SLOT_POLL: Duration = Duration::from_millis(50);

/// The state shared by a sweep's threads.
pub(super) struct JobQueue {
    pub jobs: Jobs,
    isolation: Option<Isolation>,
    /// Whether runs go to worker processes, if there are any.
    is_isolating: AtomicBool,
    /// Whether a run has failed.
    has_failure: AtomicBool,
    pub total: u64,
    next: AtomicU64,
    /// Whether each thread takes its first job even if the time is up.
    owes_first_jobs: AtomicBool,
    /// The wall time spent on each scenario, in microseconds.
    spent_us: Vec<AtomicU64>,
    /// The jobs that ended out of order before the sweep was resumed, and need not run again.
    known: BTreeSet<u64>,
    /// For each scenario, the job before which it is known to [rest](super::rests).
    rests_until: Vec<AtomicU64>,
    slots: Mutex<Slots>,
    slots_decided: Condvar,
}

/// What the fold has said of the slots for [follow-ups](super::follow_ups).
#[derive(Default)]
struct Slots {
    /// A slot before this job that is not filled stays empty.
    decided: u64,
    filled: BTreeMap<u64, FollowUp>,
}

impl JobQueue {
    /// Creates the queue of the jobs that are left after `start`.
    pub(super) fn new(sweep: &Sweep<'_>, start: &SweepState, is_interrupted: bool) -> Self {
        // On a busy machine a short time can pass before a thread has had its first turn. The sweep would then end
        // with no run at all, so any time above zero is good for one run on each thread.
        let has_time = sweep.time.is_some_and(|time| !time.is_zero());
        // Runs go to worker processes from the start if they have limits on time and memory, or if a thread of this
        // process is already stuck in an earlier run.
        let has_limits = sweep
            .isolation
            .is_some_and(|isolation| isolation.limits != Limits::NONE);
        Self {
            jobs: Jobs::new(sweep, start),
            isolation: sweep.isolation.cloned(),
            is_isolating: AtomicBool::new(has_limits || !watchdog::left_behind().is_empty()),
            has_failure: AtomicBool::new(false),
            total: start.schedule.count_jobs(sweep).unwrap_or(u64::MAX),
            next: AtomicU64::new(start.next),
            owes_first_jobs: AtomicBool::new(has_time && !is_interrupted),
            spent_us: sweep.scenarios.iter().map(|_| AtomicU64::new(0)).collect(),
            known: start.early.keys().copied().collect(),
            rests_until: sweep.scenarios.iter().map(|_| AtomicU64::new(0)).collect(),
            slots: Mutex::default(),
            slots_decided: Condvar::new(),
        }
    }

    /// Sends all further runs to worker processes if there are any, since a process can be killed and a thread cannot.
    pub(super) fn switch_to_processes(&self) {
        self.is_isolating.store(true, Ordering::Relaxed);
        // This follows a stuck run, and the thread that takes over must not start a job after the time limit.
        self.owes_first_jobs.store(false, Ordering::Relaxed);
    }

    /// Tells the threads until which job each scenario rests.
    pub(super) fn announce_rests(&self, ends: impl Iterator<Item = u64>) {
        for (until, end) in self.rests_until.iter().zip(ends) {
            until.store(end, Ordering::Relaxed);
        }
    }

    /// Tells the threads what the next slots run.
    pub(super) fn announce_slots(&self, follow_ups: &FollowUps) {
        let mut slots = self.slots.lock().unwrap_or_else(PoisonError::into_inner);
        if slots.decided != follow_ups.decided {
            slots.decided = follow_ups.decided;
            slots.filled = follow_ups.list_filled();
            self.slots_decided.notify_all();
        }
    }

    /// Waits until a slot is decided. Returns `false` if the sweep ends first.
    fn wait_for_slot(&self, index: u64, worker: &Worker<Task, (u64, JobOutcome)>) -> bool {
        let mut slots = self.slots.lock().unwrap_or_else(PoisonError::into_inner);
        while slots.decided <= index {
            if !worker.is_wanted() {
                return false;
            }
            let waited = self.slots_decided.wait_timeout(slots, SLOT_POLL);
            slots = waited.unwrap_or_else(PoisonError::into_inner).0;
        }
        true
    }

    /// Returns what a job runs, or `None` for an empty slot and for a scenario that rests.
    fn find_task(&self, index: u64) -> Option<Task> {
        let schedule = &self.jobs.schedule;
        let Some(task) = Task::of_turn(index, schedule) else {
            let slots = self.slots.lock().unwrap_or_else(PoisonError::into_inner);
            return Some(Task::of_slot(index, slots.filled.get(&index)?));
        };
        // This only saves work. A thread that hears of a rest too late makes the run, and the fold drops it.
        let rests_until = self.rests_until[task.job.scenario].load(Ordering::Relaxed);
        (schedule.count_turns(index) >= rests_until).then_some(task)
    }

    /// The loop of one thread: takes the next job number, runs that job and sends its outcome, until no job is left or
    /// the sweep ends.
    pub(super) fn work(&self, worker: &Worker<Task, (u64, JobOutcome)>) {
        let isolation = self.isolation.as_ref();
        let mut isolated = isolation.map(|isolation| Isolated::new(&self.jobs, isolation));
        let mut owes_first_job = self.owes_first_jobs.load(Ordering::Relaxed);
        while owes_first_job || worker.is_wanted() {
            let index = self.next.fetch_add(1, Ordering::Relaxed);
            if self.known.contains(&index) {
                continue;
            }
            if index >= self.total {
                return;
            }
            let is_slot = self.jobs.schedule.find_job(index).is_none();
            if is_slot && !self.wait_for_slot(index, worker) {
                return;
            }
            let Some(task) = self.find_task(index) else {
                worker.send((index, JobOutcome::default()));
                continue;
            };
            owes_first_job = false;
            let watch = WallWatch::start();
            let outcome = worker.run_job(task.clone(), || match &mut isolated {
                Some(isolated) if self.is_isolating.load(Ordering::Relaxed) => isolated.run_job(&task),
                _ => self.jobs.run(&task),
            });
            // There is no outcome if the sweep has given up on this thread meanwhile.
            let Some(outcome) = outcome else { return };
            self.spent_us[task.job.scenario].fetch_add(watch.elapsed().as_micros() as u64, Ordering::Relaxed);
            if outcome.failure.is_some() {
                self.has_failure.store(true, Ordering::Relaxed);
            }
            // A failure must be reported at once, since the next run may take the process down. It waits for the
            // outcomes of earlier jobs, so from then on passes are urgent too. Slots wait for those as well.
            if self.has_failure.load(Ordering::Relaxed) || self.jobs.schedule.has_slots() {
                worker.send((index, outcome));
            } else {
                worker.send_quietly((index, outcome));
            }
        }
    }

    /// Returns the wall time spent on each scenario.
    pub(super) fn spent(&self) -> Vec<Duration> {
        self.spent_us
            .iter()
            .map(|micros| Duration::from_micros(micros.load(Ordering::Relaxed)))
            .collect()
    }
}
