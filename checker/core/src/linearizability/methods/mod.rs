//! The fast methods for registers, and what all fast methods share.
//!
//! A method reads the form that `lowering` defines and answers with a `decision`. `paths` and `supply` serve the
//! methods that sweep over the returns.

pub mod decision;
pub mod lowering;
pub mod paths;
pub mod register;
pub mod supply;
