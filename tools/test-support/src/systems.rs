//! The checks that the suites of Paxos, primary-backup and the register share.

use crate::environment;
use squall_engine::run::{RunOptions, run};
use squall_engine::scenario::{self, Scenario};
use squall_engine::system::{Info, PlantedBug};
use squall_engine::verdict::Failure;
use squall_report::wording::{find_flaws, find_flaws_of_run};
use std::collections::BTreeSet;
use std::process::Command;

/// Returns a command for the binary of the package under test.
pub fn command() -> Command {
    let package = std::env::var_os("CARGO_PKG_NAME").expect("Cargo runs the test");
    let package = package.display();
    environment::command(std::env::var_os(format!("CARGO_BIN_EXE_{package}")).expect("the package has a binary"))
}

/// Runs that binary and returns its standard output.
pub fn printed(arguments: &[&str]) -> String {
    String::from_utf8(command().args(arguments).output().unwrap().stdout).unwrap()
}

/// Parses a scenario for `system`, or panics with the error.
pub fn parse(system: &Info, name: &str, text: &str, overrides: &[(String, String)]) -> Scenario {
    scenario::parse(name, text, overrides, &system.known).unwrap_or_else(|error| panic!("{error}"))
}

/// Runs each built-in scenario once. The system's models take turns.
pub fn assert_passes_every_scenario(system: &Info) {
    for (builtin, model) in system.scenarios.iter().zip(system.models.iter().cycle()) {
        let overrides = [("workload.model".to_owned(), model.name().to_owned())];
        let scenario = parse(system, builtin.name, builtin.text, &overrides);
        assert_eq!(scenario.name, builtin.name);
        let failure = run(&scenario, 1, RunOptions::default()).failure;
        assert_eq!(failure, None, "{} with {model:?}", builtin.name);
    }
}

/// Runs a cluster with the most nodes that a scenario may have.
pub fn assert_passes_on_the_largest_cluster(system: &Info) {
    let text = "schema = 'squall-scenario/1'
        name = 'large'
        cluster.nodes = 64
        time.chaos = '1s'
        workload = { clients = 2, keys = 1 }
        fault = [{ kind = 'partition', at = '500ms', for = '200ms' }]";
    let scenario = parse(system, "large", text, &[]);
    assert_eq!(run(&scenario, 1, RunOptions::default()).failure, None);
}

/// Looks for each planted bug in 300 seeds of `storm`, beginning at its `first_seed`, and returns the failures. Each
/// must be told in words, and its seed must pass without the bug.
pub fn find_mutants(
    system: &Info,
    storm: &Scenario,
    first_seed: fn(&str) -> u64,
) -> Vec<(&'static PlantedBug, Failure)> {
    let mut told = BTreeSet::new();
    let mut failures = Vec::new();
    for bug in system.bugs {
        let options = RunOptions {
            bug: Some(bug),
            ..RunOptions::default()
        };
        let first = first_seed(bug.id);
        let mut seeds = (first..300).chain(0..first);
        let found = seeds.find_map(|seed| Some((seed, run(storm, seed, options).failure?)));
        let (seed, failure) = found.unwrap_or_else(|| panic!("`{}` is not found in 300 seeds", bug.id));
        assert_eq!(run(storm, seed, RunOptions::default()).failure, None, "{}", bug.id);
        // A story costs more than the search, so only the first of each signature is read.
        let flaws = match told.insert(failure.signature.clone()) {
            true => find_flaws_of_run(storm, seed, Some(bug)),
            false => find_flaws(&format!("{} {}", failure.message, failure.details)),
        };
        assert!(flaws.is_empty(), "{}: {}", bug.id, flaws.join("\n"));
        failures.push((bug, failure));
    }
    failures
}
