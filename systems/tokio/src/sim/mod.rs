//! Describes a Tokio program to Squall: implement [`Service`], and [`register`] it.
//!
//! ```ignore
//! fn main() -> std::process::ExitCode {
//!     squall::main([squall_tokio::sim::register(MyServer)])
//! }
//! ```

// From the outside in:
// - `service` is the user's trait, and `system` makes one of the engine's systems of it. `calls` is the workload of a
//   service without a model.
// - `node` and `client` each own a `runtime`, which runs on a `clock`, and whose tasks reach a `machine` and a `host`.
// - `sockets`, `connection`, `packet` and `addresses` are its network, `disk` is its files, and `chance` their faults.
//   `stalls` makes a client's requests late.
mod calls;
mod client;
mod host;
mod network;
mod node;
mod runtime;
mod service;
mod settings;
mod stalls;
mod system;

pub use crate::machine::packet::Description;
pub use host::Host;
pub use node::Node;
pub use service::{Error, Service};

/// Registers a service as a system, for `squall::main` and `squall::check!`.
pub fn register(service: impl Service) -> squall_engine::Registered {
    system::register(Box::leak(Box::new(service)))
}
