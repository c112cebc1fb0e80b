//! Tests that the runtime meets openraft's contract, that runs are deterministic, and that planted bugs are found.

use openraft_kv::{Mutant, Runtime, info};
use squall::run::{RunOptions, run};
use squall::scenario::{Scenario, parse};
use squall::simulator::trace::events::{Commit, RoleChanged, TypedEvent};
use std::process::Command;

/// The `operator` scenario, shortened because this crate is built without optimisation.
fn scenario() -> Scenario {
    let builtin = info().scenario("operator").unwrap();
    let text = builtin.text.replace("chaos = \"10s\"", "chaos = \"5s\"");
    parse(builtin.name, &text, &[], &info().known).unwrap()
}

#[test]
fn the_runtime_passes_the_librarys_own_suite() {
    openraft::testing::runtime::Suite::<Runtime>::test_all();
}

#[test]
fn one_seed_is_one_run() {
    let [one, other] = [(); 2].map(|()| run(&scenario(), 0, RunOptions::default()));
    assert_eq!(one.digest, other.digest);
    assert!(one.failure.is_none(), "{:?}", one.failure);
}

/// The README has the sweeps that find the other three.
#[test]
fn the_mistakes_that_show_at_once_are_found() {
    let slow = ["truncation-not-written", "read-on-leaders-word", "read-before-applied"];
    for planted in Mutant::PLANTED.iter().filter(|planted| !slow.contains(&planted.id)) {
        let options = RunOptions {
            bug: Some(info().bug(planted.id).unwrap()),
            ..RunOptions::default()
        };
        let found = (0..5).any(|seed| run(&scenario(), seed, options).failure.is_some());
        assert!(found, "{} is not found", planted.id);
    }
}

/// The library saves such a commit only as a follower, which once broke `committed-durable/ahead-of-leaders`.
#[test]
fn a_leader_may_commit_in_the_event_in_which_it_steps_down() {
    let text = include_str!("../../campaign/openraft-brief.toml");
    let scenario = parse("openraft-brief", text, &[], &info().known).unwrap();
    let options = RunOptions {
        trace: true,
        ..RunOptions::default()
    };
    let report = run(&scenario, 0x6832, options);
    assert!(report.failure.is_none(), "{:?}", report.failure);
    let mut pairs = report.trace.windows(2);
    let happens = pairs.any(|pair| Commit::read(&pair[0]).is_some() && RoleChanged::read(&pair[1]).is_some());
    assert!(happens, "this seed no longer shows it");
}

#[test]
fn the_capsules_fail_as_recorded() {
    for defect in 1..=3 {
        let capsule = format!("../capsules/openraft-{defect}.capsule.json");
        let mut replay = Command::new(env!("CARGO_BIN_EXE_openraft-kv"));
        let output = replay.args(["replay", &capsule, "--expect", "fail"]).output().unwrap();
        assert!(output.status.success(), "{capsule}: {output:?}");
    }
}
