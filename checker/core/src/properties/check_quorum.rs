//! With check-quorum, a leader that does not hear from a quorum steps down (thesis §6.2). It must do so within the
//! maximum election timeout plus one heartbeat interval, since it checks once per interval.
//!
//! Checked whenever the leader acts, on its own clock, once its configuration has been active for at least one
//! interval. If a membership change removes the members it can hear, the leader only notices at its next check.

use super::configuration::ConfigurationId;
use super::ghost::Ghost;
use super::names::names;
use super::violation::{PropertyResult, Step, span};
use super::{PropertyInfo, Timing};

pub const INFO: PropertyInfo = PropertyInfo {
    name: "check-quorum",
    about: "a leader that has not heard from a quorum for an election timeout steps down",
    source: "thesis section 6.2",
};

/// The members that one leader has not heard from.
#[derive(Clone, Debug, Default, Hash)]
struct UnheardMembers {
    term: u64,
    under: ConfigurationId,
    /// The leader's clock when a silent member was first reported under this configuration.
    since: u64,
    event: u64,
    /// The members that had been silent for too long as of `event`.
    unheard: Vec<u32>,
}

/// Tracks the silent members of every leader.
#[derive(Clone, Debug, Default, Hash)]
pub struct CheckQuorum {
    /// Indexed by node.
    leaders: Vec<UnheardMembers>,
}

impl CheckQuorum {
    /// Checks a leader that acts at `clock` and has not heard from `member` for `unheard` ns.
    pub fn unheard(
        &mut self,
        ghost: &Ghost,
        step: Step,
        timing: Option<Timing>,
        (member, unheard, clock): (u32, u64, u64),
    ) -> PropertyResult {
        let node = ghost.node(step.node);
        let Some(timing) = timing.filter(|timing| timing.check_quorum && node.leads_now()) else {
            return Ok(());
        };
        let (term, under) = (node.role_term, node.membership.active());
        let place = step.node as usize;
        if place >= self.leaders.len() {
            self.leaders.resize(place + 1, UnheardMembers::default());
        }
        let state = &mut self.leaders[place];
        if (state.term, state.under) != (term, under) {
            *state = UnheardMembers {
                term,
                under,
                since: clock,
                ..UnheardMembers::default()
            };
        }
        if state.event != step.at.event {
            state.event = step.at.event;
            state.unheard.clear();
        }
        let bound = timing.election_timeout_max.saturating_add(timing.heartbeat_interval);
        if unheard >= bound {
            state.unheard.push(member);
        }
        let configuration = ghost.configurations.get(under);
        // A leader reports each silent member after every event. Fewer than half of the voters cannot cost it its
        // quorum, and counting them one by one would take cubic time in a large cluster.
        if configuration
            .voter_sets()
            .all(|voters| 2 * state.unheard.len() < voters.len())
        {
            return Ok(());
        }
        let heard = |voter: u32| voter == step.node || !state.unheard.contains(&voter);
        if clock < state.since.saturating_add(timing.heartbeat_interval) || configuration.decides(heard) {
            return Ok(());
        }
        let message = format!(
            "n{} still leads term {term} although it has not heard from {} for {}, which is longer than an election \
             timeout; it needs {}.",
            step.node,
            names(state.unheard.iter().copied()),
            span(bound),
            configuration.name_quorum()
        );
        let unheard = state.unheard.iter().copied();
        let violation = step.broken(INFO.name, "deaf-leader", message);
        Err(violation.in_term(term).with_nodes(unheard))
    }
}
