//! Selects the elections of a story about two leaders, and the fault that came between them.
//!
//! A reader who meets two leaders asks how each came to lead. So `length` tells these steps before all others.

use super::past::Past;
use super::selection::{Rank, Selection};
use super::witnesses::Witnesses;
use crate::timeline::{Row, faults};

/// The number of leaders from which their elections come first.
pub(super) const RIVALS: usize = 2;

/// The kinds of fault that can keep a leader's messages from its followers.
const SILENCING: [&str; 5] = ["crash", "pause", "cut", "hold-links", "impair-links"];

pub(super) fn select(past: Past<'_>, witnesses: &Witnesses, selection: &mut Selection) {
    let mut elections = list_involved(past, witnesses);
    // The remarks name all who lead at this moment. A lone leader counts only if the failure lacks a second one.
    let current: Vec<Row> = past.nodes().filter_map(|node| past.find_election(node)).collect();
    if current.len() >= RIVALS || elections.len() < RIVALS {
        for election in current {
            push_new(past, &mut elections, election);
        }
    }
    if elections.len() < RIVALS {
        return;
    }
    let first = elections[0].min(elections[1]);
    let second = elections[0].max(elections[1]);
    selection.parting_fault = find_parting_fault(past, first, second);
    selection.add(past, Rank::EVIDENCE, selection.parting_fault);
    selection.add(past, Rank::EVIDENCE, elections.iter().copied());
    selection.elections = elections;
}

/// Returns the elections of the last two leaders that took part in the failure. They need not lead any more.
fn list_involved(past: Past<'_>, witnesses: &Witnesses) -> Vec<Row> {
    let mut elections = Vec::new();
    for &root in witnesses.steps.keys().rev() {
        let Some(node) = past.node_of(root) else { continue };
        // The node may have won or lost the lead in this very step.
        let after = past.until(past.scene.steps.end(root)).find_election(node);
        if let Some(election) = after.or_else(|| past.until(root).find_election(node)) {
            push_new(past, &mut elections, election);
        }
    }
    // A property may name a node without any of its steps, such as the first of two leaders of one term.
    for &node in &witnesses.nodes {
        if witnesses.steps.keys().any(|root| past.node_of(*root) == Some(node)) {
            continue;
        }
        let mut states = past.scene.lives[node].states_until(past.focus);
        let last_led = states.rfind(|(_, state)| state.leads());
        if let Some(election) = last_led.and_then(|(row, _)| past.until(row).find_election(node)) {
            push_new(past, &mut elections, election);
        }
    }
    elections.truncate(RIVALS);
    elections
}

/// Adds the step of the event `row`, unless it is there.
fn push_new(past: Past<'_>, steps: &mut Vec<Row>, row: Row) {
    let root = past.scene.steps.root(row);
    if !steps.contains(&root) {
        steps.push(root);
    }
}

/// Returns the step of the fault that most likely cost the `first` leader its followers: the last one that
/// silenced it before the `second` election, or else the last that silenced any node.
fn find_parting_fault(past: Past<'_>, first: Row, second: Row) -> Option<Row> {
    let leader = past.node_of(first)?;
    let mut bands = faults::list_bands(past.scene.timeline);
    bands.retain(|band| band.row < second && band.end.is_none_or(|end| end > first));
    bands.retain(|band| SILENCING.contains(&&*band.kind) && band.lanes.iter().any(|lane| past.nodes().contains(lane)));
    let band = bands
        .iter()
        .max_by_key(|band| (band.lanes.contains(&leader), band.row))?;
    Some(past.scene.steps.root(band.row))
}
