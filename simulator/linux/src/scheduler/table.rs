//! The threads of a node, in the order of their IDs.
//!
//! Each system call looks its thread up dozens of times, so the place of the latest one is tried first.

use crate::thread::{Thread, ThreadId};
use std::cell::Cell;

#[derive(Default)]
pub(super) struct ThreadTable {
    /// They are boxed, because a removal moves all later ones.
    sorted: Vec<(ThreadId, Box<Thread>)>,
    latest: Cell<usize>,
}

impl ThreadTable {
    #[inline]
    fn find_place(&self, id: ThreadId) -> Option<usize> {
        let latest = self.latest.get();
        match self.sorted.get(latest) {
            Some((other, _)) if *other == id => Some(latest),
            _ => self.search(id),
        }
    }

    #[inline(never)]
    fn search(&self, id: ThreadId) -> Option<usize> {
        let place = self.sorted.binary_search_by_key(&id, |(id, _)| *id).ok()?;
        self.latest.set(place);
        Some(place)
    }

    pub(super) fn get(&self, id: ThreadId) -> Option<&Thread> {
        Some(&self.sorted[self.find_place(id)?].1)
    }

    pub(super) fn get_mut(&mut self, id: ThreadId) -> Option<&mut Thread> {
        let place = self.find_place(id)?;
        Some(&mut self.sorted[place].1)
    }

    pub(super) fn insert(&mut self, id: ThreadId, thread: Thread) {
        let place = self.sorted.partition_point(|(other, _)| *other < id);
        self.sorted.insert(place, (id, Box::new(thread)));
    }

    pub(super) fn remove(&mut self, id: ThreadId) -> Option<Thread> {
        Some(*self.sorted.remove(self.find_place(id)?).1)
    }

    pub(super) fn iter(&self) -> impl ExactSizeIterator<Item = (ThreadId, &Thread)> {
        self.sorted.iter().map(|(id, thread)| (*id, &**thread))
    }

    pub(super) fn iter_mut(&mut self) -> impl Iterator<Item = (ThreadId, &mut Thread)> {
        self.sorted.iter_mut().map(|(id, thread)| (*id, &mut **thread))
    }
}
