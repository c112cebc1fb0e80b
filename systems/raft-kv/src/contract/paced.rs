//! Flow control towards one follower with [`raft_core::Options::pace_replication`]. The leader then chooses the size of
//! its messages, so less is demanded than in `flow`: they stay within the limits, something is in flight while the
//! follower lacks anything, and nothing is sent again unless the follower has replied.

use super::refusals::size;
use super::words::Words;
use super::{Turn, Verdict};
use raft_core::{Body, Index, NodeId, Progress, ProgressState};

#[derive(Clone, Debug, Default)]
pub struct PacedFlow {
    /// The last entry of the latest message with entries.
    entries_end: Index,
    /// The last entry of the snapshot that the latest chunk was of, and the offset at which that chunk ended.
    chunks_end: (Index, u64),
    /// Whether the follower has replied since the leader last went back.
    pub may_go_back: bool,
}

impl PacedFlow {
    /// Checks a message with entries or with a chunk.
    #[cold]
    pub fn sent(&mut self, turn: &Turn<'_>, to: NodeId, body: &Body) -> Verdict {
        let config = turn.config;
        let mut goes_back = false;
        match body {
            Body::AppendEntries { prev, entries, .. } => {
                let count = entries.len();
                let bytes: usize = entries.iter().map(size).sum();
                require!(
                    count == 1 || count <= config.max_entries_per_append && bytes <= config.max_bytes_per_append,
                    "batch-too-large",
                    "sends {to} {count} entries of {bytes} bytes in one message"
                );
                goes_back = prev.index < self.entries_end;
                self.entries_end = prev.index + count as Index;
            }
            Body::InstallSnapshot {
                last, offset, chunk, ..
            } => {
                require!(
                    chunk.len() <= config.snapshot_chunk_bytes,
                    "chunk-size",
                    "sends {to} a chunk of {} bytes",
                    chunk.len()
                );
                goes_back = (last.index, *offset) < self.chunks_end;
                self.chunks_end = (last.index, offset + chunk.len() as u64);
            }
            _ => {}
        }
        require!(
            !goes_back || std::mem::take(&mut self.may_go_back),
            "resent-unasked",
            "sends {to} {} again, although no reply has shown a loss",
            body.words()
        );
        Ok(())
    }

    #[cold]
    pub fn end_turn(turn: &Turn<'_>, peer: &Progress) -> Verdict {
        let id = peer.id.0;
        let (messages, _) = peer.in_flight();
        require!(
            messages <= turn.config.max_inflight,
            "window-exceeded",
            "has {messages} appends in flight to n{id}"
        );
        let has_entries = peer.next_index() <= turn.after.last_index;
        let is_idle = match peer.state() {
            ProgressState::Probe { sent } => has_entries && !sent,
            ProgressState::Replicate => has_entries && messages == 0,
            ProgressState::Snapshot { received, sent, .. } => sent == received,
        };
        require!(
            !is_idle,
            "window-unused",
            "has nothing in flight to n{id}, which lacks entry {}",
            peer.next_index()
        );
        Ok(())
    }
}
