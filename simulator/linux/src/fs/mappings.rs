//! Files of the simulated disk that are mapped into memory.
//!
//! A mapping needs a real file. So a mapped file gets a *slot*, with a copy in memory, and Linux maps that. Calls that
//! change the file or its length change the copy too. The tracer marks the pages that a process stores to as dirty.
//! Those are compared with what they were, before each sync and at the end of each event. The pages that differ are
//! then written to the simulated disk, where a crash may lose them like any other write.
//!
//! Only that comparison decides what is written. So which pages are dirty changes the cost of a run, and never the run.

use super::Vfs;
use super::address_space::Mapping;
use super::backing::{Backing, Origin, Pages, SHORT_BYTES_MAX, ZEROS};
use crate::copy::Copier;
use crate::host::{End, Host};
use crate::kernel::Kernel;
use crate::outcome::{Outcome, SyscallError, lose_control, require};
use rangemap::RangeSet;
use rustix::io::Errno;
use squall_fs::{Extent, Files, Handle, Page, is_shared};
use std::collections::BTreeMap;
use std::ops::Range;
use std::rc::Rc;
use std::sync::Arc;

const PAGE_BYTES: usize = 4_096;

/// A dirty page is compared again and again, and a clean one costs a fault at its next store. So pages are made clean
/// in rounds. A round is over when this many pages have been compared, which costs as much as some twenty faults.
const PAGES_PER_ROUND: u64 = 1_024;

#[derive(Clone)]
pub(crate) struct Slot {
    pub file: Handle,
    pub backing: Backing,
    /// The length of the file. The copy has that, rounded up to whole pages.
    len: u64,
    round: Round,
}

#[derive(Clone, Default)]
struct Round {
    compared_pages: u64,
    /// The pages that have changed in this round, and in the one before. Those that are in both stay dirty.
    changed: RangeSet<u64>,
    changed_before: RangeSet<u64>,
}

#[derive(Default)]
pub(super) struct Mappings {
    /// By the inode of their file.
    slots: BTreeMap<u32, Slot>,
}

impl Mappings {
    pub(super) fn copy(&self, copier: &mut Copier<'_>) -> Self {
        let mut slots = self.slots.clone();
        for slot in slots.values_mut() {
            slot.file = copier.volume.copy_handle(&slot.file);
        }
        Self { slots }
    }

    pub(super) fn list_backings(&self) -> impl Iterator<Item = &Backing> {
        self.slots.values().map(|slot| &slot.backing)
    }
}

fn to_whole_pages(len: u64) -> u64 {
    len.next_multiple_of(PAGE_BYTES as u64)
}

/// Returns the bytes of the page that begins at `offset`.
fn locate(offset: u64) -> Range<u64> {
    offset..offset + PAGE_BYTES as u64
}

impl Slot {
    /// Puts bytes into the copy that the disk has too.
    fn put(&mut self, mut offset: u64, mut bytes: &[u8]) -> Outcome<()> {
        self.backing.write(offset, bytes)?;
        let mut known = self.backing.known();
        while !bytes.is_empty() {
            let within = offset as usize % PAGE_BYTES;
            let (part, rest) = bytes.split_at(bytes.len().min(PAGE_BYTES - within));
            let page = known.entry(offset - within as u64).or_insert_with(|| Arc::new(ZEROS));
            Arc::make_mut(page)[within..within + part.len()].copy_from_slice(part);
            offset += part.len() as u64;
            bytes = rest;
        }
        Ok(())
    }

    /// Makes a part of the copy zeros.
    fn clear(&mut self, range: Range<u64>) {
        let range = range.start..range.end.min(to_whole_pages(self.len));
        if range.is_empty() {
            return;
        }
        let touched = range.start - range.start % PAGE_BYTES as u64..range.end;
        let mut known = self.backing.known();
        let emptied = known.extract_if(touched, |offset, page| {
            let [start, end] = [range.start, range.end].map(|it| it.saturating_sub(*offset).min(PAGE_BYTES as u64));
            let is_whole = end - start == PAGE_BYTES as u64;
            if !is_whole {
                Arc::make_mut(page)[start as usize..end as usize].fill(0);
            }
            is_whole
        });
        emptied.for_each(drop);
        self.backing.clear(range);
    }

    fn resize(&mut self, len: u64) -> Outcome<()> {
        // Both what is cut off and what was stored behind the old end, in its page, must read as zeros from now on.
        self.clear(len.min(self.len)..u64::MAX);
        if to_whole_pages(len) != to_whole_pages(self.len) {
            self.backing.resize(to_whole_pages(len))?;
        }
        self.len = len;
        Ok(())
    }

    /// Makes the copy what another machine has made of the file. Returns whether it has differed.
    fn refresh(&mut self, files: &Files) -> Outcome<bool> {
        let len = files.measure(&self.file);
        let is_resized = len != self.len;
        if is_resized {
            self.resize(len)?;
        }
        let has_differed = self.backing.replace_known(files.share_pages(&self.file, &(0..len)))?;
        Ok(is_resized || has_differed)
    }

    /// Gives up its own copy of each page in `range` that the page cache has too.
    fn share(&self, files: &Files, range: &Range<u64>) {
        let mut known = self.backing.known();
        for (offset, cached) in files.share_pages(&self.file, range) {
            if let Some(page) = known.get_mut(&offset).filter(|page| **page == cached) {
                *page = cached;
            }
        }
    }

    /// Returns the parts below `end` in which the copy may differ from the known pages.
    fn list_suspects(&self, end: u64) -> RangeSet<u64> {
        let mut suspects = RangeSet::new();
        for dirty in self.backing.tracked().dirty().overlapping(0..end) {
            let dirty = dirty.start..dirty.end.min(end);
            if dirty.end - dirty.start <= SHORT_BYTES_MAX {
                suspects.insert(dirty);
                continue;
            }
            // A file is often much longer than its used part. But `MADV_REMOVE` turns a known page into a hole.
            suspects.extend(self.backing.list_data(&dirty));
            suspects.extend(self.backing.known().range(dirty).map(|(offset, _)| locate(*offset)));
        }
        suspects
    }

    /// Returns the pages below `end` that the processes have changed since the last call.
    fn take_changes(&mut self, end: u64) -> Pages {
        let mut changes = Pages::new();
        for suspect in self.list_suspects(end) {
            let mut known = self.backing.known();
            for start in suspect.clone().step_by(SHORT_BYTES_MAX as usize) {
                let bytes = self.backing.read(start..suspect.end.min(start + SHORT_BYTES_MAX));
                for (offset, page) in (start..).step_by(PAGE_BYTES).zip(bytes.as_chunks::<PAGE_BYTES>().0) {
                    self.round.compared_pages += 1;
                    if page != known.get(&offset).map_or(&ZEROS, |known| &**known) {
                        let page: Arc<Page> = Arc::new(*page);
                        known.insert(offset, Arc::clone(&page));
                        changes.insert(offset, page);
                        self.round.changed.insert(locate(offset));
                    }
                }
            }
        }
        changes
    }

    /// Marks the pages below `end` as clean that are not in steady use, if the round is over. They must just have been
    /// compared. Returns whether the round was over.
    fn end_round(&mut self, end: u64) -> bool {
        if self.round.compared_pages < PAGES_PER_ROUND {
            return false;
        }
        let round = std::mem::take(&mut self.round);
        let mut dirty = self.backing.tracked().dirty();
        dirty.remove(0..end);
        dirty.extend(round.changed.intersection(&round.changed_before));
        self.round.changed_before = round.changed;
        true
    }

    fn has_dirty_pages(&self) -> bool {
        !self.backing.tracked().dirty().is_empty()
    }
}

impl Kernel {
    pub(super) fn is_mapped(&self, file: &Handle) -> bool {
        self.files.mappings.slots.contains_key(&file.inode())
    }

    /// Writes all stores to mappings to the disk.
    pub(crate) fn write_back_mappings(&mut self, host: &mut dyn Host) {
        let dirty = self.files.mappings.slots.values().filter(|slot| slot.has_dirty_pages());
        for file in dirty.map(|slot| slot.file.clone()).collect::<Vec<_>>() {
            self.write_back(&file, host);
        }
    }

    pub(super) fn list_shared_slots(&self) -> impl Iterator<Item = &Slot> {
        let slots = self.files.mappings.slots.values();
        slots.filter(|slot| is_shared(slot.file.inode()))
    }

    pub(super) fn write_back_shared_mappings(&mut self, host: &mut dyn Host) {
        for file in self
            .list_shared_slots()
            .map(|slot| slot.file.clone())
            .collect::<Vec<_>>()
        {
            self.write_back(&file, host);
        }
    }

    /// Lets the mappings of shared files see what other machines have written. Returns whether that was anything.
    pub(super) fn refresh_shared_mappings(&mut self) -> Result<bool, End> {
        let files = self.view_files();
        let mut has_changed = false;
        let slots = self.files.mappings.slots.values_mut();
        for slot in slots.filter(|slot| is_shared(slot.file.inode())) {
            has_changed |= slot.refresh(&files).map_err(|error| match error {
                SyscallError::End(end) => end,
                _ => End::Refused(
                    "mmap",
                    "another machine has made a mapped file too long. Map less".to_owned(),
                ),
            })?;
        }
        Ok(has_changed)
    }

    /// Puts the stores to the mappings of a file into its page cache, where a `read` sees them.
    pub(super) fn write_back(&mut self, file: &Handle, host: &mut dyn Host) {
        let inode = file.inode();
        if !self.files.mappings.slots.get(&inode).is_some_and(Slot::has_dirty_pages) {
            return;
        }
        let cache = self.view_files();
        let len = cache.measure(file);
        let slot = self.files.mappings.slots.get_mut(&inode).expect("it is mapped");
        let end = to_whole_pages(len.min(slot.len));
        if end == 0 {
            return;
        }
        let changes = slot.take_changes(end);
        if slot.end_round(end) {
            self.protect_clean_pages();
        }
        for (offset, page) in changes {
            // mmap(2): stores beyond the end of the file, in its last page, are never written out.
            let bytes = page[..PAGE_BYTES.min((len - offset) as usize)].to_vec();
            // This fails only once the power is cut.
            _ = self.on_disk(host, async |files| files.store(file, offset, bytes).await);
            self.files.mappings.slots[&inode].share(&cache, &locate(offset));
        }
    }

    fn protect_clean_pages(&mut self) {
        for process in self.processes.list() {
            // This fails only if the process is gone, which its next turn reports.
            _ = self.threads.get(process.leader).tracee.protect_clean_pages();
        }
    }

    /// Lets the mappings of a file see a `write`.
    pub(super) fn update_mapping(&mut self, file: &Handle, offset: u64, bytes: &[u8]) -> Outcome<()> {
        self.extend_mapping(file)?;
        let cache = self.view_files();
        if let Some(slot) = self.files.mappings.slots.get_mut(&file.inode()) {
            slot.put(offset, bytes)?;
            slot.share(&cache, &(offset..offset + bytes.len() as u64));
        }
        Ok(())
    }

    /// Lets the mappings of a file reach its end, if it has grown.
    pub(super) fn extend_mapping(&mut self, file: &Handle) -> Outcome<()> {
        let len = self.view_files().measure(file);
        match self.files.mappings.slots.get_mut(&file.inode()) {
            // A failed sync can shorten a simulated file, but on Linux it takes no page from a mapping.
            Some(slot) if len > slot.len => slot.resize(len),
            _ => Ok(()),
        }
    }

    /// Lets the mappings of a file end where a truncation has put its end.
    pub(super) fn truncate_mapping(&mut self, file: &Handle, len: u64) -> Outcome<()> {
        match self.files.mappings.slots.get_mut(&file.inode()) {
            Some(slot) => slot.resize(len),
            None => Ok(()),
        }
    }

    /// Makes a part of a file zeros in its mappings.
    pub(super) fn clear_mapping(&mut self, file: &Handle, range: Range<u64>, host: &mut dyn Host) {
        // Stores that are not yet on the disk go there first, in the order in which the program has acted.
        self.write_back(file, host);
        if let Some(slot) = self.files.mappings.slots.get_mut(&file.inode()) {
            slot.clear(range);
        }
    }

    /// Frees the slots and the files in memory that no process needs any more. Each would take memory.
    pub(super) fn free_unmapped_files(&mut self, host: &mut dyn Host) {
        // The list of all files in memory holds one reference itself.
        let is_open = |file: &Rc<_>| Rc::strong_count(file) > 1;
        if self.files.mappings.slots.is_empty() && self.files.memory.all.iter().all(is_open) {
            return;
        }
        // A slot may have stores although nothing maps it any more.
        self.write_back_mappings(host);
        let mapped = self.list_mapped_backings();
        let is_mapped = |backing: &Backing| mapped.contains(&backing.inode());
        let files = &mut self.files;
        files
            .memory
            .all
            .retain(|file| is_open(file) || is_mapped(&file.backing));
        for (inode, _) in files.mappings.slots.extract_if(.., |_, slot| !is_mapped(&slot.backing)) {
            files.backings.forget(Origin { node: self.node, inode });
        }
    }
}

impl<'a> Vfs<'a> {
    /// Returns the slot of a file, and fills it first if it is new.
    pub(crate) fn make_slot(self, file: &Handle) -> Outcome<&'a mut Slot> {
        if !self.kernel.is_mapped(file) {
            self.kernel.free_unmapped_files(self.host);
            let cache = self.kernel.view_files();
            let len = cache.measure(file);
            let pages = cache.share_pages(file, &(0..len));
            let origin = Origin {
                node: self.kernel.node,
                inode: file.inode(),
            };
            let slot = Slot {
                file: file.clone(),
                backing: self.kernel.files.backings.fill(origin, to_whole_pages(len), pages)?,
                len,
                round: Round::default(),
            };
            self.kernel.files.mappings.slots.insert(file.inode(), slot);
        }
        Ok(self
            .kernel
            .files
            .mappings
            .slots
            .get_mut(&file.inode())
            .expect("it was just added"))
    }

    /// Returns the backing of the file that a mapping shows, if that is on the simulated disk.
    pub(crate) fn find_backing(&self, mapping: &Mapping) -> Option<Backing> {
        let mut backings = self.kernel.files.mappings.list_backings();
        backings.find(|backing| mapping.is_of(backing)).cloned()
    }

    /// Tracks the stores of the calling process to a file on the simulated disk, which it has just mapped writable.
    pub(crate) fn track_stores(&mut self, backing: &Backing) -> Outcome<()> {
        let Kernel { processes, threads, .. } = &mut *self.kernel;
        let tracee = &mut threads.get(self.thread).tracee;
        tracee.track(backing.tracked()).map_err(lose_control)?;
        let space = processes[threads[self.thread].pid].space.id;
        for process in processes.list().filter(|process| process.space.id == space) {
            for (_, tracee) in threads.list_tracees(process.pid) {
                tracee.stop_at_mapping_calls().map_err(lose_control)?;
            }
        }
        Ok(())
    }

    /// Blocks the thread until the simulated files that are mapped at `addresses` are durable there.
    pub(crate) fn sync_mappings(&mut self, mappings: &[Mapping], addresses: Range<u64>) -> Outcome {
        self.begin_changing();
        // msync(2): the memory must be mapped.
        let is_mapped = mappings
            .first()
            .is_some_and(|it| it.addresses.contains(&addresses.start));
        require(is_mapped, Errno::NOMEM)?;
        let mut parts: Vec<(Handle, Range<u64>)> = Vec::new();
        // The stores to a private mapping never reach its file.
        for mapping in mappings.iter().filter(|mapping| mapping.is_shared()) {
            let mut slots = self.kernel.files.mappings.slots.values();
            let Some(slot) = slots.find(|slot| mapping.is_of(&slot.backing)) else {
                continue;
            };
            let Range { start, end } = mapping.addresses;
            let to_offset = |address: u64| mapping.offset + (address.clamp(start, end) - start);
            parts.push((slot.file.clone(), to_offset(addresses.start)..to_offset(addresses.end)));
        }
        let Some((file, mut range)) = parts.pop() else {
            return Ok(0);
        };
        // A thread waits for one sync, so a sync of several parts covers what lies between them too.
        for (other, part) in parts {
            if other.inode() != file.inode() {
                return self.sync(Extent::All, 0);
            }
            range = range.start.min(part.start)..range.end.max(part.end);
        }
        self.sync(Extent::Part(file, range), 0)
    }
}
