//! Records when something has happened to a file. `epoll` finds its edges by that, and the order of its events.

use super::epoll::Sleepers;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::task::{Wake, Waker};

/// Returns a number above all earlier ones, and above 0. All runs of a process share the counter, so only the order of
/// two stamps of one kernel may decide anything.
pub(super) fn make_stamp() -> u64 {
    static NEXT: AtomicU64 = AtomicU64::new(1);
    NEXT.fetch_add(1, Relaxed)
}

/// The stamps of the changes in one direction.
#[derive(Debug)]
pub(super) struct Edges {
    /// The first change since an `epoll` has looked, or 0.
    first: AtomicU64,
    last: AtomicU64,
    /// Both directions share them.
    sleepers: Arc<Sleepers>,
}

impl Edges {
    fn new(sleepers: &Arc<Sleepers>) -> Self {
        Self {
            first: 0.into(),
            last: 0.into(),
            sleepers: Arc::clone(sleepers),
        }
    }

    fn copy(&self, sleepers: &Arc<Sleepers>) -> Self {
        Self {
            first: self.first.load(Relaxed).into(),
            last: self.last().into(),
            sleepers: Arc::clone(sleepers),
        }
    }

    fn note(&self) {
        let stamp = make_stamp();
        self.last.store(stamp, Relaxed);
        if self.first.load(Relaxed) == 0 {
            self.first.store(stamp, Relaxed);
        }
        self.sleepers.wake();
    }

    pub(super) fn last(&self) -> u64 {
        self.last.load(Relaxed)
    }

    /// Returns the first change after a stamp. If another `epoll` has looked since then, it may be a later one.
    pub(super) fn find_after(&self, stamp: u64) -> Option<u64> {
        [self.first.load(Relaxed), self.last()]
            .into_iter()
            .find(|it| *it > stamp)
    }
}

/// The changes of a file. As on Linux, new input is no edge for a writer, and new room is none for a reader.
#[derive(Debug)]
pub(crate) struct Changes {
    pub(super) input: Arc<Edges>,
    pub(super) room: Arc<Edges>,
}

impl Default for Changes {
    fn default() -> Self {
        let sleepers = Arc::default();
        Self {
            input: Arc::new(Edges::new(&sleepers)),
            room: Arc::new(Edges::new(&sleepers)),
        }
    }
}

impl Changes {
    pub(crate) fn copy(&self) -> Self {
        // All interests of a copied `epoll` begin awake.
        let sleepers = Arc::default();
        Self {
            input: Arc::new(self.input.copy(&sleepers)),
            room: Arc::new(self.room.copy(&sleepers)),
        }
    }

    pub(super) fn sleepers(&self) -> &Sleepers {
        &self.input.sleepers
    }

    /// Notes a change that concerns both readers and writers.
    pub(crate) fn note(&self) {
        self.note_input();
        self.note_room();
    }

    pub(crate) fn note_input(&self) {
        self.input.note();
    }

    pub(crate) fn note_room(&self) {
        self.room.note();
    }

    /// Says that an `epoll` has dealt with all changes so far.
    pub(super) fn acknowledge(&self) {
        self.input.first.store(0, Relaxed);
        self.room.first.store(0, Relaxed);
    }

    pub(crate) fn make_wakers(&self) -> Wakers {
        Wakers {
            input: Arc::clone(&self.input).into(),
            room: Arc::clone(&self.room).into(),
        }
    }
}

/// The sockets of `squall-net` announce changes to these.
pub(crate) struct Wakers {
    pub input: Waker,
    pub room: Waker,
}

impl Wake for Edges {
    fn wake(self: Arc<Self>) {
        self.note();
    }
}
