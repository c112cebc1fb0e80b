//! What a step (a trigger and all its immediate effects) changed in the state that a system shows of its node.
//!
//! The trace has the changes of each step. Only the first state after a restart comes whole, and it is compared here
//! with the last one before the crash, because what a node forgets is often the cause of a failure.

use crate::chronicle::Chronicle;
use crate::timeline::Row;
use crate::values;
use checker::internal::sort;
use serde::Serialize;
use serde_json::{Map, Value};
use simulator::trace::StateChange;

/// The most characters of a value in the description of a change.
const VALUE_MAX: usize = 60;
/// The most levels at which the states before a crash and after the restart are compared.
const DEPTH_MAX: usize = 3;
/// The most items that are named of a collection, and the most parts of an item.
const NAMED_MAX: usize = 4;

/// One value of a node's state that changed, appeared or went.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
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

/// A kind of changes that are told in one clause, with the path that they share.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Group<'a> {
    /// Parts of one item change, as in `log[4] (view 1 → 2, op 5 → 6)`.
    PartsOf(&'a str),
    /// A collection gains items, as in `log[4, 5] added`.
    AddedTo(&'a str),
    /// A collection loses items, as in `log[4, 5] removed`.
    RemovedFrom(&'a str),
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
        self.describe_at(&self.shorten_path())
    }

    /// Describes the change as one of `path`, which may be empty.
    fn describe_at(&self, path: &str) -> String {
        let show = |value: &Option<Value>| value.as_ref().map(describe_value);
        let text = match (show(&self.before), show(&self.after)) {
            (Some(before), Some(after)) => format!("{path} {before} → {after}"),
            (None, Some(after)) => format!("{path} = {after}"),
            (Some(before), None) => format!("{path} removed (was {before})"),
            (None, None) => format!("{path} removed"),
        };
        text.trim_start().to_owned()
    }

    /// Returns the path without a field that only repeats the name of its owner, as in `records.records`.
    pub(crate) fn shorten_path(&self) -> String {
        let mut parts: Vec<&str> = self.path.split('.').collect();
        parts.dedup();
        parts.join(".")
    }

    /// Returns what this change has in common with those that are told in the same clause.
    pub(crate) fn name_group(&self) -> Group<'_> {
        let (Some(open), Some(close)) = (self.path.find('['), self.path.find(']')) else {
            return Group::PartsOf(&self.path);
        };
        let collection = &self.path[..open];
        let item = &self.path[..=close];
        match (&self.before, &self.after) {
            (None, Some(_)) if item == self.path => Group::AddedTo(collection),
            (Some(_), None) if item == self.path => Group::RemovedFrom(collection),
            _ => Group::PartsOf(item),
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

    /// Returns the path without its positions and keys, which is the same for all items of a collection.
    pub(crate) fn generalize_path(&self) -> String {
        self.path.split(['[', ']']).step_by(2).collect::<Vec<_>>().join("[]")
    }
}

/// Describes the changes of one [`Group`] in one clause.
pub(crate) fn describe_group(changes: &[&Change]) -> String {
    match changes {
        [] => String::new(),
        [only] => only.describe(),
        [first, ..] => match first.name_group() {
            Group::PartsOf(item) => describe_parts(item, changes),
            Group::AddedTo(collection) => describe_items(collection, "added", changes),
            Group::RemovedFrom(collection) => describe_items(collection, "removed", changes),
        },
    }
}

fn describe_parts(item: &str, changes: &[&Change]) -> String {
    let mut parts = Vec::new();
    for change in changes.iter().take(NAMED_MAX) {
        let within_item = &change.path[item.len()..];
        let name = if let Some(field) = within_item.strip_prefix('.') {
            field
        } else if within_item.ends_with(']') && within_item.len() == "[0]".len() {
            // The parts of a tuple have no names, and their values tell them apart.
            ""
        } else {
            within_item
        };
        parts.push(change.describe_at(name));
    }
    if changes.len() > NAMED_MAX {
        parts.push("…".to_owned());
    }
    format!("{item} ({})", parts.join(", "))
}

fn describe_items(collection: &str, verb: &str, changes: &[&Change]) -> String {
    let mut keys: Vec<&str> = changes
        .iter()
        .map(|change| change.path[collection.len()..].trim_matches(['[', ']']))
        .collect();
    // A list loses its items from the end, so their positions come in descending order.
    sort::by_any_key(&mut keys, |key| key.parse::<u64>().ok());
    match keys[..] {
        [first, .., last] if keys.len() > NAMED_MAX => {
            format!("{collection}[{first}, …, {last}] {verb} ({} items)", keys.len())
        }
        _ => format!("{collection}[{}] {verb}", keys.join(", ")),
    }
}

fn extend_path(path: &str, name: &str) -> String {
    match (path, name.starts_with(char::is_alphabetic)) {
        ("", true) => name.to_owned(),
        (_, true) => format!("{path}.{name}"),
        (_, false) => format!("{path}[{name}]"),
    }
}

/// Returns the differences between two states.
pub(crate) fn compare_states(before: &Value, after: &Value) -> Vec<Change> {
    let mut found = Vec::new();
    compare("", Some(before), Some(after), DEPTH_MAX, &mut found);
    found
}

fn describe_value(value: &Value) -> String {
    match value.as_str() {
        // Of a large value, the trace has only the beginning, as a text with braces. It ends too soon to say much.
        Some(head) if head.starts_with(['{', '[']) && head.ends_with('…') => "a large value".to_owned(),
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
pub(crate) fn read_changes(timeline: &Chronicle, root: Row) -> Changes {
    let Some(update) = timeline.events[root].state_update() else {
        return Changes::default();
    };
    let mut list: Vec<Change> = update.changes.into_iter().map(Change::from).collect();
    // A node's first state since it started is `fresh`. The cause of a restart is the event that stopped the node.
    if let Some(after) = update.whole.filter(|_| update.is_fresh)
        && timeline.events[root].kind == "restart"
        && let Some(last_alive) = timeline.cause(root).and_then(|stopped| stopped.checked_sub(1))
        && let Some(node) = timeline.lane_of(&timeline.events[root])
        && let Some(before) = timeline.state_at(node, last_alive)
    {
        list.extend(compare_states(&before, &after));
    }
    Changes {
        list,
        more: update.more,
    }
}

/// Adds the differences between two values at `path` to `found`. It descends `depth` levels, so 0 compares them whole.
fn compare(path: &str, before: Option<&Value>, after: Option<&Value>, depth: usize, found: &mut Vec<Change>) {
    match (before, after) {
        _ if before == after => {}
        (Some(Value::Object(before)), Some(Value::Object(after))) if depth > 0 => {
            // Of a long collection, a trace has only the last items, and under the key `HIDDEN` the number of the
            // others.
            let is_partial = before.contains_key(values::HIDDEN) || after.contains_key(values::HIDDEN);
            let size = |fields| Value::from(values::count_partial(fields).unwrap_or(Map::len(fields) as u64));
            if is_partial {
                let length_path = format!("{path}.length");
                compare(&length_path, Some(&size(before)), Some(&size(after)), 0, found);
            }
            // An item that only one side shows may just be hidden on the other.
            let is_known = |name: &&String| {
                !is_partial || *name != values::HIDDEN && before.contains_key(*name) && after.contains_key(*name)
            };
            let names = sort::distinct(before.keys().chain(after.keys()).filter(is_known));
            for name in names {
                let path = extend_path(path, name);
                compare(&path, before.get(name), after.get(name), depth - 1, found);
            }
        }
        // Lists of objects are compared item by item. Described whole, they would be cut off and might read alike.
        (Some(Value::Array(old)), Some(Value::Array(new)))
            if depth > 0 && old.iter().chain(new).all(Value::is_object) =>
        {
            for at in 0..old.len().max(new.len()) {
                compare(&format!("{path}[{at}]"), old.get(at), new.get(at), 0, found);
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
