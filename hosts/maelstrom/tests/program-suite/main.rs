//! Tests of the host, through the `squall` binary that `SQUALL_BINARY` names. It must have the feature `programs`.
//!
//! `guest` builds small modules in WebAssembly text, and `lab` runs them. The other modules hold the tests.

mod choices;
mod commands;
mod failures;
mod files;
mod guest;
mod lab;
mod limits;
mod loading;
mod lockstep;
mod machine;
mod maelstrom;
#[cfg(target_os = "linux")]
mod orphans;
mod outputs;
mod real_files;
mod regressions;
mod reports;
mod retries;
mod sandbox;
mod shapes;
mod swarm;
mod time;
mod workloads;
mod wrapped;

use squall_test_support::{claims, environment};
