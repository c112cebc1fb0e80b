//! Selects the steps in which a host has disturbed its process, such as by running a task late or cancelling a call.
//!
//! These send nothing, so they are in no causal chain. Those that are left in a shrunk run are needed for its failure.

use super::length::Weight;
use super::narrative::Narrative;
use super::past::Past;
use crate::timeline::Row;
use squall_base::names::DISTURBANCE;

/// How many of the latest disturbances are told.
const TOLD_MAX: usize = 6;
/// How many of a process's steps during one disturbance are told.
const MEANWHILE_MAX: usize = 3;

pub(super) fn select(past: Past<'_>, told: &mut Narrative) {
    let rows = (0..=past.scene.units.end(past.focus)).rev();
    for row in rows.filter(|row| is_disturbance(past, *row)).take(TOLD_MAX) {
        told.add(past, Weight::Setting, [row]);
        // What the process did meanwhile is the other half of a race.
        let event = past.event(row);
        let Some(length) = event.fields.number("nanoseconds") else {
            continue;
        };
        let meanwhile = (row..=past.focus)
            .take_while(|later| past.event(*later).t <= event.t.saturating_add(length))
            .filter(|later| past.event(*later).place() == event.place() && past.scene.units.root(*later) == *later);
        told.add(past, Weight::Setting, meanwhile.take(MEANWHILE_MAX));
    }
}

fn is_disturbance(past: Past<'_>, row: Row) -> bool {
    let event = past.event(row);
    event.is_own() && event.fields.text(DISTURBANCE).is_some()
}
