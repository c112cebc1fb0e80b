//! The facts that `stat` gives of each kind of node. None depends on where or when the real machine has put a file.

use super::regular::Content;
use super::{Node, Vfs, proc};
use crate::abi::PAGE_BYTES;
use crate::outcome::Outcome;
use simulator::LocalTime;
use squall_base::spelling;
use squall_fs::{Entry, FileTime};
use std::fs::Metadata;
use std::time::Duration;

/// The size that the simulated disk seems to have.
pub(crate) const DISK_BYTES: u64 = 64 << 30;

/// The number of each place of files, as a device.
const DISK: u32 = 1;
const REAL: u32 = 2;
const MEMORY: u32 = 3;
const KERNEL: u32 = 4;

/// Tells the files of a node apart.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct FileKey {
    pub device: u32,
    pub inode: u64,
}

impl FileKey {
    /// Returns whether the file is on the shared disk.
    pub(crate) fn is_shared(self) -> bool {
        self.device == DISK && squall_fs::is_global((self.inode - show_inode(0)) as u32)
    }
}

pub(crate) struct Status {
    pub key: FileKey,
    /// With the kind of file.
    pub mode: u32,
    pub user: u32,
    pub group: u32,
    pub links: u32,
    pub len: u64,
    /// What it takes on the disk, if it may have holes.
    allocated: Option<u64>,
    /// The minor number of a device, whose major one is 1.
    pub minor: Option<u32>,
    pub accessed: Duration,
    pub modified: Duration,
    pub changed: Duration,
}

impl Status {
    /// Returns its size in the unit of `st_blocks`.
    pub(crate) fn count_blocks(&self) -> u64 {
        self.allocated.unwrap_or(self.len).div_ceil(512)
    }

    pub(crate) fn is(&self, kind: u32) -> bool {
        self.mode & libc::S_IFMT == kind
    }

    /// Returns whether the node's user has this access, which is a sum of `R_OK`, `W_OK` and `X_OK`.
    pub(crate) fn allows(&self, access: i32) -> bool {
        // The user may read what Squall may, but change nothing that is real.
        let granted = match self.key.device {
            REAL => self.mode >> 6 & 0o5 | if self.is(libc::S_IFDIR) { 0o2 } else { 0 },
            // capabilities(7): root may do anything, except to start a file that nobody may.
            DISK if self.user == 0 => 0o6 | u32::from(self.mode & 0o111 != 0 || self.is(libc::S_IFDIR)),
            _ => self.mode >> 6,
        };
        access as u32 & !granted == 0
    }
}

/// The root has the number 0, which to the C library means a removed entry.
pub(super) fn show_inode(inode: u32) -> u64 {
    u64::from(inode) + 2
}

/// Returns an inode for a path, by FNV-1a. It lies between those of open files and those of devices.
fn number_folder(path: &str) -> u64 {
    let hash = path.bytes().fold(0x811c_9dc5_u32, |hash, byte| {
        (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193)
    });
    1 << 40 | u64::from(hash)
}

/// Returns an inode for a real file, by FNV-1a. The dynamic loader takes two libraries with the same inode for one, so
/// it has 52 bits, which a number of JavaScript can still hold.
pub(super) fn number_path(path: &str) -> u64 {
    let hash = path.bytes().fold(0xcbf2_9ce4_8422_2325_u64, |hash, byte| {
        (hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3)
    });
    1 << 52 | (hash ^ hash >> 52) & ((1 << 52) - 1)
}

impl Node {
    /// Returns what it is on the simulated disk, if it is there.
    pub(crate) fn entry(&self) -> Option<Entry> {
        match self {
            Self::File(Content::Disk(handle)) => Some(Entry::File(handle.clone())),
            Self::File(Content::Real(real)) => Some(Entry::File(real.image.as_ref()?.handle.clone())),
            Self::Directory(folder) => folder.on_disk.map(Entry::Directory),
            _ => None,
        }
    }
}

impl Vfs<'_> {
    pub(crate) fn identify(&mut self, node: &Node) -> FileKey {
        let (device, inode) = match (node, node.entry()) {
            (_, Some(entry)) => (DISK, show_inode(entry.inode())),
            (Node::File(Content::Real(real)), _) => (REAL, self.kernel.files.real.number(&real.path, &real.metadata)),
            (Node::File(Content::Memory(file)), _) => (MEMORY, file.inode),
            (Node::Pipe(pipe), _) => (KERNEL, pipe.borrow().inode),
            (Node::Anonymous { inode, .. }, _) => (KERNEL, *inode),
            (Node::Device(device), _) => (KERNEL, device.inode()),
            // A walk such as that of `find` takes a folder with the inode of its parent for a loop.
            (Node::Directory(folder), _)
                if proc::is_kernels(&folder.path) || self.kernel.files.real.mounts.is_above_mount(&folder.path) =>
            {
                (KERNEL, number_folder(&folder.path))
            }
            _ => (KERNEL, 1),
        };
        FileKey { device, inode }
    }

    pub(crate) fn find_status(&mut self, node: &Node) -> Status {
        let started = self.kernel.identity.epoch;
        let pid = self.kernel.threads[self.thread].pid;
        // Files have no owners, so each seems to be the caller's.
        let (user, group) = self.kernel.processes.identify(pid, pid);
        let mut status = Status {
            key: self.identify(node),
            mode: 0,
            user,
            group,
            links: 1,
            len: 0,
            allocated: None,
            minor: None,
            accessed: started,
            modified: started,
            changed: started,
        };
        if let Some(entry) = node.entry() {
            self.describe_entry(&entry, &mut status);
            return status;
        }
        match node {
            Node::File(Content::Real(real)) => self.describe_real(&real.path, &real.metadata, &mut status),
            Node::File(content) => {
                status.len = self.measure(content);
                status.mode = libc::S_IFREG | 0o444;
                if let Content::Memory(file) = content {
                    status.mode = libc::S_IFREG | file.mode.get();
                }
            }
            Node::Directory(folder) => {
                status.mode = libc::S_IFDIR | 0o755;
                if let Some(metadata) = self.kernel.files.real.find_folder(&folder.path) {
                    self.describe_real(&folder.path, &metadata, &mut status);
                }
            }
            Node::Device(device) => {
                status.minor = device.minor();
                status.mode = status.minor.map_or(libc::S_IFIFO | 0o600, |_| libc::S_IFCHR | 0o666);
            }
            Node::Pipe(_) => status.mode = libc::S_IFIFO | 0o600,
            Node::Link(target) => {
                status.mode = libc::S_IFLNK | 0o777;
                status.len = spelling::to_bytes(target).len() as u64;
            }
            Node::Anonymous { kind, .. } => status.mode = kind | if *kind == 0 { 0o600 } else { 0o777 },
        }
        status
    }

    /// Sets the times that are given. Linux writes those out lazily, so this is no operation of the disk.
    pub(crate) fn set_times(&mut self, entry: &Entry, accessed: Option<FileTime>, modified: Option<FileTime>) {
        self.kernel.view_files().set_times(entry, accessed, modified);
    }

    /// Returns how many bytes are free, if a fault limits that.
    pub(crate) fn find_room(&mut self) -> Outcome<Option<u64>> {
        self.on_disk(async |files| files.find_room().await)
    }

    fn describe_entry(&self, entry: &Entry, status: &mut Status) {
        let facts = self.kernel.view_files().status(entry);
        let to_wall = |time: FileTime| match time {
            FileTime::Set(time) => time,
            // The time of a directory that the disk has had from the start.
            FileTime::Local(LocalTime::ZERO) => self.kernel.identity.epoch,
            FileTime::Local(time) => self.kernel.clock.to_wall(time),
        };
        status.mode = facts.mode;
        status.links = facts.links;
        status.len = if facts.is_directory() { PAGE_BYTES } else { facts.len };
        // The disk counts the bytes of the target's text, which has more if the target is not UTF-8.
        if facts.mode & libc::S_IFMT == libc::S_IFLNK
            && let Ok(target) = self.kernel.view_files().read_link(entry)
        {
            status.len = spelling::to_bytes(&target).len() as u64;
        }
        status.allocated = Some(facts.allocated);
        status.accessed = to_wall(facts.accessed);
        status.modified = to_wall(facts.modified);
        status.changed = to_wall(facts.changed);
    }

    fn describe_real(&mut self, path: &str, metadata: &Metadata, status: &mut Status) {
        status.key = FileKey {
            device: REAL,
            inode: self.kernel.files.real.number(path, metadata),
        };
        status.mode = self.kernel.files.real.show_mode(path, metadata);
        // Who owns a real file differs between machines, so all seem to be root's.
        status.user = 0;
        status.group = 0;
        // The size of a real folder depends on its file system and its history.
        status.len = if metadata.is_dir() { PAGE_BYTES } else { metadata.len() };
        // Python and Java compare this time with the one in their caches. That of a folder says nothing of the kind.
        if metadata.is_file() {
            status.modified = Duration::from_secs(self.kernel.files.real.show_time(path, metadata));
            status.accessed = status.modified;
            status.changed = status.modified;
        }
    }
}
