//! The log file is written as `log_file` describes: every write is followed by a sync, a loss is recorded at once and
//! behind its evidence, and a rewrite frees much more than it costs.

use super::super::log_file::{REWRITE_FACTOR, REWRITE_MIN};
use super::Verdict;
use super::refusals::size;
use raft_core::Raft;
use std::ops::Range;

/// What the node has done to its file.
#[derive(Clone, Debug, Default)]
pub struct FileUse {
    /// Everything before this offset was discarded.
    start: u64,
    /// The end of a damaged file, until a write follows it.
    unrecorded_loss: Option<u64>,
    has_unsynced: bool,
    /// The size of the file when it was rewritten in this event.
    rewritten: Option<u64>,
}

impl FileUse {
    /// Starts with a file that has the `bytes`.
    pub fn new(bytes: Range<u64>, has_lost_entries: bool) -> Self {
        Self {
            start: bytes.start,
            unrecorded_loss: has_lost_entries.then_some(bytes.end),
            ..Self::default()
        }
    }

    pub fn wrote(&mut self, offset: u64) {
        self.has_unsynced = true;
        self.unrecorded_loss.take_if(|end| *end <= offset);
    }

    pub fn rewrote(&mut self, offset: u64) {
        self.wrote(offset);
        self.rewritten = Some(offset.saturating_sub(self.start));
    }

    pub fn synced(&mut self) {
        self.has_unsynced = false;
    }

    pub fn discarded(&mut self, offset: u64) {
        self.start = offset;
    }

    /// Checks the file at the end of an event.
    pub(super) fn check(&mut self, raft: &Raft) -> Verdict {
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
        let Some(file) = self.rewritten.take() else {
            return Ok(());
        };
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
