//! Elections (paper, sections 5.2 and 5.4.1; pre-vote: thesis, section 9.6).

use crate::leader::{Leader, Tenure};
use crate::message::Body;
use crate::quorum::Vote;
use crate::raft::{Raft, RoleState};
use crate::server::Server;
use crate::types::{Content, EntryId, NodeId, Term};
use alloc::boxed::Box;
use alloc::vec::Vec;
use core::hash::{Hash, Hasher};

/// The votes received by a candidate, or the pre-votes received by a pre-candidate.
#[derive(Clone, Debug, Default)]
pub(crate) struct Votes {
    granted: Vec<NodeId>,
    refused: Vec<NodeId>,
}

impl Votes {
    /// See `state_hash`.
    pub(crate) fn distinguish<H: Hasher>(&self, state: &mut H) {
        let Self { granted, refused } = self;
        for votes in [granted, refused] {
            let mut votes = votes.clone();
            votes.sort_unstable();
            votes.hash(state);
        }
    }
}

/// Campaigning.
impl Raft {
    /// Handles an election timeout, which means that no leader was heard from.
    pub(crate) fn election_timeout(&mut self) {
        mutate!(self.server, PreCandidateKeepsLeader, () => self.memory.missed = self.leader());
        self.server.timer.failed_elections = self.server.timer.failed_elections.saturating_add(1);
        if mutate!(self.server, NoPreVote, self.server.config.pre_vote => false) {
            self.start_pre_vote();
        } else {
            self.start_election(false);
        }
    }

    /// Campaigns at an operator's command, unless that could break a lease.
    pub(crate) fn campaign_by_order(&mut self) {
        let leads = matches!(self.role, RoleState::Leader(_));
        if !leads && self.server.may_campaign() && !self.may_support_lease() {
            self.election_timeout();
        }
    }

    /// Handles the leader's request to take over. Pre-vote is skipped, and voters need not wait for the leader to time
    /// out.
    pub(crate) fn on_timeout_now(&mut self) {
        if matches!(self.role, RoleState::Follower { .. }) && self.server.may_campaign() {
            self.start_election(true);
        }
    }

    /// Asks whether an election in the next term could be won, without starting one. This keeps a partitioned node from
    /// deposing a working leader when it rejoins.
    fn start_pre_vote(&mut self) {
        self.role = RoleState::PreCandidate(self.take_empty_votes());
        self.server.reset_election_timer();
        let (term, last) = (self.term() + 1, self.server.last_for_election());
        for to in self.server.other_voters() {
            self.server.send_in_term(term, to, Body::PreVote { last });
        }
        self.count_vote(self.server.config.id, true);
    }

    /// Starts an election (section 5.2): enters a new term, votes for itself, and requests votes once both are durable.
    fn start_election(&mut self, transfer: bool) {
        let id = self.server.config.id;
        self.server.storage.adopt_term(self.term() + 1);
        self.role = RoleState::Candidate(self.take_empty_votes());
        self.server.reset_election_timer();
        self.server.storage.vote_for(id);
        let last = self.server.last_for_election();
        for to in self.server.other_voters() {
            let request = Body::RequestVote { last, transfer };
            mutate!(self.server, SelfVoteAfterSend,
                self.server.reply_after_hard_state(to, request) => self.server.send(to, request));
        }
    }

    /// Returns the lists for a new round of votes. A node that is cut off asks again and again, and keeps their room.
    fn take_empty_votes(&mut self) -> Votes {
        let (RoleState::PreCandidate(votes) | RoleState::Candidate(votes)) = &mut self.role else {
            return Votes::default();
        };
        votes.granted.clear();
        votes.refused.clear();
        core::mem::take(votes)
    }

    /// A candidate counts its own vote like any other, once it is durable.
    pub(crate) fn count_own_vote_if_durable(&mut self) {
        if matches!(self.role, RoleState::Candidate(_)) && self.server.storage.is_hard_state_durable() {
            self.count_vote(self.server.config.id, true);
        }
    }

    pub(crate) fn on_pre_vote_reply(&mut self, from: NodeId, term: Term, granted: bool) {
        let asked_for = if granted { self.term() + 1 } else { self.term() };
        if matches!(self.role, RoleState::PreCandidate(_)) && term == asked_for {
            self.count_vote(from, granted);
        }
    }

    pub(crate) fn on_vote_reply(&mut self, from: NodeId, granted: bool) {
        if matches!(self.role, RoleState::Candidate(_)) {
            self.count_vote(from, granted);
        }
    }

    /// Counts each node once, however often its vote arrives. The configuration determines whose votes count.
    fn count_vote(&mut self, from: NodeId, granted: bool) {
        let (RoleState::PreCandidate(votes) | RoleState::Candidate(votes)) = &mut self.role else {
            return;
        };
        let is_counted = votes.granted.contains(&from) || votes.refused.contains(&from);
        if mutate!(self.server, VoteRespCountedPerMessage, is_counted => false) {
            return;
        }
        let list = if granted {
            &mut votes.granted
        } else {
            &mut votes.refused
        };
        list.push(from);
        match self.server.tally(votes) {
            Vote::Pending => {}
            Vote::Lost => self.become_follower(self.term(), self.leader()),
            Vote::Won if matches!(self.role, RoleState::PreCandidate(_)) => self.start_election(false),
            Vote::Won => self.become_leader(),
        }
    }

    /// Sections 5.2 and 8: a new leader appends an entry of its own term, which lets it commit entries from earlier
    /// terms, and announces itself with heartbeats.
    fn become_leader(&mut self) {
        assert!(
            matches!(self.role, RoleState::Candidate(_)),
            "only a candidate wins an election"
        );
        self.server.timer.failed_elections = 0;
        let leader = Leader::elected(self.server.now);
        self.role = RoleState::Leader(Box::new(leader));
        mutate!(self.server, LateProgressReset, () => self.recall_peers());
        self.lead(Leader::begin);
    }
}

impl Leader {
    fn begin(&mut self, server: &mut Server) -> Tenure {
        let first = server.first_entry();
        self.append(server, first);
        mutate!(server, LeaveJointEarly, () => self.leave_joint_early(server));
        self.follow_new_members(server);
        self.announce(server)
    }
}

/// Voting.
impl Raft {
    /// Answers any node, member or not, since this node may not yet know about its own membership or the candidate's
    /// (thesis, section 4.1).
    pub(crate) fn on_pre_vote(&mut self, from: NodeId, term: Term, last: EntryId) {
        let is_free = term > self.term() || (self.leader().is_none() && self.server.storage.may_vote_for(from));
        let would_vote = is_free && self.server.may_elect(last) && !self.server.is_too_slow_to_vote();
        if would_vote && !self.is_leader_alive() {
            // A pre-vote promises nothing, so it need not wait for a write.
            self.server
                .send_in_term(term, from, Body::PreVoteReply { granted: true });
        } else {
            let refusal = Body::PreVoteReply { granted: false };
            self.server.reply_after_hard_state(from, refusal);
        }
    }

    /// Answers a candidate of the current term. This node may have learned that term from a reply, which
    /// [`Raft::ignores`] lets through, while the leader of an earlier one still holds a lease on its promise.
    pub(crate) fn on_request_vote(&mut self, from: NodeId, last: EntryId, transfer: bool) {
        let is_open = self.leader().is_none() && self.server.storage.hard_state().voted_for.is_none();
        let must_wait = is_open && !transfer && self.may_support_lease();
        let must_wait = mutate!(self.server, VoteDuringLease, must_wait => false);
        let server = &mut self.server;
        let granted = !must_wait && server.storage.may_vote_for(from) && server.may_elect(last);
        if granted {
            server.storage.vote_for(from);
            server.reset_election_timer();
        }
        server.reply_after_hard_state(from, Body::VoteReply { granted });
    }

    /// Returns whether a leader may be serving reads locally because this node has just acknowledged its heartbeat.
    /// This node has then promised not to vote, even for itself (section 6.4.1).
    fn may_support_lease(&self) -> bool {
        self.server.config.lease_duration().is_some() && self.is_leader_alive()
    }
}

impl Server {
    /// Returns whether this node may vote for a candidate whose log ends with `last`. It ignores its own view of its
    /// membership, which may be stale.
    fn may_elect(&self, last: EntryId) -> bool {
        self.storage.promises().are_known()
            && self.is_up_to_date(last)
            && mutate!(self, LearnerRefusesVote, true => self.storage.configuration().is_voter(self.config.id))
    }

    /// Section 5.4.1: a voter refuses a candidate whose log is less up-to-date than its own.
    fn is_up_to_date(&self, candidate: EntryId) -> bool {
        let own = self.storage.log().last();
        let is_up_to_date = mutate!(self, LogCompareComponentwise,
            candidate >= own => candidate.term >= own.term && candidate.index >= own.index);
        mutate!(self, VoteWithoutLogCheck, is_up_to_date => true)
    }

    /// Returns the last entry that this node advertises as a candidate. Only durable entries count.
    fn last_for_election(&self) -> EntryId {
        mutate!(self, ElectOnUnpersistedLog, self.storage.last_durable() => self.storage.log().last())
    }

    fn other_voters(&self) -> Vec<NodeId> {
        let members = self.storage.configuration();
        let mut voters = members.voters.clone();
        voters.extend(members.outgoing.iter().filter(|id| !members.voters.contains(id)));
        voters.retain(|id| *id != self.config.id);
        voters
    }

    fn tally(&self, Votes { granted, refused }: &Votes) -> Vote {
        let members = self.storage.configuration();
        mutate!(self, HalfQuorum | UnionQuorum | LearnerCounted,
            members.tally(granted, refused) => members.tally_by_wrong_quorum(self.planted, granted, refused))
    }

    /// Returns a new leader's first entry. In an empty log it records the initial members, so that nodes that join
    /// later, and every snapshot, get them from the log.
    fn first_entry(&self) -> Content {
        match self.storage.log().last_index() {
            0 => Content::Configuration(Box::new(self.storage.configuration().clone())),
            _ => Content::Noop,
        }
    }
}
