//! The effort of understanding a capsule (a recorded run), in tenths of an event. Faults and operations weigh more than
//! events, because a reader has to keep track of them.

use super::change::MILLISECOND;
use super::slow::has_real_servers;
use crate::capsule::{Capsule, Size};
use squall_run::run::SizeLimit;

const NODE: u64 = 200;
const CLIENT: u64 = 100;
const FAULT: u64 = 1_000;
const OPERATION: u64 = 50;
const DECISION: u64 = 1;
const EVENT: u64 = 10;

/// A fault phase of real servers costs this much for each second, and their decisions for each doubling.
const SECOND: u64 = 100;
const DOUBLING: u64 = 4;

/// What makes a capsule small.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Measure {
    /// Its plan and its events.
    Events,
    /// Only its plan, with the length of its fault phase. Most events of real servers are idle timers, whose number
    /// varies between two runs by more than many faults cost.
    Plan,
}

impl Measure {
    pub(super) fn for_system_of(capsule: &Capsule) -> Self {
        if has_real_servers(&capsule.scenario) {
            Self::Plan
        } else {
            Self::Events
        }
    }

    pub(super) fn cost(self, capsule: &Capsule) -> u64 {
        let size = capsule.size();
        if self == Self::Events {
            return cost(&size);
        }
        let of_lists = cost(&Size {
            decisions: 0,
            events: 0,
            ..size
        });
        let of_time = capsule.scenario.time.chaos_ns / MILLISECOND * SECOND / 1_000;
        of_lists + of_time + DOUBLING * u64::from((size.decisions + 1).ilog2())
    }
}

/// Returns whether `one` is the smaller of two capsules of one system.
pub fn is_smaller(one: &Capsule, other: &Capsule) -> bool {
    match Measure::for_system_of(one) {
        Measure::Events => one.outcome.events < other.outcome.events,
        Measure::Plan => Measure::Plan.cost(one) < Measure::Plan.cost(other),
    }
}

/// Returns the cost of a capsule of this size.
pub(crate) fn cost(size: &Size) -> u64 {
    cost_of_cluster(size)
        + FAULT * size.faults as u64
        + OPERATION * size.operations as u64
        + DECISION * size.decisions as u64
        + EVENT * size.events
}

/// Returns the part of the cost that does not depend on how far a run gets.
fn cost_of_cluster(size: &Size) -> u64 {
    NODE * u64::from(size.nodes) + CLIENT * u64::from(size.clients)
}

/// Returns the limit beyond which a run of `candidate` can no longer cost less than `than`.
pub(super) fn limit(candidate: &Capsule, than: u64) -> SizeLimit {
    SizeLimit {
        events: than.saturating_sub(cost_of_cluster(&candidate.size())) / EVENT,
        per_fault: FAULT / EVENT,
    }
}

/// Returns that limit for a run that records nothing and so cannot count its faults. All are charged in advance.
pub(super) fn limit_unrecorded(candidate: &Capsule, than: u64) -> SizeLimit {
    limit(candidate, than.saturating_sub(FAULT * candidate.size().faults as u64))
}

/// Estimates the events of a candidate's run from those of the capsule that it was made from.
pub(super) fn estimate_events(capsule: &Capsule, candidate: &Capsule) -> u64 {
    let saved = (capsule.scenario.time.chaos_ns).saturating_sub(candidate.scenario.time.chaos_ns);
    scale_events(capsule, saved, candidate.scenario.workload.clients.largest() as u16)
}

/// Estimates the events of a run that is `saved` nanoseconds shorter than the capsule's, and has so many `clients`.
pub(super) fn scale_events(capsule: &Capsule, saved: u64, clients: u16) -> u64 {
    // Assume that events are spread evenly over time.
    let end = capsule.outcome.end.max(1);
    let events = (u128::from(capsule.outcome.events) * u128::from(end.saturating_sub(saved)) / u128::from(end)) as u64;
    // Assume that clients cause two thirds of them.
    let all = u64::from(capsule.scenario.workload.clients.largest()).max(1);
    events * (all + 2 * u64::from(clients)) / (3 * all)
}
