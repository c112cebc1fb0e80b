//! A run whose data would not fit into the memory ends as inconclusive, and names the keys to change.

use super::kept::shell;
use super::{Called, file};

/// Runs 16 busy clients with values of 64 KiB, in an address space of so many `kibibytes`.
fn run_large_values(name: &str, cluster: &str, operations: u32, kibibytes: u32) -> Called {
    let text = format!(
        "schema = 'squall-scenario/1'
        name = 'large-values'
        cluster = {{ {cluster} }}
        time.chaos = '3s'
        workload = {{ clients = 16, value_bytes = '64KiB', think = '0ms..5ms', operations = {operations} }}"
    );
    let scenario = file(name, "large-values.toml", text);
    let script = format!(r#"ulimit -v {kibibytes}; "$0" run "$1" --seed 1 --format json"#);
    shell(&script, &[&scenario])
}

#[test]
fn the_disks_of_many_nodes_stop_a_run_before_an_allocation_fails() {
    let run = run_large_values("memory-disks", "nodes = 25, codec = 'plain'", 2_000, 700_000);
    assert_eq!(run.code, Some(98), "{run:?}");
    assert!(run.out.contains("run/memory"), "{run:?}");
    assert!(run.out.contains("`cluster.nodes`"), "{run:?}");
}

#[test]
fn a_long_history_stops_a_run_only_where_the_memory_is_short() {
    // Snapshots keep the disk small, so it is the history that grows.
    let run_within =
        |kibibytes| run_large_values("memory-history", "nodes = 1, snapshot_threshold = 50", 50, kibibytes);
    let short = run_within(500_000);
    assert_eq!(short.code, Some(98), "{short:?}");
    assert!(short.out.contains("`workload.clients`"), "{short:?}");
    let enough = run_within(1_500_000);
    assert_eq!(enough.code, Some(0), "{enough:?}");
}
