//! A run whose data would not fit into the memory ends as inconclusive, and names the keys to change.

use super::kept::shell;
use super::{Called, file, folder};

/// Runs 16 busy clients with values of 64 KiB, in an address space of so many `kibibytes`.
fn run_large_values(name: &str, cluster: &str, operations: u32, kibibytes: u32) -> Called {
    let script = format!(r#"ulimit -v {kibibytes}; "$0" run "$1" --seed 1 --format json"#);
    shell(&script, &[&write_scenario(name, cluster, operations)])
}

fn write_scenario(name: &str, cluster: &str, operations: u32) -> String {
    let text = format!(
        "schema = 'squall-scenario/1'
        name = 'large-values'
        cluster = {{ {cluster} }}
        time.chaos = '3s'
        workload = {{ clients = 16, value_bytes = '64KiB', think = '0ms..5ms', operations = {operations} }}"
    );
    file(name, "large-values.toml", text)
}

#[test]
fn an_ordinary_run_needs_few_addresses() {
    let run = shell(r#"ulimit -v 262144; "$0" run storm --seed 1"#, &[]);
    assert_eq!(run.code, Some(0), "{run:?}");
    let isolated = shell(r#""$0" run storm --seed 1 --isolate --run-memory 256MiB"#, &[]);
    assert_eq!(isolated.code, Some(0), "{isolated:?}");
}

#[test]
fn the_disks_of_many_nodes_stop_a_run_before_an_allocation_fails() {
    let run = run_large_values("memory-disks", "nodes = 25, codec = 'plain'", 2_000, 700_000);
    run.assert_out(98, &["run/memory"]);
    assert!(run.out.contains("`cluster.nodes`"), "{run:?}");
}

#[test]
fn a_long_history_stops_a_run_only_where_the_memory_is_short() {
    // Snapshots keep the disk small, so it is the history that grows.
    let run_within =
        |kibibytes| run_large_values("memory-history", "nodes = 1, snapshot_threshold = 50", 50, kibibytes);
    let short = run_within(500_000);
    short.assert_out(98, &["`workload.clients`"]);
    let enough = run_within(1_500_000);
    assert_eq!(enough.code, Some(0), "{enough:?}");
}

#[test]
fn a_sweep_neither_traces_nor_shrinks_a_run_that_is_too_large() {
    let scenario = write_scenario("memory-sweep", "nodes = 25", 2_000);
    let out = folder("memory-sweep-out");
    let script = r#"ulimit -v 1000000; "$0" sweep "$1" --seeds 0..2 -j 2 --shrink first --out "$2""#;
    let sweep = shell(script, &[&scenario, out.to_str().unwrap()]);
    assert_eq!(sweep.code, Some(98), "{sweep:?}");
    let saved = std::fs::read_dir(out.join("failures/run--memory")).unwrap();
    let names: Vec<_> = saved.map(|entry| entry.unwrap().file_name()).collect();
    assert_eq!(names, ["summary.md"]);
}

#[test]
fn a_search_makes_no_capsule_of_a_run_that_is_too_large() {
    let scenario = write_scenario("memory-explore", "nodes = 25", 2_000);
    let out = folder("memory-explore-out");
    let script = r#"ulimit -v 1000000; "$0" explore "$1" --runs 2 -j 2 --out "$2""#;
    let search = shell(script, &[&scenario, out.to_str().unwrap()]);
    search.assert_out(98, &["run/memory"]);
    assert!(!out.join("failures/run--memory/capsule.json").exists(), "{search:?}");
}
