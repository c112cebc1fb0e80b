//! Follows the state that a system shows of its nodes, in its own terms. See `state` for the state that Squall
//! understands: roles, terms and logs.

use super::Row;
use crate::chronicle::Chronicle;
use serde_json::Value;

impl Chronicle {
    /// Rebuilds the state that the node with index `lane` shows after the event with index `row`. Returns `None` if the
    /// node is down or shows none, or if the trace does not tell.
    pub fn state_at(&self, lane: usize, row: Row) -> Option<Value> {
        let node = self.lanes.get(lane)?.node()?.0;
        // Most updates hold only changes. Go back to one that has the whole state, and apply them forward from there.
        // Also stop at a gap, where the trace had no room for the state, since nothing before it helps.
        let mut updates = Vec::new();
        for event in self.events.get(..=row)?.iter().rev() {
            if event.node != Some(node) {
                continue;
            }
            if matches!(&*event.kind, "crash" | "exit") {
                return None;
            }
            updates.extend(event.state_update());
            if updates
                .last()
                .is_some_and(|update| update.whole.is_some() || update.is_gap)
            {
                break;
            }
        }
        updates.iter().rev().fold(None, |state, update| update.apply(state))
    }
}
