//! Tags for selecting scenarios by topic.

use super::goals::{Goal, list_goals};
use squall_scenario::harness::name_fault;
use squall_scenario::scenario::{Order, Scenario};
use std::collections::BTreeSet;

/// The broad tags, each with the fault kinds and classes that imply it.
const DOMAINS: [(&str, &[&str]); 4] = [
    (
        "net",
        &[
            "loss",
            "duplicate",
            "reorder",
            "delay-tail",
            "far-latency",
            "slow-link",
            "huge-delay",
            "bandwidth",
            "corrupt",
            "partition",
            "cut-clients",
            "cut-links",
            "isolate",
            "one-way",
            "impair",
            "clog",
            "clog-link",
            "swizzle-clog",
            "hold",
            "replay-old",
        ],
    ),
    (
        "process",
        &[
            "crash",
            "stop",
            "pause",
            "hold-thread",
            "rolling-restart",
            "power-loss",
            "crash-at-disk",
            "crash-loop",
            "wipe",
            "upgrade",
            "slow-apply",
        ],
    ),
    (
        "disk",
        &[
            "lost-write",
            "torn-write",
            "reordered-write",
            "slow-sync",
            "sync-error",
            "disk-error",
            "disk-full",
            "disk-stall",
            "disk-lie",
            "disk-rot",
            "disk-misdirect",
            "crash-at-disk",
            "wipe",
        ],
    ),
    ("clock", &["clock-offset", "clock-drift", "clock-step", "clock-freeze"]),
];

/// Returns the tags of a scenario: its fault kinds, the fault classes and situations that a sweep must cover, and its
/// workload model. Adds `membership`, `transfer` and `campaign` if an operator issues such commands, and `swarm` if
/// each seed draws its own scenario. `net`, `process`, `disk` and `clock` group the faults by what they hit.
///
/// Tags are derived from the scenario, so they cannot be missing or stale.
pub fn tags(scenario: &Scenario) -> BTreeSet<&'static str> {
    // Include the fault classes that sections such as `[network]` switch on.
    let has_switched_on = true;
    let goals = list_goals(scenario, has_switched_on);
    let goal_names = goals.into_iter().filter_map(|goal| match goal.what {
        Goal::Class(class) => Some(class.name()),
        Goal::Situation(situation) => Some(situation.name()),
        // Faults are tagged by their kind, below.
        Goal::Fault(_) => None,
    });
    let mut tags: BTreeSet<&'static str> = goal_names.collect();
    tags.extend((0..scenario.faults.len()).map(|index| name_fault(scenario, index)));
    tags.insert(scenario.workload.model.name());
    tags.extend(orders(scenario));
    for (domain, faults) in DOMAINS {
        if faults.iter().any(|fault| tags.contains(fault)) {
            tags.insert(domain);
        }
    }
    if scenario.swarm.is_some() {
        tags.insert("swarm");
    }
    tags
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
