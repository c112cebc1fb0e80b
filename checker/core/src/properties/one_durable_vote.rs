//! One durable vote: a node votes for at most one candidate per term, across restarts, and its vote is durable before
//! it is sent (Raft §5.2; thesis §3.8).
//!
//! Every vote that is sent or made durable is kept for the whole run, at 16 bytes each. A vote may be sent late, when
//! the disk is already in a later term. That is harmless, because the node cannot vote in the old term again. Pre-votes
//! are not reported as votes.

use super::PropertyInfo;
use super::ghost::{Ghost, HardState};
use super::violation::{PropertyResult, Step};

pub const INFO: PropertyInfo = PropertyInfo {
    name: "one-durable-vote",
    about: "a node votes for one candidate in a term, across restarts, and its vote is durable before it is sent",
    source: "Raft section 5.2; thesis section 3.8; raft.tla HandleRequestVoteRequest",
};

/// Every vote of every node.
#[derive(Clone, Debug, Default, Hash)]
pub struct OneDurableVote {
    /// Each node's (term, candidate) pairs, sorted by term.
    votes: Vec<Vec<(u64, u32)>>,
}

impl OneDurableVote {
    /// Records and checks a vote that the node sent.
    pub fn cast(&mut self, ghost: &Ghost, step: Step, term: u64, candidate: u32) -> PropertyResult {
        self.remember(step, term, candidate, "second-vote")?;
        let durable = ghost.node(step.node).durable;
        if durable.term > term || (durable.term, durable.voted_for) == (term, Some(candidate)) {
            return Ok(());
        }
        let message = format!(
            "n{} voted for n{candidate} in term {term} before that was durable: its disk held term {} and {}.",
            step.node,
            durable.term,
            named(durable.voted_for)
        );
        let violation = step.broken(INFO.name, "vote-not-durable", message);
        Err(violation.in_term(term).with_nodes([candidate]))
    }

    /// Returns the candidate that `node` voted for in `term`, if the vote was sent or made durable.
    pub fn given(&self, node: u32, term: u64) -> Option<u32> {
        let votes = self.votes.get(node as usize)?;
        let at = votes.binary_search_by_key(&term, |(voted_term, _)| *voted_term).ok()?;
        Some(votes[at].1)
    }

    /// Returns the highest term in which a vote of `node` was sent or made durable.
    pub fn latest(&self, node: u32) -> Option<u64> {
        self.votes.get(node as usize)?.last().map(|(term, _)| *term)
    }

    /// Checks a hard state that is about to become durable. Its term must not have decreased.
    pub fn durable(&mut self, ghost: &Ghost, step: Step, hard_state: HardState) -> PropertyResult {
        self.replaced(ghost, step, hard_state, "durable-vote-changed")
    }

    /// Checks the hard state that the node recovers at boot. Its term must not have decreased.
    pub fn booted(&mut self, ghost: &Ghost, step: Step, hard_state: HardState) -> PropertyResult {
        self.replaced(ghost, step, hard_state, "vote-lost-at-restart")
    }

    fn replaced(&mut self, ghost: &Ghost, step: Step, hard_state: HardState, rule: &'static str) -> PropertyResult {
        let HardState { term, voted_for } = hard_state;
        let before = ghost.node(step.node).durable;
        if before.term == term && before.voted_for.is_some() && before.voted_for != voted_for {
            let message = format!(
                "the disk of n{} held {} in term {term}, and now holds {}.",
                step.node,
                named(before.voted_for),
                named(voted_for)
            );
            let candidates = before.voted_for.into_iter().chain(voted_for);
            let violation = step.broken(INFO.name, rule, message);
            return Err(violation.in_term(term).with_nodes(candidates));
        }
        voted_for.map_or(Ok(()), |candidate| self.remember(step, term, candidate, rule))
    }

    /// Records a vote, and fails if the node already voted for a different candidate in that term.
    fn remember(&mut self, step: Step, term: u64, candidate: u32, rule: &'static str) -> PropertyResult {
        let node = step.node as usize;
        if node >= self.votes.len() {
            self.votes.resize(node + 1, Vec::new());
        }
        let votes = &mut self.votes[node];
        // Terms only increase, so the insertion point is at or near the end.
        let above = votes
            .iter()
            .rev()
            .take_while(|(voted_term, _)| *voted_term > term)
            .count();
        let place = votes.len() - above;
        let first = match place.checked_sub(1).map(|before| votes[before]) {
            Some((voted_term, first)) if voted_term == term => first,
            _ => {
                votes.insert(place, (term, candidate));
                return Ok(());
            }
        };
        if first == candidate {
            return Ok(());
        }
        let message = format!("n{node} voted for n{candidate} in term {term}, after voting for n{first}.");
        let violation = step.broken(INFO.name, rule, message);
        Err(violation.in_term(term).with_nodes([candidate, first]))
    }
}

fn named(voted_for: Option<u32>) -> String {
    voted_for.map_or_else(|| "no vote".to_owned(), |candidate| format!("a vote for n{candidate}"))
}
