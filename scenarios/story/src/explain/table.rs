//! The columns that a property's *ingredients*, the topics that it is about, add to the node table. `Past` is the trace
//! up to the explained event, and lists events latest first.

use super::ingredients::Ingredient;
use super::past::Past;
use super::phrases::{self, MATCH_INDEX, ROUND};
use super::reads;
use crate::chronicle::Event;
use serde::Serialize;

/// A column of the node table that is specific to the violated property.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct IngredientColumn {
    /// The heading.
    pub name: String,
    /// One cell per node, or null where there is nothing to report.
    pub cells: Vec<Option<String>>,
}

/// Returns the columns for the failure's ingredients, except those that would be empty.
pub(crate) fn columns(past: Past<'_>) -> Vec<IngredientColumn> {
    let mut columns = Vec::new();
    // Adds a column if the failure has this ingredient, and `cell` has something to say of any node.
    let mut add = |ingredient, name: &str, cell: &dyn Fn(usize) -> Option<String>| {
        let cells: Vec<_> = past.nodes().filter(|_| past.is_about(ingredient)).map(cell).collect();
        if cells.iter().any(Option::is_some) {
            let name = name.to_owned();
            columns.push(IngredientColumn { name, cells });
        }
    };
    add(Ingredient::Logs, "snapshot", &|node| {
        let index = past.state(node).snapshot;
        (index > 0).then(|| format!("up to {index}"))
    });
    if past.nodes().any(|node| membership(past, node) != "voter") {
        add(Ingredient::Members, "sees itself as", &|node| {
            past.state(node).is_up().then(|| membership(past, node).to_owned())
        });
    }
    add(Ingredient::Disks, "awaiting sync", &|node| awaiting_sync(past, node));
    if let Some(leader) = past.leader() {
        let name = format!("highest ack to {}", past.name(leader));
        let acks = [
            (Ingredient::Acks, "entry", MATCH_INDEX),
            (Ingredient::Reads, "round", ROUND),
        ];
        for (ingredient, unit, pointer) in acks {
            add(ingredient, &name, &|node| {
                let (number, row) = past.highest_ack(leader, node, pointer)?;
                Some(format!("{unit} {number} (#{})", past.event(row).seq))
            });
        }
        add(Ingredient::Acks, &format!("heard by {}", past.name(leader)), &|node| {
            Some(past.ago(past.received(leader, node).next()?))
        });
    }
    add(Ingredient::Silence, "heard from a leader", &|node| {
        let row = past.last_from_leader(node)?;
        Some(format!("{} ({})", past.ago(row), past.name(past.peer_of(row)?)))
    });
    if past.nodes().any(|node| reads::lease(past, node).is_some()) {
        add(Ingredient::Leases, "lease until", &|node| {
            reads::lease(past, node).map(|(_, until)| phrases::clock(until))
        });
        add(Ingredient::Leases, "own clock", &|node| {
            past.local_time(node).map(phrases::clock)
        });
        add(Ingredient::Leases, "clock rate", &|node| {
            let frozen = past.is_frozen(node).then(|| "frozen".to_owned());
            frozen.or_else(|| Some(phrases::rate(past.drift(node))))
        });
    }
    columns
}

/// Returns what a node is in its own configuration. In a system that reports none, every node votes.
fn membership(past: Past<'_>, node: usize) -> &'static str {
    let id = past.scene.timeline.lanes[node].node().map(|id| u64::from(id.0));
    let has = |nodes: &[u64]| id.is_some_and(|id| nodes.contains(&id));
    let is_reported = past.scene.lives.iter().any(|life| !life.members.is_empty());
    match past.scene.lives[node].members_at(past.focus) {
        None if !is_reported => "voter",
        Some(members) if has(&members.voters) => "voter",
        Some(members) if has(&members.outgoing) => "outgoing voter",
        Some(members) if has(&members.learners) => "learner",
        _ => "non-member",
    }
}

/// Lists what a node changed in the steps (a trigger and its effects) that began a sync which has not ended yet.
fn awaiting_sync(past: Past<'_>, node: usize) -> Option<String> {
    const SHOWN_MAX: usize = 3;
    let steps = &past.scene.steps;
    // The cause of a sync's end is its start. The syncs that started after that one are pending.
    let ended = past.since_start(node, &["sync", "sync-fails"]).next();
    let settled = ended.and_then(|row| past.scene.timeline.cause(row));
    let starts = past.since_start(node, &["sync-start"]);
    let pending = starts.take_while(|row| Some(*row) > settled);
    let mut triggers: Vec<_> = pending.map(|row| steps.root(row)).collect();
    triggers.dedup();
    let oldest_first = triggers.iter().rev().flat_map(|trigger| steps.members(*trigger));
    let rows = oldest_first.filter(|row| *row <= past.focus);
    let mut changes: Vec<String> = rows.filter_map(|row| name_written(past.event(row))).collect();
    if changes.is_empty() {
        return (!triggers.is_empty()).then(|| "a write".to_owned());
    }
    if changes.len() > SHOWN_MAX {
        changes.splice(1..changes.len() - 1, ["…".to_owned()]);
    }
    Some(changes.join(", "))
}

/// Names what an event gives the disk to store, if anything.
fn name_written(event: &Event) -> Option<String> {
    let number = |field| event.fields.number(field);
    match &*event.kind {
        "append" => match (number("was")?.saturating_add(1), number("last")?) {
            (first, last) if first == last => Some(format!("entry {last}")),
            (first, last) => Some(format!("entries {first}–{last}")),
        },
        "vote" => Some("vote".to_owned()),
        "snapshot" | "install" => Some(format!("snapshot {}", number("index")?)),
        _ => None,
    }
}
