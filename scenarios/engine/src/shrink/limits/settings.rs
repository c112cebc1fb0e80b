//! How the scenario of a candidate may differ from that of the given run.
//!
//! The check undoes each difference that is known to be harmless, and then demands equality. So a key that is added
//! later, or a pass that changes one, is refused until it is listed here.

use simulator::Ratio;
use squall_run::binding::traits_of;
use squall_scenario::scenario::{
    Choice, DurationRange, NodeOverrides, Scenario, SettingValue, Shape, log, raise_progress_bound,
};

/// The longest `time.settle` that a scenario can have.
const SETTLE_MAX: u64 = 600_000_000_000;
/// A fixed delay may vary by one part in so many. That decides a tie, and is far too little to be a fault.
const JITTER_PARTS: u64 = 1_000;

/// The scenarios whose settings a candidate may have.
#[derive(Clone, Debug)]
pub(super) struct SettingLimits {
    /// That of the given run.
    pub given: Scenario,
    /// The user's, with its lists of values.
    pub original: Option<Scenario>,
    /// The user's, as the given run's seed draws it.
    pub drawn: Option<Scenario>,
}

impl SettingLimits {
    /// Returns whether `candidate` is no harsher than the given scenario, or than the one that the seed drew.
    pub(super) fn admit(&self, candidate: &Scenario) -> bool {
        let mut restored = self.given.clone();
        if let Some(drawn) = &self.drawn {
            restore_environment(&mut restored, drawn);
            restored.workload.clients = Choice::one(drawn.workload.clients.largest());
        }
        self.is_within(candidate, &self.given) || self.is_within(candidate, &restored)
    }

    fn is_within(&self, candidate: &Scenario, limit: &Scenario) -> bool {
        let mut expected = limit.clone();
        take_renumbered_overrides(&mut expected, candidate);
        take_smaller_sizes(&mut expected, candidate);
        take_absent_faults(&mut expected, candidate);
        take_sooner_snapshots(&mut expected, candidate);
        take_jitter(&mut expected, candidate);
        if let Some(original) = &self.original {
            take_listed_values(&mut expected, candidate, original);
        }
        // When the faults end and what the operator does belong to the run plan, in all but their place in the file.
        expected.time.chaos_ns = candidate.time.chaos_ns;
        if candidate.time.settle_ns == find_settle(limit, candidate.time.chaos_ns) {
            expected.time.settle_ns = candidate.time.settle_ns;
        }
        expected.orders.clone_from(&candidate.orders);
        expected.operator = candidate.operator.filter(|_| limit.operator.is_some());
        // A client that waits longer before it tries again is no fault, and the deadlines of recovery allow for it.
        let retry_pause_ns = candidate.workload.retry_pause_ns;
        expected.workload.retry_pause_ns = retry_pause_ns.max(limit.workload.retry_pause_ns);
        // Slower settings may need a longer bound on progress.
        let mut candidate = candidate.clone();
        raise_progress_bound(&mut candidate);
        raise_progress_bound(&mut expected);
        expected == candidate
    }
}

/// Returns the `time.settle` of a run that is like `given`, but whose faults end at `chaos_ns`.
///
/// A test that starts with the run may need all the time that it had. With less, it would seem to hang on any server.
pub(in crate::shrink) fn find_settle(given: &Scenario, chaos_ns: u64) -> u64 {
    let mut settle_ns = given.time.settle_ns;
    if traits_of(given.known.system).has_work_of_fixed_length {
        settle_ns += given.time.chaos_ns.saturating_sub(chaos_ns);
    }
    settle_ns.min(SETTLE_MAX).max(given.time.settle_ns)
}

/// Switches on again the faults that the shrinker may have switched off.
pub(in crate::shrink) fn restore_environment(scenario: &mut Scenario, drawn: &Scenario) {
    scenario.network = drawn.network;
    scenario.disk = drawn.disk;
    scenario.clock = drawn.clock;
}

/// Lets each fixed delay of the network and the disk vary a little, in both directions. Links stay in order.
///
/// With fixed delays, an answer may arrive at the very instant of its timeout, in every run. A nanosecond of rounding
/// then decides which comes first, and no seed changes that.
pub(in crate::shrink) fn add_jitter(scenario: &mut Scenario) {
    let Scenario { network, disk, .. } = scenario;
    for delay in [&mut network.latency, &mut network.client_latency, &mut disk.sync] {
        *delay = with_jitter(*delay);
    }
}

fn with_jitter(delay: DurationRange) -> DurationRange {
    if delay.min_ns != delay.max_ns {
        return delay;
    }
    let jitter = delay.min_ns / JITTER_PARTS;
    DurationRange {
        min_ns: delay.min_ns - jitter,
        max_ns: delay.max_ns + jitter,
    }
}

/// Takes over the delays that [`add_jitter`] has changed.
fn take_jitter(expected: &mut Scenario, candidate: &Scenario) {
    for (delay, own) in [
        (&mut expected.network.latency, candidate.network.latency),
        (&mut expected.network.client_latency, candidate.network.client_latency),
        (&mut expected.disk.sync, candidate.disk.sync),
    ] {
        if own == with_jitter(*delay) {
            *delay = own;
        }
    }
}

fn take_smaller_sizes(expected: &mut Scenario, candidate: &Scenario) {
    take_smaller(&mut expected.cluster.nodes, &candidate.cluster.nodes);
    take_smaller(&mut expected.cluster.spares, &candidate.cluster.spares);
    take_smaller(&mut expected.workload.clients, &candidate.workload.clients);
    take_smaller(&mut expected.workload.keys, &candidate.workload.keys);
    take_smaller(&mut expected.workload.operations, &candidate.workload.operations);
    take_smaller(&mut expected.workload.value_bytes, &candidate.workload.value_bytes);
}

/// Takes over the `[[node]]` sections of `candidate`, if removing nodes can have made them from the expected ones.
fn take_renumbered_overrides(expected: &mut Scenario, candidate: &Scenario) {
    let is_renumbered = |section: &NodeOverrides| {
        expected.apart.iter().any(|given| {
            let mut renumbered = given.clone();
            renumbered.nodes.clone_from(&section.nodes);
            renumbered == *section && section.nodes.len() <= given.nodes.len()
        })
    };
    if candidate.apart.iter().all(is_renumbered) && count_plain_nodes(candidate) <= count_plain_nodes(expected) {
        expected.apart.clone_from(&candidate.apart);
    }
}

/// Counts the nodes that have no settings of their own.
fn count_plain_nodes(scenario: &Scenario) -> usize {
    let nodes = scenario.cluster.nodes.largest() + scenario.cluster.spares.largest();
    let is_plain = |node: &u16| scenario.apart.iter().all(|section| !section.nodes.contains(node));
    (0..nodes as u16).filter(is_plain).count()
}

fn take_smaller<T: Copy + Ord>(expected: &mut Choice<T>, candidate: &Choice<T>) {
    if candidate.largest() < expected.largest() {
        *expected = candidate.clone();
    }
}

/// Takes over the rates that `candidate` has set to zero. Only those are listed whose fault then does not happen. A
/// `disk.kill` of zero, for example, would make every crash a power cut.
fn take_absent_faults(expected: &mut Scenario, candidate: &Scenario) {
    let Scenario {
        network, disk, clock, ..
    } = expected;
    let links = &mut network.links;
    // Writes that are not torn are kept instead, which must have been possible.
    if candidate.disk.torn_ppm == 0 && disk.lost_ppm + disk.torn_ppm < Ratio::ONE.ppm() {
        disk.torn_ppm = 0;
    }
    for (rate, own) in [
        (&mut network.tail_ppm, candidate.network.tail_ppm),
        (&mut network.loss_ppm, candidate.network.loss_ppm),
        (&mut network.duplicate_ppm, candidate.network.duplicate_ppm),
        (&mut network.reorder_ppm, candidate.network.reorder_ppm),
        (&mut links.slow_ppm, candidate.network.links.slow_ppm),
        (&mut links.huge_ppm, candidate.network.links.huge_ppm),
        (&mut links.corrupt_ppm, candidate.network.links.corrupt_ppm),
        (&mut disk.slow_ppm, candidate.disk.slow_ppm),
        (&mut disk.reorder_ppm, candidate.disk.reorder_ppm),
        (&mut disk.error_ppm, candidate.disk.error_ppm),
        (&mut clock.drift_max_ppm, candidate.clock.drift_max_ppm),
    ] {
        if own == 0 {
            *rate = 0;
        }
    }
    clock.offset_max_ns = clock.offset_max_ns.min(candidate.clock.offset_max_ns);
    if candidate.network.links.bandwidth.is_none() {
        links.bandwidth = None;
    }
    // Every shape stays within `network.latency`.
    if candidate.network.links.shape == Shape::Uniform {
        links.shape = Shape::Uniform;
    }
    for (at, setting, value) in candidate.settings.each(&candidate.known) {
        if setting.is_noise() && matches!(value, SettingValue::Number(0) | SettingValue::Flag(false)) {
            expected.settings.set(at, value);
        }
    }
}

/// Takes over a lower threshold and tail. A system that takes snapshots then does the same after fewer operations.
fn take_sooner_snapshots(expected: &mut Scenario, candidate: &Scenario) {
    // A threshold of 0 means no snapshots at all.
    for (setting, least) in [(&log::SNAPSHOT_THRESHOLD, 1), (&log::SNAPSHOT_TAIL, 0)] {
        if let SettingValue::Number(given) = expected.setting(setting)
            && let SettingValue::Number(lower) = candidate.setting(setting)
            && (least..given).contains(&lower)
        {
            expected.set(setting, SettingValue::Number(lower));
        }
    }
}

/// Takes over the values that the user's scenario has itself. Nothing else is known of a system's settings: any of
/// them may switch a fault or a bug on, also by going back to its default.
fn take_listed_values(expected: &mut Scenario, candidate: &Scenario, original: &Scenario) {
    for (at, setting, value) in candidate.settings.each(&candidate.known) {
        if original.options(setting).contains(&value) {
            expected.settings.set(at, value);
        }
    }
    let sticky = &candidate.workload.sticky;
    if original.workload.sticky.options().contains(&sticky.largest()) {
        expected.workload.sticky = sticky.clone();
    }
}
