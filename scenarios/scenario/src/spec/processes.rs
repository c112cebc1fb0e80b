//! The processes of a system whose nodes are whole machines. Only such a system has `stop` and `hold-thread`.

use crate::spec::scenario::Scenario;
use simulator::NodeId;
use std::collections::BTreeMap;
use std::sync::{PoisonError, RwLock};

/// A process of a system file.
#[derive(Clone, Copy, Debug)]
pub struct HostedProcess {
    /// Its name in a `target`.
    pub name: &'static str,
    /// Where it runs.
    pub nodes: &'static [NodeId],
    /// Whether it is not under test.
    pub is_dependency: bool,
    /// Whether it has a second command, without which an upgrade leaves it alone.
    pub has_upgrade: bool,
    /// The names of the situations that its threads can reach.
    pub situations: &'static [&'static str],
}

/// The processes by the names of their systems. `KnownNames` is released, and cannot get a field for them.
static DECLARED: RwLock<BTreeMap<&'static str, &'static [HostedProcess]>> = RwLock::new(BTreeMap::new());

/// Declares the processes of a system, in the order by which stored runs name them.
pub fn register_processes(system: &'static str, processes: &'static [HostedProcess]) {
    let mut declared = DECLARED.write().unwrap_or_else(PoisonError::into_inner);
    declared.insert(system, processes);
}

/// Returns the processes of a scenario's system, or `None` if each of its nodes is one state machine or program.
pub fn find_processes(scenario: &Scenario) -> Option<&'static [HostedProcess]> {
    let declared = DECLARED.read().unwrap_or_else(PoisonError::into_inner);
    declared.get(scenario.known.system).copied()
}
