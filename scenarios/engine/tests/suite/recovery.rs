//! Each milestone is missed for its own reason, and the failure says which.

use crate::{load_builtin, with_bug};
use squall_engine::run::{RunOptions, run};

/// Returns the signature and message of the first failure in a few runs with these settings.
fn failure(name: &str, settings: &[(&str, &str)]) -> Option<(String, String)> {
    let scenario = load_builtin(name, settings);
    let mut failures = (0..12).filter_map(|seed| run(&scenario, seed, RunOptions::default()).failure);
    failures.next().map(|failure| (failure.signature, failure.message))
}

const SHORT: (&str, &str) = ("time.chaos", "4s");

#[test]
fn within_the_usual_bounds_nothing_is_missed() {
    assert_eq!(failure("power-loss", &[SHORT]), None);
}

#[test]
fn a_milestone_that_is_not_come_to_is_missed_by_its_name() {
    let gusts = load_builtin("gusts", &[]);
    for (bug, seed, milestone, why) in [
        ("E16", 6, "elect", "no node leads"),
        ("E18", 16, "elect", "no node leads"),
        ("R2", 0, "converge", "has committed"),
        ("S13", 1, "converge", "entries"),
    ] {
        let failure = run(&gusts, seed, with_bug(bug)).failure.expect("nothing moves");
        let (signature, message) = (failure.signature, failure.message);
        assert!(
            signature.starts_with(&format!("recovers/{milestone}-")),
            "{bug}: {signature}"
        );
        assert!(
            message.contains(&format!("`{milestone}` missed")) && message.contains(why),
            "{bug}: {message}"
        );
    }
}

#[test]
fn a_deadline_moves_on_while_clients_are_served_one_after_another() {
    // 64 keys in sequence, each taking seconds: this exceeds every bound but always makes progress.
    let slow = [
        ("time.chaos", "1s"),
        ("network.client_latency", "400ms"),
        ("workload.timeout", "4s"),
        ("workload.keys", "64"),
        ("workload.clients", "1"),
        ("recovery.durable", "20"),
    ];
    assert_eq!(failure("calm", &slow), None);
}
