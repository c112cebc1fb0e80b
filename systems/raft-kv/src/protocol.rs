//! The service's messages.

use super::frame;
use raft_core::Message;
use serde::Serialize;
use simulator::{Payload, Stream};
use squall_run::operation::{Operation, Reply};

/// One attempt at an operation. All attempts at one operation carry the same session and sequence number, by which the
/// service recognises repetitions (thesis, section 6.3).
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct Request {
    /// The client's session.
    pub session: u32,
    /// Number of the operation within the session, from 1 on.
    pub sequence: u64,
    /// The operation to execute.
    pub operation: Operation,
}

/// The answer to a [`Request`].
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct Response {
    /// The operation that it answers.
    pub sequence: u64,
    /// The operation's result, or a redirect.
    pub reply: Reply,
    /// Index of the last log entry in the state that answered, by which the checker can look for an order.
    pub applied: u64,
}

/// A Raft message on the simulated wire.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
#[serde(transparent)]
pub struct RaftMessage(pub Message);

impl Payload for RaftMessage {
    fn kind(&self) -> &'static str {
        self.0.body.name()
    }

    fn size(&self) -> u64 {
        frame::size(&self.0)
    }

    fn damaged(&self, stream: &mut Stream) -> Option<Self> {
        frame::damaged(&self.0, stream).map(Self)
    }
}

impl Payload for Request {
    fn kind(&self) -> &'static str {
        match &self.operation {
            Operation::Read { .. } => "read",
            Operation::Write { .. } => "write",
            Operation::Cas { .. } => "cas",
            Operation::Append { .. } => "append",
            Operation::Call { call, .. } => call.name(),
            Operation::Change { .. } | Operation::Join { .. } | Operation::Leave { .. } => "change",
            Operation::Transfer { .. } => "transfer",
            Operation::Campaign => "campaign",
            _ => "command",
        }
    }
}

impl Payload for Response {
    fn kind(&self) -> &'static str {
        match self.reply {
            Reply::Value { .. } => "value",
            Reply::Done => "done",
            Reply::Swapped { .. } => "swapped",
            Reply::Answer { .. } => "answer",
            Reply::NotLeader { .. } => "not-leader",
            Reply::Unknown => "unknown",
            Reply::Refused => "refused",
            Reply::Expired => "expired",
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::system::MESSAGE_KINDS;
    use raft_core::{Body, Content, Entry, EntryId, NodeId, RequestStamp};

    #[test]
    fn every_kind_of_message_is_named() {
        let (last, stamp) = (EntryId::default(), RequestStamp { round: 0, session: 0 });
        let append = |entries| Body::AppendEntries {
            prev: last,
            entries,
            commit: 0,
            quiesce: false,
            stamp,
        };
        let noop = Entry {
            index: 1,
            term: 1,
            content: Content::Noop,
        };
        let bodies = [
            Body::PreVote { last },
            Body::PreVoteReply { granted: true },
            Body::RequestVote { last, transfer: false },
            Body::VoteReply { granted: true },
            append(vec![]),
            append(vec![noop]),
            Body::AppendAccepted {
                match_index: 0,
                stamp,
                amnesia: false,
            },
            Body::AppendRejected {
                prev_index: 0,
                hint: last,
                lost: false,
                stamp,
            },
            Body::InstallSnapshot {
                last,
                configuration: Box::default(),
                offset: 0,
                total: 0,
                chunk: vec![].into(),
                stamp,
            },
            Body::SnapshotProgress {
                last,
                received: 0,
                stamp,
            },
            Body::TimeoutNow,
            Body::ReadIndex { read: 0 },
            Body::ReadIndexReply { read: 0, index: None },
        ];
        let kind = |body| {
            RaftMessage(Message {
                from: NodeId(0),
                to: NodeId(1),
                term: 1,
                body,
            })
            .kind()
        };
        assert_eq!(bodies.map(kind), MESSAGE_KINDS);
    }
}
