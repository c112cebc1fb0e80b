//! What a search has learned about the faults that it adds to a run: which of them lead to which *situations*, the
//! named events such as the start of an election.

use super::added_fault::AddedFault;
use super::candidate::{BranchPoint, CandidateOutcome};
use simulator::Stream;
use squall_run::situations::{SITUATIONS_MAX, Situation};
use std::collections::{BTreeMap, VecDeque};

/// For each situation, the latest added faults that came shortly before it.
///
/// A fault that causes a situation is remembered more often than one that was there by chance. It is then drawn more
/// often, and so displaces the others. This learns which faults help without estimating any probability.
#[derive(Clone, Debug, Default)]
pub(super) struct LearnedFaults(BTreeMap<Situation, Causes>);

impl LearnedFaults {
    const REMEMBERED: usize = 24;

    /// Remembers, for each situation that a run reached after `point`, the added faults that may have caused it: those
    /// that were first triggered shortly before it, within the time that two elections take.
    pub(crate) fn credit(&mut self, point: &BranchPoint, outcome: &CandidateOutcome) {
        let mut first_reached = [None; SITUATIONS_MAX];
        for (situation, at) in outcome.situations().skip_while(|(_, at)| *at <= point.at) {
            if first_reached[situation.index()].is_some() {
                continue;
            }
            let causes = self.0.entry(situation).or_default();
            causes.reached += 1;
            for fault in &point.faults {
                let triggered_at = match fault.on {
                    Some(trigger) => first_reached[trigger.index()],
                    None => Some(point.at),
                };
                if triggered_at.is_some_and(|triggered| at.0 - triggered.0 <= 2 * outcome.election.0) {
                    causes.faults.push_back(*fault);
                }
            }
            while causes.faults.len() > Self::REMEMBERED {
                causes.faults.pop_front();
            }
            // This comes last, so that no fault is credited with the situation that triggers it.
            first_reached[situation.index()] = Some(at);
        }
    }

    /// Draws a fault that led to a situation, preferring rare situations.
    pub(crate) fn draw(&self, stream: &mut Stream) -> Option<AddedFault> {
        let known = self.0.values().filter(|causes| !causes.faults.is_empty());
        // The weight is 1 / (reached + 8) in fixed point. The 8 keeps a situation seen once from getting most draws.
        let weights = known.map(|causes| (causes, (1 << 32) / (causes.reached + 8)));
        let causes = super::draw_weighted(weights, stream)?;
        Some(causes.faults[stream.below(causes.faults.len() as u64) as usize])
    }
}

#[derive(Clone, Debug, Default)]
struct Causes {
    /// The number of branches that reached the situation.
    reached: u64,
    faults: VecDeque<AddedFault>,
}
