//! Tests that the service is correct and deterministic, and that each planted driver bug is found.

use noraft_kv::{Mutant, info};
use squall::run::{RunOptions, run};
use squall::scenario::{Scenario, parse};
use std::process::Command;

fn scenario(name: &str) -> Scenario {
    let system = info();
    let builtin = system.scenario(name).unwrap();
    parse(builtin.name, builtin.text, &[], &system.known).unwrap()
}

#[test]
fn one_seed_is_one_run() {
    let scenario = scenario("members");
    let (one, other) = (
        run(&scenario, 6, RunOptions::default()),
        run(&scenario, 6, RunOptions::default()),
    );
    assert_eq!(one.digest, other.digest);
    assert!(one.failure.is_none(), "{:?}", one.failure);
}

/// The system's README lists how quickly a sweep finds each bug.
#[test]
fn every_mistake_of_the_driver_is_found() {
    let system = info();
    let scenarios = ["calm", "bad-network", "halves", "crashes", "partitions"].map(scenario);
    for planted in Mutant::PLANTED {
        let options = RunOptions {
            bug: Some(system.bug(planted.id).unwrap()),
            ..RunOptions::default()
        };
        let found = (0..20).any(|seed| {
            scenarios
                .iter()
                .any(|scenario| run(scenario, seed, options).failure.is_some())
        });
        assert!(found, "{} is not found", planted.id);
    }
}

#[test]
fn the_capsules_fail_as_recorded() {
    for defect in 1..=4 {
        let capsule = format!("../capsules/noraft-{defect}.capsule.json");
        let mut replay = Command::new(env!("CARGO_BIN_EXE_noraft-kv"));
        let output = replay.args(["replay", &capsule, "--expect", "fail"]).output().unwrap();
        assert!(output.status.success(), "{capsule}: {output:?}");
    }
}
