//! The account of a sweep or a `check!`: what it set out to exercise, and what it did exercise.
//!
//! Runs that do not fail are a pass only if every scenario has run, and every kind of operation has succeeded. This
//! module tells [`crate::judge`] that from the tallies alone, so a resumed or merged sweep comes to the same result.
//! `faults` names what was not applied, and `sizes` tells whether a failure belongs to one size of cluster. `progress`
//! tells whether `expect.progress` and `expect.catch_up` were tested, and `servers` whether real servers were. The rest
//! of `[expect]` is left to [`crate::expectation`].
//!
//! A sweep is inconclusive if a kind of operation never succeeded despite enough tries. "Enough tries" means 50 runs,
//! or so many that the other kinds of operation would have succeeded 14 times. A `cas` that was answered with a
//! mismatch takes 900 mismatches.

mod faults;
mod progress;
mod servers;
mod sizes;

pub use crate::tally::CALLS_MAX;
pub use faults::{list_idle_faults, list_unapplied_faults, list_untested_faults};
pub use progress::ProgressCount;
#[doc(hidden)]
pub use servers::{Extent, describe_timed_runs, describe_timer, list_doubts};
pub use sizes::describe_size;

use crate::tally::Tally;
use serde::Serialize;
use simulator::FaultClass;
use squall_base::counts::{counted, grouped};
use squall_run::run::activity::{Activity, Counter};
use squall_run::verdict::{Failure, FailureKind};
use squall_scenario::scenario::{Scenario, Verdict};

/// The property of a failure that says what was never exercised.
pub const NOT_EXERCISED: &str = "not-exercised";

/// The subject of [`Counter::Awaited`] for a run in which a node has stored data, without a claim of what survives.
pub const UNCLAIMED_DATA: &str = "unclaimed-data";

/// A kind that would have had this many successes, at the rate of the other kinds, has not missed them all by chance:
/// e to the power of -14 is below one in a million.
const SUCCESSES_EXPECTED: u128 = 14;

/// This many runs are enough for any kind, even if the others seldom succeed or it is seldom drawn.
const RUNS_ENOUGH: u64 = 50;

/// Where many clients compete for a key, few compare-and-sets swap, so the rate of the other kinds says nothing of
/// them. If even one in 64 swaps, this many miss by chance less than once in a million.
const MISMATCHES_ENOUGH: u64 = 900;

/// The most scenarios that a message names.
const NAMES_MAX: usize = 30;

/// How one kind of operation has fared.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[non_exhaustive]
pub struct OperationCount {
    /// The kind, such as `cas`.
    pub kind: String,
    /// How many of them clients began.
    pub tried: u64,
    /// How many got a result. A compare-and-set counts only if it swapped.
    pub succeeded: u64,
}

/// Returns the counts of each kind of operation, in alphabetical order.
pub fn count_operations(tally: &Tally) -> Vec<OperationCount> {
    let kinds = Counter::Tried.list(&tally.activity);
    kinds
        .map(|(kind, tried)| OperationCount {
            kind: kind.to_owned(),
            tried,
            succeeded: Counter::Succeeded.get(&tally.activity, kind),
        })
        .collect()
}

/// How an assertion in the code under test has fared that is meant to be reached.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[non_exhaustive]
pub struct AssertionCount {
    /// Its ID, which is usually its message.
    pub id: String,
    /// The runs that have reached it. One that should hold sometimes counts only where it did.
    pub runs: u64,
}

/// Returns the counts of each such assertion in the activity of some runs, in alphabetical order.
pub fn count_assertions(activity: &Activity) -> Vec<AssertionCount> {
    let declared = Counter::Declared.list(activity);
    declared
        .map(|(id, _)| AssertionCount {
            id: id.to_owned(),
            runs: Counter::Reached.get(activity, id),
        })
        .collect()
}

/// Something that was never exercised, and keeps the runs from being a pass.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Omission {
    /// The index of the first scenario that it concerns.
    pub scenario: usize,
    /// An inconclusive result that says what is missing, and how to get it.
    pub failure: Failure,
}

impl Omission {
    fn new(scenario: usize, what: &str, message: String) -> Self {
        let failure = Failure::new(FailureKind::Inconclusive, NOT_EXERCISED, what, message);
        Self { scenario, failure }
    }
}

/// Names the scenarios that have had no run. There is one tally for each scenario.
pub fn find_unrun_scenarios(scenarios: &[Scenario], tallies: &[Tally]) -> Option<Omission> {
    let unrun: Vec<usize> = (0..tallies.len()).filter(|index| tallies[*index].runs == 0).collect();
    let first = *unrun.first()?;
    let names: Vec<&str> = unrun
        .iter()
        .take(NAMES_MAX)
        .map(|index| &*scenarios[*index].name)
        .collect();
    let mut names = names.join(", ");
    if unrun.len() > NAMES_MAX {
        names += &format!(" and {} more", unrun.len() - NAMES_MAX);
    }
    let message = format!(
        "{} of {} never ran: {names}. Give the sweep more --time, use --seeds in its place, or name fewer scenarios",
        unrun.len(),
        counted(scenarios.len() as u64, "scenario")
    );
    Some(Omission::new(first, "scenarios", message))
}

/// Returns an omission if no fault has struck in any run of some scenario.
pub(crate) fn find_unstruck(tallies: &[Tally]) -> Option<Omission> {
    let index = tallies.iter().position(|tally| tally.exposure.is_zero())?;
    let message = "no fault struck before the clients were done; let them do more";
    Some(Omission::new(index, "faults", message.to_owned()))
}

/// Returns what the runs have left undone, where chance does not explain it. There is one tally for each scenario.
pub fn find_omissions(scenarios: &[Scenario], tallies: &[Tally]) -> Vec<Omission> {
    let mut total = Tally::default();
    for (scenario, tally) in scenarios.iter().zip(tallies) {
        // A run that is meant to fail may end before anything has succeeded.
        if scenario.expect.verdict == Verdict::Pass {
            total.runs += tally.runs;
            total.exposure.merge(&tally.exposure);
            total.activity.merge(&tally.activity);
        }
    }
    let mut omissions = find_unsuccessful_operations(scenarios, tallies, &total);
    omissions.extend(find_unreached_assertions(&total));
    omissions.extend(find_untested_recovery(tallies, &total));
    omissions.extend(servers::find_omissions(&total.activity));
    // One is enough, since they would all have the same signature.
    let mut all = scenarios.iter().zip(tallies).enumerate();
    omissions.extend(all.find_map(|(index, (scenario, tally))| progress::find_untested(index, scenario, tally)));
    let mut all = scenarios.iter().zip(tallies).enumerate();
    omissions
        .extend(all.find_map(|(index, (scenario, tally))| progress::find_untested_catching_up(index, scenario, tally)));
    omissions
}

/// Returns an omission for each kind of operation that never succeeded, although it was tried often enough.
fn find_unsuccessful_operations(scenarios: &[Scenario], tallies: &[Tally], total: &Tally) -> Vec<Omission> {
    let mut omissions = Vec::new();
    let operations = count_operations(total);
    for operation in &operations {
        let runs = Counter::Planned.get(&total.activity, &operation.kind);
        let mismatches = Counter::Mismatched.get(&total.activity, &operation.kind);
        // A mismatch is a compare-and-set that was answered but changed nothing. Other kinds have none.
        let was_tried_enough = match mismatches {
            0 => runs >= RUNS_ENOUGH || is_beyond_chance(operation, &operations),
            _ => mismatches >= MISMATCHES_ENOUGH,
        };
        if operation.succeeded == 0 && was_tried_enough {
            // The omission is reported for the first scenario that has this kind of operation.
            let first = tallies
                .iter()
                .position(|tally| Counter::Planned.get(&tally.activity, &operation.kind) > 0);
            let first = first.unwrap_or(0);
            let message = describe_operation(operation, mismatches, runs, &scenarios[first]);
            omissions.push(Omission::new(first, &operation.kind, message));
        }
    }
    omissions
}

/// A Tokio service whose only checks are its own assertions has checked nothing if it never got to them. Returns an
/// omission if that happened to one node in every run.
fn find_unreached_assertions(total: &Tally) -> Option<Omission> {
    // `MidScript` counts, for each node, the runs that ended while it still waited to read.
    let mut waiting = Counter::MidScript.list(&total.activity);
    let (node, runs) = waiting.find(|(_, runs)| *runs == total.runs)?;
    let message = format!(
        "the `serve` of {node} was still waiting to read from a connection at the end of {runs} of {}, so no \
         assertion after that read has run. Nothing else was checked: there is no model, no property, and no call \
         that reaches a node. Find out why nothing arrives, or raise `time.chaos`. If it is meant to wait for \
         ever, move the read into a task of its own, or give the service a property",
        counted(runs, "run")
    );
    let first_scenario = 0;
    Some(Omission::new(first_scenario, "script", message))
}

/// Returns an omission if nodes store data, but none was ever restarted, because nobody has said what must survive.
fn find_untested_recovery(tallies: &[Tally], total: &Tally) -> Option<Omission> {
    let has_data = |tally: &Tally| Counter::Awaited.get(&tally.activity, UNCLAIMED_DATA) > 0;
    if !has_data(total) || total.exposure.count(FaultClass::Restart) > 0 {
        return None;
    }
    let message = "a node stores data, but no run restarted it, so its recovery is untested. Say what confirmed writes \
                   survive: `--set system.durable=true` for power cuts, `system.durable=kill` for SIGKILL while the \
                   machine stays up, or `system.durable=false` for no restart";
    let first = tallies.iter().position(has_data)?;
    Some(Omission::new(first, "restart", message.to_owned()))
}

/// Returns whether faults and luck fail to explain that `operation` never succeeded, given how `all` kinds fared.
fn is_beyond_chance(operation: &OperationCount, all: &[OperationCount]) -> bool {
    let succeeded: u128 = all.iter().map(|other| u128::from(other.succeeded)).sum();
    if succeeded == 0 {
        // Not even after the faults, so the history has nothing to check.
        return operation.tried > 0;
    }
    // Kinds that never succeed must not excuse each other.
    let working = all.iter().filter(|other| other.succeeded > 0);
    let tried: u128 = working.map(|other| u128::from(other.tried)).sum();
    // Its tries, times the others' rate of success `succeeded / tried`, without a division.
    u128::from(operation.tried) * succeeded >= SUCCESSES_EXPECTED * tried
}

/// Says why a kind of operation has never succeeded, and what to change: it was never drawn, never swapped, or never
/// got a result.
fn describe_operation(operation: &OperationCount, mismatches: u64, runs: u64, scenario: &Scenario) -> String {
    let OperationCount { kind, tried, .. } = operation;
    let runs = counted(runs, "run");
    if *tried == 0 {
        return format!("no `{kind}` was drawn in {runs}. Raise `time.chaos`, or its weight in `workload.mix`");
    }
    if mismatches > 0 {
        return format!(
            "no `{kind}` swapped: of {} in {runs}, {} changed nothing, and the rest got no result. \
             `run --trace FILE` records the answers. If clients only compete too much, lower `workload.clients`",
            grouped(*tried),
            grouped(mismatches)
        );
    }
    let mut message = format!(
        "no `{kind}` succeeded: all {} in {runs} were refused, failed or timed out, so no result of one was checked. \
         `run --trace FILE` records the answers. If the system is slow, raise `workload.timeout` or `time.chaos`",
        grouped(*tried)
    );
    // How to leave a kind out depends on what draws the operations: the system's own workload, or `workload.mix`.
    if let Some(workload) = squall_run::run::find_own_workload(scenario) {
        if let Some(setting) = workload.find_setting_without(kind) {
            message += &format!(". If it has no such operation, add `--set {setting}`");
        }
    } else if scenario.workload.model.stores_strings() {
        message += ". If it has no such operation, leave that out of `workload.mix`, or use the model `register`";
    }
    message
}
