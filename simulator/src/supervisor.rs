//! Faults of the processes of a node that is a whole machine. This is no stable interface.
//!
//! Such a node has a [`Supervisor`], which stops, pauses and restarts its processes while its kernel goes on. The world
//! only chooses the node, gives the supervisor an [`Order`], and fires the node's timer so that it is carried out.

mod signal;

pub use signal::{StopSignal, UnknownSignal};

use crate::fault::{Description, Target};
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

    /// Returns whether the node has a process that no fault may stop or pause, such as a mock. A crash of the node then
    /// kills only its other processes, and the other faults of a whole machine pass it by.
    fn has_fixture(&self) -> bool {
        false
    }

    /// Returns the signal with which an order would begin, if all its victims get the same.
    fn find_signal(&self, _order: &Order) -> Option<StopSignal> {
        None
    }

    /// Learns of a fault that hits the whole node or its links, and so is no order.
    fn note_fault(&self, _fault: &'static Description) {}

    /// Takes an order, which is carried out in the node's next event.
    fn take(&self, order: Order);
}

/// What a fault asks of a supervisor.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Order {
    /// Stop processes. The target has been resolved to this node.
    Stop(Stop),
    /// Stop the processes that have two commands with their stop signals, and start them with that of this version.
    Upgrade {
        /// The position of the only one to upgrade. The version of its node then stays as it is.
        process: Option<u16>,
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

/// How a process has ended, from the gentlest way to the harshest.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Shutdown {
    /// It has ended by itself, after its stop signal or with the exit code 0.
    Gentle,
    /// It has had its stop signal and its whole grace period, and was then killed.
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
    /// Whether the signal waits a little for the process to read a request, which it must then still answer.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub awaits_request: bool,
    /// The time from the end of a process to its start. With `None`, it stays down until its node is restarted.
    #[serde(default)]
    pub restart_after: Option<Duration>,
}

impl Stop {
    /// Returns a stop of all processes of a node.
    pub const fn of_all(target: Target, signal: StopSignal, restart_after: Option<Duration>) -> Self {
        Self {
            target,
            process: None,
            is_of_child: false,
            signal,
            awaits_request: false,
            restart_after,
        }
    }
}

/// The fault `hold-thread`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ThreadHold {
    /// The node.
    pub target: Target,
    /// The position of the process whose thread it must be, or `None` for any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub process: Option<u16>,
    /// The length of the hold. With `None`, it lasts until the faults end.
    #[serde(default)]
    pub resume_after: Option<Duration>,
}
