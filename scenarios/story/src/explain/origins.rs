//! Where a node's state came from, and what it gave up too soon: snapshots, and the compactions that rest on them.
//!
//! A node that installs a snapshot inherits whatever its maker put in or left out, so the story follows the snapshot
//! back to the step that took it. A *step* is a trigger, its *root*, with all that a node did in response. `Past` is
//! the trace up to the explained event, and lists events latest first. `Evidence` is events and remarks for the story.

use super::changes::compare_states;
use super::past::{Evidence, Past};
use super::phrases;
use super::steps::{Steps, listed};
use crate::timeline::Row;
use checker::sort;
use simulator::trace::events::Recovered;

/// Says where the state machines of these nodes got their state, unless they all applied every entry themselves.
pub(crate) fn trace_states(past: Past<'_>, nodes: &[usize]) -> Vec<Evidence> {
    let origins: Vec<Option<Evidence>> = nodes.iter().map(|node| trace_snapshot(past, *node)).collect();
    if origins.iter().all(Option::is_none) {
        return Vec::new();
    }
    let mut evidence = Vec::new();
    for (origin, &node) in origins.into_iter().zip(nodes) {
        evidence.push(origin.unwrap_or_else(|| {
            let state = past.state(node);
            let name = past.name(node);
            let remark = format!("{name} built its state from the log alone, with no snapshot");
            // The oldest format of traces does not say what a node recovered, which may have been a snapshot.
            let is_known = state.is_up() && !past.scene.timeline.header.is_first_schema();
            Evidence::new([], (is_known && state.applied > 0).then_some(remark))
        }));
    }
    evidence
}

/// Follows the snapshot from which a node last restored its state, if it did.
fn trace_snapshot(past: Past<'_>, node: usize) -> Option<Evidence> {
    let row = past.since_start(node, &["install", "recovered"]).next()?;
    let event = past.event(row);
    let step = past.scene.steps.root(row);
    let (index, holder, how) = match event.read::<Recovered>() {
        Some(recovered) => (recovered.snapshot.index, Some(node), "read from its disk"),
        None => (event.fields.number("index")?, past.peer_of(step), "installed"),
    };
    if index == 0 {
        // The node started without a snapshot.
        return None;
    }
    let mut remark = format!(
        "{}'s state rests on a snapshot up to entry {index}, which it {how} in #{}",
        past.name(node),
        past.event(step).seq
    );
    let has_index = |row: &Row| past.event(*row).fields.number("index") == Some(index);
    let snapshot = holder.and_then(|holder| past.until(row).latest(holder, &["snapshot"]).find(has_index));
    let (Some(maker), Some(snapshot)) = (holder, snapshot) else {
        // The holder may itself have got the snapshot from another node.
        return Some(Evidence::new([row], Some(remark)));
    };
    let taken = past.scene.steps.root(snapshot);
    remark += &format!("; {} took it in #{}", past.name(maker), past.event(taken).seq);
    let mut found = Evidence::new([taken, row], Some(remark));
    found.remarks.extend(compare_restored(past, taken, step));
    Some(found)
}

/// Compares the state that a node shows on restoring a snapshot with the one that its maker showed on taking it, if
/// both had applied the same entries.
fn compare_restored(past: Past<'_>, taken: Row, restored: Row) -> Option<String> {
    const DIFFERENCES_MAX: usize = 3;
    let read_after_step = |root: Row| {
        let node = past.node_of(root)?;
        let end = past.scene.steps.end(root);
        let applied = past.until(end).state(node).applied;
        Some((applied, past.scene.timeline.state_at(node, end)?))
    };
    let (applied_before, before) = read_after_step(taken)?;
    let (applied_after, after) = read_after_step(restored)?;
    let mut changes = compare_states(&before, &after);
    if applied_before != applied_after || changes.is_empty() {
        return None;
    }
    // Only a few are told, so what was lost comes first.
    sort::by_any_key(&mut changes, |change| !change.is_backward());
    let first = changes.iter().take(DIFFERENCES_MAX);
    let mut told: Vec<String> = first.map(|one| phrases::plain(&one.describe())).collect();
    told.extend((changes.len() > DIFFERENCES_MAX).then(|| "more".to_owned()));
    Some(format!(
        "the state that was restored in #{} differs from the one at the snapshot in #{}: {}",
        past.event(restored).seq,
        past.event(taken).seq,
        listed(&told)
    ))
}

/// Returns whether this event is a compaction, and the node has completed no sync since it took its latest snapshot.
pub(crate) fn is_compacted_early(steps: &Steps<'_>, row: Row) -> bool {
    let events = &steps.timeline.events;
    let compaction = &events[row];
    // Some nodes report a snapshot only once the disk has it, so in steps with these triggers it may be durable
    // already.
    if compaction.kind != "compact" || matches!(&*events[steps.root(row)].kind, "sync" | "worked" | "restart") {
        return false;
    }
    let latest_first = || events[..row].iter().rev().filter(|event| event.node == compaction.node);
    let latest = latest_first().find(|event| matches!(&*event.kind, "snapshot" | "sync" | "restart"));
    if latest.is_none_or(|event| event.kind != "snapshot") {
        return false;
    }
    // The snapshot before the latest, which is durable, may cover all that the compaction drops.
    let mut snapshots = latest_first().filter(|event| matches!(&*event.kind, "snapshot" | "install"));
    snapshots.nth(1).and_then(|event| event.fields.number("index")) < compaction.fields.number("index")
}
