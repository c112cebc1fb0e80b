//! Membership changes (thesis, chapter 4): by joint consensus, or in one step if a single voter is added or removed. A
//! configuration takes effect as soon as it is in the log.

use crate::configuration::Members;
use crate::io::{Outcome, Refusal};
use crate::leader::{FormerMembers, Leader, Tenure};
use crate::pacing::Pacer;
use crate::progress::Progress;
use crate::server::Server;
use crate::types::{Content, Index, NodeId, RequestId};
use alloc::boxed::Box;

impl Leader {
    pub(crate) fn change_membership(&mut self, server: &mut Server, id: RequestId, members: &Members) {
        if let Some(refusal) = self.refuses_change(server, members) {
            return server.refuse(id, refusal);
        }
        let Some(next) = server.storage.configuration().towards(members) else {
            return server.refuse(id, Refusal::BadMembers);
        };
        self.change = Some(id);
        self.append(server, Content::Configuration(Box::new(next)));
        self.follow_new_members(server);
    }

    fn refuses_change(&self, server: &Server, members: &Members) -> Option<Refusal> {
        let (log, learners) = (server.storage.log(), &server.storage.configuration().learners);
        let needed = log.last_index().saturating_sub(server.config.max_promotion_lag);
        let has_caught_up = |peer: &Progress| peer.match_index() >= needed;
        let lags = |id: &NodeId| learners.contains(id) && !self.peer(*id).is_some_and(has_caught_up);
        if self.transfer.is_some() {
            Some(Refusal::Transferring)
        } else if mutate!(server, ConfChangeBeforeTermCommit, !server.has_committed_in_term() => false) {
            Some(Refusal::NotReady)
        } else if self.change.is_some() || !server.is_configuration_settled() {
            Some(Refusal::ChangeInProgress)
        } else {
            members.voters.iter().any(lags).then_some(Refusal::NotCaughtUp)
        }
    }

    /// Acts on the active configuration if it is now committed. If it is joint, the leader appends the next one.
    /// Otherwise the change is complete, and a leader that is no longer a voter steps down (section 4.2.2).
    pub(crate) fn configuration_committed(&mut self, server: &mut Server) -> Tenure {
        let (index, active) = (server.storage.configuration_index(), server.storage.configuration());
        if index > server.committed.index {
            return Tenure::Continues;
        }
        if active.is_joint() {
            let next = active.left();
            self.append(server, Content::Configuration(Box::new(next)));
            return Tenure::Continues;
        }
        let is_voter = active.is_voter(server.config.id);
        if let Some(id) = self.change.take() {
            let term = server.storage.log().term(index).unwrap_or_default();
            server.answer(id, Outcome::Committed { index, term });
        }
        self.forget_former_members(server);
        if is_voter {
            return Tenure::Continues;
        }
        self.leave(server);
        Tenure::Over
    }

    /// Does what a leader must before it steps down, now that it is no voter any more.
    #[cold]
    fn leave(&mut self, server: &mut Server) {
        // Send the others the commit index right away. They then elect a new leader.
        self.broadcast_heartbeat(server);
        if server.options.hand_over_on_removal {
            self.hand_over_to_best_voter(server);
        }
        // The next leader tells a learner what became of its entries, but has nothing to say to a node that has left.
        if !server.storage.configuration().contains(server.config.id) {
            server.give_up_undecided_proposals();
        }
    }

    /// Starts replicating to members that the leader does not track yet.
    pub(crate) fn follow_new_members(&mut self, server: &mut Server) {
        let is_new = |id: &NodeId| *id != server.config.id && self.peer(*id).is_none();
        let new: alloc::vec::Vec<NodeId> = server.storage.configuration().members().filter(is_new).collect();
        self.peers
            .change_all()
            .extend(new.into_iter().map(|id| server.new_session(id)));
    }

    /// Stops tracking removed nodes once they have the entry that removes them. A node that never learns of its removal
    /// would campaign forever. (A later leader does not track them.)
    #[inline]
    pub(crate) fn forget_former_members(&mut self, server: &Server) {
        let index = server.storage.configuration_index();
        if self.former.as_of != Some(index) {
            self.list_former_members(server);
        }
        if !self.former.ids.is_empty() && index <= server.committed.index {
            self.forget_informed_members(index);
        }
    }

    #[cold]
    fn list_former_members(&mut self, server: &Server) {
        let active = server.storage.configuration();
        let ids = self.peers.iter().map(|peer| peer.id);
        self.former = FormerMembers {
            as_of: Some(server.storage.configuration_index()),
            ids: ids.filter(|id| !active.contains(*id)).collect(),
        };
    }

    /// Stops tracking the former members that have the entry at `index`.
    #[cold]
    fn forget_informed_members(&mut self, index: Index) {
        let former = &self.former.ids;
        let is_informed = |peer: &Progress| peer.match_index() >= index && former.contains(&peer.id);
        if self.peers.iter().any(is_informed) {
            self.peers.change_all().retain(|peer| !is_informed(peer));
            self.former.as_of = None;
        }
    }
}

impl Server {
    /// Whether the active configuration is committed and not joint. Only then may the next change begin.
    fn is_configuration_settled(&self) -> bool {
        self.storage.configuration_index() <= self.committed.index && !self.storage.configuration().is_joint()
    }

    /// Starts a replication session with a follower. The first probe carries the leader's last entry; a leader has one
    /// from the start of its term.
    pub(crate) fn new_session(&mut self, follower: NodeId) -> Progress {
        self.stamp.session += 1;
        let next_index = self.storage.log().last_index();
        let mut peer = Progress::new(follower, self.stamp.session, next_index, self.now, self.planted);
        if self.options.pace_replication {
            peer.pacer = Some(Box::new(Pacer::new(&self.config, self.now)));
        }
        peer
    }
}
