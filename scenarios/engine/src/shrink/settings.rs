//! Passes that edit scenario settings to simplify them, reach the failure sooner, or reduce background activity. None
//! of them removes anything that a cluster needs to recover.
//!
//! Each takes a capsule, which is a failing run as data, and returns edited copies for the shrinker to try.
//! `limits` says which of those it may run: a default is not always milder than the value that it replaces.

use super::change::{CHAOS_MIN, changed, end_of};
use crate::capsule::Capsule;
use squall_scenario::scenario::{Choice, Scenario, SettingValue, Shape, log, raise_progress_bound};

/// Lowers the snapshot threshold and the retained tail, so that the run reaches a snapshot sooner.
pub fn sooner_snapshots(capsule: &Capsule) -> Vec<Capsule> {
    let entries = |setting| match capsule.scenario.setting(setting) {
        SettingValue::Number(entries) => entries,
        _ => 0,
    };
    let threshold = entries(&log::SNAPSHOT_THRESHOLD);
    let tail = entries(&log::SNAPSHOT_TAIL);
    if threshold == 0 {
        // The system takes no snapshots.
        return Vec::new();
    }
    let mut candidates = Vec::new();
    for lower in lower_values(threshold, 1) {
        candidates.push(with_snapshots(capsule, lower, 0));
        candidates.push(with_snapshots(capsule, lower, tail.min(lower)));
    }
    for lower in lower_values(tail, 0) {
        candidates.push(with_snapshots(capsule, threshold, lower));
    }
    candidates
}

/// Returns a few values to try that are below `current`, but not below `least`.
fn lower_values(current: u64, least: u64) -> impl Iterator<Item = u64> {
    [least, 2, current / 2]
        .into_iter()
        .filter(move |value| (least..current).contains(value))
}

/// Returns a copy that takes a snapshot after `threshold` entries, and keeps `tail` entries that it covers.
fn with_snapshots(capsule: &Capsule, threshold: u64, tail: u64) -> Capsule {
    changed(capsule, |capsule| {
        let scenario = &mut capsule.scenario;
        scenario.set(&log::SNAPSHOT_THRESHOLD, SettingValue::Number(threshold));
        scenario.set(&log::SNAPSHOT_TAIL, SettingValue::Number(tail));
    })
}

/// The longest pause before a retry that `quieter` gives to clients, in nanoseconds.
const LONG_RETRY_PAUSE: u64 = 250_000_000;

/// Lets refused clients wait longer before they try again. The pauses are decisions, so this needs fresh ones.
pub fn quieter(capsule: &Capsule) -> Vec<Capsule> {
    if capsule.scenario.workload.retry_pause_ns >= LONG_RETRY_PAUSE {
        return Vec::new();
    }
    vec![changed(capsule, |capsule| {
        capsule.scenario.workload.retry_pause_ns = LONG_RETRY_PAUSE;
    })]
}

/// Resets settings to their default or simplest values. Each candidate but the first changes one setting, or one
/// related group.
pub fn plainer(capsule: &Capsule) -> Vec<Capsule> {
    let end = end_of(capsule);
    let changes: &[&dyn Fn(&mut Scenario)] = &[
        &|scenario| scenario.workload.keys = Choice::one(1),
        &|scenario| scenario.workload.sticky = Choice::one(false),
        &|scenario| scenario.workload.operations = Choice::one(scenario.workload.operations.largest().min(500)),
        &|scenario| scenario.workload.value_bytes = Choice::one(scenario.workload.value_bytes.largest().min(8)),
        &|scenario| {
            let links = &mut scenario.network.links;
            links.shape = Shape::Uniform;
            links.bandwidth = None;
            links.slow_ppm = 0;
            links.huge_ppm = 0;
            links.corrupt_ppm = 0;
        },
        &|scenario| {
            let network = &mut scenario.network;
            network.tail_ppm = 0;
            network.loss_ppm = 0;
            network.duplicate_ppm = 0;
            network.reorder_ppm = 0;
        },
        &|scenario| {
            let disk = &mut scenario.disk;
            disk.slow_ppm = 0;
            disk.reorder_ppm = 0;
            disk.error_ppm = 0;
        },
        &|scenario| scenario.disk.torn_ppm = 0,
        &|scenario| {
            scenario.clock.offset_max_ns = 0;
            scenario.clock.drift_max_ppm = 0;
        },
        // The fault phase need not outlast the failure.
        &|scenario| scenario.end_faults_at(scenario.time.chaos_ns.min(end.max(CHAOS_MIN))),
    ];
    let mut candidates = Vec::new();
    // Most runs need none of these settings, so the first candidate resets them all.
    for group in std::iter::once(changes).chain(changes.chunks(1)) {
        let mut candidate = capsule.clone();
        for change in group {
            change(&mut candidate.scenario);
        }
        raise_progress_bound(&mut candidate.scenario);
        if candidate.scenario != capsule.scenario {
            candidates.push(candidate);
        }
    }
    // The settings that the system under test declares.
    for (at, setting, value) in capsule.scenario.settings.each(&capsule.scenario.known) {
        if !setting.is_fixed() && setting.default() != value {
            candidates.push(changed(capsule, |capsule| {
                capsule.scenario.settings.set(at, setting.default());
            }));
        }
    }
    // The scripted commands of the operator (a simulated administrator), and the operator itself if it does nothing.
    for index in 0..capsule.scenario.orders.len() {
        candidates.push(changed(capsule, |capsule| {
            capsule.scenario.orders.remove(index);
        }));
    }
    let is_idle = capsule
        .run_plan
        .orders
        .as_ref()
        .is_none_or(|orders| orders.tasks.is_empty());
    if capsule.scenario.operator.is_some() && is_idle {
        candidates.push(changed(capsule, |capsule| {
            capsule.scenario.operator = None;
            capsule.run_plan.orders = None;
        }));
    }
    candidates
}
