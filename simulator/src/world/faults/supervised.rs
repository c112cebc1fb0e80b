//! Faults that a node's [supervisor](crate::supervisor) carries out, while its machine stays up.

use super::describe;
use crate::client::ClientOf;
use crate::disk::{DiskFault, FaultAim};
use crate::exposure::{Domain, FaultClass};
use crate::fault::{FaultAction, Target};
use crate::id::NodeId;
use crate::process::Process;
use crate::step::{SkipReason, Step, StepKind};
use crate::supervisor::{Order, Stop, StopSignal, Supervisor, ThreadHold};
use crate::world::World;

/// Returns what an action would ask of a supervisor, if it ends processes or holds a thread.
pub(super) fn to_order(action: &FaultAction) -> Option<Order> {
    match *action {
        FaultAction::Upgrade {
            process,
            version,
            restart_after,
            ..
        } => Some(Order::Upgrade {
            process,
            version,
            restart_after,
        }),
        FaultAction::Stop(stop) => Some(Order::Stop(stop)),
        FaultAction::HoldThread(hold) => Some(Order::HoldThread(hold)),
        _ => None,
    }
}

impl<P: Process, C: ClientOf<P>> World<P, C> {
    /// Returns the supervisor of a node that is up, if it has one.
    pub(in crate::world) fn supervisor(&self, node: NodeId) -> Option<&dyn Supervisor> {
        self.process(node)?.supervisor()
    }

    pub(in crate::world) fn has_stopped_process(&self, node: NodeId) -> bool {
        self.supervisor(node).is_some_and(Supervisor::has_stopped_process)
    }

    pub(super) fn lacks_own_process(&self, node: NodeId) -> bool {
        self.supervisor(node).is_some_and(Supervisor::lacks_own_process)
    }

    pub(super) fn has_fixture(&self, node: NodeId) -> bool {
        self.supervisor(node).is_some_and(Supervisor::has_fixture)
    }

    /// Returns whether an action must pass a node by, for the sake of a fixture on it.
    pub(super) fn is_spared(&self, node: NodeId, action: &FaultAction) -> bool {
        // The supervisor keeps its orders away from a fixture.
        if !self.has_fixture(node) || to_order(action).is_some() {
            return false;
        }
        let kill = Order::Stop(Stop::of_all(Target::Node(node), StopSignal::Kill, None));
        match action {
            FaultAction::Restart { .. } | FaultAction::Resume { .. } => false,
            FaultAction::Disk {
                fault: DiskFault::Stall { .. },
                ..
            } => true,
            // These reach only the other processes, and their files.
            FaultAction::Crash { .. } | FaultAction::Disk { .. } => !self.has_victim(node, &kill),
            _ => action.describe().domain != Domain::Network,
        }
    }

    /// Returns whether an order would hit a process of this node. A paused machine carries out nothing.
    pub(super) fn has_victim(&self, node: NodeId, order: &Order) -> bool {
        let is_paused = self.kernel.nodes[node.index()].paused;
        !is_paused
            && self
                .supervisor(node)
                .is_some_and(|it| !it.list_victims(order).is_empty())
    }

    /// Returns whether the aim of a stop or an upgrade allows one more node to be out of service.
    pub(super) fn has_room(&self, aim: FaultAim) -> bool {
        // A rollout also waits until the last node serves, with its dependencies. Other stops are meant to hit a
        // recovery too.
        let is_busy = |it: &dyn Supervisor| it.has_stopped_process() || it.has_starting_process();
        let is_awaited = |node| aim.waits_for_room && self.supervisor(node).is_some_and(is_busy);
        let is_out = |node: &NodeId| !self.is_up(*node) || self.lacks_own_process(*node) || is_awaited(*node);
        aim.max_stopped
            .is_none_or(|most| self.nodes().filter(is_out).count() < most.into())
    }

    /// Returns whether a planned step of a rollout still waits for room. The later steps must not overtake it.
    pub(super) fn is_behind_in_rollout(&self, index: usize) -> bool {
        let mut earlier = self
            .aims
            .iter()
            .filter(|(other, aim)| **other < index && aim.waits_for_room);
        earlier.any(|(other, _)| self.fired[*other].is_none() && self.plan[*other].at <= self.kernel.now)
    }

    /// Tells the supervisors of the nodes that an action hits, which is no order.
    pub(super) fn announce(&self, action: &FaultAction, node: Option<NodeId>) {
        let sides = match action {
            FaultAction::Cut { from, to, .. } => [&from[..], &to[..]],
            _ => [&[][..]; 2],
        };
        let cut_off = sides.into_iter().flatten().filter_map(|it| it.node());
        for supervisor in cut_off.chain(node).filter_map(|node| self.supervisor(node)) {
            supervisor.note_fault(action.describe());
        }
    }

    /// Returns the reason to skip an order, if any.
    pub(super) fn find_reason_to_skip(&self, node: NodeId, order: &Order, aim: FaultAim) -> Option<SkipReason> {
        if !self.has_room(aim) {
            Some(SkipReason::TooManyDown)
        } else if self.has_victim(node, order) {
            None
        } else if self.is_paused(node) || !self.is_up(node) || self.has_stopped_process(node) {
            Some(SkipReason::AlreadySo)
        } else {
            Some(SkipReason::NoTarget)
        }
    }

    /// Has a supervisor stop or upgrade processes.
    pub(super) fn stop_processes(&mut self, node: NodeId, order: Order) -> Step {
        let victims = self.supervisor(node).map(|it| it.list_victims(&order));
        let signal = self.supervisor(node).and_then(|it| it.find_signal(&order));
        let state = &mut self.kernel.nodes[node.index()];
        let (action, is_restarted) = match order {
            Order::Upgrade {
                process,
                version,
                restart_after,
            } => {
                if process.is_none() {
                    state.version = version;
                    state.booted_version = version;
                }
                self.kernel.exposure.add(FaultClass::Upgrade);
                let target = Target::Node(node);
                let upgrade = FaultAction::Upgrade {
                    target,
                    process,
                    version,
                    restart_after,
                };
                (upgrade, true)
            }
            Order::Stop(stop) => (FaultAction::Stop(stop).aimed(node), !stop.is_of_child),
            _ => unreachable!("world: {order:?} stops nothing"),
        };
        self.kernel.exposure.add(FaultClass::Crash);
        if is_restarted {
            self.kernel.exposure.add(FaultClass::Restart);
        }
        // The node is still up, so to the harness this is no crash.
        let step = self.record(Some(node), "squall:stop", StepKind::Reconfigured, || {
            let mut fields = describe(&action);
            fields["processes"] = victims.into();
            if let Some(signal) = signal {
                fields["signal"] = signal.to_string().into();
            }
            fields
        });
        self.give_order(node, order);
        step
    }

    /// Has a supervisor hold the thread that has last reached a situation.
    pub(super) fn hold_thread(&mut self, node: NodeId, hold: ThreadHold) -> Step {
        self.kernel.exposure.add(FaultClass::Pause);
        let step = self.record(Some(node), "squall:hold-thread", StepKind::Reconfigured, || {
            describe(&FaultAction::HoldThread(hold).aimed(node))
        });
        self.give_order(node, Order::HoldThread(hold));
        step
    }

    /// Ends the stops of a node.
    pub(super) fn restart_processes(&mut self, node: NodeId) -> Step {
        let step = self.record(Some(node), "squall:stops-end", StepKind::Reconfigured, || {
            serde_json::Value::Null
        });
        self.give_order(node, Order::Restart);
        step
    }

    pub(super) fn give_order(&mut self, node: NodeId, order: Order) {
        let supervisor = self.supervisor(node);
        supervisor.expect("world: only a supervisor gets orders").take(order);
        let now = self.kernel.local_now(node);
        self.kernel.set_timer(node, Some(now));
    }
}
