//! What the harness needs to know of a kind of action, so that it need not match on the kinds itself.

use super::DESCRIPTIONS;
use crate::exposure::{Domain, FaultClass};

/// The facts about one kind of [`FaultAction`](super::FaultAction).
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Description {
    /// The name in plans and traces. That of a disk fault is `disk-` and the [fault's own](crate::DiskFault::name).
    pub name: &'static str,
    /// The name that it shares with all actions that differ from it only in their time, their length and their target.
    pub sort: &'static str,
    /// What it hits.
    pub domain: Domain,
    /// Whether it only ends an earlier fault.
    pub is_end: bool,
    /// The classes of which one is counted if it has an effect. Empty if applying it is its effect, or if the effect
    /// is [tracked by its ID](super::FaultAction::link_id).
    pub evidence: &'static [FaultClass],
    /// What it does that a system may assume never to happen.
    pub hazard: Option<Hazard>,
    /// Whether its node is down while it lasts.
    pub takes_node_down: bool,
    /// Whether it is prolonged on the nodes that stay faulty while a majority is healed.
    pub may_outlast_healing: bool,
    /// What a story says of its node, unless the story has a sentence with more details.
    pub wording: Option<&'static str>,
}

/// A way in which a fault may go beyond what a system assumes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Hazard {
    /// A sync completes, and the next crash loses its data.
    Lie,
    /// Durable data decays.
    Rot,
    /// A write lands on other durable data.
    Misdirect,
    /// The whole disk is lost, and the node restarts.
    Wipe,
    /// A clock jumps.
    ClockJump,
    /// A clock stands still.
    ClockStop,
    /// A process ends, and starts again.
    Restart,
}

impl Hazard {
    /// Returns whether it breaks any bound on the drift of clocks.
    pub const fn is_of_clocks(self) -> bool {
        matches!(self, Self::ClockJump | Self::ClockStop)
    }
}

impl Description {
    /// Looks up a description by its name.
    pub fn find(name: &str) -> Option<&'static Self> {
        DESCRIPTIONS.iter().find(|description| description.name == name)
    }

    /// Returns the description of an action that begins a fault, and of which there is nothing more to say.
    pub(super) const fn new(domain: Domain, name: &'static str) -> Self {
        Self {
            name,
            sort: name,
            domain,
            is_end: false,
            evidence: &[],
            hazard: None,
            takes_node_down: false,
            may_outlast_healing: false,
            wording: None,
        }
    }

    /// Returns the description of an action that ends a fault.
    pub(super) const fn end(domain: Domain, name: &'static str) -> Self {
        Self {
            is_end: true,
            ..Self::new(domain, name)
        }
    }

    /// Returns the description of an action that kills a node's process.
    pub(super) const fn outage(name: &'static str) -> Self {
        Self {
            hazard: Some(Hazard::Restart),
            takes_node_down: true,
            ..Self::new(Domain::Process, name)
        }
    }

    /// Returns the description of an action that lasts, and whose effects these classes count.
    pub(super) const fn lasting(domain: Domain, name: &'static str, evidence: &'static [FaultClass]) -> Self {
        Self {
            evidence,
            may_outlast_healing: true,
            ..Self::new(domain, name)
        }
    }

    /// Returns the description of an action that damages stored data at once.
    pub(super) const fn rot(name: &'static str) -> Self {
        Self {
            sort: "disk-rot",
            hazard: Some(Hazard::Rot),
            ..Self::new(Domain::Disk, name)
        }
    }
}
