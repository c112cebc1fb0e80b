//! Gives the fields of a record their meaning.
//!
//! `role` lists the meanings, and `naming` says which name has which. `mapper` applies that to each `record`.

pub(super) mod mapper;
pub(super) mod naming;
pub(super) mod problem;
pub(super) mod record;
pub(super) mod role;
mod unmet;
