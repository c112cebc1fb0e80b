//! Disk faults. Faults that destroy durable data only hit nodes within the damage budget.

use super::{FaultOrigin, Planner, aim};
use simulator::{DiskFault, FaultAction, FaultAim, NodeId, PlannedFault, Target, Time};
use squall_scenario::parameters::small;
use squall_scenario::scenario::{DiskKind, RotForm, Scenario};

/// Returns the aims of the actions in `plan` that have one, each with its index. `origins` is empty for a given plan.
pub(crate) fn find_aims(
    scenario: &Scenario,
    plan: &[PlannedFault],
    origins: &[Option<FaultOrigin>],
) -> Vec<(usize, FaultAim)> {
    let is_crash = |planned: &PlannedFault| matches!(planned.action, FaultAction::Crash { .. });
    let find = |index: usize| {
        if let Some(origin) = origins.get(index) {
            return origin.map_or_else(FaultAim::default, |origin| scenario.find_aim(origin.fault));
        }
        // A given plan has its aims among its decisions. If the shrinker draws those afresh, a power loss should stay
        // one, and it shows as crashes at one instant.
        let is_alike = |other: &PlannedFault| is_crash(other) && other.at == plan[index].at;
        let mut neighbours = [index.wrapping_sub(1), index + 1]
            .into_iter()
            .filter_map(|other| plan.get(other));
        let mut aim = FaultAim::default();
        aim.cuts_power = is_crash(&plan[index]) && neighbours.any(is_alike);
        aim
    };
    let aims = (0..plan.len()).map(|index| (index, find(index)));
    aims.filter(|(_, aim)| *aim != FaultAim::default()).collect()
}

impl Planner<'_> {
    /// Plans one injection of a disk fault.
    pub(super) fn disk(&mut self, at: Time, kind: DiskKind) {
        let fault = match kind {
            DiskKind::Error { lasts, .. } => DiskFault::Error {
                lasts: self.span(lasts),
            },
            DiskKind::Full { lasts, .. } => DiskFault::Full {
                lasts: self.span(lasts),
            },
            DiskKind::Stall { lasts, .. } => DiskFault::Stall {
                lasts: self.span(lasts),
            },
            DiskKind::Lie { lasts } => DiskFault::Lie {
                lasts: self.span(lasts),
            },
            DiskKind::Rot { form } => self.rot(form),
            DiskKind::Misdirect => DiskFault::Misdirect,
        };
        if let Some(target) = kind.target().map(aim).or_else(|| self.victim().map(Target::Node)) {
            self.add(at, FaultAction::Disk { target, fault });
        }
    }

    fn rot(&mut self, form: RotForm) -> DiskFault {
        let bits = self.stream.below(2) == 0;
        match form {
            RotForm::Bits => DiskFault::Rot,
            RotForm::Tail => DiskFault::RotTail,
            RotForm::Any if bits => DiskFault::Rot,
            RotForm::Any | RotForm::Sector => DiskFault::Unreadable,
        }
    }

    /// Returns the node that the fault names, or else picks one whose data may be destroyed. Returns `None` if the
    /// cluster cannot tolerate any data loss.
    pub(super) fn victim(&mut self) -> Option<NodeId> {
        if let Some(named) = self.origin.and_then(|index| self.extras.get(index)?.victim) {
            return Some(NodeId(small(named)));
        }
        let damageable: Vec<_> = self.draw.damageable.iter().collect();
        self.stream.pick(&damageable).copied()
    }
}
