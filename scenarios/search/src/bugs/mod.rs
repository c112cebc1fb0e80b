//! How long the harness takes to find each planted bug: a known mistake that can be switched on in the code under test.
//!
//! A *trial* runs one bug over its own seed range until a run fails or its CPU budget is spent. Scenarios are chosen by
//! share or by a search (`trial`). Each bug gets several trials over disjoint ranges, and the same number of *blind*
//! trials, which check only client-visible behaviour and assertions, not white-box properties. A trial that finds
//! nothing is *censored*: it counts as longer than its budget and is never dropped. A run that fails without the bug
//! too does not count.
//!
//! A trial runs on one thread and is charged only that thread's CPU time. Only the timings depend on the machine. This
//! module owns trials and their statistics (`report`); it does not define runs, print, or write files.

mod ablation;
mod report;
#[cfg(test)]
mod tests;
mod trial;

pub use ablation::{ABLATIONS, Ablation};
pub use report::{BugReport, Quantile, median_of_medians};

use crate::explore::Strategy;
use crate::stuck::replace_thread;
use serde::{Deserialize, Serialize};
use squall_run::recovery::RECOVERS;
use squall_run::run::LINEARIZABLE;
use squall_run::system::PlantedBug;
use squall_run::verdict::{Failure, FailureKind};
use squall_run::watchdog::{PoolEvent, PoolOptions, WorkerPool};
use squall_scenario::scenario::Scenario;
use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;
use trial::{IfStuck, TrialMessage};

/// The number of seeds in each range.
pub const RANGE: u64 = 1 << 32;
/// The largest recovery deadline that a scenario can have, in election timeouts.
const UNBOUNDED: u32 = 100_000;

/// What to measure.
#[derive(Clone, Debug)]
pub struct Plan<'a> {
    /// The bugs to look for, one at a time.
    pub bugs: &'a [&'static PlantedBug],
    /// The scenarios that each trial chooses from.
    pub scenarios: &'a [Scenario],
    /// The search strategy that chooses runs, or `None` to choose scenarios by share.
    pub strategy: Option<Strategy>,
    /// The feature to remove from every scenario.
    pub ablation: Option<&'static Ablation>,
    /// The CPU time budget of one trial.
    pub budget: Duration,
    /// The CPU time budget of one blind trial.
    pub blind_budget: Duration,
    /// The maximum number of runs per trial.
    pub runs: u64,
    /// The number of disjoint seed ranges, at least 1. Each gets one trial of each kind.
    pub ranges: u64,
    /// The number of the first range. Range `n` begins at seed `n` times [`RANGE`].
    pub first_range: u64,
    /// Whether to run blind trials too.
    pub blind: bool,
    /// Worker threads, at least 1.
    pub jobs: usize,
}

/// One sweep of one bug over one range of seeds.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct Trial {
    /// The first seed of the range.
    pub first_seed: u64,
    /// The number of runs, including the failing one.
    pub runs: u64,
    /// The number of events in all runs, including the failing one.
    pub events: u64,
    /// CPU time, in microseconds.
    pub cpu_us: u64,
    /// The failing run, or `None` if the trial is censored.
    pub found: Option<Finding>,
}

/// The run that failed.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Finding {
    /// The scenario's name.
    pub scenario: String,
    /// The run's seed.
    pub seed: u64,
    /// Whether a search steered the run, so that the seed alone does not reproduce it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub steered: bool,
    /// The kind of failure.
    pub kind: FailureKind,
    /// The violated property, which identifies the oracle that fired first.
    pub property: String,
    /// The failure's signature: property and location.
    pub signature: String,
}

impl Finding {
    /// Returns whether a conformance check failed, which shows a change and no harm.
    pub fn is_conformance(&self) -> bool {
        self.kind == FailureKind::Safety && squall_base::names::is_conformance(&self.property)
    }
}

/// The progress of a measurement.
#[derive(Clone, Copy, Debug)]
pub struct TrialProgress {
    /// The number of finished trials.
    pub done: u64,
    /// The total number of trials.
    pub total: u64,
    /// Trials that found their bug.
    pub found: u64,
}

impl TrialProgress {
    fn count(&mut self, finished: &Trial) {
        self.done += 1;
        self.found += u64::from(finished.found.is_some());
    }
}

/// Identifies a trial. `bug` indexes the plan's bugs.
#[derive(Clone, Copy, Debug)]
struct TrialKey {
    bug: usize,
    range: u64,
    blind: bool,
}

/// A self-contained record of a finished trial.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct FinishedTrial {
    /// The bug's id.
    pub bug: String,
    /// The index of the trial's seed range.
    pub range: u64,
    /// Whether the trial checked only client-visible behaviour.
    pub blind: bool,
    /// The trial's result.
    pub trial: Trial,
}

impl FinishedTrial {
    /// Returns whether this is the trial of that bug, range and kind.
    pub(crate) fn is_of(&self, bug: &str, range: u64, blind: bool) -> bool {
        self.bug == bug && self.range == range && self.blind == blind
    }
}

/// Runs the plan's trials. Once `interrupted` is set, no new run starts and unfinished trials are omitted. A run that
/// makes no progress is its trial's finding, `process/timeout`; after too many of those the rest is omitted too.
pub fn measure(plan: &Plan<'_>, interrupted: &AtomicBool, mut observer: impl FnMut(TrialProgress)) -> Vec<BugReport> {
    resume(plan, &[], interrupted, |progress, _, _| observer(progress), |_| {})
}

/// Runs those of the plan's trials that are not `known` from earlier, and returns a report of all trials for each bug.
///
/// `observer` receives the progress, the trial that has just ended if there is one, and that trial's failure if its
/// run was stuck. `on_unrelated` receives the failures that happen without any bug too, and so are no trial's finding.
/// It is called once for each signature, the name that failures of one kind share.
pub fn resume(
    plan: &Plan<'_>,
    known: &[FinishedTrial],
    interrupted: &AtomicBool,
    mut observer: impl FnMut(TrialProgress, Option<&FinishedTrial>, Option<&Failure>),
    mut on_unrelated: impl FnMut(&Finding),
) -> Vec<BugReport> {
    assert!(
        plan.jobs > 0 && plan.ranges > 0,
        "a measurement has a thread and a range"
    );
    let mut reports: Vec<BugReport> = plan.bugs.iter().map(|bug| BugReport::new(bug)).collect();
    let all_trials = list_trials(plan);
    let mut progress = TrialProgress {
        done: 0,
        total: all_trials.len() as u64,
        found: 0,
    };
    // Count the trials that are known, and keep the others to be run.
    let mut to_run = Vec::new();
    for key in all_trials {
        let bug = plan.bugs[key.bug].id;
        if let Some(finished) = known.iter().find(|finished| finished.is_of(bug, key.range, key.blind)) {
            progress.count(&finished.trial);
            reports[key.bug].add(key.blind, finished.trial.clone());
        } else {
            to_run.push(key);
        }
    }
    let pool_options = PoolOptions {
        jobs: plan.jobs,
        ..PoolOptions::new(interrupted)
    };
    let mut pool = start_pool(plan, &to_run, pool_options);
    let mut unrelated = BTreeSet::new();
    while let Some(event) = pool.next() {
        let mut stuck_failure = None;
        let ended = match event {
            PoolEvent::Done(TrialMessage::Ended(key, trial)) => vec![(key, trial)],
            PoolEvent::Done(TrialMessage::Unrelated(finding)) => {
                if unrelated.insert(finding.signature.clone()) {
                    on_unrelated(&finding);
                }
                continue;
            }
            PoolEvent::Stuck(stuck) => {
                // If too many threads are stuck, this stops the pool, which ends the loop.
                replace_thread(&mut pool);
                stuck_failure = Some(stuck.position.to_failure(pool_options.stuck_after));
                let stuck_for = stuck.position.still;
                stuck.job.end_stuck(stuck_for)
            }
            PoolEvent::Nothing => Vec::new(),
        };
        if ended.is_empty() {
            // The observer is called all the same, so that it can refresh its display.
            observer(progress, None, None);
        }
        for (key, trial) in ended {
            // A thread may work on several trials at once. A stuck run ends them all, but only those that count it as
            // their finding get its failure.
            let failure = stuck_failure.as_ref().filter(|_| trial.found.is_some());
            progress.count(&trial);
            reports[key.bug].add(key.blind, trial.clone());
            let finished = FinishedTrial {
                bug: plan.bugs[key.bug].id.to_owned(),
                range: key.range,
                blind: key.blind,
                trial,
            };
            observer(progress, Some(&finished), failure);
        }
    }
    reports
}

/// Starts the threads that run the trials. Each takes one group at a time, of trials that can use the same runs.
fn start_pool<'a>(
    plan: &Plan<'_>,
    keys: &[TrialKey],
    pool_options: PoolOptions<'a>,
) -> WorkerPool<'a, IfStuck, TrialMessage> {
    let groups: Vec<Vec<TrialKey>> = keys
        .chunk_by(|one, other| can_share_search(plan, one, other))
        .map(<[_]>::to_vec)
        .collect();
    // A stuck thread may outlive the plan. So the threads own copies of what it borrows, and put it together again.
    let bugs = plan.bugs.to_vec();
    let scenarios = plan.scenarios.to_vec();
    let blind_scenarios: Vec<Scenario> = scenarios.iter().map(make_blind).collect();
    let settings: Plan<'static> = Plan {
        bugs: &[],
        scenarios: &[],
        ..*plan
    };
    let next = AtomicU64::new(0);
    WorkerPool::start(pool_options, move |worker| {
        while worker.is_wanted()
            && let Some(group) = groups.get(next.fetch_add(1, Ordering::Relaxed) as usize)
        {
            let plan = Plan {
                bugs: &bugs,
                scenarios: if group[0].blind { &blind_scenarios } else { &scenarios },
                ..settings
            };
            trial::run(&plan, group, worker);
        }
    })
}

/// Returns whether two trials can use the same runs. A *gated* bug changes nothing until its run has passed through
/// certain states, so most runs are the same for all such bugs.
fn can_share_search(plan: &Plan<'_>, one: &TrialKey, other: &TrialKey) -> bool {
    let are_gated = plan.bugs[one.bug].is_gated() && plan.bugs[other.bug].is_gated();
    are_gated && one.range == other.range && one.blind == other.blind
}

/// Lists the trials range by range, so that an interrupted measurement still has results for every bug.
fn list_trials(plan: &Plan<'_>) -> Vec<TrialKey> {
    let kinds: &[bool] = if plan.blind { &[false, true] } else { &[false] };
    let mut keys = Vec::new();
    for range in plan.first_range..plan.first_range + plan.ranges {
        for &blind in kinds {
            keys.extend((0..plan.bugs.len()).map(|bug| TrialKey { bug, range, blind }));
        }
    }
    keys
}

/// Returns a copy of the scenario that checks only client-visible behaviour: the history, and whether service resumes.
/// Clients know nothing of elections or convergence, so the only deadline is `time.settle`.
fn make_blind(scenario: &Scenario) -> Scenario {
    let mut blind = scenario.clone();
    blind
        .expect
        .properties
        .retain(|name| name == LINEARIZABLE || name == RECOVERS);
    // `never` forbids internal states of the cluster, which clients do not see.
    blind.expect.never.clear();
    blind.recovery.elect = UNBOUNDED;
    blind.recovery.converge = UNBOUNDED;
    blind.recovery.serve = UNBOUNDED;
    blind.recovery.durable = UNBOUNDED;
    blind
}
