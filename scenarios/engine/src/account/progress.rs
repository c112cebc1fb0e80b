//! Tells whether `expect.progress` and `expect.catch_up` were put to the test. A run without a lasting majority meets
//! any bound on the first, and one in which no follower lags any on the second.

use super::Omission;
use crate::tally::Tally;
use serde::Serialize;
use squall_base::counts::counted;
use squall_base::names::{CATCH_UP, PROGRESS};
use squall_run::run::activity::{Activity, Counter};
use squall_scenario::scenario::{Scenario, Verdict, find_untestable_catching_up, find_untestable_progress};

/// A scenario that is made for its demand tests it in most runs. Fewer than this may all miss it by chance.
const RUNS_ENOUGH: u64 = 20;

/// How `expect.progress` has fared.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[non_exhaustive]
pub struct ProgressCount {
    /// The runs in which progress was demanded.
    pub demanded: u64,
    /// Those in which clients wrote to a healthy, connected majority that had stood for the whole bound.
    pub tested: u64,
}

impl ProgressCount {
    /// Reads the counts of a run or a tally. Returns `None` if no progress was demanded.
    pub fn of(counts: &Activity) -> Option<Self> {
        Self::of_demand(counts, PROGRESS)
    }

    /// Like [`of`](Self::of), for `expect.catch_up`. A run has tested that if a follower has lagged under load, and
    /// then caught up or missed the bound.
    pub fn of_catching_up(counts: &Activity) -> Option<Self> {
        Self::of_demand(counts, CATCH_UP)
    }

    fn of_demand(counts: &Activity, demand: &str) -> Option<Self> {
        let demanded = Counter::Demanded.get(counts, demand);
        let tested = Counter::Tested.get(counts, demand);
        (demanded > 0).then_some(Self { demanded, tested })
    }
}

/// Returns an omission if no run of the scenario at `index` has tested its demand.
pub(super) fn find_untested(index: usize, scenario: &Scenario, tally: &Tally) -> Option<Omission> {
    let ProgressCount { demanded, tested } = ProgressCount::of(&tally.activity)?;
    if tested > 0 || scenario.expect.verdict != Verdict::Pass {
        return None;
    }
    let runs = counted(demanded, "run");
    let message = match find_untestable_progress(scenario) {
        Some(warning) => format!("in {}, {warning}", scenario.name),
        None if scenario.majority_healed_ns().is_some() && demanded < RUNS_ENOUGH => return None,
        None => {
            let first_remedy = match scenario.majority_healed_ns() {
                Some(_) => "Let a fault begin before `time.heal_majority` and no change of members after it",
                None => "Set `time.heal_majority`",
            };
            format!(
                "`expect.progress` of {} was tested in none of {runs}: no fault fired, or after it no healthy, \
                 connected majority stood for the whole bound while clients wrote to it. {first_remedy}, raise \
                 `time.chaos` or `workload.operations`, or turn `workload.sticky` off. Slow syncs or links from [disk] \
                 and [network] keep all nodes from counting as healthy. The system must also claim to do without the \
                 other nodes",
                scenario.name
            )
        }
    };
    Some(Omission::new(index, PROGRESS, message))
}

/// Returns an omission if no run of the scenario at `index` has tested its `expect.catch_up`.
pub(super) fn find_untested_catching_up(index: usize, scenario: &Scenario, tally: &Tally) -> Option<Omission> {
    let ProgressCount { demanded, tested } = ProgressCount::of_catching_up(&tally.activity)?;
    if tested > 0 || scenario.expect.verdict != Verdict::Pass {
        return None;
    }
    let message = match find_untestable_catching_up(scenario) {
        Some(warning) => format!("in {}, {warning}", scenario.name),
        None if demanded < RUNS_ENOUGH => return None,
        None => format!(
            "`expect.catch_up` of {} was tested in none of {}: no follower lagged while clients wrote, or its link \
             could not bring it up to date in time. Let a follower crash for longer than an election timeout, widen \
             its link, or raise `time.chaos` or `workload.operations`. A link with a `bandwidth` counts only with \
             raft-kv",
            scenario.name,
            counted(demanded, "run")
        ),
    };
    Some(Omission::new(index, CATCH_UP, message))
}
