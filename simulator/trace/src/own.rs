//! Keeps the events that a system names itself apart from Squall's.
//!
//! The kinds without a colon that Squall uses are fixed for good: [`OURS`]. Any kind that it adds begins with
//! `squall:`. A system's event keeps its name as its kind, unless that could be read as one of ours; then it gets the
//! prefix `own:`. So no name collides, now or later, and a trace of any age is read by the same rule.
//!
//! A field named like a key of the line gets an underscore, as in `node_`. Fields that are not a struct or a map become
//! one field, `value`, and a map's keys become text.

use super::words::{TEXT_MAX, VALUE_MAX, format_value, shorten};
use super::{RESERVED, TraceEvent};
use litemap::LiteMap;
use serde_json::{Map, Value};
use std::fmt;
use std::sync::{Mutex, PoisonError};

/// Squall's kinds without a prefix, sorted. Never add to this list: stored traces may use any other name.
#[rustfmt::skip]
const OURS: &[&str] = &[
    "append", "apply", "boot", "clock", "commit", "compact", "configuration", "crash", "cut", "deliver", "discard",
    "disk", "disk-mended", "drop", "duplicate", "exit", "heal", "history", "hold", "hold-links", "impair-links",
    "install", "invoke", "kept", "lease", "lost", "mend", "misdirected", "network", "no-vote-yet", "order", "ordered",
    "pause", "recovered", "release", "rename", "renames-lost", "replay", "replay-old", "request", "response",
    "restart", "restore", "resume", "return", "role", "rot", "send", "settings", "skip", "snapshot", "stand", "sync",
    "sync-failed", "sync-fails", "sync-lies", "sync-start", "timer", "torn", "trigger", "truncate", "unreadable",
    "verdict", "violation", "vote", "wiped", "work", "worked", "write",
];

/// The prefix of every kind of ours that is not in [`OURS`].
const OUR_PREFIX: &str = "squall:";
/// The prefix that moves a system's name out of the way.
const OWN_PREFIX: &str = "own:";

fn is_ours(kind: &str) -> bool {
    OURS.binary_search(&kind).is_ok() || kind.starts_with(OUR_PREFIX)
}

/// Returns the kind of an event that a system calls `name`.
#[cold]
pub fn choose_kind(name: &'static str) -> &'static str {
    // A program has finitely many static names, so little is leaked.
    static PREFIXED: Mutex<LiteMap<&str, &str>> = Mutex::new(LiteMap::new_vec());
    if !is_ours(name) && !name.starts_with(OWN_PREFIX) {
        return name;
    }
    let mut prefixed = PREFIXED.lock().unwrap_or_else(PoisonError::into_inner);
    prefixed
        .entry(name)
        .or_insert_with(|| format!("{OWN_PREFIX}{name}").leak())
}

/// An event that a system added with `Context::trace`. It displays as one short line.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct OwnEvent {
    /// The name that the system gave it.
    pub name: String,
    /// Its fields, under the system's names. A value that is no object is the field `value`.
    pub fields: Map<String, Value>,
}

impl TraceEvent {
    /// Returns whether the system named this event itself, so that no tool interprets it.
    pub fn is_own(&self) -> bool {
        !is_ours(&self.kind)
    }

    /// Returns the event as the system gave it, or `None` if it is one of Squall's.
    pub fn to_own(&self) -> Option<OwnEvent> {
        if !self.is_own() {
            return None;
        }
        let mut fields = self.fields.to_map();
        for key in RESERVED {
            if let Some(value) = fields.remove(&format!("{key}_")) {
                fields.insert(key.to_owned(), value);
            }
        }
        Some(OwnEvent {
            name: self.kind.strip_prefix(OWN_PREFIX).unwrap_or(&self.kind).to_owned(),
            fields,
        })
    }
}

impl fmt::Display for OwnEvent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut line = self.name.clone();
        for (name, value) in self.fields.iter().take(TEXT_MAX) {
            let value = format_value(value, VALUE_MAX);
            line += &match (name.as_str(), self.fields.len()) {
                ("value", 1) => format!(" {value}"),
                _ => format!(" {name}={value}"),
            };
        }
        f.write_str(&shorten(&line, TEXT_MAX))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[cfg(feature = "schema")]
    fn every_kind_of_the_schema_is_fixed_or_has_our_prefix() {
        assert!(OURS.is_sorted());
        assert_eq!(OURS.len(), 69, "a new kind must begin with `{OUR_PREFIX}`");
        for kind in crate::json_schema()["$defs"]["event"]["allOf"].as_array().unwrap() {
            let kind = kind["if"]["properties"]["kind"]["const"].as_str().unwrap();
            assert!(
                is_ours(kind),
                "a stored trace may use `{kind}`: call it `{OUR_PREFIX}{kind}`"
            );
        }
    }

    #[test]
    fn a_name_changes_only_if_it_could_be_taken_for_ours() {
        assert_eq!(choose_kind("view-change"), "view-change");
        assert_eq!(choose_kind("install"), "own:install");
        for name in OURS.iter().chain(&["squall:later", "own:install", "view-change", ""]) {
            let line = serde_json::json!({ "seq": 7, "t": 5, "kind": choose_kind(name) });
            let event = TraceEvent::of_line(&line.to_string()).unwrap();
            assert_eq!(event.to_own().map(|own| own.name).as_deref(), Some(*name));
        }
    }
}
