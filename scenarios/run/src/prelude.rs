//! The items most often needed to implement a system: `use squall::prelude::*`.

pub use crate::operation::{Command, Key, Operation, Reply, Store, Value, objects};
pub use crate::records::Records;
pub use crate::situations::{ServiceSignal, Situation, Sometimes};
pub use crate::system::{
    Answer, Assumptions, Attempt, Broken, Cluster, DataLoss, Footprint, Moment, NodeProgress, NodeStatus, Obstacle,
    OwnProperty, PlantedBug, Property, Reporter, Steadiness, Survivors, System, SystemShape, Watched,
};
pub use crate::timers::Timers;
pub use checker::properties::{EntryMark, Observation};
pub use simulator::{
    ClientId, Context, DiskError, DiskImage, Duration, File, FileId, LocalTime, Never, NodeId, Payload, Process, Stamp,
    Stream, SyncToken, Time,
};
pub use squall_scenario::scenario::{Model, Setting, SettingValue};
