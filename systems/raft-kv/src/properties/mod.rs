//! The service's own properties, besides those of all replicated logs.

mod loss_detected;
mod no_spinning;

use super::contract;
use super::node::KvNode;
use squall_run::system::{Broken, Cluster, Moment, OwnProperty, Property};
use squall_scenario::scenario::{Fault, Scenario, When};

const CONTRACT: &str = "contract";

pub(super) fn all() -> Vec<OwnProperty<KvNode>> {
    vec![
        OwnProperty::new::<Breaches>(
            CONTRACT,
            "a node handles each input as raft-core documents: it sends the required replies, respects its limits and \
             timers, and delays nothing that is due",
        )
        .conformance(),
        OwnProperty::with(
            "loss-detected",
            "a restarting node notices if it has lost durable data, and reports no loss if its disk is intact",
            loss_detected::LossDetected::new,
        )
        .deferred(),
        OwnProperty::new::<no_spinning::NoSpinning>(
            "no-spinning",
            "a node's timer does not keep firing without a pause",
        ),
    ]
}

/// Returns whether a run needs its nodes to follow their contract: to check it, or for a situation that it detects.
pub(super) fn needs_contract(cluster: &Cluster<'_>) -> bool {
    let Scenario { expect, faults, .. } = cluster.scenario;
    let lists = |property: &str| expect.properties.iter().any(|name| name == property);
    let is_detected = |name: &str| contract::SITUATIONS.iter().any(|own| own.name == name);
    let waits = |fault: &Fault| {
        matches!(fault.when, When::Reached(trigger) if is_detected(trigger.situation))
            || fault.until.is_some_and(is_detected)
    };
    lists(CONTRACT)
        || expect.reach.iter().any(|goal| is_detected(&goal.name))
        || expect.never.iter().any(|name| is_detected(name))
        || faults.iter().any(waits)
}

/// Passes on what the nodes' contracts have found.
#[derive(Clone, Default)]
struct Breaches;

impl Property<KvNode> for Breaches {
    fn judge(&mut self, moment: &Moment<'_, KvNode>) -> Result<(), Broken> {
        match moment.node().and_then(|(id, node)| Some((id, node.contract.breach()?))) {
            Some((id, breach)) => Err(Broken::new(breach.rule, format!("{id} {}.", breach.message)).of(id)),
            None => Ok(()),
        }
    }
}
