//! The method for banks and counters.
//!
//! `ledgers` lowers operations to postings, and `ledger_sweep` decides them, with `combinations` to find the postings
//! that explain a balance. `ledger_core` finds the core of a long history that the sweep refused.

mod combinations;
pub(crate) mod ledger_core;
mod ledger_sweep;
pub(crate) mod ledgers;
