//! The seed of every run of a sweep that has failed.
//!
//! They travel beside the report, because users can write a [`Group`](super::Group) or a report as a literal, so those
//! can gain no field. A failed run takes 16 bytes.

use super::Group;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The seeds that have failed, by signature and then by the index of their scenario.
#[doc(hidden)]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(transparent)]
pub struct FailedSeeds(BTreeMap<String, Vec<(usize, u64)>>);

impl FailedSeeds {
    /// Notes a run that has failed.
    pub fn add(&mut self, signature: &str, scenario: usize, seed: u64) {
        self.0.entry(signature.to_owned()).or_default().push((scenario, seed));
    }

    /// Returns the seeds of a signature in ascending order, by the index of their scenario.
    pub fn list(&self, signature: &str) -> BTreeMap<usize, Vec<u64>> {
        let mut by_scenario: BTreeMap<usize, Vec<u64>> = BTreeMap::new();
        for (scenario, seed) in self.0.get(signature).into_iter().flatten() {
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
            self.add(&group.failure.signature, group.scenario, seed);
        }
    }

    /// Adds the seeds of other runs of the same scenarios.
    pub(crate) fn join(&mut self, other: Self) {
        for (signature, runs) in other.0 {
            self.0.entry(signature).or_default().extend(runs);
        }
    }

    /// Gives each scenario the index that it has in another list of scenarios.
    #[cfg(feature = "cli")]
    pub(crate) fn renumber(mut self, new_index: impl Fn(usize) -> usize) -> Self {
        for (scenario, _) in self.0.values_mut().flatten() {
            *scenario = new_index(*scenario);
        }
        self
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns whether all seeds are of a sweep that has this many scenarios.
    pub(super) fn fit(&self, scenarios: usize) -> bool {
        self.0.values().flatten().all(|(scenario, _)| *scenario < scenarios)
    }
}
