//! Disk faults. Faults that destroy durable data only hit nodes within the damage budget: a set, chosen before
//! the run, whose data the cluster can afford to lose.

use super::{FaultOrigin, Planner, translate_target};
use simulator::{DiskFault, FaultAction, FaultAim, NodeId, PlannedFault, Target, Time};
use squall_scenario::parameters::small;
use squall_scenario::scenario::{DiskKind, RotForm, Scenario};

/// Returns the aims of the actions in `plan` that have one, each with its index. An aim refines an action: it says, for
/// example, that a crash cuts the power.
///
/// `origins` has the `[[fault]]` of each action, and is empty if the plan is that of a stored run.
pub(crate) fn find_aims(
    scenario: &Scenario,
    plan: &[PlannedFault],
    origins: &[Option<FaultOrigin>],
) -> Vec<(usize, FaultAim)> {
    let mut aims = Vec::new();
    for index in 0..plan.len() {
        let mut aim = FaultAim::default();
        match origins.get(index) {
            Some(Some(origin)) => aim = scenario.find_aim(origin.fault),
            // The action ends a fault, or sets a clock's baseline drift.
            Some(None) => {}
            // A stored run keeps its aims among its random decisions, which the shrinker may draw afresh. A power
            // loss should survive that, so it is recognised by its crashes at one instant.
            None => aim.cuts_power = is_simultaneous_crash(plan, index),
        }
        if aim != FaultAim::default() {
            aims.push((index, aim));
        }
    }
    aims
}

/// Returns whether the action at `index` and one next to it are crashes at the same instant.
fn is_simultaneous_crash(plan: &[PlannedFault], index: usize) -> bool {
    let at = plan[index].at;
    let crashes_then = |index: usize| {
        plan.get(index)
            .is_some_and(|planned| planned.at == at && matches!(planned.action, FaultAction::Crash { .. }))
    };
    crashes_then(index) && (crashes_then(index + 1) || index > 0 && crashes_then(index - 1))
}

impl Planner<'_> {
    /// Plans one injection of a disk fault.
    pub(super) fn disk(&mut self, at: Time, kind: DiskKind) {
        let fault = match kind {
            DiskKind::Error { lasts, .. } => DiskFault::Error {
                lasts: self.draw_duration(lasts),
            },
            DiskKind::Full { lasts, .. } => DiskFault::Full {
                lasts: self.draw_duration(lasts),
            },
            DiskKind::Stall { lasts, .. } => DiskFault::Stall {
                lasts: self.draw_duration(lasts),
            },
            DiskKind::Lie { lasts } => DiskFault::Lie {
                lasts: self.draw_duration(lasts),
            },
            DiskKind::Rot { form } => self.rot(form),
            DiskKind::Misdirect => DiskFault::Misdirect,
        };
        // A kind without a target destroys data. It is left out if the budget allows no victim.
        if let Some(target) = kind
            .target()
            .map(translate_target)
            .or_else(|| self.choose_victim().map(Target::Node))
        {
            self.add(at, FaultAction::Disk { target, fault });
        }
    }

    /// Chooses how data rots. It draws even if `form` decides, so that changing that key shifts no later draw.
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
    pub(super) fn choose_victim(&mut self) -> Option<NodeId> {
        if let Some(named) = self.origin.and_then(|index| self.extras.get(index)?.victim) {
            return Some(NodeId(small(named)));
        }
        let damageable: Vec<_> = self.draw.damageable.iter().collect();
        self.stream.pick(&damageable).copied()
    }
}
