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

// A map for contributors. These folders' public modules are re-exported at the root.
//
// `interface`, what a system implements or calls:
//
// - `system` is the trait, its planted bugs and the registry of systems. `verdict` is how a run ends.
// - `operation` has the requests and replies of all workloads. `operation/objects` has the data types other than
//   strings, and `operation/store` a state machine for all of them, with sessions.
// - `records` is a file of checksummed records, and `timers` multiplexes a node's single timer. `logbook` reports log
//   activity once for both properties and trace, and `decided` checks agreement for logs that are not Raft's.
// - `situations` is coverage beyond faults, with the landmarks that a search sees.
// - `kit` has the parts of a driver for a consensus library, and its usual mistakes as planted bugs.
//
// `running`, one run:
//
// - `setup` builds the world, `nemesis` plans the faults, and `run_plan` holds faults and operations as data.
// - `workloads` has the clients and operators, `run` drives them, and `recovery` judges the second phase.
// - `panics` and `backtraces` catch a panic, and `watchdog` a run that stays in one event for too long.
// - `divergence` finds where two runs of one seed part. `optimisation` is the note about an unoptimised build.
//
// `coverage`, what runs reached:
//
// - `expectation` applies `[expect]` to a verdict, and has a sweep's coverage goals and the tags that select scenarios.
// - `tally` totals many runs. `pairs` counts the runs that had each feature with each other feature, fault class and
//   situation.
//
// `keeping`: a `capsule` is a run as a seedless file, and `shrink` makes it small.
//
// `check` is a scenario as a property test of another crate. The facade adds the story to it.

pub mod check;
mod coverage;
mod interface;
mod keeping;
pub mod prelude;
mod running;

pub use checker;
pub use interface::{decided, kit, logbook, operation, records, situations, system, timers};
pub use run::register;
pub use running::run;
pub use simulator;
#[doc(inline)]
pub use simulator::logs;
#[doc(inline)]
pub use squall_base::TOOL;
#[doc(inline)]
pub use squall_scenario::scenario;

// No system needs these, so the documentation leaves them out.
#[doc(hidden)]
pub use {
    coverage::{expectation, pairs, tally},
    interface::verdict,
    keeping::{capsule, shrink},
    running::{divergence, nemesis, optimisation, panics, recovery, run_plan, setup, watchdog, workloads},
    squall_base::{atomic_file, clock, plain, program},
    squall_scenario::{budget, features, knobs, parameters, swarm},
};

/// A handle to a registered system, for passing to `squall::main`.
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
