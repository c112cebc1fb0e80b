//! Pairs the events of Jepsen's nemesis into faults with a start and an end.

use crate::disturbance::{DISTURBANCES_MAX, Disturbance};

/// Names are truncated to this many characters.
const NAME_CHARS_MAX: usize = 60;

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
