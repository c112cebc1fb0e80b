//! Which entries a leader keeps for followers that lag, by
//! [`Options::keep_entries_for_followers`](crate::Options::keep_entries_for_followers).
//!
//! A follower that has received a snapshot needs the entries that were written meanwhile. If the leader has compacted
//! them, it needs another snapshot, and so on for as long as the load lasts.
//!
//! Entries are kept for as long as they are cheaper to send than a snapshot. That bounds the log, and it is enough: on
//! a link that can carry the load, less than the size of a snapshot is written while one is sent.

use crate::leader::Leader;
use crate::log::Log;
use crate::progress::{Progress, ProgressState};
use crate::server::Server;
use crate::types::Index;

/// What may be kept beyond the size of the snapshot for a follower that answers, in bytes. The time to send a small
/// snapshot is that of a few round trips, in which any amount may be written.
const SPARE_BYTES: usize = 64 * 1024;
/// What an entry counts for beside its content, so that empty entries are bounded too.
const ENTRY_OVERHEAD_BYTES: usize = 16;

impl Leader {
    /// Returns the last entry to compact: `due`, or an earlier one if a follower needs those after it.
    #[cold]
    pub(crate) fn limit_compaction(&mut self, server: &Server, due: Index) -> Index {
        let log = server.storage.log();
        let snapshot_bytes = server.storage.snapshot().map_or(0, |snapshot| snapshot.data.len());
        let mut limit = due;
        for peer in self.peers.change_all() {
            let answers = server.now < peer.heard.after(server.config.election_timeout_max);
            // Silence does not end the wait, because a follower may take long to restore a large snapshot.
            let bytes_max = snapshot_bytes + if answers { SPARE_BYTES } else { 0 };
            let has_not_begun = matches!(peer.state(), ProgressState::Snapshot { received: 0, .. });
            let base = find_base(peer, log).filter(|base| fits(log, *base, due, bytes_max));
            match base {
                Some(base) if answers || !has_not_begun => limit = limit.min(base),
                // Whenever it returns, it should get the latest snapshot, and not one that leads nowhere.
                _ if !answers => peer.outdate_snapshot(server.storage.snapshot_index()),
                // It is too slow for the load. It finishes its snapshot, or it might never get any.
                _ => {}
            }
        }
        limit
    }
}

/// Returns the entry after which the follower goes on with entries, or `None` if the log no longer has those.
fn find_base(peer: &Progress, log: &Log) -> Option<Index> {
    let start = log.start().index;
    match peer.state() {
        ProgressState::Snapshot { last, .. } => (last.index >= start).then_some(last.index),
        _ if peer.next_index() <= start => None,
        ProgressState::Probe { .. } => Some(peer.next_index() - 1),
        // The entries in flight may get lost.
        ProgressState::Replicate => Some(peer.match_index().max(start)),
    }
}

/// Returns whether the entries after `base` and up to `last` take at most `bytes_max`.
fn fits(log: &Log, base: Index, last: Index, bytes_max: usize) -> bool {
    let entries = log.from(base + 1).take_while(|entry| entry.index <= last);
    let bytes: usize = entries.map(|entry| entry.content.size() + ENTRY_OVERHEAD_BYTES).sum();
    bytes <= bytes_max
}
