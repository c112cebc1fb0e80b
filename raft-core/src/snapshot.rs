//! Log compaction and snapshots (paper, section 7): taking a snapshot, sending it in chunks, and installing one that a
//! leader has sent.

use crate::configuration::Configuration;
use crate::io::Output;
use crate::leader::Leader;
use crate::message::{Body, RequestStamp};
use crate::progress::{Progress, ProgressState};
use crate::server::Server;
use crate::types::{EntryId, Index, NodeId, Payload, Snapshot, Term};
use alloc::boxed::Box;
use alloc::sync::Arc;
use alloc::vec::Vec;

/// A partially received snapshot.
#[derive(Clone, Debug, Hash)]
pub(crate) struct Incoming {
    /// The term of the leader that sends it.
    term: Term,
    last: EntryId,
    configuration: Configuration,
    total: u64,
    bytes: Vec<u8>,
}

impl Incoming {
    /// Prepares to receive a snapshot of `total` bytes from the leader of `term`.
    pub(crate) fn expected(term: Term, last: EntryId, configuration: Configuration, total: u64) -> Self {
        Self {
            term,
            last,
            configuration,
            total,
            bytes: Vec::new(),
        }
    }

    /// Returns the length of the prefix received so far, in bytes.
    pub(crate) fn received(&self) -> u64 {
        self.bytes.len() as u64
    }

    /// Returns the index of the last entry that the snapshot covers.
    pub(crate) fn last_index(&self) -> Index {
        self.last.index
    }

    /// Returns whether both are the same bytes. Two snapshots of one entry hold equal states, but need not encode them
    /// alike, even on one node. Within a term there is one leader, and it keeps one snapshot of an entry.
    fn is_same_as(&self, other: &Self) -> bool {
        self.term == other.term && self.last == other.last && self.total == other.total
    }

    /// Returns the bytes so far, if they are those of `expected`.
    #[cfg(feature = "replica")]
    pub(crate) fn prefix_of(&self, expected: &Self) -> Option<&[u8]> {
        self.is_same_as(expected).then_some(&self.bytes)
    }

    /// The planted bug `SnapshotChunksJoined`: takes the bytes for those of the leader of `term`.
    #[cfg(feature = "bugs")]
    pub(crate) fn attribute_to(&mut self, term: Term) {
        self.term = term;
    }

    /// Appends a chunk if it starts where the received data ends.
    fn add(&mut self, offset: u64, chunk: &[u8]) {
        if offset == self.received() && self.received() + chunk.len() as u64 <= self.total {
            self.bytes.extend_from_slice(chunk);
        }
    }
}

/// Taking a snapshot.
impl Server {
    /// Asks the driver for a snapshot once enough entries were applied since the last one.
    pub(crate) fn request_snapshot_if_due(&mut self) {
        // A leader's snapshot may be ahead.
        let since_last = self.committed.applied.saturating_sub(self.storage.snapshot_index());
        let is_due = self
            .config
            .snapshot_threshold
            .is_some_and(|threshold| since_last >= threshold);
        if is_due && !self.storage.snapshot_requested && self.committed.applied >= self.storage.snapshot_wanted_from {
            self.storage.snapshot_requested = true;
            self.outbox.request_snapshot();
        }
    }

    /// Handles a snapshot that the driver has taken of the state machine as of `index`.
    pub(crate) fn snapshot_taken(&mut self, index: Index, data: Payload) {
        self.storage.snapshot_requested = false;
        if index > self.committed.handed_out {
            // A state machine with storage of its own is ahead after a restart. This node may not even have that entry
            // yet, so it asks again once it has caught up.
            self.storage.snapshot_wanted_from = index;
            return;
        }
        let index = mutate!(self, SnapshotIndexAhead, index => self.committed.index);
        if index <= self.storage.snapshot_index() {
            return; // A leader's snapshot has arrived meanwhile.
        }
        let configuration = self.storage.configuration_as_of(index);
        let snapshot = Snapshot {
            last: self.storage.log().id(index),
            configuration: mutate!(self, SnapshotDropsConfig,
                configuration.clone() => Configuration::of(configuration.voters.clone())),
            data,
        };
        self.keep_snapshot(Arc::new(snapshot));
    }

    /// The log is compacted only when the write that holds the snapshot is durable.
    fn keep_snapshot(&mut self, snapshot: Arc<Snapshot>) {
        self.storage.keep_snapshot(snapshot);
        mutate!(self, CompactBeforeSnapshotDurable, () => self.compact_at_once());
    }
}

/// Sending a snapshot.
impl Server {
    /// Sends the next chunks to a follower that needs compacted entries.
    #[inline]
    pub(crate) fn send_snapshot_if_needed(&mut self, peer: &mut Progress) {
        let (next, start) = (peer.next_index(), self.storage.log().start().index);
        if mutate!(self, SnapshotBoundaryOffByOne, next > start => next >= start) {
            // A late acknowledgement may have shown that the follower is further along than it seemed.
            return peer.leave_snapshot();
        }
        self.send_snapshot(peer);
    }

    #[cold]
    fn send_snapshot(&mut self, peer: &mut Progress) {
        peer.abandon_outdated_snapshot();
        // Any other snapshot that is being sent is finished even if there is a newer one; otherwise a slow follower
        // might never get any.
        let Some(snapshot) = peer.snapshot().or(self.storage.snapshot()).cloned() else {
            return;
        };
        peer.start_snapshot(&snapshot);
        let (total, size) = (snapshot.data.len() as u64, self.config.snapshot_chunk_bytes as u64);
        let chunks_max = self.config.max_snapshot_chunks_inflight;
        let window = size.saturating_mul(chunks_max as u64);
        while let ProgressState::Snapshot { received, sent, .. } = peer.state() {
            // An empty snapshot is one empty chunk.
            if sent >= total.max(1) || sent - received >= window || !peer.has_room(chunks_max) {
                break;
            }
            let size = peer.limit_message(self.config.snapshot_chunk_bytes, chunks_max);
            let end = sent.saturating_add(size as u64).min(total);
            self.send_chunk(peer, &snapshot, sent as usize..end as usize);
            // The empty chunk is recorded as one byte, to mark it as sent.
            peer.snapshot_sent(end.max(1));
            if let Some(pacer) = &mut peer.pacer {
                let bytes = (end - sent) as usize;
                pacer.sent(end.max(1), bytes, chunks_max, self.now, self.stamp.round);
            }
        }
    }

    fn send_chunk(&mut self, peer: &mut Progress, snapshot: &Snapshot, bytes: core::ops::Range<usize>) {
        let body = Body::InstallSnapshot {
            last: snapshot.last,
            configuration: Box::new(snapshot.configuration.clone()),
            offset: bytes.start as u64,
            total: snapshot.data.len() as u64,
            chunk: snapshot.data[bytes].into(),
            stamp: self.stamp_for(peer),
        };
        self.send_to_peer(peer, body);
    }
}

impl Leader {
    pub(crate) fn on_snapshot_progress(
        &mut self,
        server: &mut Server,
        from: NodeId,
        last: EntryId,
        received: u64,
        stamp: RequestStamp,
    ) {
        if let Some(place) = self.answering_peer(server.now, from, stamp) {
            let peer = self.peers.change(place);
            peer.pace_by_chunks(last, received, server.now, stamp.round);
            peer.snapshot_received(last, received, server.options);
            self.round_answered(server, place, stamp.round);
        }
    }
}

/// Installing a leader's snapshot.
impl Server {
    pub(crate) fn on_install_snapshot(
        &mut self,
        from: NodeId,
        expected: Incoming,
        offset: u64,
        chunk: &[u8],
        stamp: RequestStamp,
    ) {
        let commit = self.committed.index;
        if mutate!(self, AcceptStaleSnapshot, expected.last.index <= commit => false) {
            // Everything up to the commit index agrees with the leader's log already (section 5.4).
            self.storage.incoming = None;
            return self.acknowledge(from, commit, stamp);
        }
        let last = expected.last;
        if self.options.skip_matching_snapshots && self.storage.log().term(last.index) == Some(last.term) {
            // The logs agree up to that entry (section 5.3), and only committed entries get into a snapshot.
            self.storage.incoming = None;
            self.storage.confirm(last.index);
            self.commit(last.index);
            return self.acknowledge(from, last.index, stamp);
        }
        let begun = self.storage.incoming.take().filter(|begun| begun.is_same_as(&expected));
        let mut incoming = begun.unwrap_or(expected);
        incoming.add(offset, chunk);
        let received = incoming.received();
        if received == incoming.total {
            self.install(incoming);
            self.acknowledge(from, last.index, stamp);
        } else {
            self.storage.incoming = Some(incoming);
            self.reply_after_hard_state(from, Body::SnapshotProgress { last, received, stamp });
        }
    }

    fn install(&mut self, incoming: Incoming) {
        let snapshot = Arc::new(Snapshot {
            last: incoming.last,
            configuration: incoming.configuration,
            data: incoming.bytes.into(),
        });
        let index = snapshot.last.index;
        if let Some(removed) = self.storage.install(&snapshot, self.committed.index) {
            self.forget_proposals(removed);
        }
        self.skip_to(index);
        self.storage.confirm(index);
        self.outbox.push(Output::Restore(Arc::clone(&snapshot)));
        self.keep_snapshot(snapshot);
    }
}
