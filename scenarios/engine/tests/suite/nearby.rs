//! Tests that the runs near a shrunk capsule find its bug again after the timeouts have changed, and only then.

use crate::{load_builtin, shrink_within};
use squall_engine::internal::capsule::{Capsule, Outcome, compare};
use squall_engine::internal::shrink::list_nearby;
use squall_engine::run::RunOptions;
use squall_engine::scenario::Scenario;
use std::collections::BTreeSet;

/// Makes the election timeout longer by a half.
fn slow_down(scenario: &mut Scenario) {
    let election = &mut scenario.cluster.election;
    election.min_ns += election.min_ns / 2;
    election.max_ns += election.max_ns / 2;
}

#[test]
fn a_bug_that_a_longer_timeout_hides_is_found_nearby_and_the_mended_code_passes() {
    let mut original = load_builtin("old-messages", &[]);
    original.expect.properties.retain(|name| name != "contract");
    let bug = Some(raft_kv::bug("R9").unwrap());
    let mut runs = (0..).map(|seed| Capsule::of_seed("old-messages", &original, seed, bug).unwrap());
    let whole = runs.find(|capsule| capsule.signature().is_some()).unwrap();
    let mut capsule = shrink_within(&whole, 1, 400).unwrap().capsule;
    slow_down(&mut capsule.scenario);
    slow_down(&mut original);
    assert_eq!(
        capsule.run(RunOptions::default()).failure,
        None,
        "the edit hides the bug"
    );

    let mut nearby = list_nearby(&capsule, Some(&original));
    let found = nearby.find(|run| run.run(RunOptions::default()).failure.is_some());
    let found = found.expect("a nearby run fails");
    let captured = Capsule::parse("captured", &found.capture().unwrap().to_json()).unwrap();
    let (comparison, report) = compare(&captured, RunOptions::default());
    assert_eq!((comparison.outcome, comparison.stale), (Outcome::Reproduced, false));
    let failure = found.run(RunOptions::default()).failure.unwrap();
    assert_eq!(report.failure.unwrap().message, failure.message);

    capsule.bug = None;
    for run in list_nearby(&capsule, Some(&original)) {
        assert_eq!(run.run(RunOptions::default()).failure, None);
    }
}

#[test]
fn the_runs_are_the_same_each_time_and_fewer_near_a_long_capsule() {
    let original = load_builtin("calm", &[("time.chaos", "500ms")]);
    let mut capsule = Capsule::of_seed("calm", &original, 0, None).unwrap();
    let list = |capsule: &Capsule| Vec::from_iter(list_nearby(capsule, None).map(|run| (run.capsule, run.seed)));
    assert_eq!(list(&capsule).len(), 64);
    capsule.outcome.events = 1_000_000;
    assert_eq!(list(&capsule).len(), 8);
    assert_eq!(list(&capsule), list(&capsule));
    capsule.outcome.signature = Some("threshold/availability".to_owned());
    assert_eq!(list(&capsule), []);
}

#[test]
fn a_fixed_latency_is_a_little_shorter_and_longer_in_some_runs_and_exact_in_others() {
    const LATENCY_NS: u64 = 10_000_000;
    let original = load_builtin("calm", &[("time.chaos", "500ms"), ("network.latency", "10ms")]);
    let capsule = Capsule::of_seed("calm", &original, 0, None).unwrap();
    for original in [Some(&original), None] {
        let fresh = list_nearby(&capsule, original).filter(|run| run.seed.is_some());
        let latencies = fresh.map(|run| run.capsule.scenario.network.latency);
        let ranges = BTreeSet::from_iter(latencies.map(|latency| (latency.min_ns, latency.max_ns)));
        let jittered = (LATENCY_NS - 10_000, LATENCY_NS + 10_000);
        assert_eq!(ranges, BTreeSet::from([jittered, (LATENCY_NS, LATENCY_NS)]));
    }
}
