//! The keys of `[system]`.

use squall_engine::machine;
use squall_engine::scenario::{Scenario, Setting, SettingValue};
use squall_hosting::settings::{self, ACCEPT_ERRORS, FEW_CORES, RESETS, TASK_DELAYS};
use squall_program::driven;

/// A stored run has this, so that it says what it was a run of. Nothing is ever started from it.
pub(crate) const FILE: Setting = Setting::text("file", "the text of the system file, which Squall fills in");

/// Linux cuts a small write short only when its buffer is full, and some servers take that for a broken connection. So
/// only a scenario that asks for it has them.
const PARTIAL_IO: Setting = Setting::ratio(settings::PARTIAL_IO.name, 0, (0, 1_000_000), settings::PARTIAL_IO.about);

const OF_MACHINES: [Setting; 9] = [
    FILE,
    Setting::CHOICES,
    PARTIAL_IO,
    RESETS,
    ACCEPT_ERRORS,
    TASK_DELAYS,
    machine::DATE,
    FEW_CORES,
    machine::EDITION,
];

pub(crate) fn list() -> Vec<Setting> {
    [&driven::SETTINGS[..], &OF_MACHINES].concat()
}

pub(crate) fn is_durable(scenario: &Scenario) -> bool {
    scenario.settings.get(&scenario.known, "durable") == Some(SettingValue::Flag(true))
}
