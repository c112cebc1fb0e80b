//! What Linux knows of the memory of a process: its mappings, and how much of it is in use.
//!
//! Linux moves and removes mappings without telling us, so they are read from its `/proc`.

use super::backing::Backing;
use crate::abi::PAGE_BYTES;
use crate::host::{End, Limit};
use crate::kernel::Kernel;
use crate::places::MappedCode;
use rangemap::RangeSet;
use squall_tracer::{Tracee, TrackedMapping};
use std::cell::{Cell, RefCell, RefMut};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

/// How Linux names each [`Backing`].
const BACKING_PATH: &str = "/memfd:squall (deleted)";

/// A line of `/proc/PID/maps`.
#[derive(Clone)]
pub(crate) struct Mapping {
    pub addresses: Range<u64>,
    /// Such as `rw-s`.
    pub access: String,
    /// Where it begins in its file.
    pub offset: u64,
    inode: u64,
    pub path: String,
}

impl Mapping {
    /// Reads a line such as `7f00-7f80 rw-s 00001000 00:01 42 name`.
    fn parse(line: &str) -> Option<Self> {
        let [addresses, access, offset, _device, inode, path] = *line.splitn(6, ' ').collect::<Vec<_>>() else {
            return None;
        };
        let (start, end) = addresses.split_once('-')?;
        let [start, end, offset] = [start, end, offset].map(|field| u64::from_str_radix(field, 16).ok());
        Some(Self {
            addresses: start?..end?,
            access: access.to_owned(),
            offset: offset?,
            inode: inode.parse().ok()?,
            path: path.trim_start().to_owned(),
        })
    }

    fn of_tracked(addresses: Range<u64>, tracked: &TrackedMapping) -> Self {
        let letters = [(libc::PROT_READ, 'r'), (libc::PROT_WRITE, 'w'), (libc::PROT_EXEC, 'x')];
        let letters = letters.map(|(bit, letter)| if tracked.access() & bit == 0 { '-' } else { letter });
        Self {
            offset: tracked.to_offsets(&addresses).start,
            addresses,
            access: letters.into_iter().chain(['s']).collect(),
            inode: tracked.inode(),
            path: BACKING_PATH.to_owned(),
        }
    }

    /// Returns its line as the process may see it: without the real device and inode.
    pub(super) fn show(&self) -> String {
        let Range { start, end } = self.addresses;
        let inode = u8::from(self.inode != 0);
        format!(
            "{start:08x}-{end:08x} {} {:08x} 00:00 {inode} {}\n",
            self.access, self.offset, self.path
        )
    }

    pub(crate) fn is_shared(&self) -> bool {
        self.access.ends_with('s')
    }

    /// Returns whether it is code from a real file. That of a JIT compiler has none, and a program on the simulated
    /// disk has none that we could open.
    pub(crate) fn is_code_of_file(&self) -> bool {
        self.access.ends_with("xp") && self.path.starts_with('/') && !self.path.starts_with("/memfd:")
    }

    /// Returns whether a shared one has no file. That is how Linux names it then.
    pub(crate) fn is_anonymous(&self) -> bool {
        self.path.starts_with("/dev/zero")
    }

    /// Returns the inode of its [`Backing`], if it has one. A file of another file system may have the same number.
    fn find_backing(&self) -> Option<u64> {
        (self.path == BACKING_PATH).then_some(self.inode)
    }

    pub(super) fn is_of(&self, backing: &Backing) -> bool {
        self.find_backing() == Some(backing.inode())
    }
}

/// Returns the mappings as the program has made them, without the write protection that finds its stores.
pub(crate) fn list_mappings(tracee: &Tracee) -> Vec<Mapping> {
    let real = list_mappings_of(tracee.id());
    let tracked = list_tracked_mappings(tracee);
    if tracked.is_empty() {
        return real;
    }
    let hidden: RangeSet<u64> = tracked.iter().map(|it| it.addresses.clone()).collect();
    let mut mappings = tracked;
    for mapping in real {
        // Linux joins protected pages to a neighbour that the program itself has made read-only.
        for addresses in hidden.gaps(&mapping.addresses) {
            mappings.push(Mapping {
                offset: mapping.offset + (addresses.start - mapping.addresses.start),
                addresses,
                ..mapping.clone()
            });
        }
    }
    mappings.sort_by_key(|mapping| mapping.addresses.start);
    mappings
}

/// Returns the shared writable mappings of files on the simulated disk. That needs no system call.
pub(crate) fn list_tracked_mappings(tracee: &Tracee) -> Vec<Mapping> {
    let tracked = tracee.list_tracked().into_iter();
    tracked
        .map(|(addresses, it)| Mapping::of_tracked(addresses, &it))
        .collect()
}

pub(crate) fn list_mappings_of(real_id: u32) -> Vec<Mapping> {
    let maps = std::fs::read(format!("/proc/{real_id}/maps")).unwrap_or_default();
    squall_base::spelling::to_text(&maps)
        .lines()
        .filter_map(Mapping::parse)
        .collect()
}

/// Marks the shared mappings as private whose files were opened only for reading. Linux treats them so, but only the
/// flags in `smaps` show that.
pub(crate) fn mark_read_only_as_private(tracee: &Tracee, mappings: &mut [Mapping]) {
    let smaps = std::fs::read(format!("/proc/{}/smaps", tracee.id())).unwrap_or_default();
    let mut start = 0;
    for line in String::from_utf8_lossy(&smaps).lines() {
        if let Some(flags) = line.strip_prefix("VmFlags:") {
            if let Some(mapping) = mappings.iter_mut().find(|it| it.addresses.start == start)
                && !flags.split(' ').any(|flag| flag == "sh")
            {
                mapping.access = mapping.access.replace('s', "p");
            }
        } else if let Some(mapping) = Mapping::parse(line) {
            start = mapping.addresses.start;
        }
    }
}

/// What the threads of a process have in common with each other, and with a child of `vfork`.
#[derive(Clone)]
pub(crate) struct AddressSpace {
    pub id: u64,
    /// Its shared mappings, or `None` if they must be read again. Each new one is made by a call that stops.
    shared: RefCell<Option<Vec<Mapping>>>,
    /// Whether it has a shared mapping of a simulated file that only `mprotect` could make writable.
    pub has_protected_file: Cell<bool>,
    /// The IDs of the segments of System V that it has attached, by their addresses.
    pub segments: RefCell<BTreeMap<u64, i32>>,
    /// The path by which it has last mapped each simulated file, by the inode of that file's [`Backing`].
    paths: RefCell<BTreeMap<u64, String>>,
    pub code: RefCell<MappedCode>,
}

impl AddressSpace {
    pub(crate) fn new(id: u64) -> Self {
        Self {
            id,
            shared: RefCell::new(Some(Vec::new())),
            has_protected_file: Cell::new(false),
            segments: RefCell::default(),
            paths: RefCell::default(),
            code: RefCell::default(),
        }
    }

    pub(crate) fn note_path(&self, backing: &Backing, path: String) {
        self.paths.borrow_mut().insert(backing.inode(), path);
    }

    /// Returns the path of the simulated file that one of its mappings shows, as it was at the `mmap`.
    pub(super) fn find_path(&self, mapping: &Mapping) -> Option<String> {
        self.paths.borrow().get(&mapping.find_backing()?).cloned()
    }

    pub(crate) fn note_shared_mapping(&self) {
        self.shared.take();
    }

    /// Returns the real inode and the offset of an address, if that is in a shared mapping.
    pub(crate) fn locate_shared(&self, tracee: &Tracee, address: u64) -> Option<(u64, u64)> {
        let shared = self.list_shared(tracee);
        let mapping = shared.iter().find(|mapping| mapping.addresses.contains(&address))?;
        Some((mapping.inode, mapping.offset + (address - mapping.addresses.start)))
    }

    /// Counts its shared mappings of files in memory. Some may have been unmapped.
    pub(crate) fn count_shared_backings(&self, tracee: &Tracee) -> usize {
        let shared = self.list_shared(tracee);
        shared.iter().filter(|it| it.path.starts_with("/memfd:")).count()
    }

    fn list_shared(&self, tracee: &Tracee) -> RefMut<'_, Vec<Mapping>> {
        RefMut::map(self.shared.borrow_mut(), |shared| {
            shared.get_or_insert_with(|| list_mappings(tracee).into_iter().filter(Mapping::is_shared).collect())
        })
    }

    pub(super) fn count_attachments(&self, segment: i32) -> usize {
        self.segments.borrow().values().filter(|id| **id == segment).count()
    }
}

impl Kernel {
    /// Returns the inode of each [`Backing`] that a process maps.
    pub(super) fn list_mapped_backings(&self) -> BTreeSet<u64> {
        let mut inodes = BTreeSet::new();
        for process in self.processes.list() {
            let mappings = list_mappings(&self.threads[process.leader].tracee);
            inodes.extend(mappings.iter().filter_map(Mapping::find_backing));
        }
        inodes
    }

    /// Returns the bytes of real memory that the node uses. They depend on the real machine.
    pub fn measure_memory(&self) -> u64 {
        let mut private_pages = 0;
        let mut shared_pages = 0;
        for process in self.processes.list() {
            let id = self.threads[process.leader].tracee.id();
            let sizes = std::fs::read_to_string(format!("/proc/{id}/statm")).unwrap_or_default();
            if let [_, resident, shared, ..] = *sizes.split(' ').flat_map(str::parse).collect::<Vec<u64>>() {
                private_pages += resident.saturating_sub(shared);
                // Processes mostly share the same pages.
                shared_pages = shared.max(shared_pages);
            }
        }
        // A page of these files counts whether or not a process maps it, but only once.
        let of_files: u64 = self.files.list_backings().map(Backing::count_held).sum();
        PAGE_BYTES * private_pages + of_files.max(PAGE_BYTES * shared_pages)
    }

    /// Ends the run if the node uses more real memory than it is told that it has.
    ///
    /// When this is called depends on the real machine, so the result is no verdict on the program. A limit of Linux
    /// would be exact, but counts what is only reserved, as runtimes and sanitizers do by the terabyte.
    pub(crate) fn check_memory(&self) -> Result<(), End> {
        self.check_shared_memory()?;
        if self.measure_memory() <= self.identity.memory_bytes {
            return Ok(());
        }
        let mebibytes = self.identity.memory_bytes >> 20;
        let why = format!(
            "its processes use more than the {mebibytes} MiB that a node has. Look for a leak, or have them use less"
        );
        Err(End::Exceeded(Limit::Memory, why))
    }
}
