//! Faults recorded in a history, such as those of Jepsen's nemesis.
//!
//! Faults never affect a verdict; a refusal shows them next to the operations.

use std::fmt;

/// The maximum number of disturbances in a history. Later ones are dropped.
pub const DISTURBANCES_MAX: usize = 10_000;

/// A fault, timed by the history's clock.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Disturbance {
    /// The recorder's name for the fault, such as `start-partition`.
    pub name: String,
    /// The time at which the fault began.
    pub from: u64,
    /// The time at which the fault ended, if recorded. Equals `from` for instantaneous faults and those of unknown
    /// kind.
    pub until: Option<u64>,
}

impl Disturbance {
    /// Returns whether the fault is active at any time in `from..=until`.
    pub fn touches(&self, from: u64, until: u64) -> bool {
        self.from <= until && self.until.is_none_or(|end| end >= from)
    }
}

/// Formats as `start-partition [12, 40]`, or `start-partition [12, …` if the fault has no end.
impl fmt::Display for Disturbance {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.until {
            Some(until) => write!(f, "{} [{}, {until}]", self.name, self.from),
            None => write!(f, "{} [{}, …", self.name, self.from),
        }
    }
}
