//! With `system.flow_control`, a follower of `raft-kv` catches up behind a narrow link. `expect.catch_up` fails one
//! that does not, unless its link is to blame.

use crate::load_text;
use squall::run::{RunOptions, RunReport, run};
use squall::scenario::Scenario;
use squall::situations::Situation;
use squall_engine::internal::capsule::Capsule;
use squall_run::run::activity::Counter;
use squall_run::run::runs_by_default;

/// n0 leads. n2 returns at 4 s, behind a link that carries about three times the load.
const RETURN: &str = "schema = 'squall-scenario/1'
name = 'catch-up'
[cluster]
nodes = 3
priorities = true
[system]
flow_control = true
[time]
chaos = '13s'
[workload]
clients = 2
keys = 80
value_bytes = '300B'
operations = 500
think = '15ms..40ms'
mix = { write = 1 }
[expect]
catch_up = '3s'
[[fault]]
kind = 'crash'
target = 'n2'
at = '1s'
for = '3s'
[[fault]]
kind = 'impair'
target = 'n2'
bandwidth = '48KiB'
at = '4s'
for = '9s'
";

const OFF: &str = "system.flow_control=false";
const COMPACTS: [&str; 3] = [
    "cluster.snapshot_threshold=15",
    "cluster.snapshot_tail=3",
    "cluster.snapshot_chunk=2KiB",
];

fn read(text: &str, settings: &[&str]) -> Scenario {
    let pairs = settings.iter().map(|setting| setting.split_once('=').unwrap());
    load_text("catch-up", text, &pairs.collect::<Vec<_>>())
}

fn run_once(text: &str, settings: &[&str]) -> RunReport {
    run(&read(text, settings), 1, RunOptions::default())
}

fn was_tested(report: &RunReport) -> bool {
    Counter::Tested.get(&report.activity, "catch-up") == 1
}

#[test]
fn a_follower_that_stays_behind_fails_and_replays() {
    for settings in [vec![OFF], [&COMPACTS[..], &[OFF]].concat()] {
        let scenario = read(RETURN, &settings);
        let failure = run(&scenario, 1, RunOptions::default()).failure.unwrap();
        assert_eq!(failure.signature, "catch-up/follower-behind");
        assert!(failure.message.starts_with("n2 has lagged"), "{}", failure.message);
        let capsule = Capsule::of_seed("catch-up", &scenario, 1, None).unwrap();
        let replayed = capsule.run(RunOptions::default()).failure.unwrap();
        assert_eq!(replayed.message, failure.message);
    }
}

#[test]
fn with_flow_control_a_follower_catches_up_on_any_link_that_can_carry_the_load() {
    let links: [&[&str]; 7] = [
        &[],
        &["fault.1.latency=80ms"],
        &["fault.1.loss=4%"],
        &["cluster.max_inflight=1", "system.snapshot_chunks_inflight=1"],
        &["network.queue_bytes=4KiB"],
        &["workload.value_bytes=16B", "fault.1.bandwidth=6KiB"],
        &["workload.value_bytes=3KiB", "fault.1.bandwidth=400KiB"],
    ];
    for link in links {
        for log in [&[][..], &COMPACTS] {
            let report = run_once(RETURN, &[link, log].concat());
            assert_eq!(report.failure, None, "{link:?} {log:?}");
            assert!(was_tested(&report), "{link:?} {log:?}");
        }
    }
}

#[test]
fn one_snapshot_is_enough_although_the_leader_compacts_meanwhile() {
    let report = run_once(RETURN, &COMPACTS);
    assert_eq!(report.situations.count(Situation::SnapshotInstalled), 1);
}

#[test]
fn a_follower_that_has_lost_its_disk_catches_up_too() {
    let text = RETURN.replace("kind = 'crash'", "kind = 'wipe'\nidentity = 'old'");
    let report = run_once(&text, &[&COMPACTS[..], &["fault.1.loss=4%"]].concat());
    assert_eq!(report.failure, None);
    assert!(was_tested(&report));
}

#[test]
fn writes_go_on_when_the_follower_behind_the_narrow_link_is_needed() {
    let text = format!("{RETURN}[[fault]]\nkind = 'crash'\ntarget = 'n1'\nat = '9s'\nfor = '4s'");
    let outage_ms = |settings: &[&str]| run_once(&text, settings).outage.unwrap().lasted.0 / 1_000_000;
    assert!(outage_ms(&[]) < 500);
    assert!(outage_ms(&[OFF, "expect.catch_up=off"]) > 3_000);
}

#[test]
fn nobody_is_blamed_for_a_link_that_cannot_carry_the_load() {
    for link in ["fault.1.bandwidth=12KiB", "fault.1.loss=40%", "fault.1.latency=2s"] {
        let report = run_once(RETURN, &[OFF, link]);
        assert_eq!(report.failure, None, "{link}");
        assert!(!was_tested(&report), "{link}");
    }
}

#[test]
fn the_built_in_scenario_fails_without_flow_control() {
    let text = raft_kv::find("catch-up-under-load").unwrap().text;
    let count_failures = |settings: &[&str]| {
        let scenario = read(text, settings);
        let reports = (0..8).map(|seed| run(&scenario, seed, RunOptions::default()));
        reports.filter(|report| report.failure.is_some()).count()
    };
    assert_eq!(count_failures(&[]), 0);
    assert!(count_failures(&[OFF]) >= 2);
    assert!(runs_by_default(&read(text, &[])));
    assert!(!runs_by_default(&read(text, &["time.chaos=3s"])));
}
