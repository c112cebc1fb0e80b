//! The results of running a world: one [`Step`] per handled event, and the reason for a halt.

use crate::disk::{DiskError, SyncToken};
use crate::id::{ClientId, Endpoint, NodeId};
use crate::network::{CutId, DropReason};
use crate::time::{Duration, Time};

/// One handled event.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Step {
    /// The true time of the event.
    pub time: Time,
    /// The number of the event, as in the trace.
    pub seq: u64,
    /// The node at which the event occurred, if any.
    pub node: Option<NodeId>,
    /// What happened.
    pub kind: StepKind,
}

/// What happened in a step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StepKind {
    /// A node handled a message.
    Delivered {
        /// The node that sent the message.
        from: NodeId,
    },
    /// A message, request or response was dropped on arrival. A drop at send time does not produce a step.
    Dropped {
        /// The endpoint that sent the message.
        from: Endpoint,
        /// The intended receiver.
        to: Endpoint,
        /// The cause of the drop.
        reason: DropReason,
    },
    /// A node handled its timer.
    Timer,
    /// A node handled a completed sync.
    Synced {
        /// The token passed to the sync.
        token: SyncToken,
    },
    /// A node handled a failed sync.
    SyncFailed {
        /// The token passed to the sync.
        token: SyncToken,
        /// The cause of the failure.
        error: DiskError,
    },
    /// A node handled the completion of background work.
    Worked,
    /// A node handled a request.
    Request {
        /// The client that sent the request.
        from: ClientId,
    },
    /// A client handled a response.
    Response {
        /// The node that responded.
        from: NodeId,
        /// The client that received the response.
        client: ClientId,
    },
    /// A client handled its timer.
    ClientTimer {
        /// The client whose timer fired.
        client: ClientId,
    },
    /// A process was killed or exited voluntarily.
    Crashed,
    /// A process started again.
    Restarted,
    /// A process was paused.
    Paused,
    /// A process was resumed.
    Resumed,
    /// A clock was stepped, frozen or thawed, or its drift changed.
    ClockChanged,
    /// A node that is down received new settings for its next start.
    Reconfigured,
    /// A disk fault was injected.
    DiskFaulted,
    /// A disk's temporary faults ended.
    DiskMended,
    /// Links were cut.
    Cut {
        /// The new cut.
        id: CutId,
    },
    /// A cut was healed.
    Mended {
        /// The healed cut.
        id: CutId,
    },
    /// Links started holding messages.
    Held {
        /// The new hold.
        id: CutId,
    },
    /// A hold ended.
    Released {
        /// The released hold.
        id: CutId,
    },
    /// Links were impaired.
    Impaired {
        /// The new impairment.
        id: CutId,
    },
    /// An impairment ended.
    Restored {
        /// The impairment that ended.
        id: CutId,
    },
    /// The network's behaviour changed.
    NetworkChanged,
    /// All faults were ended.
    Healed,
    /// A fault was skipped.
    Skipped {
        /// The reason it could not be applied.
        reason: SkipReason,
    },
}

/// A message between nodes that has set out. One that is lost or cut off as it is sent does not count.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Departure {
    /// The sender.
    pub from: NodeId,
    /// The receiver.
    pub to: NodeId,
    /// The message's [kind](crate::Payload::kind).
    pub kind: &'static str,
}

/// The reason a fault was skipped.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SkipReason {
    /// No live node matches the target.
    NoTarget,
    /// The maximum number of nodes is already down.
    TooManyDown,
    /// The node, or the cut, is not in the state that the fault would change.
    AlreadySo,
    /// The disk has no settled data that could decay.
    NothingSettled,
}

impl SkipReason {
    /// Returns the name used in traces.
    pub const fn name(self) -> &'static str {
        match self {
            Self::NoTarget => "no-target",
            Self::TooManyDown => "too-many-down",
            Self::AlreadySo => "already-so",
            Self::NothingSettled => "nothing-settled",
        }
    }
}

/// The reason a world cannot continue. This is not in itself a failure of the system under test, though the system may
/// have caused it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Halt {
    /// More events are queued than the configuration allows.
    #[error(
        "the world halted at {at} with {queued} events queued, its limit: the system under test sends more than it handles, \
         or raise `WorldConfig::max_queued`"
    )]
    QueueFull {
        /// The true time of the halt.
        at: Time,
        /// How many events were queued.
        queued: usize,
    },
    /// A process wrote more than a disk holds.
    #[error(
        "the world halted at {at}: {node} wrote as far as byte {end}, or kept too much unsynced, and its disk holds \
         {max_bytes} bytes from where its file begins: discard old data sooner, or raise `DiskConfig::max_bytes`"
    )]
    DiskFull {
        /// The node that wrote too much.
        node: NodeId,
        /// The true time of the halt.
        at: Time,
        /// One past the last byte of the write.
        end: u64,
        /// The disk's capacity in bytes.
        max_bytes: u64,
    },
    /// Events follow one another without time passing.
    #[error(
        "the world halted at {at} after {events} events in that one instant: a process or client sets its timer to now each time it fires"
    )]
    Livelock {
        /// The true time of the halt.
        at: Time,
        /// The number of events at that instant.
        events: u64,
    },
}

impl Halt {
    /// Returns the time of the halt.
    pub const fn at(&self) -> Time {
        match self {
            Self::QueueFull { at, .. } | Self::DiskFull { at, .. } | Self::Livelock { at, .. } => *at,
        }
    }

    /// Returns how long the world had run.
    pub const fn after(&self) -> Duration {
        Duration(self.at().0)
    }
}

/// What a node sends and receives in one step, for aiming faults at the leader. This is no stable interface.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Traffic {
    /// The receiver of each message that the node itself has sent, whatever became of it.
    pub recipients: Vec<NodeId>,
    /// Whether the step delivered a message that the sender's transport had sent on its own.
    pub is_arrival_from_transport: bool,
}
