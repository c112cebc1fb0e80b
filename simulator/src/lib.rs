//! A seeded, single-threaded simulator that runs any sans-IO protocol under injected faults.
//!
//! Implement [`Process`] for a protocol and [`Client`] for its clients, create a [`World`], and step through it. The
//! same seed produces the same run, event for event, on every machine. The world loses, delays, duplicates and reorders
//! messages, cuts links, tears writes, skews clocks, and kills and pauses processes. It knows nothing about the
//! protocol itself.
//!
//! # Ping-pong
//!
//! A complete protocol: node 0 pings node 1, which counts the pings on its disk before it answers. Half of the messages
//! are lost, and node 1 is killed on the way.
//!
//! ```
#![doc = include_str!("../examples/ping_pong.rs")]
//! ```
//!
//! For a larger example, see `tests/two_phase_commit.rs`, where a sweep over seeds finds a bug planted in two-phase
//! commit.
//!
//! # Modules
//!
//! | module | contents |
//! |---|---|
//! | [`time`], [`id`], [`random`], [`latency`] | points and spans of virtual time, endpoints, named random streams, distributions |
//! | [`decision`] | random decisions, recorded and replayed under stable keys |
//! | [`process`], [`client`] | the two traits, and the contexts through which a process or a client acts |
//! | [`network`], [`disk`], [`clock`] | links and cuts, volatile writes and crash behaviour, offset and drift |
//! | [`fault`], [`exposure`] | faults as data, and how often each class had an effect |
//! | [`config`], [`world`], [`step`] | the configuration, the world itself, and the result of each step |
//! | [`digest`], [`trace`] | a hash that identifies a run; a record of every event and its cause |
//! | [`logs`] | records of the `log` and `tracing` crates in a trace |
//!
//! Inside, `kernel` holds everything but the processes and clients, with the event `queue` and the lazy `timer`.
//! Effects go straight into the queue through the context; there is no vector of effects.
//!
//! # Determinism
//!
//! There is one thread, one queue ordered by `(time, ticket)`, and one source of randomness, split into named streams
//! ([`random`]). Nothing reads the system clock, iterates an unordered map, or branches on a float. A process must
//! follow the same rules; [`World::digest`] reveals when one does not.

pub mod client;
pub mod clock;
#[doc(hidden)]
pub mod condition;
pub mod config;
pub mod decision;
#[doc(hidden)]
pub mod delays;
pub mod digest;
pub mod disk;
mod event;
pub mod exposure;
pub mod fault;
mod file;
pub mod id;
mod kernel;
pub mod latency;
pub mod logs;
pub mod network;
pub mod process;
#[doc(hidden)]
pub mod pulse;
mod queue;
pub mod random;
mod serialized;
pub mod step;
#[doc(hidden)]
pub mod supervisor;
pub mod time;
mod timer;
pub mod trace;
#[doc(hidden)]
pub mod volume;
pub mod world;

pub use client::{Client, ClientContext, ClientOf, NoClient};
pub use clock::{Clock, ClockConfig};
pub use config::{ConfigError, WorldConfig};
pub use decision::{DecisionIndex, DecisionScope, DecisionSource, Decisions, Subject, Topic};
pub use digest::{Digest, Stamp};
pub use disk::{
    DiskConfig, DiskEffect, DiskError, DiskFault, DiskImage, DiskModel, FaultAim, FileId, FileRegion, SyncToken,
};
pub use exposure::{Exposure, FaultClass};
pub use fault::{Applied, FaultAction, FaultError, HoldFilter, OneWay, PlannedFault, Target};
pub use file::File;
pub use id::{ClientId, ClientIds, Endpoint, NodeId, NodeIds};
pub use latency::Latency;
pub use network::{CutId, DropReason, Impairment, LinkConfig, NetworkConfig, Shape};
pub use process::{Context, Never, Payload, Process};
pub use random::{Ratio, Stream};
pub use step::{Departure, Halt, SkipReason, Step, StepKind, Traffic};
pub use time::{Duration, LocalTime, Time};
pub use trace::{EventLine, Fields, TraceEvent, TraceSink};
pub use world::World;

#[doc(hidden)]
pub use simulator_trace::SOURCE as TRACE_SOURCE;

/// The path of this file, from which the engine tells a panic in this crate from one in the code under test.
#[doc(hidden)]
pub const SOURCE: &str = file!();
