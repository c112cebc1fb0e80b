//! Checks that a system's swarm combines the faults that the system claims to survive.
//!
//! A system claims a kind of fault if a default sweep has it in any scenario. This looks at what seeds draw, and not at
//! whether the faults fire or overlap in time.

use squall_engine::scenario::{Scenario, parse};
use squall_engine::swarm::resolve;
use squall_engine::system::Info;
use squall_run::run::runs_by_default;
use std::collections::BTreeSet;

const SEEDS: u64 = 2_000;

fn list_kinds(scenario: &Scenario) -> BTreeSet<&'static str> {
    let mut kinds = BTreeSet::new();
    for fault in &scenario.faults {
        kinds.insert(match fault.kind.name() {
            "partition" | "isolate" | "one-way" | "cut-links" | "cut-clients" => "partitions",
            "crash" | "rolling-restart" | "crash-loop" | "power-loss" => "restarts",
            "clock-step" | "clock-drift" | "clock-freeze" => "clock faults",
            name @ ("pause" | "crash-at-disk" | "disk-stall") => name,
            _ => continue,
        });
    }
    // A swarm disturbs the packets between nodes, and a single server has none.
    let has_peers = scenario.cluster.nodes.largest() > 1;
    for (kind, is_on) in [
        ("lost messages", has_peers && scenario.network.loss_ppm > 0),
        ("duplicated messages", has_peers && scenario.network.duplicate_ppm > 0),
        ("reordered messages", has_peers && scenario.network.reorder_ppm > 0),
        ("failed syncs", scenario.disk.error_ppm > 0),
        ("reordered writes", scenario.disk.reorder_ppm > 0),
        ("kills", !scenario.disk.model.kill.is_zero()),
        ("unsynced names", scenario.disk.model.directory_sync),
    ] {
        if is_on {
            kinds.insert(kind);
        }
    }
    kinds
}

/// Asserts that for any two claimed kinds of fault, some seed of `swarm` has both. Returns the kinds.
#[track_caller]
pub fn assert_claimed_faults_meet(info: &Info, set: &[(&str, &str)]) -> BTreeSet<&'static str> {
    let set: Vec<_> = set
        .iter()
        .map(|(key, value)| (key.to_string(), value.to_string()))
        .collect();
    let mut claimed = BTreeSet::new();
    for builtin in &info.scenarios[..] {
        let scenario = parse(builtin.name, builtin.text, &set, &info.known).unwrap();
        if runs_by_default(&scenario) {
            claimed.extend(list_kinds(&scenario));
        }
    }
    let mut unmet = Vec::new();
    for one in &claimed {
        unmet.extend(claimed.range(*one..).map(|other| (*one, *other)));
    }
    let swarm = parse("swarm", info.scenario("swarm").unwrap().text, &set, &info.known).unwrap();
    for seed in 0..SEEDS {
        let kinds = list_kinds(&resolve(&swarm, seed).unwrap());
        unmet.retain(|(one, other)| !(kinds.contains(one) && kinds.contains(other)));
        if unmet.is_empty() {
            return claimed;
        }
    }
    panic!(
        "in {SEEDS} seeds of the swarm of {}, these never meet: {unmet:?}",
        info.name
    );
}
