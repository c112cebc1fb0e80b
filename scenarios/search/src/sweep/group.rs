//! The failed runs of a sweep that share a signature. Each run takes 16 bytes.

use super::variants::{Variant, Variants};
use serde::{Deserialize, Serialize};
use squall_engine::internal::account::Omission;
use squall_run::follow_up::CallPairs;
use squall_run::verdict::Failure;
use std::collections::BTreeMap;

/// The failures that share a signature.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Group {
    /// The first failure. Later ones differ in run-specific numbers.
    pub failure: Failure,
    /// The number of runs that failed this way, or 0 for a finding about the sweep as a whole.
    pub count: u64,
    /// The index of the first failure's scenario.
    pub scenario: usize,
    /// The first failure's seed (the lowest, in a range), or `None` for a finding about the sweep as a whole.
    pub seed: Option<u64>,
    /// The value of `system.follow_up`, if the first failure was in a follow-up of that seed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "schema", schemars(with = "Option<String>"))]
    pub follow_up: Option<CallPairs>,
    /// The scenario index and the seed of each run that is no follow-up. A journal stores a group once, and these as
    /// they come.
    #[serde(skip)]
    pub(super) seeds: Vec<(usize, u64)>,
    #[serde(skip)]
    pub(super) variants: Variants,
}

impl Group {
    /// Starts a group with one run. `scenario` is an index into the sweep's scenarios.
    pub fn new(failure: Failure, scenario: usize, seed: u64) -> Self {
        let mut variants = Variants::default();
        variants.add(&failure, scenario, seed);
        Self {
            failure,
            count: 1,
            scenario,
            seed: Some(seed),
            follow_up: None,
            seeds: vec![(scenario, seed)],
            variants,
        }
    }

    /// Says that the group's only run was a follow-up, if there are `pairs`.
    pub(super) fn with_follow_up(self, pairs: Option<CallPairs>) -> Self {
        if pairs.is_none() {
            return self;
        }
        // The seed by itself has passed, so no list of seeds must have it.
        Self {
            follow_up: pairs,
            ..self.without_seeds()
        }
    }

    /// Wraps something that no run has exercised as a finding about the whole sweep.
    pub(super) fn of_omission(omission: Omission) -> Self {
        Self {
            failure: omission.failure,
            count: 0,
            scenario: omission.scenario,
            seed: None,
            follow_up: None,
            seeds: Vec::new(),
            variants: Variants::default(),
        }
    }

    /// Returns a group of the first run alone, or `None` for a finding about the sweep as a whole.
    pub(super) fn to_first_run(&self) -> Option<Self> {
        Some(Self::new(self.failure.clone(), self.scenario, self.seed?).with_follow_up(self.follow_up.clone()))
    }

    /// Adds the runs to the group with the same signature, which keeps its own first failure, or else adds the group.
    /// Returns whether the signature is new.
    pub fn add_to(self, groups: &mut Vec<Self>) -> bool {
        let Some(known) = groups
            .iter_mut()
            .find(|known| known.failure.signature == self.failure.signature)
        else {
            groups.push(self);
            return true;
        };
        known.count += self.count;
        known.seeds.extend(self.seeds);
        for variant in self.variants.0 {
            known.variants.insert(variant);
        }
        false
    }

    /// Returns the group with its count, but without a list of its runs.
    #[must_use]
    pub fn without_seeds(self) -> Self {
        Self {
            seeds: Vec::new(),
            variants: Variants::default(),
            ..self
        }
    }

    /// Gives the group of a sweep of one scenario the index that this scenario has in a longer list.
    pub(super) fn renumbered(mut self, index: usize) -> Self {
        self.scenario = index;
        for (scenario, _) in &mut self.seeds {
            *scenario = index;
        }
        for variant in &mut self.variants.0 {
            variant.scenario = index;
        }
        self
    }

    /// Returns the seeds that have failed in ascending order, by the index of their scenario. Of a sweep that an early
    /// release has begun, it may have only the first.
    pub fn seeds(&self) -> BTreeMap<usize, Vec<u64>> {
        let mut by_scenario: BTreeMap<usize, Vec<u64>> = BTreeMap::new();
        for (scenario, seed) in &self.seeds {
            by_scenario.entry(*scenario).or_default().push(*seed);
        }
        // A failure that waited for an earlier run is noted late, and the list must not show that.
        for seeds in by_scenario.values_mut() {
            seeds.sort_unstable();
        }
        by_scenario
    }

    /// Returns runs whose lines differ in a small number, or none if all lines are alike.
    pub fn list_variants(&self) -> Vec<&Variant> {
        self.variants.list()
    }
}
