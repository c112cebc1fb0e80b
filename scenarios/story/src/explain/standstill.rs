//! What a cluster that does not recover does instead: the steps that repeat to the end, and the state that has stopped
//! changing. Nothing here knows what a message or a field means.

use super::changes::read_changes;
use super::length::Weight;
use super::narrative::Narrative;
use super::past::Past;
use super::phrases;
use super::steps::listed;
use crate::timeline::Row;
use checker::sort;
use squall_base::text::grouped;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

/// The least number of times that a step must happen to count as repeating.
const TIMES_LEAST: usize = 3;
/// The least number of times that a field must have changed for its standstill to be worth a word.
const CHANGES_LEAST: usize = 5;
/// The most fields that are named as changing, and as standing still.
const FIELDS_MAX: usize = 4;

/// Selects the last of each kind of step that has repeated since the faults ended and still does. Returns all the steps
/// that those stand for.
pub(crate) fn find(past: Past<'_>, healed: Option<Row>, told: &mut Narrative) -> BTreeSet<Row> {
    let start = healed.unwrap_or(0);
    let middle = past.event(start).t.midpoint(past.event(past.focus).t);
    let mut kinds: BTreeMap<(usize, String), Vec<Row>> = BTreeMap::new();
    for root in (start..=past.focus).filter(|row| past.scene.units.root(*row) == *row) {
        if let Some(kind) = past.node_of(root).zip(summarize(past, root)) {
            kinds.entry(kind).or_default().push(root);
        }
    }
    let since = healed.map_or("in the run", |_| "since the faults ended");
    let mut kinds: Vec<(String, Vec<Row>)> = kinds.into_iter().map(|((_, shape), steps)| (shape, steps)).collect();
    sort::by_any_key(&mut kinds, |(_, steps)| Reverse(steps.len()));
    let (mut repeated, mut shapes) = (BTreeSet::new(), BTreeSet::new());
    for (shape, steps) in kinds {
        let last = steps[steps.len() - 1];
        if steps.len() < TIMES_LEAST || past.event(last).t < middle {
            continue;
        }
        // A second node that does the same as the first adds little.
        let weight = if shapes.insert(shape) {
            Weight::Setting
        } else {
            Weight::Clue
        };
        told.add(past, weight, [last]);
        let times = grouped(steps.len() as u64);
        told.notes.insert(last, format!("{times} such steps {since}"));
        repeated.extend(steps);
    }
    compare_fields(past, middle, told);
    repeated
}

/// Summarizes a step without its numbers. Returns `None` for a lost message, and for a timer or sync with no effect.
fn summarize(past: Past<'_>, root: Row) -> Option<String> {
    let event = past.event(root);
    let describe = |row: Row| {
        let event = past.event(row);
        let is_telling = event.is_own() || matches!(&*event.kind, "send" | "role" | "stand" | "crash" | "install");
        is_telling.then(|| format!("{} {}", event.kind, past.name_kind(row)))
    };
    let effects: BTreeSet<String> = past.scene.units.members(root).filter_map(describe).collect();
    let is_arrival = matches!(&*event.kind, "deliver" | "request");
    let sender = past.peer_of(root).filter(|_| event.kind == "deliver");
    (is_arrival || !effects.is_empty() || event.kind == "crash")
        .then(|| format!("{} {} {sender:?} {effects:?}", event.kind, past.name_kind(root)))
}

/// Says which fields at the top of the nodes' state have not changed since the time `middle`, and which have.
fn compare_fields(past: Past<'_>, middle: u64, told: &mut Narrative) {
    // For each field, how often it changed and the last step that changed it.
    let mut fields: BTreeMap<String, (usize, Row)> = BTreeMap::new();
    // The last step of which the trace lacks some changes.
    let mut incomplete = 0;
    for row in 0..=past.focus {
        let changes = read_changes(past.scene.timeline, row);
        if changes.more > 0 {
            incomplete = row;
        }
        for change in &changes.list {
            let name = change.path.split(['.', '[']).next().unwrap_or_default().to_owned();
            let (count, last) = fields.entry(name).or_default();
            (*count, *last) = (*count + 1, row);
        }
    }
    let mut fields: Vec<(String, (usize, Row))> = fields.into_iter().collect();
    sort::by_any_key(&mut fields, |(_, (count, _))| Reverse(*count));
    let (still, moving): (Vec<_>, Vec<_>) = fields
        .into_iter()
        .partition(|(_, (_, last))| past.event(*last).t < middle);
    let still: Vec<_> = still
        .iter()
        .filter(|(_, (count, last))| *count >= CHANGES_LEAST && *last >= incomplete)
        .take(FIELDS_MAX)
        .collect();
    if still.is_empty() {
        return;
    }
    let describe = |(name, (_, last)): &&(String, (usize, Row))| {
        format!(
            "{} for {} (#{})",
            phrases::plain(name),
            past.age(*last),
            past.event(*last).seq
        )
    };
    let names: Vec<String> = still.iter().map(describe).collect();
    told.leads
        .push(format!("no step of any node has changed {}", listed(&names)));
    let mut steps = still.iter().map(|(_, (_, last))| *last);
    // The field that used to change most often is the likeliest measure of progress.
    told.add(past, Weight::Setting, steps.next());
    told.add(past, Weight::Context, steps);
    let mut names: Vec<String> = moving
        .iter()
        .take(FIELDS_MAX)
        .map(|(name, _)| phrases::plain(name))
        .collect();
    names.extend((moving.len() > FIELDS_MAX).then(|| "more".to_owned()));
    told.leads
        .extend((!names.is_empty()).then(|| format!("what still changes: {}", listed(&names))));
}
