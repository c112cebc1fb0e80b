//! The defaults of `disk.torn`, `disk.reorder` and `disk.phantom`, which depend on the system.
//!
//! The files of a program suffer all that ext4 does with its default options. The raw disk of a state machine tears and
//! reorders only if a scenario asks for that.

use crate::spec::known::KnownNames;
use crate::spec::scenario::Scenario;
use crate::syntax::units::WHOLE;

/// The three defaults, in parts per million.
#[derive(Clone, Copy, Debug, Default)]
pub struct DiskDefaults {
    /// `disk.torn`.
    pub torn_ppm: u32,
    /// `disk.reorder`.
    pub reorder_ppm: u32,
    /// `disk.phantom`.
    pub phantom_ppm: u32,
}

impl DiskDefaults {
    pub(crate) fn new(known: &KnownNames, lost_ppm: u32) -> Self {
        if !known.has_files {
            return Self::default();
        }
        Self {
            // A write is lost, torn or kept, so a high `disk.lost` leaves less to tear.
            torn_ppm: WHOLE.saturating_sub(lost_ppm).min(250_000),
            reorder_ppm: 300_000,
            // Linux keeps the pages of a failed sync until it needs the memory.
            phantom_ppm: 700_000,
        }
    }

    /// Returns the defaults of a scenario. A key that has its default asks for nothing, so it need not have an effect.
    pub fn of(scenario: &Scenario) -> Self {
        Self::new(&scenario.known, scenario.disk.lost_ppm)
    }
}
