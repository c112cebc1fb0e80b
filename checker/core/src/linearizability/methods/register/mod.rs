//! The methods for registers, which read the operations as `cells`.
//!
//! `zones` decides registers whose observed values are each written once, with `failed_cas` and `local_repair` for
//! compare-and-sets that failed. `just_in_time` sweeps over any values: `in_flight` tracks what it can place, and
//! `just_in_time_replay` turns its path into an order.

pub mod cells;
mod failed_cas;
mod in_flight;
pub mod just_in_time;
mod just_in_time_replay;
mod local_repair;
pub mod zones;
