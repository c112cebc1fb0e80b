//! The library's messages with their entry contents, and client requests and responses.

use super::log::{Commands, Entries, mark, position};
use super::node::Snapshot;
use noraft::{LogEntries, LogIndex, NodeId, Term};
use serde::Serialize;
use squall::prelude::*;
use squall::simulator::trace::events::LogMark;
use std::rc::Rc;

/// A message between servers. The sender is known from the link.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
#[expect(missing_docs, reason = "as the library has them")]
pub enum Message {
    RequestVote {
        term: u64,
        last: LogMark,
    },
    Vote {
        term: u64,
        granted: bool,
    },
    /// Carries the number of the leader's last heartbeat, as "a user-defined request identifier".
    Append {
        term: u64,
        commit: u64,
        entries: Entries,
        round: u64,
    },
    /// Echoes the heartbeat number.
    Appended {
        term: u64,
        last: LogMark,
        round: u64,
    },
    /// "The user is responsible for managing the details of sending and installing the snapshots."
    Snapshot {
        term: u64,
        snapshot: Rc<Snapshot>,
    },
}

/// The message kinds that a `hold` fault can select.
pub const KINDS: [&str; 5] = ["request-vote", "vote", "append", "appended", "snapshot"];

impl Payload for Message {}

impl Message {
    /// Converts a library message. `round` holds the numbers of the sender's last heartbeat and of the last one it got
    /// from the receiver.
    pub(super) fn pack(message: &noraft::Message, round: (u64, u64), commands: &Commands) -> Self {
        let term = message.term().get();
        match message {
            noraft::Message::RequestVoteCall { last_position, .. } => Self::RequestVote {
                term,
                last: mark(*last_position),
            },
            noraft::Message::RequestVoteReply {
                vote_granted: granted, ..
            } => Self::Vote {
                term,
                granted: *granted,
            },
            noraft::Message::AppendEntriesCall {
                commit_index, entries, ..
            } => {
                let (commit, entries) = (commit_index.get(), Entries::of(entries, commands));
                Self::Append {
                    term,
                    commit,
                    entries,
                    round: round.0,
                }
            }
            noraft::Message::AppendEntriesReply { last_position, .. } => Self::Appended {
                term,
                last: mark(*last_position),
                round: round.1,
            },
        }
    }

    /// Converts back to a library message, storing the entry contents in `commands`.
    pub(super) fn unpack(&self, from: NodeId, commands: &mut Commands) -> noraft::Message {
        match self {
            Self::RequestVote { term, last } => noraft::Message::RequestVoteCall {
                from,
                term: Term::new(*term),
                last_position: position(*last),
            },
            Self::Vote { term, granted } => noraft::Message::RequestVoteReply {
                from,
                term: Term::new(*term),
                vote_granted: *granted,
            },
            Self::Append {
                term, commit, entries, ..
            } => {
                let (commit_index, entries) = (LogIndex::new(*commit), entries.unpack(commands));
                noraft::Message::AppendEntriesCall {
                    from,
                    term: Term::new(*term),
                    commit_index,
                    entries,
                }
            }
            Self::Appended { term, last, .. } => noraft::Message::AppendEntriesReply {
                from,
                term: Term::new(*term),
                last_position: position(*last),
            },
            // "The snapshot is delivered together with the leader's `AppendEntriesCall` at the same term."
            Self::Snapshot { term, snapshot } => {
                let (commit_index, entries) = (
                    LogIndex::new(snapshot.last.index),
                    LogEntries::new(position(snapshot.last)),
                );
                noraft::Message::AppendEntriesCall {
                    from,
                    term: Term::new(*term),
                    commit_index,
                    entries,
                }
            }
        }
    }
}

/// A request from a client or operator: the session, the sequence number and the operation.
#[derive(Clone, Debug, Serialize)]
pub struct Request(pub u32, pub u64, pub Operation);

/// A response: the sequence number, the reply, and the number of entries the server had applied.
#[derive(Clone, Debug, Serialize)]
pub struct Response(pub u64, pub Reply, pub u64);

impl Payload for Request {}
impl Payload for Response {}
