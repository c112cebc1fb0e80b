//! The files and directories that a module has open.

use super::errors::{BAD_DESCRIPTOR, Failed};
use squall_fs::{Directory, Entry, FileError, Files, Handle};
use std::collections::BTreeMap;

/// The descriptor of `/`, the only directory that is open from the start.
pub(super) const ROOT: u64 = 3;

/// The rights that stand for Linux's access modes. The others are not enforced.
pub(super) const READ: u64 = 1 << 1;
pub(super) const WRITE: u64 = 1 << 6;
/// The right to list, which wasi-libc also takes as a sign of reading.
pub(super) const LIST: u64 = 1 << 14;

pub(super) struct Descriptors {
    pub files: Files,
    pub open: BTreeMap<u64, Open>,
    /// Whether reading an empty standard input fails instead of waiting.
    ///
    /// A read that waits would stop all of Go's goroutines. For Go it therefore begins as true, and Go then polls.
    pub is_stdin_nonblocking: bool,
}

impl Descriptors {
    pub(super) fn new(files: Files, is_stdin_nonblocking: bool) -> Self {
        let root = Open {
            entry: Entry::Directory(Directory::ROOT),
            position: 0,
            flags: 0,
            rights: !WRITE,
        };
        Self {
            files,
            open: BTreeMap::from([(ROOT, root)]),
            is_stdin_nonblocking,
        }
    }
}

#[derive(Clone)]
pub(super) struct Open {
    pub entry: Entry,
    pub position: u64,
    pub flags: u16,
    pub rights: u64,
}

impl Open {
    /// Returns the file, if it was opened with this right.
    pub(super) fn file(&self, right: u64) -> Result<&Handle, Failed> {
        match &self.entry {
            Entry::File(file) if self.rights & right != 0 => Ok(file),
            Entry::Directory(_) if right == READ => Err(FileError::IsADirectory.into()),
            _ => Err(BAD_DESCRIPTOR),
        }
    }
}
