//! An instance of inotify(7): what it watches, and the events that nobody has read yet.
//!
//! Each event comes from the handler of a call, on this machine or on one that shares a volume with it. A watch knows
//! its file by the path that all views have for it, and follows it when it is renamed.

use super::{File, OpenFile};
use crate::copy::Copier;
use crate::fs::path::strip_folder;
use crate::outcome::{Outcome, require};
use libc::{
    IN_ATTRIB, IN_CREATE, IN_DELETE, IN_DELETE_SELF, IN_IGNORED, IN_ISDIR, IN_MOVE_SELF, IN_MOVED_FROM, IN_MOVED_TO,
};
use rustix::io::Errno;
use squall_base::spelling;
use squall_fs::MountTable;
use std::collections::{BTreeMap, VecDeque};
use std::rc::{Rc, Weak};

/// The default of `/proc/sys/fs/inotify/max_queued_events`.
pub(crate) const EVENTS_MAX: usize = 16_384;
/// The size of an event without its name, and what a name is padded to.
const HEADER_BYTES: usize = size_of::<libc::inotify_event>();

#[derive(Clone)]
struct Watch {
    path: String,
    mask: u32,
}

#[derive(Clone, Default)]
pub(crate) struct Inotify {
    watches: BTreeMap<i32, Watch>,
    last_watch: i32,
    /// Each as `read` gives it.
    events: VecDeque<Vec<u8>>,
}

impl Inotify {
    /// Returns the number of the watch. A file has one, however often it is added.
    pub(crate) fn add_watch(&mut self, path: String, mask: u32) -> Outcome<i32> {
        if let Some((number, watch)) = self.watches.iter_mut().find(|(_, watch)| watch.path == path) {
            require(mask & libc::IN_MASK_CREATE == 0, Errno::EXIST)?;
            // inotify_add_watch(2): the new mask replaces the old one, unless `IN_MASK_ADD` is set.
            let kept = if mask & libc::IN_MASK_ADD == 0 { 0 } else { watch.mask };
            watch.mask = kept | mask;
            return Ok(*number);
        }
        self.last_watch += 1;
        self.watches.insert(self.last_watch, Watch { path, mask });
        Ok(self.last_watch)
    }

    /// Returns whether there was such a watch.
    pub(crate) fn remove_watch(&mut self, number: i32) -> bool {
        let existed = self.watches.remove(&number).is_some();
        if existed {
            self.push(number, IN_IGNORED, 0, "");
        }
        existed
    }

    pub(crate) fn measure_input(&self) -> usize {
        self.events.iter().map(Vec::len).sum()
    }

    pub(super) fn has_events(&self) -> bool {
        !self.events.is_empty()
    }

    /// Takes as many whole events as fit.
    pub(crate) fn take(&mut self, room: usize) -> Outcome<Vec<u8>> {
        require(self.has_events(), Errno::AGAIN)?;
        let mut bytes = Vec::new();
        while let Some(event) = self.events.pop_front_if(|event| bytes.len() + event.len() <= room) {
            bytes.extend(event);
        }
        // inotify(7): a buffer that is too small for the next event gives `EINVAL`.
        require(!bytes.is_empty(), Errno::INVAL)?;
        Ok(bytes)
    }

    fn take_change(&mut self, change: &Change, cookie: u32) {
        match change {
            Change::Use { path, event } => {
                self.tell_parent(path, *event, 0);
                self.tell(path, *event, 0, "");
            }
            Change::Creation { path, kind } => self.tell_parent(path, IN_CREATE | kind, 0),
            Change::Removal { path, kind } => {
                self.tell_of_end(path, *kind);
                self.tell_parent(path, IN_DELETE | kind, 0);
            }
            Change::Renaming { from, to, kind } => {
                self.tell_parent(from, IN_MOVED_FROM | kind, cookie);
                self.tell_parent(to, IN_MOVED_TO | kind, cookie);
                // A file that had the new name is gone. Its watch must end before the others move there.
                self.tell_of_end(to, *kind);
                self.tell(from, IN_MOVE_SELF, 0, "");
                for watch in self.watches.values_mut() {
                    if let Some(rest) = strip_folder(&watch.path, from) {
                        watch.path = format!("{to}{rest}");
                    }
                }
            }
            Change::Overflow if self.watches.values().any(|it| MountTable::is_shared(&it.path)) => {
                self.push(-1, libc::IN_Q_OVERFLOW, 0, "");
            }
            Change::Overflow => {}
        }
    }

    /// Tells the watch of `path`, if there is one, of an event.
    fn tell(&mut self, path: &str, event: u32, cookie: u32, name: &str) {
        let Some((&number, watch)) = self.watches.iter().find(|(_, watch)| watch.path == path) else {
            return;
        };
        let is_wanted = watch.mask & event & libc::IN_ALL_EVENTS != 0;
        // inotify(7): a watch ends with its file, or after one event if it has `IN_ONESHOT`. `IN_IGNORED` follows.
        let is_last = event == IN_DELETE_SELF || is_wanted && watch.mask & libc::IN_ONESHOT != 0;
        if is_wanted {
            self.push(number, event, cookie, name);
        }
        if is_last {
            self.remove_watch(number);
        }
    }

    /// Tells the watch of the directory in which `path` lies.
    fn tell_parent(&mut self, path: &str, event: u32, cookie: u32) {
        match path.rsplit_once('/') {
            Some((_, "")) | None => {}
            Some(("", name)) => self.tell("/", event, cookie, name),
            Some((parent, name)) => self.tell(parent, event, cookie, name),
        }
    }

    /// Ends the watch of a file that has lost its name. A file first loses a link, but a directory does not.
    fn tell_of_end(&mut self, path: &str, kind: u32) {
        if kind != IN_ISDIR {
            self.tell(path, IN_ATTRIB, 0, "");
        }
        self.tell(path, IN_DELETE_SELF, 0, "");
    }

    fn push(&mut self, number: i32, event: u32, cookie: u32, name: &str) {
        // inotify(7): a full queue drops events, and says so with the watch descriptor -1.
        let event = if self.events.len() < EVENTS_MAX {
            encode(number, event, cookie, name)
        } else {
            encode(-1, libc::IN_Q_OVERFLOW, 0, "")
        };
        // Linux drops an event that equals the one before, which also leaves one notice of an overflow.
        if self.events.back() != Some(&event) {
            self.events.push_back(event);
        }
    }
}

fn encode(number: i32, event: u32, cookie: u32, name: &str) -> Vec<u8> {
    let name = spelling::to_bytes(name);
    let name_len = match name.len() {
        0 => 0,
        len => (len + 1).next_multiple_of(HEADER_BYTES),
    };
    let mut bytes = bytemuck::cast_slice(&[number as u32, event, cookie, name_len as u32]).to_vec();
    bytes.extend(name);
    bytes.resize(HEADER_BYTES + name_len, 0);
    bytes
}

/// What has happened to a file, which has its [global path](MountTable::to_global). `kind` is `IN_ISDIR` for a
/// directory, and otherwise 0.
#[derive(Clone)]
pub(crate) enum Change {
    /// It was opened, read, changed or closed.
    Use {
        path: String,
        event: u32,
    },
    Creation {
        path: String,
        kind: u32,
    },
    Removal {
        path: String,
        kind: u32,
    },
    Renaming {
        from: String,
        to: String,
        kind: u32,
    },
    /// Another machine has made more changes than could be kept.
    Overflow,
}

impl Change {
    /// Returns whether a machine must learn of it, whose watches of shared files want these events.
    pub(crate) fn concerns(&self, watched: u32) -> bool {
        match self {
            Self::Use { path, event } => event & watched & libc::IN_ALL_EVENTS != 0 && MountTable::is_shared(path),
            Self::Creation { path, .. } | Self::Removal { path, .. } => watched != 0 && MountTable::is_shared(path),
            // Open files and working directories follow it too.
            Self::Renaming { from, .. } => MountTable::is_shared(from),
            Self::Overflow => true,
        }
    }
}

/// All instances of a node.
#[derive(Default)]
pub(crate) struct Watchers {
    instances: Vec<Weak<OpenFile>>,
    /// It joins the two events of a renaming.
    last_cookie: u32,
    /// The events that other machines want of shared files, and the changes of this event that concern them.
    pub watched_elsewhere: u32,
    for_others: Vec<Change>,
}

impl Watchers {
    pub(crate) fn copy(&self, copier: &mut Copier<'_>) -> Self {
        Self {
            instances: copier.copy_files(&self.instances),
            for_others: self.for_others.clone(),
            ..*self
        }
    }

    pub(crate) fn add(&mut self, instance: &Rc<OpenFile>) {
        self.instances.retain(|instance| instance.strong_count() > 0);
        self.instances.push(Rc::downgrade(instance));
    }

    pub(crate) fn seen_from<'a>(&'a mut self, mounts: &'a MountTable) -> Announcer<'a> {
        Announcer { watchers: self, mounts }
    }

    /// Returns the events that any watch of a shared file wants.
    pub(crate) fn find_shared_events(&self) -> u32 {
        let mut events = 0;
        for open in self.instances.iter().filter_map(Weak::upgrade) {
            if let File::Inotify(inotify) = &*open.file.borrow() {
                let shared = inotify.watches.values().filter(|it| MountTable::is_shared(&it.path));
                events = shared.fold(events, |events, watch| events | watch.mask);
            }
        }
        events
    }

    pub(crate) fn take_for_others(&mut self) -> Vec<Change> {
        std::mem::take(&mut self.for_others)
    }

    /// Tells the watches of this machine.
    pub(crate) fn deliver(&mut self, change: &Change) {
        self.last_cookie += u32::from(matches!(change, Change::Renaming { .. }));
        for open in self.instances.iter().filter_map(Weak::upgrade) {
            if let File::Inotify(inotify) = &mut *open.file.borrow_mut() {
                let before = inotify.events.len();
                inotify.take_change(change, self.last_cookie);
                if inotify.events.len() > before {
                    open.changes.note();
                }
            }
        }
    }
}

/// Announces changes by the paths of one view.
pub(crate) struct Announcer<'a> {
    watchers: &'a mut Watchers,
    mounts: &'a MountTable,
}

impl Announcer<'_> {
    /// Returns whether anybody may care for a change.
    pub(crate) fn has_audience(&self) -> bool {
        !self.watchers.instances.is_empty() || self.mounts.has_volumes()
    }

    /// Announces that a file was opened, read, changed or closed.
    pub(crate) fn announce(self, path: &str, event: u32) {
        self.send(path, |path| Change::Use { path, event });
    }

    pub(crate) fn announce_creation(self, path: &str, kind: u32) {
        self.send(path, |path| Change::Creation { path, kind });
    }

    pub(crate) fn announce_removal(self, path: &str, kind: u32) {
        self.send(path, |path| Change::Removal { path, kind });
    }

    pub(crate) fn announce_renaming(self, from: &str, to: &str, kind: u32) {
        // rename(2) does nothing if both names are the same.
        if from != to {
            let to = self.mounts.to_global(to);
            self.send(from, |from| Change::Renaming { from, to, kind });
        }
    }

    fn send(self, path: &str, make: impl FnOnce(String) -> Change) {
        if !self.has_audience() {
            return;
        }
        let change = make(self.mounts.to_global(path));
        self.watchers.deliver(&change);
        // One more than fits makes the others report an overflow.
        if change.concerns(self.watchers.watched_elsewhere) && self.watchers.for_others.len() <= EVENTS_MAX {
            self.watchers.for_others.push(change);
        }
    }
}
