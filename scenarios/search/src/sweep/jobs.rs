//! A sweep's jobs. A *job* is one seed of one scenario.

use super::follow_ups::FollowUp;
use super::schedule::{Job, Schedule};
use super::{JobOutcome, Sample, Seeds, Sweep, SweepState};
use serde::{Deserialize, Serialize};
use squall_engine::internal::pairs::Pairs;
use squall_engine::internal::tally::Tally;
use squall_engine::internal::{divergence, expectation};
use squall_run::follow_up::CallPairs;
use squall_run::run::{Conformance, RunOptions, RunReport, find_sandbox, guarded, sandbox, screen};
use squall_run::setup::Parameters;
use squall_run::system::PlantedBug;
use squall_run::verdict::{Failure, RECOVERS};
use squall_run::watchdog;
use squall_scenario::scenario::Scenario;
use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

const WRONG_COPY: &str = "a run from a copy of the booted cluster differed from its run from nothing. That is Squall's \
                          fault, and no finding. From now on each run boots by itself";

/// A job with all that a thread or a worker process needs to run it.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Task {
    pub index: u64,
    pub job: Job,
    /// The pairs of a follow-up.
    pub pairs: Option<CallPairs>,
}

impl Task {
    /// Returns the task of a job that is no slot.
    pub(super) fn of_turn(index: u64, schedule: &Schedule) -> Option<Self> {
        let job = schedule.find_job(index)?;
        Some(Self {
            index,
            job,
            pairs: None,
        })
    }

    pub(super) fn of_slot(index: u64, follow_up: &FollowUp) -> Self {
        Self {
            index,
            job: follow_up.job,
            pairs: Some(follow_up.pairs.clone()),
        }
    }

    fn to_outcome(&self, tally: Tally, failure: Option<Failure>) -> JobOutcome {
        let follow_up = self.pairs.clone().map(|pairs| FollowUp { job: self.job, pairs });
        JobOutcome {
            tally,
            failure,
            follow_up,
        }
    }
}

/// What each job number of a sweep stands for.
pub(super) struct Jobs {
    scenarios: Vec<Scenario>,
    seeds: Seeds,
    pub schedule: Schedule,
    bug: Option<&'static PlantedBug>,
    verify_every: u64,
    /// Whether the sweep opens with one run of each scenario.
    each_first: bool,
    /// The seeds that get the conformance checks: costly ones, which notice even a harmless change of behaviour.
    conformance: Sample,
    /// For each signature, the first job that has failed with it both from a snapshot and from nothing.
    confirmed: Mutex<BTreeMap<String, u64>>,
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
            confirmed: Mutex::default(),
        }
    }

    /// Returns a job's scenario and seed.
    pub(super) fn look_up(&self, task: &Task) -> (Cow<'_, Scenario>, u64) {
        let mut scenario = Cow::Borrowed(&self.scenarios[task.job.scenario]);
        if let Some(pairs) = &task.pairs {
            pairs.write(scenario.to_mut());
        }
        (scenario, self.seeds.at(task.job.seed_index))
    }

    /// Returns whether a job is run twice, to check determinism.
    pub(super) fn runs_twice(&self, task: &Task) -> bool {
        // All follow-ups of a seed in the sample would be repeated.
        if task.pairs.is_some() {
            return false;
        }
        let job = task.job;
        if self.boots_servers(job) {
            return self.is_first_repeat(task) || self.is_sampled(job, self.find_sample_of_servers(job));
        }
        // Each scenario's sample is offset by its index. Otherwise a sweep that begins with seed 0 of every scenario
        // would make all those runs twice, and a slow system would have no time left for other seeds.
        let offset = if self.each_first { job.scenario as u64 } else { 0 };
        let sample = Sample {
            every: self.verify_every,
            // This selects the seeds for which `seed + offset` is a multiple of `every`.
            first: offset.wrapping_neg(),
        };
        self.is_sampled(job, sample)
    }

    /// Returns whether a job's runs boot real servers, or start from a snapshot of them.
    fn boots_servers(&self, job: Job) -> bool {
        find_sandbox(&self.scenarios[job.scenario]).is_some_and(sandbox::Sandbox::keeps_boots)
    }

    /// Returns the seeds that are repeated in a job's scenario. Real servers get only a few seeds of each, so the
    /// scenarios take turns: each one's sample begins one seed earlier than that of the scenario before it.
    fn find_sample_of_servers(&self, job: Job) -> Sample {
        let scenario = job.scenario as u64;
        // The conformance sample begins at the first seed of the whole sweep, so all shards agree on this one too.
        let origin = self.conformance.first;
        // The second scenario of an opening has the longest runs, and repeating its first would delay all others.
        let start = if self.has_opening() {
            origin.wrapping_sub(1)
        } else {
            origin.wrapping_add(1)
        };
        Sample {
            every: self.verify_every,
            // A whole period is subtracted, since `Sample` is exact only from its first seed on.
            first: start.wrapping_sub(scenario).wrapping_sub(self.verify_every),
        }
    }

    /// Returns whether this is the job that even the shortest sweep of real servers repeats. That is the second if
    /// there is one, since it can start from the snapshot that the first has left. In an opening it is the third.
    fn is_first_repeat(&self, task: &Task) -> bool {
        let has_one_job = self.scenarios.len() == 1 && self.seeds.count() == 1;
        let is_first_shard = self.seeds.number(0) == self.conformance.first;
        let repeated = if self.has_opening() { 2 } else { u64::from(!has_one_job) };
        self.verify_every > 1 && is_first_shard && task.index == repeated && self.boots_servers(task.job)
    }

    /// Returns whether the repeat of a job must boot by itself. A boot often costs more than a run, and the first seeds
    /// share a few, so one such repeat is enough for those. Each later sample has a boot that is new.
    fn repeats_from_nothing(&self, task: &Task) -> bool {
        let since_first = self
            .seeds
            .number(task.job.seed_index)
            .wrapping_sub(self.conformance.first);
        self.verify_every == 1 || since_first >= self.verify_every || self.is_first_repeat(task)
    }

    fn has_opening(&self) -> bool {
        self.schedule.find_end_of_opening().is_some()
    }

    fn lock_confirmed(&self) -> MutexGuard<'_, BTreeMap<String, u64>> {
        self.confirmed.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns whether an earlier job has shown that this failure needs no snapshot. A later job does not count,
    /// because the report has the first failure of each signature.
    fn is_confirmed(&self, index: u64, failure: &Failure) -> bool {
        let first = self.lock_confirmed().get(&failure.signature).copied();
        first.is_some_and(|first| first < index)
    }

    fn confirm(&self, index: u64, failure: &Failure) {
        let mut confirmed = self.lock_confirmed();
        let first = confirmed.entry(failure.signature.clone()).or_insert(index);
        *first = index.min(*first);
    }

    fn is_sampled(&self, job: Job, sample: Sample) -> bool {
        sample.has(self.seeds.number(job.seed_index))
    }

    /// Runs a job on the calling thread, judges it by the scenario's `[expect]`, and checks determinism if it is due.
    pub(super) fn run(&self, task: &Task) -> JobOutcome {
        let index = task.index;
        let (scenario, seed) = self.look_up(task);
        let scenario = &*scenario;
        let options = RunOptions {
            bug: self.bug,
            ..RunOptions::default()
        };
        let conformance = if self.is_sampled(task.job, self.conformance) {
            Conformance::Checked
        } else {
            Conformance::Skipped
        };
        // A screened run leaves out costly checks, and is repeated with all of them if it fails.
        let mut report = screen(scenario, seed, options, conformance);
        if self.is_first_repeat(task) && report.failure.is_none() && !sandbox::has_copied() {
            // This thread had no snapshot yet, and has one now. Every sweep compares one with a run from nothing.
            report = screen(scenario, seed, options, conformance);
        }
        let failed = report.failure.as_ref();
        let judged = expectation::judged(scenario, report.failure.clone());
        // An endless run has used up all the work that one event allows, and a program's stall has waited for minutes.
        // Both are too costly to repeat.
        let is_costly = judged.as_ref().is_some_and(|failure| {
            failure.is_endless() || failure.property == RECOVERS && find_sandbox(scenario).is_some()
        });
        let is_verified = self.runs_twice(task) && !is_costly;
        let mut difference = None;
        // What a copy of a booted cluster has found must happen without one too. Once for each signature is enough.
        let is_in_doubt = sandbox::has_copied() && failed.is_some_and(|failure| !self.is_confirmed(index, failure));
        if is_verified || is_in_doubt {
            let mut has_copied = sandbox::has_copied();
            // The report of a failure comes from a run with all checks. `guarded` makes that run at once, where
            // `screen` would make two.
            let has_failed = failed.is_some();
            let run_again = || {
                if has_failed {
                    guarded(scenario, seed, options)
                } else {
                    screen(scenario, seed, options, conformance)
                }
            };
            let may_copy = !has_failed && self.boots_servers(task.job) && !self.repeats_from_nothing(task);
            let again = match may_copy.then(run_again) {
                Some(repeat) if repeat.digest == report.digest => repeat,
                Some(repeat) => {
                    // Only a run from nothing can tell whether the snapshot is to blame. It is compared with whichever
                    // of the two differs from it.
                    let is_copy = sandbox::has_copied();
                    let fresh = sandbox::from_nothing(run_again);
                    if fresh.digest == report.digest {
                        report = repeat;
                        has_copied = is_copy;
                    }
                    fresh
                }
                None => sandbox::from_nothing(run_again),
            };
            // If the sweep has given up on this thread, the run was cut short, and a difference would mean nothing.
            if watchdog::is_abandoned() {
                // Nobody reads the outcome.
            } else if has_copied
                && again.digest != report.digest
                && sandbox::from_nothing(run_again).digest == again.digest
            {
                sandbox::distrust_copies();
                squall_run::binding::warn_once(WRONG_COPY);
                report = again;
            } else {
                difference = divergence::compare_reports(scenario, self.bug, &report, &again);
                if let (None, Some(failure)) = (&difference, &report.failure) {
                    self.confirm(index, failure);
                }
            }
        }
        let failure = difference.or_else(|| expectation::judged(scenario, report.failure.clone()));
        let mut tally = count_run(scenario, &report);
        tally.verified = is_verified.into();
        tally.failed = u64::from(failure.is_some());
        // A report names the run with the longest outage by its seed, which would not bring back a follow-up.
        tally.longest_outage.take_if(|_| task.pairs.is_some());
        task.to_outcome(tally, failure)
    }

    /// Returns the outcome of a job whose run left no report. No `[expect]` makes that a pass.
    pub(super) fn fail(&self, task: &Task, failure: Failure) -> JobOutcome {
        let (scenario, seed) = self.look_up(task);
        let report = RunReport::without_events(seed, Parameters::new(&scenario, seed), failure.clone());
        let tally = Tally {
            failed: 1,
            ..Tally::of(&report)
        };
        task.to_outcome(tally, Some(failure))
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
