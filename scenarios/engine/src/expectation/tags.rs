//! Tags for selecting scenarios by topic.

use super::goals::{Goal, list_goals};
use simulator::Domain;
use squall_scenario::scenario::{Order, Scenario};
use std::collections::BTreeSet;

/// Returns the tags of a scenario: its fault kinds, the fault classes and situations that a sweep must cover, and its
/// workload model. Adds `membership`, `transfer` and `campaign` if an operator issues such commands, and `swarm` if
/// each seed draws its own scenario. `net`, `process`, `disk` and `clock` group the faults by what they hit.
///
/// Tags are derived from the scenario, so they cannot be missing or stale.
pub fn tags(scenario: &Scenario) -> BTreeSet<&'static str> {
    // Include the fault classes that sections such as `[network]` switch on.
    let has_switched_on = true;
    let mut tags = BTreeSet::new();
    for goal in list_goals(scenario, has_switched_on) {
        match goal.what {
            Goal::Class(class) => tags.extend([class.name(), name_domain(class.domain())]),
            Goal::Situation(situation) => tags.extend([situation.name()]),
            // Faults are tagged by their kind, below.
            Goal::Fault(_) => {}
        }
    }
    for fault in &scenario.faults {
        let description = fault.kind.describe();
        tags.extend([description.name, name_domain(description.domain)]);
        // A fault of processes may show on the disk, as a wipe does.
        tags.extend(description.classes.iter().map(|class| name_domain(class.domain())));
    }
    tags.insert(scenario.workload.model.name());
    tags.extend(orders(scenario));
    if scenario.swarm.is_some() {
        tags.insert("swarm");
    }
    tags
}

fn name_domain(domain: Domain) -> &'static str {
    match domain {
        Domain::Network => "net",
        Domain::Process => "process",
        Domain::Disk => "disk",
        Domain::Clock => "clock",
    }
}

/// Returns the tags for the scenario's operator commands: those that it may draw at random, and those at fixed times.
fn orders(scenario: &Scenario) -> impl Iterator<Item = &'static str> {
    let mix = scenario.operator.map(|operator| operator.mix);
    let drawn = mix.into_iter().flat_map(|mix| {
        [
            ("membership", mix.change + mix.replace + mix.single),
            ("transfer", mix.transfer),
            ("campaign", mix.campaign),
        ]
    });
    let scripted = scenario.orders.iter().map(|scripted| match scripted.order {
        Order::Transfer(_) => "transfer",
        Order::Campaign(_) => "campaign",
        Order::Add(_) | Order::AddLearner(_) | Order::Remove(_) | Order::Members { .. } => "membership",
    });
    drawn
        .filter(|(_, weight)| *weight > 0)
        .map(|(tag, _)| tag)
        .chain(scripted)
}
