//! What a sweep has set out to test, for the head of `report.html`: the system, the seeds and the properties.

use crate::html::{describe_names, escape};
use crate::scope::Scope;
use checker::properties::PROPERTIES;
use squall_base::names::{LINEARIZABLE, RECOVERS};
use squall_base::seed::format_seed;
use squall_base::text::grouped;
use squall_run::binding::traits_of;
use squall_run::run::registry;
use squall_scenario::scenario::Scenario;
use squall_search::sweep::Seeds;
use std::fmt::Write as _;

/// The most seeds or ranges that are named.
const SEEDS_SHOWN: usize = 8;

/// More properties than this are named only in a folded list.
const PROPERTIES_SHOWN: usize = 8;

/// The system, the seeds and the properties of a sweep.
#[derive(Debug, Default)]
pub(super) struct Setup {
    /// The name of each system, with its file and its description.
    systems: Vec<String>,
    /// The seeds of each part of the sweep.
    seeds: Vec<Seeds>,
    /// Each property that some scenario checks, with its meaning.
    properties: Vec<(&'static str, &'static str)>,
}

impl Setup {
    pub(super) fn new(scenarios: &[Scenario], seeds: Vec<Seeds>, scope: Scope) -> Self {
        let mut setup = Self {
            seeds,
            ..Self::default()
        };
        for scenario in scenarios {
            let system = describe_system(scenario);
            if !setup.systems.contains(&system) {
                setup.systems.push(system);
            }
            let unchecked = scenario.unchecked_properties();
            for name in scenario.known.properties {
                let is_checked = !unchecked.contains(name) && (scope.has_clients || *name != LINEARIZABLE);
                if is_checked && setup.properties.iter().all(|(known, _)| known != name) {
                    setup.properties.push((name, describe_property(name, scenario)));
                }
            }
        }
        setup
    }

    /// Renders the lines. `fewest_runs` is the number of runs of the scenario that had the fewest.
    pub(super) fn render(&self, fewest_runs: u64) -> String {
        let mut page = String::new();
        for system in &self.systems {
            let _ = writeln!(page, "<p>System: {}</p>", escape(system));
        }
        if !self.seeds.is_empty() {
            let _ = writeln!(page, "<p>Seeds: {}</p>", describe_seeds(&self.seeds, fewest_runs));
        }
        if !self.properties.is_empty() {
            let names: Vec<&str> = self.properties.iter().map(|(name, _)| *name).collect();
            let summary = match names.len() {
                ..=PROPERTIES_SHOWN => names.join(", "),
                count => format!("{count} checked"),
            };
            let _ = writeln!(
                page,
                "<details><summary>Properties: {}</summary>{}</details>",
                escape(&summary),
                describe_names(self.properties.iter().copied())
            );
        }
        page
    }
}

fn describe_system(scenario: &Scenario) -> String {
    let system = registry::of(scenario);
    let mut text = system.name.to_owned();
    if let Some(file) = &traits_of(system.name).declaration {
        text += &format!(", from {}", file.path);
    }
    if !system.about.is_empty() {
        text += &format!(" ({})", system.about.trim_end_matches('.'));
    }
    text
}

fn describe_property(name: &str, scenario: &Scenario) -> &'static str {
    let of_logs = PROPERTIES.iter().map(|property| (property.name, property.about));
    let of_all = [
        (LINEARIZABLE, "what the clients saw is allowed by the workload's model"),
        (RECOVERS, "once the faults end, the system recovers within its bounds"),
    ];
    let own = registry::of(scenario).own_properties.iter().copied();
    let mut all = own.chain(of_logs).chain(of_all);
    all.find(|(known, _)| *known == name).map_or("", |(_, about)| about)
}

/// Names the seeds of the parts of a sweep, which are in ascending order. Adjacent ranges become one.
fn describe_seeds(parts: &[Seeds], fewest_runs: u64) -> String {
    let mut ranges: Vec<(u64, u64)> = Vec::new();
    for part in parts {
        match (part, ranges.last_mut()) {
            (Seeds::Range { first, count }, Some((start, length))) if start.checked_add(*length) == Some(*first) => {
                *length = length.saturating_add(*count);
            }
            (Seeds::Range { first, count }, _) => ranges.push((*first, *count)),
            (Seeds::List(seeds), _) => ranges.extend(seeds.iter().map(|seed| (*seed, 1))),
        }
    }
    let describe = |&(first, count): &(u64, u64)| match count {
        1 => format_seed(first),
        // Only time limits such a sweep.
        u64::MAX => format!("from {} on", format_seed(first)),
        _ => format!("{} from {} on", grouped(count), format_seed(first)),
    };
    let shown: Vec<String> = ranges.iter().take(SEEDS_SHOWN).map(describe).collect();
    let mut text = shown.join(", ");
    if ranges.len() > SEEDS_SHOWN {
        text += &format!(" and {} more", grouped((ranges.len() - SEEDS_SHOWN) as u64));
    }
    let asked: u128 = ranges.iter().map(|(_, count)| u128::from(*count)).sum();
    if u128::from(fewest_runs) < asked {
        text += ", as far as the runs of each scenario came";
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn adjacent_shards_are_one_range_and_seeds_that_did_not_run_are_not_claimed() {
        let parts = [(0, 5), (5, 5), (32, 1)].map(|(first, count)| Seeds::Range { first, count });
        let all = "10 from 0x0000000000000000 on, 0x0000000000000020";
        assert_eq!(describe_seeds(&parts, 11), all);
        assert!(describe_seeds(&parts, 10).ends_with("as far as the runs of each scenario came"));
    }
}
