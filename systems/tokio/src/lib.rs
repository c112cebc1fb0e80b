//! Tokio, with sockets and files that Squall can simulate. `docs/guide/tokio.md` is its manual.
//!
//! Without the feature `sim` this crate re-exports Tokio, and adds [`random`] and [`wall_clock`]. So a program can take
//! it under Tokio's name, and ship the source that it tests:
//!
//! ```toml
//! [dependencies]
//! tokio = { package = "squall-tokio", path = "../squall/systems/tokio", features = ["full"] }
//!
//! [dev-dependencies]
//! tokio = { package = "squall-tokio", path = "../squall/systems/tokio", features = ["sim"] }
//! ```
//!
//! With the feature, the items below replace Tokio's. In a simulated node or client they use the simulated world.
//! Anywhere else they call Tokio, so a binary still works if Cargo has turned the feature on for it.
//!
//! | item | in simulation |
//! |---|---|
//! | `net` | TCP and UDP over the simulated network |
//! | `fs` | files on the node's simulated disk |
//! | `time` | Tokio's own timers, on the node's clock |
//! | `select!` | Tokio's macro, with a seeded first branch |
//! | `spawn`, `spawn_local`, `spawn_blocking` | Tokio's own, with delays that the seed draws |
//! | `signal` | signals that never come |
//! | `sim` | describes the program to Squall |
//!
//! To give these items to dependencies too, and to change no manifest, use `squall new tokio` instead.

#![warn(unreachable_pub)]

// Under the patch, the package `tokio` is `squall-tokio-core`, and so has our items already.
pub use tokio::*;

#[cfg(all(feature = "sim", not(feature = "patched"), feature = "signal"))]
pub use squall_tokio_core::signal;
#[cfg(all(feature = "sim", not(feature = "patched")))]
pub use squall_tokio_core::{fs, is_simulated, net, random, select, spawn, task, time, wall_clock};

/// Describes a Tokio program to Squall.
///
/// Write a test of hosts and clients with [`Sim`](sim::Sim). Or, to have Squall draw the operations and check their
/// history, implement [`Service`](sim::Service) and [`register`](sim::register) it:
///
/// ```ignore
/// fn main() -> std::process::ExitCode {
///     squall::main([squall_tokio::sim::register(MyServer)])
/// }
/// ```
#[cfg(feature = "harness")]
pub mod sim {
    #[doc(inline)]
    pub use squall_tokio_sim::{
        Binary, Description, Error, Fault, Host, Node, Service, Sim, crash, lookup, partition, partition_oneway,
        register, repair, restart,
    };
}

/// Returns 64 random bits, which in simulation follow from the seed. They are not fit for secrets.
#[cfg(not(feature = "harness"))]
#[expect(clippy::disallowed_types, reason = "outside a simulation, runs should differ")]
pub fn random() -> u64 {
    std::hash::BuildHasher::hash_one(&std::hash::RandomState::new(), ())
}

/// Whether sockets and files on this thread are simulated. It is no stable interface.
#[cfg(not(feature = "harness"))]
#[doc(hidden)]
pub fn is_simulated() -> bool {
    false
}

/// Returns what `SystemTime::now` does.
#[cfg(not(feature = "harness"))]
#[expect(
    clippy::disallowed_types,
    clippy::disallowed_methods,
    reason = "this is no simulation"
)]
pub fn wall_clock() -> std::time::SystemTime {
    std::time::SystemTime::now()
}
