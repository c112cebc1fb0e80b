//! The names that a system brings to a scenario.

use crate::spec::processes::HostedProcess;
use crate::spec::sections::Model;
use crate::spec::setting::Setting;
use squall_base::names::LINE_PROTOCOL;

/// The names and keys that a scenario may use with a given system. It may gain fields, so end a literal with
/// `..KnownNames::new(system)`.
#[derive(Debug, Clone, Copy)]
pub struct KnownNames {
    /// The system's name: the value of `system`.
    pub system: &'static str,
    /// Looks up another of this program's systems by name.
    pub systems: fn(&str) -> Option<KnownNames>,
    /// The workloads that the system supports: the values of `workload.model`. The first is the default.
    pub models: &'static [Model],
    /// Properties that can be checked: the values of `expect.properties`, and its default.
    pub properties: &'static [&'static str],
    /// Classes of faults whose firing is counted: the values of `expect.fired`.
    pub fault_classes: &'static [&'static str],
    /// Situations that are counted: the values of `expect.reach`, and of a fault's `when`.
    pub situations: &'static [&'static str],
    /// Classes of faults that a swarm draws from: the values of `swarm.classes`.
    pub swarm_classes: &'static [&'static str],
    /// The kinds of messages between nodes: the values of a hold's `message`.
    pub message_kinds: &'static [&'static str],
    /// The settings of the system.
    pub settings: &'static [Setting],
    /// The keys of `[system]`: `name` and the settings declared for that section.
    pub system_keys: &'static [&'static str],
    /// The keys of `[cluster]`: the keys common to all systems and the settings declared for that section.
    pub cluster_keys: &'static [&'static str],
    /// The keys of `[[node]]`: `nodes`, and all settings of the system.
    pub node_keys: &'static [&'static str],
    /// Whether clients talk to nodes over connections when `network.clients` is not set.
    pub client_connections: bool,
    /// Whether the nodes are programs with files, whose disk is by default no kinder than ext4.
    pub has_files: bool,
    /// The processes of a system file, in the order by which stored runs name them. `None` if each node is one state
    /// machine or program.
    pub processes: Option<&'static [HostedProcess]>,
    /// The names of a system file's other programs: its tests, and `client` if it has one.
    pub drivers: &'static [&'static str],
}

/// The keys of `[cluster]` that every system has.
pub const CLUSTER_KEYS: [&str; 5] = ["nodes", "spares", "election", "heartbeat", "apply"];

/// Properties of which nearly every replicated log has some.
const OF_A_LOG: [&str; 3] = ["election-safety", "log-matching", "state-machine-safety"];

impl KnownNames {
    /// Returns the names of a system that has the model `kv`, and no properties, situations or settings.
    pub const fn new(system: &'static str) -> Self {
        Self {
            system,
            systems: |_| None,
            models: &[Model::Kv],
            properties: &[],
            fault_classes: &[],
            situations: &[],
            swarm_classes: &[],
            message_kinds: &[],
            settings: &[],
            system_keys: &["name"],
            cluster_keys: &CLUSTER_KEYS,
            node_keys: &["nodes"],
            client_connections: true,
            has_files: false,
            processes: None,
            drivers: &[],
        }
    }

    /// Returns whether the system is known to hold elections that `cluster.election` times. For any other system that
    /// key is only the unit of its deadlines, and the rules about elections do not apply.
    pub(crate) fn has_elections(&self) -> bool {
        // Any program may report a log, so all have its properties. But none is ever told the timeout.
        let is_program = self.properties.contains(&LINE_PROTOCOL);
        // Only a replicated log is known to elect: the primary of another system may be fixed or appointed.
        !is_program && self.properties.iter().any(|name| OF_A_LOG.contains(name))
    }
}

impl PartialEq for KnownNames {
    fn eq(&self, other: &Self) -> bool {
        self.system == other.system
    }
}

impl Eq for KnownNames {}
