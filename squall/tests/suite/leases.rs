//! Lease reads are safe only within the declared bound on clock drift. Beyond it the checkers find a stale read, which
//! shows that passing within it is meaningful.

use crate::load_text;
use squall::run::{RunOptions, run};

const FIXTURE: &str = include_str!("fixtures/lease-beyond-bound.toml");

/// Returns the signatures of the first two failures among the first `seeds` seeds.
fn failures(lease: &str, properties: &str, seeds: u64) -> Vec<String> {
    let settings = [("cluster.lease", lease), ("expect.properties", properties)];
    let scenario = load_text("lease-beyond-bound", FIXTURE, &settings);
    let failure = |seed| run(&scenario, seed, RunOptions::default()).failure;
    (0..seeds)
        .filter_map(failure)
        .take(2)
        .map(|failure| failure.signature)
        .collect()
}

#[test]
fn beyond_the_declared_drift_clients_see_stale_reads() {
    let found = failures("1%", r#"["linearizable"]"#, 60);
    assert!(
        !found.is_empty(),
        "clocks drift apart by up to 20%, and leases are cut for 1%"
    );
    assert!(
        found.iter().all(|signature| signature == "linearizable/kv"),
        "{found:?}"
    );
}

#[test]
fn beyond_the_declared_drift_leases_overlap_with_later_leaders() {
    let found = failures("1%", r#"["lease-disjointness"]"#, 60);
    assert!(!found.is_empty());
    assert!(
        found
            .iter()
            .all(|signature| signature.starts_with("lease-disjointness/")),
        "{found:?}"
    );
}

#[test]
fn within_the_declared_drift_nothing_is_found() {
    let all = format!("{:?}", raft_kv::known().properties);
    assert_eq!(failures("30%", &all, 30), Vec::<String>::new());
}
