//! Tests that the service is correct and deterministic, and that each planted driver bug is found.

use raft_rs::{Mutant, info};
use squall::run::{RunOptions, run};
use squall::scenario::{Scenario, parse};
use squall::simulator::trace::events::{Append, Commit, Install, Recovered, Truncate, TypedEvent};
use squall::situations::Situation;
use std::collections::BTreeMap;
use std::process::Command;

fn scenario(name: &str) -> Scenario {
    let system = info();
    let builtin = system.scenario(name).unwrap();
    parse(builtin.name, builtin.text, &[], &system.known).unwrap()
}

/// The library's OS-seeded generator must not affect the run.
#[test]
fn one_seed_is_one_run() {
    for name in ["storm", "members", "one-voter"] {
        let scenario = scenario(name);
        for seed in 0..3 {
            let (one, other) = (
                run(&scenario, seed, RunOptions::default()),
                run(&scenario, seed, RunOptions::default()),
            );
            assert_eq!(one.digest, other.digest, "{name} {seed}");
            assert!(one.failure.is_none(), "{name} {seed}: {:?}", one.failure);
        }
    }
}

/// The system's README lists how quickly each bug is found, and in which scenario.
#[test]
fn every_mistake_of_the_driver_is_found() {
    let system = info();
    let scenarios = ["members", "crashes", "bad-network", "snapshots", "storm", "power-loss"].map(scenario);
    for planted in Mutant::PLANTED {
        let options = RunOptions {
            bug: Some(system.bug(planted.id).unwrap()),
            ..RunOptions::default()
        };
        let found = (0..40).any(|seed| {
            scenarios
                .iter()
                .any(|scenario| run(scenario, seed, options).failure.is_some())
        });
        assert!(found, "{} is not found", planted.id);
    }
}

/// The logbook reports the same to the trace and to the checkers. In the trace, no log ends before its commit index,
/// and the final commit index matches the one that the properties saw.
#[test]
fn what_the_trace_tells_of_logs_agrees_with_what_was_checked() {
    let options = RunOptions {
        trace: true,
        ..RunOptions::default()
    };
    let report = run(&scenario("crashes"), 3, options);
    let (mut ends, mut committed) = (BTreeMap::new(), 0);
    for event in &report.trace {
        if let Some(Recovered { log, .. }) = Recovered::read(event) {
            ends.insert(event.node, log.last());
        } else if let Some(Install { log, .. }) = Install::read(event) {
            ends.insert(event.node, log.last());
        } else if let Some(Append { last, was, .. }) = Append::read(event) {
            assert_eq!(ends.insert(event.node, last), Some(was), "{event:?}");
        } else if let Some(Truncate { last, was }) = Truncate::read(event) {
            assert_eq!(ends.insert(event.node, last), Some(was), "{event:?}");
        } else if let Some(Commit { index, .. }) = Commit::read(event) {
            assert!(index <= ends[&event.node], "{event:?}");
            committed = committed.max(index);
        }
    }
    assert!(
        committed > 100 && committed == report.committed,
        "{committed}, {}",
        report.committed
    );
    assert!(report.situations.count(Situation::LeaderElected) > 1);
}

#[test]
fn the_driver_holds_elections_back_while_a_snapshot_is_written() {
    let failed = |waits: &str| {
        let set = [("system.waits_for_snapshot".to_owned(), waits.to_owned())];
        let scenario = parse("slow-snapshot", include_str!("slow-snapshot.toml"), &set, &info().known).unwrap();
        (0..30).any(|seed| {
            squall::run::guarded(&scenario, seed, RunOptions::default())
                .failure
                .is_some()
        })
    };
    assert_eq!((failed("false"), failed("true")), (true, false));
}

fn replay(capsule: &str, expected: &str) {
    let mut replay = Command::new(env!("CARGO_BIN_EXE_raft-rs"));
    let output = replay.args(["replay", capsule, "--expect", expected]).output().unwrap();
    assert!(output.status.success(), "{capsule}: {output:?}");
}

#[test]
fn the_capsules_fail_as_recorded() {
    (1..=8).for_each(|defect| replay(&format!("../capsules/raft-rs-{defect}.capsule.json"), "fail"));
}

#[test]
fn a_workaround_mends_its_capsule() {
    for (defect, setting) in [
        (6, "heeds_old_refusals"),
        (7, "demoted_leader_quits"),
        (8, "waits_for_entries"),
    ] {
        let text = std::fs::read_to_string(format!("../capsules/raft-rs-{defect}.capsule.json")).unwrap();
        let text = text.replace(&format!("{setting} = false"), &format!("{setting} = true"));
        let mended = format!("{}/{setting}.capsule.json", env!("CARGO_TARGET_TMPDIR"));
        std::fs::write(&mended, text).unwrap();
        replay(&mended, "pass");
    }
}
