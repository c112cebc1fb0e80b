//! The part of `checker` that nearly every simulated run executes: models, the search for an order, the fast methods
//! for registers, and the properties of replicated logs.
//!
//! Depend on `checker`, which re-exports what is public of it. The paths of this crate are no stable interface.
//!
//! A user's development profile optimises this crate and not `checker`, so what few runs need belongs there.

pub mod history;
pub mod models;
pub mod properties;

// These are public only for `checker`.
#[doc(hidden)]
pub mod budget;
#[doc(hidden)]
pub mod linearizability;
#[doc(hidden)]
pub mod memory;
pub use checker_history::{SOURCE as HISTORY_SOURCE, sort};

/// The parts of `history` and `models` that only the algorithms use. Users see all that those two modules export, and
/// after `use checker::models::*` the methods of `DataType` would collide with those of `Model`.
pub mod internal {
    pub use crate::models::action::DataType;
    pub use crate::models::flow::{Flow, Token};
    pub use crate::models::transactions::{Access, Hint, access, accesses};
    pub use checker_history::internal::*;
}

/// The path of this file, from which the engine tells a panic in this crate from one in the code under test.
pub const SOURCE: &str = file!();
