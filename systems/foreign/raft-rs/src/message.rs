//! The library's messages between servers.

use super::log::encoded;
use raft::eraftpb::{Message, MessageType};
use serde::ser::{Serialize, SerializeMap, Serializer};
use squall::prelude::*;

/// A library message, wrapped so that the simulator can carry it.
#[derive(Clone, Debug)]
pub struct RaftMessage(pub Message);

const KINDS: [(MessageType, &str); 14] = [
    (MessageType::MsgPropose, "propose"),
    (MessageType::MsgAppend, "append"),
    (MessageType::MsgAppendResponse, "append-response"),
    (MessageType::MsgRequestVote, "request-vote"),
    (MessageType::MsgRequestVoteResponse, "vote-response"),
    (MessageType::MsgSnapshot, "snapshot"),
    (MessageType::MsgHeartbeat, "heartbeat"),
    (MessageType::MsgHeartbeatResponse, "heartbeat-response"),
    (MessageType::MsgTransferLeader, "transfer-leader"),
    (MessageType::MsgTimeoutNow, "timeout-now"),
    (MessageType::MsgReadIndex, "read-index"),
    (MessageType::MsgReadIndexResp, "read-index-response"),
    (MessageType::MsgRequestPreVote, "pre-vote"),
    (MessageType::MsgRequestPreVoteResponse, "pre-vote-response"),
];

/// Returns the message kinds that a `hold` fault can select.
pub(crate) fn list_kinds() -> &'static [&'static str] {
    Vec::from_iter(KINDS.iter().map(|(_, name)| *name).chain(["local"])).leak()
}

impl Payload for RaftMessage {
    fn kind(&self) -> &'static str {
        let known = KINDS.iter().find(|(kind, _)| *kind == self.0.get_msg_type());
        known.map_or("local", |(_, name)| name)
    }

    fn stamp(&self, stamp: &mut Stamp<'_>) {
        stamp.bytes(&encoded(&self.0));
    }

    fn size(&self) -> u64 {
        protobuf::Message::compute_size(&self.0).into()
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
