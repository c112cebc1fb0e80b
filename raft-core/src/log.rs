//! The in-memory log (paper, figure 2 and section 5.3). It knows nothing about leadership or the disk, which `writes`
//! tracks.

use crate::bugs::Planted;
use crate::types::{Content, Entry, EntryId, Index, Term};
use alloc::collections::VecDeque;
use alloc::vec::Vec;

/// The entries after `start` up to `last_index`, without gaps and with non-decreasing terms. Earlier entries have been
/// compacted.
#[derive(Clone, Debug, Default, Hash)]
pub struct Log {
    /// The entry just before the first; the default if nothing was compacted.
    start: EntryId,
    /// The entry of index `i` is at position `i - start.index - 1`.
    entries: VecDeque<Entry>,
    planted: Planted,
}

/// The changes made by [`Log::merge`].
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) struct Merged {
    /// The first entry that was removed because it conflicted.
    pub(crate) truncated: Option<Index>,
    /// The first entry that was appended.
    pub(crate) appended: Option<Index>,
}

impl Log {
    pub(crate) fn restore(start: EntryId, entries: Vec<Entry>, planted: Planted) -> Self {
        let contiguous = entries
            .iter()
            .zip(start.index + 1..)
            .all(|(entry, index)| entry.index == index);
        assert!(contiguous, "a restored log must continue after its start without gaps");
        assert!(
            entries.is_sorted_by_key(|entry| entry.term),
            "terms in a restored log must never decrease"
        );
        assert!(
            entries.first().is_none_or(|entry| entry.term >= start.term),
            "nor after its start"
        );
        Self {
            start,
            entries: entries.into(),
            planted,
        }
    }

    /// The entry just before the first; the default if nothing was compacted.
    #[must_use]
    pub fn start(&self) -> EntryId {
        self.start
    }

    /// The index of the last entry, or that of the start if there are no entries.
    #[must_use]
    #[inline(always)]
    pub fn last_index(&self) -> Index {
        self.start.index + self.entries.len() as Index
    }

    /// Returns the term of the entry at `index`, which may be the start. Returns `None` if it is compacted or past the
    /// end.
    #[must_use]
    #[inline]
    pub fn term(&self, index: Index) -> Option<Term> {
        if index == self.start.index {
            return Some(self.start.term);
        }
        self.entry(index).map(|entry| entry.term)
    }

    #[inline(always)]
    fn position(&self, index: Index) -> Option<usize> {
        usize::try_from(index.checked_sub(self.start.index + 1)?).ok()
    }

    /// The entry at `index`, if there is one.
    #[must_use]
    #[inline]
    pub fn entry(&self, index: Index) -> Option<&Entry> {
        self.entries.get(self.position(index)?)
    }

    /// The entries from index `from` to the end.
    ///
    /// # Panics
    /// If the entry at `from` was compacted.
    #[inline(always)]
    pub fn from(&self, from: Index) -> impl ExactSizeIterator<Item = &Entry> {
        let at = self
            .position(from)
            .expect("only entries that were not compacted can be read");
        self.entries.range(at.min(self.entries.len())..)
    }

    /// Returns the entries starting at `from` that fit into one message, and their size in bytes. The batch has at most
    /// `max_entries` entries and `max_bytes` bytes, but always includes the first entry, however large.
    #[inline(always)]
    pub(crate) fn batch(&self, from: Index, max_entries: usize, max_bytes: usize) -> (Vec<Entry>, usize) {
        let entries = self.from(from);
        let mut batch = Vec::with_capacity(entries.len().min(max_entries));
        let mut bytes = 0;
        for entry in entries.take(max_entries) {
            let size = entry.content.size();
            if bytes + size > max_bytes && !batch.is_empty() {
                mutate!(self, BatchGap, break => continue);
            }
            bytes += size;
            batch.push(entry.clone());
        }
        (batch, bytes)
    }

    /// Returns the id of the entry at `index`, which must exist.
    #[inline]
    pub(crate) fn id(&self, index: Index) -> EntryId {
        let term = self.term(index).expect("the entry is in the log");
        EntryId { term, index }
    }

    /// Returns the id of the last entry, which voters use to compare logs (paper, section 5.4.1).
    #[must_use]
    pub fn last(&self) -> EntryId {
        self.id(self.last_index())
    }

    /// Appends a leader's new entry and returns its index.
    pub(crate) fn append(&mut self, term: Term, content: Content) -> Index {
        let index = self.last_index() + 1;
        self.push(Entry { index, term, content });
        index
    }

    #[inline(always)]
    fn push(&mut self, entry: Entry) {
        assert_follows(entry.index, self.last_index());
        let last_term = self.entries.back().map_or(self.start.term, |last| last.term);
        assert!(entry.term >= last_term, "terms in a log never decrease");
        self.entries.push_back(entry);
    }

    /// Merges a leader's `entries`, which follow `prev_index`; the logs must agree up to there. Entries already present
    /// are left alone. A conflicting entry is removed along with all that follow it (paper, section 5.3; figure 2,
    /// AppendEntries 3 and 4).
    #[inline(always)]
    pub(crate) fn merge(&mut self, prev_index: Index, entries: &mut Vec<Entry>) -> Merged {
        assert!(
            entries.first().is_none_or(|first| first.index == prev_index + 1),
            "the entries follow the one at {prev_index}"
        );
        let mut merged = Merged::default();
        mutate!(self, TruncateUnconditionally, () => if self.last_index() > prev_index {
            merged.truncated = Some(prev_index + 1);
            self.truncate(prev_index + 1);
        });
        for entry in entries.drain(..) {
            let index = entry.index;
            let term = self.term(index);
            if term == Some(entry.term) {
                continue;
            }
            merged.appended = merged.appended.or(Some(index));
            if term.is_some() {
                merged.truncated = merged.truncated.or(Some(index));
                mutate!(self, AppendWithoutTruncate, self.truncate(index) => {
                    self.replace(entry);
                    continue;
                });
            }
            self.push(entry);
        }
        merged
    }

    fn truncate(&mut self, from: Index) {
        let at = self.position(from).expect("only entries that are there are truncated");
        self.entries.truncate(at);
    }

    /// The planted bug `AppendWithoutTruncate`: keeps the entries after the conflicting one.
    #[cfg(feature = "bugs")]
    fn replace(&mut self, entry: Entry) {
        let at = self.position(entry.index).expect("the conflicting entry is there");
        self.entries[at] = entry;
    }

    /// Removes the entries up to `index`.
    pub(crate) fn compact(&mut self, index: Index) {
        if index > self.start.index {
            let start = self.id(index);
            let at = self.position(index).expect("the entry is after the start");
            self.entries.drain(..=at);
            self.start = start;
        }
    }

    /// Removes all entries; the log continues after `start`, the last entry of a snapshot.
    pub(crate) fn reset(&mut self, start: EntryId) {
        self.entries.clear();
        self.start = start;
    }

    /// Returns the last entry at or before `index` whose term is at most `term`, but never one before the start. Past
    /// that entry, this log cannot agree with a log that has an entry of `term` at `index`. Both sides of a rejected
    /// `AppendEntries` use this, so that each round trip skips whole terms (paper, end of section 5.3).
    #[must_use]
    pub fn agreement_bound(&self, EntryId { term, index }: EntryId) -> EntryId {
        let end = index.min(self.last_index()).saturating_sub(self.start.index) as usize;
        let (front, back) = self.entries.as_slices();
        let below = |entries: &[Entry]| entries.partition_point(|entry| entry.term <= term);
        let bound = match below(front) {
            whole if whole == front.len() => whole + below(back),
            part => part,
        };
        self.id(self.start.index + bound.min(end) as Index)
    }
}

#[inline(always)]
#[track_caller]
fn assert_follows(index: Index, last: Index) {
    assert!(
        index == last + 1,
        "an entry follows on the last one: entry {index} was appended after entry {last}"
    );
}

#[cfg(test)]
mod tests {
    use super::*;

    fn log(terms: &[Term]) -> Log {
        let mut log = Log::default();
        for term in terms {
            log.append(*term, Content::Noop);
        }
        log
    }

    fn entries(first: Index, terms: &[Term]) -> Vec<Entry> {
        let entry = |(term, index): (&Term, Index)| Entry {
            index,
            term: *term,
            content: Content::Noop,
        };
        terms.iter().zip(first..).map(entry).collect()
    }

    fn terms(log: &Log) -> Vec<Term> {
        log.from(1).map(|entry| entry.term).collect()
    }

    #[test]
    fn section_5_3_a_conflicting_entry_goes_with_all_that_follow_it() {
        let mut follower = log(&[1, 1, 2, 2, 2]);
        let merged = follower.merge(2, &mut entries(3, &[3]));
        assert_eq!(
            merged,
            Merged {
                truncated: Some(3),
                appended: Some(3)
            }
        );
        assert_eq!(terms(&follower), [1, 1, 3]);
    }

    #[test]
    fn section_5_3_an_old_request_does_not_remove_what_came_after_it() {
        let mut follower = log(&[1, 1, 1, 1]);
        let merged = follower.merge(1, &mut entries(2, &[1]));
        assert_eq!(
            merged,
            Merged {
                truncated: None,
                appended: None
            }
        );
        assert_eq!(terms(&follower), [1, 1, 1, 1]);
    }

    #[test]
    fn section_5_3_backtracking_skips_whole_terms() {
        // The follower of figure 7 (f): the leader's entry before the new ones is (10, term 6).
        let follower = log(&[1, 1, 1, 2, 2, 2, 3, 3, 3, 3, 3]);
        let leader = log(&[1, 1, 1, 4, 4, 5, 5, 6, 6, 6]);
        let hint = follower.agreement_bound(EntryId { term: 6, index: 10 });
        assert_eq!(hint, EntryId { term: 3, index: 10 });
        assert_eq!(leader.agreement_bound(hint), EntryId { term: 1, index: 3 });
    }

    #[test]
    fn a_batch_obeys_both_limits_but_always_moves() {
        let mut log = Log::default();
        for _ in 0..4 {
            log.append(1, Content::Command([0; 10].as_slice().into()));
        }
        let batch = |from, max_entries, max_bytes| {
            let (entries, bytes) = log.batch(from, max_entries, max_bytes);
            (entries.len(), bytes)
        };
        assert_eq!(batch(1, 3, 1000), (3, 30));
        assert_eq!(batch(1, 4, 20), (2, 20));
        assert_eq!(batch(2, 4, 1), (1, 10));
        assert_eq!(batch(5, 4, 1), (0, 0));
    }

    #[test]
    fn a_compacted_log_goes_on_after_its_start() {
        let mut log = log(&[1, 1, 2, 3]);
        log.compact(3);
        assert_eq!((log.start(), log.last_index()), (EntryId { term: 2, index: 3 }, 4));
        assert_eq!(
            (log.term(2), log.term(3), log.term(4), log.term(5)),
            (None, Some(2), Some(3), None)
        );
        assert_eq!(
            log.agreement_bound(EntryId { term: 1, index: 9 }),
            log.start(),
            "never before the start"
        );
        log.reset(EntryId { term: 5, index: 9 });
        assert_eq!((log.last_index(), log.append(5, Content::Noop)), (9, 10));
    }
}
