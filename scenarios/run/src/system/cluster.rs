//! The cluster that a run is about to boot, and the look-up of its settings.

use super::PlantedBug;
use simulator::NodeId;
use squall_scenario::parameters::Parameters;
use squall_scenario::scenario::{Flips, Scenario, SettingValue};

/// The cluster that a run is about to boot.
///
/// When a specific node boots, the getters return that node's settings, including any
/// [overrides](crate::scenario::NodeOverrides).
#[derive(Clone, Copy, Debug)]
pub struct Cluster<'a> {
    /// The scenario being run.
    pub scenario: &'a Scenario,
    /// The scenario parameters drawn from the seed.
    pub draw: &'a Parameters,
    /// The settings that upgrades flip, if there are any.
    pub flips: Option<Flips>,
    /// The enabled planted bug, if any.
    pub bug: Option<&'static PlantedBug>,
    /// The node whose settings the getters return, or `None` for the cluster-wide settings.
    pub node: Option<NodeId>,
}

impl<'a> Cluster<'a> {
    /// Describes the cluster for a scenario and the parameters drawn from it.
    pub fn new(scenario: &'a Scenario, draw: &'a Parameters) -> Self {
        Self {
            scenario,
            draw,
            flips: None,
            bug: None,
            node: None,
        }
    }

    /// Returns a view that uses the settings of `node`.
    #[must_use]
    pub fn at(self, node: NodeId) -> Self {
        Self {
            node: Some(node),
            ..self
        }
    }
}

impl Cluster<'_> {
    /// Returns the number of founding members. Nodes with higher IDs are spares.
    pub fn founders(&self) -> u16 {
        self.draw.nodes
    }

    /// Returns the number of nodes, including spares.
    pub fn nodes(&self) -> u16 {
        self.draw.all_nodes()
    }

    /// Returns the maximum number of clients.
    pub fn clients(&self) -> u16 {
        self.draw.clients
    }

    /// Returns the value of a boolean setting.
    ///
    /// # Panics
    /// Panics if the system declares no setting with this name and type.
    #[track_caller]
    pub fn flag(&self, name: &str) -> bool {
        match self.value(name) {
            SettingValue::Flag(flag) => flag,
            _ => panic!("the setting `{name}` is not a flag: read it with `number`, `number_or_off` or `word`"),
        }
    }

    /// Returns the value of a numeric setting: a count, bytes, nanoseconds or parts per million.
    ///
    /// # Panics
    /// Panics if the system declares no setting with this name and type.
    #[track_caller]
    pub fn number(&self, name: &str) -> u64 {
        match self.value(name) {
            SettingValue::Number(number) => number,
            SettingValue::Off => panic!("the setting `{name}` is off: read it with `number_or_off`"),
            _ => panic!("the setting `{name}` is not a number: read it with `flag` or `word`"),
        }
    }

    /// Returns the value of a numeric setting, or `None` if it is `"off"`.
    ///
    /// # Panics
    /// Panics if the system declares no setting with this name and type.
    #[track_caller]
    pub fn number_or_off(&self, name: &str) -> Option<u64> {
        match self.value(name) {
            SettingValue::Off => None,
            _ => Some(self.number(name)),
        }
    }

    /// Returns the value of a keyword setting.
    ///
    /// # Panics
    /// Panics if the system declares no setting with this name and type.
    #[track_caller]
    pub fn word(&self, name: &str) -> &'static str {
        match self.value(name) {
            SettingValue::Word(word) => word,
            _ => panic!("the setting `{name}` is not a word: read it with `flag`, `number` or `number_or_off`"),
        }
    }

    #[track_caller]
    fn value(&self, name: &str) -> SettingValue {
        let value = match self.node {
            Some(node) => self.scenario.setting_of(node.0, name),
            None => self.scenario.settings.get(&self.scenario.known, name),
        };
        let Some(value) = value else {
            panic!(
                "the system `{}` declares no setting `{name}`",
                self.scenario.known.system
            )
        };
        value
    }

    /// Returns whether the planted bug with this ID or name is enabled.
    pub fn has_bug(&self, name: &str) -> bool {
        self.bug.is_some_and(|bug| bug.is_called(name))
    }
}
