//! Damage to durable bytes: flipped bits, unreadable sectors, and the place where a misdirected write lands.
//!
//! As on the raw disk, it hits only bytes that have *settled*: a later write to their file is durable too, so that a
//! program can tell the damage from a torn write. A program sees it at once, as if the page had been evicted.
//!
//! A file that is written once has no such bytes. If the host [allows it](super::Volume::let_new_files_decay), rot and
//! unreadable sectors then hit any bytes that are old enough. A log with settled records still keeps its last one.

use super::content::{Action, Content, Update};
use super::image::index;
use super::ranges::{Ranges, intersect, widen};
use super::{FileSystem, SECTOR_BYTES, is_lower};
use crate::{Inode, PAGE_BYTES};
use simulator::internal::volume::{Damage, Drive};
use simulator::{DiskFault, FaultAim, FaultClass, Stream, Topic};
use std::ops::Range;

/// The most attempts to find a place in one file.
const TRIES: u32 = 8;

/// Returns a stream for one piece of damage, whose seed is one decision.
fn begin_damage(drive: &mut dyn Drive) -> Stream {
    drive.begin(Topic::Damage);
    Stream::new(drive.decide(&mut |stream| stream.below(1 << 32)), "file-damage", 0)
}

impl FileSystem {
    pub(super) fn decay(&mut self, fault: DiskFault, aim: FaultAim, drive: &mut dyn Drive) -> Option<Damage> {
        let stream = &mut begin_damage(drive);
        let is_target = |inode: Inode| aim.file.is_none_or(|file| Inode::from(file.0) == inode);
        let named = self
            .nodes
            .iter()
            .filter(|(inode, node)| node.names > 0 && is_target(**inode) && !self.spared.contains(inode));
        let mut files: Vec<Inode> = named.map(|(inode, _)| *inode).collect();
        files.retain(|inode| !self.is_of_image_alone(*inode));
        stream.shuffle(&mut files);
        let (file, offset) = files.into_iter().find_map(|inode| {
            let by_age = self.decays_after.is_some_and(|last| inode > last)
                && !is_lower(inode)
                && !self.provided.contains(&inode);
            let offset = self.change_content(inode, |content| content.decay(fault, aim, by_age, stream, drive))??;
            Some((inode, offset))
        })?;
        self.broken_promises += 1;
        drive.count(if fault == DiskFault::Unreadable {
            FaultClass::UnreadableSector
        } else {
            FaultClass::BitRot
        });
        drive.digest(&[file.into(), offset], fault.name().as_bytes());
        let path = self.name(file);
        Some(Damage { file, path, offset })
    }
}

impl Content {
    /// Returns where the damage begins. If no settled bytes are found, it may choose `by_age` alone.
    fn decay(
        &mut self,
        fault: DiskFault,
        aim: FaultAim,
        by_age: bool,
        stream: &mut Stream,
        drive: &dyn Drive,
    ) -> Option<u64> {
        let whole = 0..self.disk.len;
        let within = aim
            .region
            .map_or(whole.clone(), |region| intersect(&whole, &region.locate(&whole)));
        let settled = self.pick_for(fault, &within, stream, drive);
        let old = (settled.is_none() && by_age).then(|| self.list_old(drive));
        let first = match &old {
            Some(old) => self.pick_old(fault, old, &within, stream)?,
            None => settled?,
        };
        if fault == DiskFault::Unreadable {
            let sector = self.find_sector(first);
            self.disk.clear(&sector);
            self.cache.clear(&sector);
            self.unreadable.insert(sector.clone());
            return Some(sector.start);
        }
        let mut offset = first;
        for _ in 0..stream.range(1, 8) {
            let bit = 1 << stream.below(8);
            for image in [&mut self.disk, &mut self.cache]
                .into_iter()
                .filter(|image| offset < image.len)
            {
                let byte = image.read(&(offset..offset + 1))[0];
                image.write(offset, &[byte ^ bit]);
            }
            offset += stream.range(1, 4);
            let may_decay = match &old {
                Some(old) => old.count_within(offset..offset + 1) > 0,
                None => self.has_settled(&(offset..offset + 1), drive),
            };
            if offset >= within.end || !may_decay {
                break;
            }
        }
        Some(first)
    }

    /// Returns the bytes that the file has in the sector of `offset`.
    fn find_sector(&self, offset: u64) -> Range<u64> {
        intersect(&widen(&(offset..offset + 1), SECTOR_BYTES), &(0..self.disk.len))
    }

    /// Picks a settled byte at which `fault` can begin.
    fn pick_for(&self, fault: DiskFault, within: &Range<u64>, stream: &mut Stream, drive: &dyn Drive) -> Option<u64> {
        let first = match fault {
            DiskFault::RotTail => self.pick_near_end(within, stream, drive),
            _ => None,
        };
        // A region may be shorter than the first step from its end.
        let first = first.or_else(|| self.pick_settled(1, within, stream, drive))?;
        (fault != DiskFault::Unreadable || self.has_settled(&self.find_sector(first), drive)).then_some(first)
    }

    /// Returns the data that has been durable for long enough.
    fn list_old(&self, drive: &dyn Drive) -> Ranges {
        let mut old = Ranges::default();
        for page in self.list_data(&(0..self.disk.len)) {
            old.insert(page);
        }
        self.fresh.remove_from(&mut old, drive.now(), drive.config().settle_age);
        old
    }

    /// Picks one of the `old` bytes at which `fault` can begin. It finds one if there is any.
    fn pick_old(&self, fault: DiskFault, old: &Ranges, within: &Range<u64>, stream: &mut Stream) -> Option<u64> {
        let mut runs: Vec<Range<u64>> = old.within(within.clone()).collect();
        if fault == DiskFault::Unreadable {
            // A sector is lost as a whole, so one at either end of a run must have no young bytes.
            let is_old = |sector: &Range<u64>| old.find_gap(sector.clone()).is_none();
            for run in &mut runs {
                let first = self.find_sector(run.start);
                let last = self.find_sector(run.end - 1);
                run.start = if is_old(&first) { run.start } else { first.end };
                run.end = if is_old(&last) { run.end } else { last.start };
            }
            runs.retain(|run| !run.is_empty());
        }
        if fault == DiskFault::RotTail {
            let last = runs.last()?;
            return Some(last.end.saturating_sub(stream.range(4, 64)).max(last.start));
        }
        let run = stream.pick(&runs)?;
        Some(stream.range(run.start, run.end - 1))
    }

    /// Returns the parts of `within` that hold data. Room that was only reserved is not worth damaging.
    fn list_data(&self, within: &Range<u64>) -> Vec<Range<u64>> {
        let mut pages = Vec::new();
        self.disk
            .visit_pages(|offset, _| pages.push(intersect(within, &(offset..offset + PAGE_BYTES))));
        pages.retain(|page| !page.is_empty());
        pages
    }

    fn pick_settled(&self, len: u64, within: &Range<u64>, stream: &mut Stream, drive: &dyn Drive) -> Option<u64> {
        let pages = self.list_data(within);
        (0..TRIES).find_map(|_| {
            let page = stream.pick(&pages)?;
            let start = stream.range(page.start, page.end - 1);
            self.has_settled(&(start..start + len), drive).then_some(start)
        })
    }

    /// Searches backwards from the end of the data, in steps that grow by a quarter.
    fn pick_near_end(&self, within: &Range<u64>, stream: &mut Stream, drive: &dyn Drive) -> Option<u64> {
        let end = self.list_data(within).last()?.end;
        let distances = std::iter::successors(Some(stream.range(4, 64)), |back| back.checked_add(back / 4));
        let mut places = distances.map_while(|back| end.checked_sub(back).filter(|place| *place >= within.start));
        places.find(|place| self.has_settled(&(*place..place + 1), drive))
    }

    fn has_settled(&self, bytes: &Range<u64>, drive: &dyn Drive) -> bool {
        let age = drive.config().settle_age;
        bytes.end <= self.disk.len && self.settling.has(bytes, drive.now(), age, self.saved_until)
    }

    /// Puts a write on the disk in the wrong place, if the disk is to do that and has one. Returns that place.
    pub(super) fn misdirect(&mut self, update: &Update, drive: &mut dyn Drive) -> Option<u64> {
        let Action::Write(write) = &update.action else {
            return None;
        };
        if !*drive.misdirects() {
            return None;
        }
        let len = write.range.end - write.range.start;
        let start = self.pick_settled(len, &(0..self.disk.len), &mut begin_damage(drive), drive)?;
        if !intersect(&(start..start + len), &write.range).is_empty() {
            return None;
        }
        *drive.misdirects() = false;
        self.disk.write(start, &write.sectors[index(&write.range, write.start)]);
        self.disk.len = self.disk.len.max(write.new_len);
        self.note_fresh(write.range.clone(), drive);
        self.note_fresh(start..start + len, drive);
        Some(start)
    }
}
