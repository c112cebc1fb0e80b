//! Pairwise coverage: which features ran together, and under which faults.
//!
//! A feature is a setting of the system that a run has changed from its default for the whole cluster. Many bugs need
//! two at once, so a pair that no run had is a gap in what a sweep has tested. Settings of single nodes, and those that
//! an upgrade flips in the middle of a run, are not counted.

use crate::scenario::{Scenario, Setting, SettingValue};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use simulator::Exposure;
use std::collections::BTreeMap;

/// Run counts per feature, keyed by names such as `pre_vote off`, `codec lz4` and `max_inflight lowered`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Pairs(BTreeMap<String, Feature>);

/// The runs that had one feature.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Feature {
    /// The number of runs with this feature.
    pub runs: u64,
    /// How many of them had each feature whose name sorts after this one's.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    features: BTreeMap<String, u64>,
    /// The number of these runs in which each fault class fired.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub faults: BTreeMap<String, u64>,
}

impl Pairs {
    /// Counts one run of a scenario whose lists and swarm have been drawn.
    pub fn of(scenario: &Scenario, exposure: &Exposure) -> Self {
        let settings = scenario.settings.each(&scenario.known);
        let names: Vec<String> = settings
            .filter_map(|(_, setting, value)| name(setting, value))
            .collect();
        let feature = |name: &String| {
            let later = names.iter().filter(|other| *other > name);
            let fired = exposure.iter().filter(|(_, count)| *count > 0);
            Feature {
                runs: 1,
                features: later.map(|other| (other.clone(), 1)).collect(),
                faults: fired.map(|(class, _)| (class.name().to_owned(), 1)).collect(),
            }
        };
        Self(names.iter().map(|name| (name.clone(), feature(name))).collect())
    }

    /// Adds the counts of other runs.
    pub fn merge(&mut self, other: &Self) {
        for (name, more) in &other.0 {
            let feature = self.0.entry(name.clone()).or_default();
            feature.runs += more.runs;
            for (counts, more) in [
                (&mut feature.features, &more.features),
                (&mut feature.faults, &more.faults),
            ] {
                for (name, runs) in more {
                    *counts.entry(name.clone()).or_default() += runs;
                }
            }
        }
    }

    /// Whether every run had the default settings.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The features that some run had, in the order of their names.
    pub fn iter(&self) -> impl Iterator<Item = (&str, &Feature)> {
        self.0.iter().map(|(name, feature)| (name.as_str(), feature))
    }

    /// How many runs had both features; `None` if both are values of the same setting.
    pub fn together(&self, one: &str, other: &str) -> Option<u64> {
        let first = self.0.get(one.min(other));
        let runs = first.and_then(|first| first.features.get(one.max(other)));
        (one.split(' ').next() != other.split(' ').next()).then(|| runs.copied().unwrap_or(0))
    }

    /// Returns the number of feature pairs that occurred together in some run.
    pub fn reached(&self) -> usize {
        self.0.values().map(|feature| feature.features.len()).sum()
    }
}

/// Returns the feature name for a setting's value, or `None` for the default value.
fn name(setting: &Setting, value: SettingValue) -> Option<String> {
    let how = match (value, setting.default()) {
        (value, default) if value == default => return None,
        (SettingValue::Flag(false) | SettingValue::Off, _) => "off",
        (SettingValue::Word(word), _) => word,
        (SettingValue::Number(value), SettingValue::Number(default)) if value < default => "lowered",
        (SettingValue::Number(_), SettingValue::Number(_)) => "raised",
        (SettingValue::Flag(true) | SettingValue::Number(_), _) => "on",
    };
    Some(format!("{} {how}", setting.name))
}
