//! Describes a Tokio program to Squall. Write a test of hosts and clients with [`Sim`]. Or, to have Squall draw the
//! operations and check their history, implement [`Service`] and [`register`] it:
//!
//! ```ignore
//! fn main() -> std::process::ExitCode {
//!     squall::main([squall_tokio::sim::register(MyServer)])
//! }
//! ```

// From the outside in:
// - `service` is the user's trait, and `system` makes one of the engine's systems of it. `calls` is the workload of a
//   service without a model.
// - `script` is `Sim`, which is such a service too.
// - `sandbox` gives each run a process or a thread of its own.
// - `node` and `client` each own a `runtime`. Its tasks reach a `host`, an `os`, and a machine of `squall-tokio-core`.
// - `network` is what the machines' sockets share, and `stalls` makes a client's requests late.
mod calls;
mod client;
mod host;
mod network;
mod node;
mod os;
mod runtime;
mod sandbox;
mod script;
mod service;
mod settings;
mod stalls;
mod system;

pub use crate::machine::packet::Description;
pub use host::Host;
pub use node::Node;
pub use script::{Fault, Sim, crash, lookup, partition, partition_oneway, repair, restart};
pub use service::{Error, Service};

use std::sync::{Mutex, MutexGuard, PoisonError};

/// Registers a service as a system, for `squall::main` and `squall::check!`.
pub fn register(service: impl Service) -> squall_engine::Registered {
    system::register(Box::leak(Box::new(service)), None)
}

/// No code under test runs under this crate's locks, so a panic leaves their contents whole.
fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
