//! The world between two steps, for a user who looks into a replay.

use super::HostedCluster;
use super::node::Node;
use simulator::{ClientOf, Duration, Endpoint, NodeId, Time, World};

/// The world between two steps.
pub trait PausedWorld {
    /// Returns the true time.
    fn now(&self) -> Time;

    /// Returns the number of the last event.
    fn last_event(&self) -> u64;

    /// Returns whether it has a client.
    fn has_clients(&self) -> bool;

    /// Returns whether a node is up, and not paused.
    fn is_running(&self, node: NodeId) -> bool;

    /// Describes each fault that is in force.
    fn list_faults(&self) -> Vec<String>;

    /// Lets no further fault begin, and leaves those in force as they are.
    fn freeze_faults(&mut self);

    /// Gives a machine an event at this instant.
    fn wake(&mut self, machine: Endpoint);

    /// Handles one event that is due by `until`, without any of the run's checks. Returns whether there was one.
    fn step_until(&mut self, until: Time) -> bool;

    /// Returns whether it cannot go on.
    fn has_halted(&self) -> bool;
}

impl<H: HostedCluster, C: ClientOf<Node<H>>> PausedWorld for World<Node<H>, C> {
    fn now(&self) -> Time {
        self.now()
    }

    fn last_event(&self) -> u64 {
        self.last_event()
    }

    fn has_clients(&self) -> bool {
        self.clients().next().is_some()
    }

    fn is_running(&self, node: NodeId) -> bool {
        self.inspect_node(node).is_running
    }

    fn list_faults(&self) -> Vec<String> {
        let mut faults = Vec::new();
        for node in self.nodes() {
            let condition = self.inspect_node(node);
            let is_stopped = self
                .process(node)
                .is_some_and(|it| it.cluster.has_stopped_process(node));
            let states = [
                (!self.is_up(node), "is down"),
                (self.is_paused(node), "is paused"),
                (is_stopped, "has a process that is stopped"),
                (condition.has_disk_fault, "has a fault of its disk"),
                (condition.has_lost_data, "has lost durable data"),
                (condition.has_clock_fault, "has a clock that is frozen or was set back"),
            ];
            let in_force = states.into_iter().filter(|(holds, _)| *holds);
            faults.extend(in_force.map(|(_, words)| format!("{node} {words}")));
        }
        let nodes = self.nodes().map(Endpoint::from);
        let machines: Vec<Endpoint> = nodes.chain(self.clients().map(Endpoint::from)).collect();
        for &from in &machines {
            for &to in &machines {
                if from == to || from.node().or(to.node()).is_none() {
                    continue;
                }
                let link = self.inspect_link(from, to);
                let states = [
                    (link.is_blocked, "is cut"),
                    (link.is_held, "holds back packets"),
                    (link.loss_ppm > 0, "loses, damages or reorders packets"),
                    (link.is_restricted || link.extra_latency > Duration::ZERO, "is slow"),
                ];
                let gravest = states.into_iter().find(|(holds, _)| *holds);
                faults.extend(gravest.map(|(_, words)| format!("the link from {from} to {to} {words}")));
            }
        }
        faults
    }

    fn freeze_faults(&mut self) {
        self.freeze_faults();
    }

    fn wake(&mut self, machine: Endpoint) {
        self.expire_timer(machine);
    }

    fn step_until(&mut self, until: Time) -> bool {
        self.step_until(until).is_some()
    }

    fn has_halted(&self) -> bool {
        self.halted().is_some()
    }
}
