//! What a node says to others, as facts for the checkers: acknowledgements, answers to proposals, and promises.
//!
//! They are taken from the messages and replies that leave, never from what the core believes about them.

use super::super::members::node_index;
use super::{Note, Observer};
use checker::properties::{Fact, ProposalOutcome};
use raft_core::{Answer, Body, Config, Message, Outcome, Persist, RequestId, Term};
use squall_run::operation::Reply;

impl Observer {
    #[inline(always)]
    fn state(&mut self, fact: Fact) {
        if self.on {
            self.notes.push(Note::Fact(fact));
        }
    }

    /// Observes an outgoing acknowledgement. That of a node with amnesia must count toward no commit, so it is none.
    pub(super) fn acknowledged(&mut self, message: &Message) {
        if let Body::AppendAccepted {
            match_index: index,
            amnesia: false,
            ..
        } = message.body
        {
            let (leader, term) = (node_index(message.to), message.term);
            self.state(Fact::Acknowledged { leader, term, index });
        }
    }

    /// A client's proposal or an operator's change of members is given to the core.
    pub(crate) fn proposal_asked(&mut self, id: RequestId) {
        self.proposal = Some(id);
    }

    /// Observes the write of the turn in which a leader was given `proposal`, if it was given one.
    #[inline]
    pub(super) fn proposed(&mut self, proposal: Option<RequestId>, persist: &Persist) {
        if let (Some(RequestId(proposal)), Some(entry)) = (proposal, persist.entries.first()) {
            let index = entry.index;
            self.state(Fact::Proposed { proposal, index });
        }
    }

    /// The core's `answer` goes to the client as `reply`.
    pub(crate) fn answered(&mut self, answer: Answer, reply: &Reply) {
        let outcome = match reply {
            _ if matches!(answer.outcome, Outcome::Readable { .. }) => return,
            Reply::NotLeader { .. } | Reply::Refused => ProposalOutcome::Refused,
            Reply::Unknown => ProposalOutcome::Unknown,
            _ => ProposalOutcome::Committed,
        };
        let proposal = answer.id.0;
        self.state(Fact::Answered { proposal, outcome });
    }

    /// Observes a boot with these settings. Without leases nothing rests on a promise, so none is reported.
    pub(super) fn started(&mut self, config: &Config) {
        self.promise = config.lease_drift_ppm.map(|_| config.election_timeout_min);
        if self.promise.is_some() {
            self.state(Fact::Started { clock: self.clock });
        }
    }

    /// The node hears from the leader of `term`.
    #[inline]
    pub(super) fn promised(&mut self, term: Term) {
        if let Some(lasts) = self.promise {
            let clock = self.clock;
            self.state(Fact::Promised { term, clock, lasts });
        }
    }

    /// A vote of `term` leaves the node.
    pub(super) fn voted(&mut self, term: Term) {
        if self.promise.is_some() {
            let clock = self.clock;
            self.state(Fact::Voted { term, clock });
        }
    }
}
