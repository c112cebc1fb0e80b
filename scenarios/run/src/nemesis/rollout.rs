//! Rolling restarts and upgrades, which go through all nodes or through the replicas of one process.

use super::Planner;
use simulator::{FaultAction, NodeId, Stop, StopSignal, Target, Time};
use squall_scenario::scenario::{DurationRange, HostedProcess, Rolled};

/// One injection of a `rolling-restart` or an `upgrade`.
#[derive(Clone, Copy)]
pub(super) struct Rollout {
    pub rolled: Rolled,
    pub is_upgrade: bool,
    /// How long each node is down, and the time from then until the next one stops.
    pub lasts: DurationRange,
    pub gap: DurationRange,
}

/// The versions of one node's upgrades. They only rise, so a process has the higher of its own and its node's.
#[derive(Clone, Default)]
pub(super) struct Versions {
    of_node: u32,
    /// The upgrades of single processes, in their order.
    of_processes: Vec<(u16, u32)>,
}

impl Versions {
    /// Returns the next version of a process, or of the whole node. An odd one is an upgrade, and an even one the
    /// rollback.
    fn advance(&mut self, process: Option<u16>) -> u32 {
        let own = self.of_processes.iter().rfind(|(other, _)| Some(*other) == process);
        let current = own.map_or(0, |(_, version)| *version).max(self.of_node);
        let highest = self
            .of_processes
            .last()
            .map_or(0, |(_, version)| *version)
            .max(self.of_node);
        let next = if highest % 2 == current % 2 {
            highest + 1
        } else {
            highest + 2
        };
        match process {
            Some(process) => self.of_processes.push((process, next)),
            None => self.of_node = next,
        }
        next
    }
}

/// Returns the nodes that a rollout goes through, each with the position of the process to stop, if that is only one.
pub(crate) fn list_turns(
    processes: Option<&[HostedProcess]>,
    nodes: u16,
    name: Option<&str>,
    is_upgrade: bool,
) -> Vec<(NodeId, Option<usize>)> {
    let mut turns = Vec::new();
    for node in (0..nodes).map(NodeId) {
        let Some(processes) = processes else {
            turns.push((node, None));
            continue;
        };
        let is_rolled = |it: &HostedProcess| {
            let is_named = name.is_none_or(|name| name == it.name);
            is_named && it.nodes.contains(&node) && !it.is_fixture && (it.has_upgrade || !is_upgrade)
        };
        if let Some(position) = processes.iter().position(is_rolled) {
            turns.push((node, name.map(|_| position)));
        }
    }
    turns
}

impl Planner<'_> {
    /// Plans a rollout that begins at `at`. The nodes whose turn comes after `end` stay as they are.
    pub(super) fn roll(&mut self, mut at: Time, rollout: Rollout, end: Time) {
        let processes = self.processes.unwrap_or_default();
        let name = match rollout.rolled {
            Rolled::Nodes => None,
            Rolled::Process(name) => Some(name),
            Rolled::AnyProcess => match self.choose_process(|it| it.has_upgrade || !rollout.is_upgrade) {
                Some(position) => Some(processes[position].name),
                None => return,
            },
        };
        if name.is_some() {
            // An orchestrator finishes one service before it begins with the next.
            at = at.max(self.rolled_out_at);
        }
        for (node, process) in list_turns(self.processes, self.draw.all_nodes(), name, rollout.is_upgrade) {
            let down = self.draw_duration(rollout.lasts);
            let target = Target::Node(node);
            let action = if rollout.is_upgrade {
                // The upgrade of a whole node also reaches one that is down, so it serves wherever it is the same.
                let upgraded = processes.iter().filter(|it| it.has_upgrade && it.nodes.contains(&node));
                let process = process.filter(|_| upgraded.count() > 1).map(|position| position as u16);
                FaultAction::Upgrade {
                    target,
                    process,
                    version: self.versions[node.index()].advance(process),
                    restart_after: down,
                }
            } else if self.processes.is_some() {
                // An operator asks a real server to stop, and leaves its machine alone.
                FaultAction::Stop(Stop {
                    process: process.map(|position| position as u16),
                    awaits_request: process.is_some_and(|position| processes[position].drains),
                    ..Stop::of_all(target, StopSignal::Term, Some(down))
                })
            } else {
                FaultAction::Crash {
                    target,
                    restart_after: Some(down),
                }
            };
            if at < end {
                self.add(at, action);
            }
            at += down;
            at += self.draw_duration(rollout.gap);
        }
        self.rolled_out_at = at;
    }
}
