//! Tokio, with the items that Squall replaces in a simulation. Outside a simulated node or client they call Tokio's.
//!
//! `squall-tokio` re-exports this crate. The patch of `squall new tokio` compiles the same source as the package
//! `tokio`, so that every dependency gets it. That is why it knows the simulator but not the engine, whose dependencies
//! lead back to Tokio.

pub use task::spawn;
pub use tokio::*;

pub mod fs;
#[doc(hidden)]
pub mod machine;
pub mod net;
#[cfg(feature = "signal")]
pub mod signal;
pub mod task;
pub mod time;

/// Returns 64 random bits, which in simulation follow from the seed. Seed your generator with them. They are not fit
/// for secrets.
#[expect(clippy::disallowed_types, reason = "outside a simulation, runs should differ")]
pub fn random() -> u64 {
    if let Some(bits) = machine::with_current(|machine| machine.lock().random.next_u64()) {
        return bits;
    }
    std::hash::BuildHasher::hash_one(&std::hash::RandomState::new(), ())
}

/// Whether sockets and files on this thread are simulated. It is no stable interface.
#[doc(hidden)]
pub fn is_simulated() -> bool {
    machine::with_current(|_| ()).is_some()
}

/// Returns what `SystemTime::now` does. In simulation it is the node's clock, which starts at `system.date`.
#[expect(
    clippy::disallowed_types,
    clippy::disallowed_methods,
    reason = "it is the real clock outside a simulation"
)]
pub fn wall_clock() -> std::time::SystemTime {
    if let Some(since) = machine::with_current(|machine| machine.lock().clock.read_wall()) {
        return std::time::UNIX_EPOCH + since;
    }
    std::time::SystemTime::now()
}

/// [Tokio's `select!`](tokio::select). In simulation, the seed decides which branch it polls first.
#[macro_export]
macro_rules! select {
    (biased; $($branches:tt)*) => { $crate::__select! { biased; $($branches)* } };
    ($(else => $otherwise:expr $(,)?)?) => { $crate::__select! { $(else => $otherwise)? } };
    // This is the rule to which Tokio's macro hands the branches, with a draw from its own generator.
    ($($branches:tt)*) => { $crate::__select! { @{ start={ $crate::__draw_branch() }; () } $($branches)* } };
}

#[doc(hidden)]
pub use tokio::select as __select;

/// Tokio adds a branch's number and takes the remainder, so the result must leave room.
#[doc(hidden)]
pub fn __draw_branch() -> u32 {
    (random() >> 33) as u32
}
