//! Squall: deterministic simulation testing for any sans-IO system.
//!
//! A [system](system::System) runs as a set of processes in the `simulator`'s world. A [`mod@run`] injects faults drawn
//! from a [`scenario`], drives clients and operators, and has the `checker` verify the result. If the run fails, its
//! report has a [`Failure`](verdict::Failure). [`check!`] defines a property test. [`main`] provides the complete
//! command line, which sweeps many seeds, and saves, shrinks and explains the runs that fail.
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

pub mod check;

#[cfg(feature = "cli")]
pub use clap;
#[doc(inline)]
pub use squall_engine::{
    Registered, checker, decided, kit, logbook, logs, operation, planted_bugs, prelude, records, register, run,
    scenario, simulator, situations, swarm, system, timers, verdict, workload,
};

/// A stored run, for the tests that `shrink --rust-test` writes.
pub mod capsule {
    pub use squall_engine::internal::capsule::{Capsule, CapsuleError};
}

/// Subcommands of your own, for [`main_with`].
#[cfg(feature = "cli")]
pub mod command {
    pub use squall_commands::command::{CommandContext, CommandOutcome, CustomCommand, Ending};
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
    squall_commands::main(commands.into_iter().collect())
}
