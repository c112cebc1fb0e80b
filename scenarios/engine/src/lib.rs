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
