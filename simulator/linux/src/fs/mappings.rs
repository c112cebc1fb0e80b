//! Files of the simulated disk that are mapped into memory.
//!
//! A mapping needs a real file. So a mapped file gets a *slot*, with a copy in memory, and Linux maps that. Calls that
//! change the file or its length change the copy too. Stores to the mapping cannot be seen, so the copy is compared
//! with what it was, before each sync and at the end of each event. The pages that differ are then written to the
//! simulated disk, where a crash may lose them like any other write.

use super::Vfs;
use super::address_space::Mapping;
use super::backing::Backing;
use crate::copy::Copier;
use crate::host::{End, Host};
use crate::kernel::Kernel;
use crate::outcome::{Outcome, SyscallError, require};
use rustix::io::Errno;
use squall_fs::{Extent, Files, Handle, is_shared};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::rc::Rc;

const PAGE_BYTES: usize = 4_096;

/// The most that is read at once to find the stores to a mapping.
const COMPARED_BYTES: u64 = 1 << 20;

type Page = [u8; PAGE_BYTES];

#[derive(Clone)]
pub(crate) struct Slot {
    pub file: Handle,
    pub backing: Backing,
    /// The length of the file. The copy has that, rounded up to whole pages.
    len: u64,
    /// What the copy held when it was last compared, by offset. A page that is missing held zeros.
    known: BTreeMap<u64, Box<Page>>,
    /// Whether a mapping has ever allowed stores. Only then is it compared.
    pub is_writable: bool,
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

impl Slot {
    /// Puts bytes into the copy that the disk has too.
    fn put(&mut self, mut offset: u64, mut bytes: &[u8]) -> Outcome<()> {
        self.backing.write(offset, bytes)?;
        while !bytes.is_empty() {
            let within = offset as usize % PAGE_BYTES;
            let (part, rest) = bytes.split_at(bytes.len().min(PAGE_BYTES - within));
            let page = self
                .known
                .entry(offset - within as u64)
                .or_insert_with(|| Box::new([0; PAGE_BYTES]));
            page[within..within + part.len()].copy_from_slice(part);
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
        let emptied = self.known.extract_if(touched, |offset, page| {
            let [start, end] = [range.start, range.end].map(|it| it.saturating_sub(*offset).min(PAGE_BYTES as u64));
            page[start as usize..end as usize].fill(0);
            end - start == PAGE_BYTES as u64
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
        let mut holes: BTreeSet<u64> = self.known.keys().copied().collect();
        let mut changed = Vec::new();
        files.visit_pages(&self.file, |offset, page| {
            holes.remove(&offset);
            if offset < len && page != self.known.get(&offset).map_or(&[0; PAGE_BYTES], |known| &**known) {
                changed.push((offset, page.to_vec()));
            }
        });
        for offset in &holes {
            self.clear(*offset..*offset + PAGE_BYTES as u64);
        }
        for (offset, page) in &changed {
            self.put(*offset, page)?;
        }
        Ok(is_resized || !changed.is_empty() || !holes.is_empty())
    }

    /// Returns the pages below `len` that the process has changed since the last call, each with its offset.
    fn take_changes(&mut self, len: u64) -> Vec<(u64, Vec<u8>)> {
        let mut changes = Vec::new();
        let end = to_whole_pages(len);
        let mut next = 0;
        // A page that nobody has touched is a hole, and a file is often much longer than its used part.
        while let Some(data) = self.backing.find_data(next)
            && data.start < end
        {
            next = data.end.min(end).min(data.start + COMPARED_BYTES);
            let bytes = self.backing.read(data.start..next);
            for (offset, page) in (data.start..)
                .step_by(PAGE_BYTES)
                .zip(bytes.as_chunks::<PAGE_BYTES>().0)
            {
                if page != self.known.get(&offset).map_or(&[0; PAGE_BYTES], |known| &**known) {
                    self.known.insert(offset, Box::new(*page));
                    // mmap(2): stores beyond the end of the file, in its last page, are never written out.
                    changes.push((offset, page[..PAGE_BYTES.min((len - offset) as usize)].to_vec()));
                }
            }
        }
        changes
    }
}

impl Kernel {
    pub(super) fn is_mapped(&self, file: &Handle) -> bool {
        self.files.mappings.slots.contains_key(&file.inode())
    }

    /// Writes all stores to mappings to the disk.
    pub(crate) fn write_back_mappings(&mut self, host: &mut dyn Host) {
        let writable = self.files.mappings.slots.values().filter(|slot| slot.is_writable);
        for file in writable.map(|slot| slot.file.clone()).collect::<Vec<_>>() {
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
        if !self
            .files
            .mappings
            .slots
            .get(&file.inode())
            .is_some_and(|slot| slot.is_writable)
        {
            return;
        }
        let len = self.view_files().measure(file);
        let slot = self.files.mappings.slots.get_mut(&file.inode()).expect("it is mapped");
        for (offset, bytes) in slot.take_changes(len) {
            // This fails only once the power is cut.
            _ = self.on_disk(host, async |files| files.store(file, offset, bytes).await);
        }
    }

    /// Lets the mappings of a file see a `write`.
    pub(super) fn update_mapping(&mut self, file: &Handle, offset: u64, bytes: &[u8]) -> Outcome<()> {
        self.extend_mapping(file)?;
        match self.files.mappings.slots.get_mut(&file.inode()) {
            Some(slot) => slot.put(offset, bytes),
            None => Ok(()),
        }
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

    /// Frees the slots and the files in memory that no process needs any more. Each would take memory, and a slot would
    /// be compared after every event.
    pub(super) fn free_unmapped_files(&mut self, host: &mut dyn Host) {
        // The list of all files in memory holds one reference itself.
        let is_open = |file: &Rc<_>| Rc::strong_count(file) > 1;
        if self.files.mappings.slots.is_empty() && self.files.memory.all.iter().all(is_open) {
            return;
        }
        // `munmap` passes unseen, so a slot may have stores although nothing maps it any more.
        self.write_back_mappings(host);
        let mapped = self.list_mapped_backings();
        let is_mapped = |backing: &Backing| mapped.contains(&backing.inode());
        let files = &mut self.files;
        files
            .memory
            .all
            .retain(|file| is_open(file) || is_mapped(&file.backing));
        files.mappings.slots.retain(|_, slot| is_mapped(&slot.backing));
    }
}

impl<'a> Vfs<'a> {
    /// Returns the slot of a file, and fills it first if it is new.
    pub(crate) fn make_slot(self, file: &Handle) -> Outcome<&'a mut Slot> {
        if !self.kernel.is_mapped(file) {
            self.kernel.free_unmapped_files(self.host);
            let len = self.kernel.view_files().measure(file);
            let mut slot = Slot {
                file: file.clone(),
                backing: self.kernel.files.backings.create(to_whole_pages(len))?,
                len,
                known: BTreeMap::new(),
                is_writable: false,
            };
            let mut filled = Ok(());
            self.kernel.view_files().visit_pages(file, |offset, page| {
                if filled.is_ok() && offset < len {
                    filled = slot.put(offset, page);
                }
            });
            filled?;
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

    /// Returns the slot of the file that a mapping shows, if that is on the simulated disk.
    pub(crate) fn find_slot(self, mapping: &Mapping) -> Option<&'a mut Slot> {
        let mut slots = self.kernel.files.mappings.slots.values_mut();
        slots.find(|slot| mapping.is_of(&slot.backing))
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
