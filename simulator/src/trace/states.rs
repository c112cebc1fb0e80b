//! Turns the states that a node shows, one after each event, into the changes between them.
//!
//! A state is JSON text, and two are compared only where their texts differ, so an event that changes nothing costs
//! one serialization. `line` bounds the size of a state; this module bounds what is written about it. `remarks` reads
//! the result.
//!
//! A node's state shows the last 64 to 128 items of a list or map (16 to 32 in long runs with a large state), so a
//! change to an earlier one is not seen. A text is cut at 200 bytes, and the whole state at 64 KiB and 32 levels. An
//! event shows at most 32 changes.

use super::format_value;
use super::line::{HIDDEN, LineWriter};
use serde::Serialize;
use serde_json::Value;
use simulator_trace::internal::{TEXT_MAX, split};
use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

/// The most items shown of one list or map. It is lowered for a node whose state is too large with it.
const ITEMS_MAX: usize = 128;
/// The bytes of state that a node may have serialized at full length: at first, and more for each event. A long run
/// with long logs spends them, and goes on with fewer items. A shrunk run does not.
const WORK_FIRST: usize = 2 << 20;
const WORK_PER_EVENT: usize = 2 << 10;
const ITEMS_MAX_THRIFTY: usize = 32;
/// The most changes written for one event.
const CHANGES_MAX: usize = 32;
/// The size in bytes above which a changed value is only described.
const VALUE_BYTES_MAX: usize = 1 << 10;
/// The size in bytes up to which a list of scalars changes as a whole.
const SHORT_LIST_BYTES: usize = 40;
/// The bytes that a node may spend on whole states: at first, and more for each event.
const CREDIT_FIRST: usize = 256 << 10;
const CREDIT_PER_EVENT: usize = 128;
/// After this many updates the whole state is repeated, so that the end of a trace can be read alone.
const CHECKPOINT_EVERY: u32 = 200;

/// What is remembered of the state that one node has shown.
#[derive(Debug)]
pub(super) struct ShownState {
    text: String,
    /// The start of the node's process that `text` belongs to, counted from 1.
    boots: u32,
    items_max: usize,
    work_left: usize,
    credit: usize,
    updates_since_whole: u32,
    /// Whether a reader of the updates so far cannot know `text`.
    owes_whole: bool,
    /// Whether the node has never shown anything, like those of most systems.
    is_silent: bool,
}

impl Default for ShownState {
    fn default() -> Self {
        Self {
            text: String::new(),
            boots: 0,
            items_max: ITEMS_MAX,
            work_left: WORK_FIRST,
            credit: CREDIT_FIRST,
            updates_since_whole: 0,
            owes_whole: true,
            is_silent: true,
        }
    }
}

impl ShownState {
    /// Takes the node's state after an event. Returns the update as JSON, or `None` if there is nothing to say.
    pub fn update(&mut self, writer: &mut LineWriter, boots: u32, state: &impl Serialize) -> Option<String> {
        if boots != self.boots {
            self.items_max = ITEMS_MAX;
        }
        self.work_left = (self.work_left + WORK_PER_EVENT).saturating_sub(self.text.len());
        if self.work_left == 0 {
            self.items_max = self.items_max.min(ITEMS_MAX_THRIFTY);
        }
        loop {
            match writer.write_bounded(state, self.items_max) {
                Some(text) => return self.compare(boots, text),
                None if self.items_max == 0 => return self.compare(boots, "\"(too large to show)\""),
                None => self.items_max /= 4,
            }
        }
    }

    fn compare(&mut self, boots: u32, text: &str) -> Option<String> {
        let is_fresh = std::mem::replace(&mut self.boots, boots) != boots;
        self.credit += CREDIT_PER_EVENT;
        self.is_silent &= matches!(text, "null" | "{}");
        let mut changes = Changes::default();
        let before = (text != self.text).then(|| std::mem::replace(&mut self.text, text.to_owned()));
        if let Some(before) = before.as_ref().filter(|_| !is_fresh) {
            changes.compare(before, text);
        }
        if self.is_silent {
            return None;
        }
        self.owes_whole |= changes.is_incomplete;
        self.updates_since_whole += u32::from(changes.count > 0);
        let is_wanted = self.owes_whole || self.updates_since_whole >= CHECKPOINT_EVERY;
        let mut parts = Vec::new();
        if changes.count > 0 {
            parts.push(format!("\"changes\":[{}]", changes.json));
        }
        if changes.count > CHANGES_MAX {
            parts.push(format!("\"more\":{}", changes.count - CHANGES_MAX));
        }
        if is_fresh {
            parts.push("\"fresh\":true".to_owned());
        }
        if is_fresh || is_wanted && text.len() <= self.credit {
            self.credit = self.credit.saturating_sub(text.len());
            (self.owes_whole, self.updates_since_whole) = (false, 0);
            parts.push(format!("\"whole\":{text}"));
        } else if changes.is_incomplete {
            parts.push("\"gap\":true".to_owned());
        }
        (!parts.is_empty()).then(|| format!("{{{}}}", parts.join(",")))
    }
}

/// The changes between two states, as they are found.
#[derive(Default)]
struct Changes<'a> {
    /// The keys, still escaped, that lead to the values being compared.
    path: Vec<Cow<'a, str>>,
    /// The first [`CHANGES_MAX`] changes, separated by commas.
    json: String,
    count: usize,
    /// Whether applying them to the old state does not give the new one.
    is_incomplete: bool,
}

/// The items of a list or an object, each with its key or position.
struct Items<'a> {
    all: Vec<(Cow<'a, str>, &'a str)>,
    is_list: bool,
    /// How many earlier items are not shown, as text.
    hidden: Option<&'a str>,
}

impl<'a> Items<'a> {
    /// Returns `None` for a scalar.
    fn split(text: &'a str) -> Option<Self> {
        let mut items = split(text).ok()?;
        let is_partial = matches!(items.first(), Some((Some(HIDDEN), _)));
        let hidden = is_partial.then(|| items.remove(0).1);
        let name = |(place, (key, item)): (usize, (Option<&'a str>, _))| {
            (key.map_or_else(|| place.to_string().into(), Cow::Borrowed), item)
        };
        Some(Self {
            all: items.into_iter().enumerate().map(name).collect(),
            is_list: text.starts_with('['),
            hidden,
        })
    }

    /// Returns the items but for those that `other` may merely be hiding, or `None` if the two have none in common.
    fn list_comparable(&self, other: &Self) -> Option<Vec<(Cow<'a, str>, &'a str)>> {
        let keys: BTreeSet<&str> = other.all.iter().map(|(key, _)| &**key).collect();
        let start = self.all.iter().position(|(key, _)| keys.contains(&**key))?;
        // Hidden items come before all common ones, but a whole map is sorted as text and has lost that order.
        let is_ordered = self.is_list || self.hidden.is_some();
        let items = self.all[start..].iter();
        Some(
            items
                .filter(|(key, _)| is_ordered || keys.contains(&**key))
                .cloned()
                .collect(),
        )
    }
}

impl<'a> Changes<'a> {
    fn compare(&mut self, before: &'a str, after: &'a str) {
        if before == after {
            return;
        }
        let is_short = |list: &str| {
            let inner = list.strip_prefix('[');
            list.len() <= SHORT_LIST_BYTES && inner.is_some_and(|inner| !inner.contains(['[', '{']))
        };
        let (Some(old), Some(new)) = (Items::split(before), Items::split(after)) else {
            return self.add(Some(before), Some(after));
        };
        // An enum is an object with one key, and a new variant is one change.
        let is_new_variant = matches!((&old.all[..], &new.all[..]), ([one], [other]) if one.0 != other.0);
        if old.hidden.is_some() || new.hidden.is_some() {
            if !self.compare_partial(&old, &new) {
                self.add(Some(before), Some(after));
            }
        } else if old.is_list != new.is_list || is_new_variant || is_short(before) && is_short(after) {
            self.add(Some(before), Some(after));
        } else if old.is_list {
            self.compare_lists(&old, &new);
        } else {
            self.compare_keyed(&old.all, &new.all);
        }
    }

    /// Compares what lies between the equal ends, so that an insertion or a removal is one change.
    fn compare_lists(&mut self, old: &Items<'a>, new: &Items<'a>) {
        let is_equal = |(one, other): &(&(_, &str), &(_, &str))| one.1 == other.1;
        let start = old.all.iter().zip(&new.all).take_while(is_equal).count();
        let (old, new) = (&old.all[start..], &new.all[start..]);
        let end = old.iter().rev().zip(new.iter().rev()).take_while(is_equal).count();
        let (old, new) = (&old[..old.len() - end], &new[..new.len() - end]);
        for (place, (key, item)) in new.iter().enumerate() {
            self.descend(key.clone(), old.get(place).map(|(_, item)| *item), Some(item));
        }
        // From the back, so that each position is the one that the item had.
        for (key, item) in old.iter().skip(new.len()).rev() {
            self.descend(key.clone(), Some(item), None);
        }
    }

    /// Compares collections of which only the last items are shown. Returns `false` if they have none in common.
    fn compare_partial(&mut self, old: &Items<'a>, new: &Items<'a>) -> bool {
        let (Some(old_items), Some(new_items)) = (old.list_comparable(new), new.list_comparable(old)) else {
            return false;
        };
        let is_all = (old_items.len(), new_items.len()) == (old.all.len(), new.all.len());
        self.is_incomplete |= old.hidden != new.hidden || !is_all;
        self.compare_keyed(&old_items, &new_items);
        true
    }

    fn compare_keyed(&mut self, old: &[(Cow<'a, str>, &'a str)], new: &[(Cow<'a, str>, &'a str)]) {
        let mut old: BTreeMap<_, _> = old.iter().cloned().collect();
        for (key, item) in new {
            self.descend(key.clone(), old.remove(key), Some(item));
        }
        for (key, item) in old {
            self.descend(key, Some(item), None);
        }
    }

    fn descend(&mut self, key: Cow<'a, str>, before: Option<&'a str>, after: Option<&'a str>) {
        self.path.push(key);
        match (before, after) {
            (Some(before), Some(after)) => self.compare(before, after),
            _ => self.add(before, after),
        }
        self.path.pop();
    }

    fn add(&mut self, before: Option<&str>, after: Option<&str>) {
        self.count += 1;
        if self.count > CHANGES_MAX {
            self.is_incomplete = true;
            return;
        }
        let path: Vec<String> = self.path.iter().map(|key| format!("\"{key}\"")).collect();
        let comma = if self.count > 1 { "," } else { "" };
        let _ = write!(self.json, "{comma}{{\"path\":[{}]", path.join(","));
        for (name, text) in [("before", before), ("after", after)] {
            let Some(text) = text else { continue };
            if text.len() <= VALUE_BYTES_MAX {
                let _ = write!(self.json, ",\"{name}\":{text}");
                continue;
            }
            let value = serde_json::from_str(text).unwrap_or_default();
            let _ = write!(self.json, ",\"{name}\":{}", Value::from(format_value(&value, TEXT_MAX)));
            self.is_incomplete |= name == "after";
        }
        self.json.push('}');
    }
}

#[cfg(test)]
mod tests;
