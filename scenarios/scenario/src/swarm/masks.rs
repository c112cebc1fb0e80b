//! A swarm's masks: settings and client behaviour that expose bugs which the defaults hide.

use crate::features::LEASE_PPM;
use crate::spec::fault::FaultKind;
use crate::spec::limits::{MAX_NODES, SMALL_FOUNDERS_MAX};
use crate::spec::log;
use crate::spec::range::{Choice, DurationRange};
use crate::spec::scenario::Scenario;
use crate::spec::sections::{Cluster, Order, PermanentLoss};
use crate::spec::setting::SettingValue;
use crate::swarm::draws::{Draws, SwarmMask};
use crate::syntax::units::MILLISECOND;
use simulator::Domain;

/// The size of a large value, in bytes.
pub(super) const LARGE: u64 = 16 << 10;

/// Draws the masks, given the enabled fault classes. Some use the separate stream `late`, so that they do not shift
/// the other draws.
pub(super) fn apply(scenario: &mut Scenario, on: &[&str], draws: &mut Draws, late: &mut Draws) -> SwarmMask {
    let has = |class: &str| on.contains(&class);
    let needs_lease = has("lease-restart") || has("lease-transfer");
    let mut kinds = FaultKind::ALL.iter();
    let mask = SwarmMask {
        many: draws.flag(),
        // Stepped, frozen or freely drifting clocks violate any drift bound that a lease could assume.
        lease: (draws.flag() || needs_lease)
            && !kinds.any(|kind| kind.describe().domain == Domain::Clock && has(kind.name())),
        lease_ppm: late.of(&LEASE_PPM),
        scales: None,
    };
    cluster(scenario, on, mask, draws);
    workload(scenario, draws);
    // A few large values are enough to push a record or snapshot past 64 KiB.
    let large = late.of(&[false, false, false, false, false, true]);
    // With limited bandwidth or small snapshot chunks, they would not arrive in time.
    if large && !has("bandwidth") {
        scenario.workload.value_bytes = Choice::one(LARGE);
        scenario.set(&log::SNAPSHOT_CHUNK, log::SNAPSHOT_CHUNK.default());
    }
    scenario.recovery.lasting = draws.of(&[
        PermanentLoss::None,
        PermanentLoss::None,
        PermanentLoss::Down,
        PermanentLoss::Cut,
        PermanentLoss::Any,
    ]);
    mask
}

fn cluster(scenario: &mut Scenario, on: &[&str], mask: SwarmMask, draws: &mut Draws) {
    let shape = scenario.system_shape();
    let cluster = &mut scenario.cluster;
    let has_changes = ["membership", "joint", "past-members"]
        .iter()
        .any(|class| on.contains(class));
    let may_replace = on.contains(&"wipe") && draws.flag();
    // Include even sizes and single-node clusters.
    let nodes = shape.nearest_size(draws.of(&[1, 2, 3, 3, 3, 4, 5, 5, 6, 7]));
    let spares = draws.of(&[1, 2, 3]);
    let has_changes = has_changes || may_replace;
    let spares = if has_changes { spares } else { 0 };
    // The file's own faults may name any of its nodes, and a scripted command needs those that it names.
    let named = scenario.orders.iter().flat_map(|scripted| list_named(&scripted.order));
    let has_named = named.max().is_none_or(|node| u32::from(*node) < nodes + spares);
    let (least, least_spares) = match scenario.faults.is_empty() && has_named {
        true => (0, 0),
        false => (cluster.nodes.smallest(), cluster.spares.smallest()),
    };
    if is_large(cluster) {
        set_spares(cluster, cluster.spares.smallest().max(spares));
    } else {
        cluster.nodes = Choice::one(least.max(nodes));
        set_spares(cluster, least_spares.max(spares));
    }
    let settings = scenario.known.settings.iter();
    for setting in settings.filter(|setting| setting.is_in_cluster() && !setting.drawn_values().is_empty()) {
        scenario.set(setting, draws.of(setting.drawn_values()));
    }
    // Without pre-vote a node that missed its removal raises terms faster than a small cluster can elect (Raft thesis,
    // sections 4.2.3 and 9.6).
    if has_changes {
        scenario.set(&log::PRE_VOTE, SettingValue::Flag(true));
    }
    // Leases require voters to ignore candidates while they have a leader.
    if mask.lease {
        scenario.set(&log::CHECK_QUORUM, SettingValue::Flag(true));
        scenario.set(&log::LEASE, SettingValue::Number(mask.lease_ppm.into()));
    } else {
        scenario.set(&log::LEASE, SettingValue::Off);
    }
    sync_times(scenario, draws);
}

/// Returns whether the scenario asks for more nodes than a swarm draws. It then keeps its sizes.
pub(super) fn is_large(cluster: &Cluster) -> bool {
    cluster.nodes.largest() > SMALL_FOUNDERS_MAX
}

/// Gives the cluster as many of these spares as it has room for.
pub(super) fn set_spares(cluster: &mut Cluster, spares: u32) {
    cluster.spares = Choice::one(spares.min(MAX_NODES - cluster.nodes.largest()));
}

fn list_named(order: &Order) -> impl Iterator<Item = &u16> {
    let (first, second): (&[u16], &[u16]) = match order {
        Order::Members { voters, learners } => (voters, learners),
        Order::Add(node)
        | Order::AddLearner(node)
        | Order::Remove(node)
        | Order::Transfer(node)
        | Order::Campaign(node) => (std::slice::from_ref(node), &[]),
    };
    first.iter().chain(second)
}

pub(super) fn sync_times(scenario: &mut Scenario, draws: &mut Draws) {
    scenario.disk.sync = draws.up_to(1, 30);
    // The tail's upper bound must be at least the longest normal sync time.
    scenario.disk.slow_max_ns = scenario.disk.slow_max_ns.max(scenario.disk.sync.max_ns);
}

fn workload(scenario: &mut Scenario, draws: &mut Draws) {
    let workload = &mut scenario.workload;
    workload.clients = Choice::one(draws.of(&[1, 3, 5, 6]));
    workload.keys = Choice::one(draws.of(&[1, 3, 8]));
    workload.sticky = Choice::one(draws.flag());
    workload.value_bytes = Choice::one(draws.of(&[8, 8, 700]));
    // Include idle periods long enough for inactivity timers to fire.
    let (min, max) = draws.of(&[(1, 20), (5, 60), (5, 60), (100, 2_000)]);
    workload.think = DurationRange {
        min_ns: min * MILLISECOND,
        max_ns: max * MILLISECOND,
    };
}

/// Draws the settings of `[system]`.
pub(super) fn draw_own_settings(drawn: &mut Scenario, seed: u64) {
    let known = drawn.known;
    for setting in known.settings.iter().filter(|setting| !setting.is_in_cluster()) {
        // A fixed one has been drawn at the boot.
        if let Some(value) = setting.draw(seed).filter(|_| !setting.is_fixed()) {
            drawn.set(setting, value);
        }
    }
}
