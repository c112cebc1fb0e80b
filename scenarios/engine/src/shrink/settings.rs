//! Passes that edit scenario settings to simplify them, reach the failure sooner, or reduce background activity. None
//! of them removes anything that a cluster needs to recover.

use super::cuts::{CHAOS_MIN, changed, end_of};
use crate::capsule::Capsule;
use crate::shrink::change::with_decisions;
use simulator::{DecisionScope, Endpoint, Topic};
use squall_scenario::scenario::{Choice, DurationRange, Scenario, SettingValue, Shape, log};

/// Lowers the snapshot threshold and the retained tail, so that the run reaches a snapshot sooner.
pub fn sooner_snapshots(capsule: &Capsule) -> Vec<Capsule> {
    let entries = |setting| match capsule.scenario.setting(setting) {
        SettingValue::Number(entries) => entries,
        _ => 0,
    };
    let (threshold, tail) = (entries(&log::SNAPSHOT_THRESHOLD), entries(&log::SNAPSHOT_TAIL));
    if threshold == 0 {
        return Vec::new();
    }
    let fewer = |now: u64, least: u64| {
        [least, 2, now / 2]
            .into_iter()
            .filter(move |of| (least..now).contains(of))
    };
    let thresholds = fewer(threshold, 1).flat_map(|threshold| [(threshold, 0), (threshold, tail.min(threshold))]);
    let tails = fewer(tail, 0).map(|tail| (threshold, tail));
    let with = |(threshold, tail)| {
        changed(capsule, |capsule| {
            let scenario = &mut capsule.scenario;
            scenario.set(&log::SNAPSHOT_THRESHOLD, SettingValue::Number(threshold));
            scenario.set(&log::SNAPSHOT_TAIL, SettingValue::Number(tail));
        })
    };
    thresholds.chain(tails).map(with).collect()
}

/// The latency used to slow clients down, in nanoseconds.
const FAR: u64 = 50_000_000;

/// Raises client latency so that refused clients retry less often, or makes heartbeats as rare as elections allow.
pub fn quieter(capsule: &Capsule) -> Vec<Capsule> {
    let mut candidates = Vec::new();
    if capsule.scenario.network.client_latency.max_ns < FAR {
        let is_of_client = |party| matches!(party, Endpoint::Client(_));
        let mut far = with_decisions(capsule, |subject| match (subject.topic, subject.scope) {
            (Topic::Delay, DecisionScope::Link(from, to)) => !is_of_client(from) && !is_of_client(to),
            _ => true,
        });
        far.scenario.network.client_latency = DurationRange {
            min_ns: FAR,
            max_ns: FAR,
        };
        candidates.push(far);
    }
    let seldom = capsule.scenario.cluster.election.min_ns / 2;
    if capsule.scenario.cluster.heartbeat_ns < seldom {
        candidates.push(changed(capsule, |capsule| {
            capsule.scenario.cluster.heartbeat_ns = seldom;
        }));
    }
    candidates
}

/// Resets settings to their default or simplest values.
pub fn plainer(capsule: &Capsule) -> Vec<Capsule> {
    let end = end_of(capsule);
    let changes: &[&dyn Fn(&mut Scenario)] = &[
        &|scenario| scenario.workload.keys = Choice::one(1),
        &|scenario| scenario.workload.sticky = Choice::one(false),
        &|scenario| scenario.workload.operations = Choice::one(500),
        &|scenario| scenario.workload.value_bytes = Choice::one(8),
        &|scenario| {
            let links = &mut scenario.network.links;
            (links.shape, links.bandwidth) = (Shape::Uniform, None);
            (links.slow_ppm, links.huge_ppm, links.corrupt_ppm) = (0, 0, 0);
        },
        &|scenario| {
            let network = &mut scenario.network;
            (
                network.tail_ppm,
                network.loss_ppm,
                network.duplicate_ppm,
                network.reorder_ppm,
            ) = (0, 0, 0, 0);
        },
        &|scenario| {
            let disk = &mut scenario.disk;
            (disk.slow_ppm, disk.torn_ppm, disk.reorder_ppm, disk.error_ppm) = (0, 0, 0, 0);
        },
        &|scenario| scenario.set_disk_model(simulator::DiskModel::default()),
        &|scenario| (scenario.clock.offset_max_ns, scenario.clock.drift_max_ppm) = (0, 0),
        &|scenario| scenario.end_faults_at(scenario.time.chaos_ns.min(end.max(CHAOS_MIN))),
    ];
    let mut candidates: Vec<Capsule> = changes
        .iter()
        .map(|change| changed(capsule, |capsule| change(&mut capsule.scenario)))
        .filter(|candidate| candidate.scenario != capsule.scenario)
        .collect();
    let of_system = capsule.scenario.settings.each(&capsule.scenario.known);
    let of_system = of_system.filter(|(_, setting, value)| !setting.is_fixed() && setting.default() != *value);
    candidates.extend(
        of_system
            .map(|(at, setting, _)| changed(capsule, |capsule| capsule.scenario.settings.set(at, setting.default()))),
    );
    let apart = 0..capsule.scenario.apart.len();
    candidates.extend(apart.map(|nodes| {
        changed(capsule, |capsule| {
            capsule.scenario.apart.remove(nodes);
        })
    }));
    let orders = 0..capsule.scenario.orders.len();
    candidates.extend(orders.map(|order| {
        changed(capsule, |capsule| {
            capsule.scenario.orders.remove(order);
        })
    }));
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
