//! The interests of an `epoll`, and which of them have something to report.
//!
//! Linux keeps a list of ready interests, to which each is appended by its first event. Here an interest has a stamp
//! for its place in that list, which follows from the stamps of its file's changes.
//!
//! A wait polls only the interests that are *awake*. One that cannot become ready without a change of its file sleeps
//! until that change. This only saves time: polling it would have found nothing, and had no effect.

use super::changes::make_stamp;
use super::table::Fd;
use super::{ALWAYS, File, IN, INPUT_ENDED, OUT, OpenFile, Poller};
use crate::abi::EpollEvent;
use crate::copy::Copier;
use crate::outcome::{Outcome, fail, require};
use rustix::io::Errno;
use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::{Rc, Weak};
use std::sync::{self, Arc, Mutex, MutexGuard, PoisonError};

/// An interest is in a descriptor together with the ID of its file. It lasts as long as that, even if `Fd` is closed.
type Key = (Fd, u64);

/// The keys of the interests that are awake. A `Waker` adds to them, and must be `Sync`. No lock is ever contended.
type Awake = Mutex<BTreeSet<Key>>;

/// The interests that sleep until one file changes.
#[derive(Debug, Default)]
pub(super) struct Sleepers(Mutex<Vec<(sync::Weak<Awake>, Key)>>);

impl Sleepers {
    fn add(&self, awake: &Arc<Awake>, key: Key) {
        let mut sleepers = lock(&self.0);
        let awake = Arc::downgrade(awake);
        // `epoll_ctl` wakes an interest and leaves its entry here. So does closing the `epoll`.
        sleepers.retain(|(other, other_key)| other.strong_count() > 0 && !(other.ptr_eq(&awake) && *other_key == key));
        sleepers.push((awake, key));
    }

    pub(super) fn wake(&self) {
        for (awake, key) in lock(&self.0).drain(..) {
            if let Some(awake) = awake.upgrade() {
                lock(&awake).insert(key);
            }
        }
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[derive(Default)]
pub(crate) struct Epoll {
    interests: BTreeMap<Key, Interest>,
    /// It may also have keys of interests that have been removed.
    awake: Arc<Awake>,
}

#[derive(Clone)]
struct Interest {
    file: Weak<OpenFile>,
    /// The events and the flags, and the program's own word for it.
    wanted: EpollEvent,
    is_reported: Cell<bool>,
    /// The file's edges at its last report.
    edges: Cell<Option<[u64; 2]>>,
    place: Cell<Place>,
}

#[derive(Clone, Copy)]
enum Place {
    /// It is in the ready list, which is in the order of these stamps.
    Listed(u64),
    /// It was left out of the list at this stamp. The next change of its file puts it there.
    IdleSince(u64),
}

/// What an interest has to report, and the edges of its file that this stands for.
struct Ready {
    events: u32,
    edges: Option<[u64; 2]>,
}

impl Interest {
    /// Makes an interest that reports a ready file once, even without a new edge. It keeps any `earlier` place.
    fn new(file: &Rc<OpenFile>, wanted: EpollEvent, earlier: Option<u64>, poller: &mut Poller<'_>) -> Self {
        let now = make_stamp();
        let interest = Self {
            file: Rc::downgrade(file),
            wanted,
            is_reported: Cell::new(false),
            edges: Cell::new(None),
            place: Cell::new(Place::Listed(earlier.unwrap_or(now))),
        };
        // Looking also has a socket announce its next change.
        if interest.find_ready(poller).is_none() {
            interest.unlist(now);
        }
        interest
    }

    fn has_flag(&self, flag: i32) -> bool {
        self.wanted.events & flag as u32 != 0
    }

    /// Returns whether it may be reported for input, and whether for room, if its file has these `edges`.
    fn find_news(&self, edges: Option<[u64; 2]>) -> [bool; 2] {
        // epoll(7): an edge-triggered interest is reported again only after a change. One with `EPOLLONESHOT` needs
        // `EPOLL_CTL_MOD` first.
        match edges.zip(self.edges.get()) {
            _ if self.has_flag(libc::EPOLLONESHOT) && self.is_reported.get() => [false; 2],
            Some((now, before)) if self.has_flag(libc::EPOLLET) => [now[0] != before[0], now[1] != before[1]],
            _ => [true; 2],
        }
    }

    /// Returns whether an interest that has just been found not ready stays so until its file changes.
    fn can_sleep(&self, file: &OpenFile, poller: &mut Poller<'_>) -> bool {
        // The edges of a signalfd are no changes of the file.
        let awaits_edge = self.find_news(poller.find_edges(file)) == [false; 2];
        awaits_edge && !matches!(*file.file.borrow(), File::Signalfd(_)) || poller.announces_events(file)
    }

    fn find_ready(&self, poller: &mut Poller<'_>) -> Option<Ready> {
        let file = self.file.upgrade()?;
        let edges = poller.find_edges(&file);
        let [has_input_edge, has_room_edge] = self.find_news(edges);
        if !has_input_edge && !has_room_edge {
            return None;
        }
        let events = poller.find_events(&file, self.wanted.events);
        // An error or the end of a stream comes as input, and concerns every interest.
        let is_concerned = has_input_edge && (self.wanted.events & IN != 0 || events & (ALWAYS | INPUT_ENDED) != 0)
            || has_room_edge && self.wanted.events & OUT != 0;
        (events != 0 && is_concerned).then_some(Ready { events, edges })
    }

    /// Returns its place in the ready list, if it was there or its file has changed since.
    fn find_place(&self) -> Option<u64> {
        let since = match self.place.get() {
            Place::Listed(stamp) => return Some(stamp),
            Place::IdleSince(stamp) => stamp,
        };
        let changes = &self.file.upgrade()?.changes;
        let input = changes.input.find_after(since).filter(|_| self.wanted.events & IN != 0);
        let room = changes.room.find_after(since).filter(|_| self.wanted.events & OUT != 0);
        input.into_iter().chain(room).min()
    }

    fn unlist(&self, now: u64) {
        self.place.set(Place::IdleSince(now));
        if let Some(file) = self.file.upgrade() {
            file.changes.acknowledge();
        }
    }

    fn report(&self, ready: &Ready) -> EpollEvent {
        self.is_reported.set(true);
        self.edges.set(ready.edges);
        if self.has_flag(libc::EPOLLET | libc::EPOLLONESHOT) {
            self.unlist(make_stamp());
        } else {
            // epoll_wait(2): it goes to the end of the list, so successive calls go round through all that are ready.
            self.place.set(Place::Listed(make_stamp()));
        }
        EpollEvent {
            events: ready.events,
            ..self.wanted
        }
    }
}

impl Epoll {
    pub(super) fn copy(&self, copier: &mut Copier<'_>) -> Self {
        let interests = copier.copy_map(&self.interests, |interest, copier| Interest {
            file: copier.follow(&interest.file, OpenFile::copy),
            ..interest.clone()
        });
        let mut awake = BTreeSet::new();
        awake.extend(interests.keys());
        Self {
            awake: Arc::new(Mutex::new(awake)),
            interests,
        }
    }

    pub(crate) fn add(
        &mut self,
        fd: Fd,
        file: &Rc<OpenFile>,
        wanted: EpollEvent,
        poller: &mut Poller<'_>,
    ) -> Outcome<()> {
        require(!self.interests.contains_key(&(fd, file.id)), Errno::EXIST)?;
        self.interests
            .insert((fd, file.id), Interest::new(file, wanted, None, poller));
        lock(&self.awake).insert((fd, file.id));
        Ok(())
    }

    pub(crate) fn modify(
        &mut self,
        fd: Fd,
        file: &Rc<OpenFile>,
        wanted: EpollEvent,
        poller: &mut Poller<'_>,
    ) -> Outcome<()> {
        let Some(interest) = self.interests.get_mut(&(fd, file.id)) else {
            return fail(Errno::NOENT);
        };
        *interest = Interest::new(file, wanted, interest.find_place(), poller);
        lock(&self.awake).insert((fd, file.id));
        Ok(())
    }

    pub(crate) fn remove(&mut self, fd: Fd, file: &OpenFile) -> Outcome<()> {
        lock(&self.awake).remove(&(fd, file.id));
        require(self.interests.remove(&(fd, file.id)).is_some(), Errno::NOENT)
    }

    /// Forgets the interests in files that have been closed.
    pub(crate) fn prune(&mut self) {
        lock(&self.awake).retain(|key| {
            let is_open = self.interests.get(key).is_some_and(|it| it.file.strong_count() > 0);
            if !is_open {
                self.interests.remove(key);
            }
            is_open
        });
    }

    /// Returns whether it watches `other`, directly or through further epolls.
    pub(crate) fn leads_to(&self, other: &OpenFile) -> bool {
        let mut files = self.interests.values().filter_map(|interest| interest.file.upgrade());
        files.any(|open| open.id == other.id || matches!(&*open.file.borrow(), File::Epoll(it) if it.leads_to(other)))
    }

    /// Returns whether it has anything to report but the input of the file with the ID `drained`.
    pub(crate) fn has_events(&self, drained: Option<u64>, poller: &mut Poller<'_>) -> bool {
        lock(&self.awake).iter().any(|key @ (_, file)| {
            let ready = self.interests.get(key).and_then(|it| it.find_ready(poller));
            ready.is_some_and(|it| it.events & !IN != 0 || drained != Some(*file))
        })
    }

    /// Returns up to `most` events, which count as reported from now on, and the first descriptor that has input.
    pub(crate) fn report(&self, most: usize, poller: &mut Poller<'_>) -> (Vec<EpollEvent>, Option<Fd>) {
        let now = make_stamp();
        let mut list = Vec::new();
        lock(&self.awake).retain(|key| {
            let Some(interest) = self.interests.get(key) else {
                return false;
            };
            if let Some(ready) = interest.find_ready(poller) {
                // What changes without a stamp, such as a signalfd or another epoll, comes last.
                let place = interest.find_place().unwrap_or(now);
                interest.place.set(Place::Listed(place));
                list.push((place, key.0, interest, ready));
                return true;
            }
            interest.unlist(now);
            let Some(file) = interest.file.upgrade().filter(|file| interest.can_sleep(file, poller)) else {
                return true;
            };
            file.changes.sleepers().add(&self.awake, *key);
            false
        });
        list.sort_by_key(|(place, ..)| *place);
        list.truncate(most);
        let events = list.iter().map(|(.., interest, ready)| interest.report(ready));
        let readable = list.iter().find(|(.., ready)| ready.events & IN != 0);
        (events.collect(), readable.map(|(_, fd, ..)| *fd))
    }
}
