//! Changes a built-in scenario as a typed value, and writes it again. No crate re-exports this module.
//!
//! [`Scenario::to_toml`] would spell out every default. That freezes those which derive from other keys, so that
//! `--set disk.sync=1s` would contradict `disk.slow_max`. So a [`Fitting`] writes only the keys that its text had, and
//! those that have changed.

use crate::spec::fault::description::Field;
use crate::spec::fault::{Fault, When};
use crate::spec::known::KnownNames;
use crate::spec::range::DurationRange;
use crate::spec::scenario::Scenario;
use crate::syntax::error::ScenarioError;
use crate::text::parse::parse;
use crate::text::write::write_every_key;
use toml::{Table, Value};

/// A scenario that is being changed.
pub struct Fitting {
    /// Remove faults through [`Self::retain_faults`], and call [`Self::drop_list`] for a key that may have had a list.
    pub scenario: Scenario,
    /// The keys that the text has.
    given: Table,
    /// Every key, as it was before any change.
    unchanged: Table,
}

impl Fitting {
    /// Reads a scenario.
    ///
    /// # Errors
    /// Fails as [`parse`] does.
    pub fn read(name: &str, text: &str, known: &KnownNames) -> Result<Self, ScenarioError> {
        let scenario = parse(name, text, &[], known)?;
        Ok(Self {
            given: to_table(text),
            unchanged: to_table(&write_every_key(&scenario)),
            scenario,
        })
    }

    /// Keeps the faults for which `keep` holds, each with its lists.
    pub fn retain_faults(&mut self, keep: impl Fn(&Fault) -> bool) {
        // A list names its fault by position. From the back, a removal shifts only faults that are done with.
        for index in (0..self.scenario.faults.len()).rev() {
            if keep(&self.scenario.faults[index]) {
                continue;
            }
            self.scenario.faults.remove(index);
            self.scenario.alternatives.retain_mut(|list| {
                let Some((position, key)) = split_fault_path(&list.path) else {
                    return true;
                };
                if position > index {
                    list.path = format!("fault.{}.{key}", position - 1);
                }
                position != index
            });
        }
    }

    /// Lets the key at a dotted path have the value of its field, and no longer a list from which seeds draw.
    pub fn drop_list(&mut self, path: &str) {
        self.scenario.alternatives.retain(|list| list.path != path);
    }

    /// Returns the scenario's text, with `overrides` for some keys of its sections, such as `disk.sync`.
    ///
    /// The overrides are not checked. One that contradicts this scenario is reported by whoever reads the text, so it
    /// does not keep a user from running other scenarios.
    pub fn write(&self, overrides: &[(String, Value)]) -> String {
        let mut written = to_table(&write_every_key(&self.scenario));
        written.retain(|name, value| {
            let Value::Table(section) = value else { return true };
            section.retain(|key, value| {
                look_up(&self.given, name, key).is_some() || look_up(&self.unchanged, name, key) != Some(value)
            });
            // An empty `[swarm]` still makes a swarm.
            !section.is_empty() || self.given.contains_key(name)
        });
        for (path, value) in overrides {
            let (name, key) = path.split_once('.').expect("a path has its section");
            if let Value::Table(section) = written.entry(name).or_insert_with(|| Table::new().into()) {
                section.insert(key.to_owned(), value.clone());
            }
        }
        written.to_string()
    }
}

fn to_table(text: &str) -> Table {
    text.parse().expect("a valid scenario is TOML")
}

fn look_up<'t>(table: &'t Table, section: &str, key: &str) -> Option<&'t Value> {
    table.get(section)?.get(key)
}

/// Returns the position and the key in a path such as `fault.2.at`.
fn split_fault_path(path: &str) -> Option<(usize, &str)> {
    let (position, key) = path.strip_prefix("fault.")?.split_once('.')?;
    Some((position.parse().ok()?, key))
}

/// Returns the durations that set the pace of a fault: `every`, `for` and `gap`, as far as it has them.
pub fn list_paces(fault: &mut Fault) -> Vec<&mut DurationRange> {
    let mut paces = Vec::new();
    fault.kind.visit_keys(&mut |_, field| {
        if let Field::Length(pace, _) | Field::Gap(pace, _) = field {
            paces.push(pace);
        }
    });
    if let When::Every(interval) = &mut fault.when {
        paces.push(interval);
    }
    paces
}
