//! Log replication (paper, section 5.3): the leader appends what clients propose and sends it to its followers, and the
//! followers make their logs agree with the leader's.

use crate::io::Refusal;
use crate::leader::{Leader, Tenure};
use crate::message::{Body, RequestStamp};
use crate::peers::LogBounds;
use crate::progress::{Progress, Window};
use crate::server::Server;
use crate::types::{Content, Entry, EntryId, Index, NodeId, Payload, RequestId};
use alloc::vec::Vec;

/// Proposing and sending.
impl Leader {
    pub(crate) fn propose(&mut self, server: &mut Server, id: RequestId, payload: Payload) {
        if let Some(refusal) = self.refuses_proposal(server, payload.len()) {
            return server.refuse(id, refusal);
        }
        let index = self.append(server, Content::Command(payload));
        server.committed.proposed(index, server.term(), id);
    }

    fn refuses_proposal(&self, server: &Server, bytes: usize) -> Option<Refusal> {
        let (config, committed) = (&server.config, &server.committed);
        let is_full = self.uncommitted_bytes > 0 && self.uncommitted_bytes + bytes > config.max_uncommitted_bytes;
        if mutate!(server, TransferKeepsWriting, self.transfer.is_some() => false) || Self::is_leaving(server) {
            Some(Refusal::Transferring)
        } else if bytes > config.max_entry_bytes {
            Some(Refusal::TooLarge)
        } else if is_full {
            Some(Refusal::TooManyUncommitted)
        } else {
            (committed.index - committed.applied > config.max_unapplied).then_some(Refusal::TooManyUnapplied)
        }
    }

    /// Appends a new entry of the current term to the leader's own log.
    pub(crate) fn append(&mut self, server: &mut Server, content: Content) -> Index {
        self.uncommitted_bytes += content.size();
        server.storage.append(content)
    }

    /// Sends each follower as many entries as flow control allows. This runs after the driver has fetched all other
    /// outputs, so that everything proposed until then is batched.
    #[inline(always)]
    pub(crate) fn send_appends(&mut self, server: &mut Server) {
        let announces = server.options.announce_commits;
        let peers = self.peers.take_unserved(LogBounds {
            start: server.storage.log().start().index,
            last: server.storage.log().last_index(),
            announced: if announces { server.committed.index } else { 0 },
        });
        // Many inputs change neither the log nor any follower's progress.
        if !peers.is_empty() {
            Self::send_appends_to(server, peers);
        }
    }

    #[inline(never)]
    fn send_appends_to(server: &mut Server, peers: &mut [Progress]) {
        let last_index = server.storage.log().last_index();
        let window = Window {
            messages: server.config.max_inflight,
            bytes: server.config.max_inflight_bytes,
        };
        for peer in &mut *peers {
            server.send_snapshot_if_needed(peer);
            while peer.may_send(last_index, window) {
                server.send_next_entries(peer);
            }
        }
        if server.options.announce_commits {
            Self::announce_commit(server, peers);
        }
    }

    /// Sends a heartbeat to each follower that holds a committed entry, and was not told so with the last entries.
    #[inline(always)]
    fn announce_commit(server: &mut Server, peers: &mut [Progress]) {
        for peer in peers {
            if peer.commit_told < server.committed.index.min(peer.match_index()) {
                server.send_heartbeat(peer, false);
            }
        }
    }

    pub(crate) fn on_append_accepted(
        &mut self,
        server: &mut Server,
        from: NodeId,
        match_index: Index,
        amnesia: bool,
        stamp: RequestStamp,
    ) -> Tenure {
        let Some(place) = self.answering_peer(server.now, from, stamp) else {
            return Tenure::Continues;
        };
        if match_index > server.storage.log().last_index() {
            return Self::on_overtaken(server);
        }
        let peer = self.peers.change(place);
        peer.amnesia |= amnesia;
        peer.pace_by_acceptance(match_index, server.now, stamp.round);
        let has_progressed = peer.accepted(match_index);
        self.round_answered(server, place, stamp.round);
        if !has_progressed {
            return Tenure::Continues;
        }
        self.hand_over_if_ready(server, from);
        let tenure = self.advance_commit(server);
        self.forget_former_members(server);
        tenure
    }

    /// Handles a follower that has committed more entries than this leader has. They were committed in a later term,
    /// and the follower is back in this one because a crash kept its snapshot but not the term of the same write.
    #[cold]
    fn on_overtaken(server: &Server) -> Tenure {
        // Every later leader would build on a commit in this term. Whatever it added would be of its own term, which a
        // follower takes from its snapshot when it starts.
        assert!(
            !server.has_committed_in_term(),
            "a follower can't have more of the leader's log than the leader"
        );
        Tenure::Over
    }

    pub(crate) fn on_append_rejected(
        &mut self,
        server: &mut Server,
        from: NodeId,
        prev_index: Index,
        hint: EntryId,
        lost: bool,
        stamp: RequestStamp,
    ) {
        let bound = server.storage.log().agreement_bound(hint).index;
        let Some(place) = self.answering_peer(server.now, from, stamp) else {
            return;
        };
        let peer = self.peers.change(place);
        if let Some(pacer) = &mut peer.pacer {
            pacer.replied(0, server.now, stamp.round);
        }
        // The follower's entry at the hint may be from a different term, in which case it has lost the leader's entry
        // there too.
        if lost && peer.match_index() > hint.index.min(bound) {
            *peer = server.new_session(from);
        } else {
            mutate!(server, NackAdvancesMatch, () => _ = peer.accepted(hint.index));
            peer.rejected(prev_index, mutate!(server, NackHintLastIndex, bound => hint.index));
        }
        // A rejection still confirms this node's leadership.
        self.round_answered(server, place, stamp.round);
    }
}

impl Server {
    #[inline(never)]
    fn send_next_entries(&mut self, peer: &mut Progress) {
        let (next, config) = (peer.next_index(), &self.config);
        let max_bytes = peer.limit_message(config.max_bytes_per_append, config.max_inflight);
        let (entries, bytes) = self.storage.log().batch(next, config.max_entries_per_append, max_bytes);
        let last_sent = next + entries.len() as Index - 1;
        self.send_append_entries(peer, next - 1, entries, false);
        peer.sent(last_sent, bytes);
        if let Some(pacer) = &mut peer.pacer {
            pacer.sent(last_sent, bytes, self.config.max_inflight, self.now, self.stamp.round);
        }
    }

    #[inline(always)]
    fn send_append_entries(&mut self, peer: &mut Progress, prev_index: Index, entries: Vec<Entry>, quiesce: bool) {
        if self.options.announce_commits {
            // A follower commits no further than a request verifies its log.
            let verified = prev_index + entries.len() as Index;
            peer.commit_told = peer.commit_told.max(self.committed.index.min(verified));
        }
        let body = Body::AppendEntries {
            prev: self.storage.log().id(prev_index),
            entries,
            commit: self.committed.index,
            quiesce,
            stamp: self.stamp_for(peer),
        };
        self.send_to_peer(peer, body);
    }

    /// Sends a heartbeat. It starts where the follower's progress says, or where the leader's log starts, if that is
    /// later.
    #[inline]
    pub(crate) fn send_heartbeat(&mut self, peer: &mut Progress, quiesce: bool) {
        let prev_index = peer.choose_heartbeat_index().max(self.storage.log().start().index);
        self.send_append_entries(peer, prev_index, Vec::new(), quiesce);
        peer.heartbeat_sent();
    }
}

/// Receiving.
impl Server {
    /// Figure 2, AppendEntries 2 to 5.
    pub(crate) fn on_append_entries(
        &mut self,
        from: NodeId,
        prev: EntryId,
        mut entries: Vec<Entry>,
        leader_commit: Index,
        stamp: RequestStamp,
    ) {
        let commit = self.committed.index;
        mutate!(self, PurgedPrevIsConflict | PrevZeroMatches, () => if prev.index < self.storage.log().start().index {
            return self.on_compacted_prev(from, prev.index, entries, leader_commit, stamp);
        });
        if prev.index < commit {
            // All entries up to the commit index agree with the leader's already (section 5.4), compacted or not.
            entries.retain(|entry| entry.index > commit);
        } else if !self.agrees_at(prev) {
            return self.reject_entries(from, prev, stamp);
        }
        let verified = self.take_over(prev.index.max(commit), entries);
        self.learn_commit(leader_commit, verified);
        self.acknowledge(from, verified, stamp);
    }

    /// Section 5.3: the consistency check, by index and term.
    fn agrees_at(&self, prev: EntryId) -> bool {
        let term = self.storage.log().term(prev.index);
        mutate!(self, SkipPrevTermCheck, term == Some(prev.term) => term.is_some())
    }

    /// Merges `entries`, which follow `prev_index`; the logs must agree up to there. Returns the index up to which they
    /// now agree.
    #[inline(always)]
    pub(crate) fn take_over(&mut self, prev_index: Index, entries: Vec<Entry>) -> Index {
        let verified = prev_index + entries.len() as Index;
        if let Some(from) = self.storage.merge(prev_index, entries).truncated {
            core::hint::cold_path();
            self.forget_proposals(from);
        }
        self.storage.confirm(verified);
        verified
    }

    /// Figure 2, AppendEntries 5: the commit index moves no further than this request has verified the log.
    pub(crate) fn learn_commit(&mut self, leader_commit: Index, verified: Index) {
        let verified = mutate!(self, CommitNotCapped, verified => self.storage.log().last_index());
        self.commit(leader_commit.min(verified));
    }

    /// Rejects entries whose predecessor `prev` is not in the log.
    pub(crate) fn reject_entries(&mut self, from: NodeId, prev: EntryId, stamp: RequestStamp) {
        let log = self.storage.log();
        let body = Body::AppendRejected {
            prev_index: prev.index,
            hint: mutate!(self, NackHintLastIndex, log.agreement_bound(prev) => log.last()),
            lost: !self.storage.promises().are_known(),
            stamp,
        };
        self.reply_after_hard_state(from, body);
    }
}
