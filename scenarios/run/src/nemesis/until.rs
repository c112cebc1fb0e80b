//! Faults that last until a situation is reached or their duration elapses, whichever comes first.
//!
//! This module describes active faults. `trigger` decides when to end them.

use crate::situations::Situation;
use simulator::{FaultAction, NodeId, Time};
use squall_scenario::scenario::{Cue, DurationRange, Fault, NodeGroup};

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

/// The `until` of a fault, with the keys that refine it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Until {
    pub awaited: Awaited,
    pub is_on_target: bool,
    pub linger: Option<DurationRange>,
    /// The nodes that the fault hits together. Any of them stands for all.
    pub group: NodeGroup,
}

impl Until {
    pub(super) fn of(fault: &Fault) -> Option<Self> {
        Some(Self {
            awaited: Awaited::from_name(fault.until?)?,
            is_on_target: fault.is_until_on_target,
            linger: fault.linger,
            group: fault.kind.group(),
        })
    }
}

/// An injected fault that is waiting for a situation to end it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct ActiveFault {
    /// The index of its `[[fault]]` in the scenario.
    pub fault: usize,
    pub until: Until,
    /// With `until_on_target`, the node on which that must be observed.
    pub only_on: Option<NodeId>,
    /// The action that ends the fault.
    pub end: FaultAction,
    /// When the fault expires on its own, or `None` if the plan ends it.
    pub over: Option<Time>,
}

impl ActiveFault {
    /// Returns whether the fault has waited for this occurrence, which was `observed` on a node or on none.
    pub(super) fn is_ended_by(&self, awaited: Awaited, observed: Option<u32>) -> bool {
        let is_on_group = observed.is_some_and(|node| self.until.group.contains(node));
        self.until.awaited == awaited
            && (is_on_group || self.only_on.is_none_or(|node| observed == Some(node.0.into())))
    }
}

/// Returns the time at which a fault that begins `now` expires on its own. A fault of links never does: a separate
/// action in the plan ends it.
pub(super) fn find_expiry(action: &FaultAction, now: Time) -> Option<Time> {
    match action {
        // How long a stop lasts depends on the shutdown, and it is safe to end one that is over.
        FaultAction::Stop(_) => Some(Time::MAX),
        _ => action.length().map(|lasts| now + lasts),
    }
}
