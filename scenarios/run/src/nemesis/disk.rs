//! Disk faults. Faults that destroy durable data only hit nodes within the damage budget: a set, chosen before
//! the run, whose data the cluster can afford to lose.

use super::{FaultOrigin, Planner, translate_target};
use simulator::{DiskFault, FaultAction, FaultAim, PlannedFault, Target, Time};
use squall_scenario::scenario::{self, FaultKind, RotForm, Scenario, find_aim};

/// Returns the aims of the actions in `plan`, each with the action's index. Actions that need none are left out.
///
/// An *aim* holds the details for which an action has no field: the file and the region that a disk fault hits, and
/// whether a crash cuts the power or only kills the process.
///
/// If the plan was just drawn from `scenario`, `origins` says for each action which `[[fault]]` it injects. If the plan
/// comes from a stored run, that is no longer known, and `origins` is empty.
pub(crate) fn find_aims(
    scenario: &Scenario,
    plan: &[PlannedFault],
    origins: &[Option<FaultOrigin>],
) -> Vec<(usize, FaultAim)> {
    if origins.is_empty() {
        return infer_power_cuts(plan);
    }
    // A fault may have hundreds of actions.
    let mut by_fault = vec![None; scenario.faults.len()];
    let mut aims = Vec::new();
    for (index, origin) in origins.iter().enumerate() {
        // An action that injects no fault, such as one that ends a partition, has no origin.
        let Some(origin) = origin else { continue };
        let Some(known) = by_fault.get_mut(origin.fault) else {
            continue;
        };
        let aim = *known.get_or_insert_with(|| find_aim(scenario, origin.fault));
        if aim != FaultAim::default() {
            aims.push((index, aim));
        }
    }
    aims
}

/// Finds the power losses in the plan of a stored run, where each appears as several crashes at one instant. Returns
/// an aim that cuts the power for each of those crashes.
///
/// An exact replay needs no aims, because the stored run has recorded their effects among its random choices. But the
/// shrinker also tries the plan with new random choices, and a power loss must not then turn into killed processes.
fn infer_power_cuts(plan: &[PlannedFault]) -> Vec<(usize, FaultAim)> {
    let mut power_cut = FaultAim::default();
    power_cut.cuts_power = true;
    let mut aims = Vec::new();
    for (index, planned) in plan.iter().enumerate() {
        let is_with_previous = index > 0 && crash_together(&plan[index - 1], planned);
        let is_with_next = plan.get(index + 1).is_some_and(|next| crash_together(planned, next));
        if is_with_previous || is_with_next {
            aims.push((index, power_cut));
        }
    }
    aims
}

/// Returns whether both actions are crashes, at the same instant.
fn crash_together(first: &PlannedFault, second: &PlannedFault) -> bool {
    first.at == second.at
        && matches!(first.action, FaultAction::Crash { .. })
        && matches!(second.action, FaultAction::Crash { .. })
}

impl Planner<'_> {
    /// Plans one injection of a disk fault.
    pub(super) fn disk(&mut self, at: Time, kind: &FaultKind) {
        let fault = match *kind {
            FaultKind::DiskError { lasts, .. } => DiskFault::Error {
                lasts: self.draw_duration(lasts),
            },
            FaultKind::DiskFull { lasts, .. } => DiskFault::Full {
                lasts: self.draw_duration(lasts),
            },
            FaultKind::DiskStall { lasts, .. } => DiskFault::Stall {
                lasts: self.draw_duration(lasts),
            },
            FaultKind::DiskLie { lasts, .. } => DiskFault::Lie {
                lasts: self.draw_duration(lasts),
            },
            FaultKind::DiskRot { form, .. } => self.rot(form),
            FaultKind::DiskMisdirect { .. } => DiskFault::Misdirect,
            _ => unreachable!("nemesis: {} is not a disk fault", kind.name()),
        };
        let target = match kind.victims() {
            // The fault is left out if the budget allows no victim.
            Some(victims) => self.choose_victim(victims),
            None => kind.target().map(translate_target),
        };
        if let Some(target) = target {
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
    pub(super) fn choose_victim(&mut self, victims: scenario::Target) -> Option<Target> {
        if victims != scenario::Target::Any {
            return Some(translate_target(victims));
        }
        let damageable: Vec<_> = self.draw.damageable.iter().collect();
        self.stream.pick(&damageable).copied().map(Target::Node)
    }
}
