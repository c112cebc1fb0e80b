//! One run, from the first boot to the verdict.

mod backtraces;
pub mod divergence;
pub mod nemesis;
pub mod optimisation;
pub mod panics;
pub mod recovery;
pub mod run;
pub mod run_plan;
pub mod setup;
pub mod watchdog;
pub mod workloads;
