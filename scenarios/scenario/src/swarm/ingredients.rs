//! Chooses the features and fault classes of one seed of a pairwise swarm.
//!
//! A seed gets its block of the covering design, then some of what the scenario favours, then whatever these need to
//! have an effect. An ingredient that conflicts with an earlier one is left out; its pairs come up again in the next
//! round.

use crate::features::{Feature, exclusion, triple_exclusion};
use crate::spec::scenario::Scenario;
use crate::spec::sections::Swarm;
use crate::swarm::draws::Draws;
use crate::swarm::{design, suited};

/// A feature or a fault class.
#[derive(Clone, Debug)]
pub struct Ingredient {
    /// The name of the feature or the class.
    pub name: String,
    /// `None` for a fault class.
    pub feature: Option<Feature>,
}

/// Ingredients that have little or no effect without another one.
const NEEDS: &[(&[&str], &str)] = &[
    (
        &["snapshot", "snapshot_tail lowered", "snapshot_chunk lowered"],
        "snapshot_threshold raised",
    ),
    (&["quiesce on"], "load light"),
    (&["lease", "lease-restart", "lease-transfer"], "lease on"),
    (&["lease", "lease-restart", "lease-transfer"], "clock-offset"),
    // A second leader does harm only if some clients stay with it.
    (
        &["lease", "duel", "unaware-leader", "lease-restart", "lease-transfer"],
        "clients sticky",
    ),
    (&["lease", "lease-transfer"], "mix reads"),
    (&["handover"], "transfers ordered"),
    // What happened to a disk shows only when its node restarts.
    (
        &[
            "torn-writes",
            "reordered-writes",
            "recovery",
            "disk-lie",
            "disk-rot",
            "disk-misdirect",
            "tail-rot",
            "aimed-rot",
            "aimed-lie",
        ],
        "power-loss",
    ),
];

/// Returns everything that a swarm chooses from.
pub fn all(scenario: &Scenario, swarm: &Swarm) -> Vec<Ingredient> {
    // These overrides apply last, and would be refused with another data type.
    let is_of_strings =
        |(path, _): &(String, String)| path.starts_with("workload.mix") || path == "workload.value_bytes";
    let mut features = Feature::all(&scenario.known);
    features.retain(|feature| *feature != Feature::Objects || !swarm.overrides.iter().any(is_of_strings));
    let features = features.into_iter().map(|feature| Ingredient {
        name: feature.name(),
        feature: Some(feature),
    });
    let classes = suited::list_classes(scenario, swarm)
        .into_iter()
        .map(|(_, class)| Ingredient {
            name: class.name.to_owned(),
            feature: None,
        });
    // The codec is a setting, and so already among the features.
    features.chain(classes.filter(|class| class.name != "codec")).collect()
}

/// Returns the ingredients of `seed`, with those at the indexes `added`.
pub fn choose<'a>(all: &'a [Ingredient], swarm: &Swarm, seed: u64, added: &[usize]) -> Vec<&'a Ingredient> {
    let mut chosen = Vec::new();
    for index in added.iter().copied().chain(design::block(all.len(), seed)) {
        add(&mut chosen, &all[index]);
    }
    let mut draws = Draws::new(seed, "swarm-favour", 0);
    for favoured in &swarm.favour {
        if draws.chance(swarm.share_ppm) {
            let is_meant = |one: &&Ingredient| one.name.split(' ').next() == Some(favoured);
            let levels: Vec<&Ingredient> = all.iter().filter(is_meant).collect();
            if !levels.is_empty() {
                add(&mut chosen, draws.of(&levels));
            }
        }
    }
    for &(dependents, needed) in NEEDS {
        if has_any(&chosen, dependents)
            && let Some(needed) = all.iter().find(|one| one.name == needed)
        {
            add(&mut chosen, needed);
        }
    }
    chosen
}

/// Returns whether one of the `chosen` ingredients has one of these names.
pub fn has_any(chosen: &[&Ingredient], names: &[&str]) -> bool {
    chosen.iter().any(|one| names.contains(&one.name.as_str()))
}

/// Returns whether two ingredients are never drawn together.
pub fn conflict(one: &str, other: &str) -> bool {
    // The class `clock-drift` knows no bound. Leases meet drift within their bound through `clock-offset`.
    let excludes = |one, other| exclusion(one, other).is_some() || (one, other) == ("lease on", "clock-drift");
    excludes(one, other) || excludes(other, one)
}

fn add<'a>(chosen: &mut Vec<&'a Ingredient>, new: &'a Ingredient) {
    if chosen
        .iter()
        .any(|old| old.name == new.name || conflict(&old.name, &new.name))
    {
        return;
    }
    chosen.push(new);
    let names: Vec<&str> = chosen.iter().map(|one| one.name.as_str()).collect();
    if triple_exclusion(&names).is_some() {
        chosen.pop();
    }
}
