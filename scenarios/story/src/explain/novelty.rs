//! Measures how unusual each step is, without knowing the protocol.
//!
//! A step has *traits*: the kinds of its messages, the node's reaction, and what differs from the last message on the
//! link, such as "the `term` of an `append` rose". Each trait is counted over the run, and a step is as unusual as its
//! rarest. A serial number rises in every message, so it marks no step. A term rises seldom, and a commit index that
//! falls may do so only once.

use super::changes::read_changes;
use super::past::Past;
use super::phrases::SERIALS;
use crate::lookup::{LookupMap, LookupSet};
use crate::timeline::Row;
use checker::internal::sort;
use serde_json::Value;
use squall_base::names::DISTURBANCE;
use std::cmp::Ordering;

/// The most levels of a message that are compared, and the most fields at each.
const DEPTH_MAX: usize = 6;
const FIELDS_MAX: usize = 16;
/// The most words by which texts are sorted into kinds.
const WORDS_MAX: usize = 6;

/// The rarest trait of a step.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct Trait {
    /// How many steps have it.
    pub count: u32,
    pub id: u32,
    /// How many steps have the rarest type of message that this step has.
    pub type_count: u32,
}

/// Returns the rarest trait of each of these steps.
pub(crate) fn find_rarest_traits(past: Past<'_>, roots: &[Row]) -> Vec<Trait> {
    let mut survey = Survey::default();
    let of_steps: Vec<Vec<u32>> = roots.iter().map(|root| survey.read_step(past, *root)).collect();
    let mut counts = vec![0; survey.ids.len()];
    for id in of_steps.iter().flatten() {
        counts[*id as usize] += 1;
    }
    let mut rarest = Vec::new();
    for ids in of_steps {
        let types = ids.iter().filter(|id| survey.types.contains(*id));
        let type_count = types.map(|id| counts[*id as usize]).min();
        let traits = ids.into_iter().map(|id| {
            let count = counts[id as usize];
            Trait {
                count,
                id,
                type_count: type_count.unwrap_or(count),
            }
        });
        rarest.push(traits.min().expect("story: a step's trigger is a trait"));
    }
    rarest
}

/// Summarizes a step without its contents: its trigger, and the kinds of what it sent and reported.
pub(crate) fn summarize(past: Past<'_>, root: Row) -> String {
    format!("{} {:?}", name_event(past, root), list_effects(past, root))
}

fn list_effects(past: Past<'_>, root: Row) -> Vec<String> {
    let members = past.scene.steps.members(root).filter(|row| !is_incidental(past, *row));
    sort::distinct(members.map(|row| name_event(past, row)))
}

/// Returns whether an event is the doing of the simulator, and says nothing of how its node behaves.
pub(crate) fn is_incidental(past: Past<'_>, row: Row) -> bool {
    let event = past.event(row);
    matches!(
        &*event.kind,
        "violation" | "duplicate" | "hold" | "work" | "partial-read" | "partial-write"
    ) || event.is_own() && event.fields.text(DISTURBANCE).is_some()
}

fn name_event(past: Past<'_>, row: Row) -> String {
    format!("{} {}", past.event(row).kind, past.name_kind(row))
}

/// Where an event happened, and the other end of its message. Both are lanes.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
struct Link {
    lane: Option<usize>,
    peer: Option<usize>,
}

impl Link {
    fn of(past: Past<'_>, row: Row) -> Self {
        Self {
            lane: past.scene.timeline.lane_of(past.event(row)),
            // All clients count as one, since a node treats them alike.
            peer: past.peer_of(row).filter(|peer| past.nodes().contains(peer)),
        }
    }
}

#[derive(Default)]
struct Survey {
    /// The last value of each field on each link.
    latest: LookupMap<(Link, String), Value>,
    /// The number of each trait.
    ids: LookupMap<String, u32>,
    /// The traits that say only that a step has a type of message between nodes.
    types: LookupSet<u32>,
    /// The traits of the step that is being read, with repetitions.
    traits: Vec<u32>,
}

impl Survey {
    /// Reads the next step, and returns its traits.
    fn read_step(&mut self, past: Past<'_>, root: Row) -> Vec<u32> {
        let trigger = name_event(past, root);
        let effects = list_effects(past, root);
        self.note(&format!("{trigger} is ignored: {}", effects.is_empty()));
        for effect in effects {
            self.note(&format!("{trigger} leads to {effect}"));
        }
        for row in past.scene.steps.rows(root).filter(|row| !is_incidental(past, *row)) {
            let event = past.event(row);
            let name = name_event(past, row);
            if let Some(own) = event.to_own() {
                self.compare(Link::of(past, row), &name, &Value::Object(own.fields), DEPTH_MAX);
            } else if let Some(message) = event.fields.value("message") {
                if event.node.is_some() && Link::of(past, row).peer.is_some() {
                    self.note(&name);
                    self.types.extend(self.ids.get(&name));
                }
                self.compare(Link::of(past, row), &name, &message, DEPTH_MAX);
            } else if let Some(role) = event.fields.text("role").or_else(|| event.fields.text("word")) {
                self.note(&format!("becomes {role}"));
            }
        }
        for change in read_changes(past.scene.timeline, root).list {
            self.note(&format!("state {} {}", change.generalize_path(), change.is_backward()));
        }
        for record in past.scene.steps.list_telling_records(root) {
            self.note(&format!("log {}", keep_words(&record.text)));
        }
        sort::distinct(self.traits.drain(..))
    }

    /// Compares a value, and each of its parts, with the last one at this `path` on the link.
    fn compare(&mut self, link: Link, path: &str, value: &Value, depth: usize) {
        match value {
            _ if depth == 0 => {}
            // The end of a list is its newest part.
            Value::Array(items) => {
                self.compare(link, &format!("{path} length"), &items.len().into(), 1);
                if let Some(last) = items.last() {
                    self.compare(link, &format!("{path} last"), last, depth - 1);
                }
            }
            Value::Object(fields) => {
                for (name, inner) in fields
                    .iter()
                    .filter(|(name, _)| !SERIALS.contains(&name.as_str()))
                    .take(FIELDS_MAX)
                {
                    self.compare(link, &format!("{path}.{name}"), inner, depth - 1);
                }
            }
            Value::Number(_) => {
                let before = self.latest.insert((link, path.to_owned()), value.clone());
                self.note(path);
                match before.map(|before| value.as_i64().cmp(&before.as_i64())) {
                    Some(Ordering::Less) => self.note(&format!("{path} falls")),
                    Some(Ordering::Greater) => self.note(&format!("{path} rises")),
                    _ => {}
                }
            }
            // The letters of encoded bytes mean nothing.
            Value::String(_) if path.ends_with(".hex") => {}
            Value::String(text) => self.note(&format!("{path} is {}", keep_words(text))),
            Value::Bool(_) | Value::Null => self.note(&format!("{path} is {value}")),
        }
    }

    fn note(&mut self, name: &str) {
        let next = self.ids.len() as u32;
        // Digits in a path are the keys of a map, whose items are all of one sort.
        let id = self.ids.entry(name.replace(char::is_numeric, "")).or_insert(next);
        self.traits.push(*id);
    }
}

/// Returns the first words of a text, without its numbers and the letters of names such as `k3`.
fn keep_words(text: &str) -> String {
    let words = text.split(|c: char| !c.is_alphabetic()).filter(|word| word.len() > 1);
    words.take(WORDS_MAX).collect()
}
