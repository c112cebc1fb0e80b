//! Commitment (paper, sections 5.3 and 5.4): an entry that a quorum has is committed, and committed entries are handed
//! to the state machine, each followed by the answer to its proposal.

use crate::bugs::Planted;
use crate::io::{Outcome, Output};
use crate::leader::{Leader, Tenure};
use crate::log::Log;
use crate::progress::Progress;
use crate::server::Server;
use crate::types::{Entry, Index, RequestId, Term};
use alloc::collections::VecDeque;

/// How much of the log is committed, and how much of that the state machine has (figure 2: "volatile state on all
/// servers"). Invariant: `applied <= handed_out <= index <= log.last_index()`.
#[derive(Clone, Debug, Hash)]
pub(crate) struct Committed {
    /// Entries up to here are known to be committed.
    pub(crate) index: Index,
    /// Entries up to here were handed to the state machine.
    pub(crate) handed_out: Index,
    /// Entries up to here are applied.
    pub(crate) applied: Index,
    /// The proposals whose entries are in the log and were not handed out yet, in order.
    proposals: VecDeque<Proposal>,
    planted: Planted,
}

/// A client's proposal and the position of its entry.
#[derive(Clone, Copy, Debug, Hash)]
struct Proposal {
    index: Index,
    term: Term,
    id: RequestId,
}

impl Committed {
    /// Creates a state in which everything up to `index` is committed and applied.
    pub(crate) fn up_to(index: Index, planted: Planted) -> Self {
        Self {
            index,
            handed_out: index,
            applied: index,
            proposals: VecDeque::new(),
            planted,
        }
    }

    /// Returns the number of unanswered proposals.
    pub(crate) fn proposals(&self) -> usize {
        self.proposals.len()
    }

    /// Returns whether a proposal waits for an entry that this node does not know to be committed.
    pub(crate) fn has_undecided_proposals(&self) -> bool {
        self.proposals
            .back()
            .is_some_and(|proposal| proposal.index > self.index)
    }

    pub(crate) fn proposed(&mut self, index: Index, term: Term, id: RequestId) {
        self.proposals.push_back(Proposal { index, term, id });
    }

    /// Returns the next entry for the state machine, which may hold at most `max_unapplied` unapplied entries.
    #[inline]
    fn next<'l>(&mut self, log: &'l Log, max_unapplied: u64) -> Option<&'l Entry> {
        let end = mutate!(self, ApplyUncommitted, self.index => log.last_index());
        if self.handed_out >= end || self.handed_out - self.applied >= max_unapplied {
            return None;
        }
        self.handed_out += 1;
        let entry = log.entry(self.handed_out);
        Some(entry.expect("a committed entry is in the log until it is applied"))
    }

    /// Returns the next proposal decided by the entry with this `index` and `term`, and its outcome.
    fn next_decided(&mut self, index: Index, term: Term) -> Option<(RequestId, Outcome)> {
        let proposal = self.proposals.pop_front_if(|proposal| proposal.index <= index)?;
        let is_its_own = (proposal.index, proposal.term) == (index, term);
        let outcome = if is_its_own {
            Outcome::Committed { index, term }
        } else {
            Outcome::Unknown
        };
        Some((proposal.id, outcome))
    }
}

impl Server {
    /// Advances the commit index to `index` and hands out the newly committed entries. Returns the result of
    /// [`Self::hand_out`].
    pub(crate) fn commit(&mut self, index: Index) -> usize {
        assert!(
            index <= self.storage.log().last_index(),
            "only what is in the log can be committed"
        );
        self.committed.index = mutate!(self, CommitRegress, self.committed.index.max(index) => index);
        self.hand_out()
    }

    /// Records that all entries up to `index` are applied. Returns the result of [`Self::hand_out`].
    pub(crate) fn applied(&mut self, index: Index) -> usize {
        let Committed {
            handed_out, applied, ..
        } = &mut self.committed;
        assert!(
            index <= *handed_out,
            "applied up to {index}, and only {handed_out} was handed out"
        );
        *applied = index.max(*applied);
        let bytes = self.hand_out();
        self.answer_reads();
        self.request_snapshot_if_due();
        bytes
    }

    /// Hands out committed entries once and in order, each followed by the answer to its proposal. Returns the size in
    /// bytes of the current term's entries, which a leader had counted as uncommitted.
    #[inline]
    fn hand_out(&mut self) -> usize {
        let mut bytes = 0;
        while let Some(entry) = self.committed.next(self.storage.log(), self.config.max_unapplied) {
            let (index, term) = (entry.index, entry.term);
            if term == self.storage.term() {
                bytes += entry.content.size();
            }
            self.outbox.push(Output::Apply(entry.clone()));
            while let Some((id, outcome)) = self.committed.next_decided(index, term) {
                self.answer(id, outcome);
            }
        }
        bytes
    }

    /// Records that a snapshot has replaced everything up to `index`, in the state machine too.
    pub(crate) fn skip_to(&mut self, index: Index) {
        self.committed.index = index;
        self.committed.handed_out = index;
        while let Some(proposal) = self
            .committed
            .proposals
            .pop_front_if(|proposal| proposal.index <= index)
        {
            self.answer(proposal.id, Outcome::Unknown);
        }
    }

    /// Answers the proposals whose entries were truncated at `from`. This node cannot know whether they will commit.
    pub(crate) fn forget_proposals(&mut self, from: Index) {
        let commit = self.committed.index;
        assert!(
            from > commit,
            "committed entries stay: truncation at {from}, commit index {commit}"
        );
        while let Some(proposal) = self.committed.proposals.pop_back_if(|proposal| proposal.index >= from) {
            self.answer(proposal.id, Outcome::Unknown);
        }
    }

    /// Answers the proposals that are not known to be committed, because no leader may tell this node any more.
    pub(crate) fn give_up_undecided_proposals(&mut self) {
        self.forget_proposals(self.committed.index + 1);
    }

    /// Answers every pending proposal, because this node can no longer learn the outcomes.
    pub(crate) fn give_up_proposals(&mut self) {
        while let Some(proposal) = self.committed.proposals.pop_front() {
            self.answer(proposal.id, Outcome::Unknown);
        }
    }

    /// Whether this node has committed an entry of the current term. Only then does the commit index of a leader cover
    /// everything that earlier leaders have committed.
    pub(crate) fn has_committed_in_term(&self) -> bool {
        self.storage.log().term(self.committed.index) == Some(self.term())
    }

    /// Section 5.4.2 and figure 8: only an entry of the leader's own term is committed by counting its replicas. All
    /// entries before it are then committed with it. An older entry is not safe even on a majority: a candidate that
    /// lacks it, but whose log ends in a later term, can still win and overwrite it.
    fn may_commit_by_counting(&self, index: Index) -> bool {
        let is_of_current_term = |index| self.storage.log().term(index) == Some(self.term());
        mutate!(self, CommitPriorTerm, is_of_current_term(index) => true)
            && mutate!(self, CommitBreakAtOldTerm, true => is_of_current_term(self.committed.index + 1))
    }
}

impl Leader {
    /// Sections 5.3 and 5.4.2: commits the entries stored on a majority. The leader counts itself only for entries that
    /// are durable on its own disk.
    pub(crate) fn advance_commit(&mut self, server: &mut Server) -> Tenure {
        if self.is_short_of_quorum(server, |peer| peer.vouched_for() > server.committed.index) {
            return Tenure::Continues;
        }
        let own = mutate!(server, LeaderSelfAckBeforePersist,
            server.storage.durable_index() => server.storage.log().last_index());
        let replicated = self.reached_by_quorum(server, own, Progress::vouched_for);
        if replicated <= server.committed.index || !server.may_commit_by_counting(replicated) {
            return Tenure::Continues;
        }
        // A new leader may find a committed configuration that its predecessor had no time to act on.
        let is_news = server.storage.configuration_index() > server.committed.index || !server.has_committed_in_term();
        let bytes = server.commit(replicated);
        self.no_longer_uncommitted(bytes);
        self.start_round_if_due(server);
        if is_news {
            return self.configuration_committed(server);
        }
        Tenure::Continues
    }

    pub(crate) fn no_longer_uncommitted(&mut self, bytes: usize) {
        self.uncommitted_bytes = self.uncommitted_bytes.saturating_sub(bytes);
    }
}
