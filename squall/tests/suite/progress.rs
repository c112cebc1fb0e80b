//! `expect.progress` fails a cluster that stalls beside a healthy majority, and no other. `time.heal_majority` brings
//! such a majority about.

use crate::{parse_text, traced};
use simulator::{FaultAction, Time};
use squall::run::{RunOptions, RunReport, run};
use squall::scenario::{Scenario, ScenarioError};
use squall_engine::internal::capsule::Capsule;
use squall_run::run::activity::Counter;
use squall_run::run::runs_by_default;

const SECOND: u64 = 1_000_000_000;

/// n0 leads five nodes when the faults begin.
const CLUSTER: &str = "schema = 'squall-scenario/1'
name = 'progress'
[cluster]
nodes = 5
[time]
chaos = '8s'
[workload]
clients = 2
think = '100ms..200ms'
mix = { write = 1 }
[expect]
progress = '3s'
[[operator]]
at = '1s'
transfer = 'n0'
";

/// n0 reaches only n1. Without check-quorum it stays the leader, and n1 helps nobody else.
const BRIDGE: &str = "kind = 'cut-links'\nlinks = ['n0-n2', 'n0-n3', 'n0-n4', 'n1-n4', 'n2-n4', 'n3-n4']";
const NO_CHECK_QUORUM: &str = "cluster.check_quorum=false";

fn read_text(text: &str, settings: &[&str]) -> Result<Scenario, ScenarioError> {
    let pairs = settings.iter().map(|setting| setting.split_once('=').unwrap());
    parse_text("progress", text, &pairs.collect::<Vec<_>>())
}

/// Returns the cluster with faults that last from 2 s to the end.
fn read(faults: &[&str], settings: &[&str]) -> Scenario {
    let mut text = CLUSTER.to_owned();
    for fault in faults {
        text += &format!("[[fault]]\n{fault}\nat = '2s'\nfor = '6s'\n");
    }
    read_text(&text, settings).unwrap_or_else(|error| panic!("{error}"))
}

fn run_once(scenario: &Scenario) -> RunReport {
    run(scenario, 1, RunOptions::default())
}

fn was_tested(report: &RunReport) -> bool {
    Counter::Tested.get(&report.activity, "progress") == 1
}

/// Asserts that no write succeeds for longer than the bound, and that the run neither fails nor counts as a test.
#[track_caller]
fn assert_excused(faults: &[&str], settings: &[&str]) {
    let report = run_once(&read(faults, settings));
    assert_eq!(report.failure, None);
    let outage = report.outage.unwrap();
    assert!(outage.lasted.0 > 4 * SECOND, "{outage:?}");
    assert!(!was_tested(&report));
}

#[test]
fn a_stall_beside_a_healthy_majority_fails_and_replays() {
    let scenario = read(&[BRIDGE], &[NO_CHECK_QUORUM]);
    let failure = run_once(&scenario).failure.unwrap();
    assert_eq!(failure.signature, "progress/no-write");
    for said in ["from 2.", "majority all that time: n1 n2 n3.", "n0 is not among them"] {
        assert!(failure.message.contains(said), "{}", failure.message);
    }
    let capsule = Capsule::of_seed("progress", &scenario, 1, None).unwrap();
    assert_eq!(
        capsule.run(RunOptions::default()).failure.unwrap().message,
        failure.message
    );
}

#[test]
fn without_the_key_the_same_stall_is_only_reported() {
    let report = run_once(&read(&[BRIDGE], &[NO_CHECK_QUORUM, "expect.progress=off"]));
    assert_eq!(report.failure, None);
    assert_eq!(Counter::Demanded.get(&report.activity, "progress"), 0);
    let outage = report.outage.unwrap();
    assert!((5 * SECOND..7 * SECOND).contains(&outage.lasted.0), "{outage:?}");
}

#[test]
fn with_check_quorum_a_leader_that_cannot_commit_makes_way_in_time() {
    let stalled = [
        "kind = 'disk-stall'\ntarget = 'n0'",
        "kind = 'cut-links'\nlinks = ['n0-n1', 'n0-n2']",
    ];
    for faults in [&[BRIDGE][..], &stalled] {
        let report = run_once(&read(faults, &["cluster.check_quorum=true"]));
        assert_eq!(report.failure, None);
        assert!(was_tested(&report));
    }
}

#[test]
fn a_majority_with_a_sick_node_or_a_poor_link_is_none() {
    for sickness in [
        "kind = 'crash'\ntarget = 'n3'",
        "kind = 'pause'\ntarget = 'n3'",
        "kind = 'disk-stall'\ntarget = 'n3'",
        "kind = 'clock-freeze'\ntarget = 'n3'",
        "kind = 'cut-links'\nlinks = ['n3>n2']",
        "kind = 'clog'\ntarget = 'n3'",
        "kind = 'impair'\nlinks = ['n2-n3']\nloss = '50%'",
        "kind = 'impair'\nlinks = ['n2-n3']\nlatency = '200ms'",
    ] {
        println!("{sickness}");
        assert_excused(&[BRIDGE, sickness], &[NO_CHECK_QUORUM]);
    }
}

#[test]
fn a_node_that_has_lost_its_disk_never_counts_again() {
    let wipe = "kind = 'wipe'\nidentity = 'old'\ntarget = 'n3'";
    assert_excused(&[BRIDGE, wipe], &[NO_CHECK_QUORUM, "fault.1.for=10ms"]);
}

#[test]
fn the_majority_must_be_one_of_the_current_voters() {
    // n1, n2 and n3 are three of five nodes, but only two of four voters.
    let text =
        format!("{CLUSTER}[[operator]]\nat = '1500ms'\nremove = 'n3'\n[[fault]]\n{BRIDGE}\nat = '2s'\nfor = '6s'");
    let report = run_once(&read_text(&text, &[NO_CHECK_QUORUM]).unwrap());
    assert_eq!(report.failure, None);
    assert!(report.outage.unwrap().lasted.0 > 4 * SECOND);
}

#[test]
fn a_leader_that_works_but_is_slow_or_out_of_reach_is_excused() {
    let slow = "kind = 'impair'\ntarget = 'n0'\nside = 'in'\nlatency = '2s'";
    assert_excused(&[slow], &[NO_CHECK_QUORUM]);

    // No key cuts only the clients off a named node, so the plan of a run is edited.
    let scenario = read(&["kind = 'cut-links'\nlinks = ['n0-n1']"], &[]);
    let mut capsule = Capsule::of_seed("progress", &scenario, 1, None).unwrap();
    let FaultAction::Cut { to, .. } = &mut capsule.run_plan.faults[0].action else {
        panic!("{:?}", capsule.run_plan.faults);
    };
    *to = vec![simulator::ClientId(0).into(), simulator::ClientId(1).into()];
    let report = capsule.run(RunOptions::default());
    assert_eq!(report.failure, None);
    assert!(report.outage.unwrap().lasted.0 > 4 * SECOND);
}

#[test]
fn clients_that_never_ask_the_leader_prove_nothing() {
    // The only client waits for the paused n0 throughout, while the others elect a leader.
    assert_excused(
        &["kind = 'pause'\ntarget = 'n0'"],
        &[
            "workload.clients=1",
            "workload.timeout=9s",
            "expect.progress=3500ms",
            "workload.sticky=true",
        ],
    );
}

#[test]
fn a_leader_that_sticky_clients_never_used_is_not_missed_when_it_falls() {
    // The clients keep to n0 and n1, while n2 leads until it is paused.
    let text = format!("{CLUSTER}[[fault]]\nkind = 'pause'\ntarget = 'n2'\nat = '5s'\nfor = '3s'");
    let settings = [
        "cluster.nodes=3",
        "cluster.election=600ms..900ms",
        "expect.progress=2500ms",
        "operator.0.transfer=n2",
        "workload.sticky=true",
    ];
    let scenario = read_text(&text, &settings).unwrap();
    let mut longest = 0;
    for seed in 0..12 {
        let report = run(&scenario, seed, RunOptions::default());
        assert_eq!(report.failure, None, "seed {seed}");
        longest = longest.max(report.outage.unwrap().lasted.0);
    }
    assert!(longest > 3 * SECOND);
}

#[test]
fn a_bound_that_the_timeouts_cannot_meet_is_refused() {
    for setting in [
        "expect.progress=500ms",
        "cluster.election=2s..4s",
        "workload.timeout=20s",
    ] {
        let error = read_text(CLUSTER, &[setting]).unwrap_err().to_string();
        assert!(error.contains("to replace a leader"), "{error}");
    }
}

#[test]
fn healing_a_majority_leaves_the_other_faults_on() {
    let faults = [
        "kind = 'crash'\ntarget = 'n0 n1 n2 n3 n4'",
        "kind = 'partition'\nsplit = 'n0 | n1 | n2 | n3'",
    ];
    let settings = ["time.heal_majority=2500ms", "fault.0.for=1s", "fault.1.for=1s"];
    let scenario = read(&faults, &settings);
    let report = traced(&scenario, 1);
    assert_eq!(report.failure, None);
    assert!(was_tested(&report));
    let times = |kind: &str| {
        Vec::from_iter(
            report
                .trace
                .iter()
                .filter(|event| event.kind == kind)
                .map(|event| event.t),
        )
    };
    let healed = 5 * SECOND / 2;
    assert_eq!(times("restart"), [healed, healed, healed, 8 * SECOND, 8 * SECOND]);
    assert_eq!(times("mend"), [healed; 3], "only the links among the three");

    let capsule = Capsule::of_seed("progress", &scenario, 1, None).unwrap();
    assert!(capsule.run_plan.faults.iter().all(|fault| fault.at <= Time(healed)));
    let replayed = capsule.run(RunOptions::default());
    assert_eq!(replayed.outage, report.outage);
    assert!(was_tested(&replayed));
}

#[test]
fn a_healed_majority_is_one_of_the_new_voters_too() {
    // The change stays joint, for it reaches only n1 and n2. Its leader n0 forgets it in a crash.
    let change_and_faults = "[[operator]]\nat = '2100ms'\nmembers = ['n1', 'n5', 'n6']\n\
        [[fault]]\nkind = 'pause'\ntarget = 'n3 n4 n5 n6'\nat = '2s'\nfor = '6s'\n\
        [[fault]]\nkind = 'disk-stall'\ntarget = 'n0'\nat = '2s'\nfor = '300ms'\n\
        [[fault]]\nkind = 'crash'\ntarget = 'n0'\nat = '2200ms'\nfor = '200ms'\n";
    let settings = ["cluster.spares=2", "time.heal_majority=3s", "disk.lost=100%"];
    let scenario = read_text(&format!("{CLUSTER}{change_and_faults}"), &settings).unwrap();
    for seed in 0..4 {
        let report = run(&scenario, seed, RunOptions::default());
        let healed = |nodes: &[&str]| {
            let counts = nodes.iter().map(|node| Counter::Healed.get(&report.activity, node));
            counts.sum::<u64>()
        };
        assert!(healed(&["n0", "n1", "n2", "n3", "n4"]) >= 3 && healed(&["n1", "n5", "n6"]) >= 2);
        assert_eq!(report.failure, None);
    }
}

fn read_builtin(settings: &[&str]) -> Scenario {
    read_text(raft_kv::find("healed-majority").unwrap().text, settings).unwrap()
}

#[test]
fn the_built_in_scenario_tests_every_run_and_finds_a_stall_without_check_quorum() {
    let scenario = read_builtin(&[]);
    for seed in 0..10 {
        let report = run(&scenario, seed, RunOptions::default());
        assert_eq!(report.failure, None);
        assert!(was_tested(&report), "seed {seed}");
    }
    let scenario = read_builtin(&[NO_CHECK_QUORUM]);
    let failure = (0..200).find_map(|seed| run(&scenario, seed, RunOptions::default()).failure);
    assert_eq!(failure.unwrap().signature, "progress/no-write");
}

#[test]
fn an_override_that_leaves_nothing_to_demand_takes_the_scenario_out_of_the_default_sweep() {
    assert!(runs_by_default(&read_builtin(&[])));
    for setting in [NO_CHECK_QUORUM, "time.chaos=5s", "network.loss=20%"] {
        assert!(!runs_by_default(&read_builtin(&[setting])), "{setting}");
    }
}
