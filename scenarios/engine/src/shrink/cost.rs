//! The effort of understanding a capsule (a recorded run), in tenths of an event. Faults and operations weigh more than
//! events, because a reader has to keep track of them.

use crate::capsule::{Capsule, Size};
use squall_run::run::SizeLimit;

const NODE: u64 = 200;
const CLIENT: u64 = 100;
const FAULT: u64 = 1_000;
const OPERATION: u64 = 50;
const DECISION: u64 = 1;
const EVENT: u64 = 10;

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
