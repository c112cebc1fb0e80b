//! The fast methods, each of which decides one data type faster than the general search.
//!
//! `portfolio` chooses among them, and none of them imports it. A method reads the form that `lowering` defines and
//! answers with a `decision`. There is a folder for each of `register`, `collection`, `set` and `ledger`;
//! `dependencies` decides transactions. `paths` and `supply` serve the methods that sweep over the returns.

mod collection;
pub(super) mod decision;
mod dependencies;
pub(super) mod ledger;
pub(super) mod lowering;
pub(super) mod paths;
pub(super) mod portfolio;
pub(super) mod register;
pub(super) mod set;
pub(super) mod supply;
