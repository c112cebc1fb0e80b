//! Tests of the engine that need a system to run. Unit tests cannot use one: a system depends on this crate.

mod capsule;
mod check;
mod expectation;
mod fork;
mod judge;
mod large;
mod limits;
mod nearby;
mod nemesis;
mod recovery;
mod retry;
mod screening;
mod shrink;
mod tags;
mod watching;

use squall_engine::scenario::{Scenario, parse};

/// Loads a built-in scenario of raft-kv, with some settings changed.
fn load_builtin(name: &str, settings: &[(&str, &str)]) -> Scenario {
    let settings: Vec<_> = settings
        .iter()
        .map(|&(key, value)| (key.into(), value.into()))
        .collect();
    let text = raft_kv::find(name).unwrap().text;
    parse(name, text, &settings, &raft_kv::known()).unwrap_or_else(|error| panic!("{error}"))
}
