//! Abandons a run once it is too large to be of use, as most runs of a shrinker soon are.

use simulator::Applied;

/// A bound on the events and faults of a run together.
#[derive(Clone, Copy, Debug)]
pub struct SizeLimit {
    /// The most events.
    pub events: u64,
    /// The number of events that each fault counts for. Faults are only seen if decisions are recorded or given.
    pub per_fault: u64,
}

/// What a run's faults have left of its [`SizeLimit`].
#[derive(Clone, Copy, Debug)]
pub(super) struct Allowance {
    left: SizeLimit,
    /// The number of applied actions that were charged.
    charged: usize,
}

impl Allowance {
    pub(crate) fn new(left: SizeLimit) -> Self {
        Self { left, charged: 0 }
    }

    /// Charges the new faults among all that were `applied` so far.
    pub(crate) fn charge(&mut self, applied: &[Applied]) {
        let new = &applied[std::mem::replace(&mut self.charged, applied.len())..];
        let faults = new.iter().filter(|new| !new.fault.action.describe().is_end).count() as u64;
        self.left.events = self
            .left
            .events
            .saturating_sub(faults.saturating_mul(self.left.per_fault));
    }

    pub(crate) fn is_spent(&self, events: u64) -> bool {
        events > self.left.events
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use simulator::{FaultAction, NodeId, PlannedFault, Target, Time};

    #[test]
    fn each_fault_is_charged_once_and_its_end_not_at_all() {
        let crash = FaultAction::Crash {
            target: Target::Node(NodeId(0)),
            restart_after: None,
        };
        let restart = FaultAction::Restart { node: NodeId(0) };
        let applied = [crash.clone(), restart, crash].map(|action| Applied {
            fault: PlannedFault { at: Time(0), action },
            after: 0,
        });
        let mut allowance = Allowance::new(SizeLimit {
            events: 250,
            per_fault: 100,
        });
        for (known, left) in [(0, 250), (1, 150), (1, 150), (2, 150), (3, 50)] {
            allowance.charge(&applied[..known]);
            assert!(!allowance.is_spent(left) && allowance.is_spent(left + 1), "{known}");
        }
    }
}
