//! The events in the queue: in-flight messages, timers, completions and scheduled faults.
//!
//! This module only defines the types. `kernel` schedules events and [`crate::world`] dispatches them.

use crate::disk::{DiskError, FileId, Inode, SyncToken};
use crate::id::{ClientId, Endpoint, NodeId};
use crate::network::{DropReason, MessageTag};
use crate::process::Payload;
use crate::random::Stream;
use crate::time::{Duration, LocalTime};
use serde::Serialize;

/// The digest's placeholder for "no endpoint".
pub(crate) const NO_ENDPOINT: u16 = u16::MAX;

/// Returns the endpoint's number in the digest. The entry kind implies whether it is a node or a client.
pub(crate) fn party(endpoint: Endpoint) -> u16 {
    match endpoint {
        Endpoint::Node(node) => node.0,
        Endpoint::Client(client) => client.0,
    }
}

/// A payload with its sender and receiver.
#[derive(Clone, Debug)]
// With a shorter tag, the compiler would copy the padding behind the ends with the payload, and so stall each send.
#[repr(u32)]
pub(crate) enum Message<M, Q, R> {
    Peer { from: NodeId, to: NodeId, message: M },
    Request { from: ClientId, to: NodeId, request: Q },
    Response { from: NodeId, to: ClientId, response: R },
}

impl<M: Payload, Q: Payload, R: Payload> Message<M, Q, R> {
    #[inline]
    pub fn ends(&self) -> (Endpoint, Endpoint) {
        match *self {
            Self::Peer { from, to, .. } => (from.into(), to.into()),
            Self::Request { from, to, .. } => (from.into(), to.into()),
            Self::Response { from, to, .. } => (from.into(), to.into()),
        }
    }

    /// The kind of its payload.
    pub fn kind(&self) -> &'static str {
        match self {
            Self::Peer { message, .. } => message.kind(),
            Self::Request { request, .. } => request.kind(),
            Self::Response { response, .. } => response.kind(),
        }
    }

    /// The size of its payload in bytes.
    pub fn size(&self) -> u64 {
        match self {
            Self::Peer { message, .. } => message.size(),
            Self::Request { request, .. } => request.size(),
            Self::Response { response, .. } => response.size(),
        }
    }

    /// Returns the message decoded from a corrupted frame, or `None` if the receiver rejects the frame.
    pub fn damaged(self, stream: &mut Stream) -> Option<Self> {
        match self {
            Self::Peer { from, to, message } => message.damaged(stream).map(|message| Self::Peer { from, to, message }),
            Self::Request { from, to, request } => {
                request
                    .damaged(stream)
                    .map(|request| Self::Request { from, to, request })
            }
            Self::Response { from, to, response } => {
                response
                    .damaged(stream)
                    .map(|response| Self::Response { from, to, response })
            }
        }
    }

    /// Returns the fields of a trace event about this message.
    pub fn fields(&self) -> MessageFields<'_, M, Q, R> {
        let (from, to) = self.ends();
        MessageFields {
            copy: None,
            from,
            message: match self {
                Self::Peer { message, .. } => PayloadRef::Peer(message),
                Self::Request { request, .. } => PayloadRef::Request(request),
                Self::Response { response, .. } => PayloadRef::Response(response),
            },
            reason: None,
            to,
            kind: self.kind(),
        }
    }

    pub fn drop_fields(&self, reason: DropReason) -> MessageFields<'_, M, Q, R> {
        MessageFields {
            reason: Some(reason.name()),
            ..self.fields()
        }
    }
}

/// The trace fields of a message, sorted by name.
#[derive(Serialize)]
pub(crate) struct MessageFields<'a, M, Q, R> {
    #[serde(skip_serializing_if = "Option::is_none")]
    copy: Option<bool>,
    from: Endpoint,
    message: PayloadRef<'a, M, Q, R>,
    #[serde(skip_serializing_if = "Option::is_none")]
    reason: Option<&'static str>,
    to: Endpoint,
    #[serde(rename = "type")]
    kind: &'static str,
}

impl<M, Q, R> MessageFields<'_, M, Q, R> {
    /// Sets the flag that marks a duplicate.
    pub fn of_copy(mut self, is_copy: bool) -> Self {
        self.copy = is_copy.then_some(true);
        self
    }
}

#[derive(Serialize)]
#[serde(untagged)]
enum PayloadRef<'a, M, Q, R> {
    Peer(&'a M),
    Request(&'a Q),
    Response(&'a R),
}

/// The trace fields of a write. Frequent events have a struct, which is written faster than a `trace::object`.
#[derive(Serialize)]
pub(crate) struct WriteFields {
    /// `None` for the main file.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub file: Option<FileId>,
    pub len: usize,
    pub offset: u64,
}

/// The trace fields of a sync's start or end.
#[derive(Serialize)]
pub(crate) struct SyncFields {
    /// `None` for the main file, and at the end.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub file: Option<FileId>,
    pub token: SyncToken,
}

/// The trace fields of a node's timer.
#[derive(Serialize)]
pub(crate) struct TimerFields {
    pub local: LocalTime,
}

/// A message that has been sent and not yet delivered.
#[derive(Clone, Debug)]
pub(crate) struct InFlightMessage<M, Q, R> {
    pub message: Message<M, Q, R>,
    /// The trace number of the send.
    pub cause: u64,
    /// The message's sequence number on its link.
    pub order: u32,
    /// Whether the message is a copy or is corrupted.
    pub tag: MessageTag,
}

/// An entry in the event queue.
#[derive(Clone, Debug)]
pub(crate) enum Event<M, Q, R> {
    Message(InFlightMessage<M, Q, R>),
    /// A message delayed by an impaired link arrives, unless the link was restored earlier.
    LateMessage {
        link: u32,
        number: u64,
    },
    Timer {
        node: NodeId,
        generation: u32,
    },
    ClientTimer {
        client: ClientId,
        generation: u32,
    },
    SyncDone {
        node: NodeId,
        incarnation: u32,
        file: Inode,
    },
    /// A resumed node handles the next event in its backlog.
    Drain {
        node: NodeId,
    },
    /// A fault of the plan, unless the world was healed since.
    Planned {
        index: u32,
    },
    /// A disk stall ends, unless the disk has since been repaired or stalled again.
    DiskFreed {
        node: NodeId,
        stalls: u32,
    },
    /// A process exits voluntarily and is later restarted, unless it has crashed since.
    Exit {
        node: NodeId,
        incarnation: u32,
        restart_after: Duration,
    },
    /// The end of a crash, unless the node was restarted or crashed again since.
    Revival {
        node: NodeId,
        incarnation: u32,
    },
    /// The next crash of a crash loop, unless the node has crashed or the loop has ended since.
    LoopCrash {
        node: NodeId,
        incarnation: u32,
    },
    /// A clock freeze ends, unless the clock has been thawed since.
    Thaw {
        node: NodeId,
        freezes: u32,
        leap: bool,
    },
    /// A temporary clock drift ends, unless it has been replaced since.
    DriftOver {
        node: NodeId,
    },
    /// A piece of background work finishes, unless the process has crashed since.
    Worked {
        node: NodeId,
        incarnation: u32,
        token: u64,
        cause: u64,
    },
    /// The end of a pause, unless the node was resumed or crashed since.
    Wakeup {
        node: NodeId,
        pauses: u32,
    },
}

/// An event that is due at a node. It is handled immediately, or when a paused node resumes.
#[derive(Clone, Debug)]
pub(crate) enum NodeEvent<M, Q, R> {
    Message(InFlightMessage<M, Q, R>),
    Timer {
        generation: u32,
    },
    Synced {
        token: SyncToken,
        error: Option<DiskError>,
        cause: u64,
    },
    Worked {
        token: u64,
        cause: u64,
    },
}
