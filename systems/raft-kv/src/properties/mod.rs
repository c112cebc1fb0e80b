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
        OwnProperty::with(
            CONTRACT,
            "a node reacts to each input as documented: it answers, keeps its limits and timers, and does not dawdle",
            |_| Deferred(Breaches, None),
        ),
        OwnProperty::with(
            LOSS_DETECTED,
            "a node that restarts without some of its durable state knows it, and one with a sound disk trusts it",
            |cluster| Deferred(loss_detected::LossDetected::new(cluster), None),
        ),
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
#[derive(Clone)]
struct Breaches;

impl Property<KvNode> for Breaches {
    fn judge(&mut self, moment: &Moment<'_, KvNode>) -> Result<(), Broken> {
        match moment.node().and_then(|(id, node)| Some((id, node.contract.breach()?))) {
            Some((id, breach)) => Err(Broken::new(breach.rule, format!("{id} {}.", breach.message)).of(id)),
            None => Ok(()),
        }
    }
}

/// Keeps a property's first violation until the end of the run. If it leads to lost data or an outage, the run reports
/// that instead.
#[derive(Clone)]
struct Deferred<P>(P, Option<(Broken, u32)>);

/// The most events for which a violation is kept. It may have started a storm of messages that never ends.
const DEFERRED_MAX: u32 = 100_000;

impl<P: Property<KvNode>> Property<KvNode> for Deferred<P> {
    fn judge(&mut self, moment: &Moment<'_, KvNode>) -> Result<(), Broken> {
        match &mut self.1 {
            None => {
                if let Err(broken) = self.0.judge(moment) {
                    self.1 = Some((broken.at(moment), 0));
                }
            }
            Some((_, DEFERRED_MAX)) => return self.at_rest(moment),
            Some((_, events)) => *events += 1,
        }
        Ok(())
    }

    fn at_rest(&mut self, _: &Moment<'_, KvNode>) -> Result<(), Broken> {
        self.1.take().map_or(Ok(()), |(broken, _)| Err(broken))
    }
}
