//! The real files in memory that stand in for simulated ones, so that Linux can map them.
//!
//! Each is as long as the file that it stands for. So Linux itself raises `SIGBUS` beyond the end, and takes the pages
//! out of all mappings at a truncation.

use crate::limits;
use crate::outcome::Outcome;
use rustix::fs::{FallocateFlags, MemfdFlags, SeekFrom, fallocate, memfd_create, seek};
use std::cell::Cell;
use std::fs::File;
use std::io;
use std::ops::Range;
use std::os::fd::AsRawFd;
use std::os::unix::fs::{FileExt, MetadataExt};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, Mutex, PoisonError, Weak};

const IN_MEMORY: &str = "the file is in memory";

/// One kernel's reference to a real file. A copy of the kernel gets a clone, since its processes map the same file.
#[derive(Clone)]
pub(crate) struct Backing {
    real: Arc<RealBacking>,
    /// How many of the real file's `discards` this kernel has caused or inherited.
    discards_seen: Cell<u64>,
}

#[derive(Debug)]
struct RealBacking {
    file: File,
    inode: u64,
    /// Whether a process may have private copies of its pages, and how often a truncation may have discarded those.
    has_private_pages: AtomicBool,
    discards: AtomicU64,
}

/// The real files of all kernels of one launcher.
#[derive(Clone, Debug, Default)]
pub(crate) struct Backings(Arc<Mutex<Vec<Weak<RealBacking>>>>);

/// What a real file has held at some moment.
#[derive(Debug)]
pub(crate) struct SavedBacking {
    real: Arc<RealBacking>,
    len: u64,
    /// The parts that are no holes, each with its offset.
    parts: Vec<(u64, Vec<u8>)>,
}

/// Returns a path by which a traced process can open a file that Squall has open.
pub(crate) fn find_path_for_guest(file: &File) -> io::Result<String> {
    // In the traced process, `self` would mean the wrong process.
    let own = std::fs::read_link("/proc/self")?;
    Ok(format!("/proc/{}/fd/{}", own.display(), file.as_raw_fd()))
}

impl Backings {
    /// Returns a new file of zeros. Only the pages that are used take memory.
    pub(super) fn create(&self, len: u64) -> Outcome<Backing> {
        let file = memfd_create("squall", MemfdFlags::CLOEXEC).map_err(|errno| limits::pass_on(errno.into()))?;
        let file = File::from(file);
        limits::require_spare_descriptors(&file)?;
        let real = Arc::new(RealBacking {
            inode: file.metadata().expect(IN_MEMORY).ino(),
            file,
            has_private_pages: AtomicBool::new(false),
            discards: AtomicU64::new(0),
        });
        let mut all = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        all.retain(|other| other.strong_count() > 0);
        all.push(Arc::downgrade(&real));
        let backing = Backing {
            real,
            discards_seen: Cell::new(0),
        };
        backing.resize(len)?;
        Ok(backing)
    }

    pub(crate) fn save(&self) -> Vec<SavedBacking> {
        let all = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        all.iter().filter_map(Weak::upgrade).map(SavedBacking::of).collect()
    }
}

impl RealBacking {
    fn len(&self) -> u64 {
        self.file.metadata().expect(IN_MEMORY).len()
    }

    fn find_data(&self, offset: u64) -> Option<Range<u64>> {
        let start = seek(&self.file, SeekFrom::Data(offset)).ok()?;
        Some(start..seek(&self.file, SeekFrom::Hole(start)).expect(IN_MEMORY))
    }

    fn read(&self, range: Range<u64>) -> Vec<u8> {
        let mut bytes = vec![0; (range.end - range.start) as usize];
        self.file.read_exact_at(&mut bytes, range.start).expect(IN_MEMORY);
        bytes
    }

    fn clear(&self, range: Range<u64>) {
        if !range.is_empty() {
            let flags = FallocateFlags::PUNCH_HOLE | FallocateFlags::KEEP_SIZE;
            fallocate(&self.file, flags, range.start, range.end - range.start).expect(IN_MEMORY);
        }
    }
}

impl SavedBacking {
    fn of(real: Arc<RealBacking>) -> Self {
        let mut parts = Vec::new();
        let mut next = 0;
        while let Some(data) = real.find_data(next) {
            next = data.end;
            parts.push((data.start, real.read(data)));
        }
        let len = real.len();
        Self { real, len, parts }
    }

    pub(crate) fn restore(&self) {
        // Unlike a truncation to zero, a hole leaves the private pages of the saved processes alone.
        self.real.clear(0..self.real.len());
        self.real.file.set_len(self.len).expect(IN_MEMORY);
        for (start, bytes) in &self.parts {
            self.real.file.write_all_at(bytes, *start).expect(IN_MEMORY);
        }
    }
}

impl Backing {
    pub(crate) fn file(&self) -> &File {
        &self.real.file
    }

    /// Returns the real inode, by which `/proc/PID/maps` names it.
    pub(super) fn inode(&self) -> u64 {
        self.real.inode
    }

    /// Returns the real memory that its pages take.
    pub(super) fn count_held(&self) -> u64 {
        // stat(2): `st_blocks` is in units of 512 bytes, and leaves out the holes.
        512 * self.real.file.metadata().expect(IN_MEMORY).blocks()
    }

    /// Returns the first part from `offset` on that is no hole.
    pub(super) fn find_data(&self, offset: u64) -> Option<Range<u64>> {
        self.real.find_data(offset)
    }

    /// The range must end within the file.
    pub(super) fn read(&self, range: Range<u64>) -> Vec<u8> {
        self.real.read(range)
    }

    /// The bytes must end within the file.
    pub(super) fn write(&self, offset: u64, bytes: &[u8]) -> Outcome<()> {
        self.real.file.write_all_at(bytes, offset).map_err(limits::pass_on)
    }

    /// Makes a part zeros, which take no memory.
    pub(super) fn clear(&self, range: Range<u64>) {
        self.real.clear(range);
    }

    pub(super) fn resize(&self, len: u64) -> Outcome<()> {
        if len < self.real.len() && self.real.has_private_pages.load(Relaxed) {
            self.discards_seen.set(self.real.discards.fetch_add(1, Relaxed) + 1);
        }
        limits::allow_file_size(len).map_err(limits::pass_on)?;
        self.real.file.set_len(len).map_err(limits::pass_on)
    }

    /// Notes a mapping that is private and writable.
    pub(crate) fn note_private_pages(&self) {
        self.real.has_private_pages.store(true, Relaxed);
    }

    /// Returns whether another copy of the kernel has truncated the file, and so may have taken private pages from the
    /// processes of this one. Those cannot be restored.
    pub(super) fn has_lost_private_pages(&self) -> bool {
        self.discards_seen.get() != self.real.discards.load(Relaxed)
    }
}
