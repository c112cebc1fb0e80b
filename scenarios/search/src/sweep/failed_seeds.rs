//! The seed of every run of a sweep that has failed, and the variants of their failures. A failed run takes 16 bytes.

use super::Group;
use super::variants::{Variant, Variants};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use squall_engine::verdict::Failure;
use std::collections::BTreeMap;

/// The runs that have failed.
#[doc(hidden)]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct FailedSeeds {
    /// The scenario index and the seed of each run that failed, by signature. Releases up to be3b190 lack this.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    seeds: BTreeMap<String, Vec<(usize, u64)>>,
    /// The first run with each small number in the line of its failure.
    #[serde(default, skip_serializing_if = "Variants::is_empty")]
    variants: Variants,
}

impl FailedSeeds {
    /// Notes a run that has failed.
    pub fn add(&mut self, failure: &Failure, scenario: usize, seed: u64) {
        let runs = self.seeds.entry(failure.signature.clone()).or_default();
        runs.push((scenario, seed));
        self.variants.add(failure, scenario, seed);
    }

    /// Returns runs of a signature whose lines differ in a small number, or none if all lines are alike.
    pub fn list_variants(&self, signature: &str) -> Vec<&Variant> {
        self.variants.list(signature)
    }

    /// Returns the seeds of a signature in ascending order, by the index of their scenario.
    pub fn list(&self, signature: &str) -> BTreeMap<usize, Vec<u64>> {
        let mut by_scenario: BTreeMap<usize, Vec<u64>> = BTreeMap::new();
        for (scenario, seed) in self.seeds.get(signature).into_iter().flatten() {
            by_scenario.entry(*scenario).or_default().push(*seed);
        }
        // A failure that waited for an earlier run is noted late, and the list must not show that.
        for seeds in by_scenario.values_mut() {
            seeds.sort_unstable();
        }
        by_scenario
    }

    /// Notes the only run that a group names: its first.
    pub(super) fn add_first(&mut self, group: &Group) {
        if let Some(seed) = group.seed {
            self.add(&group.failure, group.scenario, seed);
        }
    }

    /// Adds the seeds of other runs of the same scenarios.
    pub(crate) fn join(&mut self, other: Self) {
        for (signature, runs) in other.seeds {
            self.seeds.entry(signature).or_default().extend(runs);
        }
        for variant in other.variants.0 {
            self.variants.insert(variant);
        }
    }

    /// Gives each scenario the index that it has in another list of scenarios.
    #[cfg(feature = "cli")]
    pub(crate) fn renumber(mut self, new_index: impl Fn(usize) -> usize) -> Self {
        for (scenario, _) in self.seeds.values_mut().flatten() {
            *scenario = new_index(*scenario);
        }
        for variant in &mut self.variants.0 {
            variant.scenario = new_index(variant.scenario);
        }
        self
    }

    pub(super) fn is_empty(&self) -> bool {
        self.seeds.is_empty()
    }

    /// Returns whether all seeds are of a sweep that has this many scenarios.
    pub(super) fn fit(&self, scenarios: usize) -> bool {
        self.seeds.values().flatten().all(|(scenario, _)| *scenario < scenarios)
            && self.variants.0.iter().all(|variant| variant.scenario < scenarios)
    }
}
