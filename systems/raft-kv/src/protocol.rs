//! The service's messages.

use super::frame;
use raft_core::{Body, Content, Entry, EntryId, Message, RequestStamp};
use serde::Serialize;
use simulator::{Payload, Stamp, Stream};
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

    /// Nearly all messages are of two kinds. Their numbers go in at once, and without the name of the kind.
    #[inline]
    fn stamp(&self, into: &mut Stamp<'_>) {
        let Message {
            from,
            to,
            term,
            ref body,
        } = self.0;
        match *body {
            Body::AppendEntries {
                prev: EntryId { term: prev_term, index },
                ref entries,
                commit,
                quiesce,
                stamp: RequestStamp { round, session },
            } => {
                // The first word tells the kinds apart.
                let tag = 1 | u64::from(quiesce) << 2 | (entries.len() as u64) << 3;
                into.words(&[tag, from.0, to.0, term, prev_term, index, commit, round, session]);
                for entry in entries {
                    stamp_entry(entry, into);
                }
            }
            Body::AppendAccepted {
                match_index,
                amnesia,
                stamp: RequestStamp { round, session },
            } => into.words(&[
                2 | u64::from(amnesia) << 2,
                from.0,
                to.0,
                term,
                match_index,
                round,
                session,
            ]),
            _ => stamp_rare(self, into),
        }
    }

    fn size(&self) -> u64 {
        frame::size(&self.0)
    }

    fn damaged(&self, stream: &mut Stream) -> Option<Self> {
        frame::damaged(&self.0, stream).map(Self)
    }
}

#[inline]
fn stamp_entry(entry: &Entry, into: &mut Stamp<'_>) {
    let Entry { index, term, content } = entry;
    if let Content::Command(command) = content {
        into.words(&[1, *index, *term]);
        into.bytes(command);
    } else {
        stamp_rare(entry, into);
    }
}

/// Folds in a first word of zero, and then all that `value` serializes.
#[inline(never)]
fn stamp_rare(value: &impl Serialize, into: &mut Stamp<'_>) {
    into.u64(0);
    into.serialized(value);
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
    use raft_core::NodeId;
    use simulator::{Context, Digest, DiskImage, Never, Process, Time, World, WorldConfig};
    use std::collections::BTreeSet;

    /// Sends itself one message.
    struct Sender;

    impl Process for Sender {
        type Config = RaftMessage;
        type Message = RaftMessage;
        type Request = Never;
        type Response = Never;

        fn boot(message: &RaftMessage, _: &DiskImage<'_>, ctx: &mut Context<'_, Self>) -> Self {
            ctx.send(ctx.id(), message.clone());
            Self
        }

        fn on_message(&mut self, _: simulator::NodeId, _: RaftMessage, _: &mut Context<'_, Self>) {}
    }

    fn digest(message: Message) -> Digest {
        let mut world: World<Sender> = World::new(WorldConfig::new(0), vec![RaftMessage(message)], Vec::new());
        world.run_until(Time::MAX);
        world.digest()
    }

    #[test]
    fn every_field_of_the_frequent_messages_changes_the_digest() {
        let mut digests = BTreeSet::new();
        let mut messages = Vec::new();
        // Each round sets one field to 1, and leaves the others at 0.
        for changed in 0..=14 {
            let field = |number| u64::from(number == changed);
            let stamp = RequestStamp {
                round: field(0),
                session: field(1),
            };
            let entry = Entry {
                index: field(2),
                term: field(3),
                content: match field(4) {
                    0 => Content::Command([field(5) as u8].into()),
                    _ => Content::Noop,
                },
            };
            let append = Body::AppendEntries {
                prev: EntryId {
                    term: field(6),
                    index: field(7),
                },
                entries: vec![entry; 1 + field(8) as usize],
                commit: field(9),
                quiesce: field(10) == 1,
                stamp,
            };
            let accepted = Body::AppendAccepted {
                match_index: field(9),
                amnesia: field(10) == 1,
                stamp,
            };
            for body in [append, accepted, Body::ReadIndex { read: field(9) }] {
                let message = Message {
                    from: NodeId(field(11)),
                    to: NodeId(field(12)),
                    term: field(13),
                    body,
                };
                if !messages.contains(&message) {
                    assert!(digests.insert(digest(message.clone())), "{message:?}");
                    messages.push(message);
                }
            }
        }
        assert_eq!(digests.len(), 15 + 8 + 5);
    }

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
