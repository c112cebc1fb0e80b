//! Chooses the nodes that stay unavailable during recovery. The system decides which losses it can tolerate.

use crate::operation::Operation;
use crate::out_of_line::collect_nodes;
use crate::system::quorums::Quorums;
use crate::system::{Inspector, Runnable, Survivors};
use crate::workloads::WorldOf;
use checker::internal::sort;
use simulator::{CutId, FaultAction, NodeId, OneWay, Stream, Target};
use squall_scenario::scenario::{Assumptions, PermanentLoss};
use std::collections::BTreeSet;

/// The first ID for permanent cuts, high enough not to collide with other cuts.
const FIRST_LASTING_CUT: u32 = 1 << 28;

/// Returns faults that permanently crash or isolate nodes that the cluster can do without. Unlike a run, this knows no
/// scenario, so it cannot tell spare nodes from the cluster's first members, and counts all as members.
pub fn losses<S: Runnable>(
    system: &S,
    world: &WorldOf<S>,
    fallen: &[NodeId],
    lasting: PermanentLoss,
    seed: u64,
) -> Vec<FaultAction> {
    LossChooser {
        system,
        world,
        quorums: None,
    }
    .draw(fallen, lasting, seed)
}

/// Chooses permanent losses in a world whose faults have ended.
pub(crate) struct LossChooser<'a, S: Runnable> {
    system: &'a S,
    world: &'a WorldOf<S>,
    quorums: Option<Quorums>,
}

impl<'a, S: Runnable> LossChooser<'a, S> {
    pub(crate) fn new(system: &'a S, world: &'a WorldOf<S>, assumptions: Assumptions, founders: u16) -> Self {
        let has_lost_data = |node: &NodeId| world.is_retired(*node) || world.broken_promises(*node) > 0;
        let quorums = Quorums {
            assumptions,
            founders,
            nodes: world.nodes().len() as u16,
            damaged: collect_nodes(&mut world.nodes().filter(has_lost_data)),
        };
        Self {
            system,
            world,
            quorums: Some(quorums),
        }
    }

    /// Returns faults that permanently crash or isolate a random set of nodes that the cluster can do without. The
    /// `fallen` nodes, which were down when the faults ended, are preferred, because a node that dies mid-operation
    /// leaves more unfinished work than an idle one.
    pub(crate) fn draw(&self, fallen: &[NodeId], lasting: PermanentLoss, seed: u64) -> Vec<FaultAction> {
        let mut stream = Stream::new(seed, "lasting", 0);
        let mut order: Vec<NodeId> = self.world.nodes().collect();
        stream.shuffle(&mut order);
        // `false` sorts first, so the fallen nodes lead.
        sort::by_any_key(&mut order, |node| !fallen.contains(node));
        let most = stream.range(0, order.len() as u64 - 1) as usize;
        let mut lost: Vec<NodeId> = Vec::new();
        for node in order {
            lost.push(node);
            if lost.len() > most || !self.can_go_on_without(&lost) {
                lost.pop();
            }
        }
        let mut losses = Vec::new();
        for (number, node) in lost.into_iter().enumerate() {
            let is_down = match lasting {
                PermanentLoss::None => continue,
                PermanentLoss::Down => true,
                PermanentLoss::Cut => false,
                PermanentLoss::Any => stream.below(2) == 0,
            };
            let target = Target::Node(node);
            let cut = FaultAction::Isolate {
                id: CutId(FIRST_LASTING_CUT + number as u32),
                target,
                one_way: OneWay::None,
                with_clients: true,
                keeps: 0,
            };
            let down = FaultAction::Crash {
                target,
                restart_after: None,
            };
            losses.push(if is_down { down } else { cut });
        }
        losses
    }

    /// Returns those of the `given` losses that the cluster can do without. They were chosen for another run: a
    /// shrinker's edit or a change of the code may have left other members, and without a quorum no system has to
    /// recover.
    pub(crate) fn keep_affordable(&self, given: &[FaultAction]) -> Vec<FaultAction> {
        let mut lost = Vec::new();
        let mut kept = Vec::new();
        for action in given {
            if let Some(Target::Node(node)) = action.target() {
                lost.push(node);
                if !self.can_go_on_without(&lost) {
                    lost.pop();
                    continue;
                }
            }
            kept.push(action.clone());
        }
        kept
    }

    /// Returns whether the system must still recover if the `lost` nodes never return.
    pub(crate) fn can_go_on_without(&self, lost: &[NodeId]) -> bool {
        let world = self.world;
        // An operator command still in flight may take effect after the faults end.
        // `asked` has the sets of voters that the random operator has requested, `scripted` the fixed commands.
        let mut asked = BTreeSet::new();
        let mut scripted: Vec<Operation> = Vec::new();
        for id in world.clients() {
            let actor = world.client(id);
            if let Some(operator) = actor.operator() {
                operator.add_asked_to(&mut asked);
            }
            if let Some(operator) = actor.scripted() {
                scripted.push(operator.operation().clone());
            }
        }
        let lost = collect_nodes(&mut lost.iter().copied());
        let nobody = BTreeSet::new();
        let mut all = Survivors::of(world, &nobody);
        if let Some(quorums) = &self.quorums {
            // A system may declare how many nodes of each group it can lose. That limit holds even if it overrides
            // `can_do_without`.
            if quorums.check_groups(&lost) == Some(false) {
                return false;
            }
            all = all.with_quorums(quorums);
        }
        self.system.inspector().can_do_without(&lost, &all, (&asked, &scripted))
    }
}
