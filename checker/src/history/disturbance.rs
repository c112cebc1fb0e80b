//! Faults recorded in a history, such as those of Jepsen's nemesis.
//!
//! Tracks when each fault began and ended. Faults never affect a verdict; a refusal shows them next to the operations.

use std::fmt;

/// The maximum number of disturbances in a history. Later ones are dropped.
pub const DISTURBANCES_MAX: usize = 10_000;

/// Names are truncated to this many characters.
const NAME_CHARS_MAX: usize = 60;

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

/// Records the event `name` at `time`. A `start…` event begins a fault and the matching `stop…` ends it. An event that
/// is logged twice, on invocation and on completion, counts once.
pub(super) fn add(disturbances: &mut Vec<Disturbance>, name: &str, time: u64) {
    let name: String = name.chars().take(NAME_CHARS_MAX).collect();
    let is_start = name.starts_with("start");
    if let Some(what) = name.strip_prefix("stop") {
        let begins = |one: &&mut Disturbance| one.name.strip_prefix("start") == Some(what);
        if let Some(begun) = disturbances.iter_mut().rev().find(begins) {
            begun.until = Some(time);
            return;
        }
    } else if is_start {
        let goes_on = |one: &Disturbance| one.name == name && one.until.is_none();
        if disturbances.iter().rev().any(goes_on) {
            return;
        }
    } else if let Some(last) = disturbances.last_mut().filter(|last| last.name == name) {
        last.until = Some(time);
        return;
    }
    if disturbances.len() < DISTURBANCES_MAX {
        disturbances.push(Disturbance {
            name,
            from: time,
            until: if is_start { None } else { Some(time) },
        });
    }
}
