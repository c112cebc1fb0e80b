// What the adapter calls in raft 0.7, on top of 0.1.0. That release expects a `Ready` to be durable before its messages
// are sent and its committed entries applied, so both are held back until `on_persist_ready`.

use eraftpb::ConfChangeV2;

#[derive(Default)]
struct Held {
    /// The number of the last `Ready`, and of the last durable one.
    number: u64,
    durable: u64,
    /// Committed entries, each with the number of its `Ready`, and the index of the last.
    entries: Vec<(u64, Entry)>,
    last: u64,
}

impl<T: Storage> RawNode<T> {
    pub fn has_ready(&self) -> bool {
        let is_due = self.held.entries.first().is_some_and(|held| held.0 <= self.held.durable);
        is_due || self.has_ready_since(Some(self.held.last))
    }

    pub fn ready(&mut self) -> Ready {
        let mut ready = self.ready_since(self.held.last);
        let held = &mut self.held;
        let (number, durable) = (held.number + 1, held.durable);
        (held.number, ready.number, held.last) = (number, number, self.raft.raft_log.committed);
        if !ready.snapshot.is_empty() {
            held.entries.clear();
        }
        let committed = ready.take_committed_entries();
        held.entries.extend(committed.into_iter().map(|entry| (number, entry)));
        let due = held.entries.extract_if(.., |held| held.0 <= durable);
        ready.committed_entries = Some(due.map(|held| held.1).collect());
        ready
    }

    pub fn on_persist_ready(&mut self, number: u64) {
        self.held.durable = number;
    }

    pub fn apply_single_change(&mut self, changes: &ConfChangeV2) -> Result<ConfState> {
        let mut change = ConfChange::new();
        (change.node_id, change.change_type) = (changes.changes[0].node_id, changes.changes[0].change_type);
        Ok(self.apply_conf_change(&change))
    }
}

impl Ready {
    pub fn take_committed_entries(&mut self) -> Vec<Entry> {
        self.committed_entries.take().unwrap_or_default()
    }
}
