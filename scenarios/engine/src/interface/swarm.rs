//! Each seed of a scenario with `[swarm]` draws its own faults and settings. [`resolve`] returns that scenario.

pub use squall_scenario::swarm::resolve;
