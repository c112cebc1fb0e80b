//! What a seed draws from a scenario, before the run begins.

pub mod budget;
pub mod features;
pub mod parameters;
pub mod swarm;
