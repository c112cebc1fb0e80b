//! Where a node's state came from, and what it gave up too soon: snapshots, and the compactions that rest on them.
//!
//! A node that installs a snapshot inherits whatever its maker put in or left out, so the story follows the snapshot
//! back to the step that took it.

use super::changes::compare_states;
use super::evidence::Evidence;
use super::past::Past;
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
    let by_itself = |node: usize| {
        let state = past.state(node);
        let remark = format!(
            "{} built its state from the log alone, with no snapshot",
            past.name(node)
        );
        // The first schema of traces does not say what a node recovered.
        let is_known = state.is_up() && !past.scene.timeline.header.is_first_schema();
        Evidence::new([], (is_known && state.applied > 0).then_some(remark))
    };
    let origins = origins.into_iter().zip(nodes);
    origins
        .map(|(origin, node)| origin.unwrap_or_else(|| by_itself(*node)))
        .collect()
}

/// Follows the snapshot from which a node last restored its state, if it did.
fn trace_snapshot(past: Past<'_>, node: usize) -> Option<Evidence> {
    let row = past.since_start(node, &["install", "recovered"]).next()?;
    let (event, step) = (past.event(row), past.scene.steps.root(row));
    let (index, holder, how) = match event.read::<Recovered>() {
        Some(recovered) => (recovered.snapshot.index, Some(node), "read from its disk"),
        None => (event.fields.number("index")?, past.peer_of(step), "installed"),
    };
    (index > 0).then_some(())?;
    let taken = holder.and_then(|holder| {
        let mut snapshots = past.until(row).latest(holder, &["snapshot"]);
        let taken = snapshots.find(|row| past.event(*row).fields.number("index") == Some(index))?;
        Some((holder, past.scene.steps.root(taken)))
    });
    let maker = taken.map_or_else(String::new, |(holder, taken)| {
        format!("; {} took it in #{}", past.name(holder), past.event(taken).seq)
    });
    let remark = format!(
        "{}'s state rests on a snapshot up to entry {index}, which it {how} in #{}{maker}",
        past.name(node),
        past.event(step).seq
    );
    let mut found = Evidence::new(taken.map(|(_, row)| row).into_iter().chain([row]), Some(remark));
    found
        .remarks
        .extend(taken.and_then(|(_, taken)| compare_restored(past, taken, step)));
    Some(found)
}

/// Compares the state that a node shows on restoring a snapshot with the one that its maker showed on taking it, if
/// both had applied the same entries.
fn compare_restored(past: Past<'_>, taken: Row, restored: Row) -> Option<String> {
    const DIFFERENCES_MAX: usize = 3;
    let read = |root: Row| {
        let (node, end) = (past.node_of(root)?, past.scene.steps.end(root));
        Some((
            past.until(end).state(node).applied,
            past.scene.timeline.state_at(node, end)?,
        ))
    };
    let ((applied, before), (its_applied, after)) = (read(taken)?, read(restored)?);
    let mut changes = compare_states(&before, &after);
    (applied == its_applied && !changes.is_empty()).then_some(())?;
    sort::by_any_key(&mut changes, |change| !change.is_backward());
    let mut told: Vec<String> = changes
        .iter()
        .take(DIFFERENCES_MAX)
        .map(|one| phrases::plain(&one.describe()))
        .collect();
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
    // A node may report its snapshot only when the disk has it.
    if compaction.kind != "compact" || matches!(&*events[steps.root(row)].kind, "sync" | "worked" | "restart") {
        return false;
    }
    let own = events[..row].iter().rev().filter(|event| event.node == compaction.node);
    let mut marks = own.filter(|event| matches!(&*event.kind, "snapshot" | "sync" | "restart"));
    // An earlier snapshot, which is durable, may be all that the compaction needs.
    let is_needed = |index| {
        let own = events[..row].iter().rev().filter(|event| event.node == compaction.node);
        let mut earlier = own
            .filter(|event| matches!(&*event.kind, "snapshot" | "install"))
            .skip(1);
        earlier.next().and_then(|event| event.fields.number("index")) < index
    };
    marks.next().is_some_and(|event| event.kind == "snapshot") && is_needed(compaction.fields.number("index"))
}
