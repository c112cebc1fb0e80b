//! The values of a system's settings, for the whole cluster and for single nodes.

use crate::spec::known::KnownNames;
use crate::spec::setting::{Setting, SettingValue};

/// The settings of a scenario's system, in the order in which the system declares them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Settings {
    pub(crate) values: Vec<SettingValue>,
}

impl Settings {
    /// The value of a setting; `None` if the system declares none of that name.
    #[inline]
    pub fn get(&self, known: &KnownNames, name: &str) -> Option<SettingValue> {
        let at = known.settings.iter().position(|setting| setting.name == name)?;
        self.values.get(at).copied()
    }

    /// Sets the value of the system's setting at index `at`.
    #[doc(hidden)]
    pub fn set(&mut self, at: usize, value: SettingValue) {
        self.values[at] = value;
    }

    /// Iterates over the settings as `(index, setting, value)`.
    #[doc(hidden)]
    #[inline]
    pub fn each<'k>(&self, known: &'k KnownNames) -> impl Iterator<Item = (usize, &'k Setting, SettingValue)> {
        let values = self.values.clone();
        known
            .settings
            .iter()
            .zip(values)
            .enumerate()
            .map(|(at, (setting, value))| (at, setting, value))
    }
}

/// Settings that override the cluster-wide values on some nodes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NodeOverrides {
    /// `nodes`: the IDs of the affected nodes; never empty, and no node appears in two sections.
    pub nodes: Vec<u16>,
    /// The overrides, as pairs of an index into the system's settings and a value.
    pub(crate) values: Vec<(usize, SettingValue)>,
}

/// Returns the cluster-wide value of a setting, followed by each of its per-node overrides.
#[inline]
pub(crate) fn values_on_all_nodes<'a>(
    setting: &'a Setting,
    known: &'a KnownNames,
    settings: &Settings,
    apart: &'a [NodeOverrides],
) -> impl Iterator<Item = SettingValue> + 'a {
    let at = known.settings.iter().position(|own| own.name == setting.name);
    let usual = settings.get(known, setting.name).unwrap_or(setting.default());
    let own = apart.iter().flat_map(|apart| &apart.values);
    let own = own.filter(move |(of, _)| Some(*of) == at).map(|(_, value)| *value);
    std::iter::once(usual).chain(own)
}
