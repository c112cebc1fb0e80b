//! Keeps what a swarm drew within the system's assumptions.
//!
//! The draw comes first and is then cut back, so that a seed that stays within them draws the same as for any other
//! system. What the file or an override asks for is never changed: that gets a warning instead.

use crate::assumptions::Assumptions;
use crate::assumptions::breach::Breach;
use crate::parameters::Parameters;
use crate::spec::fault::FaultKind;
use crate::spec::flips::Flip;
use crate::spec::log;
use crate::spec::scenario::Scenario;
use crate::spec::setting::SettingValue;
use crate::swarm::suited;

/// The drawn values that an assumption may be about, apart from the system's settings. Each function puts back the
/// file's value.
const RESTORERS: [fn(&mut Scenario, &Scenario); 7] = [
    |drawn, given| drawn.network.duplicate_ppm = given.network.duplicate_ppm,
    |drawn, given| drawn.clock.drift_max_ppm = given.clock.drift_max_ppm,
    |drawn, given| drawn.disk.distrust = given.disk.distrust,
    |drawn, given| drawn.disk.model = given.disk.model,
    |drawn, given| drawn.workload.value_bytes = given.workload.value_bytes.clone(),
    |drawn, given| {
        drawn.network.latency = given.network.latency;
        drawn.network.tail_max_ns = drawn.network.tail_max_ns.max(given.network.latency.max_ns);
        drawn.disk.sync = given.disk.sync;
        drawn.disk.slow_max_ns = drawn.disk.slow_max_ns.max(given.disk.sync.max_ns);
    },
    |drawn, given| {
        drawn.workload.model = given.workload.model;
        drawn.workload.mix = given.workload.mix;
    },
];

/// Properties and situations of which nearly every replicated log has some.
const OF_A_LOG: [&str; 6] = [
    "election-safety",
    "log-matching",
    "state-machine-safety",
    "vote-granted",
    "between-append-and-sync",
    "leader-has-uncommitted-tail",
];

/// Keeps leases from meeting a node without check-quorum, which the file's own `[[node]]` or upgrade may bring about.
pub(super) fn protect_leases(drawn: &mut Scenario) {
    if !drawn.log_rules().lease {
        return;
    }
    drawn.set(&log::CHECK_QUORUM, SettingValue::Flag(true));
    let mut kinds = drawn.faults.iter().map(|fault| fault.kind);
    let is_flipped = kinds.any(|kind| matches!(kind, FaultKind::Upgrade { flips, .. } if flips.has(Flip::CheckQuorum)));
    if is_flipped || !drawn.log_rules().check_quorum {
        drawn.set(&log::LEASE, SettingValue::Off);
    }
}

/// Takes back the faults that wait for situations which the system does not have. The run stays the same.
pub(super) fn withdraw_idle_triggers(drawn: &mut Scenario) {
    let properties = drawn.known.properties;
    let situations = drawn.known.situations;
    // A system that reports a log reaches the situations of a log, even if it has listed none of them.
    let has_log = properties.iter().any(|name| OF_A_LOG.contains(name));
    if has_log && !situations.iter().any(|name| OF_A_LOG.contains(name)) {
        return;
    }
    while let Some(index) = drawn.faults.iter().position(|fault| fault.waits_in_vain(&drawn.known)) {
        drawn.withdraw_fault(index);
    }
}

/// Takes back as much of `drawn` as breaks an assumption. `given` is the scenario that it was drawn from.
pub(super) fn cut_back(drawn: &mut Scenario, given: &Scenario, seed: u64) {
    let mut shape = drawn.system_shape();
    if suited::rules_out_restarts(given) {
        shape = shape.volatile();
    }
    if shape.is_diskless() {
        let victim = seed % u64::from(drawn.cluster.nodes.smallest());
        shape.limit_restarts(drawn, given.faults.len(), victim as u32);
        drawn.disk.error_ppm = given.disk.error_ppm;
    }
    if shape.needs_peers() {
        drawn.recovery.lasting = given.recovery.lasting;
    }
    let is_drawn = |index: &usize| *index >= given.faults.len();
    let mut breaches = find_breaches(drawn, seed);
    while let Some(index) = breaches.iter().filter_map(|breach| breach.fault).find(is_drawn) {
        drawn.withdraw_fault(index);
        breaches = find_breaches(drawn, seed);
    }
    let mut left = breaches.len();
    let mut try_restore = |restore: &dyn Fn(&mut Scenario)| {
        if left == 0 {
            return;
        }
        let mut restored = drawn.clone();
        restore(&mut restored);
        let count = find_breaches(&restored, seed).len();
        if count < left {
            (*drawn, left) = (restored, count);
        }
    };
    for restore in RESTORERS {
        try_restore(&|scenario| restore(scenario, given));
    }
    for setting in given.known.settings {
        try_restore(&|scenario| scenario.set(setting, given.setting(setting)));
    }
    // The file's own faults may do harm only in a cluster of the drawn size.
    try_restore(&|scenario| {
        scenario.cluster.nodes = given.cluster.nodes.clone();
        scenario.cluster.spares = given.cluster.spares.clone();
        scenario.operator = given.operator;
        scenario.faults.truncate(given.faults.len());
        scenario.apart = given.apart.clone();
    });
}

fn find_breaches(scenario: &Scenario, seed: u64) -> Vec<Breach> {
    let parameters = Parameters::new(scenario, seed);
    Assumptions::find(scenario, &parameters).find_breaches(scenario, &parameters)
}
