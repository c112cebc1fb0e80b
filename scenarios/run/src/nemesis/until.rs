//! Faults that last until a situation is reached or their duration elapses, whichever comes first.
//!
//! This module describes active faults and the actions that end them. `trigger` decides when to end them.

use crate::situations::Situation;
use simulator::supervisor::Stop;
use simulator::{Duration, FaultAction, NodeId, Target, Time};
use squall_scenario::harness::NodeGroup;
use squall_scenario::scenario::Cue;

/// What starts or ends a fault.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Awaited {
    Situation(Situation),
    Cue(Cue),
}

impl Awaited {
    pub(super) fn from_name(name: &'static str) -> Option<Self> {
        let situation = Situation::from_name(name).map(Self::Situation);
        situation.or_else(|| Cue::from_name(name).map(Self::Cue))
    }

    pub(super) fn situation(self) -> Option<Situation> {
        match self {
            Self::Situation(situation) => Some(situation),
            Self::Cue(_) => None,
        }
    }

    pub(super) fn cue(self) -> Option<Cue> {
        match self {
            Self::Situation(_) => None,
            Self::Cue(cue) => Some(cue),
        }
    }
}

/// An injected fault that is waiting for a situation to end it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct ActiveFault {
    /// The index of its `[[fault]]` in the scenario.
    pub fault: usize,
    pub until: Awaited,
    /// With `until_on_target`, the node on which that must be observed.
    pub only_on: Option<NodeId>,
    /// The nodes that were hit together with that one. Any of them stands for all.
    pub group: NodeGroup,
    /// The action that ends the fault.
    pub end: FaultAction,
    /// When the fault expires on its own, or `None` if the plan ends it.
    pub over: Option<Time>,
}

impl ActiveFault {
    /// Returns whether the fault has waited for this occurrence, which was `observed` on a node or on none.
    pub(super) fn is_ended_by(&self, awaited: Awaited, observed: Option<u32>) -> bool {
        let is_on_group = observed.is_some_and(|node| self.group.contains(node));
        self.until == awaited && (is_on_group || self.only_on.is_none_or(|node| observed == Some(node.0.into())))
    }
}

/// Returns the action that ends `action` and the time at which the fault expires on its own, or `None` for a fault that
/// does not last. `node` is the node that was hit, if any.
pub(super) fn end_of(action: &FaultAction, node: Option<NodeId>, now: Time) -> Option<(FaultAction, Option<Time>)> {
    let by_itself = |lasts| Some(now + lasts);
    Some(match *action {
        // Faults on links never expire on their own: a separate action in the plan ends them.
        FaultAction::Cut { id, .. } | FaultAction::Isolate { id, .. } => (FaultAction::Mend { id }, None),
        FaultAction::Hold { id, .. } | FaultAction::HoldAround { id, .. } => (FaultAction::Release { id }, None),
        FaultAction::Impair { id, .. } | FaultAction::ImpairAround { id, .. } => (FaultAction::Restore { id }, None),
        FaultAction::Crash { restart_after, .. } => {
            (FaultAction::Restart { node: node? }, restart_after.and_then(by_itself))
        }
        // How long a stop lasts depends on the shutdown, and it is safe to end one that is over.
        _ if Stop::of(action).is_some() => (FaultAction::Restart { node: node? }, Some(Time::MAX)),
        FaultAction::Pause { resume_after, .. } => {
            (FaultAction::Resume { node: node? }, resume_after.and_then(by_itself))
        }
        FaultAction::ClockFreeze { lasts, leap, .. } => {
            (FaultAction::ClockThaw { node: node?, leap }, lasts.and_then(by_itself))
        }
        FaultAction::ClockDrift { ppm, lasts, .. } => {
            // To the simulator, a drift of zero duration ends the latest drift with the same rate.
            let end = FaultAction::ClockDrift {
                target: Target::Node(node?),
                ppm,
                lasts: Some(Duration::ZERO),
            };
            (end, lasts.and_then(by_itself))
        }
        FaultAction::Disk { fault, .. } => (FaultAction::MendDisk { node: node? }, fault.lasts().and_then(by_itself)),
        _ => return None,
    })
}
