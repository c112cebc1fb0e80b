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
//! | `time` | Tokio's own timers, whose deadlines the simulator also learns |
//! | `select!` | Tokio's macro, with a seeded first branch |
//! | `task::spawn_blocking` | an ordinary task |
//! | `signal` | signals that never come |
//! | `sim` | describes the program to Squall |

#![warn(unreachable_pub)]

pub use tokio::*;

#[cfg(feature = "sim")]
pub mod fs;
#[cfg(feature = "sim")]
pub mod net;
#[cfg(all(feature = "sim", feature = "signal"))]
pub mod signal;
#[cfg(feature = "sim")]
pub mod sim;
#[cfg(feature = "sim")]
pub mod task;
#[cfg(feature = "sim")]
pub mod time;

/// Returns 64 random bits, which in simulation follow from the seed. Seed your generator with them. They are not fit
/// for secrets.
#[expect(clippy::disallowed_types, reason = "outside a simulation, runs should differ")]
pub fn random() -> u64 {
    #[cfg(feature = "sim")]
    if let Some(bits) = sim::machine::with_current(|machine| machine.lock().random.next_u64()) {
        return bits;
    }
    std::hash::BuildHasher::hash_one(&std::hash::RandomState::new(), ())
}

/// Returns what `SystemTime::now` does. In simulation it is the node's clock, which starts in January 2025.
#[expect(
    clippy::disallowed_types,
    clippy::disallowed_methods,
    reason = "it is the real clock outside a simulation"
)]
pub fn wall_clock() -> std::time::SystemTime {
    #[cfg(feature = "sim")]
    if let Some(since) = sim::machine::with_current(|machine| machine.lock().clock.read_wall()) {
        return std::time::UNIX_EPOCH + since;
    }
    std::time::SystemTime::now()
}

/// [Tokio's `select!`](tokio::select). In simulation, the seed decides which branch it polls first.
#[cfg(feature = "sim")]
#[macro_export]
macro_rules! select {
    (biased; $($branches:tt)*) => { $crate::__select! { biased; $($branches)* } };
    ($(else => $otherwise:expr $(,)?)?) => { $crate::__select! { $(else => $otherwise)? } };
    // This is the rule to which Tokio's macro hands the branches, with a draw from its own generator.
    ($($branches:tt)*) => { $crate::__select! { @{ start={ $crate::__draw_branch() }; () } $($branches)* } };
}

#[cfg(feature = "sim")]
#[doc(hidden)]
pub use tokio::select as __select;

/// Tokio adds a branch's number and takes the remainder, so the result must leave room.
#[cfg(feature = "sim")]
#[doc(hidden)]
pub fn __draw_branch() -> u32 {
    (random() >> 33) as u32
}
