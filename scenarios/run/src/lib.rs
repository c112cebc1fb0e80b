//! One simulated run, from the first boot to the verdict, and what a system under test implements for it.
//!
//! This crate is a part of `squall` and of `squall-engine`, which re-export its modules. Depend on one of those.
//!
//! Every run spends its time here, so development profiles optimise this crate. Code that works before, after or
//! between runs belongs in `squall-engine`, which they leave unoptimised to shorten a first build.

#![warn(unreachable_pub)]

// What a system implements or calls:
//
// - `system` is the trait, with its planted bugs and the hooks of hosts. `verdict` is how a run ends.
// - `operation` has the requests and replies of all workloads. `operation/objects` has the data types other than
//   strings, and `operation/store` a state machine for all of them, with sessions.
// - `records` is a file of checksummed records, and `timers` multiplexes a node's single timer. `logbook` reports log
//   activity once for both properties and trace, and `decided` checks agreement for logs that are not Raft's.
// - `encoding` turns values into bytes, for `records` and `kit`. `checksum` hashes them.
// - `out_of_line` keeps long clones out of the crates of systems.
// - `situations` is coverage beyond faults, with the landmarks that a search sees. `activity` counts
//   what else a run has exercised.
// - `kit` has the parts of a driver for a consensus library, and its usual mistakes as planted bugs.
mod activity;
mod checksum;
pub mod decided;
mod encoding;
pub mod kit;
pub mod logbook;
pub mod operation;
mod out_of_line;
pub mod prelude;
pub mod records;
pub mod situations;
pub mod system;
pub mod timers;
pub mod verdict;

// What makes a run:
//
// - `setup` builds the world, `nemesis` plans the faults, and `run_plan` holds faults and operations as data.
// - `workloads` has the clients and operators, `run` drives them, and `recovery` judges the second phase.
// - `panics` catches a panic, and `watchdog` a run that stays in one event for too long.
// - `follow_up` is the request for a run that gives rare calls the faults which they have not had.
// - `optimisation` is the note about an unoptimised build.
// - `binding` and `shorthands` bring the command line's options for a system into its scenarios.
#[doc(hidden)]
pub mod binding;
pub mod call_table;
pub mod follow_up;
pub mod nemesis;
pub mod optimisation;
pub mod panics;
pub mod recovery;
pub mod run;
pub mod run_plan;
pub mod setup;
#[doc(hidden)]
pub mod shorthands;
pub mod timetable;
pub mod watchdog;
pub mod workloads;

// The macros reach these two through `$crate`.
pub use {simulator, squall_scenario::scenario};
