//! What a system has, so that a result says nothing of leaders, clients or keys where there are none.

use crate::counts::{Counts, Recovered};
use simulator::FaultClass;
use squall_run::recovery::Milestone;
use squall_run::run::{find_own_workload, registry};
use squall_run::situations::Situation;
use squall_scenario::scenario::Scenario;
use std::collections::BTreeSet;

/// What the system of some scenarios has in any of them.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Scope {
    /// Whether it is a system file.
    pub has_processes: bool,
    /// Whether clients issue operations. A test program is no client.
    pub has_clients: bool,
    /// Whether those operations draw from `workload.keys`.
    pub has_keys: bool,
    /// Whether the nodes report their elections. A run of real servers never waits for a leader.
    pub has_elections: bool,
    /// The most nodes of a cluster.
    nodes: u32,
    /// Whether the processes under test are on more than one node.
    is_distributed: bool,
}

impl Scope {
    pub(crate) fn of<'a>(scenarios: impl IntoIterator<Item = &'a Scenario>) -> Self {
        let mut scope = Self::default();
        for scenario in scenarios {
            let system = registry::of(scenario);
            let has_clients = scenario.system_shape().has_clients();
            let own = find_own_workload(scenario);
            let processes = scenario.known.processes;
            let tested = processes.into_iter().flatten().filter(|it| !it.is_dependency);
            scope.has_processes |= processes.is_some();
            scope.has_clients |= has_clients;
            scope.has_keys |= has_clients && own.is_none_or(|own| own.has_keys());
            scope.has_elections |= system.situations.contains(&Situation::LeaderElected)
                || system.known.properties.contains(&"election-safety");
            scope.nodes = scope.nodes.max(scenario.cluster.nodes.largest());
            scope.is_distributed |= tested.flat_map(|it| it.nodes).collect::<BTreeSet<_>>().len() > 1;
        }
        scope
    }

    /// Returns whether a situation means anything for the system.
    pub(crate) fn has_situation(self, name: &str) -> bool {
        match Situation::from_name(name) {
            Some(Situation::OutcomeUnknown) => self.has_clients,
            // Any other system lists its situations itself.
            _ if !self.has_processes => true,
            Some(Situation::QuorumLost | Situation::QuorumRegained) => self.is_distributed,
            Some(Situation::MassRestart) => self.nodes > 1,
            Some(Situation::PartialPartition) => self.nodes > 2,
            _ => true,
        }
    }

    /// Leaves out the situations that mean nothing for the system, unless a scenario has `expected` them.
    pub(crate) fn filter_situations(self, mut counts: Counts, expected: &[String]) -> Counts {
        let is_expected = |name: &str| expected.iter().any(|it| it == name);
        counts
            .0
            .retain(|(name, _)| self.has_situation(name) || is_expected(name));
        counts
    }

    /// Leaves out the class of faults that only a system file has.
    pub(crate) fn filter_faults(self, mut counts: Counts) -> Counts {
        counts
            .0
            .retain(|(name, _)| self.has_processes || *name != FaultClass::Call.name());
        counts
    }

    /// Converts the times of recovery from thousandths of an election timeout, for the milestones that apply.
    pub(crate) fn filter_recovery(self, thousandths: [u64; 4]) -> Recovered {
        Recovered::of(Milestone::ALL.map(|it| self.has_milestone(it).then_some(thousandths[it as usize])))
    }

    /// Returns whether a run may have to wait for a milestone.
    pub(crate) fn has_milestone(self, milestone: Milestone) -> bool {
        match milestone {
            // A system in Rust may have a primary without reporting elections.
            Milestone::Elect => !self.has_processes,
            Milestone::Converge => true,
            Milestone::Serve | Milestone::Durable => self.has_clients,
        }
    }

    /// Says what a milestone is for this system, or returns `None` if it is not known to have it.
    pub(crate) fn describe_milestone(self, milestone: Milestone) -> Option<&'static str> {
        match milestone {
            _ if !self.has_milestone(milestone) => None,
            Milestone::Converge if self.has_processes => Some("all processes are ready, and all tests have ended"),
            Milestone::Converge if !self.has_elections => Some("all nodes have converged"),
            Milestone::Elect if !self.has_elections => None,
            Milestone::Durable if !self.has_keys => Some("the final reads are answered"),
            _ => Some(milestone.about()),
        }
    }
}
