//! Tests that no run that is made from a capsule has a fault that its scenario could not have had.
//!
//! The oracle shares nothing with the rule. It reads the scenario's text, the faults that a run has counted, and the
//! actions that it has applied.

use crate::shrink_within;
use proptest::prelude::*;
use proptest::sample::{Index, select, subsequence};
use simulator::{DecisionScope, DecisionSource, Endpoint, FaultAction, FaultClass, Topic};
use squall_engine::internal::capsule::{Capsule, RunPlan};
use squall_engine::internal::shrink::edits::{Limits, sample_candidates};
use squall_engine::internal::shrink::list_nearby;
use squall_engine::run::{RunOptions, RunReport};
use squall_engine::scenario::{Scenario, parse};
use squall_scenario::scenario::{self, DurationRange, Form};
use std::collections::BTreeMap;

const MS: u64 = 1_000_000;
const WHOLE: u32 = 1_000_000;
/// No fault of these scenarios lasts longer, and no two of one kind overlap.
const LONGEST_FAULT: u64 = 150 * MS;
const KINDS: &[&str] = &["crash", "pause", "partition", "isolate", "clog", "disk-stall"];

/// Returns a short scenario with faults of these kinds, and those of the `overrides` that go together.
fn build_scenario(kinds: &[&str], overrides: &[(String, String)]) -> Scenario {
    let mut text = "schema = \"squall-scenario/1\"\nname = \"limits\"\n\
        [cluster]\nnodes = 5\nelection = \"100ms..200ms\"\nheartbeat = \"40ms\"\n\
        [time]\nchaos = \"900ms\"\nmax_events = 2000\n\
        [disk]\nsync = \"5ms..20ms\"\n\
        [workload]\nclients = 2\nkeys = 2\n\
        [[node]]\nnodes = [\"n1\"]\nmax_inflight = 3\n"
        .to_owned();
    for kind in kinds {
        text += &format!("[[fault]]\nkind = \"{kind}\"\nevery = \"160ms..250ms\"\nfor = \"90ms..150ms\"\n");
        if *kind == "crash" {
            text += "max_down = 1\n";
        }
    }
    let mut taken = Vec::new();
    let mut scenario = parse("limits", &text, &taken, &raft_kv::known()).unwrap();
    for pair in overrides {
        taken.push(pair.clone());
        match parse("limits", &text, &taken, &raft_kv::known()) {
            Ok(parsed) => scenario = parsed,
            Err(_) => drop(taken.pop()),
        }
    }
    scenario
}

/// Lists a few values of every key that describes the system, its world or its clients, the extremes among them.
fn list_overrides() -> Vec<(String, String)> {
    let sections = [
        "system.",
        "cluster.",
        "network.",
        "disk.",
        "clock.",
        "workload.",
        "budget.",
    ];
    // These would only make the runs long.
    let fixed = ["system.name", "cluster.election", "cluster.heartbeat", "workload.think"];
    let mut overrides = Vec::new();
    for key in scenario::keys(&raft_kv::known()) {
        if !sections.iter().any(|section| key.path.starts_with(section)) || fixed.contains(&key.path.as_str()) {
            continue;
        }
        let values = match key.form {
            Form::Flag => vec!["true".to_owned(), "false".to_owned()],
            Form::Word(words) => words.into_iter().map(str::to_owned).collect(),
            Form::Count { min, .. } => vec![min.to_string(), (min + 3).to_string()],
            Form::Quantity { units, min, max, .. } if units.contains(&"%") => vec![min, "10%".to_owned(), max],
            Form::Quantity { units, .. } if units.contains(&"ms") => vec!["2ms".to_owned(), "30ms".to_owned()],
            Form::Quantity { min, .. } => vec![min, "4KiB".to_owned()],
            _ => Vec::new(),
        };
        overrides.extend(values.into_iter().map(|value| (key.path.clone(), value)));
    }
    overrides
}

/// Returns the values in a scenario's text by their paths.
fn read_keys(scenario: &Scenario) -> BTreeMap<String, String> {
    let mut keys = BTreeMap::new();
    let mut section = "";
    let text = scenario.to_toml();
    for line in text.lines() {
        match line.split_once(" = ") {
            Some((key, value)) => drop(keys.insert(format!("{section}.{key}"), value.trim_matches('"').to_owned())),
            None if line.starts_with('[') => section = line.trim_matches(['[', ']']),
            None => {}
        }
    }
    keys
}

/// Asserts that a candidate has the given settings, except for sizes, times and faults that are switched off.
fn check_settings(given: &Scenario, candidate: &Scenario) {
    let before = read_keys(given);
    let after = read_keys(candidate);
    for path in before.keys().chain(after.keys()) {
        let value = after.get(path).map_or("", String::as_str);
        let is_harmless = match path.as_str() {
            _ if before.get(path) == after.get(path) => true,
            "cluster.nodes"
            | "cluster.spares"
            | "node.nodes"
            | "time.chaos"
            | "workload.clients"
            | "workload.keys"
            | "workload.retry_pause" => true,
            "node.max_inflight" => candidate.cluster != given.cluster,
            "workload.operations" => candidate.workload.operations.largest() < given.workload.operations.largest(),
            "workload.value_bytes" => candidate.workload.value_bytes.largest() < given.workload.value_bytes.largest(),
            "cluster.snapshot_threshold" | "cluster.snapshot_tail" => before["cluster.snapshot_threshold"] != "0",
            "network.latency" => is_jitter(given.network.latency, candidate.network.latency),
            "network.client_latency" => is_jitter(given.network.client_latency, candidate.network.client_latency),
            "disk.sync" => is_jitter(given.disk.sync, candidate.disk.sync),
            "network.shape" => value == "uniform",
            "network.bandwidth" => value == "off",
            "disk.kill" | "disk.phantom" | "disk.lost" => false,
            _ if path.starts_with("system.") || path.starts_with("cluster.") => false,
            _ => value == "0%" || path == "clock.offset" && value.starts_with('0'),
        };
        assert!(is_harmless, "{path} was {:?} and is {value}", before.get(path));
    }
}

/// Returns whether a fixed delay has come to vary by at most a thousandth.
fn is_jitter(given: DurationRange, candidate: DurationRange) -> bool {
    let is_near = |ns: u64| ns.abs_diff(given.min_ns) * 1_000 <= given.min_ns;
    given.min_ns == given.max_ns && is_near(candidate.min_ns) && is_near(candidate.max_ns)
}

/// Asserts that no fault has had an effect that the scenario's rates rule out.
fn check_effects(scenario: &Scenario, report: &RunReport, plan: &RunPlan) {
    let Scenario { network, disk, .. } = scenario;
    for (class, rate) in [
        (FaultClass::Loss, network.loss_ppm),
        (FaultClass::Duplicate, network.duplicate_ppm),
        (FaultClass::SlowLink, network.links.slow_ppm),
        (FaultClass::HugeDelay, network.links.huge_ppm),
        (FaultClass::Corrupt, network.links.corrupt_ppm),
        (FaultClass::SlowSync, disk.slow_ppm),
        (FaultClass::SyncError, disk.error_ppm),
        (FaultClass::TornWrite, disk.torn_ppm),
        (FaultClass::KeptWrite, WHOLE - disk.lost_ppm - disk.torn_ppm),
    ] {
        assert!(rate > 0 || report.exposure.count(class) == 0, "{}", class.name());
    }
    let mut kills = 0;
    for (subject, _, value) in plan.decisions.iter() {
        match (subject.topic, subject.scope) {
            (Topic::Fate, DecisionScope::Link(..)) => kills += 1,
            (Topic::Delay, DecisionScope::Link(Endpoint::Node(_), Endpoint::Node(_))) if network.tail_ppm == 0 => {
                let DurationRange { min_ns, max_ns } = network.latency;
                let jitter = if min_ns == max_ns { max_ns / 1_000 } else { 0 };
                assert!(value <= max_ns + jitter, "a delay of {value} ns");
            }
            _ => {}
        }
    }
    if scenario.disk.model.kill.ppm() == WHOLE {
        assert!(
            kills >= report.exposure.count(FaultClass::Crash),
            "a crash has cut the power"
        );
    }
}

/// Asserts that no fault was longer than the scenario's, and that no two nodes were down at once.
fn check_actions(plan: &RunPlan, end: u64) {
    let mut down = None;
    for (index, fault) in plan.faults.iter().enumerate() {
        let find = |action| plan.faults[index..].iter().find(|later| later.action == action);
        let until = match fault.action {
            FaultAction::Cut { id, .. } | FaultAction::Isolate { id, .. } => {
                find(FaultAction::Mend { id }).map(|mend| mend.at)
            }
            FaultAction::HoldAround { id, .. } => find(FaultAction::Release { id }).map(|release| release.at),
            FaultAction::Pause { resume_after, .. } => resume_after.map(|lasts| fault.at + lasts),
            FaultAction::Disk { fault: stall, .. } => stall.lasts().map(|lasts| fault.at + lasts),
            FaultAction::Crash { target, restart_after } => {
                let is_alone = down.is_none_or(|(other, until)| other == target || until <= fault.at);
                assert!(is_alone, "two nodes are down at {fault:?}");
                down = restart_after.map(|lasts| (target, fault.at + lasts));
                down.map(|(_, until)| until)
            }
            _ => continue,
        };
        let length = until.map_or(end, |until| until.0.min(end)).saturating_sub(fault.at.0);
        assert!(length <= LONGEST_FAULT, "{fault:?} lasts {length} ns");
    }
}

fn recording() -> RunOptions {
    RunOptions {
        run_plan: true,
        ..RunOptions::default()
    }
}

/// Checks the run of a candidate that was made from `given`, a run of `scenario`.
fn check_run(scenario: &Scenario, given: &Capsule, candidate: &Capsule, report: &RunReport) {
    check_settings(&given.scenario, &candidate.scenario);
    if let Some(plan) = &report.run_plan {
        check_effects(scenario, report, plan);
        check_actions(plan, candidate.scenario.time.chaos_ns.min(report.end.0));
    }
}

/// Checks the candidates of every pass that the limits admit, and the first nearby runs. `picks` selects among the
/// candidates those that are run, and all are if it is empty.
fn check_scenario(scenario: &Scenario, seed: u64, original: Option<&Scenario>, picks: &[Index]) {
    let given = Capsule::of_seed("limits", scenario, seed, None).unwrap();
    let limits = Limits::new(&given, original);
    let mut candidates = sample_candidates(&given, &limits);
    candidates.retain(|candidate| limits.admits(candidate, u64::MAX));
    assert!(!candidates.is_empty());
    for (number, candidate) in candidates.iter().enumerate() {
        if !picks.is_empty() && picks.iter().all(|pick| pick.index(candidates.len()) != number) {
            check_settings(&given.scenario, &candidate.scenario);
            check_actions(&candidate.run_plan, candidate.scenario.time.chaos_ns);
            continue;
        }
        let own = DecisionSource::Proposed(limits.propose_decisions(candidate));
        check_run(scenario, &given, candidate, &candidate.run_by(&own, 0, recording()));
    }
    for nearby in list_nearby(&given, original).take(7) {
        check_run(scenario, &given, &nearby.capsule, &nearby.run(recording()));
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(16))]

    #[test]
    fn no_candidate_and_no_nearby_run_has_a_fault_that_its_scenario_could_not_have(
        kinds in subsequence(KINDS, 1..=3),
        overrides in prop::collection::vec(select(list_overrides()), 0..24),
        seed in 0..100_u64,
        knows_original: bool,
        picks in prop::collection::vec(any::<Index>(), 6),
    ) {
        let scenario = build_scenario(&kinds, &overrides);
        check_scenario(&scenario, seed, knows_original.then_some(&scenario), &picks);
    }
}

fn build_overridden(kinds: &[&str], overrides: &[(&str, &str)]) -> Scenario {
    let owned = overrides.iter().map(|&(key, value)| (key.to_owned(), value.to_owned()));
    build_scenario(kinds, &Vec::from_iter(owned))
}

#[test]
fn no_value_of_any_key_is_changed_for_a_harsher_one() {
    let mut overrides = list_overrides();
    assert!(overrides.len() > 100, "the keys are found");
    // Each scenario takes the next value of every key that has one left.
    while !overrides.is_empty() {
        let mut one_of_each = overrides.clone();
        one_of_each.dedup_by(|later, first| later.0 == first.0);
        overrides.retain(|pair| !one_of_each.contains(pair));
        let scenario = build_scenario(&[], &one_of_each);
        let given = Capsule::of_seed("limits", &scenario, 0, None).unwrap();
        let limits = Limits::new(&given, Some(&scenario));
        let mut candidates = sample_candidates(&given, &limits);
        candidates.retain(|candidate| limits.admits(candidate, u64::MAX));
        for candidate in &candidates {
            check_settings(&given.scenario, &candidate.scenario);
        }
        // Only a candidate with other settings can have harsher ones.
        let settings = read_keys(&given.scenario);
        let changed = candidates
            .iter()
            .filter(|candidate| read_keys(&candidate.scenario) != settings);
        assert!(changed.count() > 0, "no change of {one_of_each:?} was admitted");
    }
}

#[test]
fn a_missing_decision_is_no_outcome_that_the_disk_rules_out() {
    for key in ["disk.kill", "disk.lost"] {
        let scenario = build_overridden(&["crash"], &[(key, "100%"), ("disk.sync", "60ms")]);
        check_scenario(&scenario, 1, Some(&scenario), &[]);
    }
}

#[test]
fn a_shrunk_capsule_keeps_the_settings_that_its_failure_does_not_need() {
    let set = [
        ("cluster.pre_vote", "false"),
        ("system.max_unapplied", "100"),
        ("workload.sticky", "true"),
        ("disk.kill", "100%"),
    ];
    let scenario = build_overridden(&["partition"], &set);
    let given = Capsule::of_seed("limits", &scenario, 0, Some(raft_kv::bug("E4").unwrap())).unwrap();
    let shrunk = shrink_within(&given, 1, 300).unwrap();
    assert!(shrunk.after.events < shrunk.before.events);
    check_settings(&given.scenario, &shrunk.capsule.scenario);
}

#[test]
#[expect(clippy::disallowed_methods, reason = "the meter is for threads")]
fn the_time_that_another_thread_has_used_before_is_not_busy_time() {
    use squall_base::clock::{BusyMeter, ThreadHandle};
    let mut meter = BusyMeter::default();
    std::thread::scope(|scope| scope.spawn(|| meter.sample(&ThreadHandle::current())).join().unwrap());
    let worker = ThreadHandle::current();
    while worker.cpu().is_some_and(|cpu| cpu.as_millis() < 30) {}
    meter.change_thread();
    assert!(meter.sample(&worker).is_zero());
}
