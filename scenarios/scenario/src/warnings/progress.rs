//! Warns of a demand for progress or for catching up that no run can put to the test, and of what `time.heal_majority`
//! makes pointless.

use crate::assumptions::Assumptions;
use crate::parameters::Parameters;
use crate::spec::progress::{ProgressTimes, WORKING_LOSS_MAX_PPM};
use crate::spec::scenario::Scenario;
use crate::spec::sections::ProgressDemand;
use crate::syntax::quantity::{duration, ratio};
use crate::syntax::warning::Warning;

/// Returns why no run of a scenario can test its `expect.progress`, if the scenario alone shows that.
pub fn find_untestable_progress(scenario: &Scenario) -> Option<Warning> {
    if !scenario.demands_progress() {
        return None;
    }
    let (why, remedy) = find_obstacle(scenario)?;
    // A majority may also stand by itself, before it is healed.
    let doubt = if scenario.majority_healed_ns().is_some() {
        "may not"
    } else {
        "cannot"
    };
    let what = format!("`expect.progress` {doubt} be tested: {why}");
    Some(Warning::new("expect.progress", &what, &remedy))
}

/// Returns why no run of a scenario can test its `expect.catch_up`, if the scenario alone shows that.
pub fn find_untestable_catching_up(scenario: &Scenario) -> Option<Warning> {
    if scenario.expect.catch_up == ProgressDemand::Off {
        return None;
    }
    let bound_ns = find_times(scenario).find_bound(scenario.expect.catch_up)?;
    let first_fault_ns = scenario.faults.iter().map(|fault| fault.when.earliest().1).min();
    let needed_ns = bound_ns.saturating_add(first_fault_ns.unwrap_or(0));
    let (why, remedy) = if scenario.cluster.nodes.largest() < 3 {
        let why = "with fewer than three nodes, nothing is decided while one lags";
        (why.to_owned(), "raise `cluster.nodes`".to_owned())
    } else if scenario.time.chaos_ns <= needed_ns {
        (
            format!(
                "the fault phase ends before a follower can lag for {}",
                duration(bound_ns)
            ),
            format!("make `time.chaos` longer than {}", duration(needed_ns)),
        )
    } else {
        find_obstacle_to_writes(scenario)?
    };
    let what = format!("`expect.catch_up` cannot be tested: {why}");
    Some(Warning::new("expect.catch_up", &what, &remedy))
}

fn find_times(scenario: &Scenario) -> ProgressTimes {
    let own_election = Assumptions::find(scenario, &Parameters::new(scenario, 0)).election();
    ProgressTimes::new(scenario, own_election.unwrap_or(scenario.cluster.election))
}

/// Returns why no writes pass links that count as working, and the remedy.
fn find_obstacle_to_writes(scenario: &Scenario) -> Option<(String, String)> {
    let Scenario { workload, network, .. } = scenario;
    if !scenario.system_shape().has_clients() {
        return Some(("the system has no clients".to_owned(), "remove the key".to_owned()));
    }
    if workload.model.stores_strings() && workload.mix.write + workload.mix.cas + workload.mix.append == 0 {
        return Some(("no client writes".to_owned(), "add writes to `workload.mix`".to_owned()));
    }
    let shares = [
        network.loss_ppm,
        network.reorder_ppm,
        network.links.huge_ppm,
        network.links.corrupt_ppm,
    ];
    if shares.into_iter().map(u64::from).sum::<u64>() > WORKING_LOSS_MAX_PPM {
        let most = ratio(WORKING_LOSS_MAX_PPM as u32);
        return Some((
            format!("a link works only if it loses, damages or reorders at most {most} of its messages"),
            "lower `loss`, `reorder`, `huge` or `corrupt` in [network]".to_owned(),
        ));
    }
    None
}

/// Returns why `expect.progress` cannot be tested, and the remedy.
fn find_obstacle(scenario: &Scenario) -> Option<(String, String)> {
    if let Some(obstacle) = find_obstacle_to_writes(scenario) {
        return Some(obstacle);
    }
    let times = find_times(scenario);
    let bound_ns = times.find_bound(scenario.expect.progress)?;
    if scenario.workload.timeout_ns < times.write_ns {
        let write = duration(times.write_ns);
        return Some((
            format!("a write may take {write}, and clients give up sooner"),
            format!("raise `workload.timeout` to {write}"),
        ));
    }
    let needed_ns = bound_ns.saturating_add(scenario.majority_healed_ns().unwrap_or(0));
    if scenario.time.chaos_ns > needed_ns {
        return None;
    }
    Some((
        format!(
            "the fault phase ends before a majority has stood for {}",
            duration(bound_ns)
        ),
        format!("make `time.chaos` longer than {}", duration(needed_ns)),
    ))
}

/// Returns a warning if the majority is never healed, and otherwise one for each fault that comes after that.
pub(crate) fn find_late_for_healing(scenario: &Scenario) -> Vec<Warning> {
    let Some(healed_ns) = scenario.time.heal_majority_ns else {
        return Vec::new();
    };
    let healed = duration(healed_ns);
    if healed_ns >= scenario.time.chaos_ns {
        let what = format!("`time.heal_majority` is {healed}, and the fault phase is over by then");
        let remedy = format!("make `time.chaos` longer than {healed}");
        return vec![Warning::new("time.heal_majority", &what, &remedy)];
    }
    let mut warnings = Vec::new();
    for (index, fault) in scenario.faults.iter().enumerate() {
        let (key, start_ns) = fault.when.earliest();
        if start_ns >= healed_ns {
            let path = format!("fault.{index}.{key}");
            let what = format!(
                "`{path}` starts at {} and never fires: `time.heal_majority` is {healed}",
                duration(start_ns)
            );
            warnings.push(Warning::new(
                &path,
                &what,
                "start it sooner, or heal the majority later",
            ));
        }
    }
    warnings
}
