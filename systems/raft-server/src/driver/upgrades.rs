//! A leader shows each command to the members of other versions, and proposes it only if they can read it in full.
//!
//! Where all have one version, that costs nothing. Otherwise it costs a round trip. A member that does not answer
//! heartbeats is not waited for, if a majority can read the command without it: nobody knows whether a command is new
//! to it, and a rolling upgrade always has one member down. Should it come back unable to read, it acknowledges
//! nothing more (see `raft_core::replica`). So safety never rests on these answers; they keep the old members going.

use super::Driver;
use super::clients::contain_panic;
use crate::dialect::Dialect;
use crate::notes::Note;
use crate::protocol::Response;
use raft_core::replica::{Proposal, Request, Unreadable};
use raft_core::{Machine, NodeId, RequestId, Role, Time};
use std::collections::BTreeMap;

pub(super) struct Polls {
    /// By the number of their question.
    open: BTreeMap<u64, Poll>,
    /// It starts at random, so that a late answer to an earlier process fits no question.
    question: u64,
}

impl Polls {
    pub(super) fn new() -> Self {
        Self {
            open: BTreeMap::new(),
            question: tokio::random() >> 1,
        }
    }
}

struct Poll {
    request: RequestId,
    proposal: Proposal,
    begun: Time,
    /// The members that have said yes.
    readers: Vec<NodeId>,
}

impl<M: Machine, L: Dialect<M>> Driver<M, L> {
    /// Returns whether a node runs another version than this one, or one that is not known yet.
    fn must_ask(&self, node: NodeId) -> bool {
        let roster = self.links.roster.current();
        roster.nodes.get(&node).map(|it| &it.version) != roster.nodes.get(&roster.id).map(|it| &it.version)
    }

    pub(super) fn propose(&mut self, request: RequestId, proposal: Proposal) {
        let poll = Poll {
            request,
            proposal,
            begun: self.now(),
            readers: Vec::new(),
        };
        self.open_poll(poll);
    }

    fn open_poll(&mut self, poll: Poll) {
        let is_too_large = poll.proposal.bytes().len() > self.raft().config().max_entry_bytes;
        if is_too_large || self.is_readable(&poll) {
            return self
                .replica
                .request(self.now(), poll.request, Request::Propose(poll.proposal));
        }
        self.polls.question += 1;
        let question = self.polls.question;
        let (_, configuration) = self.raft().configuration();
        for node in configuration.members().filter(|node| self.must_ask(*node)) {
            let entry = poll.proposal.bytes().to_vec();
            self.links.peers.tell(node, Note::CanRead { question, entry });
        }
        self.polls.open.insert(question, poll);
    }

    fn is_readable(&self, poll: &Poll) -> bool {
        let (_, configuration) = self.raft().configuration();
        let is_unsure = |node: NodeId| self.must_ask(node) && !poll.readers.contains(&node);
        if !configuration.members().any(is_unsure) {
            return true;
        }
        // A new leader has not heard from all who are there.
        let is_there = |node: NodeId| self.is_answering(node) || self.is_recent(self.followed_until);
        let is_awaited = configuration.members().any(|node| is_unsure(node) && is_there(node));
        !is_awaited && configuration.reached(|node| u64::from(!is_unsure(node))) == 1
    }

    /// Proposes what has enough answers, and gives up on what has waited too long.
    pub(super) fn close_polls(&mut self) {
        let patience = 2 * self.raft().config().election_timeout_max;
        for (question, poll) in std::mem::take(&mut self.polls.open) {
            if self.is_readable(&poll) {
                self.open_poll(poll);
            } else if self.raft().role() != Role::Leader || self.now() > poll.begun.after(patience) {
                self.send_to_leader(poll.request);
            } else {
                self.polls.open.insert(question, poll);
            }
        }
    }

    pub(super) fn answer_question(&self, leader: NodeId, question: u64, entry: &[u8]) {
        // If this version panics on the entry, it stays silent, and so the entry is not proposed.
        if let Ok(read) = contain_panic("entry", || Proposal::read::<M>(entry)) {
            let failure = read.err();
            self.links.peers.tell(leader, Note::Read { question, failure });
        }
    }

    pub(super) fn count_answer(&mut self, from: NodeId, question: u64, failure: Option<Unreadable>) {
        let Some(mut poll) = self.polls.open.remove(&question) else {
            return;
        };
        let Some(failure) = failure else {
            poll.readers.push(from);
            self.polls.open.insert(question, poll);
            return;
        };
        // It must get shorter each time, or two versions could pass it back and forth.
        let reduced = poll.proposal.reduce::<M>(&failure);
        match reduced.filter(|reduced| reduced.bytes().len() < poll.proposal.bytes().len()) {
            Some(proposal) => self.open_poll(Poll {
                proposal,
                readers: Vec::new(),
                ..poll
            }),
            None => {
                let why = format!("{from} cannot read the command ({}): upgrade it first", failure.why);
                self.answer_plainly(poll.request, Response::Refused(why));
            }
        }
    }
}
