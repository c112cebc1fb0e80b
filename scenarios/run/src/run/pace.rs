//! Makes the runs by which a swarm measures a system's pace: see [`probe`].

use super::{RunOptions, find_own_workload, guarded};
use crate::scenario::Scenario;
use crate::swarm::probe::{self, Prober};
use simulator::FaultAction;

pub(super) fn install() {
    probe::install(Prober {
        list_isolations,
        clients_back_off: |scenario| find_own_workload(scenario).is_none(),
    });
}

fn list_isolations(probe: &Scenario) -> Vec<u64> {
    let options = RunOptions {
        run_plan: true,
        ..RunOptions::default()
    };
    // A system that panics at boot leaves no plan. The run that the probe is for will report that.
    let plan = guarded(probe, 0, options).run_plan.unwrap_or_default();
    let isolations = plan
        .faults
        .iter()
        .filter(|fault| matches!(fault.action, FaultAction::Isolate { .. }));
    isolations.map(|fault| fault.at.0).collect()
}
