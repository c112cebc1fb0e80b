//! Makes the runs by which a swarm measures a system's pace: see `swarm/probe.rs` in `squall-scenario`.
//!
//! `squall-scenario` lies below this crate and cannot make a run, so this module hands it the functions that do.

use super::request::RunRequest;
use super::{RunOptions, find_own_workload, registry};
use simulator::FaultAction;
use squall_scenario::scenario::{Model, Prober, Scenario, install_prober};

pub(super) fn install() {
    install_prober(Prober {
        list_isolations,
        clients_back_off: |scenario| find_own_workload(scenario).is_none_or(|workload| workload.retries()),
        can_chain,
        follows_model: |scenario| find_own_workload(scenario).is_none_or(|workload| workload.follows_model()),
    });
}

fn can_chain(scenario: &Scenario) -> bool {
    match find_own_workload(scenario) {
        Some(workload) => workload.can_chain(),
        None => scenario.workload.model == Model::Kv && scenario.workload.mix.cas > 0,
    }
}

/// Runs seed 0 of the scenario `probe`, and returns the times at which it isolated a node, in nanoseconds. They are
/// read from the run plan, which records each fault that fired.
fn list_isolations(probe: &Scenario) -> Vec<u64> {
    if !registry::find_traits(probe.known.system).is_pace_probed {
        return Vec::new();
    }
    let options = RunOptions {
        run_plan: true,
        ..RunOptions::default()
    };
    // A system that panics at boot leaves no plan. That can be ignored here, since the real run will report it.
    let plan = RunRequest::new(probe, 0, options)
        .execute_guarded()
        .run_plan
        .unwrap_or_default();
    let isolations = plan
        .faults
        .iter()
        .filter(|fault| matches!(fault.action, FaultAction::Isolate { .. }));
    isolations.map(|fault| fault.at.0).collect()
}
