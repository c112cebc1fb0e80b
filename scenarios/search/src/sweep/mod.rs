//! Runs many seeds of several scenarios in parallel and folds the results into one report.
//!
//! A *job* is one seed of one scenario, and `schedule` numbers the jobs. Workers take the next number from a counter,
//! and the caller's thread *folds* the outcomes, or adds them up, in job order. The failure limit also ends a sweep at
//! a definite job. The report therefore does not depend on the thread count or scheduling, unless a time limit or an
//! interrupt ends the sweep.
//!
//! The caller's thread also watches the others. A run that makes no progress fails as `process/timeout`, and one that
//! outlasts a time limit or an interrupt is left unfinished.
//!
//! A default sweep of real servers also has jobs that repeat an earlier run with other faults, which `follow_ups`
//! chooses.
//!
//! `jobs` runs, and `fold` watches, folds and groups. The caller chooses what to run, prints progress (through the
//! [`SweepObserver`]) and writes files.

use fold::Fold;
use follow_ups::{FollowUp, FollowUps};
use isolate::Isolation;
use job_queue::JobQueue;
use journal::{Record, Took};
use schedule::{Job, Schedule};
use serde::{Deserialize, Serialize};
use squall_base::clock::Stopwatch;
use squall_base::signatures::covers;
use squall_engine::internal::expectation::{self, MissedGoal};
use squall_engine::internal::judge::{self, Evidence, Policy};
use squall_engine::internal::tally::Tally;
use squall_run::follow_up::CallPairs;
use squall_run::run::registry;
use squall_run::system::PlantedBug;
use squall_run::verdict::Failure;
use squall_run::watchdog::Position;
use squall_scenario::scenario::Scenario;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

mod fold;
mod follow_ups;
mod group;
pub mod isolate;
mod job_queue;
mod jobs;
pub mod journal;
pub mod merge;
mod named_counts;
mod rests;
pub(crate) mod schedule;
#[cfg(test)]
mod tests;
mod variants;

pub use group::Group;
pub use variants::Variant;

/// Which seeds a sweep runs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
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
        // A sweep without a last seed has the largest count.
        let count = self.count();
        (count < u64::MAX).then(|| count.saturating_mul(scenarios as u64))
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

/// Every n-th of a sweep's seeds, by their [numbers](Seeds::number).
#[derive(Clone, Copy, Debug)]
struct Sample {
    /// The distance between two of them, or 0 if there are none.
    every: u64,
    first: u64,
}

impl Sample {
    fn has(self, number: u64) -> bool {
        self.every > 0 && number.wrapping_sub(self.first).is_multiple_of(self.every)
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
    /// No run starts after this much wall time, and those under way are left unfinished 1 to 10 seconds later.
    pub time: Option<Duration>,
    /// The number of distinct failure signatures that ends the sweep, or 0 for no limit.
    pub max_fail: usize,
    /// Seeds divisible by this (or positions, in a list) run twice to verify determinism. 0 disables the check.
    pub verify_every: u64,
    /// How to start worker processes, or `None` to run in this process.
    pub isolation: Option<&'a Isolation>,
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
    /// Whether [`Sweep::max_fail`] ended the sweep, or too many stuck runs in a sweep without worker processes.
    pub stopped_early: bool,
    /// The number of requested runs that were not counted because [`Sweep::time`] expired.
    pub out_of_time: u64,
    /// The number of runs that were skipped, because their scenarios kept repeating a failure.
    pub skipped: u64,
    /// The number of runs that were follow-ups.
    pub follow_ups: u64,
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

/// A run of a sweep that has not ended.
#[derive(Clone, Debug)]
pub struct UnfinishedRun {
    /// The index of its scenario.
    pub scenario: usize,
    /// Its seed.
    pub seed: u64,
    /// Its pairs, if it is a follow-up.
    pub follow_up: Option<CallPairs>,
    /// How far it has come.
    pub position: Position,
    /// The wall time since it began.
    pub lasted: Duration,
}

/// Receives updates from a sweep, on the caller's thread.
pub trait SweepObserver {
    /// Called after each run, and at least five times per second.
    fn progress(&mut self, progress: &SweepProgress);
    /// Called for the first failure with each signature.
    fn found(&mut self, group: &Group);
    /// Called with each record that must be saved to resume the sweep, before any failure in it is reported.
    fn keep(&mut self, _record: &Record) {}
    /// Called a few times per second with the runs that have been under way for some seconds, in job order.
    fn wait_for(&mut self, _runs: &[UnfinishedRun]) {}
    /// Called at the end with the runs that a time limit or an interrupt cut off, in job order. They are not counted,
    /// nor are later runs that passed, and a resumed sweep makes them all again.
    fn leave(&mut self, _runs: &[UnfinishedRun]) {}
}

/// Shows nothing, and keeps nothing.
impl SweepObserver for () {
    fn progress(&mut self, _: &SweepProgress) {}
    fn found(&mut self, _: &Group) {}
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
    schedule: Schedule,
    follow_ups: FollowUps,
    /// Whether the schedule opens with one run of each scenario.
    each_first: bool,
    /// The seeds that get the conformance checks: costly ones, which notice even a harmless change of behaviour.
    conformance: Sample,
}

impl SweepState {
    /// Creates the initial state for a sweep of `scenarios` scenarios.
    pub fn new(scenarios: usize) -> Self {
        Self {
            tallies: vec![Tally::default(); scenarios],
            groups: Vec::new(),
            next: 0,
            early: BTreeMap::new(),
            schedule: Schedule::new(scenarios, &[]),
            follow_ups: FollowUps::default(),
            each_first: false,
            conformance: Sample { every: 1, first: 0 },
        }
    }

    /// Gives the scenarios of a sweep without a last seed these [shares](system::System::shares).
    #[cfg(any(test, feature = "cli"))]
    pub(crate) fn with_shares(self, shares: &[u32], each_first: bool) -> Self {
        let schedule = Schedule::new(self.tallies.len(), shares);
        Self {
            schedule: if each_first {
                schedule.with_each_first()
            } else {
                schedule
            },
            each_first,
            ..self
        }
    }

    /// Runs the first few seeds of these scenarios early. Call it after [`Self::with_shares`].
    #[cfg(any(test, feature = "cli"))]
    pub(crate) fn with_early(self, scenarios: &[usize]) -> Self {
        Self {
            schedule: self.schedule.with_early(scenarios),
            ..self
        }
    }

    /// Begins each round with these scenarios, and ends after `jobs` jobs. Call it after [`Self::with_shares`].
    #[cfg(any(test, feature = "cli"))]
    pub(crate) fn with_opening(self, scenarios: &[usize], jobs: Option<u64>) -> Self {
        Self {
            schedule: self.schedule.with_opening(scenarios, jobs),
            ..self
        }
    }

    /// Makes follow-ups of the runs of these scenarios. Call it after [`Self::with_opening`].
    #[cfg(any(test, feature = "cli"))]
    pub(crate) fn with_follow_ups(self, scenarios: &[usize]) -> Self {
        Self {
            schedule: self.schedule.with_slots(scenarios),
            ..self
        }
    }

    /// Returns the most follow-ups in a round.
    #[cfg(feature = "cli")]
    pub(crate) fn count_slots(&self) -> u64 {
        self.schedule.count_slots()
    }

    /// Makes the conformance checks on the first seed of the `whole` sweep and then on one in `every`, or on none if
    /// that is 0.
    #[cfg(any(test, feature = "cli"))]
    pub(crate) fn with_conformance(self, every: u64, whole: &Seeds) -> Self {
        let first = whole.number(0);
        Self {
            conformance: Sample { every, first },
            ..self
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
    /// Returns what the runs show, for the `judge`. `scenarios` are those of the sweep.
    pub fn to_evidence<'a>(&'a self, scenarios: &'a [Scenario]) -> Evidence<'a> {
        let mut evidence = Evidence::of(scenarios, &self.scenarios);
        for group in self.groups.iter().filter(|group| group.seed.is_some()) {
            evidence.add_failure(&group.failure);
        }
        evidence
    }

    /// Returns the sweep's timings in journal form.
    pub fn took(&self) -> Took {
        Took {
            wall_ms: millis(self.wall),
            cpu_ms: self.cpu.map(millis),
            is_whole: self.is_time_whole,
        }
    }
}

/// Converts to milliseconds, rounding up so that even the shortest sweep has a rate of runs.
fn millis(time: Duration) -> u64 {
    u64::try_from(time.as_nanos().div_ceil(1_000_000)).unwrap_or(u64::MAX)
}

/// The part of a run's result that a sweep keeps.
#[derive(Clone, Debug, Default)]
struct JobOutcome {
    tally: Tally,
    failure: Option<Failure>,
    /// What has run, if the job is a slot that was filled.
    follow_up: Option<FollowUp>,
}

impl JobOutcome {
    /// Returns the scenario and the seed of the job `index` that has had this outcome, or `None` for an empty slot.
    fn find_job(&self, index: u64, schedule: &Schedule) -> Option<Job> {
        let of_slot = self.follow_up.as_ref().map(|follow_up| follow_up.job);
        of_slot.or_else(|| schedule.find_job(index))
    }

    /// Returns a group of this run alone, if it has failed.
    fn to_group(&self, index: u64, schedule: &Schedule, seeds: &Seeds) -> Option<Group> {
        let failure = self.failure.clone()?;
        let Job { scenario, seed_index } = self.find_job(index, schedule)?;
        let pairs = self.follow_up.as_ref().map(|follow_up| follow_up.pairs.clone());
        Some(Group::new(failure, scenario, seeds.at(seed_index)).with_follow_up(pairs))
    }
}

/// Runs a sweep. Once `interrupted` is set, no new run starts, and those under way have 0.3 s to finish.
pub fn sweep(plan: &Sweep<'_>, interrupted: &AtomicBool, observer: &mut dyn SweepObserver) -> SweepReport {
    resume(plan, SweepState::new(plan.scenarios.len()), interrupted, observer)
}

/// Runs the jobs of a sweep that the saved state `begun` lacks. The report matches that of an uninterrupted sweep.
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
    let queue = Arc::new(JobQueue::new(sweep, &begun, interrupted.load(Ordering::Relaxed)));
    // The saved state has no times, so those measured here cover all runs only if it is empty.
    let is_time_whole = begun.next == 0 && begun.early.is_empty();
    let mut fold = Fold::new(sweep, begun);
    fold.complete(&queue, interrupted, watch, observer);
    SweepReport {
        is_time_whole,
        scenario_times: if is_time_whole { queue.spent() } else { Vec::new() },
        ..fold.finish(watch, interrupted.load(Ordering::Relaxed))
    }
}

/// How the signature begins of a run in which a dependency of a system file has not come back.
const LOST_DEPENDENCY: &str = "not-exercised/dependency";

/// Returns whether the failure limit has been reached.
fn has_reached_max_fail(groups: &[Group], max_fail: usize) -> bool {
    // The user cannot mend a dependency, and it must not keep the sweep from the bugs that they can.
    let counted = groups
        .iter()
        .filter(|group| !covers(LOST_DEPENDENCY, &group.failure.signature));
    max_fail > 0 && counted.count() >= max_fail
}

/// Builds the final report from the failures found, the expectations that no run met, and what no run exercised.
/// `tallies` has the counters of each scenario. The caller fills in the times, and why the sweep has ended.
fn build_report(scenarios: &[Scenario], mut tallies: Vec<Tally>, groups: Vec<Group>, policy: Policy) -> SweepReport {
    let mut thin = Vec::with_capacity(tallies.len());
    for (index, tally) in tallies.iter_mut().enumerate() {
        let scenario = &scenarios[index];
        // Tallies from a journal or another process list only the situations (named states of the cluster) that were
        // reached. Mark all that the system can reach, so that the others show with a count of 0.
        for situations in [&mut tally.situations, &mut tally.runs_with_situation] {
            situations.admit(&registry::of(scenario).situations);
        }
        thin.push(expectation::coverage(scenario, tally).thin);
    }
    let mut report = SweepReport {
        scenarios: tallies,
        groups,
        thin,
        is_time_whole: true,
        ..SweepReport::default()
    };
    let omissions = judge::list_omissions(&report.to_evidence(scenarios), policy);
    report.groups.extend(omissions.into_iter().map(Group::of_omission));
    report
}
