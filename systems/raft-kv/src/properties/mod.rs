//! The service's own properties, besides those of all replicated logs.

mod loss_detected;
mod no_spinning;

use super::node::KvNode;
use super::system::SITUATIONS;
use squall::system::{Broken, Cluster, Moment, OwnProperty, Property};

const CONTRACT: &str = "contract";
const LOSS_DETECTED: &str = "loss-detected";

pub(super) fn all() -> Vec<OwnProperty<KvNode>> {
    vec![
        OwnProperty::new::<Breaches>(
            CONTRACT,
            "a node reacts to each input as documented: it answers, keeps its limits and timers, and does not dawdle",
        )
        .conformance(),
        OwnProperty::with(
            LOSS_DETECTED,
            "a node that restarts without some of its durable state knows it, and one with a sound disk trusts it",
            loss_detected::LossDetected::new,
        )
        .deferred(),
        OwnProperty::new::<no_spinning::NoSpinning>(
            "no-spinning",
            "a node's timer does not fire again and again at once",
        ),
    ]
}

/// Returns whether a run needs its nodes to follow their contract. Some situations are detected there, too.
pub(super) fn needs_contract(cluster: &Cluster<'_>) -> bool {
    let listed = &cluster.scenario.expect.properties;
    let is_own = |name: &str| SITUATIONS.iter().any(|own| own.name == name);
    listed.iter().any(|name| name == CONTRACT || name == LOSS_DETECTED)
        || cluster.scenario.expect.reach.iter().any(|goal| is_own(&goal.name))
        || cluster.scenario.expect.never.iter().any(|name| is_own(name))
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
