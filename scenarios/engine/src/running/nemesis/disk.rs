//! Disk faults. Faults that destroy durable data only hit nodes within the damage budget.

use super::{Planner, aim};
use crate::parameters::small;
use crate::scenario::{DiskKind, RotForm};
use simulator::{DiskFault, FaultAction, NodeId, Target, Time};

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
