//! Files of the simulated disk that are mapped into memory.
//!
//! A mapping needs a real file. So a mapped file gets a copy in a *slot* of the memory that the processes share with
//! us, and Linux maps that. Calls that change the file change the copy too. Stores to the mapping cannot be seen, so
//! the copy is compared with what it was, before each sync and at the end of each event. The pages that differ are then
//! written to the simulated disk, where a crash may lose them like any other write.

use super::Vfs;
use super::address_space::{Mapping, list_mappings};
use crate::copy::Copier;
use crate::host::Host;
use crate::kernel::Kernel;
use crate::limits;
use crate::outcome::{Outcome, refuse, require};
use rustix::fs::{FallocateFlags, SeekFrom, fallocate, seek};
use rustix::io::Errno;
use squall_fs::{Extent, Handle};
use std::collections::BTreeMap;
use std::fs::File;
use std::ops::Range;
use std::os::unix::fs::FileExt;
use std::rc::Rc;
use std::sync::Arc;

const PAGE_BYTES: usize = 4_096;
/// The room of each slot, and of all slots of one node. Only the pages that are used take memory.
pub(crate) const SLOT_BYTES: u64 = 1 << 38;
const NODE_BYTES: u64 = 1 << 56;
const SHARED_BYTES: u64 = 127 * NODE_BYTES;

/// The most that is read at once to find the stores to a mapping.
const COMPARED_BYTES: u64 = 1 << 20;

pub(crate) const IN_MEMORY: &str = "the shared file is in memory";

type Page = [u8; PAGE_BYTES];

#[derive(Clone)]
pub(crate) struct Slot {
    pub file: Handle,
    /// Where it begins in the shared file.
    pub start: u64,
    /// What the copy held when it was last compared, by offset. A page that is missing held zeros.
    known: BTreeMap<u64, Box<Page>>,
    /// Whether a mapping has ever allowed stores. Only then is it compared.
    pub is_writable: bool,
}

pub(super) struct Mappings {
    shared: Arc<File>,
    /// Where the slots of this node begin.
    start: u64,
    /// By the inode of their file.
    slots: BTreeMap<u32, Slot>,
    /// How many there have been.
    made: u64,
}

impl Mappings {
    pub(super) fn copy(&self, copier: &mut Copier<'_>) -> Self {
        let mut slots = self.slots.clone();
        for slot in slots.values_mut() {
            slot.file = copier.volume.copy_handle(&slot.file);
        }
        Self {
            shared: Arc::clone(&self.shared),
            slots,
            ..*self
        }
    }

    pub(super) fn new(shared: Arc<File>, node: u16) -> Self {
        Self {
            shared,
            start: NODE_BYTES * (u64::from(node) + 1),
            slots: BTreeMap::new(),
            made: 0,
        }
    }

    /// Returns the start of a new slot.
    pub(super) fn allocate(&mut self) -> Outcome<u64> {
        if self.made == NODE_BYTES / SLOT_BYTES {
            return refuse("in one boot, a node can map or share 262,144 files. Have the program reuse them");
        }
        limits::allow_file_size(SHARED_BYTES).map_err(limits::pass_on)?;
        // The file is sparse, so its length costs nothing. It grows only when needed, as `ulimit -f` may forbid that.
        self.shared.set_len(SHARED_BYTES).map_err(limits::pass_on)?;
        self.made += 1;
        Ok(self.start + SLOT_BYTES * (self.made - 1))
    }
}

impl Drop for Mappings {
    /// The node's next boot uses the same room.
    fn drop(&mut self) {
        if self.made > 0 {
            clear(&self.shared, self.start..self.start + NODE_BYTES);
        }
    }
}

/// Makes a part of the shared file zeros, which take no memory.
pub(crate) fn clear(shared: &File, range: Range<u64>) {
    let flags = FallocateFlags::PUNCH_HOLE | FallocateFlags::KEEP_SIZE;
    fallocate(shared, flags, range.start, range.end - range.start).expect(IN_MEMORY);
}

/// Returns whether a mapping is of the slot that begins at `start`.
fn maps_slot(mapping: &Mapping, start: u64) -> bool {
    mapping.is_of_slot() && (start..start + SLOT_BYTES).contains(&mapping.offset)
}

impl Slot {
    /// Puts bytes into the copy that the disk has too.
    fn put(&mut self, shared: &File, mut offset: u64, mut bytes: &[u8]) -> Outcome<()> {
        // No mapping reaches beyond the slot.
        bytes = &bytes[..bytes.len().min(SLOT_BYTES.saturating_sub(offset) as usize)];
        shared
            .write_all_at(bytes, self.start + offset)
            .map_err(limits::pass_on)?;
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

    /// Returns the pages below `len` that the process has changed since the last call, each with its offset.
    fn take_changes(&mut self, shared: &File, len: u64) -> Vec<(u64, Vec<u8>)> {
        let mut changes = Vec::new();
        let end = self.start + len.next_multiple_of(PAGE_BYTES as u64).min(SLOT_BYTES);
        let mut next = self.start;
        // A page that nobody has touched is a hole, and a file is often much longer than its used part.
        while let Ok(first) = seek(shared, SeekFrom::Data(next))
            && first < end
        {
            next = seek(shared, SeekFrom::Hole(first))
                .expect(IN_MEMORY)
                .min(end)
                .min(first + COMPARED_BYTES);
            let mut bytes = vec![0; (next - first) as usize];
            shared.read_exact_at(&mut bytes, first).expect(IN_MEMORY);
            for (offset, page) in (first - self.start..)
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
        let Mappings { shared, slots, .. } = &mut self.files.mappings;
        let slot = slots.get_mut(&file.inode()).expect("it is mapped");
        for (offset, bytes) in slot.take_changes(shared, len) {
            // This fails only once the power is cut.
            _ = self.on_disk(host, async |files| files.store(file, offset, bytes).await);
        }
    }

    /// Lets the mappings of a file see a `write`.
    pub(super) fn update_mapping(&mut self, file: &Handle, offset: u64, bytes: &[u8]) -> Outcome<()> {
        let Mappings { shared, slots, .. } = &mut self.files.mappings;
        if let Some(slot) = slots.get_mut(&file.inode()) {
            slot.put(shared, offset, bytes)?;
        }
        Ok(())
    }

    /// Makes a part of a file zeros in its mappings.
    pub(super) fn clear_mapping(&mut self, file: &Handle, range: Range<u64>, host: &mut dyn Host) {
        // Stores that are not yet on the disk go there first, in the order in which the program has acted.
        self.write_back(file, host);
        let range = range.start..range.end.min(SLOT_BYTES);
        let slot = self.files.mappings.slots.get_mut(&file.inode());
        let Some(slot) = slot.filter(|_| !range.is_empty()) else {
            return;
        };
        slot.known.retain(|offset, page| {
            let [start, end] = [range.start, range.end].map(|it| it.saturating_sub(*offset).min(PAGE_BYTES as u64));
            page[start as usize..end as usize].fill(0);
            end - start < PAGE_BYTES as u64
        });
        clear(&self.shared, slot.start + range.start..slot.start + range.end);
    }

    /// Frees the slots that no process needs any more. Each would take memory, and be compared after every event.
    pub(super) fn free_unmapped_slots(&mut self, host: &mut dyn Host) {
        // The list of all files in memory holds one reference itself.
        let is_unused = |file: &Rc<_>| Rc::strong_count(file) == 1;
        if self.files.mappings.slots.is_empty() && !self.files.memory.all.iter().any(is_unused) {
            return;
        }
        // `munmap` passes unseen, so a slot may have stores although nothing maps it any more.
        self.write_back_mappings(host);
        let mut mappings = Vec::new();
        for process in self.processes.list() {
            mappings.extend(list_mappings(&self.threads[process.leader].tracee));
        }
        let is_unmapped = |start: u64| !mappings.iter().any(|mapping| maps_slot(mapping, start));
        for file in self
            .files
            .memory
            .all
            .extract_if(.., |file| is_unused(file) && is_unmapped(file.start))
        {
            clear(&self.shared, file.start..file.start + SLOT_BYTES);
        }
        let unmapped = self
            .files
            .mappings
            .slots
            .extract_if(.., |_, slot| is_unmapped(slot.start));
        for (_, slot) in unmapped.collect::<Vec<_>>() {
            clear(&self.shared, slot.start..slot.start + SLOT_BYTES);
        }
    }
}

impl<'a> Vfs<'a> {
    /// Returns the slot of a file, and fills it first if it is new.
    pub(crate) fn make_slot(self, file: &Handle) -> Outcome<&'a mut Slot> {
        if self.kernel.view_files().measure(file) > SLOT_BYTES {
            return refuse("a file that is mapped can be at most 256 GiB long. Have the program make it shorter");
        }
        if !self.kernel.is_mapped(file) {
            self.kernel.free_unmapped_slots(self.host);
            let mut slot = Slot {
                file: file.clone(),
                start: self.kernel.files.mappings.allocate()?,
                known: BTreeMap::new(),
                is_writable: false,
            };
            let mut filled = Ok(());
            self.kernel.view_files().visit_pages(file, |offset, page| {
                if filled.is_ok() {
                    filled = slot.put(&self.kernel.shared, offset, page);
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
        slots.find(|slot| maps_slot(mapping, slot.start))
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
            let Some(slot) = slots.find(|slot| maps_slot(mapping, slot.start)) else {
                continue;
            };
            let Range { start, end } = mapping.addresses;
            let to_offset = |address: u64| mapping.offset - slot.start + (address.clamp(start, end) - start);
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
