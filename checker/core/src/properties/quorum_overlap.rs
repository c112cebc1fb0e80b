//! The quorums of successive decisions share a node (Raft §6; thesis §4.1 and §4.3).
//!
//! Each decision is made under a configuration: an election under the winner's active one, and a commit under the one
//! in which the entry has a quorum. A decision must overlap with the last commit that extended the committed log, and
//! with the last election since then. Two configurations overlap if the majorities of some voter set of one always
//! intersect those of some voter set of the other. Joint consensus guarantees this because a joint configuration shares
//! a voter set with both of its neighbors, and single-server changes because adjacent majorities intersect.
//!
//! Late decisions are ignored, since they may use an obsolete configuration: a leader committing an entry that others
//! committed long ago, or a candidate winning a term below that of the last decision.
//!
//! This property does not check configurations that decide nothing (such as those of followers), non-adjacent decisions
//! (such as two uncommitted changes that never decided consecutively), or whether a winner really had a quorum of
//! votes. `committed-durable` checks that a commit had its quorum.

use super::PropertyInfo;
use super::configuration::{ConfigurationId, FOUNDING};
use super::ghost::Ghost;
use super::violation::{PropertyResult, Step};

pub const INFO: PropertyInfo = PropertyInfo {
    name: "quorum-overlap",
    about: "the quorums of successive elections and commits share a node",
    source: "Raft section 6; thesis sections 4.1 and 4.3; raft.tla quorum intersection",
};

/// An election or a commit.
#[derive(Clone, Copy, Debug, Hash)]
struct QuorumDecision {
    term: u64,
    under: ConfigurationId,
}

/// The decisions that the next one must overlap with.
#[derive(Clone, Debug, Hash)]
pub struct QuorumOverlap {
    commit: QuorumDecision,
    /// The latest election, if it was won in a later term than `commit`.
    election: Option<QuorumDecision>,
}

impl Default for QuorumOverlap {
    fn default() -> Self {
        Self {
            commit: QuorumDecision {
                term: 0,
                under: FOUNDING,
            },
            election: None,
        }
    }
}

impl QuorumOverlap {
    /// Checks and records the node's election in `term`.
    pub fn won(&mut self, ghost: &Ghost, step: Step, term: u64) -> PropertyResult {
        let highest = self.election.unwrap_or(self.commit).term;
        if term < highest {
            return Ok(());
        }
        let under = ghost.node(step.node).membership.active();
        let decision = QuorumDecision { term, under };
        let verdict = self.follows(ghost, step, decision, "election");
        self.election = Some(decision);
        verdict
    }

    /// Checks and records the first commit of `index`, decided in configuration `under`.
    pub fn committed(&mut self, ghost: &Ghost, step: Step, index: u64, under: ConfigurationId) -> PropertyResult {
        let term = ghost.node(step.node).role_term;
        let decision = QuorumDecision { term, under };
        let verdict = self.follows(ghost, step, decision, "commit");
        self.commit = decision;
        self.election = self.election.filter(|election| election.term > term);
        verdict.map_err(|violation| violation.at_index(index))
    }

    fn follows(&self, ghost: &Ghost, step: Step, decision: QuorumDecision, what: &str) -> PropertyResult {
        for before in std::iter::once(self.commit).chain(self.election) {
            if before.under == decision.under {
                continue;
            }
            let (old, new) = (
                ghost.configurations.get(before.under),
                ghost.configurations.get(decision.under),
            );
            if !old.overlaps(new) {
                let message = format!(
                    "the {what} by n{} in term {} was decided under {}, and the decision before it, in term {}, \
                     under {}: their quorums need not share a node.",
                    step.node,
                    decision.term,
                    new.named(),
                    before.term,
                    old.named()
                );
                let violation = step.broken(INFO.name, "disjoint-quorums", message);
                return Err(violation.in_term(decision.term));
            }
        }
        Ok(())
    }
}
