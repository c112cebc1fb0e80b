//! `expect.catch_up`: during the fault phase, a follower that lags must catch up while the load goes on, if its link to
//! the leader can carry that load.
//!
//! Each follower that lags is compared with an imagined one, which is sent every missing entry and one snapshot over a
//! part of the same link. The bound begins once that one has caught up, so it never begins if the link is too narrow.
//! The comparison starts again when the leader changes, or either node or their link stops working.
//!
//! Only voters are checked, and only how much they know to be decided: a slow state machine is no lag.
//!
//! The imagined follower gets three quarters of the link's bandwidth. A node stops working if it is down, paused or has
//! a disk or clock fault. A link does if it is blocked, loses more than 5 % of the messages, or adds more than the
//! shortest election timeout.

mod watch;

pub(super) use watch::CatchUpWatch;

use super::{Checked, Run};
use crate::situations::bit;
use crate::system::{Inspector, Runnable};
use simulator::{NodeId, Step, StepKind};
use watch::{FollowerSight, LeaderSight};

impl<S: Runnable> Run<'_, S> {
    #[cold]
    #[inline(never)]
    pub(super) fn hold_to_catching_up(&mut self, step: &Step) -> Checked {
        // Recovery has deadlines of its own.
        if step.time >= self.faults_end {
            return Ok(());
        }
        // The watch is moved out for a moment, because the run looks at the world for it.
        let Some(mut watch) = self.catch_up.take() else {
            return Ok(());
        };
        let is_fault = match step.kind {
            StepKind::Request { .. } => {
                watch.requests += 1;
                false
            }
            StepKind::Delivered { .. }
            | StepKind::Dropped { .. }
            | StepKind::Timer
            | StepKind::Synced { .. }
            | StepKind::Worked
            | StepKind::Response { .. }
            | StepKind::ClientTimer { .. }
            | StepKind::Skipped { .. } => false,
            _ => true,
        };
        // A node may lose an election and win the next between two regular looks.
        let has_stepped_down = watch.leader().is_some_and(|leader| !self.leads(leader));
        let mut checked = Ok(());
        if is_fault || has_stepped_down || step.time >= watch.next_look {
            checked = watch.look(self.see_leader().as_ref(), step);
        }
        self.catch_up = Some(watch);
        checked
    }

    /// Returns the leader with the other voters that are up, if exactly one node leads.
    fn see_leader(&self) -> Option<LeaderSight> {
        let mut leaders = self.world.nodes().filter(|node| self.leads(*node));
        let (Some(id), None) = (leaders.next(), leaders.next()) else {
            return None;
        };
        let process = self.world.process(id)?;
        let voters = self.watcher.members_of(id.index()).voters;
        let mut followers = Vec::new();
        for node in self.world.nodes() {
            if node != id && voters & bit(node.index()) != 0 {
                followers.extend(self.see_follower(id, node));
            }
        }
        Some(LeaderSight {
            id,
            condition: self.world.inspect_node(id),
            decided: self.system.inspector().progress(process).decided,
            sizes: self.system.inspector().replication_sizes(process),
            followers,
        })
    }

    fn see_follower(&self, leader: NodeId, id: NodeId) -> Option<FollowerSight> {
        Some(FollowerSight {
            id,
            progress: self.system.inspector().progress(self.world.process(id)?),
            condition: self.world.inspect_node(id),
            links: [
                self.world.inspect_link(leader.into(), id.into()),
                self.world.inspect_link(id.into(), leader.into()),
            ],
        })
    }
}
