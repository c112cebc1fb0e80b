//! `expect.progress`: during the fault phase, writes must succeed within a bound while a healthy, connected majority
//! exists and clients can reach it.
//!
//! The *same* majority must stand for the whole bound, since no protocol gets anything done with majorities that come
//! and go. Only time in which clients [try](super::outage) counts. Reads are not checked, nor that every client is
//! served.
//!
//! All this is judged from the world's true state, not from the scenario's faults, so a shrunk run is judged like any
//! other. Where a client or a poor link may be to blame, the run does not fail, and counts as untested.
//!
//! This module shows the run's steps to `watch`, which judges. `health` follows the world's true state, and `majority`
//! searches in it. None of the three is generic over the system.

mod health;
mod majority;
mod watch;

pub(super) use health::Tolerance;
pub(super) use watch::ProgressWatch;

use super::{Checked, Run};
use crate::operation::Operation;
use crate::recovery::LossChooser;
use crate::situations::{NodeMask, bit};
use crate::system::{Cluster, Inspector, Runnable};
use crate::workloads::scripted::Scripted;
use health::{NodeSight, Sight};
use simulator::{ClientId, FaultClass, NodeId, Step, StepKind, Time};

impl<S: Runnable> Run<'_, S> {
    #[inline(always)]
    pub(super) fn check_progress(&mut self, step: &Step) -> Checked {
        if self.progress.is_none() {
            return Ok(());
        }
        self.hold_to_progress(step)
    }

    #[cold]
    #[inline(never)]
    fn hold_to_progress(&mut self, step: &Step) -> Checked {
        // Recovery has deadlines of its own.
        if step.time >= self.faults_end {
            return Ok(());
        }
        // The watch is moved out for a moment, because it calls back into the run.
        let Some(mut watch) = self.progress.take() else {
            return Ok(());
        };
        if self.note_change(&mut watch, step) || step.time >= watch.next_look {
            self.look_at_world(&mut watch, step.time);
        }
        let mut failure = None;
        match (step.kind, step.node) {
            (StepKind::Request { from }, Some(node)) if self.world.client(from).client().is_some() => {
                watch.note_request(from, node, step.time);
            }
            (StepKind::Response { client: id, .. } | StepKind::ClientTimer { client: id }, _) => {
                if let Some(client) = self.world.client(id).client() {
                    failure = watch.follow(id, client, step, &|nodes| self.claims_to_work_with(nodes));
                }
            }
            _ => {}
        }
        self.progress = Some(watch);
        failure.map_or(Ok(()), |failure| Err(Box::new(failure)))
    }

    /// Records what a step does to the cluster that no look would show. Returns whether it calls for a look.
    fn note_change(&self, watch: &mut ProgressWatch, step: &Step) -> bool {
        let has_new_role = step.node.is_some_and(|node| watch.note_role(node, self.leads(node)));
        match (step.kind, step.node) {
            (StepKind::Request { from }, Some(node)) if self.unseats_leader(from, node, watch) => {
                watch.excuse_election(step.time);
                return has_new_role;
            }
            (StepKind::SyncFailed { .. } | StepKind::ClockChanged, Some(node)) => {
                watch.health.nodes[node.index()].healthy = None;
            }
            (StepKind::Restarted, Some(node)) if self.is_damaged_by_restart(node) => {
                watch.health.damaged |= bit(node.index());
            }
            (
                StepKind::Delivered { .. }
                | StepKind::Dropped { .. }
                | StepKind::Timer
                | StepKind::Synced { .. }
                | StepKind::Worked
                | StepKind::Request { .. }
                | StepKind::Response { .. }
                | StepKind::ClientTimer { .. }
                | StepKind::Skipped { .. },
                _,
            ) => return has_new_role,
            _ => {}
        }
        // The clocks get their usual drift at the very start, which is no fault.
        watch.awaits_fault &= step.kind == StepKind::ClockChanged && step.time == Time::ZERO;
        true
    }

    /// Returns whether an actor is an operator that asks for another leader, and `node` can obey.
    fn unseats_leader(&self, id: ClientId, node: NodeId, watch: &ProgressWatch) -> bool {
        let actor = self.world.client(id);
        let command = match actor.operator() {
            Some(operator) => operator.in_flight().map(|(_, command)| command),
            None => actor.scripted().map(Scripted::operation),
        };
        match command {
            Some(Operation::Transfer { .. }) => self.leads(node) || !watch.are_leaders_known,
            Some(Operation::Campaign) => true,
            _ => false,
        }
    }

    /// Returns whether a node comes back from a restart without its state, or without trust in it.
    pub(super) fn is_damaged_by_restart(&self, node: NodeId) -> bool {
        let is_distrusted = self.scenario.disk.distrust && self.draw.damageable.contains(node.0);
        is_distrusted || self.system.description().shape.is_volatile()
    }

    fn look_at_world(&self, watch: &mut ProgressWatch, time: Time) {
        // A full queue loses messages at no known rate, and the count does not say on which link.
        let overflows = self.world.exposure().count(FaultClass::Overflow);
        if std::mem::replace(&mut watch.overflows, overflows) < overflows && self.world.network().links.bandwidth > 0 {
            watch.health.interrupt_all();
        }
        let mut nodes = Vec::new();
        for node in self.world.nodes() {
            // A system that reports no roles at all may still have a leader.
            let is_role_unknown = !watch.are_leaders_known && self.statuses[node.index()].is_none();
            let progress = self
                .world
                .process(node)
                .map(|process| self.system.inspector().progress(process));
            nodes.push(NodeSight {
                condition: self.world.inspect_node(node),
                may_lead: is_role_unknown || self.leads(node),
                members: self.watcher.members_of(node.index()),
                progress: progress.unwrap_or_default(),
            });
        }
        let sight = Sight {
            nodes: &nodes,
            link: &|from, to| self.world.inspect_link(from, to),
            members: self.watcher.current_members(),
        };
        watch.look(&sight, time);
    }

    /// Returns whether the system claims to work with only these nodes, which are a majority of its voters. It may
    /// need more, such as a certain node, or a quorum of each of several groups.
    pub(super) fn claims_to_work_with(&self, nodes: NodeMask) -> bool {
        let mut others = Vec::new();
        others.extend(self.world.nodes().filter(|node| nodes & bit(node.index()) == 0));
        let assumptions = self.system.assumptions(&Cluster::new(self.scenario, &self.draw));
        // Once the nodes have reported a change of members, the voters are known. `can_do_without` would allow for
        // every set that an operator has ever asked for.
        if self.watcher.current_members().index > 0 {
            let others = crate::out_of_line::collect_nodes(&mut others.into_iter());
            return assumptions.allows_loss(&others) != Some(false);
        }
        LossChooser::new(self.system, &self.world, assumptions, self.draw.nodes).can_go_on_without(&others)
    }
}
