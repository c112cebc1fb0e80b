//! A node's log in memory, as far as it was reported. The node's own snapshots do not shorten it.

use checker::properties::EntryMark;
use simulator::internal::trace::events::RetainedLog;
use simulator::trace::events::LogMark;
use std::collections::VecDeque;

#[derive(Clone, Debug)]
pub(super) struct HeldLog {
    /// The snapshot that the node booted from or installed last.
    pub(super) start: LogMark,
    pub(super) entries: Vec<EntryMark>,
}

impl HeldLog {
    pub(super) fn last(&self) -> u64 {
        self.start.index + self.entries.len() as u64
    }

    pub(super) fn get(&self, index: u64) -> Option<&EntryMark> {
        self.entries.get(index.checked_sub(self.start.index + 1)? as usize)
    }

    pub(super) fn to_trace(&self) -> RetainedLog {
        RetainedLog::new(self.start, self.entries.iter().map(|entry| entry.term))
    }

    /// Restarts the log at a snapshot whose last entry is `last`. The node says that it keeps one entry after the
    /// snapshot for each of `terms`. Returns the further entries that continued the snapshot, which the node has
    /// dropped.
    pub(super) fn install(&mut self, last: LogMark, terms: Vec<u64>) -> VecDeque<EntryMark> {
        // The entries after a snapshot continue it only if the log has its last entry (Raft paper, section 7).
        let is_held = last == self.start || self.get(last.index).is_some_and(|entry| entry.term == last.term);
        let mut tail: VecDeque<_> = self
            .entries
            .drain(..)
            .filter(|entry| is_held && entry.index > last.index)
            .collect();
        self.start = last;
        for (index, term) in (last.index + 1..).zip(terms) {
            // If the node claims an entry that does not continue the snapshot, a placeholder stands for it. The
            // property `index-order` reports that mistake at the node's next append.
            let placeholder = EntryMark { index, term, digest: 0 };
            self.entries.push(tail.pop_front().unwrap_or(placeholder));
        }
        tail
    }
}
