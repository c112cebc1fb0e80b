//! Registers the system with Squall.

use squall::system::Info;

/// Returns the system, for `squall::main` and `squall::check!`. Its run loop is compiled here, and an optimised program
/// that registered the system itself would compile that again.
pub fn system() -> squall::Registered {
    crate::Paxos.into()
}

/// Registers the system and returns its description.
pub fn info() -> &'static Info {
    system().info()
}
