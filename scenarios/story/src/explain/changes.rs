//! What a step changed in the state that a system shows of its node.
//!
//! The trace has the changes of each step. Only the first state after a restart comes whole, and it is compared here
//! with the last one before the crash, because what a node forgets is often the cause of a failure.

use super::suspects::{Suspects, has_text};
use crate::timeline::{Row, Timeline};
use crate::values;
use serde::Serialize;
use serde_json::{Map, Value};
use simulator::trace::StateChange;
use std::collections::BTreeSet;

/// The most characters of a value in the description of a change.
const VALUE_MAX: usize = 60;
/// The most levels at which the states before a crash and after the restart are compared.
const DEPTH_MAX: usize = 3;

/// One value of a node's state that changed, appeared or went.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
#[non_exhaustive]
pub struct Change {
    /// Where the value is in the state, as in `log[3].view`.
    pub path: String,
    /// The old value, unless this one is new.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub before: Option<Value>,
    /// The new value, unless the old one was removed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub after: Option<Value>,
}

impl From<StateChange> for Change {
    fn from(change: StateChange) -> Self {
        Self {
            path: change.format_path(),
            before: change.before,
            after: change.after,
        }
    }
}

impl Change {
    /// Describes the change, as in `view 2 → 3`.
    pub(crate) fn describe(&self) -> String {
        let show = |value: &Option<Value>| value.as_ref().map(describe_value);
        match (show(&self.before), show(&self.after)) {
            (Some(before), Some(after)) => format!("{} {before} → {after}", self.path),
            (None, Some(after)) => format!("{} = {after}", self.path),
            (Some(before), None) => format!("{} removed (was {before})", self.path),
            (None, None) => format!("{} removed", self.path),
        }
    }

    /// Returns whether a number fell or something was removed.
    pub(crate) fn is_backward(&self) -> bool {
        match (&self.before, &self.after) {
            (Some(_), None) => true,
            (Some(Value::Number(before)), Some(Value::Number(after))) => after.as_i128() < before.as_i128(),
            (Some(Value::Array(before)), Some(Value::Array(after))) => after.len() < before.len(),
            (Some(Value::Object(before)), Some(Value::Object(after))) => after.len() < before.len(),
            _ => false,
        }
    }

    /// Returns whether a number rose or something was added.
    pub(crate) fn is_forward(&self) -> bool {
        let reverse = Self {
            path: String::new(),
            before: self.after.clone(),
            after: self.before.clone(),
        };
        reverse.is_backward()
    }

    /// Returns the path without its positions and keys, which is the same for all items of a collection.
    pub(crate) fn generalize_path(&self) -> String {
        self.path.split(['[', ']']).step_by(2).collect::<Vec<_>>().join("[]")
    }

    /// Returns whether the old or the new value holds `text`.
    pub(crate) fn has_text(&self, text: &str) -> bool {
        self.before.iter().chain(&self.after).any(|value| has_text(value, text))
    }

    /// Returns whether the change is at a suspect key or position, or gives a field its suspect number.
    pub(crate) fn has_number(&self, suspects: &Suspects) -> bool {
        let after = self.after.as_ref().and_then(Value::as_u64);
        suspects.numbers.iter().any(|(name, number)| {
            self.path.contains(&format!("[{number}]")) || self.path.contains(name.as_str()) && after == Some(*number)
        })
    }
}

fn describe_value(value: &Value) -> String {
    match value.as_str() {
        // Of a large value, the trace has only the beginning, as a text with braces.
        Some(head) if head.starts_with(['{', '[']) && head.ends_with('…') => {
            let head = head.replace('{', "(").replace('}', ")").replace(": ", " ");
            head.trim_end_matches('…')
                .chars()
                .take(VALUE_MAX)
                .chain(['…'])
                .collect()
        }
        _ => values::describe(value, VALUE_MAX),
    }
}

/// The changes of one step.
#[derive(Debug, Default)]
pub(crate) struct Changes {
    /// The changes that are known.
    pub list: Vec<Change>,
    /// The number of further ones, for which the trace had no room.
    pub more: u64,
}

/// Returns what the step that begins at `root` changed. For a restart, that is the difference from before the crash.
pub(crate) fn read_changes(timeline: &Timeline<'_>, root: Row) -> Changes {
    let Some(update) = timeline.events[root].state_update() else {
        return Changes::default();
    };
    let mut list: Vec<Change> = update.changes.into_iter().map(Change::from).collect();
    let before_crash = || {
        let stopped = timeline.causes[root].filter(|_| timeline.events[root].kind == "restart")?;
        timeline.state_at(timeline.lane_of(timeline.events[root])?, stopped.checked_sub(1)?)
    };
    if let Some(after) = update.whole.filter(|_| update.is_fresh)
        && let Some(before) = before_crash()
    {
        compare("", Some(&before), Some(&after), DEPTH_MAX, &mut list);
    }
    Changes {
        list,
        more: update.more,
    }
}

/// Adds the differences between two values at `path` to `found`.
fn compare(path: &str, before: Option<&Value>, after: Option<&Value>, depth: usize, found: &mut Vec<Change>) {
    match (before, after) {
        _ if before == after => {}
        (Some(Value::Object(before)), Some(Value::Object(after))) if depth > 0 => {
            let is_partial = before.contains_key(values::HIDDEN) || after.contains_key(values::HIDDEN);
            let size = |fields| Value::from(values::count_partial(fields).unwrap_or(Map::len(fields) as u64));
            if is_partial {
                compare(
                    &format!("{path}.length"),
                    Some(&size(before)),
                    Some(&size(after)),
                    0,
                    found,
                );
            }
            // An item that only one side shows may just be hidden on the other.
            let is_known = |name: &&String| {
                !is_partial || *name != values::HIDDEN && before.contains_key(*name) && after.contains_key(*name)
            };
            for name in before
                .keys()
                .chain(after.keys())
                .filter(is_known)
                .collect::<BTreeSet<_>>()
            {
                let path = match (path, name.starts_with(char::is_alphabetic)) {
                    ("", true) => name.clone(),
                    (_, true) => format!("{path}.{name}"),
                    (_, false) => format!("{path}[{name}]"),
                };
                compare(&path, before.get(name), after.get(name), depth - 1, found);
            }
        }
        _ => found.push(Change {
            path: if path.is_empty() { "state" } else { path }.to_owned(),
            before: before.cloned(),
            after: after.cloned(),
        }),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn a_restart_that_shows_more_of_a_log_changes_only_what_it_lost() {
        let list = |before: Value, after: Value| {
            let mut found = Vec::new();
            compare("log", Some(&before), Some(&after), DEPTH_MAX, &mut found);
            found.iter().map(Change::describe).collect::<Vec<_>>()
        };
        let before = json!({"…": 9, "9": 1, "10": 1});
        assert_eq!(list(before.clone(), json!({"…": 8, "8": 1, "9": 1, "10": 1})), [""; 0]);
        assert_eq!(list(before, json!({"…": 8, "8": 1, "9": 1})), ["log.length 11 → 10"]);
    }
}
