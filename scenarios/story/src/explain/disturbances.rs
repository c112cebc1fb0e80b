//! Selects the faults, and the random decisions that act like faults: a lost, repeated or late message, a task that
//! runs late, a cancelled call, a stale answer of a service.
//!
//! They send nothing, so they are in no causal chain. But those that are left in a shrunk run are needed for its
//! failure. A run that was not shrunk may have thousands, so each ranks behind the next later one of its sort.

use super::causes::has_effect;
use super::past::Past;
use super::selection::{Rank, Selection};
use crate::timeline::{Row, faults};
use squall_base::names::DISTURBANCE;

/// How much a fault ranks behind the next later one, and the same for a decision.
const FAULT_GAP: u32 = 2;
const DECISION_GAP: u32 = 5;
/// Up to this many decisions of a sort are all told.
const FEW: usize = 4;
/// The most of each sort that are ranked here.
const RANKED_MAX: u32 = 100;
/// How many of a process's steps during one disturbance are told.
const MEANWHILE_MAX: usize = 3;

pub(super) fn select(past: Past<'_>, selection: &mut Selection) {
    let bands = faults::list_bands(past.scene.timeline);
    let begun = bands.iter().rev().filter(|band| band.row <= past.focus);
    // A partition comes with a cut for each client, and these must not push out the faults of nodes.
    let (of_clients, of_nodes): (Vec<_>, Vec<_>) =
        begun.partition(|band| !band.lanes.is_empty() && band.lanes.iter().all(|lane| !past.nodes().contains(lane)));
    let rank = if of_clients.len() <= FEW {
        Rank::CAUSE
    } else {
        Rank::ROUTINE
    };
    for band in of_clients.iter().take(RANKED_MAX as usize) {
        selection.add(past, rank, band.end.into_iter().chain([band.row]));
    }
    for (later, band) in (0..RANKED_MAX).zip(of_nodes) {
        let rank = Rank::FAULT.plus(later * FAULT_GAP);
        selection.add(past, rank, [band.row]);
        selection.add(past, rank.plus(1), band.end);
        selection.add(past, rank, list_lost_writes(past, band.row));
    }
    // A node that reports its log shows by that what a failed sync did to it.
    if !past.scene.tells.log {
        selection.add(past, Rank::CAUSE, list_first_failed_syncs(past));
    }
    let rows = (0..=past.scene.steps.end(past.focus)).rev();
    for is_of_sort in [is_damage, is_lost_or_copied, is_late, is_of_host] {
        let latest: Vec<Row> = rows
            .clone()
            .filter(|row| is_of_sort(past, *row))
            .take(RANKED_MAX as usize)
            .collect();
        for (later, &row) in (1..).zip(&latest) {
            // If few are left, shrinking has removed the others.
            let rank = if latest.len() <= FEW {
                Rank::CAUSE
            } else {
                Rank::EVIDENCE.plus(later * DECISION_GAP)
            };
            selection.add(past, rank, [row]);
            selection.add(past, rank, list_meanwhile(past, row));
        }
    }
}

/// Returns the first failed sync of each node. A server may never get over it, and later ones would push it out.
fn list_first_failed_syncs(past: Past<'_>) -> Vec<Row> {
    let failed: Vec<Row> = (0..=past.focus)
        .filter(|row| past.event(*row).kind == "sync-failed")
        .collect();
    let find_first = |node| failed.iter().copied().find(|row| past.node_of(*row) == Some(node));
    past.nodes().filter_map(find_first).collect()
}

fn is_damage(past: Past<'_>, row: Row) -> bool {
    matches!(
        &*past.event(row).kind,
        "sync-failed"
            | "sync-lies"
            | "rot"
            | "misdirected"
            | "unreadable"
            | "exit"
            | "squall:no-space"
            | "squall:phantoms"
            | "squall:phantoms-gone"
            | "squall:cache-found"
            | "squall:power-cut"
    )
}

fn is_lost_or_copied(past: Past<'_>, row: Row) -> bool {
    let event = past.event(row);
    match &*event.kind {
        // Any other loss follows from a fault, which is told.
        "drop" => matches!(event.fields.text("reason").as_deref(), Some("loss" | "corrupt")),
        "deliver" | "request" => event.fields.value("copy") == Some(true.into()),
        _ => false,
    }
}

fn is_late(past: Past<'_>, row: Row) -> bool {
    // What a pause or a hold has delayed arrives in heaps, and most of it is ignored.
    matches!(&*past.event(row).kind, "deliver" | "request") && past.scene.steps.is_late(row) && has_effect(past, row)
}

/// Returns whether the host of a Tokio service or of a program has disturbed it.
fn is_of_host(past: Past<'_>, row: Row) -> bool {
    let event = past.event(row);
    let is_stale_reply = event.kind == "reply" && event.fields.value("holds").is_some();
    is_stale_reply || event.is_own() && event.fields.text(DISTURBANCE).is_some()
}

/// If this event is a crash, returns the first and the last write that it lost or tore.
fn list_lost_writes(past: Past<'_>, crash: Row) -> Vec<Row> {
    let members = past.scene.steps.members(crash).map(|row| past.event(row));
    let losses = members.filter(|event| matches!(&*event.kind, "lost" | "torn"));
    let writes: Vec<u64> = losses.filter_map(|event| event.fields.number("write")).collect();
    let ends = writes.iter().min().into_iter().chain(writes.iter().max());
    ends.filter_map(|seq| past.scene.row_of(*seq).ok()).collect()
}

/// If this event holds up a task, returns what its process did meanwhile: the other half of a race.
fn list_meanwhile(past: Past<'_>, row: Row) -> Vec<Row> {
    let event = past.event(row);
    let Some(length) = event.fields.number("nanoseconds") else {
        return Vec::new();
    };
    (row..=past.focus)
        .take_while(|later| past.event(*later).t <= event.t.saturating_add(length))
        .filter(|later| past.event(*later).place() == event.place() && past.scene.steps.root(*later) == *later)
        .take(MEANWHILE_MAX)
        .collect()
}
