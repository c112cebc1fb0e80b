//! What paths lead to. A node sees its simulated disk first, then the files that the kernel makes up, and last some
//! real files, which it can only read.
//!
//! | module | what it owns |
//! |---|---|
//! | `path` | finding what a path means |
//! | `open` | finding or creating a file that is to be written |
//! | `disk` | carrying operations to the simulated disk, and waiting for its syncs |
//! | `real`, `proc`, `device`, `memory` | the other places at which a file may be |
//! | `mounts`, `checkout`, `observation` | fixed paths, what is hidden of real files, and what a node has seen |
//! | `image` | what a process in a container sees, and copying its files up |
//! | `real_tree`, `sharing` | a real folder as a volume, and the volumes that several machines use |
//! | `regular`, `directory`, `status` | the content of a file, a listing, and the facts of `stat`, wherever they are |
//! | `printed` | the limits on what jobs print |
//! | `sdk_file` | keeping assertions out of a program's buffers |
//! | `aio` | the contexts of kernel AIO |
//! | `locks` | `flock` and the locks of `fcntl` |
//! | `mappings`, `address_space` | simulated files that are mapped, and what Linux knows of a process's memory |
//! | `backing` | the real files that Linux maps in place of simulated ones |
//!
//! The commonly read files of `/proc` and `/sys` are made up. Counters that Squall does not keep are 0, and every
//! process seems to use 16 MiB.
//!
//! Files such as `/etc/hosts` are synthetic, and the directories above an executable seem empty.

pub(crate) mod address_space;
pub(crate) mod aio;
pub(crate) mod backing;
mod checkout;
pub(crate) mod device;
pub(crate) mod directory;
pub(crate) mod disk;
pub(crate) mod image;
pub(crate) mod locks;
pub(crate) mod mappings;
pub(crate) mod memory;
pub(crate) mod mounts;
pub(crate) mod observation;
pub(crate) mod open;
pub(crate) mod path;
mod printed;
mod proc;
pub(crate) mod real;
pub(crate) mod real_tree;
pub(crate) mod regular;
mod sdk_file;
pub(crate) mod sharing;
pub(crate) mod status;

use crate::copy::Copier;
use crate::fd::inotify::{Announcer, Watchers};
use crate::fd::pipe::Pipe;
use crate::fd::{File, OpenFile};
use crate::host::Host;
use crate::kernel::Kernel;
use crate::outcome::{Effect, Outcome, fail};
use crate::pid::Pid;
use crate::thread::ThreadId;
use backing::{Backing, Backings};
use device::Device;
use disk::PendingSync;
use locks::Locks;
use mappings::Mappings;
use memory::MemoryFiles;
use printed::Printed;
use real::RealFiles;
use regular::Content;
use rustix::io::Errno;
use sharing::{Share, SharedDisk};
use squall_fs::{Controller, Directory, Entry, LowerTree, Volume};
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::{Rc, Weak};
use std::sync::Arc;

/// The files of a node, as one system call sees them. It is a handler's only way to the simulated disk.
pub(crate) struct Vfs<'a> {
    kernel: &'a mut Kernel,
    host: &'a mut dyn Host,
    thread: ThreadId,
    /// A file of the simulated disk makes the call a scheduling point, and a real file makes it private.
    effect: &'a mut Effect,
    /// Whether the call has sent the node's pending packets, as it must before it changes the disk.
    has_flushed: &'a mut bool,
}

impl<'a> Vfs<'a> {
    pub(crate) fn new(
        kernel: &'a mut Kernel,
        host: &'a mut dyn Host,
        thread: ThreadId,
        effect: &'a mut Effect,
        has_flushed: &'a mut bool,
    ) -> Self {
        Self {
            kernel,
            host,
            thread,
            effect,
            has_flushed,
        }
    }

    /// Returns what tells inotify of the calling process's changes.
    pub(crate) fn watchers(&mut self) -> Announcer<'_> {
        self.kernel.announce_for(self.kernel.threads[self.thread].pid)
    }
}

impl Kernel {
    pub(crate) fn announce_for(&mut self, pid: Pid) -> Announcer<'_> {
        self.files.watchers.seen_from(&self.processes[pid].mounts)
    }
}

pub(crate) struct FileSystem {
    volume: Volume,
    share: Option<Share>,
    controller: Controller,
    syncs: Vec<PendingSync>,
    has_sync_ended: bool,
    mappings: Mappings,
    backings: Backings,
    printed: Printed,
    pub real: RealFiles,
    pub memory: MemoryFiles,
    pub aio: aio::Contexts,
    pub locks: Locks,
    pub watchers: Watchers,
    /// The pipes of the FIFOs that are open, by their inode.
    pub fifos: BTreeMap<u64, Weak<RefCell<Pipe>>>,
}

impl FileSystem {
    /// No sync may be under way.
    pub(crate) fn copy(&self, copier: &mut Copier<'_>, shared: Option<&SharedDisk>) -> Self {
        Self {
            fifos: copier.copy_map(&self.fifos, |pipe, copier| copier.follow(pipe, Pipe::copy)),
            volume: copier.volume.volume(),
            share: self.share.as_ref().zip(shared).map(|(share, disk)| share.copy(disk)),
            controller: self.controller.clone(),
            syncs: Vec::new(),
            mappings: self.mappings.copy(copier),
            backings: self.backings.clone(),
            real: self.real.clone(),
            memory: self.memory.copy(copier),
            aio: self.aio.copy(copier),
            locks: self.locks.clone(),
            watchers: self.watchers.copy(copier),
            ..*self
        }
    }

    /// Returns the root directory that the disk has for an image.
    pub(crate) fn mount_image(&self, tree: &Arc<LowerTree>, generation: u32) -> Directory {
        self.volume.mount_generation(tree, generation)
    }

    fn list_lenders(&self) -> squall_fs::Lenders {
        self.share.as_ref().map(Share::list_lenders).unwrap_or_default()
    }

    pub(crate) fn shared_volume(&self) -> Option<&Volume> {
        self.share.as_ref().map(Share::volume)
    }

    pub(crate) fn is_syncing(&self) -> bool {
        !self.syncs.is_empty()
    }

    fn list_backings(&self) -> impl Iterator<Item = &Backing> {
        let of_memory = self.memory.all.iter().map(|file| &file.backing);
        self.mappings.list_backings().chain(of_memory)
    }

    /// Returns whether a copy of this kernel has damaged the memory of its processes.
    pub(crate) fn has_lost_private_pages(&self) -> bool {
        self.list_backings().any(Backing::has_lost_private_pages)
    }

    pub(crate) fn new(volume: Volume, backings: Backings) -> Self {
        Self {
            volume,
            share: None,
            controller: Controller::default(),
            syncs: Vec::new(),
            has_sync_ended: false,
            mappings: Mappings::default(),
            backings,
            printed: Printed::default(),
            real: RealFiles::default(),
            memory: MemoryFiles::default(),
            aio: aio::Contexts::default(),
            locks: Locks::default(),
            watchers: Watchers::default(),
            fifos: BTreeMap::new(),
        }
    }
}

/// A directory. One of the same path may be both on the simulated disk and real.
#[derive(Clone)]
pub(crate) struct Folder {
    /// From the root, without `.` and `..`.
    pub path: String,
    pub on_disk: Option<Directory>,
}

impl Folder {
    pub(crate) fn root() -> Self {
        Self {
            path: "/".to_owned(),
            on_disk: Some(Directory::ROOT),
        }
    }

    /// Follows the renaming of a directory, which may be this one or one above it.
    pub(crate) fn follow_rename(&mut self, from: &str, to: &str) {
        if self.on_disk.is_some()
            && let Some(rest) = path::strip_folder(&self.path, from)
        {
            self.path = format!("{to}{rest}");
        }
    }
}

/// What a path or a descriptor leads to.
#[derive(Clone)]
pub(crate) enum Node {
    /// On the simulated disk, this may stand for a FIFO, a socket or a symbolic link: its mode says so.
    File(Content),
    Directory(Folder),
    Device(Device),
    Pipe(Rc<RefCell<Pipe>>),
    /// One that is not on the simulated disk, with its target.
    Link(String),
    /// What has no path and cannot be opened again, such as a socket. `kind` is that part of a mode.
    Anonymous {
        kind: u32,
        inode: u64,
    },
}

/// A node, and how `/proc` names it.
#[derive(Clone)]
pub(crate) struct Found {
    pub node: Node,
    pub path: String,
}

impl Found {
    pub(crate) fn of(open: &OpenFile) -> Self {
        let anonymous = |kind: u32, path: String| (Node::Anonymous { kind, inode: open.id }, path);
        let (node, path) = match &*open.file.borrow() {
            File::Regular(regular) => (Node::File(regular.content.clone()), regular.path.clone()),
            File::Directory(it) => (Node::Directory(it.folder.clone()), it.folder.path.clone()),
            File::Device(device) => (Node::Device(*device), device.path().to_owned()),
            File::Pipe(end) => (
                Node::Pipe(Rc::clone(&end.pipe)),
                format!("pipe:[{}]", end.pipe.borrow().inode),
            ),
            File::Socket(_) => anonymous(libc::S_IFSOCK, format!("socket:[{}]", open.id)),
            File::Eventfd(_) => anonymous(0, "anon_inode:[eventfd]".to_owned()),
            File::Timerfd(_) => anonymous(0, "anon_inode:[timerfd]".to_owned()),
            File::Signalfd(_) => anonymous(0, "anon_inode:[signalfd]".to_owned()),
            File::Epoll(_) => anonymous(0, "anon_inode:[eventpoll]".to_owned()),
            File::Inotify(_) => anonymous(0, "anon_inode:inotify".to_owned()),
            File::Blank => anonymous(libc::S_IFCHR, Device::Null.path().to_owned()),
        };
        Self { node, path }
    }

    /// Returns what `fsync` must make durable, or `None` if the file has nothing on the simulated disk.
    pub(crate) fn sync_entry(&self) -> Outcome<Option<Entry>> {
        match &self.node {
            Node::File(_) | Node::Directory(_) => Ok(self.node.entry()),
            Node::Device(device) if device.stands_for_file() => Ok(None),
            // fsync(2): pipes, sockets and other special files do not support synchronization.
            _ => fail(Errno::INVAL),
        }
    }

    /// Returns what inotify adds to an event of this file.
    pub(crate) fn kind_for_watchers(&self) -> u32 {
        match self.node {
            Node::Directory(_) => libc::IN_ISDIR,
            _ => 0,
        }
    }
}
