//! The file system of a node that runs a program: paths, links, sparse files, and what a crash leaves of them.
//! `docs/reference/crashes.md` states its rules.
//!
//! | module | what it owns |
//! |---|---|
//! | `files` | [`Files`], a task's view, with a method for each operation |
//! | `paths` | what a path means, and which of several errors comes first |
//! | `mounts` | the volumes that a view has mounted |
//! | `device` | carrying a task's operation to the node, which alone has the simulator's context |
//! | `model` | the `FileSystem`: its page cache, its disk, and the rules between them |
//!
//! As in ext4, a rename is saved by:
//!
//! - `fsync` or `fdatasync` of any directory, `sync`, `syncfs`, or `fsync` of the renamed file.
//! - Any write to another file and then `fsync`, or a write with `O_SYNC`.
//! - A write that extends a file or is the first to its page, and then any sync of that write.
//!
//! The rename may be lost after an overwrite and `fdatasync`, an overwrite with `O_DSYNC`, or a store to a written page
//! and `msync`. It may also be lost after `fsync` of an unchanged file, or `fdatasync` of the renamed one. A write
//! before the rename counts too, unless the journal has begun a new transaction since. It does so every 5 s, and at
//! each sync that commits it.
//!
//! Stores, timestamps and attributes differ from Linux:
//!
//! - A store to a mapping reaches the page cache at the end of each event. It succeeds on a full disk, where Linux
//!   sends `SIGBUS`. One `msync` across the mappings of several files syncs all files.
//! - A power cut always undoes a change of timestamps if ext4 could have. Reading changes none, as with `noatime`. A
//!   time before 1970 reads back as 0.
//! - There are no extended attributes, and a new directory does not inherit the set-group-ID bit.
//!
//! A file can have 16 TiB, and holes and pages of zeros take no memory. A path can have 4,095 bytes, 255 for each name,
//! and 40 symlinks.

#![expect(missing_docs, reason = "only Squall's own hosts use it")]

mod device;
mod files;
mod model;
mod mounts;
mod paths;

pub use device::{Controller, Device};
pub use files::Files;
pub use model::{
    LOANS_MAX, Lenders, LowerBody, LowerFile, LowerNode, LowerTree, Volume, VolumeCopy, is_global, is_shared,
};
pub use mounts::{Mount, MountTable, strip_folder};
pub use paths::normalize;

use simulator::LocalTime;
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::time::Duration;

pub const PAGE_BYTES: u64 = 4_096;
/// The bytes of one page of a file.
pub type Page = [u8; PAGE_BYTES as usize];
/// The greatest length of a file, as on ext4. Only the pages that were written take memory.
pub const FILE_BYTES_MAX: u64 = (16 << 40) - PAGE_BYTES;

/// The parts of a mode, as on Linux.
const KIND: u32 = 0o170_000;
pub const REGULAR: u32 = 0o100_000;
pub const DIRECTORY: u32 = 0o040_000;
pub const LINK: u32 = 0o120_000;

/// Each stands for an `errno`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FileError {
    NotFound,
    Exists,
    IsADirectory,
    NotADirectory,
    NotEmpty,
    NameTooLong,
    TooLarge,
    NoSpace,
    Io,
    Busy,
    Invalid,
    Loop,
    NotPermitted,
    CrossesMounts,
}

type Result<T> = std::result::Result<T, FileError>;

/// The number of a file or directory. No two of a run have the same.
type Inode = u32;

/// The identity of a directory, whatever its name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Directory(Inode);

impl Directory {
    pub const ROOT: Self = Self(0);
    /// `/tmp`, which many programs take for granted. Others use the root as their working directory, and expect it to
    /// be empty. So this is not listed, and gives way to anything that is created under its name.
    const TMP: Self = Self(u32::MAX >> 2);
}

/// An open file, or a symbolic link. Its clones are one *open file description*, as after `dup`.
#[derive(Clone, Debug)]
pub struct Handle(Arc<Description>);

#[derive(Debug)]
struct Description {
    inode: Inode,
    /// How many of the file's failed syncs it knows of.
    errors_seen: AtomicU64,
    /// A file without a name stays as long as anybody has a clone of this.
    _pin: Arc<()>,
}

#[derive(Clone, Debug)]
pub enum Entry {
    /// Anything but a directory. Its mode says what.
    File(Handle),
    Directory(Directory),
}

impl Entry {
    pub fn inode(&self) -> u32 {
        match self {
            Self::File(file) => file.inode(),
            Self::Directory(directory) => directory.0,
        }
    }
}

impl Handle {
    pub fn inode(&self) -> u32 {
        self.0.inode
    }

    /// Returns a handle that does not keep the file alive, and so is valid in every copy of the volume.
    #[must_use]
    pub fn unpinned(&self) -> Self {
        Self(Arc::new(Description {
            inode: self.inode(),
            errors_seen: 0.into(),
            _pin: Arc::default(),
        }))
    }
}

/// How a path is opened.
#[derive(Clone, Copy, Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "they are the flags of `open`")]
pub struct Opening {
    pub creates: bool,
    pub is_exclusive: bool,
    pub truncates: bool,
    pub needs_directory: bool,
    /// If the last name is a symbolic link, this opens the link itself.
    pub stops_at_link: bool,
    /// Of a new file, with its kind. By default it is a regular one that only its owner may change.
    pub mode: Option<u32>,
}

/// What a rename does if its target exists.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Renaming {
    Replaces,
    Fails,
    Exchanges,
}

/// What a sync covers.
#[derive(Clone, Debug)]
pub enum Extent {
    Whole(Entry),
    /// As for `msync` and `O_DSYNC`: the data, and what is needed to read it.
    Part(Handle, Range<u64>),
    /// As for `O_SYNC`, which also saves the file's times and mode.
    PartAndInode(Handle, Range<u64>),
    /// `sync_file_range`, which takes its time and reports errors, but promises nothing.
    WriteOut(Handle, Range<u64>),
    All,
}

impl Extent {
    /// Returns an inode of the file system on which it lies.
    fn inode(&self) -> Inode {
        match self {
            Self::Whole(entry) => entry.inode(),
            Self::Part(file, _) | Self::PartAndInode(file, _) | Self::WriteOut(file, _) => file.inode(),
            Self::All => Directory::ROOT.0,
        }
    }

    /// Returns what `fdatasync` covers. For a directory that is the same as with `fsync`.
    pub fn data_of(entry: Entry) -> Self {
        match entry {
            Entry::File(file) => Self::Part(file, 0..FILE_BYTES_MAX),
            Entry::Directory(_) => Self::Whole(entry),
        }
    }
}

/// A time that a file has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FileTime {
    /// By the node's clock.
    Local(LocalTime),
    /// Since 1970, as a program has set it.
    Set(Duration),
}

/// The facts of `stat`.
#[derive(Clone, Copy, Debug)]
pub struct Status {
    pub inode: u32,
    /// With the kind of file.
    pub mode: u32,
    pub links: u32,
    /// 0 for a directory.
    pub len: u64,
    /// The bytes that it has on the disk, without its holes.
    pub allocated: u64,
    /// Reading does not change it, as with `noatime`.
    pub accessed: FileTime,
    pub modified: FileTime,
    pub changed: FileTime,
}

impl Status {
    pub fn is_directory(&self) -> bool {
        self.mode & KIND == DIRECTORY
    }

    pub fn is_link(&self) -> bool {
        self.mode & KIND == LINK
    }
}

/// A name in a listing.
#[derive(Clone, Debug)]
pub struct Listed {
    /// Rises through a listing and stays with its name, so that one can go on from it while the directory changes.
    /// It is above 0 and below 2^62.
    pub position: u64,
    pub name: String,
    pub status: Status,
}
