//! The interface between the engine and the system under test.
//!
//! Implement [`System`] to test your own code. Only tier 0 is required. Everything else has a default, and each tier
//! enables more of the tool:
//!
//! | tier | you provide | you get |
//! |---|---|---|
//! | 0 | a [`Process`](simulator::Process), a mapping from [`Operation`](crate::operation::Operation) to requests, and one from responses to replies | scenarios, faults, sweeps, capsules, shrinking, linearizability checking; stories and a viewer that show messages, disks and faults, but no roles or terms |
//! | 1 | each node's [`NodeStatus`]; `Process::is_primary`; its [state](System::inspect) | a check for a leader during recovery; faults that target the primary; node roles and changes of state in stories and the viewer |
//! | 2 | [observations](System::observe) of a replicated log | the properties in [`checker::properties`], situation counts, triggers, logs in the viewer |
//! | 3 | custom properties and settings | your own names in `[expect]` and `[system]` |
//! | 4 | [planted bugs](System::bugs) | `squall bugs` for your system |
//!
//! See [`mod@crate::run`] to run a system.

pub use squall_run::run::registry::Info;
pub use squall_run::system::{
    Answer, Assumptions, Attempt, Broken, Cluster, ConfigOf, DataLoss, Footprint, Moment, NodeProgress, NodeStatus,
    NotPlanted, Obstacle, OwnProperty, PlantedBug, Property, Reporter, RequestOf, ResponseOf, Steadiness, Survivors,
    System, SystemShape, UnknownBug, Watched, Workload,
};
