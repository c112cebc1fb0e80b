//! How large `cluster.snapshot_threshold` and `cluster.snapshot_tail` allow a node's log and file to be.
//!
//! A node compacts only when it takes a snapshot, and considers a rewrite only when it compacts. So until its first
//! snapshot it may keep whatever it started with. This account is apart from `storage`, whose work it judges.

use super::log_file::{REWRITE_FACTOR, REWRITE_MIN};
use raft_core::{Index, Raft};
use simulator::DiskImage;
use squall_run::system::Footprint;

/// The sizes of a node's log and file at its start, and at its last compaction.
#[derive(Clone, Copy, Debug)]
pub(super) struct Sizes {
    /// The snapshot that the node started with, and the number of entries that it kept before it.
    first_snapshot: Index,
    first_tail: u64,
    /// Where the file ended at the start, with any remains of a torn write.
    first_end: u64,
    /// Where the last record ended at the last compaction, and how large the file was allowed to stay then.
    mark: u64,
    allowed: u64,
}

impl Sizes {
    /// Starts the account of a node whose records end at `end`.
    pub(super) fn new(raft: &Raft, disk: &DiskImage<'_>, end: u64) -> Self {
        let first_snapshot = find_snapshot_index(raft);
        Self {
            first_snapshot,
            first_tail: first_snapshot.saturating_sub(raft.log().start().index),
            first_end: disk.len(),
            mark: end,
            allowed: disk.len() - disk.start(),
        }
    }

    /// Notes that the core has taken a snapshot or compacted its log, while the records end at `end`.
    #[cold]
    pub(super) fn note_compaction(&mut self, raft: &Raft, end: u64) {
        let log = raft.log();
        let entries = log.from(log.start().index + 1).map(|entry| entry.content.size() as u64);
        let live = entries.sum::<u64>() + raft.snapshot().map_or(0, |snapshot| snapshot.data.len() as u64);
        self.mark = end;
        self.allowed = REWRITE_MIN.max(REWRITE_FACTOR * (live + 1));
    }

    /// Returns the bounds of a node whose records now end at `end`, and whose snapshots are ready at once if
    /// `is_prompt`.
    pub(super) fn promise(&self, raft: &Raft, is_prompt: bool, end: u64) -> Footprint {
        let Some(threshold) = raft.config().snapshot_threshold else {
            return Footprint::default();
        };
        // The rewrite may be considered later than the compaction. What was written since then counts as live, too.
        let written = end.max(self.first_end).saturating_sub(self.mark);
        let promised = Footprint::default().limit_disk(self.allowed + (REWRITE_FACTOR + 1) * written);
        // Entries that are applied while a snapshot is being taken do not count until one more is.
        if !is_prompt {
            return promised;
        }
        // What a leader has kept for a follower stays until its next snapshot. The contract bounds that, in bytes.
        if raft.options().keep_entries_for_followers {
            let applied = raft.status().applied.saturating_sub(find_snapshot_index(raft));
            return promised.limit_log(applied, threshold - 1);
        }
        let tail = match find_snapshot_index(raft) == self.first_snapshot {
            true => self.first_tail,
            false => raft.config().snapshot_tail,
        };
        let applied = raft.status().applied.saturating_sub(raft.log().start().index);
        promised.limit_log(applied, threshold - 1 + tail)
    }
}

fn find_snapshot_index(raft: &Raft) -> Index {
    raft.snapshot().map_or(0, |snapshot| snapshot.last.index)
}
