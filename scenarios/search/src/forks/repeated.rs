//! The search for a system whose every future is a whole run, such as real servers. It can afford only a few dozen.
//!
//! One future that avoids the failure proves that it was avoidable, and one that fails proves little. So the search
//! bisects with one future at each moment, and spends the rest on the moment at which it ends. If one of those avoids
//! the failure after all, it goes on from there. Where futures mostly fail before that moment too, it takes more.
//!
//! Every other future has no further faults. It is the likeliest to pass, and a later fault cannot then stand in for
//! the one that the failure needs. The moments tried first are those around the faults, so none falls into the tests
//! at the end unless the failure could still be avoided when the faults were over.

use super::{Checkpoint, ForkBudget, ForkObserver, ForkSource, Forks, NEAREST};
use simulator::{FaultAction, Time};
use squall_base::clock::Stopwatch;
use squall_engine::checker::internal::sort;
use squall_engine::internal::capsule::{RunPlan, ScheduledFault, fix_choices};
use squall_run::run::sandbox::Sandbox;
use squall_run::run::{Fork, RunOptions, find_sandbox, guarded};
use squall_run::setup::Parameters;
use squall_run::system::PlantedBug;
use squall_scenario::scenario::Scenario;
use std::sync::atomic::{AtomicBool, Ordering};

/// The nanoseconds to which the moment is narrowed down, unless it is that of a fault.
const RESOLUTION: u64 = 5_000_000;

/// How many times as many futures must fail if they mostly fail at an earlier moment too. Where 3 of 4 fail, 8 in a row
/// do so by chance one time in ten, and 40 hardly ever.
const DOUBT_FACTOR: u64 = 5;

impl ForkSource {
    /// Returns whether each future must repeat the run from its start.
    pub fn repeats_runs(&self) -> bool {
        let scenario = match self {
            Self::Seed(subject, _) => &subject.scenario,
            Self::Capsule(capsule) => &capsule.scenario,
        };
        find_sandbox(scenario).is_some_and(Sandbox::keeps_boots)
    }
}

/// The run as a plan, from which later faults can be taken out.
struct PlannedRun {
    scenario: Scenario,
    plan: RunPlan,
    parameters: Parameters,
    bug: Option<&'static PlantedBug>,
}

impl PlannedRun {
    /// Makes the run, which tells when each strike at a call has hit.
    fn record(source: &ForkSource) -> Option<Self> {
        let options = RunOptions {
            run_plan: true,
            ..RunOptions::default()
        };
        let (scenario, report, bug) = match source {
            ForkSource::Seed(subject, seed) => {
                let bug = subject.bug;
                let report = guarded(&subject.scenario, *seed, RunOptions { bug, ..options });
                (fix_choices(subject.scenario.clone(), &report.draw), report, bug)
            }
            ForkSource::Capsule(capsule) => (capsule.scenario.clone(), capsule.run(options), capsule.bug),
        };
        let plan = *report.run_plan?;
        Some(Self {
            parameters: Parameters {
                damageable: plan.damageable,
                ..Parameters::new(&scenario, 0)
            },
            scenario,
            plan,
            bug,
        })
    }

    /// Lists the start of the run, the moments just before and after each fault, and the end of the faults.
    fn list_landmarks(&self) -> Vec<u64> {
        let mut moments = vec![0, self.scenario.time.chaos_ns];
        for fault in self.plan.faults.iter().filter(|it| !it.action.describe().is_end) {
            let onset = find_onset(fault);
            moments.extend([onset.saturating_sub(1), onset]);
        }
        sort::distinct(moments.into_iter())
    }

    /// Lists the strikes that are chosen in `(after, until]`, each with that time and the name of its call.
    fn list_strikes(&self, after: u64, until: u64) -> Vec<(u64, String)> {
        let strikes = self.plan.faults.iter().filter_map(|fault| match &fault.action {
            FaultAction::Call(strike) => Some((find_onset(fault), strike.call.clone())),
            _ => None,
        });
        strikes.filter(|(onset, _)| after < *onset && *onset <= until).collect()
    }

    /// Follows the future `number` from the time `t`, and returns the signature of its failure.
    fn follow(&self, t: u64, number: u64, until: Option<u64>) -> Option<String> {
        let mut plan = self.plan.clone();
        if number.is_multiple_of(2) {
            plan.faults
                .retain(|it| it.action.describe().is_end || find_onset(it) <= t);
        }
        let mut fork = Fork::with_run_plan((&self.scenario, &plan), &self.parameters, self.bug).ok()?;
        fork.advance(Time(t)).ok()?;
        let failure = fork.future(number, until.map_or(Time::MAX, Time), true)?;
        Some(failure.signature)
    }
}

fn find_onset(fault: &ScheduledFault) -> u64 {
    match &fault.action {
        FaultAction::Call(strike) => fault.at.0.saturating_add(strike.waited.0),
        _ => fault.at.0,
    }
}

/// Like [`search_forks`](super::search_forks), on one thread.
pub(super) fn search(
    source: &ForkSource,
    signature: &str,
    failed_at: u64,
    budget: ForkBudget,
    interrupted: &AtomicBool,
    observer: &dyn ForkObserver,
) -> Option<Forks> {
    let watch = Stopwatch::start();
    let run = PlannedRun::record(source)?;
    // Each future takes its own time to recover, so the checks at its end come when they come.
    let until = (failed_at < run.scenario.time.chaos_ns).then(|| failed_at.saturating_add(budget.slack));
    let last = failed_at.saturating_sub(NEAREST);
    let mut landmarks = run.list_landmarks();
    landmarks.retain(|moment| *moment < failed_at);
    let mut checkpoints: Vec<Checkpoint> = Vec::new();
    let mut incomplete = false;
    while let Some(t) = choose_moment(&checkpoints, &landmarks, last, budget.futures.into()) {
        if watch.elapsed() > budget.time || interrupted.load(Ordering::Relaxed) {
            incomplete = true;
            break;
        }
        observer.plan(1);
        let index = checkpoints.binary_search_by_key(&t, |it| it.t).unwrap_or_else(|index| {
            checkpoints.insert(index, Checkpoint::untried(t));
            index
        });
        let checkpoint = &mut checkpoints[index];
        let failure = run.follow(t, checkpoint.futures, until);
        let is_same = failure.as_deref() == Some(signature);
        checkpoint.futures += 1;
        checkpoint.same += u64::from(is_same);
        checkpoint.otherwise += u64::from(failure.is_some() && !is_same);
        observer.advance();
    }
    let (avoidable, inevitable) = find_turning_point(&checkpoints);
    Some(Forks {
        until,
        are_faults_varied: true,
        checkpoints,
        avoidable,
        inevitable,
        strikes: avoidable
            .zip(inevitable)
            .map_or_default(|(low, high)| run.list_strikes(low, high)),
        incomplete,
    })
}

/// Returns the last checkpoint at which the failure was avoidable, and the one after it. A later fault may end a
/// future with another failure before this one shows, and has then avoided nothing.
fn find_turning_point(checkpoints: &[Checkpoint]) -> (Option<u64>, Option<u64>) {
    let is_avoidable = |it: &Checkpoint| it.same == 0 || it.same + it.otherwise < it.futures;
    let next = checkpoints.iter().rposition(is_avoidable).map_or(0, |last| last + 1);
    let (before, after) = checkpoints.split_at(next);
    (before.last().map(|it| it.t), after.first().map(|it| it.t))
}

/// Returns the moment from which to follow one more future, or `None` if the search is over. `last` is the latest
/// moment to try, and `futures` how many must fail from the one that is reported.
fn choose_moment(checkpoints: &[Checkpoint], landmarks: &[u64], last: u64, futures: u64) -> Option<u64> {
    let (low, high) = find_turning_point(checkpoints);
    let count_futures = |t| checkpoints.iter().find(|it| Some(it.t) == t).map_or(0, |it| it.futures);
    // A way out that took several futures to find is rare. Later moments need as many, or the search would creep on.
    if high.is_some() && count_futures(high) < count_futures(low) {
        return high;
    }
    let first = landmarks.partition_point(|it| low.is_some_and(|low| *it <= low));
    let end = landmarks.partition_point(|it| high.is_none_or(|high| *it < high));
    if first < end {
        return Some(landmarks[first.midpoint(end)]);
    }
    let Some(high) = high else {
        return low.is_none_or(|low| low < last).then_some(last);
    };
    if let Some(low) = low.filter(|low| high - low > RESOLUTION) {
        return Some(low.midpoint(high));
    }
    let is_doubtful = checkpoints.iter().any(|it| it.t < high && it.mostly_fails());
    let futures = if is_doubtful { futures * DOUBT_FACTOR } else { futures };
    (count_futures(Some(high)) < futures).then_some(high)
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: u64 = 1_000_000_000;
    const LANDMARKS: [u64; 8] = [
        0,
        SECOND - 1,
        SECOND,
        3 * SECOND - 1,
        3 * SECOND,
        5 * SECOND - 1,
        5 * SECOND,
        8 * SECOND,
    ];

    /// Searches a run in which `fails` says what becomes of a future, by its moment and its number.
    fn search(fails: impl Fn(u64, u64) -> bool) -> Vec<Checkpoint> {
        let mut checkpoints: Vec<Checkpoint> = Vec::new();
        while let Some(t) = choose_moment(&checkpoints, &LANDMARKS, 30 * SECOND, 6) {
            if checkpoints.iter().all(|it| it.t != t) {
                checkpoints.push(Checkpoint::untried(t));
                sort::by_any_key(&mut checkpoints, |it| it.t);
            }
            let checkpoint = checkpoints.iter_mut().find(|it| it.t == t).unwrap();
            checkpoint.same += u64::from(fails(t, checkpoint.futures));
            checkpoint.futures += 1;
        }
        checkpoints
    }

    #[test]
    fn a_fault_is_found_exactly_with_few_futures_and_none_after_the_faults() {
        let tried = search(|t, _| t >= 3 * SECOND);
        assert_eq!(find_turning_point(&tried), (Some(3 * SECOND - 1), Some(3 * SECOND)));
        assert!(tried.iter().all(|it| it.t <= 8 * SECOND));
        assert!(tried.iter().map(|it| it.futures).sum::<u64>() <= 9, "{tried:?}");
    }

    #[test]
    fn a_future_that_fails_by_chance_does_not_end_the_search() {
        let tried = search(|t, number| t >= 5 * SECOND || t >= SECOND && number < 3);
        assert_eq!(find_turning_point(&tried), (Some(5 * SECOND - 1), Some(5 * SECOND)));
        let (found, others): (Vec<_>, Vec<_>) = tried.into_iter().partition(|it| it.t == 5 * SECOND);
        assert_eq!(found[0].futures, 6 * DOUBT_FACTOR);
        assert!(others.iter().map(|it| it.futures).sum::<u64>() <= 24, "{others:?}");
    }

    #[test]
    fn a_rare_way_out_is_found_after_a_moment_that_mostly_fails() {
        let way_out = |t| if t < 3 * SECOND { 3 } else { 20 };
        let tried = search(|t, number| t >= 5 * SECOND || t >= SECOND && number != way_out(t));
        assert_eq!(find_turning_point(&tried), (Some(5 * SECOND - 1), Some(5 * SECOND)));
    }

    #[test]
    fn another_failure_is_a_way_out_only_if_no_future_has_this_one() {
        let tried = [(1, 0), (2, 1)].map(|(t, same)| Checkpoint {
            t,
            futures: same + 1,
            same,
            otherwise: 1,
        });
        assert_eq!(find_turning_point(&tried), (Some(1), Some(2)));
    }

    #[test]
    fn a_moment_without_a_fault_is_narrowed_down_even_after_the_faults() {
        for moment in [2_800_000_000, 17 * SECOND] {
            let (low, high) = find_turning_point(&search(|t, _| t >= moment));
            let (low, high) = (low.unwrap(), high.unwrap());
            assert!(low < moment && moment <= high && high - low <= RESOLUTION);
        }
        assert_eq!(find_turning_point(&search(|_, _| true)), (None, Some(0)));
        assert_eq!(find_turning_point(&search(|_, _| false)), (Some(30 * SECOND), None));
    }
}
