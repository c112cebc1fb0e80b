//! The library's [`Storage`], and how the kit reads the library's types.

use super::message::RaftMessage;
use super::node::Server;
use raft::prelude::*;
use raft::{GetEntriesContext, StorageError, util};
use squall::kit::{self, Acknowledgement, LogMark, MemoryLog, Storable, Vote};
use squall::logbook::digest;
use squall::prelude::{EntryMark, NodeId};
use std::cell::Cell;

/// "We use a non-zero index to force new followers catch up logs by snapshot first" (the library's example
/// `five_mem_node`).
pub(crate) const FOUNDED_AT: (u64, u64) = (1, 1);

/// Entries and snapshots are stored in the library's encoding.
impl Storable for Server {
    type Entry = Vec<u8>;
    type Snapshot = Vec<u8>;

    fn mark(entry: &Vec<u8>) -> EntryMark {
        mark(&decoded(entry))
    }

    fn last_covered(snapshot: &Vec<u8>) -> LogMark {
        let SnapshotMetadata { index, term, .. } = decoded::<Snapshot>(snapshot).take_metadata();
        LogMark { index, term }
    }

    fn find_vote(RaftMessage(message): &RaftMessage) -> Option<Vote> {
        match message.get_msg_type() {
            MessageType::MsgRequestVote => Some(Vote::Requested(message.term)),
            MessageType::MsgRequestVoteResponse if !message.reject => Some(Vote::Granted(message.term)),
            _ => None,
        }
    }

    fn find_acknowledgement(RaftMessage(message): &RaftMessage) -> Option<Acknowledgement> {
        // A response without an index only tells a deposed leader of the term.
        let is_one = message.get_msg_type() == MessageType::MsgAppendResponse && !message.reject && message.index > 0;
        is_one.then(|| Acknowledgement::new(message.term, message.index))
    }
}

/// Everything that was written, whether or not it is durable yet.
pub(crate) struct Log {
    pub memory: MemoryLog<Server>,
    /// Set when the library needs a snapshot for a member that the latest one does not list.
    pub is_newer_wanted: Cell<bool>,
    /// A planted bug: send the latest snapshot to any receiver.
    pub sends_any: bool,
}

impl Storage for Log {
    fn initial_state(&self) -> raft::Result<RaftState> {
        let (stored, mut hard) = (self.memory.hard(), HardState::default());
        (hard.term, hard.vote, hard.commit) = (stored.term, stored.vote.map_or(0, id_of), stored.commit);
        let configuration = latest_snapshot(&self.memory).take_metadata().take_conf_state();
        Ok(RaftState::new(hard, configuration))
    }

    fn entries(
        &self,
        low: u64,
        high: u64,
        most: impl Into<Option<u64>>,
        _: GetEntriesContext,
    ) -> raft::Result<Vec<Entry>> {
        let stored = &self.memory.entries_from(low).ok_or(StorageError::Compacted)?[..(high - low) as usize];
        let mut entries = stored.iter().map(|entry| decoded(entry)).collect();
        util::limit_size(&mut entries, most.into());
        Ok(entries)
    }

    fn term(&self, index: u64) -> raft::Result<u64> {
        self.memory.term(index).ok_or(match index < self.memory.first_index() {
            true => StorageError::Compacted.into(),
            false => StorageError::Unavailable.into(),
        })
    }

    fn first_index(&self) -> raft::Result<u64> {
        Ok(self.memory.first_index())
    }

    fn last_index(&self) -> raft::Result<u64> {
        Ok(self.memory.last_index())
    }

    /// "Returns the most recent snapshot" is not enough: a receiver ignores a snapshot that does not list it, and the
    /// leader resends it forever.
    fn snapshot(&self, wanted: u64, to: u64) -> raft::Result<Snapshot> {
        let snapshot = latest_snapshot(&self.memory);
        let members = snapshot.get_metadata().get_conf_state();
        let lists = [&members.voters, &members.learners, &members.voters_outgoing];
        if self.memory.covered().index >= wanted && (self.sends_any || lists.iter().any(|list| list.contains(&to))) {
            return Ok(snapshot);
        }
        self.is_newer_wanted.set(true);
        Err(StorageError::SnapshotTemporarilyUnavailable.into())
    }
}

pub(crate) fn latest_snapshot(memory: &MemoryLog<Server>) -> Snapshot {
    memory.snapshot().map(|bytes| decoded(bytes)).unwrap_or_default()
}

/// Returns an encoded snapshot. That of the founders has no state.
pub(crate) fn pack_snapshot(index: u64, term: u64, members: ConfState, state: Option<&kit::State>) -> Vec<u8> {
    let mut snapshot = Snapshot::default();
    snapshot.set_data(state.map(kit::encode).unwrap_or_default().into());
    let meta = snapshot.mut_metadata();
    (meta.index, meta.term) = (index, term);
    meta.set_conf_state(members);
    encoded(&snapshot)
}

pub(crate) fn encoded(message: &impl protobuf::Message) -> Vec<u8> {
    message.write_to_bytes().expect("it has no field that is required")
}

pub(crate) fn decoded<M: protobuf::Message>(bytes: &[u8]) -> M {
    M::parse_from_bytes(bytes).expect("it was written by a server of this service")
}

/// The library counts nodes from 1, and 0 is none.
pub(crate) fn node_of(id: u64) -> Option<NodeId> {
    id.checked_sub(1).map(|node| NodeId(node as u16))
}

pub(crate) fn id_of(node: NodeId) -> u64 {
    u64::from(node.0) + 1
}

pub(crate) fn mark(entry: &Entry) -> EntryMark {
    EntryMark {
        index: entry.index,
        term: entry.term,
        digest: digest(&entry.data, entry.get_entry_type() as u64),
    }
}
