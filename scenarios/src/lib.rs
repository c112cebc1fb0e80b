//! Squall: deterministic simulation testing for any sans-IO system.
//!
//! A [system](system::System) runs as a set of processes in the `simulator`'s world. A [`mod@run`] injects faults drawn
//! from a [scenario](scenario/index.html), drives clients and operators, and has the `checker` verify the result. If
//! the run fails, its report has a [`Failure`](verdict::Failure). [`check!`] defines a property test. [`main`] provides
//! the complete command line, which [sweeps](mod@sweep) many seeds, saves a failing run as a
//! [capsule](capsule/index.html), [shrinks](shrink/index.html) and explains it, and [exports](mod@export) its trace.
//!
//! | to | start with |
//! |---|---|
//! | write a system | [`prelude`], [`system`], and [`kit`] if it keeps a replicated log |
//! | send it commands of your own | [`workload`] |
//! | tell the checks what a node does | [`decided`], [`logbook`], [`situations`] |
//! | test it in CI | [`check!`] and [`mod@check`] |
//! | give it a command line | [`main`] |
//! | make one run, and read its result | [`mod@run`], [`verdict`] |
//!
//! The other modules are for tools that drive Squall themselves. All that is shown here is stable. Use no hidden item
//! in new code: it is public for Squall's own crates, or because an earlier release offered it.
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

// Three links above name pages, because rustdoc finds no path to those modules of other crates.

pub mod check;

pub use checker;
#[cfg(feature = "cli")]
pub use clap;
pub use simulator;
#[doc(inline)]
pub use squall_base::TOOL;
#[doc(hidden)]
pub use squall_base::program::built_from;
#[cfg(feature = "cli")]
#[doc(inline)]
pub use squall_commands::command;
#[cfg(feature = "cli")]
#[doc(hidden)]
pub use squall_commands::wording;
#[doc(inline)]
pub use {
    squall_base::{atomic_file, plain},
    squall_engine::{
        Registered, budget, capsule, decided, expectation, features, kit, knobs, logbook, logs, nemesis, operation,
        pairs, panics, parameters, planted_bugs, prelude, records, recovery, register, run, run_plan, scenario, setup,
        shrink, situations, swarm, system, tally, timers, verdict, workload, workloads,
    },
    squall_search::{bugs, campaign, explore, sweep},
    squall_story::{explain, export, timeline, view},
};

/// Real time on the host.
pub mod clock {
    pub use squall_base::clock::*;
    pub use squall_search::host::{now, until};
}

/// The program's name and its host's.
pub mod program {
    pub use squall_base::program::name;
    pub use squall_search::host::name as host;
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
    // The iterator may register each system only as it yields it, so it must run to its end.
    let systems: Vec<Registered> = systems.into_iter().collect();
    assert!(!systems.is_empty(), "a program has at least one system");
    for sandbox in run::list_sandboxes() {
        sandbox.take_process();
    }
    command::register(commands.into_iter().collect());
    squall_commands::main()
}
