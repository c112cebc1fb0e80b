//! The method for sets.
//!
//! `sets` decides each element as a register. If the whole set is read, `set_sweep` decides the elements together.

pub(crate) mod set_sweep;
pub(crate) mod sets;
