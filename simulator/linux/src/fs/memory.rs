//! Files that lie only in memory, and end with the boot: those of `/dev/shm`, of `memfd_create` and of System V.
//!
//! Each is a real file in memory, so Linux can map it as it is.

use super::Vfs;
use super::backing::Backing;
use crate::copy::Copier;
use crate::host::{End, Limit};
use crate::kernel::Kernel;
use crate::outcome::{Outcome, require};
use crate::pid::Pid;
use rustix::io::Errno;
use squall_fs::{Directory, Entry, Listed};
use std::cell::Cell;
use std::collections::BTreeMap;
use std::rc::Rc;

/// The greatest length of such a file.
pub(crate) const FILE_BYTES_MAX: u64 = 1 << 47;
/// The most that all such files of a node may hold. They belong to no process, so no `ulimit` restrains them, and with
/// all of a node's memory they could have the real machine kill Squall.
const HELD_BYTES_MAX: u64 = 512 << 20;

pub(crate) const FOLDER: &str = "/dev/shm";
pub(crate) const WRITE_SEALS: i32 = libc::F_SEAL_WRITE | libc::F_SEAL_FUTURE_WRITE;

#[derive(Clone)]
pub(crate) struct MemoryFile {
    pub inode: u64,
    pub backing: Backing,
    pub len: Cell<u64>,
    /// How much of it `fallocate` has promised. That takes no real memory.
    reserved: Cell<u64>,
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

    pub(super) fn resize(&self, len: u64) -> Outcome<()> {
        if len != self.len.get() {
            self.check_seals(if len < self.len.get() {
                libc::F_SEAL_SHRINK
            } else {
                libc::F_SEAL_GROW
            })?;
        }
        require(len <= FILE_BYTES_MAX, Errno::FBIG)?;
        self.backing.resize(len)?;
        self.len.set(len);
        self.reserved.set(self.reserved.get().min(len));
        Ok(())
    }

    pub(super) fn write(&self, start: u64, bytes: &[u8]) -> Outcome<()> {
        self.check_seals(WRITE_SEALS)?;
        let end = start.saturating_add(bytes.len() as u64);
        if end > self.len.get() && !bytes.is_empty() {
            self.resize(end)?;
        }
        self.backing.write(start, bytes)
    }
}

/// A segment of System V.
#[derive(Clone)]
pub(crate) struct Segment {
    /// It is `IPC_PRIVATE` once the segment is removed.
    pub key: i32,
    pub file: Rc<MemoryFile>,
    pub creator: Pid,
    pub last_user: Option<Pid>,
    /// It then stays only while it is attached.
    pub is_removed: bool,
}

#[derive(Clone, Default)]
pub(crate) struct MemoryFiles {
    /// All that take memory. One that nothing else refers to may still be mapped.
    pub(super) all: Vec<Rc<MemoryFile>>,
    /// Those in `/dev/shm`.
    pub named: BTreeMap<String, Rc<MemoryFile>>,
    /// By their IDs.
    pub segments: BTreeMap<i32, Segment>,
    /// Whether a file in a folder of `/dev/shm` has been opened for writing. Those lie on the simulated disk.
    pub(super) has_files_on_disk: bool,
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

impl Kernel {
    /// Ends the run if the files in memory hold too much. Linux would fail a write with `ENOSPC`, but only much later.
    pub(crate) fn check_shared_memory(&self) -> Result<(), End> {
        let all = &self.files.memory.all;
        let on_disk = self.measure_shared_folders();
        let fits = |bytes: u64| bytes.saturating_add(on_disk) <= HELD_BYTES_MAX;
        let count_held = |file: &Rc<MemoryFile>| file.backing.count_held();
        // This follows each event, so the cheaper bounds come first.
        let lengths = all.iter().fold(0, |sum: u64, file| sum.saturating_add(file.len.get()));
        if fits(lengths) || fits(all.iter().map(count_held).sum()) {
            return Ok(());
        }
        if fits(self.list_used_memory_files().into_iter().map(count_held).sum()) {
            return Ok(());
        }
        let why = format!(
            "`/dev/shm` and its other shared memory hold more than the {} MiB that a node may have there. Look for a \
             leak, or have its processes share less",
            HELD_BYTES_MAX >> 20
        );
        Err(End::Exceeded(Limit::Memory, why))
    }

    /// Returns what the files in the folders of `/dev/shm` hold.
    fn measure_shared_folders(&self) -> u64 {
        if !self.files.memory.has_files_on_disk {
            return 0;
        }
        let files = self.view_files();
        let mut bytes = 0;
        let mut folders = Vec::from_iter(files.find(Directory::ROOT, FOLDER, false));
        while let Some(entry) = folders.pop() {
            let Entry::Directory(folder) = entry else { continue };
            for Listed { name, status, .. } in files.list(folder, 0, usize::MAX) {
                if status.is_directory() {
                    folders.extend(files.find(folder, &name, false));
                } else {
                    bytes += status.allocated;
                }
            }
        }
        bytes
    }

    /// Leaves out the files that only wait to be freed.
    fn list_used_memory_files(&self) -> Vec<&Rc<MemoryFile>> {
        let mapped = self.list_mapped_backings();
        let all = self.files.memory.all.iter();
        all.filter(|file| Rc::strong_count(file) > 1 || mapped.contains(&file.backing.inode()))
            .collect()
    }

    /// Counts what `fallocate` has promised of a file towards the node's memory.
    pub(super) fn reserve_memory(&self, file: &MemoryFile, bytes: u64) -> Result<(), End> {
        // Two calls may name the same range, but together they cannot promise more than the whole file.
        let promised = file.reserved.get().saturating_add(bytes);
        file.reserved.set(promised.min(file.len.get()));
        let used = self.list_used_memory_files();
        if used.iter().map(|file| file.reserved.get()).sum::<u64>() <= self.identity.memory_bytes {
            return Ok(());
        }
        let why = format!(
            "it has reserved more than the {} MiB that a node has, in `/dev/shm` or other shared memory. Have it \
             reserve less",
            self.identity.memory_bytes >> 20
        );
        Err(End::Exceeded(Limit::Memory, why))
    }
}

impl Vfs<'_> {
    pub(crate) fn create_memory_file(&mut self, mode: u32, len: u64) -> Outcome<Rc<MemoryFile>> {
        self.kernel.free_unmapped_files(self.host);
        let file = Rc::new(MemoryFile {
            inode: self.kernel.open_files.make_id(),
            backing: self.kernel.files.backings.create(len)?,
            len: Cell::new(len),
            reserved: Cell::new(0),
            mode: Cell::new(mode & 0o7777),
            seals: Cell::new(libc::F_SEAL_SEAL),
        });
        self.kernel.files.memory.all.push(Rc::clone(&file));
        Ok(file)
    }

    /// Creates a segment of System V, and returns its ID.
    pub(crate) fn create_segment(&mut self, key: i32, mode: u32, size: u64) -> Outcome<i32> {
        require(size <= FILE_BYTES_MAX, Errno::INVAL)?;
        let file = self.create_memory_file(mode, size)?;
        let id = file.inode as i32;
        let segment = Segment {
            key,
            file,
            creator: self.kernel.threads[self.thread].pid,
            last_user: None,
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
