//! Keeps from the core what the machine cannot read in full, so that it is neither stored nor acknowledged.
//!
//! To the leader that looks like lost messages. Its heartbeats still arrive, so this node starts no election.

use super::Replica;
use super::io::{Error, Output};
use super::machine::Machine;
use super::state::{State, decode_entry};
use crate::message::{Body, Message};
use crate::snapshot::Incoming;
use crate::types::{Entry, EntryId, Term};
use alloc::vec::Vec;

/// An entry, or the snapshot that the leader of a term has at an entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Part {
    Entry(EntryId),
    Snapshot(Term, EntryId),
}

impl<M: Machine> Replica<M> {
    /// Returns as much of a message as may be given to the core.
    pub(super) fn keep_readable(&mut self, mut message: Message) -> Option<Message> {
        // The core takes nothing from a former leader, and tells it so.
        let is_stale = message.term < self.raft.term();
        let is_kept = match &mut message.body {
            Body::AppendEntries { entries, .. } if !is_stale => self.keep_readable_entries(entries),
            Body::InstallSnapshot { .. } if !is_stale => self.may_take_chunk(&message),
            _ => true,
        };
        is_kept.then_some(message)
    }

    fn keep_readable_entries(&mut self, entries: &mut Vec<Entry>) -> bool {
        let Some(place) = entries.iter().position(|entry| !self.can_read(entry)) else {
            return true;
        };
        entries.truncate(place);
        // An answer to what is left of nothing would have the leader send the entry again at once.
        place > 0
    }

    fn can_read(&mut self, entry: &Entry) -> bool {
        let Entry { term, index, .. } = *entry;
        let part = Part::Entry(EntryId { term, index });
        if self.unreadable == Some(part) {
            return false;
        }
        decode_entry::<M>(entry)
            .map_err(|error| self.reject(part, error))
            .is_ok()
    }

    /// The core installs a snapshot with its last chunk, so the whole is decoded before that one is let through.
    fn may_take_chunk(&mut self, message: &Message) -> bool {
        let Body::InstallSnapshot {
            last,
            configuration,
            offset,
            total,
            chunk,
            ..
        } = &message.body
        else {
            return true;
        };
        let is_last_chunk = offset.saturating_add(chunk.len() as u64) == *total;
        if !is_last_chunk || last.index <= self.raft.commit_index() {
            return true;
        }
        let part = Part::Snapshot(message.term, *last);
        if self.unreadable == Some(part) {
            return false;
        }
        let expected = Incoming::expected(message.term, *last, (**configuration).clone(), *total);
        let begun = self.raft.server.storage.incoming.as_ref();
        let prefix = begun.and_then(|begun| begun.prefix_of(&expected)).unwrap_or_default();
        let is_skipped =
            self.raft.options().skip_matching_snapshots && self.raft.log().term(last.index) == Some(last.term);
        if is_skipped || prefix.len() as u64 != *offset {
            return true;
        }
        match State::decode(last.index, &[prefix, chunk].concat()) {
            Ok(state) => self.received = Some((last.index, state)),
            Err(error) => self.reject(part, error),
        }
        self.unreadable != Some(part)
    }

    fn reject(&mut self, part: Part, error: Error) {
        self.unreadable = Some(part);
        self.rejected.push_back(Output::Unreadable(error));
    }
}
