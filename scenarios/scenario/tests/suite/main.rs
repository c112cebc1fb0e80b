//! Tests of scenarios as a system reads them. Unit tests cannot use a system: it depends on this crate.

mod descriptions;
mod files;
mod ineffective;
mod named;
mod rerated;
mod schema;
mod swarm;

use squall_scenario::scenario::{Scenario, ScenarioError, parse};

/// The first two lines of a file, so that the line under test is the third or a later one.
const HEAD: &str = "schema = \"squall-scenario/1\"\nname = \"mine\"\n";

/// Reads [`HEAD`] followed by `body` as a scenario of raft-kv.
fn read_body(body: &str) -> Result<Scenario, ScenarioError> {
    parse("mine.toml", &format!("{HEAD}{body}"), &[], &raft_kv::known())
}

fn to_overrides(pairs: &[(&str, &str)]) -> Vec<(String, String)> {
    pairs.iter().map(|&(key, value)| (key.into(), value.into())).collect()
}
