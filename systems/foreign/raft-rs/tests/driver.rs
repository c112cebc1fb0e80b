//! Tests that the service is correct and deterministic, and that each planted driver bug is found.

use raft_rs::register;
use squall::run::{RunOptions, run};
use squall::scenario::{Scenario, parse};
use squall::simulator::internal::trace::events::{Append, Commit, Install, Recovered, Truncate};
use squall::simulator::trace::events::TypedEvent;
use squall::situations::Situation;
use std::collections::BTreeMap;

const BINARY: &str = env!("CARGO_BIN_EXE_raft-rs");

fn scenario(name: &str) -> Scenario {
    checks::scenario(register().info(), name, &[])
}

/// The library's OS-seeded generator must not affect the run.
#[test]
fn one_seed_is_one_run() {
    for name in ["storm", "members", "one-voter"] {
        checks::assert_repeats(&scenario(name), 0..3);
    }
}

#[test]
fn every_mistake_of_the_driver_is_found() {
    let names = ["members", "crashes", "bad-network", "snapshots", "storm", "power-loss"];
    let mut scenarios = Vec::from(names.map(scenario));
    scenarios.push(checks::scenario(register().info(), "crashes", &[("disk.error", "1%")]));
    checks::assert_bugs_are_found(register().info(), &scenarios, 0..40, &[]);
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
        let scenario = parse(
            "slow-snapshot",
            include_str!("slow-snapshot.toml"),
            &set,
            &register().info().known,
        )
        .unwrap();
        (0..30).any(|seed| {
            squall::run::guarded(&scenario, seed, RunOptions::default())
                .failure
                .is_some()
        })
    };
    assert_eq!((failed("false"), failed("true")), (true, false));
}

/// The workaround for raft-rs-1 must hold back an operator's campaign as well as a timeout.
#[test]
fn a_sole_voter_that_is_told_to_campaign_wins_no_term_twice() {
    let text = include_str!("lone-campaigns.toml");
    checks::assert_repeats(
        &parse("lone-campaigns", text, &[], &register().info().known).unwrap(),
        0..5,
    );
}

#[test]
fn the_capsules_fail_as_recorded() {
    checks::assert_capsules_fail(BINARY, "raft-rs", 1..=9);
}

#[test]
fn a_workaround_mends_its_capsule() {
    for (defect, setting) in [
        (6, "heeds_old_refusals"),
        (7, "demoted_leader_quits"),
        (8, "waits_for_entries"),
    ] {
        let (off, on) = (format!("{setting} = false"), format!("{setting} = true"));
        checks::assert_mended(BINARY, &format!("raft-rs-{defect}"), &off, &on);
    }
}
