//! The caller's side of a sweep: watches the threads, and folds their outcomes in job order.
//!
//! A *job* is one seed of one scenario. Threads finish their jobs in any order, but an outcome is counted only after
//! all earlier ones, so the report does not depend on timing. Counting it is called *folding*, and until then it is
//! *early*. Failures with the same *signature*, or name, form one group.
//!
//! What is passed to `SweepObserver::keep` goes into the *journal*, the file from which a killed sweep is resumed.

use super::follow_ups::FollowUps;
use super::job_queue::JobQueue;
use super::jobs::Task;
use super::journal::{Early, Record, UnsavedProgress};
use super::rests::Rests;
use super::schedule::{Job, Schedule};
use super::{
    Group, JobOutcome, Sweep, SweepObserver, SweepProgress, SweepReport, SweepState, UnfinishedRun, build_report,
    has_reached_max_fail,
};
use crate::stuck::replace_thread;
use squall_base::clock::Stopwatch;
use squall_base::deadlines;
use squall_engine::checker::internal::sort;
use squall_engine::internal::judge::Policy;
use squall_engine::internal::tally::Tally;
use squall_run::watchdog::{PoolEvent, PoolOptions, Unfinished, WorkerPool};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

/// The interval between looks for long runs.
const TICK: Duration = Duration::from_millis(200);
/// How long a run takes before the observer hears of it.
const LONG_RUN: Duration = Duration::from_secs(2);
/// How long a failure waits for earlier runs before it is reported out of order.
const REPORT_DELAY_MAX: Duration = Duration::from_secs(1);
/// The minimum and maximum interval between saves of a sweep's progress.
const SAVE_INTERVAL_MIN: Duration = Duration::from_millis(200);
const SAVE_INTERVAL_MAX: Duration = Duration::from_secs(5);

/// Sorts outcomes into job order and accumulates them.
pub(super) struct Fold<'a> {
    sweep: &'a Sweep<'a>,
    schedule: Schedule,
    rests: Rests,
    follow_ups: FollowUps,
    pub tallies: Vec<Tally>,
    pub groups: Vec<Group>,
    /// The next job to fold.
    next: u64,
    /// Outcomes that arrived out of order.
    pub early: BTreeMap<u64, JobOutcome>,
    /// The arrival time of each of those outcomes.
    arrived_at: BTreeMap<u64, Duration>,
    /// The signatures already reported to the observer.
    reported: BTreeSet<String>,
    /// Failures that were reported out of order.
    reported_early: BTreeMap<u64, Group>,
    /// Progress that has not been saved yet.
    unsaved: UnsavedProgress,
    saved_at: Duration,
    pub failed: u64,
    /// Whether the limit on failures has been reached.
    pub is_over: bool,
    /// Whether so many threads are stuck that the sweep cannot go on.
    has_too_many_stuck: bool,
}

impl<'a> Fold<'a> {
    /// Continues from the state `start`, which is empty for a new sweep.
    pub(super) fn new(sweep: &'a Sweep<'a>, start: SweepState) -> Self {
        let failed = start.failed();
        let SweepState {
            tallies,
            groups,
            next,
            early,
            schedule,
            follow_ups,
            ..
        } = start;
        let mut fold = Self {
            sweep,
            rests: Rests::restore(&schedule, tallies.len(), &sweep.seeds, next, &groups),
            schedule,
            follow_ups,
            tallies,
            reported: groups.iter().map(|group| group.failure.signature.clone()).collect(),
            is_over: has_reached_max_fail(&groups, sweep.max_fail),
            groups,
            next,
            arrived_at: early.keys().map(|index| (*index, Duration::ZERO)).collect(),
            reported_early: BTreeMap::new(),
            early,
            unsaved: UnsavedProgress::from(next),
            saved_at: Duration::ZERO,
            failed,
            has_too_many_stuck: false,
        };
        // The journal has these failures because they were reported before the sweep was stopped.
        for (index, outcome) in &fold.early {
            if let Some(group) = fold.start_group(*index, outcome) {
                fold.reported.insert(group.failure.signature.clone());
                fold.reported_early.insert(*index, group);
            }
        }
        fold.fill_slots();
        fold
    }

    /// Does all jobs that are left, or as many as there is time for.
    pub(super) fn complete(
        &mut self,
        queue: &Arc<JobQueue>,
        interrupted: &AtomicBool,
        watch: Stopwatch,
        observer: &mut dyn SweepObserver,
    ) {
        // A resumed sweep may already know the outcome of its next job.
        self.fold_ready(observer);
        let unfinished = self.run_jobs(queue, interrupted, watch, observer);
        self.save_progress(observer);
        // The limit on failures ends a sweep at a definite job, and later ones are dropped. A time limit or an
        // interrupt may instead leave unfinished runs, with outcomes that wait behind them.
        if !self.is_over {
            self.count_stranded_failures(observer);
            observer.leave(&unfinished);
        }
    }

    /// Starts the threads, and folds their outcomes until they end. Returns the runs that were left unfinished.
    fn run_jobs(
        &mut self,
        queue: &Arc<JobQueue>,
        interrupted: &AtomicBool,
        watch: Stopwatch,
        observer: &mut dyn SweepObserver,
    ) -> Vec<UnfinishedRun> {
        if self.is_over {
            return Vec::new();
        }
        // `u64::MAX` stands for a sweep that only time limits.
        let total = (queue.total < u64::MAX).then_some(queue.total);
        let pool_options = PoolOptions {
            jobs: self.sweep.jobs,
            time: self.sweep.time,
            ..PoolOptions::new(interrupted)
        };
        self.announce(queue);
        let shared = Arc::clone(queue);
        let mut pool = WorkerPool::start(pool_options, move |worker| shared.work(worker));
        let mut next_long_runs_notice = TICK;
        while let Some(event) = pool.next() {
            let now = watch.elapsed();
            match event {
                PoolEvent::Done((index, outcome)) => self.receive(index, outcome, now, observer),
                PoolEvent::Stuck(Unfinished { job, position, .. }) => {
                    let outcome = queue.jobs.fail(&job, position.to_failure(pool_options.stuck_after));
                    // A thread cannot be killed. Its run fails, and another thread takes its place.
                    self.receive(job.index, outcome, now, observer);
                    queue.switch_to_processes();
                    if !self.is_over {
                        let is_replaced = replace_thread(&mut pool);
                        self.has_too_many_stuck |= !is_replaced;
                    }
                }
                // The pool also wakes this loop while no run ends, for the periodic work below.
                PoolEvent::Nothing => {}
            }
            if self.is_over {
                pool.stop();
            }
            self.announce(queue);
            // Tell the user now and then which runs the sweep is waiting for.
            if now >= next_long_runs_notice {
                next_long_runs_notice = now + TICK;
                let long_runs = self.name_runs(pool.under_way(LONG_RUN));
                observer.wait_for(&long_runs);
            }
            self.report_overdue(now, observer);
            // Save at intervals of a fiftieth of the time so far. A kill then loses about 2% of the work, and a long
            // sweep writes few records.
            if now >= self.saved_at + (now / 50).clamp(SAVE_INTERVAL_MIN, SAVE_INTERVAL_MAX) {
                self.saved_at = now;
                self.save_progress(observer);
            }
            observer.progress(&SweepProgress {
                done: self.next - self.count_unmade(),
                total: total.map(|total| total - self.count_unmade()),
                failed: self.failed,
                elapsed: watch.elapsed(),
            });
        }
        self.name_runs(pool.into_unfinished())
    }

    /// Tells the threads what the outcomes so far mean for the next jobs.
    fn announce(&self, queue: &JobQueue) {
        queue.announce_rests(self.rests.list_ends(self.schedule.count_turns(self.next)));
        if self.schedule.has_slots() {
            queue.announce_slots(&self.follow_ups);
        }
    }

    fn fill_slots(&mut self) {
        if self.schedule.has_slots() {
            self.follow_ups.fill_slots(self.next, &self.schedule);
        }
    }

    /// Returns the number of jobs so far that were no runs.
    fn count_unmade(&self) -> u64 {
        self.rests.skipped + self.follow_ups.empty
    }

    /// Queues the outcome of job `index`, and folds all that no longer wait for an earlier one.
    fn receive(&mut self, index: u64, outcome: JobOutcome, now: Duration, observer: &mut dyn SweepObserver) {
        self.arrived_at.insert(index, now);
        self.early.insert(index, outcome);
        self.fold_ready(observer);
    }

    /// Counts the failures that still wait for an unfinished run, which must not hide them. The journal gets them as
    /// out of order, so that a resumed sweep counts them in their turn.
    fn count_stranded_failures(&mut self, observer: &mut dyn SweepObserver) {
        for (index, outcome) in std::mem::take(&mut self.early) {
            if outcome.failure.is_none() {
                continue;
            }
            let is_in_journal = self.reported_early.remove(&index).is_some();
            if !is_in_journal {
                observer.keep(&Record::Early(Box::new(Early::new(index, &outcome))));
            }
            if let Some(group) = self.count(index, &outcome) {
                self.report_group(&group, observer);
            }
        }
    }

    /// Folds the outcomes that are next in order. Once the sweep is over, outcomes of later jobs are dropped.
    pub(super) fn fold_ready(&mut self, observer: &mut dyn SweepObserver) {
        while !self.is_over
            && let Some(outcome) = self.early.remove(&self.next)
        {
            self.arrived_at.remove(&self.next);
            if let Some(job) = self.admit(&outcome) {
                self.reported_early.remove(&self.next);
                self.fold_one(self.next, job, &outcome, observer);
            } else {
                // If the user has seen this run's failure, it stays among those that were reported out of order.
                self.next += 1;
            }
            self.fill_slots();
        }
    }

    /// Returns what the next job has run, unless it is an empty slot or its scenario rests.
    fn admit(&mut self, outcome: &JobOutcome) -> Option<Job> {
        let Some(job) = outcome.find_job(self.next, &self.schedule) else {
            self.follow_ups.empty += 1;
            return None;
        };
        let signature = outcome.failure.as_ref().map(|failure| failure.signature.as_str());
        let turn = self.schedule.count_turns(self.next);
        (outcome.follow_up.is_some() || self.rests.admit(turn, job.scenario, signature)).then_some(job)
    }

    /// Reports failures that have waited too long, so that a slow run does not hide later findings.
    fn report_overdue(&mut self, now: Duration, observer: &mut dyn SweepObserver) {
        if self.is_over {
            return;
        }
        let delay_max = deadlines::after(REPORT_DELAY_MAX);
        for (index, outcome) in &self.early {
            let Some(failure) = &outcome.failure else { continue };
            let is_overdue = self
                .arrived_at
                .get(index)
                .is_some_and(|arrival| now >= *arrival + delay_max);
            // Each signature is reported once. The outcome stays in `early`, and is still counted in its turn.
            if is_overdue
                && self.reported.insert(failure.signature.clone())
                && let Some(group) = self.start_group(*index, outcome)
            {
                observer.keep(&Record::Early(Box::new(Early::new(*index, outcome))));
                observer.found(&group);
                self.reported_early.insert(*index, group);
            }
        }
    }

    /// Emits a journal record for the jobs counted since the last one.
    fn save_progress(&mut self, observer: &mut dyn SweepObserver) {
        let follow_ups = self.schedule.has_slots().then_some(&self.follow_ups);
        if let Some(record) = self.unsaved.take(self.next, follow_ups) {
            observer.keep(&record);
        }
    }

    /// Counts the job that is next in order, both in the totals and in the journal's next record.
    fn fold_one(&mut self, index: u64, job: Job, outcome: &JobOutcome, observer: &mut dyn SweepObserver) {
        self.next = index + 1;
        self.unsaved.count(job.scenario, &outcome.tally);
        if let Some(group) = self.start_group(index, outcome) {
            self.unsaved.failed(group);
        }
        if self.schedule.has_slots() {
            let may_be_source = self.schedule.is_followed(job.scenario);
            self.follow_ups.note(index, job, outcome, may_be_source);
        }
        let Some(group) = self.count(index, outcome) else {
            return;
        };
        // A new failure is saved before it is reported, so that a kill cannot lose one that the user has seen.
        self.unsaved.found(&group);
        self.save_progress(observer);
        // If the very first boot fails, the system file is most likely wrong, and each further run would only say so.
        let cannot_boot = index == 0 && group.failure.is_failed_boot();
        self.report_group(&group, observer);
        self.is_over = cannot_boot || has_reached_max_fail(&self.groups, self.sweep.max_fail);
    }

    /// Adds an outcome to the totals. Returns its group if its failure has a new signature.
    fn count(&mut self, index: u64, outcome: &JobOutcome) -> Option<Group> {
        self.tallies[outcome.find_job(index, &self.schedule)?.scenario].merge(&outcome.tally);
        let group = self.start_group(index, outcome)?;
        self.failed += 1;
        let is_new = group.add_to(&mut self.groups);
        self.groups.last().filter(|_| is_new).cloned()
    }

    /// Reports a new group, unless that has been done out of order.
    fn report_group(&mut self, group: &Group, observer: &mut dyn SweepObserver) {
        if self.reported.insert(group.failure.signature.clone()) {
            observer.found(group);
        }
    }

    /// Builds the sweep's report, and says in it why the sweep has ended.
    pub(super) fn finish(self, watch: Stopwatch, interrupted: bool) -> SweepReport {
        // An interrupted sweep is no pass anyway, so it is not told that some scenario has had no run.
        let policy = if interrupted { Policy::Search } else { Policy::Sweep };
        let unmade = self.count_unmade();
        let report = build_report(self.sweep.scenarios, self.tallies, self.groups, policy);
        let signatures: BTreeSet<&str> = report.groups.iter().map(|group| &*group.failure.signature).collect();
        // The user has seen these failures, so they are listed even if the sweep ended before their turn.
        let mut beyond: Vec<Group> = self.reported_early.into_values().collect();
        beyond.retain(|group| !signatures.contains(&*group.failure.signature));
        // A sweep that only time limits has no planned number of runs, so it misses none.
        let wanted = self.schedule.count_jobs(self.sweep).unwrap_or(0);
        let wanted = wanted.saturating_sub(unmade);
        let runs: u64 = report.scenarios.iter().map(|tally| tally.runs).sum();
        let stopped_early = self.is_over || self.has_too_many_stuck;
        let has_timed_out = self.sweep.time.is_some() && !stopped_early && !interrupted;
        let out_of_time = if has_timed_out { wanted.saturating_sub(runs) } else { 0 };
        SweepReport {
            out_of_time,
            skipped: self.rests.skipped,
            follow_ups: self.follow_ups.made,
            beyond,
            stopped_early,
            interrupted,
            wall: watch.elapsed(),
            cpu: watch.cpu(),
            ..report
        }
    }

    /// Looks up the scenario and the seed of each unfinished job, and returns them in job order.
    fn name_runs(&self, mut jobs: Vec<Unfinished<Task>>) -> Vec<UnfinishedRun> {
        sort::by_any_key(&mut jobs, |unfinished| unfinished.job.index);
        let runs = jobs.into_iter().map(|unfinished| {
            let Job { scenario, seed_index } = unfinished.job.job;
            UnfinishedRun {
                scenario,
                seed: self.sweep.seeds.at(seed_index),
                follow_up: unfinished.job.pairs,
                position: unfinished.position,
                lasted: unfinished.lasted,
            }
        });
        runs.collect()
    }

    /// Starts a group with the failure of job `index`, if it has failed.
    fn start_group(&self, index: u64, outcome: &JobOutcome) -> Option<Group> {
        outcome.to_group(index, &self.schedule, &self.sweep.seeds)
    }
}
