//! The answer to a proposal is true: one that is called committed is, and one that is refused never will be (Raft
//! section 8).
//!
//! The clients' history hides many false answers, because a client retries a refused command in its session and the
//! state machine drops the duplicate. A node may always say that it does not know, and need not answer at all.

use std::collections::VecDeque;

use super::PropertyInfo;
use super::fact::{ProposalOutcome, slot};
use super::ghost::{Ghost, LogPosition};
use super::violation::{PropertyResult, Step};

pub const INFO: PropertyInfo = PropertyInfo {
    name: "proposal-outcome",
    about: "a proposal that is answered as committed is committed, and one that is refused never is",
    source: "Raft section 8; thesis section 6.3",
};

/// A proposal and the entry that a node appended for it.
#[derive(Clone, Copy, Debug, Hash)]
struct Proposal {
    id: u64,
    index: u64,
    mark: LogPosition,
}

/// The proposals whose answer or fate is open.
#[derive(Clone, Debug, Default, Hash)]
pub struct ProposalOutcomes {
    /// Indexed by node, oldest first.
    unanswered: Vec<VecDeque<Proposal>>,
    /// The refused proposals at whose index nothing is committed yet, each with its node.
    refused: Vec<(u32, Proposal)>,
}

impl ProposalOutcomes {
    /// Forgets the unanswered proposals of a restarted node, whose IDs may come again.
    pub fn restarted(&mut self, step: Step) {
        if let Some(unanswered) = self.unanswered.get_mut(step.node as usize) {
            unanswered.clear();
        }
    }

    /// Records that the node's entry at `index` holds the proposal `id`.
    #[inline]
    pub fn proposed(&mut self, ghost: &Ghost, step: Step, id: u64, index: u64) -> PropertyResult {
        let Some(mark) = ghost.node(step.node).log.mark(index) else {
            let message = format!(
                "n{} put a proposal at entry {index}, which is not in its log.",
                step.node
            );
            return Err(step.broken(INFO.name, "no-such-entry", message).at_index(index));
        };
        slot(&mut self.unanswered, step.node).push_back(Proposal { id, index, mark });
        Ok(())
    }

    /// Checks the node's answer to the proposal `id`.
    #[inline]
    pub fn answered(&mut self, ghost: &Ghost, step: Step, id: u64, outcome: ProposalOutcome) -> PropertyResult {
        let unanswered = slot(&mut self.unanswered, step.node);
        // Answers mostly come in order. Proposals that are never answered gather at the front.
        let oldest = unanswered.pop_front_if(|proposal| proposal.id == id);
        let found = oldest.or_else(|| unanswered.remove(unanswered.iter().rposition(|proposal| proposal.id == id)?));
        let Some(proposal @ Proposal { index, mark, .. }) = found else {
            return Ok(());
        };
        match outcome {
            ProposalOutcome::Unknown => Ok(()),
            ProposalOutcome::Refused => {
                self.refused.push((step.node, proposal));
                self.committed(ghost, step)
            }
            ProposalOutcome::Committed => {
                let (rule, although) = match ghost.committed_mark(index) {
                    Some(committed) if committed == mark => return Ok(()),
                    Some(other) => ("other-entry", format!("an entry of term {} is", other.term)),
                    None => ("not-committed", "nothing is".to_owned()),
                };
                let message = format!(
                    "n{} answered that its proposal at entry {index} of term {} is committed, although {although} \
                     committed at that index.",
                    step.node, mark.term
                );
                Err(step.broken(INFO.name, rule, message).in_term(mark.term).at_index(index))
            }
        }
    }

    /// Checks that the committed log holds no refused proposal.
    #[inline]
    pub fn committed(&mut self, ghost: &Ghost, step: Step) -> PropertyResult {
        if self.refused.is_empty() {
            return Ok(());
        }
        std::hint::cold_path();
        let is_committed = |proposal: &Proposal| ghost.committed_mark(proposal.index) == Some(proposal.mark);
        let found = self
            .refused
            .iter()
            .copied()
            .find(|(_, proposal)| is_committed(proposal));
        self.refused
            .retain(|(_, proposal)| proposal.index > ghost.committed_last());
        let Some((node, Proposal { index, mark, .. })) = found else {
            return Ok(());
        };
        let term = mark.term;
        let message = format!("n{node} refused a proposal, but it is committed as entry {index} of term {term}.");
        let violation = step.broken(INFO.name, "refused-but-committed", message);
        Err(violation.in_term(term).at_index(index).with_nodes([node]))
    }
}
