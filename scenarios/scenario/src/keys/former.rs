//! The values of keys that a stored text does not name.
//!
//! Squall writes every key, so such a text is older than the key or than its default. Its run had the former value.

use crate::spec::scenario::Scenario;
use crate::spec::setting::{SettingKind, SettingValue};
use crate::syntax::document::{self, TomlTable};
use simulator::Ratio;

type Restore = fn(&mut Scenario);

/// The keys of all systems whose default has changed. A setting declares its own with `Setting::formerly`.
const FORMER: [(&str, Restore); 3] = [
    ("disk.torn", |scenario| scenario.disk.torn_ppm = 0),
    ("disk.reorder", |scenario| scenario.disk.reorder_ppm = 0),
    ("disk.phantom", |scenario| scenario.disk.model.phantom = Ratio::ZERO),
];

/// The day on which every run began before a scenario could name one.
const FORMER_DATE: &str = "2025-01-01";

/// What a text was stored as.
#[derive(Clone, Copy)]
pub(crate) enum Stored {
    /// The scenario of a capsule's run. It has named its date ever since there is one.
    Capsule,
    /// Any other. Earlier releases left out a date that was the default.
    Other,
}

/// Gives each key that the `document` of a scenario does not name its former value, if it has one.
pub(crate) fn restore_former_values(scenario: &mut Scenario, mut document: TomlTable, stored: Stored) {
    let mut lacks = |path: &str| document::find(&mut document, path).is_none();
    for (path, restore) in FORMER {
        if lacks(path) {
            restore(scenario);
        }
    }
    for setting in scenario.known.settings {
        let former = match (stored, setting.form) {
            (Stored::Capsule, SettingKind::Date) => Some(SettingValue::Word(FORMER_DATE)),
            _ => setting.former_default,
        };
        if let Some(former) = former
            && lacks(&setting.path())
        {
            scenario.set(setting, former);
        }
    }
}
