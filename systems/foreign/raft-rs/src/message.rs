//! The library's messages between servers, and client requests and responses.

use super::log::encoded;
use raft::eraftpb::{Message, MessageType};
use serde::ser::{Serialize, SerializeMap, Serializer};
use squall::prelude::*;

/// A library message, wrapped so that the simulator can carry it.
#[derive(Clone, Debug)]
pub struct RaftMessage(pub Message);

/// The message kinds that a `hold` fault can select.
pub const KINDS: [&str; 15] = [
    "propose",
    "append",
    "append-response",
    "request-vote",
    "vote-response",
    "snapshot",
    "heartbeat",
    "heartbeat-response",
    "transfer-leader",
    "timeout-now",
    "read-index",
    "read-index-response",
    "pre-vote",
    "pre-vote-response",
    "local",
];

impl Payload for RaftMessage {
    fn kind(&self) -> &'static str {
        KINDS[match self.0.get_msg_type() {
            MessageType::MsgPropose => 0,
            MessageType::MsgAppend => 1,
            MessageType::MsgAppendResponse => 2,
            MessageType::MsgRequestVote => 3,
            MessageType::MsgRequestVoteResponse => 4,
            MessageType::MsgSnapshot => 5,
            MessageType::MsgHeartbeat => 6,
            MessageType::MsgHeartbeatResponse => 7,
            MessageType::MsgTransferLeader => 8,
            MessageType::MsgTimeoutNow => 9,
            MessageType::MsgReadIndex => 10,
            MessageType::MsgReadIndexResp => 11,
            MessageType::MsgRequestPreVote => 12,
            MessageType::MsgRequestPreVoteResponse => 13,
            _ => 14,
        }]
    }

    fn stamp(&self, stamp: &mut Stamp<'_>) {
        stamp.bytes(&encoded(&self.0));
    }

    fn size(&self) -> u64 {
        use protobuf::Message as _;
        self.0.compute_size().into()
    }
}

/// Serializes the non-default fields for traces, under the library's names.
impl Serialize for RaftMessage {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let message = &self.0;
        let numbers = [
            ("term", message.term),
            ("log_term", message.log_term),
            ("index", message.index),
            ("commit", message.commit),
            ("reject_hint", message.reject_hint),
            ("entries", message.entries.len() as u64),
            ("snapshot", message.get_snapshot().get_metadata().index),
        ];
        let mut map = serializer.serialize_map(None)?;
        for (name, number) in numbers.into_iter().filter(|(_, number)| *number > 0) {
            map.serialize_entry(name, &number)?;
        }
        if message.reject {
            map.serialize_entry("reject", &true)?;
        }
        map.end()
    }
}

/// A request from a client or operator.
#[derive(Clone, Debug, serde::Serialize)]
pub struct Request {
    /// The sender's session.
    pub session: u32,
    /// Its number within the session.
    pub sequence: u64,
    /// The operation to execute.
    pub operation: Operation,
}

/// The response to a request.
#[derive(Clone, Debug, serde::Serialize)]
pub struct Response {
    /// The request's sequence number.
    pub sequence: u64,
    /// The result of the operation.
    pub reply: Reply,
    /// The server's applied index when it responded.
    pub applied: u64,
}

impl Payload for Request {}
impl Payload for Response {}
