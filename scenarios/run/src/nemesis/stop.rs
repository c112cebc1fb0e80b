//! Faults of the processes of a system file: which process a `stop` hits, and which nodes an upgrade does.

use super::{Planner, translate_target};
use simulator::{FaultAction, NodeId, Stop, Time};
use squall_scenario::scenario::{DurationRange, HostedProcess, Signalling, Target};

impl Planner<'_> {
    /// Plans one `stop` at the time `at`.
    pub(super) fn stop(&mut self, at: Time, target: Signalling, lasts: DurationRange) {
        let processes = self.processes.unwrap_or_default();
        let process = match target.process {
            Some(name) => processes.iter().position(|process| process.name == name),
            // Which processes have children shows only during the run.
            None if target.nodes == Target::Any && !target.is_of_child => self.choose_process(processes),
            None => None,
        };
        let stop = Stop {
            target: translate_target(target.nodes),
            process: process.map(|position| position as u16),
            is_of_child: target.is_of_child,
            signal: target.signal,
            restart_after: Some(self.draw_duration(lasts)),
        };
        self.add(at, FaultAction::Stop(stop));
    }

    /// A sweep of real servers has few seeds, and some of them have a single stop. So the first victim is not drawn:
    /// consecutive seeds take the processes in turn. Dependencies come first, since all others must cope with them.
    fn choose_process(&mut self, processes: &[HostedProcess]) -> Option<usize> {
        let victims = (0..processes.len()).filter(|position| !processes[*position].is_fixture);
        let count = victims.clone().count().max(1) as u64;
        let number = self.first_victim.take().unwrap_or_else(|| self.stream.below(count));
        let dependencies = victims.clone().filter(|position| processes[*position].is_dependency);
        let others = victims.filter(|position| !processes[*position].is_dependency);
        dependencies.chain(others).nth((number % count) as usize)
    }

    /// Returns whether a node has another version.
    pub(super) fn can_upgrade(&self, node: NodeId) -> bool {
        self.processes
            .is_none_or(|all| all.iter().any(|it| it.has_upgrade && it.nodes.contains(&node)))
    }
}
