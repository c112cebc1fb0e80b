//! The library's [`Storage`], and its encoding on disk.
//!
//! All writes of one `Ready` form a single [`Saved`] record, so that they are atomic across a crash.

use raft::prelude::*;
use raft::{GetEntriesContext, StorageError, util};
use serde::{Deserialize, Serialize};
use squall::logbook::{LogWrite, RecoveredState, digest};
use squall::prelude::EntryMark;
use squall::simulator::trace::events::LogMark;
use std::cell::Cell;

/// A record that is written atomically.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Saved {
    /// Term, vote and commit index.
    pub hard: Option<(u64, u64, u64)>,
    /// A leader's snapshot, or one of its own.
    pub snapshot: Option<Vec<u8>>,
    /// Whether the snapshot was taken locally, in which case the entries after it are kept.
    pub is_own: bool,
    /// Entries that replace the log from their first index on.
    pub entries: Vec<Vec<u8>>,
}

impl Saved {
    /// Collects the writes that a `Ready` requests.
    pub fn of(ready: &Ready) -> Self {
        let snapshot = Some(ready.snapshot()).filter(|snapshot| !snapshot.is_empty());
        Self {
            hard: ready.hs().map(|hard| (hard.term, hard.vote, hard.commit)),
            snapshot: snapshot.map(encoded),
            is_own: false,
            entries: ready.entries().iter().map(encoded).collect(),
        }
    }

    /// Returns the report for the logbook, to be made once the `Ready` is durable.
    pub fn told(ready: &Ready) -> LogWrite {
        LogWrite {
            hard: ready.hs().map(|hard| (hard.term, node_of(hard.vote))),
            installed: Some(ready.snapshot())
                .filter(|snapshot| !snapshot.is_empty())
                .map(mark_of),
            entries: ready.entries().iter().map(mark).collect(),
        }
    }
}

/// The in-memory log: everything written to disk, whether or not it is durable yet.
#[derive(Clone, Debug, Default)]
pub struct Log {
    pub(crate) hard: HardState,
    pub(crate) snapshot: Snapshot,
    /// Set when the library needs a snapshot for a member that the latest one does not list.
    pub(crate) is_newer_wanted: Cell<bool>,
    /// A planted bug: send the latest snapshot to any receiver.
    pub(crate) sends_any: bool,
    /// The entry before the first that is kept, which the snapshot covers.
    start: LogMark,
    entries: Vec<Entry>,
}

impl Log {
    /// Rebuilds the log from the records on disk.
    pub(crate) fn recovered(founding: Option<Snapshot>, saved: &[Saved]) -> Self {
        let mut log = Self::default();
        if let Some(snapshot) = founding {
            log.hard.term = snapshot.get_metadata().term;
            log.install(snapshot);
        }
        for saved in saved {
            if let Some(snapshot) = &saved.snapshot {
                let snapshot = decoded(snapshot);
                match saved.is_own {
                    true => log.compact(snapshot, 0),
                    false => log.install(snapshot),
                }
            }
            let entries: Vec<Entry> = saved.entries.iter().map(|entry| decoded(entry)).collect();
            log.append(&entries);
            if let Some((term, vote, commit)) = saved.hard {
                (log.hard.term, log.hard.vote, log.hard.commit) = (term, vote, commit);
            }
        }
        log
    }

    /// Describes the recovered state for the logbook.
    pub(crate) fn found(&self) -> RecoveredState {
        RecoveredState {
            term: self.hard.term,
            vote: node_of(self.hard.vote),
            snapshot: self.start,
            entries: self.entries.iter().map(mark).collect(),
            commit: self.hard.commit,
        }
    }

    /// Returns the entries after the snapshot.
    pub(crate) fn retained_entries(&self) -> &[Entry] {
        &self.entries
    }

    pub(crate) fn last(&self) -> u64 {
        self.start.index + self.entries.len() as u64
    }

    /// Replaces the whole log with a leader's snapshot.
    pub(crate) fn install(&mut self, snapshot: Snapshot) {
        self.start = mark_of(&snapshot);
        self.entries.clear();
        self.hard.commit = self.start.index;
        self.snapshot = snapshot;
    }

    /// Stores a local snapshot and drops the entries it covers, except for the last `tail`.
    pub(crate) fn compact(&mut self, snapshot: Snapshot, tail: u64) {
        let end = snapshot.get_metadata().index.saturating_sub(tail);
        if end > self.start.index {
            let term = self.entries[(end - self.start.index) as usize - 1].term;
            self.entries.drain(..(end - self.start.index) as usize);
            self.start = LogMark { index: end, term };
        }
        self.snapshot = snapshot;
    }

    pub(crate) fn append(&mut self, entries: &[Entry]) {
        if let Some(first) = entries.first() {
            self.entries.truncate((first.index - self.start.index) as usize - 1);
            self.entries.extend_from_slice(entries);
        }
    }
}

impl Storage for Log {
    fn initial_state(&self) -> raft::Result<RaftState> {
        let configuration = self.snapshot.get_metadata().get_conf_state().clone();
        Ok(RaftState::new(self.hard.clone(), configuration))
    }

    fn entries(
        &self,
        low: u64,
        high: u64,
        most: impl Into<Option<u64>>,
        _: GetEntriesContext,
    ) -> raft::Result<Vec<Entry>> {
        if low <= self.start.index {
            return Err(StorageError::Compacted.into());
        }
        let place = |index: u64| (index - self.start.index) as usize - 1;
        let mut entries = self.entries[place(low)..place(high)].to_vec();
        util::limit_size(&mut entries, most.into());
        Ok(entries)
    }

    fn term(&self, index: u64) -> raft::Result<u64> {
        match index.checked_sub(self.start.index) {
            None => Err(StorageError::Compacted.into()),
            Some(0) => Ok(self.start.term),
            Some(behind) => {
                let entry = self.entries.get(behind as usize - 1);
                entry.map(|entry| entry.term).ok_or(StorageError::Unavailable.into())
            }
        }
    }

    fn first_index(&self) -> raft::Result<u64> {
        Ok(self.start.index + 1)
    }

    fn last_index(&self) -> raft::Result<u64> {
        Ok(self.last())
    }

    /// "Returns the most recent snapshot" is not enough: a receiver ignores a snapshot that does not list it, and the
    /// leader resends it forever.
    fn snapshot(&self, wanted: u64, to: u64) -> raft::Result<Snapshot> {
        let meta = self.snapshot.get_metadata();
        let members = meta.get_conf_state();
        let mut named = members
            .voters
            .iter()
            .chain(&members.learners)
            .chain(&members.voters_outgoing);
        if meta.index >= wanted && (self.sends_any || named.any(|member| *member == to)) {
            return Ok(self.snapshot.clone());
        }
        self.is_newer_wanted.set(true);
        Err(StorageError::SnapshotTemporarilyUnavailable.into())
    }
}

/// Encodes a protobuf message.
pub(crate) fn encoded(message: &impl protobuf::Message) -> Vec<u8> {
    message.write_to_bytes().expect("it has no field that is required")
}

pub(crate) fn decoded<M: protobuf::Message>(bytes: &[u8]) -> M {
    let mut message = M::new();
    message
        .merge_from_bytes(bytes)
        .expect("it was written by a server of this service");
    message
}

/// The library counts nodes from 1, and 0 is none.
pub(crate) fn node_of(id: u64) -> Option<u32> {
    id.checked_sub(1).map(|node| node as u32)
}

pub(crate) fn mark_of(snapshot: &Snapshot) -> LogMark {
    let meta = snapshot.get_metadata();
    LogMark {
        index: meta.index,
        term: meta.term,
    }
}

/// An entry as the checkers see it.
pub(crate) fn mark(entry: &Entry) -> EntryMark {
    EntryMark {
        index: entry.index,
        term: entry.term,
        digest: digest(&entry.data, entry.get_entry_type() as u64),
    }
}
