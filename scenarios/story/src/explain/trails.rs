//! Follows the values at fault: where each came in, how it reached each node, and where a node dropped it.
//!
//! The witnesses' past shows what did happen. A trail adds what did not: that a write never reached some node.
//!
//! A story follows only values that a client wrote, of at least three characters or digits. It loses them in compressed
//! or hexadecimal bytes, and in the hidden start of a long list.

use super::changes::read_changes;
use super::past::Past;
use super::phrases;
use super::selection::{Rank, Selection};
use super::witnesses::{self, Witnesses};
use crate::lookup::LookupSet;
use crate::timeline::Row;
use crate::values::has_text;
use checker::internal::sort;
use serde_json::Value;
use squall_base::ranges::ranged;
use std::collections::{BTreeMap, BTreeSet};

/// The most values that are followed.
const VALUES_MAX: usize = 3;
/// The most steps that are told of one value.
const MOVES_MAX: usize = 6;
/// The most operations whose values are looked for in the witnesses, counted from the last.
const SEARCHED_MAX: usize = 500;

/// Returns the values at fault: those that clients wrote and that the witnesses have.
pub(crate) fn list_values(past: Past<'_>, witnesses: &Witnesses) -> Vec<String> {
    if !past.is_failure() {
        return Vec::new();
    }
    let involved = witnesses::list_operations(past);
    let mut values: Vec<String> = involved.iter().filter_map(|one| read_written(past, one.call)).collect();
    let mut contents: Vec<Value> = involved.iter().map(|one| one.answer.as_str().into()).collect();
    contents.extend(involved.iter().map(|one| one.asked.as_str().into()));
    if involved.is_empty() {
        contents.extend(past.scene.message().map(Value::from));
        for (root, about) in &witnesses.steps {
            contents.push(about.as_str().into());
            let changes = read_changes(past.scene.timeline, *root).list;
            contents.extend(changes.into_iter().filter_map(|change| change.after));
        }
    }
    let begun = past
        .scene
        .operations
        .list
        .iter()
        .rev()
        .filter(|one| one.call <= past.focus);
    let written = begun.take(SEARCHED_MAX).filter_map(|one| read_written(past, one.call));
    let seen = written.filter(|text| !values.contains(text) && contents.iter().any(|content| has_text(content, text)));
    let seen = sort::distinct(seen);
    // A read of a whole set has many values, and is wrong for the one that it lacks.
    if seen.len() < VALUES_MAX {
        values.extend(seen);
    }
    values.truncate(VALUES_MAX);
    values
}

/// Returns the value that an invocation writes, unless it is so short that other things would match it by chance.
fn read_written(past: Past<'_>, call: Row) -> Option<String> {
    witnesses::read_written(&past.event(call).fields.value("operation")?).filter(|text| text.len() >= 3)
}

/// Selects the moves of each value, and returns them. `nodes` holds the nodes involved in the failure.
pub(crate) fn select(past: Past<'_>, nodes: &BTreeSet<usize>, selection: &mut Selection) -> Vec<Row> {
    let mut selected = Vec::new();
    for text in &past.scene.steps.values_at_fault {
        let Trail { moves, reached } = follow(past, text, nodes, selection);
        // In a long trail, the requests and the nodes involved matter most.
        let origin = moves.keys().next().copied();
        let (near, far): (Vec<Row>, Vec<Row>) = (moves.keys().skip(1).rev()).partition(|root| {
            past.event(**root).kind == "request" || past.node_of(**root).is_some_and(|node| nodes.contains(&node))
        });
        let told: BTreeSet<Row> = origin
            .into_iter()
            .chain(near)
            .chain(far.clone())
            .take(MOVES_MAX)
            .collect();
        let mut parts = Vec::new();
        for root in &told {
            let event = past.event(*root);
            parts.push(format!("{} {} (#{})", phrases::at(event), moves[root], event.seq));
        }
        if parts.is_empty() {
            continue;
        }
        let strangers: Vec<String> = nodes.difference(&reached).map(|node| past.name(*node)).collect();
        if !strangers.is_empty() {
            parts.push(format!(
                "until the failure, the trace does not show it at {}",
                ranged(&strangers).join(" or ")
            ));
        }
        selection
            .leads
            .push(format!("value {}: {}", phrases::plain(text), parts.join("; ")));
        // What the other values did before the first came in is far from the failure.
        let since = selected.first().copied();
        selected.extend(
            told.into_iter()
                .filter(|root| Some(*root) > since && !far.contains(root)),
        );
    }
    selection.add(past, Rank::EVIDENCE, selected.iter().copied());
    selected
}

#[derive(Default)]
struct Trail {
    /// The steps that moved the value, each with what it did.
    moves: BTreeMap<Row, String>,
    /// The nodes at which the trace shows the value at all.
    reached: BTreeSet<usize>,
}

fn follow(past: Past<'_>, text: &str, nodes: &BTreeSet<usize>, selection: &Selection) -> Trail {
    let mut trail = Trail::default();
    let mut holders = LookupSet::default();
    // Before it is written, a compare-and-set may expect the value by chance.
    let mut calls = past.scene.operations.list.iter().map(|one| one.call);
    let written = calls.find(|call| read_written(past, *call).as_deref() == Some(text));
    for root in past
        .roots()
        .filter(|root| Some(*root) > written && past.event(*root).kind != "drop")
    {
        let Some(node) = past.node_of(root) else { continue };
        let event = past.event(root);
        let is_heard = event
            .fields
            .value("message")
            .is_some_and(|message| has_text(&message, text));
        let changes = read_changes(past.scene.timeline, root).list;
        let gain = changes
            .iter()
            .find(|change| change.after.iter().any(|value| has_text(value, text)));
        let loss = changes
            .iter()
            .find(|change| change.before.iter().any(|value| has_text(value, text)));
        if is_heard || gain.is_some() {
            trail.reached.insert(node);
        }
        // A request that a node only answers may have been turned away. One that it acts on counts each time, since
        // the second may carry it out again.
        let is_request = event.kind == "request";
        let is_witness = selection.rank_of(root).is_some();
        let acts = is_witness || gain.is_some() || past.scene.steps.members(root).any(|row| !past.is_answer(row));
        // To a node involved it may come again in another type of message, such as a whole log, and then be lost.
        let way = (node, nodes.contains(&node).then(|| past.name_kind(root)));
        let is_new = if is_request { acts } else { !holders.contains(&way) };
        let deed = match (gain, loss, past.peer_of(root)) {
            (None, Some(loss), _) => format!("drops it from {}", loss.shorten_path()),
            (_, _, Some(sender)) if is_heard && is_new => format!("gets it from {}", past.name(sender)),
            (Some(gain), None, _) if is_new => format!("puts it in {}", gain.shorten_path()),
            _ => continue,
        };
        holders.insert(way);
        trail.moves.insert(root, phrases::plain(&deed));
    }
    trail
}
