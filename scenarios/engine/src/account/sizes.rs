//! Tells whether a failure belongs to one size of cluster.

use crate::tally::Tally;
use squall_base::counts::{counted, grouped};
use squall_run::run::activity::{Activity, Counter};
use squall_scenario::scenario::Scenario;

/// That other sizes never failed means something only if, at the same rate, they would have failed this often.
const FAILURES_EXPECTED: u128 = 5;
/// Fewer failures than this say little about their rate.
const FAILURES_MIN: u64 = 3;

/// Returns a note if all runs that failed with this signature (a failure's name) had one number of nodes, and that
/// stands out. `scenario` is that of the first such run, and `tallies` has the totals of each scenario.
pub fn describe_size(signature: &str, scenario: &Scenario, tallies: &[Tally]) -> Option<String> {
    // Scenarios in which it never fails may lack the faults that it needs, so their sizes prove nothing.
    let mut counts = Activity::default();
    for tally in tallies {
        if !list_failures(&tally.activity, signature).is_empty() {
            counts.merge(&tally.activity);
        }
    }
    // If runs of several sizes have failed, there is nothing to say.
    let [(size, failed)] = list_failures(&counts, signature)[..] else {
        return None;
    };
    let runs = Counter::Size.get(&counts, &size.to_string());
    let others = Counter::Size
        .list(&counts)
        .map(|(_, runs)| runs)
        .sum::<u64>()
        .saturating_sub(runs);
    // If the size did not matter, about `others * failed / runs` of the other runs would have failed. None did, which
    // stands out if several were to be expected.
    let stands_out =
        failed >= FAILURES_MIN && u128::from(failed) * u128::from(others) >= FAILURES_EXPECTED * u128::from(runs);

    // A sweep usually stops at its first failure, too soon for that test. Still mention the size if the system may not
    // be meant for it: a scenario written for any system chose it, it is not the usual 3 or 5, and it never passed.
    let runs_in_all_scenarios: u64 = tallies
        .iter()
        .map(|tally| Counter::Size.get(&tally.activity, &size.to_string()))
        .sum();
    let may_be_unsupported = scenario.expect.is_generic
        && !scenario.system_shape().declares_sizes()
        && !matches!(size, 3 | 5)
        && failed == runs_in_all_scenarios;
    if !stands_out && !may_be_unsupported {
        return None;
    }
    let mut text = format!(
        "seen only with {}, in {} of {}",
        counted(size, "node"),
        grouped(failed),
        counted(runs, "such run")
    );
    if others > 0 {
        text += &format!(", and not in {} of another size", counted(others, "run"));
    }
    if may_be_unsupported {
        text += ". If the system is not meant for that size, name its sizes in `shape`, as in \
                 `SystemShape::default().nodes([3])`";
    }
    Some(text)
}

/// Returns each size at which runs have failed with this signature, and their number.
fn list_failures(counts: &Activity, signature: &str) -> Vec<(u64, u64)> {
    let mut failures = Vec::new();
    for (subject, runs) in Counter::Failed.list(counts) {
        if let Some((size, failed_with)) = subject.split_once('/')
            && failed_with == signature
            && let Ok(size) = size.parse()
        {
            failures.push((size, runs));
        }
    }
    failures
}
