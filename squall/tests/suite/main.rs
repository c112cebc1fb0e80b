//! Integration tests of the scenarios, the service and the repository's rules. They share one binary, because each
//! additional binary would link everything again.

mod aimed;
mod architecture;
mod assumptions;
mod builds;
mod catalogue;
mod catch_up;
mod cues;
mod disks;
mod documented_names;
mod fault_keys;
mod fault_kinds;
mod faults;
mod groups;
mod known_verdicts;
mod layers;
mod leases;
mod lives;
mod modules;
mod named;
mod page_cache;
mod progress;
mod regressions;
mod scripted;
mod shapes;
mod single_store;
mod strictness;
mod swarm_classes;
mod triggers;
mod verdicts;
#[cfg(feature = "bugs")]
mod wording;
mod workloads;

use squall::run::{RunOptions, RunReport, run};
use squall::scenario::{Scenario, ScenarioError, parse};
use squall_test_support::{claims, environment};

/// Returns settings in the form that [`parse`] takes.
fn to_overrides(settings: &[(&str, &str)]) -> Vec<(String, String)> {
    let owned = settings.iter().map(|&(key, value)| (key.into(), value.into()));
    owned.collect()
}

/// Parses a scenario of raft-kv, with some settings changed.
fn parse_text(name: &str, text: &str, settings: &[(&str, &str)]) -> Result<Scenario, ScenarioError> {
    parse(name, text, &to_overrides(settings), &raft_kv::known())
}

/// Like [`parse_text`], for a scenario that is valid.
fn load_text(name: &str, text: &str, settings: &[(&str, &str)]) -> Scenario {
    parse_text(name, text, settings).unwrap_or_else(|error| panic!("{error}"))
}

/// Loads a built-in scenario of raft-kv, with some settings changed.
fn load_builtin(name: &str, settings: &[(&str, &str)]) -> Scenario {
    let builtin = raft_kv::find(name).unwrap_or_else(|error| panic!("{error}"));
    load_text(name, builtin.text, settings)
}

/// Writes a scenario as text, and parses that.
fn read_again(scenario: &Scenario) -> Scenario {
    parse("again", &scenario.to_toml(), &[], &scenario.known).unwrap_or_else(|error| panic!("{error}"))
}

/// Returns the options of a run that keeps its trace.
fn with_trace() -> RunOptions {
    RunOptions {
        trace: true,
        ..RunOptions::default()
    }
}

/// Runs a seed, and keeps its trace.
fn traced(scenario: &Scenario, seed: u64) -> RunReport {
    run(scenario, seed, with_trace())
}
