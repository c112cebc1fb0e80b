//! Guesses the leader of a system that reports no roles, from who sends to whom.
//!
//! A follower answers one node at a time. A candidate addresses all, and so does a leader, but only a leader goes on
//! doing so after a majority has answered. The guess only aims faults: no verdict depends on it, and a wrong one merely
//! gives another legal run.

use simulator::{NodeId, Step, StepKind};

/// The guess so far in one run.
#[derive(Clone, Debug)]
pub(crate) struct LeaderGuess {
    leader: Option<NodeId>,
    /// The number of peers that make a majority together with a node.
    quorum: usize,
    /// For each node that has addressed its peers, those from which it has heard since.
    answered: Vec<Option<Vec<NodeId>>>,
    /// Whether a node has ever reported that it leads. The reports are then better than any guess.
    has_reports: bool,
}

impl LeaderGuess {
    pub(crate) fn new(voters: u16, nodes: u16) -> Self {
        Self {
            leader: None,
            quorum: usize::from(voters / 2),
            answered: vec![None; nodes.into()],
            has_reports: false,
        }
    }

    pub(crate) fn leader(&self) -> Option<NodeId> {
        self.leader
    }

    /// Takes in a step, whether its node reports that it leads, and the nodes to which it has sent in that step.
    pub(crate) fn observe(&mut self, step: &Step, reports_leading: bool, recipients: Vec<NodeId>) {
        let Some(node) = step.node else { return };
        self.has_reports |= reports_leading;
        if reports_leading {
            self.leader = Some(node);
        } else if self.has_reports || step.kind == StepKind::Crashed {
            // This node is known not to lead: it would have reported so, or it is down.
            self.leader.take_if(|leader| *leader == node);
            self.answered[node.index()] = None;
        } else {
            if let StepKind::Delivered { from } = step.kind {
                self.note_arrival(from, node);
            }
            self.note_sending(node, recipients);
        }
    }

    /// Counts a message as an answer to the last broadcast of `to`.
    fn note_arrival(&mut self, from: NodeId, to: NodeId) {
        if from == to {
            return;
        }
        let answered = &mut self.answered[to.index()];
        if self.leader == Some(from) {
            // A candidate that has lost goes on hearing from the winner. That is no answer, and must not make it look
            // like the leader the next time that it campaigns.
            *answered = None;
        } else if let Some(peers) = answered
            && !peers.contains(&from)
        {
            peers.push(from);
        }
    }

    /// Takes `node` for the leader if it broadcasts, and a majority has answered its previous broadcast.
    fn note_sending(&mut self, node: NodeId, mut recipients: Vec<NodeId>) {
        recipients.retain(|peer| *peer != node);
        // Several messages to one peer are no broadcast.
        let is_broadcast = recipients.iter().any(|peer| *peer != recipients[0]) && recipients.len() > self.quorum;
        if !is_broadcast {
            return;
        }
        let answered = self.answered[node.index()].replace(Vec::new());
        if answered.is_some_and(|peers| peers.len() >= self.quorum) {
            self.leader = Some(node);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn broadcast(guess: &mut LeaderGuess, from: u16) {
        guess.note_sending(NodeId(from), (0..5).map(NodeId).collect());
    }

    fn answer(guess: &mut LeaderGuess, peers: &[u16], to: u16) {
        for peer in peers {
            guess.note_sending(NodeId(*peer), vec![NodeId(to)]);
            guess.note_arrival(NodeId(*peer), NodeId(to));
        }
    }

    #[test]
    fn the_leader_is_the_node_that_addresses_all_again_after_a_majority_has_answered() {
        let mut guess = LeaderGuess::new(5, 5);
        broadcast(&mut guess, 0);
        answer(&mut guess, &[1, 1], 0);
        broadcast(&mut guess, 0);
        assert_eq!(
            guess.leader(),
            None,
            "one peer is no majority, however often it answers"
        );
        answer(&mut guess, &[1, 2], 0);
        broadcast(&mut guess, 0);
        assert_eq!(guess.leader(), Some(NodeId(0)));

        broadcast(&mut guess, 3);
        answer(&mut guess, &[2, 4], 3);
        broadcast(&mut guess, 3);
        broadcast(&mut guess, 0);
        assert_eq!(guess.leader(), Some(NodeId(3)), "nobody answers the old leader");
    }
}
