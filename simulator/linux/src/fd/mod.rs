//! What a descriptor stands for, and which events of `poll` that has.
//!
//! `table` has the descriptors of a process. The other modules each have one kind of file. Those that have a path are
//! in [`fs`](crate::fs).

mod changes;
pub(crate) mod epoll;
pub(crate) mod eventfd;
pub(crate) mod inotify;
pub(crate) mod pipe;
pub(crate) mod socket;
pub(crate) mod table;

pub(crate) use changes::{Changes, Wakers};

use crate::copy::Copier;
use crate::fs::device::Device;
use crate::fs::directory::OpenDirectory;
use crate::fs::regular::Regular;
use crate::process::Processes;
use crate::signal::SignalSet;
use crate::thread::Thread;
use crate::timer::Timerfd;
use epoll::Epoll;
use eventfd::Eventfd;
use inotify::Inotify;
use pipe::PipeEnd;
use socket::{Protocol, Socket};
use squall_net::sockets::Sockets;
use std::cell::{Cell, RefCell};
use std::collections::VecDeque;
use std::rc::Rc;
use std::sync::Arc;

// `poll` and `epoll` number their events alike.
pub(crate) const IN: u32 = (libc::EPOLLIN | libc::EPOLLRDNORM) as u32;
pub(crate) const OUT: u32 = (libc::EPOLLOUT | libc::EPOLLWRNORM) as u32;
pub(crate) const ERROR: u32 = libc::EPOLLERR as u32;
pub(crate) const HUNG_UP: u32 = libc::EPOLLHUP as u32;
pub(crate) const INPUT_ENDED: u32 = libc::EPOLLRDHUP as u32;
/// No event of Linux: a stream has more than a waiting `MSG_PEEK` has seen, or will get no more.
pub(crate) const MORE_INPUT: u32 = 1 << 20;
/// These are reported whether or not they were asked for.
pub(crate) const ALWAYS: u32 = ERROR | HUNG_UP;
/// The files without an inode of their own lack the second name of each event.
const PLAIN: u32 = (libc::EPOLLIN | libc::EPOLLOUT) as u32;

/// The flags of `open` that have done their work once the file is open.
const ONLY_FOR_OPENING: i32 = libc::O_CLOEXEC | libc::O_CREAT | libc::O_EXCL | libc::O_TRUNC | libc::O_NOCTTY;

pub(crate) enum File {
    Regular(Regular),
    Directory(OpenDirectory),
    Device(Device),
    Socket(Box<Socket>),
    Pipe(PipeEnd),
    Eventfd(Eventfd),
    Timerfd(Timerfd),
    /// With the signals that it reads.
    Signalfd(SignalSet),
    Epoll(Epoll),
    Inotify(Inotify),
    /// It allows nothing. It stands for a descriptor from before the run, or for a link that was opened with `O_PATH`.
    Blank,
}

impl File {
    /// Returns whether `epoll` can watch the file. A regular file or a directory is always ready, so it cannot.
    pub(crate) fn is_pollable(&self) -> bool {
        match self {
            Self::Regular(_) | Self::Directory(_) => false,
            Self::Device(device) => device.is_pollable(),
            _ => true,
        }
    }

    /// Follows the renaming of this file, or of a directory above it.
    pub(crate) fn follow_rename(&mut self, from: &str, to: &str) {
        match self {
            Self::Directory(directory) => directory.folder.follow_rename(from, to),
            Self::Regular(regular) => regular.follow_rename(from, to),
            _ => {}
        }
    }

    fn copy(&self, copier: &mut Copier<'_>) -> Self {
        match self {
            Self::Regular(regular) => Self::Regular(Regular {
                content: regular.content.copy(copier),
                path: regular.path.clone(),
                mounts: regular.mounts.clone(),
                ..*regular
            }),
            Self::Directory(directory) => Self::Directory(directory.clone()),
            Self::Device(device) => Self::Device(*device),
            Self::Socket(socket) => Self::Socket(Box::new(socket.copy(copier))),
            Self::Pipe(end) => Self::Pipe(end.copy(copier)),
            Self::Eventfd(eventfd) => Self::Eventfd(eventfd.clone()),
            Self::Timerfd(timerfd) => Self::Timerfd(timerfd.clone()),
            Self::Signalfd(signals) => Self::Signalfd(*signals),
            Self::Epoll(epoll) => Self::Epoll(epoll.copy(copier)),
            Self::Inotify(inotify) => Self::Inotify(inotify.clone()),
            Self::Blank => Self::Blank,
        }
    }
}

/// What is left of an [`OpenFile`] to which nothing refers any more.
pub(crate) struct ClosedFile {
    pub id: u64,
    pub file: File,
    pub was_writable: bool,
}

type Closed = Rc<RefCell<VecDeque<ClosedFile>>>;

/// What was opened once, and what all duplicates of its descriptor share: POSIX's open file description.
pub(crate) struct OpenFile {
    /// No other of its node has the same.
    pub id: u64,
    pub file: RefCell<File>,
    /// The flags of `open`, such as the access mode and `O_NONBLOCK`.
    pub flags: Cell<i32>,
    pub changes: Arc<Changes>,
    pub wakers: Wakers,
    closed: Closed,
}

impl OpenFile {
    pub(crate) fn copy(original: &Rc<Self>, copier: &mut Copier<'_>) -> Rc<Self> {
        let make = |copier: &mut Copier<'_>| {
            let changes = copier.copy_changes(&original.changes);
            Self {
                id: original.id,
                file: RefCell::new(File::Blank),
                flags: original.flags.clone(),
                wakers: changes.make_wakers(),
                changes,
                closed: Rc::clone(&copier.open_files.closed),
            }
        };
        // A socket may have been sent to itself.
        copier.share_in_steps(original, make, |copier, copy| {
            copy.file.replace(original.file.borrow().copy(copier));
        })
    }

    /// Has each `epoll` look at the file again. Call it if the program may change the file's events without an edge.
    pub(crate) fn wake_interests(&self) {
        self.changes.sleepers().wake();
    }

    pub(crate) fn has_flag(&self, flag: i32) -> bool {
        self.flags.get() & flag != 0
    }

    pub(crate) fn blocks(&self) -> bool {
        !self.has_flag(libc::O_NONBLOCK)
    }

    pub(crate) fn is_readable(&self) -> bool {
        self.flags.get() & libc::O_ACCMODE != libc::O_WRONLY && !self.has_flag(libc::O_PATH)
    }

    pub(crate) fn is_writable(&self) -> bool {
        self.flags.get() & libc::O_ACCMODE != libc::O_RDONLY && !self.has_flag(libc::O_PATH)
    }
}

impl Drop for OpenFile {
    /// Closing a file needs the kernel. The last reference may be anywhere, even in a message that nobody has read.
    fn drop(&mut self) {
        // An `epoll` forgets only those closed files whose interests are awake.
        self.wake_interests();
        let closed = ClosedFile {
            id: self.id,
            file: self.file.replace(File::Blank),
            was_writable: self.is_writable(),
        };
        self.closed.borrow_mut().push_back(closed);
    }
}

/// Opens the files of a node, and collects those to which nothing refers any more.
#[derive(Default)]
pub(crate) struct OpenFiles {
    ids: u64,
    closed: Closed,
}

impl OpenFiles {
    /// Returns the registry for a copy of the kernel, which has no file yet.
    pub(crate) fn begin_copy(&self) -> Self {
        Self {
            ids: self.ids,
            closed: Closed::default(),
        }
    }

    pub(crate) fn make_id(&mut self) -> u64 {
        self.ids += 1;
        self.ids
    }

    pub(crate) fn open(&mut self, file: File, flags: i32) -> Rc<OpenFile> {
        // The other end of these announces their changes.
        let changes = match &file {
            File::Pipe(end) => end.changes(),
            File::Socket(socket) => socket.changes(),
            _ => Arc::default(),
        };
        Rc::new(OpenFile {
            id: self.make_id(),
            file: RefCell::new(file),
            flags: Cell::new(flags & !ONLY_FOR_OPENING),
            wakers: changes.make_wakers(),
            changes,
            closed: Rc::clone(&self.closed),
        })
    }

    pub(crate) fn take_closed(&mut self) -> Option<ClosedFile> {
        self.closed.borrow_mut().pop_front()
    }
}

/// Finds the events of files, as one thread sees them.
pub(crate) struct Poller<'a> {
    sockets: &'a mut Sockets,
    processes: &'a Processes,
    thread: &'a Thread,
}

impl<'a> Poller<'a> {
    pub(crate) fn new(sockets: &'a mut Sockets, processes: &'a Processes, thread: &'a Thread) -> Self {
        Self {
            sockets,
            processes,
            thread,
        }
    }

    /// Returns those of the `wanted` events that a file has now. It also asks the sockets to announce the next change.
    pub(crate) fn find_events(&mut self, open: &OpenFile, wanted: u32) -> u32 {
        let events = match &*open.file.borrow() {
            // The host takes all output at once, so there is always room, and never anything to read.
            File::Device(device) if device.seems_pipe() => OUT,
            // POSIX: a regular file always polls as ready for reading and writing.
            File::Regular(_) | File::Directory(_) | File::Device(_) => IN | OUT,
            File::Socket(socket) => socket.find_events(self.sockets, &open.wakers),
            File::Pipe(end) => end.find_events(),
            File::Eventfd(eventfd) => eventfd.find_events() & PLAIN,
            File::Timerfd(timerfd) => flag(timerfd.expirations > 0, IN & PLAIN),
            // signalfd(2): the descriptor shows the signals of whichever thread polls it.
            File::Signalfd(signals) => {
                let pending = self.thread.pending.to_set() | self.processes[self.thread.pid].pending.to_set();
                flag(!(pending & *signals).is_empty(), IN & PLAIN)
            }
            File::Epoll(epoll) => flag(epoll.has_events(None, self), IN),
            File::Inotify(inotify) => flag(inotify.has_events(), IN),
            File::Blank => 0,
        };
        // poll(2): errors and hang-ups are reported even if nobody has asked for them.
        events & (wanted | ALWAYS)
    }

    /// Returns two numbers, which change with each edge of a file: one for its readers, and one for its writers. An
    /// epoll has no edges, and is reported while it has events.
    fn find_edges(&self, open: &OpenFile) -> Option<[u64; 2]> {
        match &*open.file.borrow() {
            File::Epoll(_) => None,
            File::Signalfd(_) => Some([self.processes.signals_sent; 2]),
            _ => Some([open.changes.input.last(), open.changes.room.last()]),
        }
    }

    /// Returns whether a file that has just been polled announces each new event, so that polling it again is of no use
    /// until then. If in doubt it does not.
    fn announces_events(&mut self, open: &OpenFile) -> bool {
        match &*open.file.borrow() {
            File::Eventfd(_) | File::Timerfd(_) => true,
            // A FIFO that is open in both directions hears only what concerns readers.
            File::Pipe(_) => !open.is_writable(),
            // Polling a connection that may run out of room asks its peer for a notice, and sets a retry timer.
            File::Socket(socket) if let Protocol::Tcp(tcp) = &socket.protocol => tcp.key().is_some_and(|key| {
                let connection = self.sockets.get(key);
                let has_room = connection.measure_unsent() == 0 && connection.options().send_bytes > 0;
                has_room && !connection.is_connecting && !connection.is_window_full()
            }),
            _ => false,
        }
    }

    /// Returns whether a wait for these events is over.
    pub(crate) fn has_any(&mut self, wanted: &[(Rc<OpenFile>, u32)]) -> bool {
        wanted.iter().any(|(open, events)| self.find_events(open, *events) != 0)
    }
}

/// Returns `events` if `is_set`, and otherwise none.
pub(crate) fn flag(is_set: bool, events: u32) -> u32 {
    if is_set { events } else { 0 }
}
