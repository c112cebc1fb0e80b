//! Follows up on a node that has lost entries which it had acknowledged.
//!
//! One that knows it has a fence, and the core sees to it that it gets them again. One whose whole directory was put
//! back to an earlier state cannot know. Only the leader that counted its acknowledgements can tell it.

use super::Driver;
use crate::dialect::Dialect;
use crate::disk::Job;
use crate::notes::Note;
use crate::roster::explain_loss;
use raft_core::replica::Request;
use raft_core::{Body, Index, Machine, Message, NodeId, Role, Status, Term};
use std::io;

/// The most entries that one note makes a leader add.
const FILLING_MAX: u64 = 1_024;

impl<M: Machine, L: Dialect<M>> Driver<M, L> {
    pub(super) fn lift_fence(&mut self, status: &Status) -> io::Result<()> {
        if !status.fenced && self.fence.take().is_some() {
            log::info!("{} has caught up, and votes again", status.id);
            self.give_to_disk(Job::LiftFence)?;
        }
        Ok(())
    }

    pub(super) fn look_for_loss(&self, message: &Message) {
        let peers = &self.links.peers;
        match &message.body {
            Body::AppendEntries { entries, .. } if entries.is_empty() => {
                if let Some(fence) = self.fence {
                    peers.tell(message.from, Note::Fenced(fence));
                }
            }
            // This may just be a late refusal. The follower can tell.
            Body::AppendRejected { hint, lost: false, .. } => {
                let peer = self.raft().peers().iter().find(|peer| peer.id == message.from);
                if let Some(peer) = peer.filter(|peer| peer.match_index() > hint.index) {
                    peers.tell(peer.id, Note::Acknowledged(self.raft().term(), peer.match_index()));
                }
            }
            _ => {}
        }
    }

    /// What the follower has lost may never have been committed, so the leader's log may be shorter than its fence. In
    /// an idle cluster it would then never vote again.
    pub(super) fn fill_log_up_to(&mut self, index: Index) {
        if self.raft().role() != Role::Leader {
            return;
        }
        for _ in 0..index.saturating_sub(self.raft().log().last_index()).min(FILLING_MAX) {
            // Every version reads this entry, and its session expires unused.
            let id = self.next_request_id();
            self.replica.request(self.now(), id, Request::Open);
        }
    }

    pub(super) fn check_acknowledged(&self, leader: NodeId, term: Term, index: Index) -> io::Result<()> {
        let status = self.raft().status();
        // Only a leader of a later term may have cut the log.
        if status.fenced || status.term != term || status.last_index >= index {
            return Ok(());
        }
        let evidence = format!(
            "{leader} has its word for entry {index}, and its log ends at {}, as in an earlier copy of the directory",
            status.last_index
        );
        Err(explain_loss(status.id, &self.directory, &evidence))
    }
}
