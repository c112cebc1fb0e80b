//! Tests that the runtime meets openraft's contract, that runs are deterministic, and that planted bugs are found.

use openraft_kv::{Runtime, register};
use squall::run::{RunOptions, run};
use squall::scenario::{Scenario, parse};
use squall::simulator::internal::trace::events::{Commit, RoleChanged};
use squall::simulator::trace::events::TypedEvent;

/// The `operator` scenario, shortened because this crate is built without optimisation.
fn scenario() -> Scenario {
    checks::scenario(register().info(), "operator", &[("time.chaos", "5s")])
}

#[test]
fn the_runtime_passes_the_librarys_own_suite() {
    openraft::testing::runtime::Suite::<Runtime>::test_all();
}

#[test]
fn one_seed_is_one_run() {
    checks::assert_repeats(&scenario(), 0..1);
}

/// The README has the sweeps that find the other three.
#[test]
fn the_mistakes_that_show_at_once_are_found() {
    let slow = ["truncation-not-written", "read-on-leaders-word", "read-before-applied"];
    checks::assert_bugs_are_found(register().info(), &[scenario()], 0..5, &slow);
}

/// The library saves such a commit only as a follower, which once broke `committed-durable/ahead-of-leaders`.
#[test]
fn a_leader_may_commit_in_the_event_in_which_it_steps_down() {
    let text = include_str!("../../campaign/openraft-brief.toml");
    let scenario = parse("openraft-brief", text, &[], &register().info().known).unwrap();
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
    checks::assert_capsules_fail(env!("CARGO_BIN_EXE_openraft-kv"), "openraft", 1..=3);
}
