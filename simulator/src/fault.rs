//! Faults as data: actions, their targets and their times.
//!
//! This module defines the actions and their JSON form. Submodules cover targets, digest encoding and validation, and
//! [`crate::world`] applies the actions. A plan is a list of [`PlannedFault`], in any order.

mod check;
mod json;
mod stamp;
mod target;
#[cfg(test)]
mod tests;

pub use check::FaultError;
pub use target::{HoldFilter, OneWay, Target, TargetError};

use crate::disk::DiskFault;
use crate::id::{Endpoint, NodeId};
use crate::network::{CutId, Impairment, NetworkConfig};
use crate::supervisor::{Stop, ThreadHold};
use crate::time::{Duration, Time};
use serde::{Deserialize, Serialize};

/// A fault and the time at which it fires.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PlannedFault {
    /// The true time at which the fault fires.
    pub at: Time,
    /// The action to apply.
    pub action: FaultAction,
}

/// A record of an applied fault, from which it can be replayed without the seed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Applied {
    /// The fault, with its target resolved to the node that was hit.
    pub fault: PlannedFault,
    /// The number of earlier events at the same instant, in a run that follows these records. Planned faults
    /// precede all of them.
    pub after: u64,
}

/// An external action on the world. Its JSON form is an object with a kebab-case `kind`.
///
/// ```
/// use simulator::{FaultAction, Target};
/// let json = r#"{"kind":"crash","target":"primary","restart_after":2000000000}"#;
/// let action: FaultAction = serde_json::from_str(json).unwrap();
/// assert!(matches!(action, FaultAction::Crash { target: Target::Primary, .. }));
/// assert_eq!(serde_json::to_string(&action).unwrap(), json);
/// ```
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(remote = "Self", tag = "kind", rename_all = "kebab-case", deny_unknown_fields)]
pub enum FaultAction {
    // --- network ---
    /// Blocks all messages from each of `from` to each of `to`, and back unless it is one-way.
    Cut {
        /// The ID to pass to [`FaultAction::Mend`]. An existing cut with this ID is healed first.
        id: CutId,
        /// The sending side.
        from: Vec<Endpoint>,
        /// The receiving side.
        to: Vec<Endpoint>,
        /// Whether messages from `to` to `from` still pass.
        #[serde(default)]
        one_way: bool,
    },
    /// Heals a cut. Skipped if no cut has this ID.
    Mend {
        /// The cut to heal.
        id: CutId,
    },
    /// Cuts one node off from all other nodes. Ends with [`FaultAction::Mend`].
    Isolate {
        /// The ID of the resulting cut.
        id: CutId,
        /// The node to isolate.
        target: Target,
        /// The direction to block, if only one.
        #[serde(default)]
        one_way: OneWay,
        /// Whether it is cut off from all clients too.
        #[serde(default)]
        with_clients: bool,
        /// The number of other nodes that stay connected. They are chosen at random when the fault fires.
        #[serde(default)]
        keeps: u16,
    },
    /// Holds messages from each of `from` to each of `to`, and back unless one-way, just before delivery. Holding all
    /// messages clogs the links. Ends with [`FaultAction::Release`].
    Hold {
        /// The hold's ID. An existing hold with this ID is released first.
        id: CutId,
        /// The sending side.
        from: Vec<Endpoint>,
        /// The receiving side.
        to: Vec<Endpoint>,
        /// Whether messages from `to` to `from` still pass.
        #[serde(default)]
        one_way: bool,
        /// Selects the messages to hold.
        #[serde(default)]
        chosen: HoldFilter,
    },
    /// Holds a node's messages to other nodes, from them, or both.
    HoldAround {
        /// The hold's ID. An existing hold with this ID is released first.
        id: CutId,
        /// The node whose messages are held.
        target: Target,
        /// The direction to hold, if only one.
        #[serde(default)]
        one_way: OneWay,
        /// Whether messages between it and the clients are held too.
        #[serde(default)]
        with_clients: bool,
        /// Selects the messages to hold.
        #[serde(default)]
        chosen: HoldFilter,
    },
    /// Ends a hold and delivers its messages. Skipped if no hold has this ID.
    Release {
        /// The hold to release.
        id: CutId,
    },
    /// Degrades the links from each of `from` to each of `to`, and back unless one-way. Ends with
    /// [`FaultAction::Restore`].
    Impair {
        /// The impairment's ID. An existing impairment with this ID is ended first.
        id: CutId,
        /// The sending side.
        from: Vec<Endpoint>,
        /// The receiving side.
        to: Vec<Endpoint>,
        /// Whether the links from `to` to `from` are unaffected.
        #[serde(default)]
        one_way: bool,
        /// The loss, latency and bandwidth limit to apply.
        by: Impairment,
    },
    /// Degrades the links between one node and all other nodes.
    ImpairAround {
        /// The impairment's ID. An existing impairment with this ID is ended first.
        id: CutId,
        /// The node whose links are degraded.
        target: Target,
        /// The direction to degrade, if only one.
        #[serde(default)]
        one_way: OneWay,
        /// Whether the node's client links are degraded too.
        #[serde(default)]
        with_clients: bool,
        /// The loss, latency and bandwidth limit to apply.
        by: Impairment,
    },
    /// Ends an impairment. The messages it delayed arrive as on a healthy link. Skipped if no impairment has this ID.
    Restore {
        /// The impairment to end.
        id: CutId,
    },
    /// Redelivers old messages retained by [`crate::network::LinkConfig::memory`]. Skipped if there are none.
    Replay {
        /// The number of messages to redeliver.
        count: u32,
    },
    /// Changes how the network behaves, for messages sent from now on.
    Network {
        /// The new behaviour.
        config: NetworkConfig,
    },
    // --- process ---
    /// Kills a process. Its unsynced writes are lost, kept or torn. Skipped if too many nodes are already down.
    Crash {
        /// The node to crash.
        target: Target,
        /// The downtime. With `None`, the node stays down until it is explicitly restarted.
        #[serde(default)]
        restart_after: Option<Duration>,
    },
    /// Arms a crash at an upcoming disk operation: a write, or the start or completion of a sync. Anything the process
    /// does later in the same event has no effect. Replaces any crash already armed on the node. Skipped if too many
    /// nodes are down when it is armed; the limit is not checked again when it fires.
    CrashAtDisk {
        /// The node to crash.
        target: Target,
        /// The number of operations to let through first.
        skip: u32,
        /// The fraction of the interrupted operation that takes effect, in parts per million. At zero, none of it does.
        /// Otherwise a write is cut to this fraction, a sync starts, and a completion happens without notifying the
        /// process. Values above a million are reserved for the faults `stop` and `hold-thread` of real servers.
        #[serde(default)]
        part: u32,
        /// The downtime. With `None`, the node stays down until it is explicitly restarted.
        #[serde(default)]
        restart_after: Option<Duration>,
    },
    /// Kills a process, and kills it again after each restart.
    CrashLoop {
        /// The node to crash.
        target: Target,
        /// The total number of crashes, including the first.
        times: u32,
        /// How long it is up between two crashes.
        up: Duration,
        /// How long it stays down each time.
        down: Duration,
    },
    /// Erases a node's disk, killing its process if it is up. The next process finds an empty disk, and
    /// [`crate::Context::wiped`] returns true.
    Wipe {
        /// The node to wipe.
        target: Target,
        /// The delay until the restart. For a retired node, the delay until the loss may be noticed, which the harness
        /// must implement.
        after: Duration,
        /// Whether the node stays down permanently, ignoring all restarts.
        #[serde(default)]
        retires: bool,
    },
    /// Restarts a process with the settings of a different version (see [`crate::Context::version`]). A node that is
    /// down gets them at its next start.
    Upgrade {
        /// The node to upgrade.
        target: Target,
        /// The version to restart with.
        version: u32,
        /// How long it is down.
        restart_after: Duration,
    },
    /// Restarts a crashed process from its disk. Skipped if the node is up or retired.
    Restart {
        /// The node to restart.
        node: NodeId,
    },
    /// Pauses a process and queues its events. Its clock and disk keep running.
    Pause {
        /// The node to pause.
        target: Target,
        /// The length of the pause. With `None`, the node stays paused until it is explicitly resumed.
        #[serde(default)]
        resume_after: Option<Duration>,
    },
    /// Resumes a paused process, which first handles its backlog in order. Skipped if it is not paused.
    Resume {
        /// The node to resume.
        node: NodeId,
    },
    // --- clock ---
    /// Moves a node's clock.
    ClockStep {
        /// The node whose clock is stepped.
        target: Target,
        /// The step in nanoseconds. A negative step moves the clock back, saturating at zero.
        by: i64,
    },
    /// Changes the drift of a node's clock.
    ClockDrift {
        /// The node whose clock drifts.
        target: Target,
        /// The new drift in parts per million, at most 500,000 in either direction.
        ppm: i32,
        /// How long the drift lasts. Where several overlap on one clock, the latest applies. With `None`, it replaces
        /// them all and becomes the rate that later ones return to. With zero, it ends the latest one with this rate
        /// early, and leaves the others.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        lasts: Option<Duration>,
    },
    /// Freezes a node's clock. Skipped if it is already frozen.
    ClockFreeze {
        /// The node whose clock is frozen.
        target: Target,
        /// The length of the freeze. With `None`, it lasts until the faults end.
        #[serde(default)]
        lasts: Option<Duration>,
        /// Whether the clock makes up the lost time when it thaws, instead of continuing from its frozen reading.
        #[serde(default)]
        leap: bool,
    },
    /// Thaws a frozen clock. Skipped if the clock is running.
    ClockThaw {
        /// The node whose clock is thawed.
        node: NodeId,
        /// Whether the clock jumps forward to make up the lost time.
        #[serde(default)]
        leap: bool,
    },
    // --- disk ---
    /// Injects a disk fault, whether or not the node is up. Skipped if there is nothing to damage.
    Disk {
        /// The node whose disk is affected.
        target: Target,
        /// The fault to inject.
        fault: DiskFault,
    },
    /// Ends a disk's temporary faults. Existing damage remains. Skipped if no fault is active.
    MendDisk {
        /// The node whose disk is repaired.
        node: NodeId,
    },
    // --- all ---
    /// Ends all faults: see [`crate::World::heal`].
    Heal,
}

impl FaultAction {
    /// Returns the action's target, if it has one.
    pub fn target(&self) -> Option<Target> {
        match self {
            Self::Isolate { target, .. }
            | Self::HoldAround { target, .. }
            | Self::ImpairAround { target, .. }
            | Self::Crash { target, .. }
            | Self::CrashAtDisk { target, .. }
            | Self::CrashLoop { target, .. }
            | Self::Wipe { target, .. }
            | Self::Upgrade { target, .. }
            | Self::ClockFreeze { target, .. }
            | Self::Pause { target, .. }
            | Self::ClockStep { target, .. }
            | Self::ClockDrift { target, .. }
            | Self::Disk { target, .. } => Some(*target),
            _ => None,
        }
    }

    /// Returns this action retargeted at `node`, or unchanged if it has no target.
    #[must_use]
    pub fn aimed(mut self, node: NodeId) -> Self {
        match &mut self {
            Self::Isolate { target, .. }
            | Self::HoldAround { target, .. }
            | Self::ImpairAround { target, .. }
            | Self::Crash { target, .. }
            | Self::CrashAtDisk { target, .. }
            | Self::CrashLoop { target, .. }
            | Self::Wipe { target, .. }
            | Self::Upgrade { target, .. }
            | Self::ClockFreeze { target, .. }
            | Self::Pause { target, .. }
            | Self::ClockStep { target, .. }
            | Self::ClockDrift { target, .. }
            | Self::Disk { target, .. } => *target = Target::Node(node),
            _ => {}
        }
        self
    }

    /// Returns the name of the action in plans and reports.
    pub const fn kind(&self) -> &'static str {
        match self {
            Self::Cut { .. } => "cut",
            Self::Mend { .. } => "mend",
            Self::Isolate { .. } => "isolate",
            Self::Crash { .. } => "crash",
            Self::CrashAtDisk { .. } if Stop::of(self).is_some() => json::STOP,
            Self::CrashAtDisk { .. } if ThreadHold::of(self).is_some() => json::HOLD_THREAD,
            Self::CrashAtDisk { .. } => "crash-at-disk",
            Self::CrashLoop { .. } => "crash-loop",
            Self::Wipe { .. } => "wipe",
            Self::Upgrade { .. } => "upgrade",
            Self::Restart { .. } => "restart",
            Self::Pause { .. } => "pause",
            Self::Resume { .. } => "resume",
            Self::ClockStep { .. } => "clock-step",
            Self::ClockDrift { .. } => "clock-drift",
            Self::ClockFreeze { .. } => "clock-freeze",
            Self::ClockThaw { .. } => "clock-thaw",
            Self::Hold { .. } => "hold",
            Self::HoldAround { .. } => "hold-around",
            Self::Release { .. } => "release",
            Self::Impair { .. } => "impair",
            Self::ImpairAround { .. } => "impair-around",
            Self::Restore { .. } => "restore",
            Self::Replay { .. } => "replay",
            Self::Network { .. } => "network",
            Self::Disk { .. } => "disk",
            Self::MendDisk { .. } => "mend-disk",
            Self::Heal => "heal",
        }
    }
}
