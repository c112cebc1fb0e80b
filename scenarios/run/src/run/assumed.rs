//! Connects a system's assumptions to its scenarios, and says in a failure which of them the run broke.

use super::Run;
use crate::system::{Cluster, Runnable};
use crate::verdict::{Failure, FailureKind};
use simulator::FaultClass;
use squall_scenario::parameters::Parameters;
use squall_scenario::scenario::{Assumptions, Scenario, register_assumptions};

const VOLATILE: &str = "A node has restarted, and no node has anything on its disk. If the system is not meant to \
                        survive that, return `SystemShape::default().volatile()` from its `shape`. If it needs \
                        a majority that has kept its state, return `recovers_from_peers()` instead.";

/// Lets swarms and warnings, which know a system only by name, ask for its assumptions.
pub(super) fn register<S: Runnable>(system: &'static S) {
    let declare = move |scenario: &Scenario, parameters: &Parameters| {
        system
            .assumptions(&Cluster::new(scenario, parameters))
            .with_shape(system.description().shape.clone())
    };
    register_assumptions(system.description().name, Box::leak(Box::new(declare)));
}

impl<S: Runnable> Run<'_, S> {
    /// Adds notes to a failure on what else may explain it: unsynced data that disks lost, and breaches, which are
    /// faults or settings beyond what the system says it tolerates. The failure's kind and signature stay, because it
    /// may be a bug all the same.
    pub(super) fn add_breaches(&self, failure: &mut Failure) {
        let is_stall = failure.kind == FailureKind::Liveness;
        // A panic is recognised again by its message, so that must stay as it is.
        let text = match failure.kind {
            FailureKind::Safety | FailureKind::Liveness => &mut failure.message,
            FailureKind::Panic => &mut failure.details,
            // No fault could excuse these.
            FailureKind::Inconclusive | FailureKind::Harness | FailureKind::NonDeterminism => return,
        };
        // A small limit of the program's own may be what has brought the bug within reach.
        if let Some(note) = self.scenario.named_choices().describe() {
            add_sentence(text, &note);
        }
        if self.may_be_volatile() {
            add_sentence(text, VOLATILE);
        }
        let assumptions = Assumptions::find(self.scenario, &self.draw);
        let mut breaches = match self.run_plan {
            None => assumptions.find_breaches(self.scenario, &self.draw),
            // A replay has its faults in its plan, not in its scenario.
            Some(run_plan) => {
                let fired = run_plan.faults.iter().filter(|fault| fault.at <= self.world.now());
                let actions: Vec<_> = fired.map(|fault| &fault.action).collect();
                assumptions.find_breaches_by(&actions, self.scenario, &self.draw)
            }
        };
        // A fault that had no effect in this run explains nothing.
        breaches.retain(|breach| breach.shows_in(self.world.exposure()));
        breaches.retain(|breach| is_stall || !breach.is_only_slow());
        let mut said = Vec::new();
        for warning in breaches.iter().map(|breach| breach.warning().to_string()) {
            if !said.contains(&warning) {
                add_sentence(
                    text,
                    &format!("The scenario broke an assumption, so this need not be a bug: {warning}."),
                );
                said.push(warning);
            }
        }
    }

    /// Returns whether a generic scenario has restarted a node of a system that shows no sign of using its disks.
    fn may_be_volatile(&self) -> bool {
        let exposure = self.world.exposure();
        self.scenario.expect.is_generic
            && !self.system.description().shape.is_diskless()
            && !self.system.description().traits.declares_durability
            && exposure.count(FaultClass::Restart) > 0
            && self.world.nodes().all(|node| self.world.count_stored_bytes(node) == 0)
            && exposure.count(FaultClass::LostWrite) + exposure.count(FaultClass::Wipe) == 0
    }
}

fn add_sentence(text: &mut String, sentence: &str) {
    if text.contains('\n') {
        // Its last line may be one that a program has printed.
        text.push('\n');
    } else if !text.is_empty() {
        text.push_str(if text.ends_with('.') { " " } else { ". " });
    }
    text.push_str(sentence);
}
