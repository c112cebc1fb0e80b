//! Faults as data: actions, their targets and their times.
//!
//! This module defines the actions, and says all that depends on their kind, except what they do: [`crate::world`]
//! applies them. Submodules cover targets and validation. A plan is a list of [`PlannedFault`], in any order.

mod check;
mod description;
mod stamp;
mod target;
#[cfg(test)]
mod tests;

pub use check::FaultError;
pub use description::{Description, Hazard};
pub use target::{HoldFilter, OneWay, Target};

use crate::call::{CallOrder, Strike};
use crate::digest::Stamp;
use crate::disk::{DiskFault, FaultAim};
use crate::exposure::Domain::{Clock, Disk, Network, Process};
use crate::exposure::FaultClass;
use crate::id::{Endpoint, NodeId};
use crate::network::{CutId, Impairment, NetworkConfig};
use crate::supervisor::{Stop, StopSignal, ThreadHold};
use crate::time::{Duration, Time};
use serde::{Deserialize, Serialize};
use stamp::{stamp_held, stamp_impairment, stamp_network, stamp_sides};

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

/// What [`World::apply`](crate::World::apply) takes. A bare action converts into one that leaves its aim to chance.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AimedAction {
    pub(crate) action: FaultAction,
    pub(crate) aim: FaultAim,
}

impl From<FaultAction> for AimedAction {
    fn from(action: FaultAction) -> Self {
        action.with_aim(FaultAim::default())
    }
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
#[serde(tag = "kind", rename_all = "kebab-case", deny_unknown_fields)]
#[serde(expecting = "a fault, as an object with a `kind`")]
#[non_exhaustive]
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
        /// process.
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
        /// On a node with a supervisor, the position of the only process to upgrade. That one must be running.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        process: Option<u16>,
        /// The version to restart with.
        version: u32,
        /// How long it is down.
        restart_after: Duration,
    },
    /// Has a node's supervisor signal processes, and later start them again. The node stays up.
    Stop(Stop),
    /// Has a node's supervisor hold the thread that has last reached a situation. No action ends the hold.
    HoldThread(ThreadHold),
    /// Has the host of real programs strike one call. This is no event of the world.
    Call(Box<Strike>),
    /// Has that host wait for calls that match a pattern. A run plan has the strikes that this has led to in its place.
    AwaitCall(Box<CallOrder>),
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

/// Defines [`FaultAction::describe`] from the arms of its match, and the list in which names are looked up.
macro_rules! describe_actions {
    ($($action:pat => $description:expr,)+) => {
        const DESCRIPTIONS: &[Description] = &[$($description),+];

        impl FaultAction {
            /// Returns the facts about this kind of action.
            pub const fn describe(&self) -> &'static Description {
                match self {
                    $($action => &const { $description },)+
                }
            }
        }
    };
}

describe_actions! {
    Self::Cut { .. } => Description::new(Network, "cut"),
    Self::Mend { .. } => Description::end(Network, "mend"),
    Self::Isolate { .. } => Description::new(Network, "isolate"),
    Self::Hold { .. } => Description::new(Network, "hold"),
    Self::HoldAround { chosen: HoldFilter { count: None, .. }, .. } => Description::new(Network, "hold-around"),
    Self::HoldAround { .. } => Description {
        sort: "hold-some",
        ..Description::new(Network, "hold-around")
    },
    Self::Release { .. } => Description::end(Network, "release"),
    Self::Impair { .. } => Description::new(Network, "impair"),
    Self::ImpairAround { .. } => Description::new(Network, "impair-around"),
    Self::Restore { .. } => Description::end(Network, "restore"),
    Self::Replay { .. } => Description {
        evidence: &[FaultClass::Replay],
        ..Description::new(Network, "replay")
    },
    Self::Network { .. } => Description::new(Network, "network"),

    Self::Crash { .. } => Description {
        may_outlast_healing: true,
        ..Description::outage("crash")
    },
    Self::CrashAtDisk { .. } => Description {
        // The shrinker turns one into the other, to make a crash hit the same write after an edit.
        sort: "crash",
        evidence: &[FaultClass::DiskCrash, FaultClass::CutWrite],
        wording: Some("is set to lose power during a disk operation"),
        ..Description::outage("crash-at-disk")
    },
    Self::CrashLoop { .. } => Description::outage("crash-loop"),
    Self::Wipe { .. } => Description {
        evidence: &[FaultClass::Wipe],
        hazard: Some(Hazard::Wipe),
        ..Description::outage("wipe")
    },
    Self::Upgrade { .. } => Description {
        evidence: &[FaultClass::Upgrade],
        ..Description::outage("upgrade")
    },
    Self::Stop(_) => Description {
        hazard: Some(Hazard::Restart),
        ..Description::new(Process, "stop")
    },
    Self::HoldThread(_) => Description::new(Process, "hold-thread"),
    Self::Call(_) => Description {
        evidence: &[FaultClass::Call],
        ..Description::new(Process, "call")
    },
    Self::AwaitCall(_) => Description {
        sort: "call",
        evidence: &[FaultClass::Call],
        ..Description::new(Process, "await-call")
    },
    Self::Restart { .. } => Description::end(Process, "restart"),
    Self::Pause { .. } => Description::lasting(Process, "pause", &[FaultClass::Pause]),
    Self::Resume { .. } => Description::end(Process, "resume"),
    Self::Heal => Description::end(Process, "heal"),

    Self::ClockStep { .. } => Description {
        evidence: &[FaultClass::ClockStep],
        hazard: Some(Hazard::ClockJump),
        ..Description::new(Clock, "clock-step")
    },
    // The first ends the latest drift of its rate. The second sets one clock back to the true rate for good.
    Self::ClockDrift { lasts: Some(Duration::ZERO), .. }
    | Self::ClockDrift { target: Target::Node(_), ppm: 0, lasts: None } => Description::end(Clock, "clock-drift"),
    Self::ClockDrift { .. } => Description {
        evidence: &[FaultClass::ClockDrift],
        ..Description::new(Clock, "clock-drift")
    },
    Self::ClockFreeze { .. } => Description {
        hazard: Some(Hazard::ClockStop),
        wording: Some("its clock freezes"),
        ..Description::lasting(Clock, "clock-freeze", &[FaultClass::ClockFreeze])
    },
    Self::ClockThaw { .. } => Description {
        wording: Some("its clock runs again"),
        ..Description::end(Clock, "clock-thaw")
    },

    Self::Disk { fault: DiskFault::Error { .. }, .. } => Description {
        wording: Some("its disk fails every sync"),
        ..Description::lasting(Disk, "disk-error", &[FaultClass::SyncError])
    },
    Self::Disk { fault: DiskFault::Full { .. }, .. } => Description {
        wording: Some("its disk is full"),
        ..Description::lasting(Disk, "disk-full", &[FaultClass::DiskFull])
    },
    Self::Disk { fault: DiskFault::Stall { .. }, .. } => Description {
        wording: Some("its disk stalls"),
        ..Description::lasting(Disk, "disk-stall", &[FaultClass::DiskStall])
    },
    Self::Disk { fault: DiskFault::Lie { .. }, .. } => Description {
        hazard: Some(Hazard::Lie),
        wording: Some("its disk falsely reports writes as durable"),
        ..Description::lasting(Disk, "disk-lie", &[FaultClass::LyingSync])
    },
    Self::Disk { fault: DiskFault::Rot, .. } => Description {
        wording: Some("bits flip on its disk"),
        ..Description::rot("disk-rot")
    },
    Self::Disk { fault: DiskFault::RotTail, .. } => Description {
        wording: Some("bits flip near the end of its file"),
        ..Description::rot("disk-rot-tail")
    },
    Self::Disk { fault: DiskFault::Unreadable, .. } => Description {
        wording: Some("a sector of its disk cannot be read any more"),
        ..Description::rot("disk-unreadable")
    },
    Self::Disk { fault: DiskFault::Misdirect, .. } => Description {
        evidence: &[FaultClass::MisdirectedWrite],
        hazard: Some(Hazard::Misdirect),
        wording: Some("its disk will put the next write in the wrong place"),
        ..Description::new(Disk, "disk-misdirect")
    },
    Self::MendDisk { .. } => Description::end(Disk, "mend-disk"),
}

/// The pattern that binds the target of any action that has one. Like the next two, it serves `&` and `&mut` alike.
macro_rules! with_target {
    ($target:pat) => {
        Self::Isolate { target: $target, .. }
            | Self::HoldAround { target: $target, .. }
            | Self::ImpairAround { target: $target, .. }
            | Self::Crash { target: $target, .. }
            | Self::CrashAtDisk { target: $target, .. }
            | Self::CrashLoop { target: $target, .. }
            | Self::Wipe { target: $target, .. }
            | Self::Upgrade { target: $target, .. }
            | Self::Stop(Stop { target: $target, .. })
            | Self::HoldThread(ThreadHold { target: $target, .. })
            | Self::Pause { target: $target, .. }
            | Self::ClockStep { target: $target, .. }
            | Self::ClockDrift { target: $target, .. }
            | Self::ClockFreeze { target: $target, .. }
            | Self::Disk { target: $target, .. }
    };
}

/// The pattern that binds the node of any action that names one.
macro_rules! with_node {
    ($node:ident) => {
        with_target!(Target::Node($node))
            | Self::Restart { node: $node }
            | Self::Resume { node: $node }
            | Self::ClockThaw { node: $node, .. }
            | Self::MendDisk { node: $node }
    };
}

/// The pattern that binds the length of any fault that has one, and is a single condition for all of that time.
macro_rules! with_length {
    ($length:ident) => {
        Self::Crash { restart_after: Some($length), .. }
            | Self::CrashAtDisk { restart_after: Some($length), .. }
            | Self::Stop(Stop { restart_after: Some($length), .. })
            | Self::HoldThread(ThreadHold { resume_after: Some($length), .. })
            | Self::Pause { resume_after: Some($length), .. }
            | Self::ClockDrift { lasts: Some($length @ Duration(1..)), .. }
            | Self::ClockFreeze { lasts: Some($length), .. }
            | Self::Disk {
                fault: DiskFault::Error { lasts: $length }
                    | DiskFault::Full { lasts: $length }
                    | DiskFault::Stall { lasts: $length }
                    | DiskFault::Lie { lasts: $length },
                ..
            }
    };
}

impl FaultAction {
    /// Returns the name of the action in plans and reports.
    pub const fn kind(&self) -> &'static str {
        match self {
            Self::Disk { .. } => "disk",
            _ => self.describe().name,
        }
    }

    /// Returns the action's target, if it has one.
    pub fn target(&self) -> Option<Target> {
        match self {
            with_target!(target) => Some(*target),
            _ => None,
        }
    }

    /// Returns this action retargeted at `node`, or unchanged if it has no target.
    #[must_use]
    pub fn aimed(mut self, node: NodeId) -> Self {
        if let with_target!(target) = &mut self {
            *target = Target::Node(node);
        }
        self
    }

    /// Returns this action, narrowed down by `aim`.
    pub fn with_aim(self, aim: FaultAim) -> AimedAction {
        AimedAction { action: self, aim }
    }

    /// Returns the one node that the action names. A target that the run chooses, such as the primary, names none.
    #[expect(clippy::unnested_or_patterns, reason = "the macros join their patterns")]
    pub fn node(&self) -> Option<NodeId> {
        match self {
            with_node!(node) => Some(*node),
            Self::Call(strike) => strike.node,
            _ => None,
        }
    }

    /// Like [`node`](Self::node), for changing it.
    #[expect(clippy::unnested_or_patterns, reason = "the macros join their patterns")]
    pub fn node_mut(&mut self) -> Option<&mut NodeId> {
        match self {
            with_node!(node) => Some(node),
            Self::Call(strike) => strike.node.as_mut(),
            _ => None,
        }
    }

    /// Returns the time after which the fault ends by itself, if it is a single condition that does.
    pub fn length(&self) -> Option<Duration> {
        match self {
            with_length!(length) => Some(*length),
            _ => None,
        }
    }

    /// Like [`length`](Self::length), for changing it.
    pub fn length_mut(&mut self) -> Option<&mut Duration> {
        match self {
            with_length!(length) => Some(length),
            _ => None,
        }
    }

    /// Returns the ID of the cut, the hold or the impairment that the action begins.
    pub fn link_id(&self) -> Option<CutId> {
        match self.end(None)? {
            Self::Mend { id } | Self::Release { id } | Self::Restore { id } => Some(id),
            _ => None,
        }
    }

    /// Returns the action that ends this fault on the `node` that it has hit, if there is one. The fault may also end
    /// sooner by itself.
    pub fn end(&self, node: Option<NodeId>) -> Option<Self> {
        Some(match *self {
            Self::Cut { id, .. } | Self::Isolate { id, .. } => Self::Mend { id },
            Self::Hold { id, .. } | Self::HoldAround { id, .. } => Self::Release { id },
            Self::Impair { id, .. } | Self::ImpairAround { id, .. } => Self::Restore { id },
            Self::Crash { .. } | Self::CrashAtDisk { .. } | Self::Stop(_) => Self::Restart { node: node? },
            Self::Pause { .. } => Self::Resume { node: node? },
            Self::ClockFreeze { leap, .. } => Self::ClockThaw { node: node?, leap },
            Self::ClockDrift { target, ppm, .. } if self.length().is_some() => Self::ClockDrift {
                target: node.map_or(target, Target::Node),
                ppm,
                lasts: Some(Duration::ZERO),
            },
            Self::Disk { .. } if self.length().is_some() => Self::MendDisk { node: node? },
            _ => return None,
        })
    }

    /// Folds the action into the digest. The caller folds in the resolved target.
    pub(crate) fn stamp(&self, stamp: &mut Stamp<'_>) {
        stamp.str(self.kind());
        match self {
            Self::Cut { id, from, to, one_way } => {
                stamp.u32(id.0);
                stamp_sides(from, to, stamp);
                stamp.bool(*one_way);
            }
            Self::Hold {
                id,
                from,
                to,
                one_way,
                chosen,
            } => {
                stamp.u32(id.0);
                stamp_sides(from, to, stamp);
                stamp.bool(*one_way);
                stamp_held(chosen, stamp);
            }
            Self::HoldAround {
                id,
                one_way,
                with_clients,
                chosen,
                ..
            } => {
                stamp.u32(id.0);
                stamp.u8(*one_way as u8);
                stamp.bool(*with_clients);
                stamp_held(chosen, stamp);
            }
            Self::Impair {
                id,
                from,
                to,
                one_way,
                by,
            } => {
                stamp.u32(id.0);
                stamp_sides(from, to, stamp);
                stamp.bool(*one_way);
                stamp_impairment(by, stamp);
            }
            Self::ImpairAround {
                id,
                one_way,
                with_clients,
                by,
                ..
            } => {
                stamp.u32(id.0);
                stamp.u8(*one_way as u8);
                stamp.bool(*with_clients);
                stamp_impairment(by, stamp);
            }
            Self::Replay { count } => stamp.u32(*count),
            Self::Mend { id } | Self::Release { id } | Self::Restore { id } => stamp.u32(id.0),
            Self::Isolate {
                id,
                one_way,
                with_clients,
                keeps,
                ..
            } => {
                stamp.u32(id.0);
                stamp.u8(*one_way as u8);
                stamp.bool(*with_clients);
                if *keeps > 0 {
                    stamp.u16(*keeps);
                }
            }
            Self::Crash {
                restart_after: span, ..
            }
            | Self::Pause { resume_after: span, .. }
            | Self::HoldThread(ThreadHold { resume_after: span, .. }) => {
                stamp.option_u64(span.map(Duration::as_nanos));
            }
            Self::Stop(stop) => {
                stamp.option_u64(stop.process.map(u64::from));
                stamp.bool(stop.is_of_child);
                stamp.u8(match stop.signal {
                    StopSignal::Term => 0,
                    StopSignal::Kill => 1,
                    StopSignal::Other(number) => 1 + number,
                });
                stamp.option_u64(stop.restart_after.map(Duration::as_nanos));
            }
            Self::CrashAtDisk {
                skip,
                part,
                restart_after,
                ..
            } => {
                stamp.u32(*skip);
                stamp.u32(*part);
                stamp.option_u64(restart_after.map(Duration::as_nanos));
            }
            Self::CrashLoop { times, up, down, .. } => {
                stamp.u32(*times);
                stamp.u64(up.0);
                stamp.u64(down.0);
            }
            Self::Wipe { after, retires, .. } => {
                stamp.u64(after.0);
                stamp.bool(*retires);
            }
            Self::Upgrade {
                process,
                version,
                restart_after,
                ..
            } => {
                if let Some(process) = process {
                    stamp.u16(*process);
                }
                stamp.u32(*version);
                stamp.u64(restart_after.0);
            }
            Self::ClockFreeze { lasts, leap, .. } => {
                stamp.option_u64(lasts.map(Duration::as_nanos));
                stamp.bool(*leap);
            }
            Self::Restart { node } | Self::Resume { node } | Self::MendDisk { node } => stamp.u16(node.0),
            Self::ClockThaw { node, leap } => {
                stamp.u16(node.0);
                stamp.bool(*leap);
            }
            Self::ClockStep { by, .. } => stamp.u64(*by as u64),
            Self::ClockDrift { ppm, lasts, .. } => {
                stamp.u32(*ppm as u32);
                if let Some(lasts) = lasts {
                    stamp.u64(lasts.as_nanos());
                }
            }
            Self::Network { config } => stamp_network(config, stamp),
            Self::Disk { fault, .. } => fault.stamp(stamp),
            // The host folds in each strike as it hits.
            Self::Heal | Self::Call(_) | Self::AwaitCall(_) => {}
        }
    }
}
