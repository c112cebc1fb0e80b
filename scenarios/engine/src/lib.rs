//! Deterministic simulation testing of any sans-IO system, from `cargo test`.
//!
//! This is Squall without sweeps, stories and the command line. Its paths are those of the package `squall`, so a crate
//! that only implements a [system](system::System) and runs [`check!`] can depend on it under that name, and builds
//! far less:
//!
//! ```toml
//! [dependencies]
//! squall = { package = "squall-engine", path = "../squall/scenarios/engine" }
//! ```
//!
//! Start with [`prelude`] and [`mod@check`]. The documentation of `squall` has a complete system.

#![warn(unreachable_pub)]

// A map for contributors. A run itself is in `squall-run`. This crate has what works around runs:
//
// - `expectation` applies `[expect]` to a verdict, and has a sweep's coverage goals and the tags that select scenarios.
// - `tally` totals many runs. `pairs` counts the runs that had each feature with each other feature, fault class and
//   situation.
// - A `capsule` is a run as a seedless file, and `shrink` makes it small.
// - `judge` decides what runs amount to, and `account` what they have left out.
// - `retry` asks whether a failure that was found once is still there.
// - `divergence` finds where two runs of one seed part.
// - `machine` is what a node of a host learns about its machine: the date, its name and the like.
// - `real_files` has the files of the real machine that a run read, for its capsule.
// - `workload` makes the user's own commands a workload and a model.
// - `check` is a scenario as a property test of another crate. The facade adds the story to it.

mod account;
mod capsule;
pub mod check;
mod divergence;
mod expectation;
mod interface;
mod judge;
mod machine;
mod pairs;
mod real_files;
mod retry;
mod shrink;
mod tally;
pub mod workload;

pub use checker;
#[doc(inline)]
pub use interface::{
    decided, kit, logbook, operation, prelude, records, run, scenario, situations, swarm, system, timers, verdict,
};
pub use simulator;
#[doc(inline)]
pub use {
    simulator::logs,
    squall_run::planted_bugs,
    squall_run::run::{Registered, register},
};

/// For Squall's own crates. No stable interface.
#[doc(hidden)]
pub mod internal {
    simulator::share! { account capsule divergence expectation judge machine pairs real_files retry shrink tally }
}
