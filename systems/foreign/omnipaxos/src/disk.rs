//! The library's storage: an in-memory log, plus a list of operations that the server writes to disk.
//!
//! The library assumes that data is durable when a [`Storage`] call returns. Here it becomes durable slightly later,
//! and `node` holds back outgoing messages until then. The changes from one input form a single record, which makes
//! them atomic, as [`Storage::write_atomically`] requires.

use super::Entry;
use omnipaxos::ClusterConfig;
use omnipaxos::ballot_leader_election::Ballot;
use omnipaxos::storage::{self, StopSign, Storage, StorageOp, StorageResult};
use serde::{Deserialize, Serialize};
use squall::prelude::*;
use std::cell::{Cell, RefCell};
use std::rc::Rc;

/// A prefix of the log. Snapshots merge by concatenation.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Snapshot(pub Vec<Command>);

impl storage::Snapshot<Entry> for Snapshot {
    fn create(entries: &[Entry]) -> Self {
        Self(entries.iter().map(|entry| entry.0.clone()).collect())
    }

    fn merge(&mut self, delta: Self) {
        self.0.extend(delta.0);
    }

    fn use_snapshots() -> bool {
        SENDS_SNAPSHOTS.get()
    }
}

thread_local! {
    /// Whether lagging followers get snapshots. This is thread-local because the library asks through a function
    /// without arguments. A run stays on one thread, and all its nodes set the same value at boot.
    pub(crate) static SENDS_SNAPSHOTS: Cell<bool> = const { Cell::new(false) };
}

/// The service's state after some entries of a configuration.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Checkpoint {
    pub members: ClusterConfig,
    pub applied: usize,
    pub store: Store,
    /// The number and the digest of the entries of all configurations so far.
    pub decided: (u64, u64),
}

/// One operation on the storage. The last two are the driver's own.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum Change {
    Append(Vec<Entry>),
    AppendOnPrefix(usize, Vec<Entry>),
    Promise(Ballot),
    Decided(usize),
    AcceptedRound(Ballot),
    Compacted(usize),
    Trim(usize),
    StopSign(Option<StopSign>),
    Snapshot(Option<Snapshot>),
    Checkpoint(Checkpoint),
    /// A new configuration begins with an empty log.
    Begin(Checkpoint),
}

/// The storage as the library sees it.
#[derive(Clone, Debug, Default)]
pub(crate) struct Log {
    /// Index of the first entry that is kept.
    start: usize,
    entries: Vec<Entry>,
    promise: Option<Ballot>,
    decided: usize,
    accepted_round: Option<Ballot>,
    compacted: usize,
    stopsign: Option<StopSign>,
    snapshot: Option<Snapshot>,
    unwritten: Changes,
    /// As recovered: the state at the beginning of the configuration, and at its last trim.
    pub beginning: Option<Checkpoint>,
    pub checkpoint: Option<Checkpoint>,
}

/// The changes not yet written to disk.
pub(crate) type Changes = Rc<RefCell<Vec<Change>>>;

impl Log {
    /// Returns an empty log that records its changes in `unwritten`.
    pub fn new(unwritten: &Changes) -> Self {
        Self {
            unwritten: unwritten.clone(),
            ..Self::default()
        }
    }

    /// Replays `changes` from disk. Returns the log and the list for further changes.
    pub fn recovered(changes: impl IntoIterator<Item = Change>) -> (Self, Changes) {
        let mut log = Self::default();
        changes.into_iter().for_each(|change| log.carry_out(change));
        let unwritten = log.unwritten.clone();
        (log, unwritten)
    }

    fn carry_out(&mut self, change: Change) {
        match change {
            Change::Append(entries) => self.entries.extend(entries),
            Change::AppendOnPrefix(from, entries) => {
                self.entries.truncate(from - self.start);
                self.entries.extend(entries);
            }
            Change::Promise(ballot) => self.promise = Some(ballot),
            Change::Decided(index) => self.decided = index,
            Change::AcceptedRound(ballot) => self.accepted_round = Some(ballot),
            Change::Compacted(index) => self.compacted = index,
            Change::Trim(index) => {
                let gone = index.saturating_sub(self.start).min(self.entries.len());
                self.entries.drain(..gone);
                self.start = self.start.max(index);
            }
            Change::StopSign(stopsign) => self.stopsign = stopsign,
            Change::Snapshot(snapshot) => self.snapshot = snapshot,
            Change::Checkpoint(checkpoint) => self.checkpoint = Some(checkpoint),
            Change::Begin(start) => {
                *self = Self::new(&self.unwritten);
                self.beginning = Some(start);
            }
        }
    }

    fn change(&mut self, change: Change) -> StorageResult<()> {
        self.unwritten.borrow_mut().push(change.clone());
        self.carry_out(change);
        Ok(())
    }
}

impl Storage<Entry> for Log {
    fn write_atomically(&mut self, operations: Vec<StorageOp<Entry>>) -> StorageResult<()> {
        operations.into_iter().try_for_each(|operation| {
            self.change(match operation {
                StorageOp::AppendEntry(entry) => Change::Append(vec![entry]),
                StorageOp::AppendEntries(entries) => Change::Append(entries),
                StorageOp::AppendOnPrefix(from, entries) => Change::AppendOnPrefix(from, entries),
                StorageOp::SetPromise(ballot) => Change::Promise(ballot),
                StorageOp::SetDecidedIndex(index) => Change::Decided(index),
                StorageOp::SetAcceptedRound(ballot) => Change::AcceptedRound(ballot),
                StorageOp::SetCompactedIdx(index) => Change::Compacted(index),
                StorageOp::Trim(index) => Change::Trim(index),
                StorageOp::SetStopsign(stopsign) => Change::StopSign(stopsign),
                StorageOp::SetSnapshot(snapshot) => Change::Snapshot(snapshot),
            })
        })
    }

    fn append_entry(&mut self, entry: Entry) -> StorageResult<()> {
        self.change(Change::Append(vec![entry]))
    }

    fn append_entries(&mut self, entries: Vec<Entry>) -> StorageResult<()> {
        self.change(Change::Append(entries))
    }

    fn append_on_prefix(&mut self, from: usize, entries: Vec<Entry>) -> StorageResult<()> {
        self.change(Change::AppendOnPrefix(from, entries))
    }

    fn set_promise(&mut self, ballot: Ballot) -> StorageResult<()> {
        self.change(Change::Promise(ballot))
    }

    fn set_decided_idx(&mut self, index: usize) -> StorageResult<()> {
        self.change(Change::Decided(index))
    }

    fn get_decided_idx(&self) -> StorageResult<usize> {
        Ok(self.decided)
    }

    fn set_accepted_round(&mut self, ballot: Ballot) -> StorageResult<()> {
        self.change(Change::AcceptedRound(ballot))
    }

    fn get_accepted_round(&self) -> StorageResult<Option<Ballot>> {
        Ok(self.accepted_round)
    }

    fn get_entries(&self, from: usize, to: usize) -> StorageResult<Vec<Entry>> {
        let place = |index: usize| index.checked_sub(self.start);
        let range = place(from).zip(place(to)).map(|(from, to)| from..to);
        Ok(range
            .and_then(|range| self.entries.get(range))
            .unwrap_or_default()
            .to_vec())
    }

    fn get_log_len(&self) -> StorageResult<usize> {
        Ok(self.entries.len())
    }

    fn get_suffix(&self, from: usize) -> StorageResult<Vec<Entry>> {
        self.get_entries(from, self.start + self.entries.len())
    }

    fn get_promise(&self) -> StorageResult<Option<Ballot>> {
        Ok(self.promise)
    }

    fn set_stopsign(&mut self, stopsign: Option<StopSign>) -> StorageResult<()> {
        self.change(Change::StopSign(stopsign))
    }

    fn get_stopsign(&self) -> StorageResult<Option<StopSign>> {
        Ok(self.stopsign.clone())
    }

    fn trim(&mut self, index: usize) -> StorageResult<()> {
        self.change(Change::Trim(index))
    }

    fn set_compacted_idx(&mut self, index: usize) -> StorageResult<()> {
        self.change(Change::Compacted(index))
    }

    fn get_compacted_idx(&self) -> StorageResult<usize> {
        Ok(self.compacted)
    }

    fn set_snapshot(&mut self, snapshot: Option<Snapshot>) -> StorageResult<()> {
        self.change(Change::Snapshot(snapshot))
    }

    fn get_snapshot(&self) -> StorageResult<Option<Snapshot>> {
        Ok(self.snapshot.clone())
    }
}
