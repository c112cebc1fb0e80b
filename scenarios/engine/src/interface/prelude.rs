//! The items that most systems need: `use squall::prelude::*`.

pub use super::operation::objects;
pub use squall_run::prelude::{
    Answer, Assumptions, Attempt, Broken, ClientId, Cluster, Command, Context, DataLoss, DiskError, DiskImage,
    Duration, EntryMark, File, FileId, Footprint, Key, LocalTime, Model, Moment, Never, NodeId, NodeProgress,
    NodeStatus, Observation, Obstacle, Operation, OwnProperty, Payload, PlantedBug, Process, Property, Records, Reply,
    Reporter, ServiceSignal, Setting, SettingValue, Situation, Sometimes, Stamp, Steadiness, Store, Stream, Survivors,
    SyncToken, System, SystemShape, Time, Timers, Value, Watched,
};
