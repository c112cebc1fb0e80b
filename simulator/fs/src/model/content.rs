//! One file's data: what its page cache has, what its disk has, and the updates that lead from the disk to the cache.
//!
//! The disk takes whole sectors from the cache. So an unsynced write keeps its sectors as they were right after it,
//! with whatever earlier writes had put there. Whichever of those copies reaches the disk, the sector holds a state
//! that it once had. `fate` decides which do.

use super::fresh::Fresh;
use super::image::{Image, Layout, index};
use super::ranges::{Ranges, intersect, list_blocks, widen};
use super::{Number, SECTOR_BYTES};
use crate::{FileError, PAGE_BYTES, Page, Result};
use simulator::internal::volume::{Drive, Settling};
use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;
use std::sync::Arc;

/// What an update takes beside its data, and a run of allocated pages.
const OVERHEAD_BYTES: u64 = 128;

#[derive(Clone, Default)]
pub(crate) struct Content {
    pub(super) cache: Image,
    pub(super) disk: Image,
    /// Oldest first.
    pub(super) unsynced: VecDeque<Update>,
    pub(super) unsynced_bytes: u64,
    /// The pages that a failed sync has marked clean without writing them, and whether a process has started since.
    pub(super) phantoms: Ranges,
    pub(super) are_phantoms_inherited: bool,
    /// How many syncs have failed, and whether anybody has been told of the last.
    pub(super) errors: u64,
    pub(super) is_error_unseen: bool,
    /// Which durable bytes are too fresh to decay, and the number after that of the latest durable write.
    pub(super) settling: Settling,
    pub(super) saved_until: Number,
    /// The same by their age alone, for a file in which no write vouches for another.
    pub(super) fresh: Fresh,
    /// The bytes of damaged sectors, until they are written again.
    pub(super) unreadable: Ranges,
}

#[derive(Clone)]
pub(super) struct Update {
    pub number: Number,
    pub action: Action,
}

#[derive(Clone)]
pub(super) enum Action {
    Write(Write),
    /// The journal has a change with the same number, until that is durable.
    Layout(Layout),
}

#[derive(Clone)]
pub(super) struct Write {
    /// What the program wrote.
    pub range: Range<u64>,
    /// The sectors from `start` on.
    pub start: u64,
    pub sectors: Vec<u8>,
    /// The file's length before and after.
    pub old_len: u64,
    pub new_len: u64,
    pub blocks: Blocks,
    /// The number of its event in the trace.
    pub seq: u64,
    /// The part that a sync of a range has made durable, while an earlier write elsewhere is not.
    pub synced: Range<u64>,
    /// Whether a lying sync has covered it, and whether `sync_file_range` has.
    pub is_promised: bool,
    pub is_written_out: bool,
    /// Whether its file has since replaced another by a rename, at which ext4 would have written it back.
    pub precedes_replacement: bool,
}

/// What the disk had for the pages of a write.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Blocks {
    /// All had been written before, so the write changes only data.
    Written,
    /// Some were only reserved, and ext4 must note that they hold data.
    Unwritten,
    /// Some had no block. ext4 allocates one when it writes the page back.
    Delayed,
}

impl Write {
    /// Returns the offsets of its sectors.
    pub fn span(&self) -> Range<u64> {
        self.start..self.start + self.sectors.len() as u64
    }

    /// Puts a part of its sectors into an image.
    pub fn copy_to(&self, image: &mut Image, part: &Range<u64>) {
        if !part.is_empty() {
            image.write(part.start, &self.sectors[index(part, self.start)]);
        }
    }
}

impl Update {
    pub fn weigh(&self) -> u64 {
        match &self.action {
            Action::Write(write) => OVERHEAD_BYTES + write.sectors.len() as u64,
            Action::Layout(_) => OVERHEAD_BYTES,
        }
    }

    pub fn apply_to(&self, image: &mut Image) {
        match &self.action {
            Action::Write(write) => {
                write.copy_to(image, &write.span());
                image.len = image.len.max(write.new_len);
            }
            Action::Layout(layout) => image.apply(layout),
        }
    }
}

impl Content {
    /// Returns roughly the memory that it takes. An unsynced write is there twice: as an update, and as a page that
    /// the two images do not share.
    pub(super) fn weigh(&self) -> u64 {
        let pages = self.cache.count_pages().max(self.disk.count_pages());
        pages * PAGE_BYTES + 2 * self.unsynced_bytes + self.cache.allocated.count_runs() * OVERHEAD_BYTES
    }

    pub(crate) fn visit_pages(&self, visit: impl FnMut(u64, &[u8])) {
        self.cache.visit_pages(visit);
    }

    pub(crate) fn share_pages(&self, range: &Range<u64>) -> BTreeMap<u64, Arc<Page>> {
        self.cache.share_pages(range)
    }

    pub(crate) fn find_data(&self, offset: u64) -> Option<Range<u64>> {
        let rest = offset..self.cache.len.max(offset);
        let pages = self.cache.allocated.within(list_blocks(&rest, PAGE_BYTES)).next()?;
        Some(intersect(&rest, &(pages.start * PAGE_BYTES..pages.end * PAGE_BYTES))).filter(|data| !data.is_empty())
    }

    pub(super) fn read(&self, offset: u64, len: u64) -> Result<Vec<u8>> {
        let range = offset.min(self.cache.len)..offset.saturating_add(len).min(self.cache.len);
        // A read fails as a whole if it overlaps a damaged sector.
        if self.unreadable.count_within(range.clone()) > 0 {
            return Err(FileError::Io);
        }
        Ok(self.cache.read(&range))
    }

    pub(super) fn write(&mut self, number: Number, seq: u64, offset: u64, bytes: &[u8]) {
        let range = offset..offset + bytes.len() as u64;
        let old_len = self.cache.len;
        let pages = list_blocks(&range, PAGE_BYTES);
        let blocks = if self.cache.allocated.find_gap(pages.clone()).is_some() {
            Blocks::Delayed
        } else if self.cache.unwritten.count_within(pages.clone()) > 0 {
            Blocks::Unwritten
        } else {
            Blocks::Written
        };
        self.cache.write(offset, bytes);
        self.cache.len = old_len.max(range.end);
        let mut span = widen(&range, SECTOR_BYTES);
        // Linux writes whole pages. So a page that is dirty again also saves what a failed sync had left in it.
        if self.phantoms.count_within(pages.clone()) > 0 {
            span = widen(&range, PAGE_BYTES);
            self.phantoms.remove(pages);
        }
        self.unreadable.remove(span.clone());
        let write = Write {
            range,
            start: span.start,
            sectors: self.cache.read(&span),
            old_len,
            new_len: self.cache.len,
            blocks,
            seq,
            synced: 0..0,
            is_promised: false,
            is_written_out: false,
            precedes_replacement: false,
        };
        self.push(number, Action::Write(write));
    }

    pub(super) fn lay_out(&mut self, number: Number, layout: Layout) {
        self.cache.apply(&layout);
        match &layout {
            Layout::Resize(len) => self.unreadable.remove(*len..u64::MAX),
            Layout::Punch(range) => self.unreadable.remove(range.clone()),
            Layout::Allocate { .. } => {}
        }
        self.push(number, Action::Layout(layout));
    }

    fn push(&mut self, number: Number, action: Action) {
        let update = Update { number, action };
        self.unsynced_bytes += update.weigh();
        self.unsynced.push_back(update);
    }

    /// Takes the oldest update, if it was made before `end`.
    pub(super) fn pop_before(&mut self, end: Number) -> Option<Update> {
        let update = self.unsynced.pop_front_if(|update| update.number < end)?;
        self.unsynced_bytes -= update.weigh();
        Some(update)
    }

    /// Puts an update on the disk.
    pub(super) fn save(&mut self, update: &Update, drive: &dyn Drive) {
        update.apply_to(&mut self.disk);
        if let Action::Write(write) = &update.action {
            self.disk.share(&self.cache, &write.span());
            self.saved_until = update.number + 1;
            self.note_fresh(write.range.clone(), drive);
        }
    }

    pub(super) fn note_fresh(&mut self, range: Range<u64>, drive: &dyn Drive) {
        let age = drive.config().settle_age;
        self.fresh.add(range.clone(), drive.now(), age);
        self.settling.add(range, drive.now(), age, self.saved_until);
    }

    /// Returns the unsynced writes that were made before `end`, and touch `range`.
    pub(super) fn list_writes(&mut self, end: Number, range: &Range<u64>) -> impl Iterator<Item = &mut Write> {
        let earlier = self.unsynced.iter_mut().take_while(move |update| update.number < end);
        earlier.filter_map(move |update| match &mut update.action {
            Action::Write(write) if !intersect(&write.span(), range).is_empty() => Some(write),
            _ => None,
        })
    }

    /// Marks as durable what the writes before `end` have put into `range`. Returns the number of the first update that
    /// must still wait. Those before it can go to the disk.
    pub(super) fn sync_range(&mut self, end: Number, range: &Range<u64>) -> Number {
        for write in self.list_writes(end, range) {
            let part = intersect(&write.span(), range);
            write.synced = if write.synced.is_empty() {
                part
            } else {
                part.start.min(write.synced.start)..part.end.max(write.synced.end)
            };
        }
        let is_waiting = |update: &&Update| matches!(&update.action, Action::Write(it) if it.synced != it.span());
        self.unsynced
            .iter()
            .find(is_waiting)
            .map_or(end, |update| update.number.min(end))
    }

    /// Evicts all clean pages, so that reads show the disk wherever no unsynced update covers it.
    pub(super) fn reload(&mut self) {
        self.cache = self.disk.clone();
        for update in &self.unsynced {
            update.apply_to(&mut self.cache);
        }
        self.phantoms = Ranges::default();
        self.are_phantoms_inherited = false;
    }
}
