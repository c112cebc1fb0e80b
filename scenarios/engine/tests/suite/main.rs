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

use squall_engine::internal::capsule::Capsule;
use squall_engine::internal::shrink::{Options, ShrinkError, Shrunk};
use squall_engine::run::RunOptions;
use squall_engine::scenario::{Scenario, parse};
use std::sync::atomic::AtomicBool;

/// Loads a scenario of raft-kv from its text, with some settings changed.
fn load(name: &str, text: &str, settings: &[(&str, &str)]) -> Scenario {
    let settings = Vec::from_iter(settings.iter().map(|&(key, value)| (key.into(), value.into())));
    parse(name, text, &settings, &raft_kv::known()).unwrap_or_else(|error| panic!("{error}"))
}

/// Loads a built-in scenario of raft-kv, with some settings changed.
fn load_builtin(name: &str, settings: &[(&str, &str)]) -> Scenario {
    load(name, raft_kv::find(name).unwrap().text, settings)
}

/// Loads a scenario of raft-kv from what follows its schema and its name.
fn load_body(name: &str, body: &str) -> Scenario {
    let text = format!("schema = 'squall-scenario/1'\nname = '{name}'\n{body}");
    load(name, &text, &[])
}

fn with_bug(id: &str) -> RunOptions {
    RunOptions {
        bug: Some(raft_kv::bug(id).unwrap()),
        ..RunOptions::default()
    }
}

/// Shrinks a capsule on `jobs` threads, without a time limit.
fn shrink_within(capsule: &Capsule, jobs: usize, attempts: u64) -> Result<Shrunk, ShrinkError> {
    let options = Options {
        jobs,
        time: None,
        attempts,
    };
    squall_engine::internal::shrink::shrink(capsule, &options, &AtomicBool::new(false), &mut ())
}
