//! The system as one of a program.

use squall::system::Info;

/// What a program knows of the system, which is registered with that. As this is in the library, what runs the system
/// is compiled once, and not again for the program and for each file of tests.
pub fn info() -> &'static Info {
    squall::register(crate::OmniPaxosKv)
}
