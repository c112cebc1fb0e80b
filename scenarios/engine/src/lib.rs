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

pub mod capsule;
pub mod check;
pub mod expectation;
pub mod pairs;
pub mod shrink;
pub mod system;
pub mod tally;
pub mod workload;

pub use checker;
pub use simulator;
#[doc(inline)]
pub use {
    simulator::logs,
    squall_base::{TOOL, atomic_file, clock, plain, program},
    squall_run::run::{Registered, register},
    squall_run::{
        decided, kit, logbook, nemesis, operation, panics, planted_bugs, prelude, records, recovery, run, run_plan,
        setup, situations, timers, verdict, workloads,
    },
    squall_scenario::{budget, features, knobs, parameters, scenario, swarm},
};

// The rest serves only Squall's own crates and macros, and is no stable interface.
#[doc(hidden)]
pub mod account;
#[doc(hidden)]
pub mod divergence;
#[doc(hidden)]
pub mod judge;
#[doc(hidden)]
pub mod machine;
#[doc(hidden)]
pub mod real_files;
#[doc(hidden)]
pub mod retry;

#[doc(hidden)]
pub use squall_run::{__kit_defaults, __kit_settings, optimisation, watchdog};
