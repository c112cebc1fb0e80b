//! The agreement property of any replicated log, Raft or not: all nodes decide the same entry at each index, and a
//! decision is never undone.
//!
//! Each node keeps a [`Decided`] and pushes every entry that it considers decided. Register [`DecidedAgrees`] as a
//! custom property to check the nodes against each other:
//!
//! ```ignore
//! OwnProperty::new::<DecidedAgrees>(DecidedAgrees::NAME, DecidedAgrees::ABOUT)
//! ```

pub use squall_run::decided::{Decided, DecidedAgrees};
