//! Runs many seeds of several scenarios in parallel and folds the results into one report.
//!
//! Jobs are numbered by seed, then by scenario. Workers take the next number from a counter, and the caller's thread
//! folds the outcomes *in job order*. The failure limit also ends a sweep at a definite job. The report therefore does
//! not depend on the thread count or scheduling, unless a time limit or an interrupt ends the sweep.
//!
//! This module runs, folds and groups. The caller chooses what to run, prints progress (through the [`SweepObserver`])
//! and writes files.

use isolate::{Isolated, Isolation};
use journal::{Early, Record, Stretch, Took};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use squall_base::clock::Stopwatch;
use squall_base::threads;
use squall_engine::expectation::{self, MissedGoal};
use squall_engine::pairs::Pairs;
use squall_engine::run::{RunOptions, RunReport, guarded, guarded_with_sink};
use squall_engine::scenario::Scenario;
use squall_engine::system;
use squall_engine::system::PlantedBug;
pub use squall_engine::tally::Tally;
use squall_engine::verdict::{Failure, FailureKind};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::mpsc::{Receiver, RecvTimeoutError, SyncSender, sync_channel};
use std::time::Duration;

pub mod divergence;
pub mod isolate;
pub mod journal;
pub mod merge;
#[cfg(test)]
mod tests;

/// The interval between progress updates when no run finishes.
const TICK: Duration = Duration::from_millis(200);
/// How many outcomes may wait to be folded.
const BACKLOG: usize = 1024;
/// How long a failure waits for earlier runs before it is reported out of order.
const PATIENCE: Duration = Duration::from_secs(1);
/// The minimum and maximum interval between saves of a sweep's progress.
const KEPT_EVERY: (Duration, Duration) = (Duration::from_millis(200), Duration::from_secs(5));

/// Which seeds a sweep runs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Seeds {
    /// `count` consecutive seeds starting at `first`, wrapping on 64-bit overflow.
    Range {
        /// The first seed.
        first: u64,
        /// The number of seeds.
        count: u64,
    },
    /// An explicit list of seeds, run in order.
    List(Vec<u64>),
}

impl Seeds {
    /// Returns the number of seeds.
    pub fn count(&self) -> u64 {
        match self {
            Self::Range { count, .. } => *count,
            Self::List(seeds) => seeds.len() as u64,
        }
    }

    /// Returns the total number of runs over `scenarios` scenarios, or `None` if only time limits the sweep.
    pub fn runs(&self, scenarios: usize) -> Option<u64> {
        let count = Some(self.count()).filter(|count| *count < u64::MAX)?;
        Some(count.saturating_mul(scenarios as u64))
    }

    /// The seed at `index`, which must be below the count.
    pub fn at(&self, index: u64) -> u64 {
        match self {
            Self::Range { first, .. } => first.wrapping_add(index),
            Self::List(seeds) => seeds[usize::try_from(index).expect("an index of a list in memory")],
        }
    }

    /// Returns the number that decides whether the seed at `index` is sampled. In a range this is the seed itself, so
    /// that subranges sample the same seeds. In a list it is the position.
    fn number(&self, index: u64) -> u64 {
        match self {
            Self::Range { .. } => self.at(index),
            Self::List(_) => index,
        }
    }
}

/// What to sweep, and when to stop.
#[derive(Clone, Debug)]
pub struct Sweep<'a> {
    /// The scenarios to run.
    pub scenarios: &'a [Scenario],
    /// The seeds to run for each scenario.
    pub seeds: Seeds,
    /// The planted bug to enable.
    pub bug: Option<&'static PlantedBug>,
    /// Worker threads, at least one.
    pub jobs: usize,
    /// No run starts after this much wall time.
    pub time: Option<Duration>,
    /// The number of distinct failure signatures that ends the sweep, or 0 for no limit.
    pub max_fail: usize,
    /// Seeds divisible by this (or positions, in a list) run twice to verify determinism. 0 disables the check.
    pub verify_every: u64,
    /// How to start worker processes, or `None` to run in this process.
    pub isolation: Option<&'a Isolation>,
}

impl Sweep<'_> {
    /// Returns whether the seed at `index` is run twice, to check determinism.
    fn runs_twice(&self, index: u64) -> bool {
        self.verify_every > 0 && self.seeds.number(index).is_multiple_of(self.verify_every)
    }
}

/// The result of a sweep. Apart from the times, it does not depend on the thread count.
#[derive(Clone, Debug, Default)]
pub struct SweepReport {
    /// The totals for each scenario, in sweep order.
    pub scenarios: Vec<Tally>,
    /// The failures grouped by signature, in the job order of each group's first failure.
    pub groups: Vec<Group>,
    /// Failures that were reported out of order and come after the run at which [`Sweep::max_fail`] ended the sweep.
    /// This list depends on the machine.
    pub beyond: Vec<Group>,
    /// For each scenario, in sweep order, the expectations that were not met but had too few runs to be conclusive.
    pub thin: Vec<Vec<MissedGoal>>,
    /// Whether [`Sweep::max_fail`] ended the sweep.
    pub stopped_early: bool,
    /// The number of requested runs that did not start because [`Sweep::time`] expired.
    pub out_of_time: u64,
    /// Whether the caller's interrupt flag ended the sweep.
    pub interrupted: bool,
    /// The elapsed wall time.
    pub wall: Duration,
    /// The CPU time used, or `None` if the OS does not report it.
    pub cpu: Option<Duration>,
    /// Whether both times cover all runs, rather than only those since the sweep was resumed.
    pub is_time_whole: bool,
    /// For each scenario, the wall time of its runs, summed over threads. Empty for a resumed or merged sweep.
    pub scenario_times: Vec<Duration>,
}

/// The failures that share a signature.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Group {
    /// The first failure. Later ones differ in run-specific numbers.
    pub failure: Failure,
    /// The number of runs that failed this way, or 0 for a finding about the sweep as a whole.
    pub count: u64,
    /// The index of the first failure's scenario.
    pub scenario: usize,
    /// The first failure's seed (the lowest, in a range), or `None` for a finding about the sweep as a whole.
    pub seed: Option<u64>,
}

/// Receives updates from a sweep, on the caller's thread.
pub trait SweepObserver {
    /// Called after each run, and at least five times per second.
    fn progress(&mut self, progress: &SweepProgress);
    /// Called for the first failure with each signature.
    fn found(&mut self, group: &Group);
    /// Called with each record that must be saved to resume the sweep, before any failure in it is reported.
    fn keep(&mut self, _record: &Record) {}
}

/// The state from which a sweep starts or resumes.
#[derive(Clone, Debug)]
pub struct SweepState {
    tallies: Vec<Tally>,
    groups: Vec<Group>,
    /// The next job to fold. All earlier jobs have been counted.
    next: u64,
    /// The known outcomes of later jobs.
    early: BTreeMap<u64, JobOutcome>,
}

impl SweepState {
    /// Creates the initial state for a sweep of `scenarios` scenarios.
    pub fn new(scenarios: usize) -> Self {
        Self {
            tallies: vec![Tally::default(); scenarios],
            groups: Vec::new(),
            next: 0,
            early: BTreeMap::new(),
        }
    }

    /// Returns the number of runs counted so far.
    pub fn runs(&self) -> u64 {
        self.next
    }

    /// Returns the totals for each scenario.
    pub fn tallies(&self) -> &[Tally] {
        &self.tallies
    }

    /// Returns the failures found so far, grouped by signature.
    pub fn groups(&self) -> &[Group] {
        &self.groups
    }

    /// Returns the number of failed runs.
    pub fn failed(&self) -> u64 {
        self.groups.iter().map(|group| group.count).sum()
    }
}

/// A progress update from a sweep.
#[derive(Clone, Copy, Debug, Default)]
pub struct SweepProgress {
    /// Runs done.
    pub done: u64,
    /// The maximum number of runs, or `None` if only time limits the sweep.
    pub total: Option<u64>,
    /// Runs that failed.
    pub failed: u64,
    /// Wall time so far.
    pub elapsed: Duration,
}

impl SweepReport {
    /// Returns the most severe failure kind, or `None` if all runs passed.
    pub fn gravest(&self) -> Option<FailureKind> {
        self.groups.iter().map(|group| group.failure.kind).max()
    }

    /// Returns the sweep's timings in journal form.
    pub fn took(&self) -> Took {
        let millis = |time: Duration| u64::try_from(time.as_millis()).unwrap_or(u64::MAX);
        Took {
            wall_ms: millis(self.wall),
            cpu_ms: self.cpu.map(millis),
            is_whole: self.is_time_whole,
        }
    }
}

/// The part of a run's result that a sweep keeps.
#[derive(Clone, Debug)]
struct JobOutcome {
    tally: Tally,
    failure: Option<Failure>,
}

/// Runs a sweep. Once `interrupted` is set, no new run starts; runs in progress finish and are counted.
pub fn sweep(plan: &Sweep<'_>, interrupted: &AtomicBool, observer: &mut dyn SweepObserver) -> SweepReport {
    resume(plan, SweepState::new(plan.scenarios.len()), interrupted, observer)
}

/// Like [`sweep`], but continues from a saved state. The report matches that of an uninterrupted sweep.
pub fn resume(
    sweep: &Sweep<'_>,
    begun: SweepState,
    interrupted: &AtomicBool,
    observer: &mut dyn SweepObserver,
) -> SweepReport {
    assert!(sweep.jobs > 0, "a sweep needs a thread to run on");
    assert_eq!(
        begun.tallies.len(),
        sweep.scenarios.len(),
        "the sweep was started with different scenarios"
    );
    let watch = Stopwatch::start();
    let total = sweep.seeds.count().saturating_mul(sweep.scenarios.len() as u64);
    let pool = JobQueue {
        sweep,
        interrupted,
        watch,
        total,
        next: AtomicU64::new(begun.next),
        spent_us: sweep.scenarios.iter().map(|_| AtomicU64::new(0)).collect(),
        known: begun.early.keys().copied().collect(),
        enough: AtomicBool::new(is_enough(begun.groups.len(), sweep.max_fail)),
    };
    let is_time_whole = begun.next == 0 && begun.early.is_empty();
    let mut fold = Fold::new(sweep, begun);
    let (sender, receiver) = sync_channel(BACKLOG);
    let work = |sender: &SyncSender<(u64, JobOutcome)>| pool.work(sender);
    threads::spread(pool.sweep.jobs, sender, &work, || {
        fold.take_all(&pool, &receiver, observer);
    });
    fold.keep_progress(observer);
    let spent = pool
        .spent_us
        .iter()
        .map(|spent| Duration::from_micros(spent.load(Ordering::Relaxed)));
    SweepReport {
        is_time_whole,
        scenario_times: if is_time_whole { spent.collect() } else { Vec::new() },
        ..fold.finish(watch, interrupted.load(Ordering::Relaxed))
    }
}

/// The state shared by the workers.
struct JobQueue<'a> {
    sweep: &'a Sweep<'a>,
    interrupted: &'a AtomicBool,
    watch: Stopwatch,
    total: u64,
    next: AtomicU64,
    /// The wall time spent on each scenario, in microseconds.
    spent_us: Vec<AtomicU64>,
    /// Jobs whose outcome is known.
    known: BTreeSet<u64>,
    enough: AtomicBool,
}

/// Returns whether the failure limit has been reached.
fn is_enough(signatures: usize, max_fail: usize) -> bool {
    max_fail > 0 && signatures >= max_fail
}

impl JobQueue<'_> {
    fn work(&self, sender: &SyncSender<(u64, JobOutcome)>) {
        let mut isolated = self
            .sweep
            .isolation
            .map(|isolation| Isolated::new(self.sweep, isolation));
        let mut job = |index| {
            let started = self.watch.elapsed();
            let outcome = match &mut isolated {
                Some(isolated) => isolated.job(index),
                None => job(self.sweep, index),
            };
            let spent = self.watch.elapsed().saturating_sub(started);
            let (_, scenario) = split(index, self.spent_us.len());
            self.spent_us[scenario].fetch_add(spent.as_micros() as u64, Ordering::Relaxed);
            outcome
        };
        while !self.is_over() {
            let index = self.next.fetch_add(1, Ordering::Relaxed);
            if self.known.contains(&index) {
                continue;
            }
            if index >= self.total || sender.send((index, job(index))).is_err() {
                return;
            }
        }
    }

    fn is_over(&self) -> bool {
        let out_of_time = || self.sweep.time.is_some_and(|limit| self.watch.elapsed() >= limit);
        self.interrupted.load(Ordering::Relaxed) || self.enough.load(Ordering::Relaxed) || out_of_time()
    }
}

/// Runs a job. A job sampled for the determinism check runs twice.
fn job(sweep: &Sweep<'_>, index: u64) -> JobOutcome {
    let (seed_index, scenario) = split(index, sweep.scenarios.len());
    let (scenario, seed) = (&sweep.scenarios[scenario], sweep.seeds.at(seed_index));
    let options = RunOptions {
        bug: sweep.bug,
        ..RunOptions::default()
    };
    let report = guarded(scenario, seed, options);
    let mut tally = Tally::of(&report);
    if report.events > 0 {
        tally.pairs = Pairs::of(scenario, &report);
    }
    if scenario.swarm.is_some() {
        // Each seed draws different faults, so per-fault counts cannot be summed.
        tally.runs_with_effect.clear();
    }
    let mut failure = expectation::judged(scenario, report.failure.clone());
    if sweep.runs_twice(seed_index) {
        tally.verified = 1;
        let again = guarded(scenario, seed, options);
        failure = difference(scenario, seed, sweep.bug, &report, &again).or(failure);
    }
    tally.failed = u64::from(failure.is_some());
    JobOutcome { tally, failure }
}

/// Starts a group with the failure of job `index`.
fn group(sweep: &Sweep<'_>, index: u64, failure: Failure) -> Group {
    let (seed_index, scenario) = split(index, sweep.scenarios.len());
    Group {
        failure,
        count: 1,
        scenario,
        seed: Some(sweep.seeds.at(seed_index)),
    }
}

/// Splits a job number into a seed index and a scenario index.
fn split(index: u64, scenarios: usize) -> (u64, usize) {
    let scenarios = scenarios as u64;
    (index / scenarios, (index % scenarios) as usize)
}

/// Returns a failure if two runs of one seed differ. Both are repeated with tracing to find the first difference.
fn difference(
    scenario: &Scenario,
    seed: u64,
    bug: Option<&'static PlantedBug>,
    one: &RunReport,
    other: &RunReport,
) -> Option<Failure> {
    if one.digest == other.digest && one.failure == other.failure {
        return None;
    }
    let message = format!(
        "two runs of one seed differ: digests {} and {}",
        one.digest.short(),
        other.digest.short()
    );
    let traced = |sink| {
        let options = RunOptions {
            bug,
            ..RunOptions::default()
        };
        guarded_with_sink(scenario, seed, options, Some(sink));
    };
    let details = match divergence::of_runs(traced, traced) {
        Some(place) => place,
        None => "two more runs with tracing were identical, so the first difference is not known".to_owned(),
    };
    let failure = Failure::new(FailureKind::NonDeterminism, "non-determinism", "digest", message);
    Some(Failure { details, ..failure })
}

/// Sorts outcomes into job order and accumulates them.
struct Fold<'a> {
    sweep: &'a Sweep<'a>,
    tallies: Vec<Tally>,
    groups: Vec<Group>,
    /// The next job to fold.
    next: u64,
    /// Outcomes that arrived out of order.
    early: BTreeMap<u64, JobOutcome>,
    /// The arrival time of each of those outcomes.
    came: BTreeMap<u64, Duration>,
    /// The signatures already reported to the observer.
    told: BTreeSet<String>,
    /// Failures that were reported out of order.
    told_early: BTreeMap<u64, Group>,
    /// Progress that has not been saved yet.
    stretch: Stretch,
    kept_at: Duration,
    failed: u64,
    is_over: bool,
}

impl<'a> Fold<'a> {
    fn new(sweep: &'a Sweep<'a>, begun: SweepState) -> Self {
        let failed = begun.failed();
        let SweepState {
            tallies,
            groups,
            next,
            early,
        } = begun;
        let mut fold = Self {
            sweep,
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
        };
        for (index, outcome) in &fold.early {
            if let Some(failure) = &outcome.failure {
                fold.told.insert(failure.signature.clone());
                fold.told_early.insert(*index, group(sweep, *index, failure.clone()));
            }
        }
        fold
    }

    fn take_all(
        &mut self,
        pool: &JobQueue<'_>,
        receiver: &Receiver<(u64, JobOutcome)>,
        observer: &mut dyn SweepObserver,
    ) {
        let total = (pool.total < u64::MAX).then_some(pool.total);
        self.fold_ready(observer);
        loop {
            match receiver.recv_timeout(TICK) {
                Ok((index, outcome)) => {
                    self.came.insert(index, pool.watch.elapsed());
                    self.early.insert(index, outcome);
                    self.fold_ready(observer);
                    pool.enough.fetch_or(self.is_over, Ordering::Relaxed);
                }
                Err(RecvTimeoutError::Timeout) => {}
                Err(RecvTimeoutError::Disconnected) => return,
            }
            let now = pool.watch.elapsed();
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
                elapsed: pool.watch.elapsed(),
            });
        }
    }

    /// Folds the outcomes that are next in order. Once the sweep is over, outcomes of later jobs are dropped.
    fn fold_ready(&mut self, observer: &mut dyn SweepObserver) {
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
        for (index, outcome) in &self.early {
            let Some(failure) = &outcome.failure else { continue };
            let waits = self.came.get(index).is_some_and(|came| now >= *came + PATIENCE);
            if waits && self.told.insert(failure.signature.clone()) {
                let group = group(self.sweep, *index, failure.clone());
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
        let (_, scenario) = split(index, self.sweep.scenarios.len());
        self.next = index + 1;
        self.tallies[scenario].merge(&outcome.tally);
        self.stretch.count(scenario, &outcome.tally);
        let Some(failure) = outcome.failure else { return };
        self.failed += 1;
        self.stretch.failed(&failure.signature);
        if let Some(group) = self
            .groups
            .iter_mut()
            .find(|group| group.failure.signature == failure.signature)
        {
            group.count += 1;
            return;
        }
        let group = group(self.sweep, index, failure);
        self.stretch.found(&group);
        self.keep_progress(observer);
        if self.told.insert(group.failure.signature.clone()) {
            observer.found(&group);
        }
        self.groups.push(group);
        self.is_over = is_enough(self.groups.len(), self.sweep.max_fail);
    }

    fn finish(self, watch: Stopwatch, interrupted: bool) -> SweepReport {
        let report = concluded(self.sweep.scenarios, self.tallies, self.groups);
        let signatures: BTreeSet<&str> = report.groups.iter().map(|group| &*group.failure.signature).collect();
        let known = |group: &Group| signatures.contains(&*group.failure.signature);
        let wanted = self.sweep.seeds.runs(self.sweep.scenarios.len()).unwrap_or(0);
        let runs: u64 = report.scenarios.iter().map(|tally| tally.runs).sum();
        let out_of_time = match self.sweep.time {
            Some(_) if !self.is_over && !interrupted => wanted.saturating_sub(runs),
            _ => 0,
        };
        SweepReport {
            out_of_time,
            beyond: self.told_early.into_values().filter(|group| !known(group)).collect(),
            stopped_early: self.is_over,
            interrupted,
            wall: watch.elapsed(),
            cpu: watch.cpu(),
            ..report
        }
    }
}

/// Builds the final report from the failures found and the expectations that no run met.
fn concluded(scenarios: &[Scenario], mut tallies: Vec<Tally>, mut groups: Vec<Group>) -> SweepReport {
    let mut thin = Vec::with_capacity(tallies.len());
    for (scenario, tally) in tallies.iter_mut().enumerate() {
        let of = &scenarios[scenario];
        // Tallies from a journal or another process list only the situations that were reached.
        for situations in [&mut tally.situations, &mut tally.runs_with_situation] {
            situations.admit(&system::of(of).situations);
        }
        let found = expectation::coverage(of, tally);
        thin.push(found.thin);
        groups.extend(found.findings.into_iter().map(|failure| Group {
            failure,
            count: 0,
            scenario,
            seed: None,
        }));
    }
    SweepReport {
        scenarios: tallies,
        groups,
        beyond: Vec::new(),
        thin,
        stopped_early: false,
        out_of_time: 0,
        interrupted: false,
        wall: Duration::ZERO,
        cpu: None,
        is_time_whole: true,
        scenario_times: Vec::new(),
    }
}
