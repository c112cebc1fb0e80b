//! Searches for deep bugs: those that need several rare things to happen in one run.
//!
//! Plain seeds find such a bug only when all those things fall in one run. A search keeps the moments at which
//! something rare has happened (`archive`) and branches from them, so it can wait for one at a time. It learns which
//! faults lead to rare situations (`learned_faults`) and which features they need (`needs`). `search` chooses each next
//! `candidate`, and `warm_up` how many plain seeds come first. Those are the runs of a sweep that is given only a time.
//!
//! This module runs a generation of candidates in parallel and learns from them in order, so a search with a given seed
//! and run count does not depend on the threads. `scenarios/search/measurements.md` has the measurements.
//!
//! A *candidate* is a proposed run. A *batch* is candidates with a common beginning, which one thread runs together,
//! and a *generation* is the batches that are chosen at once. A *signature* is the name of a failure.

mod added_fault;
mod archive;
mod candidate;
mod learned_faults;
mod needs;
mod search;
#[cfg(test)]
mod tests;
mod warm_up;

pub use candidate::{Batch, Candidate, CandidateOutcome};
pub use search::{Search, Strategy};

use crate::stuck::replace_thread;
use simulator::Stream;
use squall_base::clock::Stopwatch;
use squall_engine::checker::internal::sort;
use squall_engine::internal::judge::{self, Evidence, Policy};
use squall_engine::internal::tally::Tally;
use squall_run::run::RunOptions;
use squall_run::system::PlantedBug;
use squall_run::verdict::Failure;
use squall_run::watchdog::{PoolEvent, PoolOptions, Unfinished, Worker, WorkerPool};
use squall_scenario::scenario::Scenario;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;

/// The number of batches that are chosen before any of them has run.
const GENERATION: usize = 32;

/// What to explore, and when to stop.
#[derive(Clone, Debug)]
pub struct Exploration<'a> {
    /// The scenarios to explore, at least one.
    pub scenarios: &'a [Scenario],
    /// How candidates are chosen.
    pub strategy: Strategy,
    /// The seed of the first run. It also seeds the search's own choices.
    pub seed: u64,
    /// The number of plain seeds that come first, in whole rounds of 32. With `None`, they go on while they reach new
    /// states.
    pub plain: Option<u64>,
    /// The planted bug to enable.
    pub bug: Option<&'static PlantedBug>,
    /// Worker threads, at least one.
    pub jobs: usize,
    /// The maximum number of runs.
    pub runs: Option<u64>,
    /// No run starts after this much wall time, and those under way are left unfinished 1 to 10 seconds later.
    pub time: Option<Duration>,
    /// The exploration stops after this many distinct signatures; 0 means no limit.
    pub max_fail: usize,
}

impl Exploration<'_> {
    /// Returns whether the limit on runs or that on failures has been reached.
    fn is_done(&self, report: &ExplorationReport) -> bool {
        let has_enough_failures = self.max_fail > 0 && report.found.len() >= self.max_fail;
        has_enough_failures || self.runs.is_some_and(|limit| report.runs >= limit)
    }
}

/// The result of an exploration. Apart from the timings, it is the same for any number of threads.
#[derive(Clone, Debug, Default)]
pub struct ExplorationReport {
    /// The total number of runs.
    pub runs: u64,
    /// The number of runs that a seed alone does not reproduce.
    pub steered: u64,
    /// See [`Search::seen`].
    pub states: usize,
    /// The number of events in all runs. Runs with a common past each count its events.
    pub events: u64,
    /// The failures, one per signature, in order of discovery.
    pub found: Vec<ExplorationFailure>,
    /// The number of failing runs.
    pub failed: u64,
    /// Whether the caller interrupted the exploration.
    pub interrupted: bool,
    /// Wall time.
    pub wall: Duration,
    /// CPU time, or `None` if the OS does not report it.
    pub cpu: Option<Duration>,
    /// The first candidate of each batch that a time limit or an interrupt cut off. They are not counted.
    pub unfinished: Vec<Unfinished<Candidate>>,
    /// Whether it ended because too many of its runs were stuck.
    pub is_crippled: bool,
    /// What its plain seeds never exercised, such as a kind of operation. Each is inconclusive, as in a sweep.
    pub omissions: Vec<Failure>,
    /// The number of scenarios that had no run.
    pub scenarios_not_run: usize,
    /// The totals of each scenario's plain seeds. Steered runs share their past, so they are no sample of it.
    pub plain_tallies: Vec<Tally>,
}

/// The first failure found with a given signature.
#[derive(Clone, Debug)]
pub struct ExplorationFailure {
    /// The failure as first reported.
    pub failure: Failure,
    /// The candidate that reproduces the failure.
    pub candidate: Candidate,
    /// Its number among the runs, from 1.
    pub run: u64,
    /// The number of runs that failed with this signature.
    pub count: u64,
}

/// The progress of an exploration.
#[derive(Clone, Copy, Debug)]
pub struct ExplorationProgress {
    /// The number of runs so far.
    pub runs: u64,
    /// See [`Search::seen`].
    pub states: usize,
    /// The number of distinct signatures so far.
    pub found: usize,
    /// Wall time so far.
    pub elapsed: Duration,
}

/// Runs an exploration, reporting its progress and all failures so far to `observer` after each batch, and several
/// times a second while none ends. When `interrupted` is set, the batches that have begun have 0.3 s to finish.
///
/// A batch that makes no progress counts as one run, which fails as `process/timeout`.
pub fn explore(
    exploration: &Exploration<'_>,
    interrupted: &AtomicBool,
    mut observer: impl FnMut(ExplorationProgress, &[ExplorationFailure]),
) -> ExplorationReport {
    let watch = Stopwatch::start();
    let scenarios: Arc<[Scenario]> = exploration.scenarios.into();
    let mut search = Search::new(
        exploration.scenarios,
        exploration.strategy,
        exploration.seed,
        exploration.plain,
    );
    let mut report = ExplorationReport::default();
    let mut remainder = Remainder::default();
    let mut plain_tallies = vec![Tally::default(); scenarios.len()];
    let mut scenarios_run = BTreeSet::new();
    while !exploration.is_done(&report) && !remainder.has_too_many_stuck {
        let is_out_of_time = exploration.time.is_some_and(|limit| watch.elapsed() >= limit);
        if is_out_of_time || interrupted.load(Ordering::Relaxed) {
            break;
        }
        let runs_left = exploration.runs.map_or(u64::MAX, |limit| limit - report.runs);
        let generation = Generation {
            scenarios: Arc::clone(&scenarios),
            bug: exploration.bug,
            batches: propose_generation(&mut search, runs_left),
            next: AtomicUsize::new(0),
        };
        let pool_options = PoolOptions {
            jobs: exploration.jobs,
            time: exploration.time.map(|limit| limit.saturating_sub(watch.elapsed())),
            ..PoolOptions::new(interrupted)
        };
        remainder = generation.run(pool_options, |outcomes| {
            for outcome in outcomes {
                search.learn(&outcome);
                scenarios_run.insert(outcome.candidate.scenario);
                // Steered runs share their past, so one unlucky seed would count many times.
                if outcome.candidate.is_plain() {
                    plain_tallies[outcome.candidate.scenario].merge(&outcome.tally);
                }
                report.add_run(outcome);
            }
            report.states = search.seen();
            let progress = ExplorationProgress {
                runs: report.runs,
                states: report.states,
                found: report.found.len(),
                elapsed: watch.elapsed(),
            };
            observer(progress, &report.found);
            // Whether the generation should go on.
            !exploration.is_done(&report)
        });
    }
    let (wall, cpu) = (watch.elapsed(), watch.cpu());
    let omissions = judge::list_omissions(&Evidence::of(&scenarios, &plain_tallies), Policy::Search);
    ExplorationReport {
        interrupted: interrupted.load(Ordering::Relaxed),
        wall,
        cpu,
        omissions: omissions.into_iter().map(|omission| omission.failure).collect(),
        scenarios_not_run: scenarios.len() - scenarios_run.len(),
        unfinished: remainder.unfinished,
        plain_tallies,
        is_crippled: remainder.has_too_many_stuck,
        ..report
    }
}

/// Chooses the batches of a generation, with at most `runs_left` runs in all. They are all chosen before any of them
/// runs, so the choice cannot depend on which thread ends first.
fn propose_generation(search: &mut Search<'_>, mut runs_left: u64) -> Vec<Batch> {
    let mut batches = Vec::new();
    while batches.len() < GENERATION && runs_left > 0 {
        let batch = search.propose().at_most(runs_left);
        runs_left -= batch.0.len() as u64;
        batches.push(batch);
    }
    batches
}

/// One in this many batches of a generation is run twice and compared, if it is a plain seed.
const VERIFY_EVERY: usize = 16;

/// Batches that run in parallel, with all that their threads need.
struct Generation {
    scenarios: Arc<[Scenario]>,
    bug: Option<&'static PlantedBug>,
    batches: Vec<Batch>,
    next: AtomicUsize,
}

/// What a generation did not get done. See [`ExplorationReport`].
#[derive(Default)]
struct Remainder {
    unfinished: Vec<Unfinished<Candidate>>,
    has_too_many_stuck: bool,
}

impl Generation {
    /// Returns the candidate that stands for a whole batch if that does not end.
    fn first_of_batch(&self, index: usize) -> Candidate {
        self.batches[index].first().clone()
    }

    /// Runs the batches, and passes their outcomes to `consume` in order until that returns `false`. While no batch
    /// ends, `consume` gets an empty list now and then, so that it can show progress.
    fn run(self, pool_options: PoolOptions<'_>, mut consume: impl FnMut(Vec<CandidateOutcome>) -> bool) -> Remainder {
        let generation = Arc::new(self);
        let shared = Arc::clone(&generation);
        let mut pool = WorkerPool::start(pool_options, move |worker| shared.work(worker));
        // Outcomes wait in `ended` until all earlier batches have ended. `due` is the next batch to pass on.
        let mut ended = BTreeMap::new();
        let mut due = 0;
        let mut has_too_many_stuck = false;
        while let Some(event) = pool.next() {
            match event {
                PoolEvent::Done((index, outcomes)) => {
                    ended.insert(index, outcomes);
                }
                PoolEvent::Stuck(Unfinished { job, position, .. }) => {
                    // A thread cannot be killed. Its batch counts as one failed run, and a new thread takes over.
                    let failure = position.to_failure(pool_options.stuck_after);
                    let outcome = CandidateOutcome::stuck(generation.first_of_batch(job), failure);
                    ended.insert(job, vec![outcome]);
                    has_too_many_stuck |= !replace_thread(&mut pool);
                }
                PoolEvent::Nothing => {
                    // Without new outcomes there is no new reason to stop, so the answer is ignored.
                    consume(Vec::new());
                }
            }
            while let Some(outcomes) = ended.remove(&due) {
                due += 1;
                if !consume(outcomes) {
                    // The caller has all that it wants, so no later batch counts as unfinished.
                    return Remainder::default();
                }
            }
        }
        // These came after a batch that was cut off, which must not hide their failures.
        for outcomes in ended.into_values() {
            if !consume(outcomes) {
                break;
            }
        }
        let mut unfinished = pool.into_unfinished();
        sort::by_any_key(&mut unfinished, |batch| batch.job);
        Remainder {
            unfinished: unfinished
                .into_iter()
                .map(|batch| batch.map(|index| generation.first_of_batch(index)))
                .collect(),
            has_too_many_stuck,
        }
    }

    /// The loop of one thread: takes the next batch, runs it under the watchdog, and sends its outcomes.
    fn work(&self, worker: &Worker<usize, (usize, Vec<CandidateOutcome>)>) {
        let options = RunOptions {
            bug: self.bug,
            // Record the states that each run passes through, from which the search learns.
            sightings: true,
            ..RunOptions::default()
        };
        while worker.is_wanted() {
            let index = self.next.fetch_add(1, Ordering::Relaxed);
            let Some(batch) = self.batches.get(index) else { return };
            let scenario = &self.scenarios[batch.first().scenario];
            let is_verified = index.is_multiple_of(VERIFY_EVERY);
            let run = || batch.clone().run_and_verify(scenario, options, is_verified);
            let Some(outcomes) = worker.run_job(index, run) else {
                // The pool has given up on this thread meanwhile.
                return;
            };
            worker.send((index, outcomes));
        }
    }
}

/// Draws an item with a probability in proportion to its weight, or returns `None` if all weights are zero.
fn draw_weighted<T>(items: impl Iterator<Item = (T, u64)> + Clone, stream: &mut Stream) -> Option<T> {
    let total: u64 = items.clone().map(|(_, weight)| weight).sum();
    let drawn = stream.range(0, total.checked_sub(1)?);
    let mut sum = 0;
    for (item, weight) in items {
        sum += weight;
        if drawn < sum {
            return Some(item);
        }
    }
    None
}

impl ExplorationReport {
    /// Counts a run, and keeps its failure if that is the first with its signature.
    fn add_run(&mut self, outcome: CandidateOutcome) {
        self.runs += 1;
        self.events += outcome.events;
        let candidate = outcome.candidate;
        self.steered += u64::from(!candidate.is_plain());
        let Some(failure) = outcome.failure else { return };
        self.failed += 1;
        match self
            .found
            .iter_mut()
            .find(|found| found.failure.signature == failure.signature)
        {
            Some(found) => found.count += 1,
            None => self.found.push(ExplorationFailure {
                failure,
                candidate,
                run: self.runs,
                count: 1,
            }),
        }
    }
}
