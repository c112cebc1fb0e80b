//! Which snapshot a node's state came from.
//!
//! A node that installs a snapshot inherits whatever its maker put in or left out, so the story follows the snapshot
//! back to the step that took it. A *step* is a trigger, its *root*, with all that a node did in response. `Past` is
//! the trace up to the explained event, and lists events latest first. `Evidence` is events and remarks for the story.

use super::changes::compare_states;
use super::past::{Evidence, Past};
use super::phrases;
use super::steps::listed;
use crate::timeline::Row;
use checker::internal::sort;
use simulator::internal::trace::events::Recovered;

/// Follows the snapshot from which a node last restored its state, if it did.
pub(crate) fn trace_snapshot(past: Past<'_>, node: usize) -> Option<Evidence> {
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
