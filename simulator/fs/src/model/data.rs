//! Reads, writes and changes of a file's layout, and how a full disk refuses them.
//!
//! A disk that is full has no free page. What a file already has can be overwritten, and what is freed can be used.

use super::journal::Undo;
use super::ranges::list_blocks;
use super::transaction::InodeChange;
use super::{FileSystem, Layout, UNSYNCED_WRITES_MAX};
use crate::{FILE_BYTES_MAX, FileError, Inode, PAGE_BYTES, Result};
use serde_json::json;
use simulator::internal::volume::{Drive, FileRule};
use simulator::{FaultClass, Ratio};
use std::ops::Range;

impl FileSystem {
    pub(crate) fn read(&self, inode: Inode, offset: u64, len: u64) -> Result<Vec<u8>> {
        self.content(inode).ok_or(FileError::Invalid)?.read(offset, len)
    }

    pub(crate) fn write(
        &mut self,
        inode: Inode,
        offset: Option<u64>,
        bytes: &[u8],
        drive: &mut dyn Drive,
    ) -> Result<Range<u64>> {
        let start = offset.unwrap_or(self.content(inode).ok_or(FileError::Invalid)?.cache.len);
        if bytes.is_empty() {
            return Ok(start..start);
        } else if start >= FILE_BYTES_MAX {
            return Err(FileError::TooLarge);
        }
        let wanted = start..(start + bytes.len() as u64).min(FILE_BYTES_MAX);
        let end = self.fit(inode, &wanted, drive)?;
        self.put(inode, start, &bytes[..(end - start) as usize], drive);
        Ok(start..end)
    }

    /// Takes the room for as much of a write as the disk has room for, and returns where that ends.
    fn fit(&mut self, inode: Inode, wanted: &Range<u64>, drive: &mut dyn Drive) -> Result<u64> {
        if self.find_room(drive).is_none() {
            return Ok(wanted.end);
        }
        let mut pages = list_blocks(wanted, PAGE_BYTES);
        while let Some(page) = self
            .content(inode)
            .and_then(|it| it.cache.allocated.find_gap(pages.clone()))
        {
            if let Err(error) = self.take_room(1, &self.name(inode), drive) {
                let end = page * PAGE_BYTES;
                return if end > wanted.start { Ok(end) } else { Err(error) };
            }
            pages.start = page + 1;
        }
        Ok(wanted.end)
    }

    /// Puts bytes into the page cache.
    pub(crate) fn put(&mut self, inode: Inode, offset: u64, bytes: &[u8], drive: &mut dyn Drive) {
        self.claim(inode);
        let share = self.admit(drive);
        let mut end = offset + bytes.len() as u64 * u64::from(share.ppm()) / u64::from(Ratio::ONE.ppm());
        // Linux copies a page at a time, so a write that a crash interrupts gets to the end of one.
        if !share.is_zero() && !drive.model().tear_sectors {
            end = (end + 1).next_multiple_of(PAGE_BYTES).min(offset + bytes.len() as u64);
        }
        let taken = &bytes[..(end - offset) as usize];
        if taken.is_empty() {
            return;
        } else if taken.len() < bytes.len() {
            drive.count(FaultClass::CutWrite);
            if !end.is_multiple_of(super::SECTOR_BYTES) {
                self.applied.insert(FileRule::TornSector);
            }
        }
        let fields = || json!({ "file": inode, "path": self.name(inode), "offset": offset, "len": taken.len() });
        let seq = drive.note("write", None, &fields);
        drive.digest(&[inode.into(), offset], taken);
        let number = self.take_number();
        self.touch(inode);
        if self.content(inode).is_some_and(|content| end > content.cache.len) {
            self.join_transaction(inode, InodeChange::Layout, self.now);
        }
        self.change_content(inode, |content| content.write(number, seq, offset, taken));
        self.bound_unsynced(inode, drive);
    }

    pub(crate) fn lay_out(&mut self, inode: Inode, layout: Layout, drive: &mut dyn Drive) -> Result<()> {
        let cache = &self.content(inode).ok_or(FileError::Invalid)?.cache;
        let pages_before = cache.allocated.count();
        let (verb, range) = match &layout {
            Layout::Resize(len) => ("resize", *len..*len),
            Layout::Allocate { range, .. } => ("allocate", range.clone()),
            Layout::Punch(range) => ("punch", range.clone()),
        };
        if range.end > FILE_BYTES_MAX {
            return Err(FileError::TooLarge);
        }
        let pages = list_blocks(&range, PAGE_BYTES);
        let is_needless = match &layout {
            // Programs open new files with `O_TRUNC`, and reserve the same room at each start.
            Layout::Resize(len) => *len == 0 && cache.len == 0 && pages_before == 0,
            Layout::Allocate { keeps_length, .. } => {
                let missing = pages.end - pages.start - cache.allocated.count_within(pages);
                let grows = !keeps_length && range.end > cache.len;
                self.take_room(missing, &self.name(inode), drive)?;
                missing == 0 && !grows
            }
            Layout::Punch(_) => false,
        };
        self.touch(inode);
        self.claim(inode);
        if is_needless || self.admit(drive).is_zero() {
            return Ok(());
        }
        let number = self.record(verb, Undo::Layout(inode), Vec::new(), drive);
        self.join_transaction(inode, InodeChange::Layout, self.now);
        drive.digest(&[range.start, range.end], &[]);
        self.change_content(inode, |content| content.lay_out(number, layout));
        let pages_after = self.content(inode).map_or(0, |content| content.cache.allocated.count());
        self.give_room(pages_before.saturating_sub(pages_after), drive);
        self.bound_unsynced(inode, drive);
        Ok(())
    }

    fn bound_unsynced(&mut self, inode: Inode, drive: &mut dyn Drive) {
        if self
            .content(inode)
            .is_some_and(|it| it.unsynced.len() > UNSYNCED_WRITES_MAX)
        {
            self.write_back_oldest(inode, drive);
        }
    }

    /// Returns the free bytes if the disk is full.
    pub(crate) fn find_room(&mut self, drive: &dyn Drive) -> Option<u64> {
        let until = drive.full_until().filter(|_| !self.is_sparing)?;
        if self.room.0 != until {
            self.room = (until, 0);
        }
        Some(self.room.1 * PAGE_BYTES)
    }

    pub(super) fn give_room(&mut self, pages: u64, drive: &dyn Drive) {
        if self.find_room(drive).is_some() {
            self.room.1 += pages;
        }
    }

    pub(super) fn take_room(&mut self, pages: u64, path: &str, drive: &mut dyn Drive) -> Result<()> {
        if self.find_room(drive).is_none() {
            return Ok(());
        } else if pages <= self.room.1 {
            self.room.1 -= pages;
            return Ok(());
        }
        self.refusals += 1;
        drive.count(FaultClass::DiskFull);
        drive.digest(&[pages], b"no space");
        drive.note("squall:no-space", None, &|| json!({ "path": path }));
        self.applied.insert(FileRule::NoSpace);
        Err(FileError::NoSpace)
    }
}
