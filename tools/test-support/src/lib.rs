//! What the tests of several packages share.

pub mod claims;
pub mod environment;
pub mod systems;
