//! What the search does about its memory: it empties caches, and foresees when its tables will double.
//!
//! `--memory` works only on Linux, and may stop the search at little more than half of its value. The search is
//! breadth-first, so `stopped … to depth 12` means that no run of fewer than 12 steps violates a property.

use super::Search;
use crate::growth;
use crate::system::System;

impl<S: System> Search<'_, S> {
    /// Empties the caches that have outgrown their limit. They only save work, and most of their entries belong to
    /// states that are long expanded.
    pub(super) fn trim_caches(&mut self) {
        if self.effective.len() > self.cached_max {
            self.effective.clear();
            self.arrivals.clear();
        }
        self.network.trim_cache(self.cached_max);
        self.judges.trim_cache(self.cached_max);
    }

    /// Returns the bytes that the tables and lists that are nearly full will take in addition when they move.
    pub(super) fn foresee_growth(&self) -> usize {
        let parts = [
            self.nodes.foresee_growth(),
            self.causes.foresee_growth(),
            self.messages.foresee_growth(),
            self.notes.foresee_growth(),
            self.network.foresee_growth(),
            self.judges.foresee_growth(),
            self.visited.foresee_growth(),
            growth::of_map(&self.changes),
            growth::of_map(&self.effective),
            growth::of_list(&self.acts),
            growth::of_list(&self.arrivals),
            growth::of_list(&self.origins),
        ];
        parts.into_iter().sum()
    }
}
