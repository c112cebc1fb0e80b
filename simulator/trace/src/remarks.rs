//! Reads the remarks on an event: what it changed in its node's state, and what was logged while it was handled.
//!
//! Remarks are two keys on the line of the event that was handled, so they take no event numbers. They describe a run
//! and do not identify it: they are not among the event's [`Fields`](super::Fields), and equality ignores them.
//!
//! Apply the `changes` in order: an insertion has no `before`, and a removal no `after`. The `whole` state is written
//! at a start, after every 200 events with changes, and whenever `changes` is not enough to rebuild it. A long list or
//! map in a state is cut to its last items. It is written as an object, whose key `…` counts the items left out.

use super::TraceEvent;
use super::words::{TEXT_MAX, VALUE_MAX, format_value, shorten};
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::Value;
use std::fmt;

/// The key of an event's [`StateUpdate`].
pub const STATE: &str = "squall:state";
/// The key of an event's [`LogRecord`]s.
pub const LOG: &str = "squall:log";

/// What an event did to the state that its node shows to `World::show_state`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(default)]
#[non_exhaustive]
pub struct StateUpdate {
    /// The changes, in the order in which they apply.
    pub changes: Vec<StateChange>,
    /// The number of further changes that were left out.
    pub more: u64,
    /// Whether this is the first state since the node started, which has no changes.
    #[serde(rename = "fresh")]
    pub is_fresh: bool,
    /// The state after the event. It is given when it is fresh, when the changes do not add up to it, and now and
    /// then for readers of only a part of the trace.
    #[serde(deserialize_with = "read_present")]
    pub whole: Option<Value>,
    /// Whether the changes do not add up to the state, and the trace had no room for the whole.
    #[serde(rename = "gap")]
    pub is_gap: bool,
}

/// One value of a node's state that changed, appeared or went. It displays as one short line.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[non_exhaustive]
pub struct StateChange {
    /// The field names, keys and list positions that lead to the value.
    pub path: Vec<String>,
    /// The old value, or `None` if this one was inserted.
    #[serde(default, deserialize_with = "read_present")]
    pub before: Option<Value>,
    /// The new value, or `None` if the old one was removed.
    #[serde(default, deserialize_with = "read_present")]
    pub after: Option<Value>,
}

/// Tells a value that is null from one that is missing.
fn read_present<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Value>, D::Error> {
    Value::deserialize(deserializer).map(Some)
}

/// A record of the `log` or `tracing` crate. Its time is that of its event. It displays as one short line.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[non_exhaustive]
pub struct LogRecord {
    /// How severe it is.
    pub level: LogLevel,
    /// Its target, by default the module that wrote it.
    pub target: String,
    /// Its message. With `tracing`, the spans come before it and the fields after it.
    pub text: String,
}

/// Creates a record. It is no method, because users only read records.
pub fn make_log_record(level: LogLevel, target: String, text: String) -> LogRecord {
    LogRecord { level, target, text }
}

/// The level of a [`LogRecord`]. The most severe is the least.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
#[expect(missing_docs, reason = "they are the levels of both crates")]
pub enum LogLevel {
    Error,
    Warn,
    Info,
    Debug,
    Trace,
}

impl TraceEvent {
    /// Returns what the event did to its node's state, or `None` if nothing or if the node shows none.
    pub fn state_update(&self) -> Option<StateUpdate> {
        serde_json::from_str(self.fields.find_remark(STATE)?).ok()
    }

    /// Returns what was logged while the event was handled, in order.
    pub fn log_records(&self) -> Vec<LogRecord> {
        let records = self.fields.find_remark(LOG);
        records
            .and_then(|records| serde_json::from_str(records).ok())
            .unwrap_or_default()
    }
}

impl StateUpdate {
    /// Returns the state after the event, given the one before. `None` stands for a state that is not known.
    pub fn apply(&self, state: Option<Value>) -> Option<Value> {
        if self.whole.is_some() || self.is_gap {
            return self.whole.clone();
        }
        let mut state = state?;
        self.changes.iter().try_for_each(|change| change.apply(&mut state))?;
        Some(state)
    }
}

impl StateChange {
    /// Formats the path as in `log[3].view`. The empty path is `state`.
    pub fn format_path(&self) -> String {
        let mut text = String::new();
        for part in self.path.iter().take(TEXT_MAX) {
            let is_name =
                part.starts_with(char::is_alphabetic) && part.chars().all(|c| c.is_alphanumeric() || c == '_');
            text += &match (text.is_empty(), is_name) {
                (true, _) if part.starts_with(char::is_alphabetic) => part.clone(),
                (false, true) => format!(".{part}"),
                _ if part.starts_with('[') => part.clone(),
                _ => format!("[{part}]"),
            };
        }
        shorten(if text.is_empty() { "state" } else { &text }, 2 * VALUE_MAX)
    }

    /// Makes the change in `state`. Returns `None` if it does not fit.
    fn apply(&self, state: &mut Value) -> Option<()> {
        let Some((last, parents)) = self.path.split_last() else {
            *state = self.after.clone()?;
            return Some(());
        };
        let parent = parents.iter().try_fold(state, |value, part| match value {
            Value::Array(items) => items.get_mut(part.parse::<usize>().ok()?),
            other => other.get_mut(part),
        })?;
        // A trace is untrusted, and must not grow a tree that is too deep to print or drop.
        if self.path.len() > 128 {
            return None;
        }
        match (parent, self.after.clone()) {
            (Value::Object(items), Some(after)) => _ = items.insert(last.clone(), after),
            (Value::Object(items), None) => _ = items.remove(last)?,
            (Value::Array(items), after) => {
                let start = last.parse::<usize>().ok()?;
                let old = start..start.checked_add(self.before.is_some().into())?;
                items.get(old.clone())?;
                items.splice(old, after);
            }
            _ => return None,
        }
        Some(())
    }
}

impl fmt::Display for StateChange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let path = self.format_path();
        let show = |value: &Option<Value>| value.as_ref().map(|value| format_value(value, VALUE_MAX));
        match (show(&self.before), show(&self.after)) {
            (Some(before), Some(after)) => write!(f, "{path}: {before} → {after}"),
            (None, Some(after)) => write!(f, "{path} = {after}"),
            (Some(before), None) => write!(f, "{path} removed (was {before})"),
            (None, None) => write!(f, "{path} removed"),
        }
    }
}

impl fmt::Display for LogLevel {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Self::Error => "ERROR",
            Self::Warn => "WARN",
            Self::Info => "INFO",
            Self::Debug => "DEBUG",
            Self::Trace => "TRACE",
        })
    }
}

impl LogRecord {
    /// Formats its text alone, as one short line.
    pub fn format_text(&self) -> String {
        shorten(&self.text, TEXT_MAX)
    }
}

impl fmt::Display for LogRecord {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{} {}: {}",
            self.level,
            shorten(&self.target, VALUE_MAX),
            self.format_text()
        )
    }
}
