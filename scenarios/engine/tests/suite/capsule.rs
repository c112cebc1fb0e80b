//! A capsule must reproduce its seed's run, survive a round trip through its file, and report how a replay differs.

use crate::{load_builtin, with_bug};
use simulator::{DecisionSource, TraceEvent};
use squall_engine::internal::capsule::*;
use squall_engine::run::{RunOptions, RunReport, guarded};
use squall_engine::scenario::{self, Scenario};
use squall_engine::swarm;
use squall_engine::system::PlantedBug;
use squall_engine::verdict::{Failure, FailureKind};
use squall_run::setup::Parameters;
use std::sync::Arc;

fn signature(report: &RunReport) -> Option<&str> {
    report.failure.as_ref().map(|failure| failure.signature.as_str())
}

fn capsule(name: &str, seed: u64, settings: &[(&str, &str)]) -> Capsule {
    Capsule::of_seed(name, &load_builtin(name, settings), seed, None).unwrap_or_else(|error| panic!("{name}: {error}"))
}

/// Returns the trace without fault events, which differ because a capsule names their targets explicitly.
fn story(trace: &[TraceEvent]) -> Vec<String> {
    let is_told = |event: &&TraceEvent| {
        [
            "deliver", "drop", "request", "response", "timer", "sync", "write", "lost", "torn", "kept", "boot",
            "invoke", "return",
        ]
        .contains(&&*event.kind)
    };
    let told = |event: &TraceEvent| {
        // Sequence numbers differ because a capsule omits faults that found no target.
        let mut fields = event.fields.to_map();
        fields.remove("write");
        format!("{} {} {:?} {fields:?}", event.t, event.kind, (event.node, event.client))
    };
    trace.iter().filter(is_told).map(told).collect()
}

#[test]
fn a_capsule_is_the_run_that_its_seed_is() {
    let short = [("time.chaos", "12s")];
    let names = [
        "storm",
        "slow-links",
        "vote-then-cut",
        "membership-churn",
        "crash-torn-disks",
        "bank-sagas",
        "minority-lost",
        "rolling-upgrade",
        "swarm",
    ];
    for (seed, name) in (0..).zip(names) {
        let scenario = load_builtin(name, &short);
        let trace = RunOptions {
            trace: true,
            ..RunOptions::default()
        };
        let by_seed = guarded(&swarm::resolve(&scenario, seed).unwrap(), seed, trace);
        let capsule = Capsule::of_seed(name, &scenario, seed, None);
        let capsule = capsule.unwrap_or_else(|error| panic!("{name} {seed}: {error}"));
        let by_plan = capsule.run(trace);
        let (one, other) = (story(&by_seed.trace), story(&by_plan.trace));
        let same = one.iter().zip(&other).take_while(|(one, other)| one == other).count();
        assert!(
            one == other,
            "{name} {seed}: of {} and {} events {same} are the same, then\n{:?}\n{:?}",
            one.len(),
            other.len(),
            one.get(same),
            other.get(same)
        );
        assert_eq!(signature(&by_seed), signature(&by_plan), "{name} {seed}");
    }
}

#[test]
fn a_capsule_survives_its_file_and_is_refused_with_a_place_when_it_is_damaged() {
    let calm = capsule("storm", 3, &[("time.chaos", "12s")]);
    let json = calm.to_json();
    assert_eq!(Capsule::parse("test", &json).unwrap(), calm);
    let refusal = |from: &str, to: &str| {
        assert!(json.contains(from), "{from}");
        Capsule::parse("test", &json.replacen(from, to, 1))
            .unwrap_err()
            .to_string()
    };
    assert!(refusal("squall-capsule/1", "squall-capsule/9").contains("recreate the capsule"));
    assert!(refusal("\"damageable\"", "\"damage\"").contains("line "));
    assert!(refusal("\"op\": \"read\"", "\"op\": \"reed\"").contains("reed"));
    assert!(refusal("nodes = ", "nodes = [3, 5] #").contains("list of choices"));
    assert!(refusal("\"key\": ", "\"key\": 9").contains("course.clients["));
    assert!(refusal("\"bug\": null", "\"bug\": \"Z99\"").contains("bug"));
    assert!(Capsule::parse("test", "").is_err() && Capsule::parse("test", "[]").is_err());
}

#[test]
fn what_has_become_of_a_capsule_is_told() {
    let mut capsule = capsule("storm", 3, &[("time.chaos", "12s")]);
    let outcome = |capsule: &Capsule| compare(capsule, RunOptions::default()).0;
    let same = outcome(&capsule);
    assert_eq!(
        (same.outcome, same.stale, same.parts),
        (Outcome::Reproduced, false, None)
    );
    capsule.outcome.signature = Some("linearizable/kv".to_owned());
    assert_eq!(outcome(&capsule).outcome, Outcome::Gone);
    // Simulate a code change that alters the run from some message on.
    let delay: simulator::Subject = "delay n0>n1".parse().unwrap();
    let mut decisions = (*capsule.run_plan.decisions).clone();
    assert!(decisions.get(delay, 20).is_some());
    decisions.insert(delay, 20, 1);
    capsule.run_plan.decisions = Arc::new(decisions);
    let other = outcome(&capsule);
    let (same, differs) = other.parts.unwrap();
    assert!(other.stale && 0 < same && same < differs, "{same} {differs}");
    assert!(other.first_difference.is_some());
}

#[test]
fn an_order_of_a_node_that_there_is_not_is_refused_and_never_panics() {
    let mut capsule = capsule("calm", 1, &[("time.chaos", "1s")]);
    capsule.run_plan.faults.push(ScheduledFault {
        at: simulator::Time(5),
        after: 0,
        action: simulator::FaultAction::Restart {
            node: simulator::NodeId(9),
        },
    });
    let refused = Capsule::parse("test", &capsule.to_json()).unwrap_err().to_string();
    assert!(
        refused.starts_with("`course.faults[0]`") && refused.contains("n9"),
        "{refused}"
    );
    let run = capsule.run(RunOptions::default());
    assert_eq!(run.failure.unwrap().kind, FailureKind::Inconclusive);
}

#[test]
fn a_draw_that_is_new_in_the_code_shifts_nothing_in_a_capsule() {
    // The seed no longer matters. Different random streams, such as added draws would cause, change nothing.
    let capsule = capsule("storm", 3, &[("time.chaos", "12s")]);
    let chance = DecisionSource::Given(Arc::clone(&capsule.run_plan.decisions));
    let digest = |seed| capsule.run_by(&chance, seed, RunOptions::default()).digest;
    assert_eq!(digest(0), digest(12_345));
}

#[test]
fn nothing_is_left_to_be_drawn_from_the_scenario_of_a_capsule() {
    for builtin in raft_kv::builtin() {
        let scenario = load_builtin(builtin.name, &[]);
        let drawn = |scenario: &Scenario, seed| Parameters {
            damageable: squall_scenario::budget::Damageable::default(),
            ..Parameters::new(scenario, seed)
        };
        let first = drawn(&scenario, 0);
        let explicit = fix_choices(scenario, &first);
        for seed in 1..30 {
            assert_eq!(drawn(&explicit, seed), first, "{} {seed}", builtin.name);
        }
    }
}

#[test]
fn a_failure_among_nodes_of_two_versions_makes_a_capsule() {
    let scenario = load_builtin("rolling-upgrade", &[]);
    let bug = raft_kv::bug("D8").unwrap();
    let mut capsules = (0..20).map(|seed| Capsule::of_seed("rolling-upgrade", &scenario, seed, Some(bug)).unwrap());
    let capsule = capsules
        .find(|capsule| capsule.signature().is_some())
        .expect("a seed fails");
    let json = capsule.to_json();
    assert_eq!(Capsule::parse("test", &json).unwrap(), capsule);
    let refused = |from: &str, to: &str| Capsule::parse("test", &json.replacen(from, to, 1)).unwrap_err();
    let unknown = refused("\"pre-vote\"", "\"pre-vole\"").to_string();
    assert!(
        unknown.contains("`pre-vole` is not a setting") && unknown.contains("check-quorum"),
        "{unknown}"
    );
}

#[test]
fn a_failure_of_any_scenario_makes_a_capsule_that_fails_in_the_same_way() {
    let bugs = ["E12", "R13", "L1", "E7", "S6", "D1"].map(|id| raft_kv::bug(id).unwrap());
    let mut without = Vec::new();
    // Use every fourth scenario: all of them would take longer than the rest of these tests.
    for builtin in raft_kv::builtin().iter().step_by(4) {
        let parsed =
            |settings: &[(String, String)]| scenario::parse(builtin.name, builtin.text, settings, &raft_kv::known());
        let short = parsed(&[("time.chaos".to_owned(), "3s".to_owned())]);
        let scenario = short.or_else(|_| parsed(&[])).unwrap();
        let fails = |bug: &&'static PlantedBug| {
            let resolved = swarm::resolve(&scenario, 0).ok()?;
            guarded(&resolved, 0, with_bug(bug.id)).failure
        };
        let Some(bug) = bugs.iter().copied().find(|bug| fails(bug).is_some()) else {
            without.push(builtin.name);
            continue;
        };
        // Creation fails if the capsule ends differently from the seed.
        let capsule = Capsule::of_seed(builtin.name, &scenario, 0, Some(bug));
        let capsule = capsule.unwrap_or_else(|error| panic!("{} {}: {error}", builtin.name, bug.id));
        assert!(capsule.signature().is_some());
        let read = Capsule::parse(builtin.name, &capsule.to_json());
        let read = read.unwrap_or_else(|error| panic!("{} {}: {error}", builtin.name, bug.id));
        assert_eq!(read, capsule, "{} {}", builtin.name, bug.id);
    }
    assert!(without.len() <= 2, "of these no failure was found: {without:?}");
}

#[test]
fn a_run_without_events_matches_its_record_of_any_release() {
    let failure = Failure::new(FailureKind::Panic, "panic", "boot.rs:1", String::new());
    let report = RunReport::without_events(0, Parameters::new(&load_builtin("calm", &[]), 0), failure);
    let matches = |recorded: String| is_same_digest(&report.digest.to_string(), &recorded);
    assert!(matches("0".repeat(32)) && matches("0".repeat(64)));
    assert!(!matches("01".repeat(32)) && !matches(String::new()));
}
