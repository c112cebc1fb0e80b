//! `expect.bounded`: once the cluster has recovered, each node's log and disk must shrink to its [`Footprint`].
//!
//! A node may be above its bound for a while, as when it has just caught up and its snapshot is still being written.
//! So the bound has no slack, and the run goes on until all nodes meet it or `time.settle` has passed once more.
//!
//! [`Footprint`]: crate::system::Footprint

use super::{Checked, Run};
use crate::system::{Cluster, Inspector, Runnable, Survivors};
use crate::verdict::{Failure, FailureKind};
use simulator::{Duration, Time};

/// The property's name in a failure.
const BOUNDED: &str = "bounded";

impl<S: Runnable> Run<'_, S> {
    /// Runs on until every node is within its footprint, or fails if that takes longer than `time.settle`.
    pub(super) fn wait_for_bounds(&mut self) -> Checked {
        if !self.scenario.expect.is_growth_bounded {
            return Ok(());
        }
        // A clock that was set back holds up its node's timers, so the wait begins once all clocks have caught up.
        let behind = self
            .world
            .nodes()
            .filter_map(|node| self.world.clock_behind_until(node));
        let deadline = behind.fold(self.world.now(), Time::max) + Duration(self.scenario.time.settle_ns);
        while let Some(excess) = self.find_excess() {
            let Some(step) = self.world.step_until(deadline) else {
                return Err(Box::new(
                    self.world.halted().map_or(excess, |halt| Failure::halted(&halt)),
                ));
            };
            self.check_step(&step)?;
        }
        Ok(())
    }

    /// Returns the failure of the first node that is above its bound.
    fn find_excess(&self) -> Option<Failure> {
        let cluster = Cluster::new(self.scenario, &self.draw);
        let survivors = Survivors::of(&self.world, &self.phase.recovery()?.lost);
        survivors.up().find_map(|(node, process)| {
            let footprint = self.system.inspector().footprint(process, &cluster.at(node));
            let (place, excess) = footprint.find_excess(self.world.count_stored_bytes(node))?;
            let waited = Duration(self.scenario.time.settle_ns);
            let message = format!("{waited} after the cluster recovered, {node} still {excess}");
            Some(Failure {
                node: Some(node.0.into()),
                nodes: vec![node.0.into()],
                ..Failure::new(FailureKind::Liveness, BOUNDED, place, message)
            })
        })
    }
}
