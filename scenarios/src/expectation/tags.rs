//! What a scenario has to do with, as words to choose it by.

use super::due::{What, due};
use crate::scenario::{Order, Scenario};
use std::collections::BTreeSet;

/// The words by which a scenario can be chosen: the kinds of its faults, the classes of faults and the situations that
/// a sweep of it must show, and the model of its clients; `membership`, `transfer` and `campaign` where an operator
/// gives such orders, and `swarm` where each seed draws a scenario of its own.
///
/// They follow from the scenario, so that none is missing or out of date.
pub fn tags(scenario: &Scenario) -> BTreeSet<&'static str> {
    let due = due(scenario).into_iter().filter_map(|due| match due.what {
        What::Class(class) => Some(class.name()),
        What::Situation(situation) => Some(situation.name()),
        What::Fault(_) => None,
    });
    let mut tags: BTreeSet<&'static str> = due.collect();
    tags.extend(scenario.faults.iter().map(|fault| fault.kind.name()));
    tags.insert(scenario.workload.model.name());
    tags.extend(orders(scenario));
    if scenario.swarm.is_some() {
        tags.insert("swarm");
    }
    tags
}

/// What its operators ask for.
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_scenario_is_tagged_with_what_it_does() {
        let of = |name: &str| {
            let builtin = crate::raft_kv::find(name).unwrap();
            tags(&crate::scenario::parse(name, builtin.text, &[], &crate::raft_kv::known()).unwrap())
        };
        let churn = of("membership-churn");
        assert!(churn.contains("membership") && churn.contains("crash"), "{churn:?}");
        let calm = of("calm");
        assert!(
            calm.contains("kv") && !calm.contains("crash") && !calm.contains("membership"),
            "{calm:?}"
        );
        assert!(of("swarm").contains("swarm"));
        assert!(of("bank-sagas").contains("bank"));
    }
}
