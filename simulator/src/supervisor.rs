//! Faults of the processes of a node that is a whole machine. This is no stable interface.
//!
//! Such a node has a [`Supervisor`], which stops, pauses and restarts its processes while its kernel goes on. The world
//! only chooses the node, gives the supervisor an [`Order`], and fires the node's timer so that it is carried out.

use crate::fault::{FaultAction, Target};
use crate::id::NodeId;
use crate::time::{Duration, Time};
use serde::{Deserialize, Serialize};

/// The part of a node that starts and stops its processes.
pub trait Supervisor {
    /// Returns the names of the running processes that an order to stop, to upgrade or to hold would hit.
    fn list_victims(&self, order: &Order) -> Vec<&'static str>;

    /// Returns whether a fault has stopped a process that has not been started again.
    fn has_stopped_process(&self) -> bool;

    /// Like [`has_stopped_process`](Self::has_stopped_process), but leaves out dependencies. An application has no
    /// quorum with those, so they do not count against `max_down`.
    fn lacks_own_process(&self) -> bool;

    /// Returns whether a process has been started again, and may yet get ready.
    fn has_starting_process(&self) -> bool;

    /// Takes an order, which is carried out in the node's next event.
    fn take(&self, order: Order);
}

/// What a fault asks of a supervisor.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Order {
    /// Stop processes. The target has been resolved to this node.
    Stop(Stop),
    /// Stop the processes that have two commands with `SIGTERM`, and start them with that of this version.
    Upgrade {
        /// As [`Context::version`](crate::Context::version).
        version: u32,
        /// The time from the end of a process to its start.
        restart_after: Duration,
    },
    /// Start the stopped processes, each as soon as it has ended.
    Restart,
    /// The faults are over: restart as above, and let all held threads go on.
    Heal,
    /// Hold the thread that has last reached a situation. The target has been resolved to this node.
    HoldThread(ThreadHold),
    /// Let no thread run. The kernel still accepts connections, and acknowledges what they bring.
    Suspend,
    /// Let the threads run again.
    Resume,
}

/// The signal with which a [`Stop`] begins.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "UPPERCASE")]
pub enum StopSignal {
    /// The process may shut down, as in a deploy.
    #[default]
    Term,
    /// The process ends at once.
    Kill,
}

/// How a process has ended, from the gentlest way to the harshest.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Shutdown {
    /// It has ended by itself, after `SIGTERM` or with the exit code 0.
    Gentle,
    /// It has had `SIGTERM` and its whole grace period, and was then killed.
    Overdue,
    /// It has had no chance to save anything. What it had written is still in the page cache.
    Kill,
    /// What it had not synced may be lost too.
    PowerCut,
}

/// The end of a process, after which it is started again.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Restart {
    /// When the process ended.
    pub at: Time,
    /// Where it ran.
    pub node: NodeId,
    /// How it ended.
    pub shutdown: Shutdown,
    /// Whether it was only a child of a server, which has lived on.
    pub is_of_child: bool,
}

/// The fault `stop`.
///
/// [`FaultAction`] is released and cannot get a variant. So a plan holds a stop as a [`FaultAction::CrashAtDisk`] with
/// a `part` that no release has accepted. Its target and its length are in the usual fields, where the shrinker edits
/// them. In JSON it has the kind `stop`, and the fields below.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Stop {
    /// The node. A role stands for those of its nodes on which the process runs.
    pub target: Target,
    /// The position of the process among those of the system, or `None` for all processes of the node.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub process: Option<u16>,
    /// Whether the signal goes to one child instead, as from the killer that a lack of memory calls.
    #[serde(default, rename = "child", skip_serializing_if = "std::ops::Not::not")]
    pub is_of_child: bool,
    /// The first signal.
    #[serde(default)]
    pub signal: StopSignal,
    /// The time from the end of a process to its start. With `None`, it stays down until its node is restarted.
    #[serde(default)]
    pub restart_after: Option<Duration>,
}

/// The `part` of a stop, without its flags. A real part is at most a million.
const STOP_MARK: u32 = 0x5700_0000;
const KILL_FLAG: u32 = 1;
const CHILD_FLAG: u32 = 2;
/// The `skip` of a stop of all processes. Otherwise that is the position of the process.
const ALL_PROCESSES: u32 = u32::MAX;

impl Stop {
    /// Returns the stop that an action holds, if it holds one.
    pub const fn of(action: &FaultAction) -> Option<Self> {
        match *action {
            FaultAction::CrashAtDisk {
                target,
                skip,
                part,
                restart_after,
            } if part & !(KILL_FLAG | CHILD_FLAG) == STOP_MARK => Some(Self {
                target,
                process: if skip == ALL_PROCESSES { None } else { Some(skip as u16) },
                is_of_child: part & CHILD_FLAG != 0,
                signal: if part & KILL_FLAG == 0 {
                    StopSignal::Term
                } else {
                    StopSignal::Kill
                },
                restart_after,
            }),
            _ => None,
        }
    }

    /// Returns a stop of all processes of a node.
    pub const fn of_all(target: Target, signal: StopSignal, restart_after: Option<Duration>) -> Self {
        Self {
            target,
            process: None,
            is_of_child: false,
            signal,
            restart_after,
        }
    }

    /// Returns the action that holds this stop.
    pub fn to_action(self) -> FaultAction {
        let kill = if self.signal == StopSignal::Kill { KILL_FLAG } else { 0 };
        let child = if self.is_of_child { CHILD_FLAG } else { 0 };
        FaultAction::CrashAtDisk {
            target: self.target,
            skip: self.process.map_or(ALL_PROCESSES, u32::from),
            part: STOP_MARK | kill | child,
            restart_after: self.restart_after,
        }
    }
}

/// The fault `hold-thread`. A plan holds it as it does a [`Stop`], with another `part`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ThreadHold {
    /// The node.
    pub target: Target,
    /// The length of the hold. With `None`, it lasts until the faults end.
    #[serde(default)]
    pub resume_after: Option<Duration>,
}

/// The `part` of a hold of a thread.
const HOLD_MARK: u32 = 0x4800_0000;

impl ThreadHold {
    /// Returns the hold that an action stands for, if it is one.
    pub const fn of(action: &FaultAction) -> Option<Self> {
        match *action {
            FaultAction::CrashAtDisk {
                target,
                part: HOLD_MARK,
                restart_after,
                ..
            } => Some(Self {
                target,
                resume_after: restart_after,
            }),
            _ => None,
        }
    }

    /// Returns the action that stands for this hold.
    pub fn to_action(self) -> FaultAction {
        FaultAction::CrashAtDisk {
            target: self.target,
            skip: 0,
            part: HOLD_MARK,
            restart_after: self.resume_after,
        }
    }
}

impl Order {
    /// Returns the order that an action stands for, if it only has the form of a [`FaultAction::CrashAtDisk`].
    pub fn of(action: &FaultAction) -> Option<Self> {
        let stop = Stop::of(action).map(Self::Stop);
        stop.or_else(|| ThreadHold::of(action).map(Self::HoldThread))
    }
}
