//! Guesses the leader of a system that reports no roles, from who sends to whom.
//!
//! A follower answers one node at a time. A candidate addresses all, and so does a leader, but only a leader does so
//! again soon after a majority has answered. The guess only aims faults and requests: no verdict depends on it, and a
//! wrong one merely gives another legal run.

use simulator::internal::Traffic;
use simulator::{Duration, NodeId, Step, StepKind, Time};

/// After so many answered broadcasts, a node leads however slowly they have come. A candidate is seldom
/// refused that often.
const ROUNDS_OF_A_LEADER: u32 = 4;

/// A node that addresses all peers sooner than this after the leader has spoken is only passing its word on.
const ELECTION_TIMEOUT_MIN: Duration = Duration::from_millis(35);

/// The guess so far in one run.
#[derive(Clone, Debug)]
pub(crate) struct LeaderGuess {
    leader: Option<NodeId>,
    candidate: Option<NodeId>,
    /// The number of peers that make a majority together with a node.
    quorum: usize,
    nodes: Vec<Talk>,
    /// Whether a node has ever reported that it leads. The reports are then better than any guess.
    has_reports: bool,
}

/// What one node has lately sent and heard.
#[derive(Clone, Debug, Default)]
struct Talk {
    /// The peers that it has sent to since it last heard from any. With a task for each peer, one broadcast can take
    /// several steps.
    addressed: Vec<NodeId>,
    /// When it last broadcast or heard from the leader.
    quiet_since: Time,
    campaign: Option<Campaign>,
}

/// The broadcasts of a node since it last heard from the leader.
#[derive(Clone, Debug, Default)]
struct Campaign {
    /// Its longest wait before one of them, in nanoseconds. That is about its election timeout.
    patience: u64,
    /// Its wait before the last one.
    last_wait: u64,
    /// The peers that it has heard from since the last one.
    answered: Vec<NodeId>,
    /// When those became a majority.
    majority_at: Option<Time>,
    /// How many a majority has answered since it was last taken for the leader.
    rounds: u32,
    has_won: bool,
}

impl LeaderGuess {
    pub(crate) fn new(voters: u16, nodes: u16) -> Self {
        Self {
            leader: None,
            candidate: None,
            quorum: usize::from(voters / 2),
            nodes: vec![Talk::default(); nodes.into()],
            has_reports: false,
        }
    }

    pub(crate) fn leader(&self) -> Option<NodeId> {
        self.leader
    }

    /// Takes in a step, whether its node reports that it leads, and the traffic of that step.
    pub(crate) fn observe(&mut self, step: &Step, reports_leading: bool, traffic: &Traffic) {
        let Some(node) = step.node else { return };
        self.has_reports |= reports_leading;
        if reports_leading {
            self.leader = Some(node);
        } else if self.has_reports || step.kind == StepKind::Crashed {
            // This node is known not to lead: it would have reported so, or it is down.
            self.leader.take_if(|leader| *leader == node);
        }
        if step.kind == StepKind::Crashed {
            self.nodes[node.index()].campaign = None;
            return;
        }
        // Nobody reports that it is a candidate, so the traffic matters even where there are reports.
        if let StepKind::Delivered { from } = step.kind
            && !traffic.is_arrival_from_transport
        {
            self.note_arrival(step.time, from, node);
        }
        self.note_sending(step.time, node, &traffic.recipients);
    }

    /// Returns the node that has begun an election since the last call, if one has.
    pub(crate) fn take_candidate(&mut self) -> Option<NodeId> {
        self.candidate.take()
    }

    /// Counts a message as an answer to the last broadcast of `to`.
    fn note_arrival(&mut self, now: Time, from: NodeId, to: NodeId) {
        if from == to {
            return;
        }
        let talk = &mut self.nodes[to.index()];
        talk.addressed.clear();
        if self.leader == Some(from) {
            // A candidate that has lost goes on hearing from the winner. That is no answer, and must not make it look
            // like the leader the next time that it campaigns.
            talk.campaign = None;
            talk.quiet_since = now;
        } else if let Some(campaign) = &mut talk.campaign
            && !campaign.answered.contains(&from)
        {
            campaign.answered.push(from);
            if campaign.answered.len() == self.quorum {
                campaign.majority_at = Some(now);
            }
        }
    }

    fn note_sending(&mut self, now: Time, node: NodeId, recipients: &[NodeId]) {
        let addressed = &mut self.nodes[node.index()].addressed;
        for peer in recipients {
            if *peer != node && !addressed.contains(peer) {
                addressed.push(*peer);
            }
        }
        if addressed.len() > self.quorum {
            addressed.clear();
            self.note_broadcast(now, node);
        }
    }

    /// Takes `node` for the leader if a majority has just answered its previous broadcast.
    fn note_broadcast(&mut self, now: Time, node: NodeId) {
        let talk = &mut self.nodes[node.index()];
        let campaign = talk.campaign.get_or_insert_default();
        if let Some(majority_at) = campaign.majority_at.take() {
            campaign.rounds += 1;
            // Refusals are answers too. But a refused candidate waits for another timeout before it tries again.
            // The longest wait is no measure of that: a node on TCP sends nothing for as long as it is cut off.
            let is_prompt = now.0 - majority_at.0 <= campaign.last_wait / 8;
            // A former leader that returns is refused too, and may send a little more before it steps down.
            if is_prompt && !campaign.has_won || campaign.rounds >= ROUNDS_OF_A_LEADER {
                campaign.has_won = true;
                campaign.rounds = 0;
                if !self.has_reports {
                    self.leader = Some(node);
                }
            }
        }
        let silence = now.0 - talk.quiet_since.0;
        // No leader is silent for so long, so this is a new election.
        if silence >= campaign.patience / 2 {
            campaign.has_won = false;
            if silence >= ELECTION_TIMEOUT_MIN.0 && self.leader != Some(node) {
                self.candidate = Some(node);
            }
        }
        campaign.answered.clear();
        campaign.last_wait = silence;
        campaign.patience = campaign.patience.max(silence);
        talk.quiet_since = now;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn broadcast(guess: &mut LeaderGuess, now: u64, from: u16) {
        guess.note_sending(Time(now), NodeId(from), &[0, 1, 2, 3, 4].map(NodeId));
    }

    fn answer(guess: &mut LeaderGuess, now: u64, peers: &[u16], to: u16) {
        for peer in peers {
            guess.note_arrival(Time(now), NodeId(to), NodeId(*peer));
            guess.note_sending(Time(now), NodeId(*peer), &[NodeId(to)]);
            guess.note_arrival(Time(now), NodeId(*peer), NodeId(to));
        }
    }

    #[test]
    fn the_leader_is_the_node_that_addresses_all_again_after_a_majority_has_answered() {
        let mut guess = LeaderGuess::new(5, 5);
        broadcast(&mut guess, 300, 0);
        answer(&mut guess, 305, &[1, 1], 0);
        broadcast(&mut guess, 305, 0);
        assert_eq!(
            guess.leader(),
            None,
            "one peer is no majority, however often it answers"
        );
        answer(&mut guess, 310, &[1, 2], 0);
        broadcast(&mut guess, 310, 0);
        assert_eq!(guess.leader(), Some(NodeId(0)));

        for heartbeat in [400, 500, 600] {
            broadcast(&mut guess, heartbeat, 0);
        }
        broadcast(&mut guess, 700, 3);
        answer(&mut guess, 705, &[2, 4], 3);
        broadcast(&mut guess, 705, 3);
        broadcast(&mut guess, 710, 0);
        assert_eq!(guess.leader(), Some(NodeId(3)), "nobody answers the old leader");
        answer(&mut guess, 715, &[1, 2], 0);
        broadcast(&mut guess, 715, 0);
        assert_eq!(guess.leader(), Some(NodeId(3)), "those answers may be refusals");
    }

    #[test]
    fn a_node_that_waits_after_each_answer_leads_only_if_it_keeps_being_answered() {
        let mut guess = LeaderGuess::new(5, 5);
        for now in [300, 600, 900, 1_200] {
            broadcast(&mut guess, now, 0);
            assert_eq!(guess.leader(), None, "it may be a candidate that is refused");
            answer(&mut guess, now + 5, &[1, 2], 0);
        }
        broadcast(&mut guess, 1_500, 0);
        assert_eq!(guess.leader(), Some(NodeId(0)));
    }

    #[test]
    fn a_long_absence_does_not_make_later_retries_look_prompt() {
        let mut guess = LeaderGuess::new(5, 5);
        broadcast(&mut guess, 9_000, 0);
        broadcast(&mut guess, 9_300, 0);
        answer(&mut guess, 9_305, &[1, 2], 0);
        broadcast(&mut guess, 9_600, 0);
        assert_eq!(guess.leader(), None);
    }

    #[test]
    fn a_follower_that_passes_the_leader_s_word_on_is_no_candidate() {
        let mut guess = LeaderGuess::new(5, 5);
        guess.leader = Some(NodeId(0));
        guess.note_arrival(Time(900_000_000), NodeId(0), NodeId(1));
        broadcast(&mut guess, 905_000_000, 1);
        assert_eq!(guess.take_candidate(), None);
        broadcast(&mut guess, 1_200_000_000, 1);
        assert_eq!(guess.take_candidate(), Some(NodeId(1)));
    }

    #[test]
    fn a_broadcast_may_take_a_step_for_each_peer() {
        let mut guess = LeaderGuess::new(3, 3);
        for now in [300, 310] {
            guess.note_sending(Time(now), NodeId(0), &[NodeId(1)]);
            guess.note_sending(Time(now + 1), NodeId(0), &[NodeId(2)]);
            answer(&mut guess, now + 5, &[1], 0);
        }
        assert_eq!(guess.leader(), Some(NodeId(0)));
    }
}
