//! The library's messages, with what its user must send along.

use super::log::{Entries, Snapshot, mark, position};
use super::node::Server;
use noraft::Message::{AppendEntriesCall, AppendEntriesReply, RequestVoteCall, RequestVoteReply};
use serde::ser::{Serialize, SerializeStructVariant, Serializer};
use squall::prelude::{NodeId, Payload};

/// The message kinds that a `hold` fault can select.
pub(crate) const KINDS: [&str; 5] = ["request-vote", "vote", "append", "appended", "snapshot"];

#[derive(Clone)]
pub struct Message {
    pub call: noraft::Message,
    /// The entries of an append, with their commands.
    pub entries: Option<Entries>,
    /// "The user is responsible for managing the details of sending and installing the snapshots."
    pub snapshot: Option<Snapshot>,
    /// The number of the leader's last heartbeat, as "a user-defined request identifier", which a reply echoes.
    pub round: u64,
}

impl Payload for Message {}

impl Server {
    pub(super) fn pack(&self, to: noraft::NodeId, call: noraft::Message) -> (NodeId, Message) {
        let (entries, round) = match &call {
            AppendEntriesCall { entries, .. } => (Some(Entries::pack(entries, &self.commands)), self.round),
            _ => (None, self.heard.get(&to).copied().unwrap_or_default()),
        };
        let message = Message {
            call,
            entries,
            snapshot: None,
            round,
        };
        (NodeId(to.get() as u16), message)
    }

    /// "The snapshot is delivered together with the leader's `AppendEntriesCall` at the same term."
    pub(super) fn pack_snapshot(&self, to: noraft::NodeId) -> (NodeId, Message) {
        let call = AppendEntriesCall {
            from: self.raft.id(),
            term: self.raft.current_term(),
            commit_index: position(self.snapshot.last).index,
            entries: noraft::LogEntries::new(position(self.snapshot.last)),
        };
        let (to, mut message) = self.pack(to, call);
        (message.entries, message.snapshot) = (None, Some(self.snapshot.clone()));
        (to, message)
    }
}

/// Serializes a message for traces and digests. The sender is known from the link.
impl Serialize for Message {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let (kind, len) = match self.call {
            RequestVoteCall { .. } => (0, 2),
            RequestVoteReply { .. } => (1, 2),
            AppendEntriesCall { .. } if self.snapshot.is_none() => (2, 4),
            AppendEntriesReply { .. } => (3, 3),
            AppendEntriesCall { .. } => (4, 2),
        };
        let mut fields = serializer.serialize_struct_variant("Message", kind, KINDS[kind as usize], len)?;
        fields.serialize_field("term", &self.call.term().get())?;
        match (&self.call, &self.entries, &self.snapshot) {
            (_, _, Some(snapshot)) => fields.serialize_field("snapshot", snapshot)?,
            (RequestVoteReply { vote_granted, .. }, ..) => fields.serialize_field("granted", vote_granted)?,
            (RequestVoteCall { last_position, .. } | AppendEntriesReply { last_position, .. }, ..) => {
                fields.serialize_field("last", &mark(*last_position))?;
            }
            (AppendEntriesCall { commit_index, .. }, entries, _) => {
                fields.serialize_field("commit", &commit_index.get())?;
                fields.serialize_field("entries", entries.as_ref().expect("an append has them"))?;
            }
        }
        if len > 2 {
            fields.serialize_field("round", &self.round)?;
        }
        fields.end()
    }
}
