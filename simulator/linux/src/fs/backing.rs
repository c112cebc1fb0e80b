//! The real files in memory that stand in for simulated ones, so that Linux can map them.
//!
//! Each is as long as the file that it stands for. So Linux itself raises `SIGBUS` beyond the end, and takes the pages
//! out of all mappings at a truncation.
//!
//! A backing of a file on the simulated disk knows what its clean pages hold, and shares those bytes with the page
//! cache. So it is saved, restored or used again after a crash at the cost of the pages that differ.

use crate::abi::PAGE_BYTES;
use crate::limits;
use crate::outcome::Outcome;
use rangemap::RangeSet;
use rustix::fs::{FallocateFlags, MemfdFlags, SeekFrom, fallocate, memfd_create, seek};
use squall_fs::Page;
use squall_tracer::TrackedFile;
use std::cell::Cell;
use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, IoSlice};
use std::ops::Range;
use std::os::fd::AsRawFd;
use std::os::unix::fs::{FileExt, MetadataExt};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};

const IN_MEMORY: &str = "the file is in memory";

/// A range up to this length is read sooner than searched for holes.
pub(super) const SHORT_BYTES_MAX: u64 = 256 << 10;

/// The dirty pages of a file whose stores are not tracked.
const UNTRACKED: Range<u64> = 0..u64::MAX;

pub(super) static ZEROS: Page = [0; PAGE_BYTES as usize];

/// How many backings that no kernel has are kept for a node's next boot, and how many pages make one worth that.
const SPARES_MAX: usize = 8;
const SPARE_PAGES_MIN: usize = 256;
/// The most zeros that a backing takes into another run or boot.
const ZERO_BYTES_MAX: u64 = 256 << 20;

/// Pages by their offsets. One that is missing has zeros.
pub(super) type Pages = BTreeMap<u64, Arc<Page>>;

/// A file on the simulated disk of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Origin {
    pub node: u16,
    pub inode: u32,
}

/// One kernel's reference to a real file. A copy of the kernel gets a clone, since its processes map the same file.
#[derive(Clone)]
pub(crate) struct Backing {
    real: Arc<RealBacking>,
    /// How many of the real file's `discards` this kernel has caused or inherited.
    discards_seen: Cell<u64>,
}

struct RealBacking {
    tracked: Arc<TrackedFile>,
    /// What the file holds, but for the stores to its dirty pages since those were last compared.
    known: Mutex<Pages>,
    /// Whether a process may have private copies of its pages, and how often a truncation may have discarded those.
    has_private_pages: AtomicBool,
    discards: AtomicU64,
}

/// The real files of all kernels of one launcher.
#[derive(Clone, Default)]
pub(crate) struct Backings {
    all: Arc<Mutex<Vec<Weak<RealBacking>>>>,
    /// The last backing of each mapped file. It outlives a crash of the node.
    latest: Arc<Mutex<BTreeMap<Origin, Arc<RealBacking>>>>,
}

/// What a real file has held at some moment.
pub(crate) struct SavedBacking {
    real: Arc<RealBacking>,
    len: u64,
    known: Pages,
    dirty: RangeSet<u64>,
    /// The dirty parts that are no holes, each with its offset.
    parts: Vec<(u64, Vec<u8>)>,
}

impl std::fmt::Debug for Backings {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Backings").finish_non_exhaustive()
    }
}

impl std::fmt::Debug for SavedBacking {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("SavedBacking").finish_non_exhaustive()
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Returns a path by which a traced process can open a file that Squall has open.
pub(crate) fn find_path_for_guest(file: &File) -> io::Result<String> {
    // In the traced process, `self` would mean the wrong process.
    let own = std::fs::read_link("/proc/self")?;
    Ok(format!("/proc/{}/fd/{}", own.display(), file.as_raw_fd()))
}

impl Backings {
    /// Returns a new file of zeros whose stores are not tracked. Only the pages that are used take memory.
    pub(super) fn create(&self, len: u64) -> Outcome<Backing> {
        let backing = self.create_empty()?;
        backing.real.tracked.dirty().insert(UNTRACKED);
        backing.resize(len)?;
        Ok(backing)
    }

    /// Returns a file with these pages, of which none is dirty. No process of the node may map an earlier backing of
    /// `origin` any more.
    pub(super) fn fill(&self, origin: Origin, len: u64, pages: Pages) -> Outcome<Backing> {
        let mut latest = lock(&self.latest);
        // A snapshot may have this file too, and its private pages would not survive a truncation.
        let earlier = latest.remove(&origin).filter(|it| !it.has_private_pages.load(Relaxed));
        let mut spares = 0;
        latest.retain(|_, real| {
            let is_spare = Arc::strong_count(real) == 1;
            let is_large = lock(&real.known).len() >= SPARE_PAGES_MIN;
            spares += usize::from(is_spare && is_large);
            !is_spare || is_large && spares <= SPARES_MAX
        });
        let backing = match earlier {
            Some(real) => Backing::of(real),
            None => self.create_empty()?,
        };
        limits::allow_file_size(len).map_err(limits::pass_on)?;
        backing.real.reset(len, pages).map_err(limits::pass_on)?;
        latest.insert(origin, Arc::clone(&backing.real));
        Ok(backing)
    }

    /// Lets go of the backing of a file that nothing maps any more.
    pub(super) fn forget(&self, origin: Origin) {
        lock(&self.latest).remove(&origin);
    }

    fn create_empty(&self) -> Outcome<Backing> {
        let file = memfd_create("squall", MemfdFlags::CLOEXEC).map_err(|errno| limits::pass_on(errno.into()))?;
        let file = File::from(file);
        limits::require_spare_descriptors(&file)?;
        let real = Arc::new(RealBacking {
            tracked: Arc::new(TrackedFile::new(file).expect(IN_MEMORY)),
            known: Mutex::default(),
            has_private_pages: AtomicBool::new(false),
            discards: AtomicU64::new(0),
        });
        let mut all = lock(&self.all);
        all.retain(|other| other.strong_count() > 0);
        all.push(Arc::downgrade(&real));
        Ok(Backing::of(real))
    }

    pub(crate) fn save(&self) -> Vec<SavedBacking> {
        let all = lock(&self.all);
        all.iter().filter_map(Weak::upgrade).map(SavedBacking::of).collect()
    }
}

impl RealBacking {
    fn file(&self) -> &File {
        self.tracked.file()
    }

    fn len(&self) -> u64 {
        self.file().metadata().expect(IN_MEMORY).len()
    }

    fn list_data(&self, range: &Range<u64>) -> Vec<Range<u64>> {
        let mut parts = Vec::new();
        let mut next = range.start;
        while next < range.end
            && let Ok(start) = seek(self.file(), SeekFrom::Data(next))
            && start < range.end
        {
            // Linux looks for the next hole page by page, and that may lie far beyond a short range.
            next = if range.end - start <= SHORT_BYTES_MAX {
                range.end.min(self.len())
            } else {
                seek(self.file(), SeekFrom::Hole(start))
                    .expect(IN_MEMORY)
                    .min(range.end)
            };
            parts.push(start..next);
        }
        parts
    }

    fn read(&self, range: Range<u64>) -> Vec<u8> {
        let mut bytes = vec![0; (range.end - range.start) as usize];
        self.file().read_exact_at(&mut bytes, range.start).expect(IN_MEMORY);
        bytes
    }

    fn clear(&self, range: Range<u64>) {
        if !range.is_empty() {
            let flags = FallocateFlags::PUNCH_HOLE | FallocateFlags::KEEP_SIZE;
            fallocate(self.file(), flags, range.start, range.end - range.start).expect(IN_MEMORY);
        }
    }

    /// Gives the file this length and these pages, whatever was stored to it. No page is dirty then.
    fn reset(&self, len: u64, pages: Pages) -> io::Result<()> {
        let old_len = self.len();
        let mut stale = std::mem::take(&mut *self.tracked.dirty());
        stale.insert(len..u64::MAX);
        for range in stale {
            // Unlike a truncation to zero, a hole leaves the private pages of the saved processes alone.
            self.clear(range.start..range.end.min(old_len));
            lock(&self.known).extract_if(range, |_, _| true).for_each(drop);
        }
        self.file().set_len(len)?;
        // A page that was read in a hole stays, since the next run will probably read it too. Not too many may.
        let held = 512 * self.file().metadata()?.blocks();
        if held > PAGE_BYTES * lock(&self.known).len() as u64 + ZERO_BYTES_MAX {
            self.clear(0..len);
            lock(&self.known).clear();
        }
        self.replace_known(pages).map(drop)
    }

    /// Writes those of the pages that differ from the known ones. Returns whether any did.
    fn replace_known(&self, pages: Pages) -> io::Result<bool> {
        let mut known = lock(&self.known);
        let mut changed: Vec<(u64, &Page)> = Vec::new();
        let mut holes = RangeSet::new();
        let mut old = known.iter().peekable();
        for (offset, page) in &pages {
            while let Some((gone, _)) = old.next_if(|(it, _)| *it < offset) {
                holes.insert(*gone..gone + PAGE_BYTES);
            }
            // Most pages are the very same, and need no comparison.
            let is_same = match old.next_if(|(it, _)| *it == offset) {
                Some((_, was)) => Arc::ptr_eq(was, page) || was == page,
                None => **page == ZEROS,
            };
            if !is_same {
                changed.push((*offset, page));
            }
        }
        holes.extend(old.map(|(gone, _)| *gone..gone + PAGE_BYTES));
        let has_differed = !changed.is_empty() || !holes.is_empty();
        for hole in holes {
            self.clear(hole);
        }
        for run in changed.chunk_by(|one, next| one.0 + PAGE_BYTES == next.0) {
            self.write_pages(run[0].0, run.iter().map(|(_, page)| IoSlice::new(*page)).collect())?;
        }
        *known = pages;
        Ok(has_differed)
    }

    fn write_pages(&self, mut offset: u64, mut pages: Vec<IoSlice<'_>>) -> io::Result<()> {
        let mut rest = &mut pages[..];
        while !rest.is_empty() {
            // This takes at most 1,024 buffers at once.
            let written = rustix::io::pwritev(self.file(), rest, offset)?;
            IoSlice::advance_slices(&mut rest, written);
            offset += written as u64;
        }
        Ok(())
    }
}

impl SavedBacking {
    fn of(real: Arc<RealBacking>) -> Self {
        let known = lock(&real.known).clone();
        let dirty = real.tracked.dirty().clone();
        let data = dirty.iter().flat_map(|range| real.list_data(range));
        Self {
            parts: data.map(|part| (part.start, real.read(part))).collect(),
            len: real.len(),
            known,
            dirty,
            real,
        }
    }

    pub(crate) fn restore(&self) {
        self.real.reset(self.len, self.known.clone()).expect(IN_MEMORY);
        // The saved processes can write to these pages without a fault, and may have done so.
        self.real.tracked.dirty().clone_from(&self.dirty);
        for range in self.dirty.iter() {
            self.real.clear(range.start..range.end.min(self.len));
        }
        for (start, bytes) in &self.parts {
            self.real.file().write_all_at(bytes, *start).expect(IN_MEMORY);
        }
    }
}

impl Backing {
    fn of(real: Arc<RealBacking>) -> Self {
        Self {
            discards_seen: Cell::new(real.discards.load(Relaxed)),
            real,
        }
    }

    pub(crate) fn file(&self) -> &File {
        self.real.file()
    }

    pub(crate) fn tracked(&self) -> &Arc<TrackedFile> {
        &self.real.tracked
    }

    /// Returns what the file holds, but for the stores to its dirty pages since those were last compared. Whoever
    /// changes a file that was [filled](Backings::fill) must change these pages too.
    pub(super) fn known(&self) -> MutexGuard<'_, Pages> {
        lock(&self.real.known)
    }

    /// Writes those of the pages that differ from the known ones. Returns whether any did.
    pub(super) fn replace_known(&self, pages: Pages) -> Outcome<bool> {
        self.real.replace_known(pages).map_err(limits::pass_on)
    }

    /// Returns the real inode, by which `/proc/PID/maps` names it.
    pub(super) fn inode(&self) -> u64 {
        self.real.tracked.inode()
    }

    /// Returns the real memory that its pages take.
    pub(super) fn count_held(&self) -> u64 {
        // A tracked file keeps the pages of zeros that earlier runs have read, and those must not count.
        if self.real.tracked.dirty().first() != Some(&UNTRACKED) {
            return PAGE_BYTES * self.known().len() as u64;
        }
        // stat(2): `st_blocks` is in units of 512 bytes, and leaves out the holes.
        512 * self.file().metadata().expect(IN_MEMORY).blocks()
    }

    /// Returns parts of a range, outside of which it has only holes.
    pub(super) fn list_data(&self, range: &Range<u64>) -> Vec<Range<u64>> {
        self.real.list_data(range)
    }

    /// The range must end within the file.
    pub(super) fn read(&self, range: Range<u64>) -> Vec<u8> {
        self.real.read(range)
    }

    /// The bytes must end within the file.
    pub(super) fn write(&self, offset: u64, bytes: &[u8]) -> Outcome<()> {
        self.file().write_all_at(bytes, offset).map_err(limits::pass_on)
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
        self.file().set_len(len).map_err(limits::pass_on)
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
