//! The order of the built-in scenarios in a sweep of a slow system.
//!
//! A state machine gets through all of them in a second. Real servers may have time for a few, so those must be the
//! ones that find most, and must differ from each other.

use checker::internal::sort;
use squall_run::binding::traits_of;
use squall_run::run::find_sandbox;
use squall_search::subject::Subject;

/// `calm` finds little, but what it finds has the simplest story. Those that are not listed follow in their own order.
const FIRST: [&str; 15] = [
    "calm",
    "crash-in-a-write",
    "broken-connections",
    "power-loss",
    "leader-pauses",
    "partitions",
    "crashes",
    "situations",
    "pauses",
    "swarm",
    "impaired-links",
    "kills-and-power-cuts",
    "storm",
    "unsynced-names",
    "rivals",
];

/// Sorts the scenarios of a system whose nodes are programs, and leaves those of others alone.
pub(super) fn sort_by_yield(subjects: &mut [Subject]) {
    if subjects.iter().all(|subject| find_sandbox(&subject.scenario).is_some()) {
        sort_as(subjects, &[find_opening(subjects), &FIRST].concat());
    }
}

/// Returns the scenario of each of the first runs of a default sweep, if the system has an opinion on that.
pub(super) fn find_opening(subjects: &[Subject]) -> &'static [&'static str] {
    let traits = subjects.first().map(|subject| traits_of(subject.scenario.known.system));
    traits.map_or(&[], |traits| traits.early_scenarios)
}

/// Sorts them as an earlier sweep has had them.
pub(super) fn follow(subjects: &mut [Subject], earlier: &[Subject]) {
    let names: Vec<&str> = earlier.iter().map(|subject| subject.name.as_str()).collect();
    sort_as(subjects, &names);
}

fn sort_as(subjects: &mut [Subject], names: &[&str]) {
    sort::by_any_key(subjects, |subject| {
        names
            .iter()
            .position(|name| *name == subject.name)
            .unwrap_or(names.len())
    });
}
