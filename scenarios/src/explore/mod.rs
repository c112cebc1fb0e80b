//! Searches for deep bugs: those that need several rare things to happen in one run.
//!
//! Plain seeds pay the product of the odds. A search keeps the moments at which something rare has happened (`archive`)
//! and branches from them, so it pays nearer to their sum. It learns which faults lead to rare situations (`ambush`)
//! and which features they need (`needs`). `search` chooses each next `candidate`, and `shares` the plain seeds.
//!
//! This module runs a generation of candidates in parallel and learns from them in order, so a search with a given seed
//! and run count does not depend on the threads. `docs/search.md` has the measurements.

mod ambush;
mod archive;
mod candidate;
mod needs;
mod search;
mod shares;
#[cfg(test)]
mod tests;

pub use candidate::{Batch, Candidate, CandidateOutcome};
pub use search::{Search, Strategy};

use crate::clock::Stopwatch;
use crate::run::RunOptions;
use crate::scenario::Scenario;
use crate::sweep::threads;
use crate::system::PlantedBug;
use crate::verdict::Failure;
use simulator::Stream;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::mpsc::sync_channel;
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
    /// The planted bug to enable.
    pub bug: Option<&'static PlantedBug>,
    /// Worker threads, at least one.
    pub jobs: usize,
    /// The maximum number of runs.
    pub runs: Option<u64>,
    /// No generation starts after this much wall time.
    pub time: Option<Duration>,
    /// The exploration stops after this many distinct signatures; 0 means no limit.
    pub max_fail: usize,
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

/// Runs an exploration, reporting its progress and all failures so far to `observer`. When `interrupted` is set, the
/// current generation still finishes and is counted.
pub fn explore(
    exploration: &Exploration<'_>,
    interrupted: &AtomicBool,
    mut observer: impl FnMut(ExplorationProgress, &[ExplorationFailure]),
) -> ExplorationReport {
    let watch = Stopwatch::start();
    let mut search = Search::new(exploration.scenarios, exploration.strategy, exploration.seed);
    let mut report = ExplorationReport::default();
    loop {
        let out_of_time = exploration.time.is_some_and(|limit| watch.elapsed() >= limit);
        let out_of_runs = exploration.runs.is_some_and(|limit| report.runs >= limit);
        let enough = exploration.max_fail > 0 && report.found.len() >= exploration.max_fail;
        report.interrupted = interrupted.load(Ordering::Relaxed);
        if out_of_time || out_of_runs || enough || report.interrupted {
            break;
        }
        let mut left = exploration.runs.map_or(u64::MAX, |limit| limit - report.runs);
        let mut batches = Vec::new();
        while batches.len() < GENERATION && left > 0 {
            let batch = search.propose().at_most(left);
            left -= batch.0.len() as u64;
            batches.push(batch);
        }
        for outcome in run_all(exploration, &batches) {
            search.learn(&outcome);
            report.fold(outcome);
        }
        report.states = search.seen();
        let progress = ExplorationProgress {
            runs: report.runs,
            states: report.states,
            found: report.found.len(),
            elapsed: watch.elapsed(),
        };
        observer(progress, &report.found);
    }
    report.wall = watch.elapsed();
    report.cpu = watch.cpu();
    report
}

/// Runs batches in parallel and returns their outcomes in order.
fn run_all(exploration: &Exploration<'_>, batches: &[Batch]) -> Vec<CandidateOutcome> {
    let next = AtomicUsize::new(0);
    let (sender, receiver) = sync_channel(GENERATION);
    let mut outcomes = vec![Vec::new(); batches.len()];
    let options = RunOptions {
        bug: exploration.bug,
        sightings: true,
        ..RunOptions::default()
    };
    let work = |sender: &std::sync::mpsc::SyncSender<(usize, Vec<CandidateOutcome>)>| {
        loop {
            let index = next.fetch_add(1, Ordering::Relaxed);
            let Some(batch) = batches.get(index) else { return };
            let ended = batch
                .clone()
                .run(&exploration.scenarios[batch.first().scenario], options);
            if sender.send((index, ended)).is_err() {
                return;
            }
        }
    };
    threads(exploration.jobs, sender, &work, || {
        for (index, ended) in receiver {
            outcomes[index] = ended;
        }
    });
    outcomes.into_iter().flatten().collect()
}

/// Draws an item with a probability in proportion to its weight, or returns `None` if all weights are zero.
fn weighted<T>(mut items: impl Iterator<Item = (T, u64)> + Clone, stream: &mut Stream) -> Option<T> {
    let total: u64 = items.clone().map(|(_, weight)| weight).sum();
    let (drawn, mut sum) = (stream.range(0, total.checked_sub(1)?), 0);
    items.find_map(|(item, weight)| {
        sum += weight;
        (drawn < sum).then_some(item)
    })
}

impl ExplorationReport {
    fn fold(&mut self, outcome: CandidateOutcome) {
        self.runs += 1;
        self.events += outcome.events;
        let candidate = outcome.candidate;
        self.steered += u64::from(!candidate.is_plain());
        let Some(failure) = outcome.failure else { return };
        self.failed += 1;
        let known = |found: &&mut ExplorationFailure| found.failure.signature == failure.signature;
        match self.found.iter_mut().find(known) {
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
