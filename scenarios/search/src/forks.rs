//! Finds the moment at which a failure became inevitable.
//!
//! The simulation is *forked*, or copied, at checkpoints along the run. A *future* continues such a copy with other
//! random choices, until slightly after the original failure. The fraction of futures that fail with the same
//! *signature*, the name of a failure, measures how much was already decided at that checkpoint.

mod repeated;

use crate::subject::Subject;
use serde::Serialize;
use simulator::Time;
use squall_base::clock::Stopwatch;
use squall_engine::checker::internal::sort;
use squall_engine::internal::capsule::Capsule;
use squall_run::run::{Fork, LINEARIZABLE, RunOptions, RunReport, guarded};
use squall_run::setup::Parameters;
use squall_run::watchdog::WatchedRun;
use squall_scenario::scenario::ScenarioError;
use squall_scenario::swarm;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

/// The distance from the last checkpoint to the failure, in nanoseconds. It doubles for each earlier checkpoint.
const NEAREST: u64 = 500_000;

/// The number of extra checkpoints between the last avoidable moment and the first inevitable one.
const FINER: u64 = 8;

/// The limits of the search.
#[derive(Clone, Copy, Debug)]
pub struct ForkBudget {
    /// The number of futures per checkpoint.
    pub futures: u32,
    /// The wall time after which no more futures start.
    pub time: Duration,
    /// How much later than the run itself a future may fail, in nanoseconds.
    pub slack: u64,
    /// The number of threads.
    pub jobs: usize,
}

/// The outcomes of the futures forked at one moment.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize)]
pub struct Checkpoint {
    /// True time, in nanoseconds.
    pub t: u64,
    /// Futures that were followed.
    pub futures: u64,
    /// Futures that failed with the same signature.
    pub same: u64,
    /// Futures that failed with a different signature.
    pub otherwise: u64,
}

impl Checkpoint {
    fn untried(t: u64) -> Self {
        Self { t, ..Self::default() }
    }

    /// Returns whether every future from here had the original failure.
    fn is_certain(&self) -> bool {
        self.futures > 0 && self.same == self.futures
    }

    /// Returns whether more than half of the futures from here had the original failure.
    pub fn mostly_fails(&self) -> bool {
        self.same * 2 > self.futures
    }
}

/// What the futures of a run's checkpoints have shown. Times are true time in nanoseconds.
#[derive(Debug)]
pub struct Forks {
    /// The time at which a future that had not failed was abandoned, unless each went on to its end.
    pub until: Option<u64>,
    /// Whether every other future had no further faults.
    pub are_faults_varied: bool,
    /// The results of each checkpoint, in time order.
    pub checkpoints: Vec<Checkpoint>,
    /// The last checkpoint at which some future avoided the failure.
    pub avoidable: Option<u64>,
    /// The first checkpoint from which every future had the same failure.
    pub inevitable: Option<u64>,
    /// The strikes that were chosen between those two checkpoints, each with that time and the name of its call.
    pub strikes: Vec<(u64, String)>,
    /// Whether the search ended before all futures had been tried.
    pub incomplete: bool,
}

/// Follows a search's progress, from any thread.
pub trait ForkObserver: Sync {
    /// This many more futures are to be followed.
    fn plan(&self, futures: u64);

    /// One more future has been followed.
    fn advance(&self);
}

/// Finds when the failure with `signature` at `failed_at` became inevitable.
pub fn search_forks(
    fork_source: &ForkSource,
    signature: &str,
    failed_at: u64,
    budget: ForkBudget,
    interrupted: &AtomicBool,
    observer: &dyn ForkObserver,
) -> Forks {
    if fork_source.repeats_runs()
        && let Some(forks) = repeated::search(fork_source, signature, failed_at, budget, interrupted, observer)
    {
        return forks;
    }
    let search = ForkSearch {
        fork_source,
        parameters: fork_source.parameters(),
        checks_history: signature.starts_with(LINEARIZABLE),
        signature,
        until: failed_at.saturating_add(budget.slack),
        budget,
        watch: Stopwatch::start(),
        interrupted,
        observer,
    };
    // The first pass is coarse: 0.5 ms before the failure, then 1 ms, 2 ms and so on, and the start of the run.
    let mut times: Vec<u64> = std::iter::successors(Some(NEAREST), |before| before.checked_mul(2))
        .map_while(|before| failed_at.checked_sub(before))
        .collect();
    times.push(0);
    // The run can only advance, so the earliest checkpoint must come first.
    times.reverse();
    let mut checkpoints = search.try_checkpoints(&times);
    let (mut avoidable, mut inevitable) = find_turning_point(&checkpoints);
    if let (Some(low), Some(high)) = (avoidable, inevitable) {
        // The second pass divides the interval in which the failure became certain.
        let step = (high - low) / (FINER + 1);
        let finer: Vec<u64> = (1..=FINER)
            .map(|number| low + number * step)
            // In an interval of a few nanoseconds `step` is 0, and `low` has been tried already.
            .filter(|time| (low + 1..high).contains(time))
            .collect();
        checkpoints.extend(search.try_checkpoints(&finer));
        sort::by_any_key(&mut checkpoints, |checkpoint| checkpoint.t);
        (avoidable, inevitable) = find_turning_point(&checkpoints);
    }
    let incomplete = checkpoints
        .iter()
        .any(|checkpoint| checkpoint.futures < u64::from(budget.futures));
    Forks {
        until: Some(search.until),
        are_faults_varied: false,
        checkpoints,
        avoidable,
        inevitable,
        strikes: Vec::new(),
        incomplete,
    }
}

/// Returns the last checkpoint at which the failure was avoidable, and the one after it, if any.
fn find_turning_point(checkpoints: &[Checkpoint]) -> (Option<u64>, Option<u64>) {
    let tried: Vec<&Checkpoint> = checkpoints.iter().filter(|one| one.futures > 0).collect();
    let last = tried.iter().rposition(|checkpoint| !checkpoint.is_certain());
    let next = last.map_or(0, |last| last + 1);
    (
        last.map(|last| tried[last].t),
        tried.get(next).map(|checkpoint| checkpoint.t),
    )
}

/// The run to fork.
#[derive(Debug)]
pub enum ForkSource {
    /// A seed, with the scenario that it draws.
    Seed(Box<Subject>, u64),
    /// A capsule: a stored run with all its inputs, which needs no seed.
    Capsule(Box<Capsule>),
}

impl ForkSource {
    /// Resolves the scenario that `seed` draws.
    pub fn of_seed(mut subject: Subject, seed: u64) -> Result<Self, ScenarioError> {
        subject.scenario = swarm::resolve(&subject.scenario, seed)?.into_owned();
        Ok(Self::Seed(Box::new(subject), seed))
    }

    /// Makes the run itself, without forking it.
    pub fn run(&self) -> RunReport {
        let options = RunOptions::default();
        match self {
            Self::Seed(subject, seed) => {
                let bug = subject.bug;
                guarded(&subject.scenario, *seed, RunOptions { bug, ..options })
            }
            Self::Capsule(capsule) => capsule.run(options),
        }
    }

    /// Returns the run's parameters, such as its numbers of nodes and clients.
    fn parameters(&self) -> Parameters {
        match self {
            Self::Seed(subject, seed) => Parameters::new(&subject.scenario, *seed),
            // A capsule's scenario leaves no choice open, so any seed will do. Only the nodes whose disks may be
            // damaged are stored apart from it.
            Self::Capsule(capsule) => Parameters {
                damageable: capsule.run_plan.damageable,
                ..Parameters::new(&capsule.scenario, 0)
            },
        }
    }

    /// Registers the calling thread with the watchdog until the result is dropped. It names no seed, because no seed
    /// reproduces a future.
    fn show_to_watchdog(&self) -> WatchedRun {
        let scenario = match self {
            Self::Seed(subject, _) => &subject.scenario,
            Self::Capsule(capsule) => &capsule.scenario,
        };
        WatchedRun::begin(&scenario.name, None)
    }

    /// Returns whether the nodes of the run's system can be copied, as every fork needs.
    pub fn can_fork(&self) -> bool {
        let parameters = self.parameters();
        let _watched = self.show_to_watchdog();
        !self
            .try_start(&parameters)
            .is_err_and(|failure| failure.signature == "fork/not-copied")
    }

    fn start<'a>(&'a self, parameters: &'a Parameters) -> Option<Fork<'a>> {
        self.try_start(parameters).ok()
    }

    fn try_start<'a>(&'a self, parameters: &'a Parameters) -> Result<Fork<'a>, Box<squall_run::verdict::Failure>> {
        match self {
            Self::Seed(subject, seed) => Fork::new(&subject.scenario, parameters, *seed, subject.bug),
            Self::Capsule(capsule) => {
                Fork::with_run_plan((&capsule.scenario, &capsule.run_plan), parameters, capsule.bug)
            }
        }
    }
}

struct ForkSearch<'s> {
    fork_source: &'s ForkSource,
    parameters: Parameters,
    /// Whether each future's history is checked, which only a failure of linearizability needs.
    checks_history: bool,
    signature: &'s str,
    until: u64,
    budget: ForkBudget,
    watch: Stopwatch,
    interrupted: &'s AtomicBool,
    observer: &'s dyn ForkObserver,
}

impl ForkSearch<'_> {
    /// Follows futures from each of these ascending times. Each thread does a part of them, and their counts are added.
    #[expect(clippy::disallowed_methods, reason = "futures of one moment are independent")]
    fn try_checkpoints(&self, times: &[u64]) -> Vec<Checkpoint> {
        self.observer.plan(times.len() as u64 * u64::from(self.budget.futures));
        let jobs = self.budget.jobs.max(1);
        let parts: Vec<Vec<Checkpoint>> = std::thread::scope(|scope| {
            let threads: Vec<_> = (0..jobs)
                .map(|thread| scope.spawn(move || self.follow_futures(times, thread, jobs)))
                .collect();
            threads
                .into_iter()
                .map(|thread| thread.join().expect("a future's panic is its failure"))
                .collect()
        });
        let mut totals: Vec<Checkpoint> = times.iter().copied().map(Checkpoint::untried).collect();
        for part in parts {
            for (total, counted) in totals.iter_mut().zip(part) {
                total.futures += counted.futures;
                total.same += counted.same;
                total.otherwise += counted.otherwise;
            }
        }
        totals
    }

    /// Does the part of thread number `thread` out of `threads`: repeats the run, forks it at each of the `times`, and
    /// follows futures from each fork. Returns counts only for the checkpoints that the run reaches before it fails.
    fn follow_futures(&self, times: &[u64], thread: usize, threads: usize) -> Vec<Checkpoint> {
        let Some(mut run) = self.fork_source.start(&self.parameters) else {
            return Vec::new();
        };
        let _watched = self.fork_source.show_to_watchdog();
        let mut forks = Vec::new();
        for &t in times {
            if run.advance(Time(t)).is_err() {
                break;
            }
            forks.push((run.copied(), Checkpoint::untried(t)));
        }
        // The checkpoints take turns, so that all have had about as many futures if the time runs out.
        // A future's number seeds it, and no two threads take the same number.
        for number in (thread..self.budget.futures as usize).step_by(threads) {
            for (fork, checkpoint) in &mut forks {
                if self.watch.elapsed() > self.budget.time || self.interrupted.load(Ordering::Relaxed) {
                    return forks.into_iter().map(|(_, checkpoint)| checkpoint).collect();
                }
                let failure = fork.future(number as u64, Time(self.until), self.checks_history);
                let is_same = failure
                    .as_ref()
                    .is_some_and(|failure| failure.signature == self.signature);
                checkpoint.futures += 1;
                checkpoint.same += u64::from(is_same);
                checkpoint.otherwise += u64::from(failure.is_some() && !is_same);
                self.observer.advance();
            }
        }
        forks.into_iter().map(|(_, checkpoint)| checkpoint).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_turn_is_after_the_last_checkpoint_that_leaves_a_way_out() {
        let checkpoint = |t: u64, futures: u64, same: u64| Checkpoint {
            t,
            futures,
            same,
            otherwise: 0,
        };
        let of = |shares: &[(u64, u64)]| {
            let all: Vec<_> = (0..)
                .zip(shares)
                .map(|(t, (futures, same))| checkpoint(t, *futures, *same))
                .collect();
            find_turning_point(&all)
        };
        assert_eq!(of(&[(9, 1), (9, 9), (9, 8), (9, 9), (9, 9)]), (Some(2), Some(3)));
        assert_eq!(of(&[(9, 9), (9, 9)]), (None, Some(0)));
        assert_eq!(of(&[(9, 1), (9, 2)]), (Some(1), None));
        assert_eq!(
            of(&[(9, 1), (0, 0), (9, 9)]),
            (Some(0), Some(2)),
            "what was not tried says nothing"
        );
        assert_eq!(of(&[]), (None, None));
    }
}
