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
//! # Where to start
//!
//! | to | see |
//! |---|---|
//! | write a node or a client | [`Process`] and [`Context`], [`Client`] and [`ClientContext`] |
//! | make and run a world | [`WorldConfig`], [`World`], [`Step`] |
//! | inject faults, and count their effects | [`PlannedFault`], [`FaultAction`], [`Exposure`] |
//! | draw, record and replay random decisions | [`Stream`], [`Decisions`] |
//! | tell two runs apart, or see each event and its cause | [`Digest`], [`trace`] |

mod call;
mod client;
mod clock;
mod condition;
mod config;
mod decision;
mod delays;
mod digest;
mod disk;
mod event;
mod exposure;
mod fault;
mod file;
mod id;
mod kernel;
mod latency;
pub mod logs;
mod network;
mod process;
mod pulse;
mod queue;
mod random;
mod serialized;
mod step;
mod supervisor;
mod time;
mod timer;
pub mod trace;
mod volume;
mod world;

pub use client::{Client, ClientContext, ClientOf, NoClient};
pub use clock::{Clock, ClockConfig};
pub use config::{ConfigError, WorldConfig};
pub use decision::{DecisionIndex, DecisionScope, DecisionSource, Decisions, Subject, Topic};
pub use digest::{Digest, Stamp};
pub use disk::{
    DiskConfig, DiskEffect, DiskError, DiskFault, DiskImage, DiskModel, FaultAim, FileId, FileRegion, SyncToken,
};
pub use exposure::{Domain, Exposure, FaultClass};
pub use fault::{AimedAction, Applied, FaultAction, FaultError, HoldFilter, OneWay, PlannedFault, Target};
pub use file::File;
pub use id::{ClientId, ClientIds, Endpoint, NodeId, NodeIds};
pub use latency::Latency;
pub use network::{CutId, DropReason, Impairment, LinkConfig, NetworkConfig, Shape};
pub use process::{Context, Never, Payload, Process};
pub use random::{Ratio, Stream};
pub use step::{Departure, Halt, SkipReason, Step, StepKind};
pub use supervisor::{Stop, StopSignal, ThreadHold};
pub use time::{Duration, LocalTime, Time};
pub use trace::{EventLine, Fields, TraceEvent, TraceSink};
pub use world::World;

/// For Squall's own crates. No stable interface.
#[doc(hidden)]
pub mod internal {
    macro_rules! share {
        ($($module:ident)*) => { $(pub mod $module { pub use crate::$module::*; })* };
    }
    share! { call condition decision delays disk exposure fault process pulse supervisor volume }

    pub use crate::step::Traffic;
    pub use simulator_trace as trace;
    pub use simulator_trace::SOURCE as TRACE_SOURCE;

    /// The path of this file, from which the engine tells a panic in this crate from one in the code under test.
    pub const SOURCE: &str = file!();
}
