//! Persistent state (paper, figure 2): the in-memory term, vote, log and snapshot, and how much of them is durable.
//! Every change goes through this module, because it affects several parts at once: the log, the configurations in it,
//! and the pending writes.

use crate::bugs::Planted;
use crate::configuration::{Configuration, Configurations, Members};
use crate::io::Persist;
use crate::log::{Log, Merged};
use crate::message::Message;
use crate::promises::Promises;
use crate::recovery;
use crate::snapshot::Incoming;
use crate::types::{Content, DurableState, Entry, EntryId, HardState, Index, NodeId, Snapshot, Term, WriteId};
use crate::writes::Writes;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::hash::{Hash, Hasher};

/// The persistent state of a server.
#[derive(Clone, Debug)]
pub(crate) struct Storage {
    hard_state: HardState,
    log: Log,
    /// The configurations in the log.
    configurations: Configurations,
    snapshot: Option<Arc<Snapshot>>,
    /// The snapshot that a leader is sending.
    pub(crate) incoming: Option<Incoming>,
    /// The driver was asked for a snapshot and has not delivered it yet.
    pub(crate) snapshot_requested: bool,
    /// No snapshot is asked for before this entry is applied.
    pub(crate) snapshot_wanted_from: Index,
    writes: Writes,
    /// The write that holds the latest snapshot. Cleared once the log has been compacted.
    compact_after: Option<WriteId>,
    promises: Promises,
    planted: Planted,
}

impl Storage {
    /// Restores the durable state. If neither log nor snapshot has a configuration, the members are `founders`.
    pub(crate) fn restore(own: NodeId, founders: &Members, mut durable: DurableState, planted: Planted) -> Self {
        let repairs = recovery::complete(&mut durable, own);
        let DurableState {
            hard_state,
            snapshot,
            start,
            entries,
            fence,
            amnesia,
        } = durable;
        let log = Log::restore(start, entries, planted);
        let snapshot_index = snapshot.as_ref().map_or(0, |snapshot| snapshot.last.index);
        assert!(start.index <= snapshot_index, "snapshot and log leave no gap");
        let first = match &snapshot {
            Some(snapshot) => snapshot.configuration.clone(),
            None => Configuration::from(founders.clone()),
        };
        let mut configurations = Configurations::new(own, snapshot_index, first, planted);
        configurations.append_all(log.from(snapshot_index + 1));
        let mut storage = Self {
            hard_state,
            writes: Writes::restore(log.last_index(), planted),
            log,
            configurations,
            snapshot: snapshot.map(Arc::new),
            incoming: None,
            snapshot_requested: false,
            snapshot_wanted_from: 0,
            compact_after: None,
            promises: Promises::restore(fence, amnesia, snapshot_index),
            planted,
        };
        repairs.add_to(&mut storage.writes);
        storage.lift_fence();
        storage
    }
}

impl Storage {
    /// See `state_hash`.
    pub(crate) fn distinguish<H: Hasher>(&self, state: &mut H) {
        let Self {
            hard_state,
            log,
            configurations,
            snapshot,
            incoming,
            snapshot_requested,
            snapshot_wanted_from,
            writes,
            compact_after,
            promises,
            planted: _,
        } = self;
        (
            hard_state,
            log,
            configurations,
            snapshot,
            incoming,
            snapshot_requested,
            snapshot_wanted_from,
            promises,
        )
            .hash(state);
        writes.distinguish(*compact_after, state);
    }
}

/// Term and vote.
impl Storage {
    pub(crate) fn term(&self) -> Term {
        self.hard_state.term
    }

    pub(crate) fn hard_state(&self) -> HardState {
        self.hard_state
    }

    /// Whether the disk has the current term and vote.
    pub(crate) fn is_hard_state_durable(&self) -> bool {
        self.writes.is_hard_state_durable()
    }

    /// Whether the disk was given a term and a vote, and has not confirmed them.
    pub(crate) fn is_hard_state_in_flight(&self) -> bool {
        self.writes.is_hard_state_in_flight()
    }

    /// The only place where the term changes and the vote is cleared (figure 2: "if term > currentTerm").
    pub(crate) fn adopt_term(&mut self, term: Term) {
        assert!(term >= self.term(), "the term never decreases");
        if mutate!(self, VoteClearedSameTerm, term > self.term() => true) {
            self.hard_state = HardState { term, voted_for: None };
            self.writes.hard_state_changed();
        }
    }

    /// Section 5.2: a server votes once in a term, for the first candidate that asks.
    pub(crate) fn may_vote_for(&self, candidate: NodeId) -> bool {
        self.hard_state.voted_for.is_none_or(|voted_for| voted_for == candidate)
    }

    /// The only place where a vote is cast.
    pub(crate) fn vote_for(&mut self, candidate: NodeId) {
        assert!(self.may_vote_for(candidate), "one vote in a term");
        if self.hard_state.voted_for.is_none() {
            self.hard_state.voted_for = Some(candidate);
            self.writes.hard_state_changed();
        }
    }
}

/// The log and its configurations.
impl Storage {
    pub(crate) fn log(&self) -> &Log {
        &self.log
    }

    /// Returns the active configuration: the last one in the log, committed or not (thesis, section 4.1).
    #[inline(always)]
    pub(crate) fn configuration(&self) -> &Configuration {
        self.configurations.active()
    }

    /// Returns the index of the entry that holds the active configuration.
    #[inline(always)]
    pub(crate) fn configuration_index(&self) -> Index {
        self.configurations.active_index()
    }

    /// Whether the node votes in a configuration that may still decide when entries up to `commit` are committed.
    #[inline(always)]
    pub(crate) fn may_be_voter(&self, commit: Index) -> bool {
        self.configurations.may_be_voter(commit)
    }

    /// Appends a leader's new entry in the current term. A configuration takes effect immediately.
    pub(crate) fn append(&mut self, content: Content) -> Index {
        let index = self.log.append(self.hard_state.term, content);
        self.configurations.append_all(self.log.from(index));
        index
    }

    /// Merges a leader's `entries`; see [`Log::merge`]. The result includes the index of the first removed entry.
    #[inline(always)]
    pub(crate) fn merge(&mut self, prev_index: Index, mut entries: Vec<Entry>) -> Merged {
        let merged = self.log.merge(prev_index, &mut entries);
        if let Some(from) = merged.truncated {
            self.truncated(from);
        }
        if let Some(from) = merged.appended {
            self.configurations.append_all(self.log.from(from));
            self.writes.reuse(entries);
        }
        merged
    }

    /// The planted bug `PurgedPrevIsConflict`: only the start of the log is left.
    #[cfg(feature = "bugs")]
    pub(crate) fn clear_log(&mut self) -> EntryId {
        let start = self.log.start();
        self.log.reset(start);
        self.writes.truncated(start.index + 1);
        self.configurations.truncated(start.index + 1);
        start
    }

    /// Records that the entries from `from` on, and any configurations in them, were removed from the log.
    fn truncated(&mut self, from: Index) {
        self.writes.truncated(from);
        self.configurations.truncated(from);
        self.promises.truncated(from - 1);
    }
}

/// Snapshots (paper, section 7).
impl Storage {
    pub(crate) fn snapshot(&self) -> Option<&Arc<Snapshot>> {
        self.snapshot.as_ref()
    }

    /// Returns the last index that the snapshot covers; 0 without one.
    #[inline]
    pub(crate) fn snapshot_index(&self) -> Index {
        self.snapshot.as_ref().map_or(0, |snapshot| snapshot.last.index)
    }

    /// The configuration that was in force as of the entry at `index`.
    pub(crate) fn configuration_as_of(&self, index: Index) -> &Configuration {
        self.configurations.as_of(index)
    }

    /// Keeps a snapshot of this server's own state machine.
    pub(crate) fn keep_snapshot(&mut self, snapshot: Arc<Snapshot>) {
        self.writes.snapshot_taken(Arc::clone(&snapshot));
        self.compact_after = Some(self.writes.next_id());
        self.snapshot = Some(snapshot);
    }

    /// Installs a leader's snapshot, given the commit index `commit`. If the log contains the snapshot's last entry,
    /// the entries after it are kept; otherwise the snapshot replaces the whole log. Returns the index of the first
    /// removed entry.
    pub(crate) fn install(&mut self, snapshot: &Snapshot, commit: Index) -> Option<Index> {
        let last = snapshot.last;
        let has_last = self.log.term(last.index) == Some(last.term);
        let keeps_log = mutate!(self, SnapshotDropsMatchingSuffix, has_last => false);
        let removed = (!keeps_log).then(|| self.log.start().index.max(commit) + 1);
        if let Some(from) = removed {
            self.truncated(from);
            self.writes.truncated(self.log.start().index + 1);
            self.log.reset(last);
            self.writes.compacted(last);
        }
        self.configurations.restored(last.index, snapshot.configuration.clone());
        mutate!(self, SnapshotSetsTerm, () => {
            self.hard_state.term = last.term;
            self.writes.hard_state_changed();
        });
        removed
    }

    /// Returns the last entry that may be compacted, once for each snapshot: when that snapshot is in the newly durable
    /// write `written` or an earlier one. Leaves `tail` entries for followers that are slightly behind.
    pub(crate) fn take_due_compaction(&mut self, written: WriteId, tail: u64) -> Option<Index> {
        self.compact_after.take_if(|due| *due <= written)?;
        Some(self.snapshot_index().saturating_sub(tail))
    }

    /// Removes the entries up to `start`, which a durable snapshot covers.
    pub(crate) fn compact(&mut self, start: Index) {
        if start > self.log.start().index {
            self.log.compact(start);
            self.writes.compacted(self.log.start());
        }
    }
}

/// The disk.
impl Storage {
    /// Returns the index up to which entries are durable.
    pub(crate) fn durable_index(&self) -> Index {
        self.writes.durable()
    }

    /// Returns the last durable entry of the log. While a snapshot is being written, it may be that no entry still in
    /// the log is durable.
    pub(crate) fn last_durable(&self) -> EntryId {
        let index = self.writes.durable();
        let term = self.log.term(index);
        term.map_or(EntryId::default(), |term| EntryId { term, index })
    }

    /// Whether there is anything to write, or a message that waits for a write.
    #[inline(always)]
    pub(crate) fn is_write_due(&self) -> bool {
        self.writes.is_due(&self.log)
    }

    /// Returns a write of everything that has changed since the last one.
    #[inline(always)]
    pub(crate) fn next_write(&mut self) -> Persist {
        self.writes.next(&self.log, self.hard_state)
    }

    /// Holds `message` back until everything that is in memory now is durable.
    pub(crate) fn send_after_write(&mut self, message: Message) {
        self.writes.send_after(message);
    }

    /// Records that write `id` and all earlier writes are durable. Returns whether this recovers from a failed write.
    pub(crate) fn written(&mut self, id: WriteId) -> bool {
        let recovered = self.writes.completed(id);
        self.lift_fence();
        recovered
    }

    /// Records that write `id` has failed.
    pub(crate) fn write_failed(&mut self, id: WriteId) {
        self.writes.failed(id);
    }

    /// Whether a write has failed and is not durable yet.
    pub(crate) fn has_failed(&self) -> bool {
        self.writes.has_failed()
    }

    pub(crate) fn promises(&self) -> &Promises {
        &self.promises
    }

    /// Records that the log agrees with a leader's up to `index`.
    pub(crate) fn confirm(&mut self, index: Index) {
        self.promises.confirm(index);
        self.lift_fence();
    }

    fn lift_fence(&mut self) {
        self.promises.lift_fence(self.writes.durable());
    }
}
