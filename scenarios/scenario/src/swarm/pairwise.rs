//! Builds the scenario of one seed of a pairwise swarm from its ingredients. Settings that were not chosen are at their
//! defaults, so that one tight limit does not keep a run from reaching another.

use crate::features::{self, CHANGES, Feature};
use crate::spec::limits::{MAX_NODES, SMALL_FOUNDERS_MAX, SMALL_NODES_MAX};
use crate::spec::log;
use crate::spec::range::Choice;
use crate::spec::scenario::Scenario;
use crate::spec::sections::{Mix, Model, OrderMix, PermanentLoss, Swarm};
use crate::spec::setting::SettingValue;
use crate::swarm::classes::apply_classes;
use crate::swarm::classes::class::order;
use crate::swarm::draws::{Draws, SwarmMask};
use crate::swarm::ingredients::{self, Ingredient, has_any};
use crate::swarm::masks;
use crate::swarm::scales::{Scales, within};

/// The classes that act only on a minority of the voters.
const DESTRUCTIVE: &[&str] = &[
    "wipe",
    "disk-lie",
    "disk-rot",
    "disk-misdirect",
    "tail-rot",
    "after-wipe",
    "after-rot",
    "aimed-rot",
    "aimed-lie",
];

pub(super) fn draw(scenario: &mut Scenario, swarm: &Swarm, seed: u64, added: &[usize]) {
    let known = scenario.known;
    let all = ingredients::all(scenario, swarm);
    let chosen = ingredients::choose(&all, swarm, seed, added);
    let mut draws = Draws::new(seed, "swarm-features", 0);
    for setting in known
        .settings
        .iter()
        .filter(|setting| !features::values(setting).is_empty())
    {
        scenario.set(setting, setting.default());
    }
    masks::sync_times(scenario, &mut draws);
    let mut orders = OrderMix::NONE;
    for feature in chosen.iter().filter_map(|one| one.feature) {
        enable(feature, scenario, &mut orders, &chosen, &mut draws);
    }
    if has_any(&chosen, &CHANGES) && scenario.cluster.spares.smallest() == 0 {
        masks::set_spares(&mut scenario.cluster, draws.of(&[1, 2, 3]));
    }
    draws.mask = mask(scenario);
    if orders.total() > 0 {
        order(scenario, &mut draws, orders);
    }
    let names: Vec<&str> = chosen.iter().map(|one| one.name.as_str()).collect();
    apply_classes(scenario, &names, draws.mask, seed);
    if let Some(operator) = scenario.operator.as_mut().filter(|_| has_any(&chosen, DESTRUCTIVE)) {
        operator.min_voters = operator.min_voters.max(scenario.cluster.nodes.smallest().min(3));
    }
    scenario.faults.retain(|fault| !fault.waits_in_vain(&known));
}

fn mask(scenario: &Scenario) -> SwarmMask {
    let lease = match scenario.setting(&log::LEASE) {
        SettingValue::Number(ppm) => u32::try_from(ppm).ok(),
        _ => None,
    };
    SwarmMask {
        many: true,
        lease: lease.is_some(),
        lease_ppm: lease.unwrap_or(0),
        scales: Some(Scales::of(scenario)),
    }
}

fn enable(feature: Feature, scenario: &mut Scenario, orders: &mut OrderMix, chosen: &[&Ingredient], draws: &mut Draws) {
    let workload = &mut scenario.workload;
    match feature {
        Feature::Setting(setting, _) => {
            let mut values = features::values(setting).to_vec();
            values.retain(|value| Feature::of_setting(setting, *value) == Some(feature));
            scenario.set(setting, draws.of(&values));
        }
        Feature::OneNode => resize(scenario, 1),
        Feature::EvenNodes => resize(scenario, draws.of(&[2, 4, 4, 6])),
        Feature::ManyNodes => resize(scenario, draws.of(&[5, 5, 5, 7])),
        Feature::Learners => orders.change = 2,
        Feature::Swaps => orders.replace = 2,
        Feature::SingleChanges => orders.single = 2,
        Feature::Transfers => orders.transfer = 2,
        Feature::Campaigns => orders.campaign = 2,
        Feature::StickyClients => workload.sticky = Choice::one(true),
        Feature::LightLoad => workload.think = within(scenario.cluster.election.max_ns * draws.of(&[2, 6])),
        Feature::MostlyReads => {
            workload.mix = Mix {
                read: draws.of(&[5, 20]),
                write: 1,
                cas: 0,
                append: 0,
            }
        }
        Feature::LargeValues => {
            // With limited bandwidth or small snapshot chunks, the largest values would not arrive in time.
            let is_narrow = has_any(chosen, &["bandwidth", "snapshot_chunk lowered"]);
            workload.value_bytes = Choice::one(if is_narrow || draws.flag() { 700 } else { masks::LARGE });
        }
        Feature::Objects => {
            let mut models: Vec<Model> = scenario.known.models.to_vec();
            models.retain(|model| !model.stores_strings());
            workload.model = draws.of(&models);
        }
        Feature::LastingLoss => {
            scenario.recovery.lasting = draws.of(&[PermanentLoss::Down, PermanentLoss::Cut, PermanentLoss::Any]);
        }
    }
}

fn resize(scenario: &mut Scenario, nodes: u32) {
    if masks::is_large(&scenario.cluster) {
        return;
    }
    let nodes = scenario.system_shape().nearest_size(nodes);
    // The file's own faults and operators may depend on any of its nodes.
    let is_free = scenario.faults.is_empty() && scenario.orders.is_empty() && scenario.operator.is_none();
    let cluster = &mut scenario.cluster;
    let least = if is_free { 1 } else { cluster.nodes.smallest() };
    // Only a system that supports no small size gets a large one here.
    let room = if nodes > SMALL_FOUNDERS_MAX {
        MAX_NODES
    } else {
        SMALL_NODES_MAX
    };
    cluster.nodes = Choice::one(nodes.min(room - cluster.spares.largest()).max(least));
}
