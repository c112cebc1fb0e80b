//! No disruption: a node that rejoins or was removed does not depose a leader that the others can hear (thesis §9.6,
//! §4.2.3).
//!
//! Three rules ensure this. Each is checked on the node that must follow it, using that node's clock:
//!
//! - With pre-vote, a node grants a pre-vote only if it is not the leader and has not heard from the leader of its term
//!   for the minimum election timeout.
//! - With check-quorum, a vote request that arrives sooner than that does not advance the node's term, unless it is
//!   part of a leadership transfer.
//! - With pre-vote, a node campaigns only with pre-votes from a quorum of its active configuration, unless a leader
//!   told it to (§3.10).
//!
//! The term may still change while a leader is running. A correct leader steps down when it cannot hear a quorum, a
//! quorum that cannot hear it elects another, and connectivity is up to the network. Promises that a node made before a
//! restart are covered by `lease-promise`.

use super::ghost::Ghost;
use super::names::names;
use super::violation::{PropertyResult, Step, span};
use super::{PropertyInfo, Timing};

pub const INFO: PropertyInfo = PropertyInfo {
    name: "no-disruption",
    about: "a node that has recently heard from a leader supports no candidate, and a node campaigns only after a \
            quorum of pre-votes",
    source: "thesis sections 9.6 and 4.2.3",
};

/// The messages that one node has received since it booted.
#[derive(Clone, Debug, Default, Hash)]
struct HeardState {
    /// The term of the last leader heard from, and the time on the node's clock.
    leader: Option<(u64, u64)>,
    /// The event and term of a vote request that the node must ignore.
    unheard: Option<(u64, u64)>,
    /// The pre-votes received, as (term, sender). One requested before a restart may be for a later term.
    pre_votes: Vec<(u64, u32)>,
}

/// Tracks what each node has received, and which rules apply.
#[derive(Clone, Debug, Hash)]
pub struct NoDisruption {
    pre_vote: bool,
    timing: Option<Timing>,
    /// Indexed by node.
    heard_states: Vec<HeardState>,
}

impl NoDisruption {
    /// Creates the check, which does nothing without `timing`.
    pub fn new(pre_vote: bool, timing: Option<Timing>) -> Self {
        Self {
            pre_vote,
            timing,
            heard_states: Vec::new(),
        }
    }

    fn heard_state(&mut self, node: u32) -> &mut HeardState {
        let place = node as usize;
        if place >= self.heard_states.len() {
            self.heard_states.resize(place + 1, HeardState::default());
        }
        &mut self.heard_states[place]
    }

    /// Clears the state of a restarted node.
    pub fn restarted(&mut self, step: Step) {
        *self.heard_state(step.node) = HeardState::default();
    }

    /// Records that the node heard from the leader of `term` at `clock`.
    pub fn leader_heard(&mut self, step: Step, term: u64, clock: u64) {
        self.heard_state(step.node).leader = Some((term, clock));
    }

    /// Records that the node received a vote request for `term` at `clock`.
    pub fn vote_asked(&mut self, ghost: &Ghost, step: Step, term: u64, clock: u64) {
        let on = self.timing.is_some_and(|timing| timing.check_quorum);
        if on && self.has_leader(ghost, step, clock) {
            self.heard_state(step.node).unheard = Some((step.at.event, term));
        }
    }

    /// Checks that the node may grant a pre-vote for `term` at `clock`.
    pub fn pre_vote_granted(&mut self, ghost: &Ghost, step: Step, term: u64, clock: u64) -> PropertyResult {
        if !self.pre_vote || !self.has_leader(ghost, step, clock) {
            return Ok(());
        }
        let own = ghost.node(step.node).term;
        let message = match self.heard_state(step.node).leader {
            Some((heard, at)) if heard == own => format!(
                "n{} granted a pre-vote for term {term} only {} after it heard from the leader of term {own}.",
                step.node,
                span(clock - at)
            ),
            _ => format!(
                "n{}, the leader of term {own}, granted a pre-vote for term {term}.",
                step.node
            ),
        };
        Err(step
            .broken(INFO.name, "pre-vote-beside-a-leader", message)
            .in_term(term))
    }

    /// Records that the node received a pre-vote for `term` from node `from`.
    pub fn pre_vote_received(&mut self, step: Step, term: u64, from: u32) {
        let pre_votes = &mut self.heard_state(step.node).pre_votes;
        if !pre_votes.contains(&(term, from)) {
            pre_votes.push((term, from));
        }
    }

    /// Checks that the node is not entering `term` because of a request that it should have ignored.
    pub fn entered(&mut self, ghost: &Ghost, step: Step, term: u64) -> PropertyResult {
        let own = ghost.node(step.node).term;
        let unheard = self
            .heard_states
            .get(step.node as usize)
            .and_then(|heard_state| heard_state.unheard);
        if term == own || unheard != Some((step.at.event, term)) {
            return Ok(());
        }
        let message = format!(
            "n{} let a candidate raise its term to {term}, although it had just heard from the leader of term {own}.",
            step.node
        );
        Err(step.broken(INFO.name, "heard-a-candidate", message).in_term(term))
    }

    /// Checks that the node has the pre-votes to campaign in `term`.
    pub fn campaigns(&mut self, ghost: &Ghost, step: Step, term: u64) -> PropertyResult {
        let node = ghost.node(step.node);
        let told = node.transfer.is_some_and(|by| by.checked_add(1) == Some(term));
        if !self.pre_vote || self.timing.is_none() || told {
            return Ok(());
        }
        let pre_votes = &mut self.heard_state(step.node).pre_votes;
        pre_votes.retain(|(asked, _)| *asked >= term);
        let granted = || {
            pre_votes
                .iter()
                .filter(|(asked, _)| *asked == term)
                .map(|(_, from)| *from)
        };
        let configuration = ghost.configurations.get(node.membership.active());
        if configuration.decides(|voter| voter == step.node || granted().any(|from| from == voter)) {
            return Ok(());
        }
        let granted: Vec<u32> = granted().collect();
        let pre_votes = match granted[..] {
            [] => "without a pre-vote from another node".to_owned(),
            _ => format!("with pre-votes only from {}", names(granted.iter().copied())),
        };
        let message = format!(
            "n{} campaigns in term {term} {pre_votes}; it needs {}.",
            step.node,
            configuration.name_quorum()
        );
        let violation = step.broken(INFO.name, "stood-without-pre-votes", message);
        Err(violation.in_term(term).with_nodes(granted))
    }

    /// Returns whether, at `clock`, the node is the leader of its term or has recently heard from it.
    fn has_leader(&mut self, ghost: &Ghost, step: Step, clock: u64) -> bool {
        let Some(timing) = self.timing else { return false };
        let node = ghost.node(step.node);
        let heard = self.heard_state(step.node).leader;
        let recent = |at: u64| clock < at.saturating_add(timing.election_timeout_min);
        node.leads_now() || heard.is_some_and(|(term, at)| term == node.term && recent(at))
    }
}
