//! Faults that last until a situation is reached, or until their time is over if that comes first.
//!
//! Owns which strikes are in force, and what ends each of them; when an end is due is for `trigger`.

use crate::situations::Situation;
use simulator::{FaultAction, NodeId, Target, Time};

/// A strike that a situation ends.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Lasting {
    /// The number of its `[[fault]]` in the scenario.
    pub fault: usize,
    /// The situation.
    pub until: Situation,
    /// What ends it.
    pub end: FaultAction,
    /// When it is over by itself; `None` where the plan ends it.
    pub over: Option<Time>,
}

/// What ends a strike that hit this node, if it hit one, and when it is over by itself. `rates` are the drifts that
/// clocks have from the start. `None` for what does not last.
pub(super) fn end_of(
    action: &FaultAction,
    node: Option<NodeId>,
    now: Time,
    rates: &[i32],
) -> Option<(FaultAction, Option<Time>)> {
    let by_itself = |lasts| Some(now + lasts);
    Some(match *action {
        FaultAction::Cut { id, .. } | FaultAction::Isolate { id, .. } => (FaultAction::Mend { id }, None),
        FaultAction::Hold { id, .. } | FaultAction::HoldAround { id, .. } => (FaultAction::Release { id }, None),
        FaultAction::Impair { id, .. } | FaultAction::ImpairAround { id, .. } => (FaultAction::Restore { id }, None),
        FaultAction::Crash { restart_after, .. } => {
            (FaultAction::Restart { node: node? }, restart_after.and_then(by_itself))
        }
        FaultAction::Pause { resume_after, .. } => {
            (FaultAction::Resume { node: node? }, resume_after.and_then(by_itself))
        }
        FaultAction::ClockFreeze { lasts, leap, .. } => {
            (FaultAction::ClockThaw { node: node?, leap }, lasts.and_then(by_itself))
        }
        FaultAction::ClockDrift { .. } => {
            let (target, ppm) = (Target::Node(node?), rates.get(node?.index()).copied()?);
            (FaultAction::ClockDrift { target, ppm }, None)
        }
        FaultAction::Disk { fault, .. } => (FaultAction::MendDisk { node: node? }, fault.lasts().and_then(by_itself)),
        _ => return None,
    })
}
