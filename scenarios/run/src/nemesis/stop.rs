//! Faults of the processes of a system file: which process a `stop` hits.

use super::{Planner, translate_target};
use simulator::{FaultAction, Stop, Time};
use squall_scenario::scenario::{DurationRange, HostedProcess, Signalling, Target};

impl Planner<'_> {
    /// Plans one `stop` at the time `at`.
    pub(super) fn stop(&mut self, at: Time, target: Signalling, lasts: DurationRange) {
        let processes = self.processes.unwrap_or_default();
        let process = match target.process {
            Some(name) => processes.iter().position(|process| process.name == name),
            // Which processes have children shows only during the run.
            None if target.nodes == Target::Any && !target.is_of_child => self.choose_process(|_| true),
            None => None,
        };
        let stop = Stop {
            target: translate_target(target.nodes),
            process: process.map(|position| position as u16),
            is_of_child: target.is_of_child,
            signal: target.signal,
            awaits_request: false,
            restart_after: Some(self.draw_duration(lasts)),
        };
        self.add(at, FaultAction::Stop(stop));
    }

    /// A sweep of real servers has few seeds, and some of them have a single stop. So the first victim is not drawn:
    /// consecutive seeds take the processes in turn. Dependencies come first, since all others must cope with them.
    pub(super) fn choose_process(&mut self, suits: impl Fn(&HostedProcess) -> bool) -> Option<usize> {
        let processes = self.processes.unwrap_or_default();
        let victims = (0..processes.len()).filter(|it| !processes[*it].is_fixture && suits(&processes[*it]));
        let count = victims.clone().count().max(1) as u64;
        let number = self.first_victim.take().unwrap_or_else(|| self.stream.below(count));
        let dependencies = victims.clone().filter(|position| processes[*position].is_dependency);
        let others = victims.filter(|position| !processes[*position].is_dependency);
        dependencies.chain(others).nth((number % count) as usize)
    }
}
