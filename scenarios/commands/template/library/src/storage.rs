//! Tells the kit how to read the library's types, and the library how to read the kit's log.

use crate::node::{Packet, Server};
use protobuf::Message as _;
use raft::{GetEntriesContext as Purpose, Result, StorageError, prelude::*};
use squall::kit::{MemoryLog, Storable, Vote};
use squall::prelude::{EntryMark, NodeId};

/// The library's types have no `serde` support, so they are stored and sent as its own bytes.
pub fn pack(value: &impl protobuf::Message) -> Vec<u8> {
    value.write_to_bytes().unwrap()
}

/// The library counts nodes from 1, and 0 is none.
pub fn node_of(id: u64) -> Option<NodeId> {
    id.checked_sub(1).map(|node| NodeId(node as u16))
}

impl Storable for Server {
    type Entry = Vec<u8>;
    type Snapshot = ();

    fn mark(entry: &Vec<u8>) -> EntryMark {
        let Entry { index, term, data, .. } = Entry::parse_from_bytes(entry).unwrap();
        let digest = squall::logbook::digest(&data, 0);
        EntryMark { index, term, digest }
    }

    fn find_vote(packet: &Packet) -> Option<Vote> {
        let message = Message::parse_from_bytes(&packet.0).unwrap();
        match message.msg_type {
            MessageType::MsgRequestVote => Some(Vote::Requested(message.term)),
            MessageType::MsgRequestVoteResponse if !message.reject => Some(Vote::Granted(message.term)),
            _ => None,
        }
    }
}

pub struct Stored {
    pub log: MemoryLog<Server>,
    pub members: ConfState,
}

impl Storage for Stored {
    fn initial_state(&self) -> Result<RaftState> {
        let (stored, mut hard) = (self.log.hard(), HardState::default());
        (hard.term, hard.commit) = (stored.term, stored.commit);
        hard.vote = stored.vote.map_or(0, |node| u64::from(node.0) + 1);
        Ok(RaftState::new(hard, self.members.clone()))
    }

    fn entries(&self, low: u64, high: u64, _: impl Into<Option<u64>>, _: Purpose) -> Result<Vec<Entry>> {
        let stored = &self.log.entries_from(low).ok_or(StorageError::Unavailable)?[..(high - low) as usize];
        stored.iter().map(|entry| Ok(Entry::parse_from_bytes(entry)?)).collect()
    }

    fn term(&self, index: u64) -> Result<u64> {
        Ok(self.log.term(index).ok_or(StorageError::Unavailable)?)
    }

    fn first_index(&self) -> Result<u64> {
        Ok(self.log.first_index())
    }

    fn last_index(&self) -> Result<u64> {
        Ok(self.log.last_index())
    }

    fn snapshot(&self, _: u64, _: u64) -> Result<Snapshot> {
        Err(StorageError::SnapshotTemporarilyUnavailable.into())
    }
}
