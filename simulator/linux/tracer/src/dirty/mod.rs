//! Finds the dirty pages of a file that processes map shared and writable. Pages that they only read cost nothing.
//!
//! Clean pages are write-protected with `mprotect`. The first store to one faults, and the tracer marks the page dirty,
//! makes it writable and runs the instruction again. Nobody else sees that fault. Soft-dirty bits and `userfaultfd`
//! would be simpler, but many kernels and containers lack them.
//!
//! The invariant is: **a page that any process can really write is dirty.** The program must never notice the
//! protection, so `calls` lifts it for the system calls that would, and [`Tracee::list_tracked`] has its view.

mod calls;

use crate::tracee::{Call, Tracee};
use crate::{check, copy};
use libc::{PROT_EXEC, PROT_READ, PROT_WRITE, c_int};
use rangemap::{RangeMap, RangeSet};
use std::fs::File;
use std::io;
use std::ops::Range;
use std::os::unix::fs::{FileExt, MetadataExt};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

const PAGE_BYTES: u64 = 4_096;
/// The most that one fault makes writable, if the program writes one page after the other.
const AHEAD_BYTES_MAX: u64 = 1 << 20;
/// Each protected range is a mapping of its own for Linux, and `vm.max_map_count` is usually 65,530.
const PROTECTED_RANGES_MAX: usize = 2_048;
/// The `si_code` of a fault on a page that is mapped, but does not allow the access.
const SEGV_ACCERR: c_int = 2;

/// A file from `memfd_create`, with the set of its dirty pages.
#[derive(Debug)]
pub struct TrackedFile {
    file: File,
    inode: u64,
    dirty: Mutex<RangeSet<u64>>,
}

impl TrackedFile {
    /// No page is dirty at first.
    ///
    /// # Errors
    /// Fails if the file has no status.
    pub fn new(file: File) -> io::Result<Self> {
        Ok(Self {
            inode: file.metadata()?.ino(),
            file,
            dirty: Mutex::default(),
        })
    }

    /// Returns the real file.
    pub fn file(&self) -> &File {
        &self.file
    }

    /// Returns the real inode, by which `/proc/PID/maps` names the file.
    pub fn inode(&self) -> u64 {
        self.inode
    }

    /// Returns the offsets of the pages that may have changed. Whoever removes some must then call
    /// [`Tracee::protect_clean_pages`] for each process, before any of them runs.
    pub fn dirty(&self) -> MutexGuard<'_, RangeSet<u64>> {
        self.dirty.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// A shared mapping of a tracked file that the program has made writable.
#[derive(Clone, Debug)]
pub struct TrackedMapping {
    file: Arc<TrackedFile>,
    /// An address plus this, with wrapping, is its offset in the file.
    shift: u64,
    /// The protection that the program has asked for.
    access: c_int,
}

impl PartialEq for TrackedMapping {
    fn eq(&self, other: &Self) -> bool {
        (self.file.inode, self.shift, self.access) == (other.file.inode, other.shift, other.access)
    }
}

impl Eq for TrackedMapping {}

impl TrackedMapping {
    /// Returns the protection that the program has asked for, such as `PROT_READ | PROT_WRITE`.
    pub fn access(&self) -> c_int {
        self.access
    }

    /// Returns the real inode of its file.
    pub fn inode(&self) -> u64 {
        self.file.inode
    }

    /// Returns the offsets in the file of some of its addresses.
    pub fn to_offsets(&self, addresses: &Range<u64>) -> Range<u64> {
        addresses.start.wrapping_add(self.shift)..addresses.end.wrapping_add(self.shift)
    }

    fn to_addresses(&self, offsets: &Range<u64>) -> Range<u64> {
        offsets.start.wrapping_sub(self.shift)..offsets.end.wrapping_sub(self.shift)
    }

    fn mark_dirty(&self, addresses: &Range<u64>) {
        self.file.dirty().insert(self.to_offsets(&to_whole_pages(addresses)));
    }

    /// Writes to protected addresses by way of the file.
    pub(crate) fn write(&self, addresses: &Range<u64>, bytes: &[u8]) -> io::Result<()> {
        self.mark_dirty(addresses);
        let start = self.to_offsets(addresses).start;
        // A store beyond the end of the file fails, whereas a write would make the file longer.
        let room = self.file.file.metadata()?.len().saturating_sub(start);
        let (fitting, rest) = bytes.split_at(bytes.len().min(room as usize));
        self.file.file.write_all_at(fitting, start)?;
        if !rest.is_empty() {
            return Err(io::Error::from_raw_os_error(libc::EFAULT));
        }
        Ok(())
    }
}

/// The tracked mappings of one address space. All ranges are addresses.
#[derive(Clone, Debug, Default)]
pub(crate) struct Tracking {
    files: Vec<Arc<TrackedFile>>,
    /// All shared mappings of `files`.
    mapped: RangeSet<u64>,
    /// The part of `mapped` that the program has made writable.
    writable: RangeMap<u64, TrackedMapping>,
    /// The part of `writable` that is really read-only.
    protected: RangeSet<u64>,
    /// What the last fault has made writable.
    last_opened: Range<u64>,
    /// The alternate stacks for signals that lie in `mapped`.
    signal_stacks: RangeSet<u64>,
    /// An instruction `syscall` in the vDSO. The one that a thread last used may be gone, or under a breakpoint.
    syscall_at: Option<u64>,
}

type Part = (Range<u64>, TrackedMapping);

fn intersect(one: &Range<u64>, other: &Range<u64>) -> Range<u64> {
    one.start.max(other.start)..one.end.min(other.end)
}

fn to_whole_pages(range: &Range<u64>) -> Range<u64> {
    let end = range.end.checked_next_multiple_of(PAGE_BYTES).unwrap_or(u64::MAX);
    range.start - range.start % PAGE_BYTES..end
}

impl Tracking {
    /// Returns the protected parts of a range, in order.
    fn list_protected(&self, range: &Range<u64>) -> Vec<Part> {
        let mut parts = Vec::new();
        for protected in self.protected.overlapping(range) {
            let protected = intersect(protected, range);
            for (addresses, mapping) in self.writable.overlapping(&protected) {
                parts.push((intersect(addresses, &protected), mapping.clone()));
            }
        }
        parts.retain(|(addresses, _)| !addresses.is_empty());
        parts
    }

    /// Returns the parts that are really writable although they are clean.
    fn list_exposed(&self) -> Vec<Part> {
        let mut parts = Vec::new();
        for (addresses, mapping) in self.writable.iter() {
            for open in self.protected.gaps(addresses) {
                for clean in mapping.file.dirty().gaps(&mapping.to_offsets(&open)) {
                    parts.push((mapping.to_addresses(&clean), mapping.clone()));
                }
            }
        }
        parts
    }

    fn protect_clean_pages(&mut self, tracee: &mut Tracee) {
        for (addresses, mapping) in self.list_exposed() {
            let access = mapping.access & !PROT_WRITE | PROT_READ;
            if self.protected.len() < PROTECTED_RANGES_MAX && tracee.protect(&addresses, access).is_ok() {
                self.protected.insert(addresses);
            } else {
                mapping.mark_dirty(&addresses);
            }
        }
    }

    /// Gives a range the protection that the program has asked for. That breaks the invariant unless it is dirty.
    fn unprotect(&mut self, tracee: &mut Tracee, range: &Range<u64>) -> io::Result<()> {
        for (addresses, mapping) in self.list_protected(&to_whole_pages(range)) {
            tracee.protect(&addresses, mapping.access)?;
            self.protected.remove(addresses);
        }
        Ok(())
    }

    /// Makes a range dirty and writable.
    fn open(&mut self, tracee: &mut Tracee, range: &Range<u64>) -> io::Result<()> {
        for (addresses, mapping) in self.list_protected(range) {
            mapping.mark_dirty(&addresses);
        }
        self.unprotect(tracee, range)
    }

    /// Returns what a store to an address is to make writable, if the address is protected.
    fn choose_pages(&self, address: u64) -> Option<Range<u64>> {
        let protected = self.protected.get(&address)?;
        // A whole range joins its neighbours again, so their number falls.
        if self.protected.len() >= PROTECTED_RANGES_MAX {
            return Some(protected.clone());
        }
        let page = to_whole_pages(&(address..address + 1));
        let last = &self.last_opened;
        let ahead = (2 * (last.end - last.start)).clamp(PAGE_BYTES, AHEAD_BYTES_MAX);
        let wanted = if page.start == last.end {
            page.start..page.start + ahead
        } else if page.end == last.start {
            page.end.saturating_sub(ahead)..page.end
        } else {
            page
        };
        Some(intersect(&wanted, protected))
    }

    /// Learns from Linux where the files are mapped now, and forgets those that are not.
    fn read_mappings(&mut self, tracee: &Tracee) -> io::Result<()> {
        let text = std::fs::read(format!("/proc/{}/maps", tracee.id))?;
        let mut new = Self {
            signal_stacks: self.signal_stacks.clone(),
            syscall_at: self.syscall_at,
            ..Self::default()
        };
        for line in String::from_utf8_lossy(&text).lines() {
            if new.syscall_at.is_none() && line.ends_with(" [vdso]") {
                new.syscall_at = copy::parse_addresses(line).and_then(|vdso| tracee.find_syscall(vdso));
            }
            let Some((addresses, mapping)) = self.parse(line) else {
                continue;
            };
            if !new.has(&mapping.file) {
                new.files.push(Arc::clone(&mapping.file));
            }
            new.mapped.insert(addresses.clone());
            for (protected, asked) in self.list_protected(&addresses) {
                new.writable.insert(protected.clone(), asked);
                new.protected.insert(protected);
            }
            if mapping.access & PROT_WRITE != 0 {
                new.writable.insert(addresses, mapping);
            }
        }
        *self = new;
        Ok(())
    }

    fn has(&self, file: &TrackedFile) -> bool {
        self.files.iter().any(|known| known.inode == file.inode)
    }

    /// Reads a line such as `7f00-7f80 rw-s 00001000 00:01 42 /memfd:name`, if it maps a tracked file shared.
    fn parse(&self, line: &str) -> Option<Part> {
        // A file of another file system may have the same inode.
        if !line.contains(" /memfd:") {
            return None;
        }
        let addresses = copy::parse_addresses(line)?;
        let mut fields = line.split(' ').skip(1);
        let letters = fields.next()?.strip_suffix('s')?;
        let offset = u64::from_str_radix(fields.next()?, 16).ok()?;
        let inode: u64 = fields.nth(1)?.parse().ok()?;
        let bits = letters.bytes().zip([PROT_READ, PROT_WRITE, PROT_EXEC]);
        let mapping = TrackedMapping {
            file: Arc::clone(self.files.iter().find(|file| file.inode == inode)?),
            shift: offset.wrapping_sub(addresses.start),
            access: bits.filter(|(letter, _)| *letter != b'-').map(|(_, bit)| bit).sum(),
        };
        Some((addresses, mapping))
    }
}

impl Tracee {
    /// Tracks the stores of the thread's process to its shared mappings of a file. Call it after each call that has
    /// made a new one writable. [`stop_at_mapping_calls`](Self::stop_at_mapping_calls) must be called for all
    /// threads that have the same memory, before any of them runs.
    ///
    /// # Errors
    /// Fails if the thread is gone.
    pub fn track(&mut self, file: &Arc<TrackedFile>) -> io::Result<()> {
        self.change_tracking(|tracking, tracee| {
            if !tracking.has(file) {
                tracking.files.push(Arc::clone(file));
            }
            tracking.read_mappings(tracee)?;
            tracking.protect_clean_pages(tracee);
            Ok(())
        })
    }

    /// Write-protects the pages that are no longer [dirty](TrackedFile::dirty). A page for which that fails is dirty
    /// again. The thread can go on as before.
    ///
    /// # Errors
    /// Fails if the thread is gone.
    pub fn protect_clean_pages(&mut self) -> io::Result<()> {
        if self.tracking().list_exposed().is_empty() {
            return Ok(());
        }
        self.change_tracking(|tracking, tracee| {
            tracking.protect_clean_pages(tracee);
            Ok(())
        })
    }

    /// Returns the tracked mappings that are writable as far as the program knows, in the order of their addresses.
    /// `/proc/PID/maps` shows them in pieces, of which most are read-only.
    pub fn list_tracked(&self) -> Vec<(Range<u64>, TrackedMapping)> {
        self.tracking().writable.clone().into_iter().collect()
    }

    /// Returns the parts of a range that must be written by way of their files, in order.
    pub(crate) fn list_protected(&self, range: &Range<u64>) -> Vec<Part> {
        self.tracking().list_protected(range)
    }

    /// Handles the `SIGSEGV` at which the thread has stopped, if the write protection has caused it. Returns whether it
    /// has. The thread then runs its instruction again.
    pub(crate) fn take_protection_fault(&mut self) -> io::Result<bool> {
        if self.tracking().protected.is_empty() {
            return Ok(false);
        }
        // SAFETY: The structure has only numbers, and the request writes one. Each `SIGSEGV` has an address.
        let (code, address) = unsafe {
            let mut info: libc::siginfo_t = std::mem::zeroed();
            check(libc::ptrace(libc::PTRACE_GETSIGINFO, self.id, 0_usize, &raw mut info))?;
            (info.si_code, info.si_addr().addr() as u64)
        };
        let Some(pages) = self.tracking().choose_pages(address).filter(|_| code == SEGV_ACCERR) else {
            return Ok(false);
        };
        self.load_registers()?;
        self.change_tracking(|tracking, tracee| {
            tracking.last_opened = pages.clone();
            tracking.open(tracee, &pages)
        })?;
        Ok(true)
    }

    /// Gives a new thread or process the tracking of its parent.
    pub(crate) fn inherit_tracking(&mut self, parent: &Self, shares_memory: bool) -> io::Result<()> {
        self.stops_at_mapping_calls = parent.stops_at_mapping_calls;
        if shares_memory {
            self.tracking = Arc::clone(&parent.tracking);
            return Ok(());
        }
        let mut tracking = parent.tracking().clone();
        // A child lacks the ranges that have `MADV_DONTFORK`.
        if !tracking.files.is_empty() {
            tracking.read_mappings(self)?;
        }
        *self.tracking() = tracking;
        Ok(())
    }

    fn tracking(&self) -> MutexGuard<'_, Tracking> {
        self.tracking.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Lets `change` inject calls, and leaves the thread as it was. Nothing is tracked meanwhile, so those calls get no
    /// special treatment.
    fn change_tracking<T>(&mut self, change: impl FnOnce(&mut Tracking, &mut Self) -> io::Result<T>) -> io::Result<T> {
        let mut tracking = std::mem::take(&mut *self.tracking());
        let state = self.save_state();
        self.syscall_at = tracking.syscall_at.unwrap_or(self.syscall_at);
        let result = change(&mut tracking, self);
        let restored = self.restore_state(state);
        *self.tracking() = tracking;
        restored.and(result)
    }

    fn protect(&mut self, addresses: &Range<u64>, access: c_int) -> io::Result<()> {
        let arguments = [addresses.start, addresses.end - addresses.start, access as u64];
        self.demand(Call::new(libc::SYS_mprotect, &arguments))
    }

    fn find_syscall(&self, code: Range<u64>) -> Option<u64> {
        let mut bytes = vec![0; (code.end - code.start) as usize];
        self.memory().read(code.start, &mut bytes).ok()?;
        let place = bytes.array_windows().position(|it| *it == crate::injection::SYSCALL)?;
        Some(code.start + place as u64)
    }
}
