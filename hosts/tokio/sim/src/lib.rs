//! Runs Tokio programs in a simulation. Users reach this crate as `squall_tokio::sim`.
//!
//! From the outside in:
//!
//! - `test_runner` runs a `Sim` as a service, and `system` makes one of the engine's systems of any service. `calls` is
//!   the workload of a service without a model.
//! - `sandbox` gives each run a process or a thread of its own.
//! - `client` and `node` each own a `runtime`, whose tasks reach an `os` and a machine of `squall-tokio-core`. `node`
//!   also has the user's trait `Service`.
//! - A node may have processes of its own in place of a runtime, which may run a `binary`. `message` is how Squall's
//!   code in there reports back.
//! - `script` is the builder `Sim`, and what a test's code can do to its world.
//!
//! hashbrown seeds its hasher from addresses, so Squall turns ASLR off. The order of its maps can still differ in
//! another build, in blocking work, and in a container that forbids the call `personality`, as Docker does.
//!
//! Some platforms lack a dynamically linked glibc, so `std` is not simulated. There, `spawn_blocking` starts an
//! ordinary task, and a timer that was reset can fire late by a sixteenth of the node's uptime.
//!
//! In a shared process, an event keeps 1 MiB of what is printed, and a trace 16 MiB.

#![warn(unreachable_pub)]

mod binary;
mod calls;
mod client;
mod error;
mod labels;
mod message;
mod node;
mod os;
mod runtime;
mod sandbox;
mod script;
mod settings;
mod system;
mod test_runner;

pub use binary::Binary;
pub use error::Error;
pub use machine::packet::Description;
pub use node::Node;
pub use node::host::Host;
pub use node::service::Service;
pub use script::{Fault, Sim, crash, lookup, partition, partition_oneway, repair, restart};

// Under the patch, the package `tokio` is `squall-tokio-core`.
#[cfg(not(feature = "patched"))]
use squall_tokio_core::{machine, random};
#[cfg(feature = "patched")]
use tokio::{machine, random};

use std::sync::{Mutex, MutexGuard, PoisonError};

/// Registers a service as a system, for `squall::main` and `squall::check!`.
pub fn register(service: impl Service) -> squall_engine::Registered {
    system::register(Box::leak(Box::new(service)), None)
}

/// No code under test runs under this crate's locks, so a panic leaves their contents whole.
fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
