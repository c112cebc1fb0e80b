//! The caller's side of a sweep: watches the threads, and folds their outcomes in job order.

use super::jobs::JobQueue;
use super::journal::{Early, Record, Stretch};
use super::rota::{Job, Rota};
use super::{Group, JobOutcome, Sweep, SweepObserver, SweepProgress, SweepReport, SweepState, Tally, UnfinishedRun};
use super::{concluded, is_enough};
use crate::stuck::replace_thread;
use squall_base::clock::Stopwatch;
use squall_base::deadlines;
use squall_engine::checker::sort;
use squall_engine::verdict::Failure;
use squall_engine::watchdog::{Crew, News, Orders, Unfinished};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

/// The interval between looks for long runs.
const TICK: Duration = Duration::from_millis(200);
/// How long a run takes before the observer hears of it.
const LONG: Duration = Duration::from_secs(2);
/// How long a failure waits for earlier runs before it is reported out of order.
const PATIENCE: Duration = Duration::from_secs(1);
/// The minimum and maximum interval between saves of a sweep's progress.
const KEPT_EVERY: (Duration, Duration) = (Duration::from_millis(200), Duration::from_secs(5));

/// Sorts outcomes into job order and accumulates them.
pub(super) struct Fold<'a> {
    sweep: &'a Sweep<'a>,
    rota: Rota,
    pub tallies: Vec<Tally>,
    pub groups: Vec<Group>,
    /// The next job to fold.
    next: u64,
    /// Outcomes that arrived out of order.
    pub early: BTreeMap<u64, JobOutcome>,
    /// The arrival time of each of those outcomes.
    came: BTreeMap<u64, Duration>,
    /// The signatures already reported to the observer.
    told: BTreeSet<String>,
    /// Failures that were reported out of order.
    told_early: BTreeMap<u64, Group>,
    /// Progress that has not been saved yet.
    stretch: Stretch,
    kept_at: Duration,
    pub failed: u64,
    pub is_over: bool,
    /// Whether so many threads are stuck that the sweep cannot go on.
    is_crippled: bool,
}

impl<'a> Fold<'a> {
    pub(super) fn new(sweep: &'a Sweep<'a>, begun: SweepState) -> Self {
        let failed = begun.failed();
        let SweepState {
            tallies,
            groups,
            next,
            early,
            rota,
            ..
        } = begun;
        let mut fold = Self {
            sweep,
            rota,
            tallies,
            told: groups.iter().map(|group| group.failure.signature.clone()).collect(),
            is_over: is_enough(groups.len(), sweep.max_fail),
            groups,
            next,
            came: early.keys().map(|index| (*index, Duration::ZERO)).collect(),
            told_early: BTreeMap::new(),
            early,
            stretch: Stretch::from(next),
            kept_at: Duration::ZERO,
            failed,
            is_crippled: false,
        };
        for (index, outcome) in &fold.early {
            if let Some(failure) = &outcome.failure {
                fold.told.insert(failure.signature.clone());
                fold.told_early
                    .insert(*index, fold.start_group(*index, failure.clone()));
            }
        }
        fold
    }

    /// Does all jobs that are left, or as many as there is time for.
    pub(super) fn complete(
        &mut self,
        pool: &Arc<JobQueue>,
        interrupted: &AtomicBool,
        watch: Stopwatch,
        observer: &mut dyn SweepObserver,
    ) {
        self.fold_ready(observer);
        let unfinished = self.take_all(pool, interrupted, watch, observer);
        self.keep_progress(observer);
        if !self.is_over {
            self.count_stranded_failures(observer);
            observer.leave(&unfinished);
        }
    }

    /// Has the jobs done and folds their outcomes. Returns the runs that were left unfinished.
    fn take_all(
        &mut self,
        pool: &Arc<JobQueue>,
        interrupted: &AtomicBool,
        watch: Stopwatch,
        observer: &mut dyn SweepObserver,
    ) -> Vec<UnfinishedRun> {
        if self.is_over {
            return Vec::new();
        }
        let total = (pool.total < u64::MAX).then_some(pool.total);
        let orders = Orders {
            jobs: self.sweep.jobs,
            time: self.sweep.time,
            ..Orders::new(interrupted)
        };
        let queue = Arc::clone(pool);
        let mut crew = Crew::start(orders, move |hand| queue.work(hand));
        let mut next_look = TICK;
        while let Some(news) = crew.next() {
            let now = watch.elapsed();
            match news {
                News::Done((index, outcome)) => self.admit(index, outcome, now, observer),
                News::Stuck(Unfinished { job, position, .. }) => {
                    let outcome = pool.jobs.fail(job, position.to_failure(orders.stuck_after));
                    self.admit(job, outcome, now, observer);
                    pool.isolate();
                    self.is_crippled |= !self.is_over && !replace_thread(&mut crew);
                }
                News::Nothing => {}
            }
            if self.is_over {
                crew.stop();
            }
            if now >= next_look {
                next_look = now + TICK;
                observer.wait_for(&self.name_runs(crew.under_way(LONG)));
            }
            self.report_overdue(now, observer);
            // A kill loses about 2% of the work, and a day-long sweep does not write needless records.
            if now >= self.kept_at + (now / 50).clamp(KEPT_EVERY.0, KEPT_EVERY.1) {
                self.kept_at = now;
                self.keep_progress(observer);
            }
            observer.progress(&SweepProgress {
                done: self.next,
                total,
                failed: self.failed,
                elapsed: watch.elapsed(),
            });
        }
        self.name_runs(crew.into_unfinished())
    }

    fn admit(&mut self, index: u64, outcome: JobOutcome, now: Duration, observer: &mut dyn SweepObserver) {
        self.came.insert(index, now);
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
            if self.told_early.remove(&index).is_none() {
                observer.keep(&Record::Early(Box::new(Early::new(index, &outcome))));
            }
            if let Some(group) = self.count(index, outcome) {
                self.add_group(group, observer);
            }
        }
    }

    /// Folds the outcomes that are next in order. Once the sweep is over, outcomes of later jobs are dropped.
    pub(super) fn fold_ready(&mut self, observer: &mut dyn SweepObserver) {
        while !self.is_over
            && let Some(outcome) = self.early.remove(&self.next)
        {
            self.came.remove(&self.next);
            self.told_early.remove(&self.next);
            self.take(self.next, outcome, observer);
        }
    }

    /// Reports failures that have waited too long, so that a slow run does not hide later findings.
    fn report_overdue(&mut self, now: Duration, observer: &mut dyn SweepObserver) {
        if self.is_over {
            return;
        }
        let patience = deadlines::after(PATIENCE);
        for (index, outcome) in &self.early {
            let Some(failure) = &outcome.failure else { continue };
            let waits = self.came.get(index).is_some_and(|came| now >= *came + patience);
            if waits && self.told.insert(failure.signature.clone()) {
                let group = self.start_group(*index, failure.clone());
                observer.keep(&Record::Early(Box::new(Early::new(*index, outcome))));
                observer.found(&group);
                self.told_early.insert(*index, group);
            }
        }
    }

    /// Emits a journal record for the jobs counted since the last one.
    fn keep_progress(&mut self, observer: &mut dyn SweepObserver) {
        if let Some(record) = self.stretch.take(self.next) {
            observer.keep(&record);
        }
    }

    fn take(&mut self, index: u64, outcome: JobOutcome, observer: &mut dyn SweepObserver) {
        let scenario = self.rota.look_up(index).scenario;
        self.next = index + 1;
        self.stretch.count(scenario, &outcome.tally);
        if let Some(failure) = &outcome.failure {
            self.stretch.failed(&failure.signature);
        }
        let Some(group) = self.count(index, outcome) else {
            return;
        };
        self.stretch.found(&group);
        self.keep_progress(observer);
        self.add_group(group, observer);
        self.is_over = is_enough(self.groups.len(), self.sweep.max_fail);
    }

    /// Adds an outcome to the totals. Returns a new group if its failure has a new signature.
    fn count(&mut self, index: u64, outcome: JobOutcome) -> Option<Group> {
        let scenario = self.rota.look_up(index).scenario;
        self.tallies[scenario].merge(&outcome.tally);
        let failure = outcome.failure?;
        self.failed += 1;
        let is_alike = |group: &&mut Group| group.failure.signature == failure.signature;
        if let Some(group) = self.groups.iter_mut().find(is_alike) {
            group.count += 1;
            return None;
        }
        Some(self.start_group(index, failure))
    }

    fn add_group(&mut self, group: Group, observer: &mut dyn SweepObserver) {
        if self.told.insert(group.failure.signature.clone()) {
            observer.found(&group);
        }
        self.groups.push(group);
    }

    pub(super) fn finish(self, watch: Stopwatch, interrupted: bool) -> SweepReport {
        let mut report = concluded(self.sweep.scenarios, self.tallies, self.groups);
        // An interrupted sweep is no pass anyway.
        if !interrupted {
            report.demand_runs(self.sweep.scenarios);
        }
        let signatures: BTreeSet<&str> = report.groups.iter().map(|group| &*group.failure.signature).collect();
        let known = |group: &Group| signatures.contains(&*group.failure.signature);
        let wanted = self.sweep.seeds.runs(self.sweep.scenarios.len()).unwrap_or(0);
        let runs: u64 = report.scenarios.iter().map(|tally| tally.runs).sum();
        let stopped_early = self.is_over || self.is_crippled;
        let out_of_time = match self.sweep.time {
            Some(_) if !stopped_early && !interrupted => wanted.saturating_sub(runs),
            _ => 0,
        };
        SweepReport {
            out_of_time,
            beyond: self.told_early.into_values().filter(|group| !known(group)).collect(),
            stopped_early,
            interrupted,
            wall: watch.elapsed(),
            cpu: watch.cpu(),
            ..report
        }
    }

    /// Names the runs of unfinished jobs, in job order.
    fn name_runs(&self, mut jobs: Vec<Unfinished<u64>>) -> Vec<UnfinishedRun> {
        sort::by_any_key(&mut jobs, |unfinished| unfinished.job);
        let name = |unfinished: Unfinished<u64>| {
            let Job { scenario, seed_index } = self.rota.look_up(unfinished.job);
            UnfinishedRun {
                scenario,
                seed: self.sweep.seeds.at(seed_index),
                position: unfinished.position,
                lasted: unfinished.lasted,
            }
        };
        jobs.into_iter().map(name).collect()
    }

    /// Starts a group with the failure of job `index`.
    fn start_group(&self, index: u64, failure: Failure) -> Group {
        let Job { scenario, seed_index } = self.rota.look_up(index);
        Group {
            failure,
            count: 1,
            scenario,
            seed: Some(self.sweep.seeds.at(seed_index)),
        }
    }
}
