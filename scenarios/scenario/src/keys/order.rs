//! The order of keys in written files and in error messages, where it is not the order of their declarations.
//!
//! Stored results hold a hash of a scenario's text, so a released order must stay. Each list names the keys that come
//! first, and the others follow as they are declared. A new key therefore needs no entry here.

use crate::keys::pass::Described;
use crate::spec::fault::FaultKind;

/// The keys that come first, in order.
pub(crate) type KeyOrder = &'static [&'static str];

pub(crate) const AS_DECLARED: KeyOrder = &[];

pub(super) const DISK: KeyOrder = &[
    "sync",
    "slow",
    "slow_max",
    "lost",
    "torn",
    "reorder",
    "error",
    "rot_age",
    "distrust",
    "wipe_notice",
];

pub(super) const EXPECT: KeyOrder = &[
    "properties",
    "skip",
    "fired",
    "reach",
    "never",
    "never_from",
    "known",
    "verdict",
    "online",
    "bounded",
    "steady",
];

pub(super) const SWARM_IN_FILES: KeyOrder = &["edition", "share", "turnover"];

pub(super) const COMMAND_IN_ERRORS: KeyOrder = &["at", "timeout"];

pub(super) const FAULT_IN_ERRORS: KeyOrder = &["kind", "at", "every", "for", "identity", "how", "target"];

/// Returns the order in which a fault is written.
pub(crate) fn fault_in_files(kind: &FaultKind) -> Vec<&'static str> {
    let mut first = vec![
        "kind",
        "at",
        "every",
        "when",
        "probability",
        "after",
        "limit",
        "fires",
        "until",
        "until_on_target",
        "linger",
        "stream",
    ];
    // The `max_down` of a `crash` comes after `for`.
    if !matches!(kind, FaultKind::Crash { .. } | FaultKind::Stop { .. }) {
        first.push("max_down");
    }
    first.extend(["target", "file", "region", "for"]);
    first
}

/// Moves the keys that `first` names to the front, in that order.
pub(crate) fn put_first<T>(keys: &mut Vec<(&'static str, T)>, first: &[&str]) {
    for wanted in first.iter().rev() {
        if let Some(index) = keys.iter().position(|(name, _)| name == wanted) {
            let key = keys.remove(index);
            keys.insert(0, key);
        }
    }
}

/// Returns the name of each described key once, beginning with those in `first`.
pub(super) fn list_names(mut described: Vec<Described>, first: KeyOrder) -> Vec<&'static str> {
    put_first(&mut described, first);
    let mut names = Vec::new();
    for (name, _) in described {
        if !names.contains(&name) {
            names.push(name);
        }
    }
    names
}
