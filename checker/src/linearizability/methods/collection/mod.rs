//! The methods for collections whose elements are distinct.
//!
//! `elements` pairs each insertion with its removal, for `queues`, `stacks` and `priorities` to decide. `lists` decides
//! append-only lists.

pub(crate) mod elements;
pub(crate) mod lists;
mod priorities;
mod queues;
mod stacks;
