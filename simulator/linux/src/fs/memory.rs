//! Files that lie only in memory, and end with the boot: those of `/dev/shm`, of `memfd_create` and of System V.
//!
//! Each has a slot of the memory that the processes share with us, so Linux can map it as it is.

use super::Vfs;
use super::mappings::{SLOT_BYTES, clear};
use crate::copy::Copier;
use crate::limits;
use crate::outcome::{Outcome, refuse, require};
use crate::process::Pid;
use rustix::io::Errno;
use std::cell::Cell;
use std::collections::BTreeMap;
use std::fs::File;
use std::os::unix::fs::FileExt;
use std::rc::Rc;

pub(crate) const FOLDER: &str = "/dev/shm";
pub(crate) const WRITE_SEALS: i32 = libc::F_SEAL_WRITE | libc::F_SEAL_FUTURE_WRITE;

#[derive(Clone)]
pub(crate) struct MemoryFile {
    pub inode: u64,
    /// Where its slot begins in the shared file.
    pub start: u64,
    pub len: Cell<u64>,
    /// Only the permissions.
    pub mode: Cell<u32>,
    /// The changes that are forbidden, such as `F_SEAL_SHRINK`.
    pub seals: Cell<i32>,
}

impl MemoryFile {
    /// Its bytes stay where they are.
    pub(super) fn copy(original: &Rc<Self>, copier: &mut Copier<'_>) -> Rc<Self> {
        copier.share(original, |_| Self::clone(original))
    }

    /// Fails if it has one of these seals.
    pub(crate) fn check_seals(&self, seals: i32) -> Outcome<()> {
        require(self.seals.get() & seals == 0, Errno::PERM)
    }

    pub(super) fn resize(&self, shared: &File, len: u64) -> Outcome<()> {
        if len != self.len.get() {
            self.check_seals(if len < self.len.get() {
                libc::F_SEAL_SHRINK
            } else {
                libc::F_SEAL_GROW
            })?;
        }
        if len > SLOT_BYTES {
            return refuse("a file in memory holds at most 4 GiB. Have the program share less");
        } else if len < self.len.replace(len) {
            // What is cut off must read as zeros if the file grows again.
            clear(shared, self.start + len..self.start + SLOT_BYTES);
        }
        Ok(())
    }

    pub(super) fn write(&self, shared: &File, start: u64, bytes: &[u8]) -> Outcome<()> {
        self.check_seals(WRITE_SEALS)?;
        let end = start.saturating_add(bytes.len() as u64);
        if end > self.len.get() && !bytes.is_empty() {
            self.resize(shared, end)?;
        }
        shared.write_all_at(bytes, self.start + start).map_err(limits::pass_on)
    }
}

/// A segment of System V.
#[derive(Clone)]
pub(crate) struct Segment {
    /// It is `IPC_PRIVATE` once the segment is removed.
    pub key: i32,
    pub file: Rc<MemoryFile>,
    pub creator: Pid,
    pub last_user: Pid,
    /// It then stays only while it is attached.
    pub is_removed: bool,
}

#[derive(Clone, Default)]
pub(crate) struct MemoryFiles {
    /// All whose slots are in use. One that nothing else refers to may still be mapped.
    pub(super) all: Vec<Rc<MemoryFile>>,
    /// Those in `/dev/shm`.
    pub named: BTreeMap<String, Rc<MemoryFile>>,
    /// By their IDs.
    pub segments: BTreeMap<i32, Segment>,
}

impl MemoryFiles {
    pub(super) fn copy(&self, copier: &mut Copier<'_>) -> Self {
        let mut copy = self.clone();
        let of_segments = copy.segments.values_mut().map(|segment| &mut segment.file);
        for file in copy.all.iter_mut().chain(copy.named.values_mut()).chain(of_segments) {
            *file = MemoryFile::copy(file, copier);
        }
        copy
    }

    /// Returns the name that a path has in `/dev/shm`, if it is there.
    pub(crate) fn name_of(path: &str) -> Option<&str> {
        let name = path.strip_prefix(FOLDER)?.strip_prefix('/')?;
        (!name.contains('/')).then_some(name)
    }

    pub(super) fn find(&self, name: &str) -> Option<Rc<MemoryFile>> {
        self.named.get(name).cloned()
    }

    pub(super) fn list(&self) -> Vec<String> {
        self.named.keys().cloned().collect()
    }
}

impl Vfs<'_> {
    pub(crate) fn create_memory_file(&mut self, mode: u32) -> Outcome<Rc<MemoryFile>> {
        self.kernel.free_unmapped_slots(self.host);
        let file = Rc::new(MemoryFile {
            inode: self.kernel.open_files.make_id(),
            start: self.kernel.files.mappings.allocate()?,
            len: Cell::new(0),
            mode: Cell::new(mode & 0o7777),
            seals: Cell::new(libc::F_SEAL_SEAL),
        });
        self.kernel.files.memory.all.push(Rc::clone(&file));
        Ok(file)
    }

    /// Creates a segment of System V, and returns its ID.
    pub(crate) fn create_segment(&mut self, key: i32, mode: u32, size: u64) -> Outcome<i32> {
        let file = self.create_memory_file(mode)?;
        file.resize(&self.kernel.shared, size)?;
        let id = file.inode as i32;
        let segment = Segment {
            key,
            file,
            creator: self.kernel.threads[self.thread].pid,
            last_user: Pid(0),
            is_removed: false,
        };
        self.kernel.files.memory.segments.insert(id, segment);
        Ok(id)
    }

    /// Returns how many processes have a segment attached, each as often as it has.
    pub(crate) fn count_attachments(&self, segment: i32) -> usize {
        // A child of `vfork` has the very attachments of its parent.
        let spaces: BTreeMap<u64, _> = self
            .kernel
            .processes
            .list()
            .map(|it| (it.space.id, &it.space))
            .collect();
        spaces.values().map(|space| space.count_attachments(segment)).sum()
    }

    /// Forgets the segments that have been removed, and that nobody has attached any more.
    pub(crate) fn prune_segments(&mut self) {
        let mut segments = std::mem::take(&mut self.kernel.files.memory.segments);
        segments.retain(|id, segment| !segment.is_removed || self.count_attachments(*id) > 0);
        self.kernel.files.memory.segments = segments;
    }
}
