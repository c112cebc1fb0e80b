//! Registers the system with Squall.

use squall::system::Info;

/// Registers the system and returns its description. Doing this in the library compiles the code that runs the system
/// once, rather than again for the binary and for each test file.
pub fn info() -> &'static Info {
    squall::register(crate::OpenraftKv)
}
