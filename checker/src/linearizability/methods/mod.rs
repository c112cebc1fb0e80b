//! The fast methods, each of which decides one data type faster than the general search.
//!
//! `portfolio` chooses among them, and none of them imports it. There is a folder for each of `collection`, `set` and
//! `ledger`, and `dependencies` decides transactions. The methods for registers, and what all methods share, are in
//! `checker-core`.

mod collection;
mod dependencies;
pub(super) mod ledger;
pub(super) mod portfolio;
pub(super) mod set;
pub(super) mod sweep_outcome;
