//! Squall: deterministic simulation testing for any sans-IO system.
//!
//! A [system](system::System) runs as a set of processes in the `simulator`'s world. A [`mod@run`] injects faults drawn
//! from a scenario ([`scenario`], [`setup`], [`nemesis`]), drives clients and operators ([`workloads`]), and has the
//! `checker` verify the result. A [`sweep`] executes many runs. A failing run is saved as a [`capsule`], which you can
//! [`mod@shrink`], [`mod@explain`] and [`view`]. [`bugs`] measures how long it takes to find a planted bug. [`main`]
//! provides the complete command line, and [`check!`] defines a property test.
//!
//! Here is a complete custom system. Each node answers from its local state, so the cluster is not a linearizable
//! register, and Squall detects that.
//!
//! ```
//! use serde::Serialize;
//! use squall::prelude::*;
//! use squall::run::{RunOptions, run};
//! use std::collections::BTreeMap;
//!
//! /// The sequence number, the key, and the value to write (`None` for a read).
//! #[derive(Clone, Debug, Serialize)]
//! struct Request(u64, Key, Option<Value>);
//!
//! #[derive(Clone, Debug, Serialize)]
//! struct Response(u64, Option<Value>);
//!
//! impl Payload for Request {}
//! impl Payload for Response {}
//!
//! struct Replica(BTreeMap<Key, Value>);
//!
//! impl Process for Replica {
//!     type Config = ();
//!     type Message = Never;
//!     type Request = Request;
//!     type Response = Response;
//!
//!     fn boot(_: &(), _: &DiskImage<'_>, _: &mut Context<'_, Self>) -> Self {
//!         Self(BTreeMap::new())
//!     }
//!
//!     fn on_message(&mut self, _: NodeId, message: Never, _: &mut Context<'_, Self>) {
//!         match message {}
//!     }
//!
//!     fn on_request(&mut self, client: ClientId, Request(number, key, write): Request, ctx: &mut Context<'_, Self>) {
//!         let read = write.is_none().then(|| self.0.get(&key).cloned().unwrap_or_default());
//!         self.0.extend(write.map(|value| (key, value)));
//!         ctx.respond(client, Response(number, read));
//!     }
//! }
//!
//! struct NoRegister;
//!
//! impl System for NoRegister {
//!     type Process = Replica;
//!
//!     fn name(&self) -> &'static str {
//!         "no-register"
//!     }
//!
//!     fn models(&self) -> &'static [Model] {
//!         &[Model::Register]
//!     }
//!
//!     fn boot(&self, _: &Cluster<'_>, _: NodeId) {}
//!
//!     fn request(&self, operation: Operation, attempt: Attempt) -> Option<Request> {
//!         match operation {
//!             Operation::Read { key } => Some(Request(attempt.sequence, key, None)),
//!             Operation::Write { key, value } => Some(Request(attempt.sequence, key, Some(value))),
//!             _ => None,
//!         }
//!     }
//!
//!     fn answer(&self, Response(number, read): Response) -> Answer {
//!         Answer::new(number, read.map_or(Reply::Done, |value| Reply::Value { value }))
//!     }
//! }
//!
//! let system = squall::register(NoRegister);
//! let partitions = system.scenario("partitions")?;
//! let partitions = squall::scenario::parse(partitions.name, partitions.text, &[], &system.known)?;
//! let report = run(&partitions, 7, RunOptions::default());
//! assert_eq!(report.failure.expect("clients see that nodes disagree").signature, "linearizable/register");
//! let again = run(&partitions, 7, RunOptions::default());
//! assert_eq!(report.digest, again.digest, "the same seed gives the same run");
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

#![cfg_attr(
    not(feature = "cli"),
    allow(dead_code, unused_imports, reason = "only the command line uses some helpers")
)]

pub mod atomic_file;
pub mod budget;
pub mod bugs;
pub mod campaign;
pub mod capsule;
pub mod check;
#[cfg(feature = "cli")]
mod cli;
pub mod clock;
pub mod decided;
pub mod expectation;
pub mod explain;
pub mod explore;
pub mod export;
pub mod knobs;
pub mod logbook;
pub mod nemesis;
pub mod operation;
pub mod pairs;
pub mod panics;
pub mod parameters;
pub mod plain;
pub mod prelude;
pub mod program;
pub mod records;
pub mod recovery;
pub mod run;
pub mod run_plan;
pub mod scenario;
pub mod setup;
pub mod shrink;
pub mod situations;
pub mod swarm;
pub mod sweep;
pub mod system;
pub mod tally;
pub mod timeline;
pub mod timers;
pub mod verdict;
pub mod view;
pub mod workloads;

#[cfg(test)]
extern crate self as squall;

/// The engine's unit tests need a system to run. They include `systems/raft-kv` by path, because a crate's unit tests
/// cannot use a crate that depends on it.
#[cfg(test)]
#[allow(dead_code, unused_imports, reason = "the tests use a part of it")]
#[path = "../../systems/raft-kv/src/lib.rs"]
mod raft_kv;

pub use checker;
#[cfg(feature = "cli")]
pub use clap;
#[cfg(feature = "cli")]
pub use cli::command;
pub use simulator;

/// The tool's name and version, as written to traces.
pub const TOOL: &str = concat!("squall ", env!("CARGO_PKG_VERSION"));

pub use run::register;

/// A handle to a registered system, for passing to [`main`].
#[derive(Clone, Copy, Debug)]
pub struct Registered(&'static system::Info);

impl<S: system::System> From<S> for Registered {
    fn from(system: S) -> Self {
        Self(register(system))
    }
}

impl Registered {
    /// Returns the system's metadata.
    pub fn info(self) -> &'static system::Info {
        self.0
    }
}

/// Runs the complete command line for these systems. The first one is the default. Call this from your program's
/// `main`, after implementing [`system::System`].
///
/// # Panics
/// Panics if `systems` is empty.
#[cfg(feature = "cli")]
pub fn main(systems: impl IntoIterator<Item = Registered>) -> std::process::ExitCode {
    main_with(systems, [])
}

/// Like [`main`], with additional custom subcommands.
///
/// # Panics
/// Panics if `systems` is empty.
#[cfg(feature = "cli")]
pub fn main_with(
    systems: impl IntoIterator<Item = Registered>,
    commands: impl IntoIterator<Item = command::CustomCommand>,
) -> std::process::ExitCode {
    let first = systems.into_iter().fold(None, |first, system| first.or(Some(system)));
    assert!(first.is_some(), "a program has at least one system");
    command::register(commands.into_iter().collect());
    cli::main()
}
