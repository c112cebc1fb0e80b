//! The log file is written as `log_file` and `storage` describe. Every change is written and synced, and a loss is
//! recorded at once, behind its evidence. A rewrite frees much more than it costs; then comes a record that vouches for
//! it, then the discard, and only then more data. A retry cannot be confused with the attempt that failed.
//!
//! Most breaches lose data only if a crash and damage follow within a few writes, so they are checked at the write.

use super::super::log_file::record::{self, FileBytes};
use super::super::log_file::{REWRITE_FACTOR, REWRITE_MIN, Recovered, Rewritten};
use super::super::storage::{RETRY_AFTER, VOUCH_AFTER};
use super::Verdict;
use super::refusals::size;
use raft_core::{Persist, Raft, WriteId};
use simulator::{LocalTime, SyncToken};
use squall_run::system::Broken;
use std::collections::VecDeque;
use std::ops::Range;

/// The offset and the bytes of a record.
type Record<'a> = (u64, &'a [u8]);

/// What the node has done to its file.
#[derive(Clone, Debug, Default)]
pub struct FileUse {
    /// From the first byte that was not discarded to the end of the last record.
    bytes: Range<u64>,
    durable: u64,
    /// The end of the last record with data, and how much was durable when the last record was written.
    data_end: u64,
    vouched: u64,
    /// The syncs in flight, even those from before a failure, each with the end of what it covers.
    syncs: VecDeque<(SyncToken, u64)>,
    /// The end of what the last finished sync covered.
    covered: u64,
    /// When a sync last succeeded or failed, or the node started.
    idle_since: LocalTime,
    has_unsynced: bool,
    /// Where a loss may be recorded, until it is.
    unrecorded_loss: Option<u64>,
    /// The end of a checkpoint record, until the data before it is discarded.
    checkpoint: Option<u64>,
    /// Whether the log may have shrunk since a rewrite was considered.
    has_shrunk: bool,
    /// The size of the file when it was rewritten in this event.
    rewritten: Option<u64>,
    is_retrying: bool,
    /// The epoch of this attempt's records, and that of the attempt before.
    epochs: (Option<u32>, Option<u32>),
    /// The core's last write that reached the file.
    pub(super) written: Option<WriteId>,
    breach: Option<(&'static str, &'static str)>,
}

impl FileUse {
    /// Starts with what was `recovered` from a file that has the `bytes`.
    pub fn new(bytes: Range<u64>, recovered: &Recovered, is_distrusted: bool, now: LocalTime) -> Self {
        let end = recovered.file.position().end;
        let forgets = is_distrusted && !recovered.state.amnesia;
        let mut file = Self {
            bytes: bytes.start..end,
            durable: end,
            data_end: end,
            idle_since: now,
            unrecorded_loss: recovered.damaged.then_some(bytes.end).or(forgets.then_some(end)),
            has_shrunk: true,
            ..Self::default()
        };
        file.require(
            recovered.rewritten != Rewritten::Done || bytes.start > 0,
            "rewrite-misread",
            "reports a finished rewrite of a file of which nothing was discarded",
        );
        file
    }

    fn require(&mut self, holds: bool, rule: &'static str, message: &'static str) {
        if !holds {
            self.breach.get_or_insert((rule, message));
        }
    }

    fn awaits_discard(&self) -> bool {
        self.checkpoint.is_some_and(|end| end <= self.durable)
    }

    fn wrote(&mut self, (start, bytes): Record<'_>) {
        self.has_unsynced = true;
        self.unrecorded_loss.take_if(|end| *end <= start);
        (self.bytes.end, self.vouched) = (start + bytes.len() as u64, self.durable);
        if self.epochs.0.is_none()
            && let Some(read) = record::read(FileBytes { start, bytes }, start)
        {
            self.epochs.0 = Some(read.header.epoch);
            self.require(
                self.epochs.0 > self.epochs.1,
                "epoch-reused",
                "writes records that recovery cannot tell from those of a failed attempt",
            );
        }
    }

    /// Records a write of the core, or else a vouching record.
    pub fn appended(&mut self, persist: Option<&Persist>, record: Option<Record<'_>>, now: impl FnOnce() -> LocalTime) {
        match persist {
            Some(persist) => self.check_data(persist, record.is_some()),
            None => self.check_vouching(now()),
        }
        if let Some(record) = record {
            self.wrote(record);
            self.data_end = persist.map_or(self.data_end, |_| self.bytes.end);
        }
    }

    fn check_data(&mut self, persist: &Persist, has_record: bool) {
        let shrinks = persist.start.is_some() || persist.snapshot.is_some();
        let changes =
            shrinks || persist.hard_state.is_some() || persist.truncate.is_some() || !persist.entries.is_empty();
        self.require(
            has_record == changes,
            "record-per-change",
            "writes no record for a change, or one for no change",
        );
        self.require(
            self.is_retrying || !self.awaits_discard(),
            "discard-put-off",
            "writes more data while the old part of its file waits to be discarded",
        );
        self.has_shrunk |= shrinks;
        self.written = Some(persist.id);
    }

    fn check_vouching(&mut self, now: LocalTime) {
        let is_useful = self.durable == self.bytes.end && self.vouched < self.data_end;
        let is_due = self.awaits_discard() || now >= self.idle_since + VOUCH_AFTER;
        self.require(
            is_useful && is_due || self.is_retrying || self.unrecorded_loss.is_some(),
            "vouching-needless",
            "vouches for its last write twice, or before it is idle",
        );
    }

    /// Records that the node reads its whole log to see whether a rewrite is worthwhile.
    pub fn considered_rewrite(&mut self) {
        self.require(
            self.has_shrunk && self.checkpoint.is_none(),
            "rewrite-early",
            "considers a rewrite although the log has not shrunk, or one is under way",
        );
        self.has_shrunk = false;
    }

    pub fn rewrote(&mut self, record: Record<'_>) {
        self.rewritten = Some(record.0.saturating_sub(self.bytes.start));
        self.wrote(record);
        (self.data_end, self.checkpoint) = (self.bytes.end, Some(self.bytes.end));
    }

    pub fn discarded(&mut self, offset: u64) {
        self.require(
            self.awaits_discard() && self.durable == self.bytes.end && self.vouched >= self.data_end,
            "discard-early",
            "discards the old part of its file before a durable record vouches for the rest",
        );
        (self.bytes.start, self.checkpoint) = (offset, None);
    }

    pub fn sync_begun(&mut self, token: SyncToken) {
        self.require(
            self.syncs.iter().all(|(other, _)| *other != token),
            "token-reused",
            "begins a sync that it cannot tell from one in flight",
        );
        self.syncs.push_back((token, self.bytes.end));
        (self.has_unsynced, self.is_retrying) = (false, false);
    }

    /// Records the end of the oldest sync, whatever its result.
    pub fn sync_ended(&mut self) {
        self.covered = self.syncs.pop_front().map_or(0, |(_, end)| end);
    }

    pub fn sync_succeeded(&mut self, now: LocalTime) {
        (self.durable, self.idle_since) = (self.covered, now);
    }

    pub fn sync_failed(&mut self, now: LocalTime) {
        self.idle_since = now;
    }

    /// Records that the node is about to repeat all that is not durable.
    pub fn retried(&mut self, now: LocalTime) {
        self.require(
            now >= self.idle_since + RETRY_AFTER,
            "retry-early",
            "retries a failed write without a pause",
        );
        self.has_shrunk |= self.checkpoint.take_if(|end| *end > self.durable).is_some();
        (self.bytes.end, self.data_end) = (self.durable, self.data_end.min(self.durable));
        (self.is_retrying, self.epochs) = (true, (None, self.epochs.0));
    }

    /// Checks the file at the end of an event.
    #[inline(always)]
    pub(super) fn check(&mut self, raft: &Raft) -> Verdict {
        if let Some((rule, message)) = self.breach {
            return Err(Box::new(Broken::new(rule, message)));
        }
        require!(
            !self.has_unsynced,
            "write-without-sync",
            "writes to its file and does not sync it"
        );
        require!(
            self.unrecorded_loss.is_none(),
            "loss-not-recorded",
            "has not recorded its loss behind the damaged data"
        );
        let is_due = self.has_shrunk && self.bytes.end > self.bytes.start + REWRITE_MIN && self.checkpoint.is_none();
        require!(
            !is_due || self.written.is_none() || raft.has_failed(),
            "rewrite-late",
            "does not consider rewriting a large file whose log has shrunk"
        );
        let Some(file) = self.rewritten.take() else {
            return Ok(());
        };
        std::hint::cold_path();
        let entries: usize = raft.log().from(raft.log().start().index + 1).map(size).sum();
        let live = (entries + raft.snapshot().map_or(0, |snapshot| snapshot.data.len())) as u64;
        require!(
            file >= REWRITE_MIN.max(REWRITE_FACTOR * live),
            "rewrite-early",
            "rewrites a file of {file} bytes, of which {live} are in use"
        );
        Ok(())
    }
}
