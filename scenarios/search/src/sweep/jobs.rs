//! A sweep's jobs, and the threads that do them. A *job* is one seed of one scenario.
//!
//! The threads borrow nothing from the sweep, so it can end while one of them is still stuck in a run.

use super::isolate::{Isolated, Isolation, Limits};
use super::schedule::{Job, Schedule};
use super::{JobOutcome, Sample, Seeds, Sweep, SweepState};
use squall_base::clock::WallWatch;
use squall_engine::divergence;
use squall_engine::expectation;
use squall_engine::pairs::Pairs;
use squall_engine::run::{Conformance, RunOptions, RunReport, guarded, screen};
use squall_engine::scenario::Scenario;
use squall_engine::setup::Parameters;
use squall_engine::system::PlantedBug;
use squall_engine::tally::Tally;
use squall_engine::verdict::Failure;
use squall_engine::watchdog::{self, Worker};
use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

/// What each job number of a sweep stands for.
pub(super) struct Jobs {
    scenarios: Vec<Scenario>,
    seeds: Seeds,
    schedule: Schedule,
    bug: Option<&'static PlantedBug>,
    verify_every: u64,
    /// Whether the sweep opens with one run of each scenario.
    each_first: bool,
    /// The seeds that get the conformance checks: costly ones, which notice even a harmless change of behaviour.
    conformance: Sample,
}

impl Jobs {
    pub(super) fn new(sweep: &Sweep<'_>, start: &SweepState) -> Self {
        Self {
            schedule: start.schedule.clone(),
            conformance: start.conformance,
            scenarios: sweep.scenarios.to_vec(),
            seeds: sweep.seeds.clone(),
            bug: sweep.bug,
            verify_every: sweep.verify_every,
            each_first: start.each_first,
        }
    }

    /// Returns a job's scenario and seed.
    pub(super) fn look_up(&self, index: u64) -> (&Scenario, u64) {
        let Job { scenario, seed_index } = self.schedule.look_up(index);
        (&self.scenarios[scenario], self.seeds.at(seed_index))
    }

    /// Returns whether a job is run twice, to check determinism.
    pub(super) fn runs_twice(&self, index: u64) -> bool {
        // Each scenario's sample is offset by its index. Otherwise a sweep that begins with seed 0 of every scenario
        // would make all those runs twice, and a slow system would have no time left for other seeds.
        let offset = if self.each_first {
            self.schedule.look_up(index).scenario as u64
        } else {
            0
        };
        let sample = Sample {
            every: self.verify_every,
            // This selects the seeds for which `seed + offset` is a multiple of `every`.
            first: offset.wrapping_neg(),
        };
        self.is_sampled(index, sample)
    }

    fn is_sampled(&self, index: u64, sample: Sample) -> bool {
        let seed_index = self.schedule.look_up(index).seed_index;
        sample.has(self.seeds.number(seed_index))
    }

    /// Runs a job on the calling thread, judges it by the scenario's `[expect]`, and checks determinism if it is due.
    pub(super) fn run(&self, index: u64) -> JobOutcome {
        let (scenario, seed) = self.look_up(index);
        let options = RunOptions {
            bug: self.bug,
            ..RunOptions::default()
        };
        let conformance = if self.is_sampled(index, self.conformance) {
            Conformance::Checked
        } else {
            Conformance::Skipped
        };
        // A screened run leaves out costly checks, and is repeated with all of them if it fails.
        let report = screen(scenario, seed, options, conformance);
        let mut tally = count_run(scenario, &report);
        let mut failure = expectation::judged(scenario, report.failure.clone());
        // An endless run has used up all the work that one event allows, and is too costly to repeat.
        if self.runs_twice(index) && !failure.as_ref().is_some_and(Failure::is_endless) {
            tally.verified = 1;
            // The report of a failure comes from a run with all checks. `guarded` makes that run at once, where
            // `screen` would make two.
            let again = if report.failure.is_some() {
                guarded(scenario, seed, options)
            } else {
                screen(scenario, seed, options, conformance)
            };
            // If the sweep has given up on this thread, the run was cut short, and a difference would mean nothing.
            if !watchdog::is_abandoned() {
                failure = divergence::compare_reports(scenario, self.bug, &report, &again).or(failure);
            }
        }
        tally.failed = u64::from(failure.is_some());
        JobOutcome { tally, failure }
    }

    /// Returns the outcome of a job whose run left no report. No `[expect]` makes that a pass.
    pub(super) fn fail(&self, index: u64, failure: Failure) -> JobOutcome {
        let (scenario, seed) = self.look_up(index);
        let report = RunReport::without_events(seed, Parameters::new(scenario, seed), failure.clone());
        let tally = Tally {
            failed: 1,
            ..Tally::of(&report)
        };
        JobOutcome {
            tally,
            failure: Some(failure),
        }
    }
}

/// Returns the counters that one run adds to its sweep.
fn count_run(scenario: &Scenario, report: &RunReport) -> Tally {
    let mut tally = Tally::of(report);
    // `pairs` counts which features, faults and states occurred together. A run without events has tested none.
    if report.events > 0 {
        tally.pairs = Pairs::of(scenario, report);
    }
    if scenario.swarm.is_some() {
        // In a swarm each seed draws its own list of faults, so counts by position in that list cannot be summed.
        tally.runs_with_effect.clear();
    }
    tally
}

/// The state shared by a sweep's threads.
pub(super) struct JobQueue {
    pub jobs: Jobs,
    isolation: Option<Isolation>,
    /// Whether runs go to worker processes, if there are any.
    is_isolating: AtomicBool,
    pub total: u64,
    next: AtomicU64,
    /// Whether each thread takes its first job even if the time is up.
    owes_first_jobs: AtomicBool,
    /// The wall time spent on each scenario, in microseconds.
    spent_us: Vec<AtomicU64>,
    /// The jobs that ended out of order before the sweep was resumed, and need not run again.
    known: BTreeSet<u64>,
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
            total: sweep.seeds.count().saturating_mul(sweep.scenarios.len() as u64),
            next: AtomicU64::new(start.next),
            owes_first_jobs: AtomicBool::new(has_time && !is_interrupted),
            spent_us: sweep.scenarios.iter().map(|_| AtomicU64::new(0)).collect(),
            known: start.early.keys().copied().collect(),
        }
    }

    /// Sends all further runs to worker processes if there are any, since a process can be killed and a thread cannot.
    pub(super) fn switch_to_processes(&self) {
        self.is_isolating.store(true, Ordering::Relaxed);
        // This follows a stuck run, and the thread that takes over must not start a job after the time limit.
        self.owes_first_jobs.store(false, Ordering::Relaxed);
    }

    /// The loop of one thread: takes the next job number, runs that job and sends its outcome, until no job is left or
    /// the sweep ends.
    pub(super) fn work(&self, worker: &Worker<u64, (u64, JobOutcome)>) {
        let isolation = self.isolation.as_ref();
        let mut isolated = isolation.map(|isolation| Isolated::new(&self.jobs, isolation));
        let mut owes_first_job = self.owes_first_jobs.load(Ordering::Relaxed);
        while owes_first_job || worker.is_wanted() {
            let index = self.next.fetch_add(1, Ordering::Relaxed);
            if self.known.contains(&index) {
                continue;
            }
            owes_first_job = false;
            if index >= self.total {
                return;
            }
            let watch = WallWatch::start();
            let outcome = worker.run_job(index, || match &mut isolated {
                Some(isolated) if self.is_isolating.load(Ordering::Relaxed) => isolated.run_job(index),
                _ => self.jobs.run(index),
            });
            // There is no outcome if the sweep has given up on this thread meanwhile.
            let Some(outcome) = outcome else { return };
            let scenario = self.jobs.schedule.look_up(index).scenario;
            self.spent_us[scenario].fetch_add(watch.elapsed().as_micros() as u64, Ordering::Relaxed);
            worker.send((index, outcome));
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
