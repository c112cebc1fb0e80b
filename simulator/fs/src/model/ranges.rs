//! A set of numbers that lie in few runs, such as the pages of a file that have room on the disk.

use std::collections::BTreeMap;
use std::ops::Range;

#[derive(Clone, Debug, Default)]
pub(super) struct Ranges {
    /// The end of each run by its start. No two touch.
    runs: BTreeMap<u64, u64>,
    count: u64,
}

/// Returns what two ranges share. Its start may lie past its end.
pub(super) fn intersect(one: &Range<u64>, other: &Range<u64>) -> Range<u64> {
    one.start.max(other.start)..one.end.min(other.end)
}

/// Returns the numbers of the blocks of this size that a range of bytes touches.
pub(super) fn list_blocks(bytes: &Range<u64>, size: u64) -> Range<u64> {
    bytes.start / size..bytes.end.div_ceil(size)
}

/// Widens a range of bytes to whole blocks of this size.
pub(super) fn widen(bytes: &Range<u64>, size: u64) -> Range<u64> {
    let blocks = list_blocks(bytes, size);
    blocks.start * size..blocks.end.saturating_mul(size)
}

impl Ranges {
    pub fn count(&self) -> u64 {
        self.count
    }

    pub fn count_runs(&self) -> u64 {
        self.runs.len() as u64
    }

    pub fn is_empty(&self) -> bool {
        self.count == 0
    }

    pub fn count_within(&self, range: Range<u64>) -> u64 {
        self.within(range).map(|run| run.end - run.start).sum()
    }

    /// Returns the parts of the runs that lie in `range`, in order.
    pub fn within(&self, range: Range<u64>) -> impl Iterator<Item = Range<u64>> {
        let before = self.runs.range(..range.start).next_back();
        let others = self.runs.range(range.start..range.end.max(range.start));
        let runs = before.into_iter().chain(others);
        runs.map(move |(start, end)| intersect(&(*start..*end), &range))
            .filter(|part| !part.is_empty())
    }

    /// Returns the first number of `range` that is not in the set.
    pub fn find_gap(&self, range: Range<u64>) -> Option<u64> {
        let first = self.within(range.clone()).next().filter(|run| run.start == range.start);
        Some(first.map_or(range.start, |run| run.end)).filter(|gap| *gap < range.end)
    }

    pub fn insert(&mut self, range: Range<u64>) {
        if range.is_empty() {
            return;
        }
        self.remove(range.clone());
        self.count += range.end - range.start;
        let end = self.runs.remove(&range.end).unwrap_or(range.end);
        match self.runs.range_mut(..range.start).next_back() {
            Some((_, before)) if *before == range.start => *before = end,
            _ => _ = self.runs.insert(range.start, end),
        }
    }

    pub fn remove(&mut self, range: Range<u64>) {
        if range.is_empty() {
            return;
        }
        while let Some((&start, &end)) = self.runs.range(..range.end).next_back()
            && end > range.start
        {
            self.runs.remove(&start);
            self.count -= end.min(range.end) - start.max(range.start);
            if start < range.start {
                self.runs.insert(start, range.start);
            }
            if range.end < end {
                self.runs.insert(range.end, end);
            }
        }
    }
}
