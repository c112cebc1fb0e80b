//! What has ended other than planned: a fault that was cut short, and a process of a node that is gone.

use crate::explain::past::Past;
use crate::explain::phrases;
use crate::timeline::faults::STOP;
use crate::timeline::{Row, strikes};

/// Returns the end of the faults, if it has come within `planned` nanoseconds after an event.
pub(super) fn find_early_heal(past: Past<'_>, row: Row, planned: u64) -> Option<Row> {
    find_within(past, row, planned, |later| past.event(later).kind == "heal")
}

/// Returns the event that has ended the hold of a thread before its `planned` nanoseconds, if there is one.
pub(super) fn find_early_release(past: Past<'_>, row: Row, planned: u64) -> Option<Row> {
    find_within(past, row, planned, |later| match &*past.event(later).kind {
        "heal" => true,
        "crash" => past.event(later).place() == past.event(row).place(),
        _ => false,
    })
}

fn find_within(past: Past<'_>, row: Row, nanoseconds: u64, is_it: impl Fn(Row) -> bool) -> Option<Row> {
    let due = past.event(row).t.saturating_add(nanoseconds);
    let later = row + 1..past.scene.timeline.events.len();
    later.take_while(|it| past.event(*it).t < due).find(|it| is_it(*it))
}

/// Says what has cut a fault short, as the end of a sentence.
pub(super) fn mention_end(past: Past<'_>, end: Row) -> &'static str {
    match &*past.event(end).kind {
        "heal" => ", until the faults end",
        _ => ", until its machine crashes",
    }
}

/// Returns the last crash, stop or kill of the node at which the failure has happened, such as one that panics.
pub(super) fn find_own_crash(past: Past<'_>) -> Option<Row> {
    let failure = past.scene.steps.root(past.focus);
    let node = past.node_of(failure)?;
    let is_end = |row: Row| past.event(row).kind == "process-ends";
    let has_died =
        past.scene.timeline.footer.verdict.starts_with("panic/") || past.scene.steps.rows(failure).any(is_end);
    if !past.is_failure() || !has_died {
        return None;
    }
    let is_outage = |row: Row| matches!(&*past.event(row).kind, "crash" | STOP) || strikes::is_kill(past.event(row));
    (0..failure).rfind(|row| is_outage(*row) && past.node_of(*row) == Some(node))
}

/// Returns the state of a node for the table, if its machine is up but a process of it has ended and not started again.
pub(crate) fn describe_ended(past: Past<'_>, node: usize) -> Option<String> {
    let failure = past.scene.steps.root(past.focus);
    let is_panic = past.is_failure() && past.scene.timeline.footer.verdict.starts_with("panic/");
    // Each process that is gone, with the event of its end.
    let mut ended: Vec<(String, Row)> = Vec::new();
    for row in (0..=past.scene.steps.end(past.focus)).filter(|row| past.node_of(*row) == Some(node)) {
        let event = past.event(row);
        let read_name = || event.fields.text("name").map(|name| phrases::plain(&name));
        match &*event.kind {
            "crash" => ended.clear(),
            "process-restarts" => ended.retain(|(name, _)| Some(name) != read_name().as_ref()),
            "process-ends" => ended.extend(read_name().map(|name| (name, row))),
            _ => {}
        }
    }
    let states = ended.iter().map(|(name, row)| {
        let has_panicked = is_panic && past.scene.steps.root(*row) == failure;
        format!("{name} has {}", if has_panicked { "panicked" } else { "ended" })
    });
    phrases::list_distinct(states)
}
