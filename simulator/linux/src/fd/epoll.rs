//! The interests of an `epoll`, and which of them have something to report.

use super::table::Fd;
use super::{File, OpenFile, Poller};
use crate::abi::EpollEvent;
use crate::copy::Copier;
use crate::outcome::{Outcome, fail, require};
use rustix::io::Errno;
use std::cell::Cell;
use std::collections::BTreeMap;
use std::ops::Bound;
use std::rc::{Rc, Weak};

/// An interest is in a descriptor together with the ID of its file. It lasts as long as that, even if `Fd` is closed.
type Key = (Fd, u64);

#[derive(Default)]
pub(crate) struct Epoll {
    interests: BTreeMap<Key, Interest>,
    /// The descriptor that was reported last. The next report begins after it, so that none is starved.
    last: Cell<i32>,
}

#[derive(Clone)]
struct Interest {
    file: Weak<OpenFile>,
    /// The events and the flags, and the program's own word for it.
    wanted: EpollEvent,
    is_reported: Cell<bool>,
    /// How many changes the file had at its last report.
    changes: Cell<Option<u64>>,
}

impl Interest {
    fn new(file: &Rc<OpenFile>, wanted: EpollEvent) -> Self {
        Self {
            file: Rc::downgrade(file),
            wanted,
            is_reported: Cell::new(false),
            changes: Cell::new(None),
        }
    }

    fn has_flag(&self, flag: i32) -> bool {
        self.wanted.events & flag as u32 != 0
    }

    /// Returns the events to report, if there are any, and the count of changes that they stand for.
    fn find_events(&self, poller: &mut Poller<'_>) -> Option<(u32, Option<u64>)> {
        let file = self.file.upgrade()?;
        let changes = poller.count_changes(&file);
        // epoll(7): an edge-triggered interest is reported again only after a change. One with `EPOLLONESHOT` needs
        // `EPOLL_CTL_MOD` first.
        let has_no_edge = self.has_flag(libc::EPOLLET) && changes.is_some() && self.changes.get() == changes;
        if has_no_edge || self.has_flag(libc::EPOLLONESHOT) && self.is_reported.get() {
            return None;
        }
        let events = poller.find_events(&file, self.wanted.events);
        (events != 0).then_some((events, changes))
    }
}

impl Epoll {
    pub(super) fn copy(&self, copier: &mut Copier<'_>) -> Self {
        let mut interests = BTreeMap::new();
        for (key, interest) in &self.interests {
            let mut copy = interest.clone();
            copy.file = copier.follow(&interest.file, OpenFile::copy);
            interests.insert(*key, copy);
        }
        Self {
            interests,
            last: self.last.clone(),
        }
    }

    pub(crate) fn add(&mut self, fd: Fd, file: &Rc<OpenFile>, wanted: EpollEvent) -> Outcome<()> {
        require(!self.interests.contains_key(&(fd, file.id)), Errno::EXIST)?;
        self.interests.insert((fd, file.id), Interest::new(file, wanted));
        Ok(())
    }

    pub(crate) fn modify(&mut self, fd: Fd, file: &Rc<OpenFile>, wanted: EpollEvent) -> Outcome<()> {
        let Some(interest) = self.interests.get_mut(&(fd, file.id)) else {
            return fail(Errno::NOENT);
        };
        // `EPOLL_CTL_MOD` rearms the interest, so a file that is ready is reported once more, even without a new edge.
        *interest = Interest::new(file, wanted);
        Ok(())
    }

    pub(crate) fn remove(&mut self, fd: Fd, file: &OpenFile) -> Outcome<()> {
        require(self.interests.remove(&(fd, file.id)).is_some(), Errno::NOENT)
    }

    /// Forgets the interests in files that have been closed.
    pub(crate) fn prune(&mut self) {
        self.interests.retain(|_, interest| interest.file.strong_count() > 0);
    }

    /// Returns whether it watches `other`, directly or through further epolls.
    pub(crate) fn leads_to(&self, other: &OpenFile) -> bool {
        let mut files = self.interests.values().filter_map(|interest| interest.file.upgrade());
        files.any(|open| open.id == other.id || matches!(&*open.file.borrow(), File::Epoll(it) if it.leads_to(other)))
    }

    pub(super) fn has_events(&self, poller: &mut Poller<'_>) -> bool {
        self.interests.values().any(|it| it.find_events(poller).is_some())
    }

    /// Returns up to `most` events, which count as reported from now on.
    pub(crate) fn report(&self, most: usize, poller: &mut Poller<'_>) -> Vec<EpollEvent> {
        let last: Key = (Fd(self.last.get()), u64::MAX);
        // epoll_wait(2): if more files are ready than fit, successive calls go round through them.
        let later = self.interests.range((Bound::Excluded(last), Bound::Unbounded));
        let mut reported = Vec::new();
        for ((fd, _), interest) in later.chain(self.interests.range(..=last)) {
            if reported.len() < most
                && let Some((events, changes)) = interest.find_events(poller)
            {
                interest.is_reported.set(true);
                interest.changes.set(changes);
                self.last.set(fd.0);
                reported.push(EpollEvent {
                    events,
                    ..interest.wanted
                });
            }
        }
        reported
    }
}
