//! Keeps the restarts of a built-in or drawn scenario within what a system without files survives.

use crate::assumptions::shape::SystemShape;
use crate::spec::fault::FaultKind;
use crate::spec::scenario::Scenario;
use crate::spec::target::Target;
use simulator::Domain;

impl SystemShape {
    /// Takes out or redirects the faults from number `first` on. If one node may restart, it is `victim`.
    pub(crate) fn limit_restarts(&self, scenario: &mut Scenario, first: usize, victim: u32) {
        // The faults that stay as they are may already restart another node.
        let is_taken = scenario
            .faults
            .iter()
            .take(first)
            .any(|fault| fault.kind.restarts_nodes());
        let may_restart = !self.is_volatile() && !is_taken;
        scenario.retain_faults(|index, fault| index < first || can_stay(&fault.kind, may_restart));
        for fault in scenario.faults.iter_mut().skip(first) {
            // Squall cannot see when a node has its state back, so a second one could always be one too many.
            if fault.kind.restarts_nodes() {
                fault.kind = fault.kind.aimed(Target::Node(victim));
            }
        }
    }
}

fn can_stay(kind: &FaultKind, may_restart: bool) -> bool {
    if kind.restarts_nodes() {
        // A fault without a target, such as a loss of power, hits several nodes.
        return may_restart && kind.target().is_some();
    }
    // A node may well restart by itself when its disk fails.
    kind.describe().domain != Domain::Disk
}
