//! Tracks which writes were submitted to the disk and which it has confirmed. This enforces the rule that nothing is
//! promised before it is durable: a message is either sent now, or attached to the [`Persist`] that it waits for.

use crate::bugs::Planted;
use crate::io::Persist;
use crate::log::Log;
use crate::message::Message;
use crate::types::{Entry, EntryId, HardState, Index, Snapshot, WriteId};
use alloc::collections::VecDeque;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::hash::{Hash, Hasher};

/// The writes of a node. Invariant: `durable <= written <= log.last_index()`.
#[derive(Clone, Debug, Default)]
pub(crate) struct Writes {
    last_id: WriteId,
    in_flight: VecDeque<InFlight>,
    /// Entries up to here are durable.
    durable: Index,
    /// Entries up to here were submitted to the disk.
    written: Index,
    /// The next write removes the entries from here on, which the disk may have.
    truncate: Option<Index>,
    /// The next write holds this snapshot.
    snapshot: Option<Arc<Snapshot>>,
    /// The next write says that the log begins after this entry.
    start: Option<EntryId>,
    /// Term or vote changed since the last write.
    hard_state_changed: bool,
    /// How many of the writes in flight hold a term and a vote.
    hard_states_in_flight: usize,
    /// The messages to send after the next write.
    then: Vec<Message>,
    /// An empty list, for the entries of the next write.
    spare: Vec<Entry>,
    /// The latest failed write, until a retry makes it durable.
    failed: Option<WriteId>,
    planted: Planted,
}

#[derive(Clone, Copy, Debug)]
struct InFlight {
    id: WriteId,
    /// The log is durable up to here once this write is. A later truncation lowers it.
    last_index: Index,
    has_hard_state: bool,
}

impl Writes {
    /// Creates the state of a node whose disk has the log up to `last_index`.
    pub(crate) fn restore(last_index: Index, planted: Planted) -> Self {
        Self {
            durable: last_index,
            written: last_index,
            planted,
            ..Self::default()
        }
    }

    /// Returns the index up to which entries are durable.
    pub(crate) fn durable(&self) -> Index {
        self.durable
    }

    /// Whether the current term and vote are durable.
    pub(crate) fn is_hard_state_durable(&self) -> bool {
        !self.hard_state_changed && !self.is_hard_state_in_flight()
    }

    /// Whether a write in flight holds a term and a vote.
    pub(crate) fn is_hard_state_in_flight(&self) -> bool {
        self.hard_states_in_flight > 0
    }

    /// Records that term or vote changed, so that the next write includes them.
    pub(crate) fn hard_state_changed(&mut self) {
        self.hard_state_changed = true;
    }

    /// Adds a snapshot to the next write.
    pub(crate) fn snapshot_taken(&mut self, snapshot: Arc<Snapshot>) {
        self.snapshot = Some(snapshot);
    }

    /// Records that the in-memory log now begins after `start`.
    pub(crate) fn compacted(&mut self, start: EntryId) {
        self.start = Some(start);
        // A snapshot may cover entries that were never written.
        self.written = self.written.max(start.index);
    }

    /// Records that the disk's log, from `truncate` on, is to give way to a snapshot that is durable and ends at
    /// `start`. Nothing that counts as durable is lost by that.
    pub(crate) fn replaced_by_durable_snapshot(&mut self, truncate: Option<Index>, start: EntryId) {
        self.truncate = truncate;
        self.start = Some(start);
    }

    /// The id that the next write will have.
    pub(crate) fn next_id(&self) -> WriteId {
        WriteId(self.last_id.0 + 1)
    }

    /// Keeps the emptied list of a leader's message, which has room for the entries that the next write gets from it.
    #[inline(always)]
    pub(crate) fn reuse(&mut self, emptied: Vec<Entry>) {
        self.spare = emptied;
    }

    /// Records that the entries from `from` on were removed from the in-memory log.
    pub(crate) fn truncated(&mut self, from: Index) {
        let kept = from - 1;
        if self.written > kept {
            self.truncate = Some(self.truncate.map_or(from, |earlier| earlier.min(from)));
        }
        self.written = self.written.min(kept);
        self.durable = self.durable.min(kept);
        for write in &mut self.in_flight {
            write.last_index = mutate!(self, AsyncAppendAba, write.last_index.min(kept) => write.last_index);
        }
    }

    /// Holds `message` back until everything that is in memory now is durable.
    pub(crate) fn send_after(&mut self, message: Message) {
        // Most writes hold back one message, and `push` would make room for four.
        if self.then.is_empty() {
            self.then = alloc::vec![message];
        } else {
            self.then.push(message);
        }
    }

    /// See `state_hash`. In-flight writes are identified by relative position, as is `awaited`, which is in flight or
    /// yet to come.
    pub(crate) fn distinguish<H: Hasher>(&self, awaited: Option<WriteId>, state: &mut H) {
        let Self {
            last_id,
            in_flight,
            durable,
            written,
            truncate,
            snapshot,
            start,
            hard_state_changed,
            hard_states_in_flight: _,
            then,
            spare: _,
            failed,
            planted: _,
        } = self;
        let place = |id: WriteId| last_id.0.wrapping_sub(id.0);
        in_flight
            .iter()
            .for_each(|write| (write.last_index, write.has_hard_state).hash(state));
        (
            in_flight.len(),
            durable,
            written,
            truncate,
            snapshot,
            start,
            hard_state_changed,
            then,
        )
            .hash(state);
        (failed.map(place), awaited.map(place)).hash(state);
    }

    /// Whether there is anything to write, or a message that waits for a write.
    #[inline(always)]
    pub(crate) fn is_due(&self, log: &Log) -> bool {
        let is_log_written = self.written == log.last_index() && self.truncate.is_none() && self.start.is_none();
        !is_log_written || self.hard_state_changed || self.snapshot.is_some() || !self.then.is_empty()
    }

    /// Returns a write of everything that has changed since the last one.
    #[inline(always)]
    pub(crate) fn next(&mut self, log: &Log, hard_state: HardState) -> Persist {
        let last_index = log.last_index();
        self.last_id = self.next_id();
        let hard_state = core::mem::take(&mut self.hard_state_changed).then_some(hard_state);
        self.hard_states_in_flight += usize::from(hard_state.is_some());
        // Most writes have one entry or none, for which this is quicker than `collect`.
        let unwritten = log.from(self.written + 1);
        let mut entries = core::mem::take(&mut self.spare);
        entries.reserve_exact(unwritten.len());
        for entry in unwritten {
            entries.push(entry.clone());
        }
        self.written = last_index;
        self.in_flight.push_back(InFlight {
            id: self.last_id,
            last_index,
            has_hard_state: hard_state.is_some(),
        });
        Persist {
            id: self.last_id,
            hard_state,
            snapshot: mutate!(self, CompactBeforeSnapshotDurable,
                self.snapshot.take() => self.snapshot.take_if(|_| self.start.is_none())),
            truncate: self.truncate.take(),
            start: self.start.take(),
            entries,
            then: core::mem::take(&mut self.then),
        }
    }

    /// Records that write `id` and all earlier writes are durable. An unknown or duplicate completion changes nothing.
    /// Returns whether a failed write is now durable.
    pub(crate) fn completed(&mut self, id: WriteId) -> bool {
        while let Some(write) = self.in_flight.pop_front_if(|write| write.id <= id) {
            self.durable = self.durable.max(write.last_index);
            self.hard_states_in_flight -= usize::from(write.has_hard_state);
        }
        self.failed.take_if(|failed| *failed <= id).is_some()
    }

    pub(crate) fn failed(&mut self, id: WriteId) {
        self.failed = self.failed.max(Some(id));
    }

    /// Whether a write has failed and is not durable yet.
    pub(crate) fn has_failed(&self) -> bool {
        self.failed.is_some()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::types::Content;
    use alloc::vec;

    #[test]
    fn a_completion_does_not_confirm_entries_that_a_later_write_replaced() {
        let mut log = Log::default();
        let mut writes = Writes::default();
        log.append(1, Content::Noop);
        log.append(1, Content::Noop);
        let first = writes.next(&log, HardState::default());
        let replaced = Entry {
            index: 2,
            term: 2,
            content: Content::Noop,
        };
        let merged = log.merge(1, &mut vec![replaced]);
        writes.truncated(merged.truncated.expect("the second entry conflicts"));
        let second = writes.next(&log, HardState::default());
        assert_eq!((second.truncate, second.entries.len()), (Some(2), 1));
        writes.completed(first.id);
        assert_eq!(
            writes.durable(),
            1,
            "index 2 of the first write is not the entry that stands there now"
        );
        writes.completed(second.id);
        assert_eq!(writes.durable(), 2);
    }

    #[test]
    fn term_and_vote_are_durable_when_every_write_that_holds_them_is() {
        let log = Log::default();
        let mut writes = Writes::default();
        let write = |writes: &mut Writes| {
            writes.hard_state_changed();
            writes.next(&log, HardState::default()).id
        };
        let (first, second) = (write(&mut writes), write(&mut writes));
        writes.completed(first);
        assert!(!writes.is_hard_state_durable(), "the second may hold another vote");
        writes.completed(second);
        assert!(writes.is_hard_state_durable());
        writes.hard_state_changed();
        assert!(!writes.is_hard_state_durable(), "not even given to the disk");
    }

    #[test]
    fn of_two_truncations_before_a_write_the_deeper_counts() {
        let mut log = Log::default();
        for _ in 1..=5 {
            log.append(1, Content::Noop);
        }
        let mut writes = Writes::default();
        writes.next(&log, HardState::default());
        for (term, index) in [(2, 4), (3, 2)] {
            let replaced = Entry {
                index,
                term,
                content: Content::Noop,
            };
            let merged = log.merge(index - 1, &mut vec![replaced]);
            writes.truncated(merged.truncated.expect("it conflicts"));
        }
        let write = writes.next(&log, HardState::default());
        assert_eq!((write.truncate, write.entries.len()), (Some(2), 1));
    }

    #[test]
    fn entries_that_the_disk_never_got_need_no_truncation() {
        let mut log = Log::default();
        let mut writes = Writes::default();
        log.append(1, Content::Noop);
        writes.truncated(1);
        assert_eq!(writes.truncate, None);
    }
}
