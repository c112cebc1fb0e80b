//! Selects the steps of a story: the witnesses, the faults, the way of the values at fault, and the past of all these.
//!
//! If not everything fits, the witnesses are kept first, then the faults, and then the lost or late messages. Routine
//! steps, such as heartbeats, are only counted unless `--lines` is above 60. Only the 1,500 steps before each witness
//! are considered.

use super::past::Past;
use super::selection::{Rank, Selection};
use super::witnesses::Witnesses;
use super::{causes, disturbances, elections, evidence, standstill, trails};
use crate::timeline::Row;
use std::collections::BTreeSet;

/// How much an invocation ranks behind the arrival of its request, which says nearly the same.
const INVOCATION: u32 = 15;

/// The most changes of status by which a node became a leader.
const STAGES_MAX: usize = 2;

/// Selects the story of an event.
pub(crate) fn select(past: Past<'_>, witnesses: &Witnesses) -> Selection {
    let mut selection = begin(past, witnesses);
    selection.has_cause = true;
    selection.add(past, Rank::ANCHOR, [past.focus]);
    let mut origins: BTreeSet<Row> = selection.roots().collect();
    selection.add(past, Rank::EVIDENCE.plus(INVOCATION), witnesses.calls.iter().copied());
    let mut nodes = witnesses.nodes.clone();
    nodes.extend(origins.iter().filter_map(|root| past.node_of(*root)));
    for &node in &nodes {
        // A property may name a node without an event, and in older traces all do. Its whole past then counts.
        if !origins.iter().any(|root| past.node_of(*root) == Some(node)) {
            origins.extend(find_last_step(past, node));
        }
        if past.state(node).leads() {
            selection.add(past, Rank::EVIDENCE, past.latest(node, &["role"]).take(1));
            // In other protocols a node takes the lead in stages, and chooses its state before the last.
            let stages = past
                .latest(node, &["stand"])
                .take(STAGES_MAX)
                .filter(|_| !past.scene.tells.log);
            selection.add(past, Rank::FAULT, stages);
        }
    }
    let evidence = evidence::of_violation(past, witnesses);
    selection.add(past, Rank::EVIDENCE, evidence.events);
    selection.remarks = evidence.remarks;
    // The entries of a replicated log are witnesses already.
    if !past.scene.tells.log {
        origins.extend(trails::select(past, &nodes, &mut selection));
    }
    disturbances::select(past, &mut selection);
    causes::select(past, &origins, &mut selection);
    elections::select(past, witnesses, &mut selection);
    selection
}

/// Selects the story of a stall: what led to it, when the faults ended, and what has repeated since.
pub(crate) fn select_for_stall(past: Past<'_>, witnesses: &Witnesses) -> Selection {
    let mut selection = begin(past, witnesses);
    let healed = past.scene.find_end_of_faults(past.focus);
    selection.add(past, Rank::ANCHOR, healed);
    let mut origins: BTreeSet<Row> = selection.roots().collect();
    origins.extend(past.nodes().filter_map(|node| find_last_step(past, node)));
    let evidence = evidence::of_recovery(past).unwrap_or_default();
    selection.add(past, Rank::EVIDENCE, evidence.events);
    selection.remarks = evidence.remarks;
    disturbances::select(past, &mut selection);
    causes::select(past, &origins, &mut selection);
    standstill::select(past, healed, &mut selection);
    elections::select(past, witnesses, &mut selection);
    selection
}

fn begin(past: Past<'_>, witnesses: &Witnesses) -> Selection {
    let mut selection = Selection::new(Rank::ROUTINE.0, Rank::ROUTINE.0);
    selection.add(past, Rank::WITNESS, witnesses.steps.keys().copied());
    selection.add(past, Rank::EVIDENCE, witnesses.requests.iter().copied());
    // The failing step ends the story anyway, and needs no pointer if it is the only witness.
    if witnesses
        .steps
        .keys()
        .any(|root| *root != past.scene.steps.root(past.focus))
    {
        for witness in witnesses.list(past) {
            selection.leads.push(format!("#{}: {}", witness.seq, witness.about));
        }
    }
    selection
}

fn find_last_step(past: Past<'_>, node: usize) -> Option<Row> {
    past.roots().rfind(|root| past.node_of(*root) == Some(node))
}
