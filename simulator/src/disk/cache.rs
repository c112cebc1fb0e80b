//! A file's page cache: what a process can read although the disk does not hold it.
//!
//! There are two kinds of such data. Volatile writes are dirty pages: they outlive a killed process, and any later sync
//! of the file makes them durable. *Phantoms* are pages that a failed sync marked clean without writing them: no sync
//! looks at them again. A read sees the durable bytes, under the phantoms, under the volatile writes.
//!
//! The cache is tracked by byte, not by page, and nothing is written back or evicted unless a process asks.

use super::aim::overlap;
use super::image::Pages;
use super::{Disk, VolatileWrite};
use crate::time::Time;
use std::ops::Range;
use std::sync::atomic::{AtomicBool, Ordering};

/// Bytes that can be read and will never reach the disk.
#[derive(Clone, Debug, Default)]
pub(super) struct Phantoms {
    /// Disjoint, and none is empty.
    parts: Vec<Phantom>,
}

#[derive(Clone, Debug)]
struct Phantom {
    offset: u64,
    bytes: Vec<u8>,
    /// Whether it was there when a process started.
    is_inherited: bool,
}

impl Phantom {
    fn range(&self) -> Range<u64> {
        self.offset..self.offset + self.bytes.len() as u64
    }

    /// Returns the part within `range`, if there is any.
    fn clip(&self, range: &Range<u64>) -> Option<Self> {
        let own = self.range();
        let (start, end) = (own.start.max(range.start), own.end.min(range.end));
        (start < end).then(|| Self {
            offset: start,
            bytes: self.bytes[(start - own.start) as usize..(end - own.start) as usize].to_vec(),
            is_inherited: self.is_inherited,
        })
    }
}

impl Phantoms {
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.parts.is_empty()
    }

    /// Returns the offset past the last phantom, or 0.
    pub fn end(&self) -> u64 {
        self.parts.iter().map(|part| part.range().end).max().unwrap_or(0)
    }

    pub fn resident(&self) -> usize {
        self.parts.iter().map(|part| part.bytes.len()).sum()
    }

    pub fn insert(&mut self, offset: u64, bytes: &[u8]) {
        self.forget(&(offset..offset + bytes.len() as u64));
        self.parts.push(Phantom {
            offset,
            bytes: bytes.to_vec(),
            is_inherited: false,
        });
    }

    /// Removes the phantoms from a range that the disk has overwritten or discarded.
    #[cold]
    pub fn forget(&mut self, range: &Range<u64>) {
        let hit: Vec<Phantom> = self
            .parts
            .extract_if(.., |part| overlap(&part.range(), range))
            .collect();
        let sides = [0..range.start, range.end..u64::MAX];
        for part in hit {
            self.parts.extend(sides.iter().filter_map(|side| part.clip(side)));
        }
    }

    /// Copies the phantoms over `out`, which holds the bytes from `offset` on.
    pub fn overlay(&self, offset: u64, out: &mut [u8]) {
        let range = offset..offset + out.len() as u64;
        for part in self.parts.iter().filter_map(|part| part.clip(&range)) {
            out[(part.offset - offset) as usize..][..part.bytes.len()].copy_from_slice(&part.bytes);
        }
    }
}

/// The two views of the main file that a process has if it boots over a page cache.
#[derive(Debug)]
pub(crate) struct BootViews {
    /// What plain reads return.
    pub(super) cached: Pages,
    /// What the disk holds after a sync.
    pub(super) synced: Pages,
    /// Whether the process has asked for that sync. Atomic only because a `DiskImage` is `Sync`.
    is_asked: AtomicBool,
}

impl BootViews {
    pub(super) fn ask_for_sync(&self) {
        self.is_asked.store(true, Ordering::Relaxed);
    }

    pub fn is_sync_asked(&self) -> bool {
        self.is_asked.load(Ordering::Relaxed)
    }
}

impl Disk {
    /// Returns whether a read may differ from the durable contents.
    pub fn has_cache(&self) -> bool {
        !self.writes.is_empty() || !self.phantoms.is_empty()
    }

    /// Returns the number of volatile writes.
    pub fn count_volatile(&self) -> u64 {
        self.writes.len() as u64
    }

    /// Ends the process and leaves the machine running: the syncs in flight are abandoned, and the writes stay.
    pub fn kill(&mut self) {
        // A write that found no space never reached the cache, and a real process would have stopped writing there.
        let accepted = self.writes.iter().take_while(|write| !write.refused).count();
        for write in self.writes.drain(accepted..).rev() {
            self.bytes.pop_newest(write.len);
            self.made -= 1;
            self.discards_made -= u64::from(write.discards);
        }
        self.restart_vouching();
        self.abandon_syncs();
    }

    pub(super) fn abandon_syncs(&mut self) {
        self.syncs.clear();
        self.last_completion = Time::ZERO;
        self.faults.held = 0;
    }

    /// Hands the cache to a process that is starting, and returns how many bytes it holds.
    pub fn inherit(&mut self) -> u64 {
        self.inherited = self.made;
        self.phantoms.parts.iter_mut().for_each(|part| part.is_inherited = true);
        (self.bytes.len() + self.phantoms.resident()) as u64
    }

    /// Iterates over the volatile writes of earlier processes.
    pub(super) fn list_inherited(&self) -> impl Iterator<Item = &VolatileWrite> {
        self.writes
            .iter()
            .take(self.inherited.saturating_sub(self.resolved) as usize)
    }

    /// Returns the file as a process that is starting can see it.
    pub fn build_views(&self) -> BootViews {
        let (mut cached, mut synced) = (self.durable.clone(), self.durable.clone());
        for part in &self.phantoms.parts {
            cached.write(part.offset, &part.bytes);
        }
        let mut data = self.bytes.reader();
        for write in &self.writes {
            let bytes = data.read(write.len);
            for view in [&mut cached, &mut synced] {
                if write.discards {
                    view.discard(write.offset);
                } else {
                    view.write(write.offset, bytes);
                }
            }
        }
        BootViews {
            cached,
            synced,
            is_asked: AtomicBool::new(false),
        }
    }

    /// Syncs the writes of earlier processes, or only promises to if the disk `lies`. Returns their number.
    pub fn sync_inherited(&mut self, lies: bool) -> u64 {
        let count = self.list_inherited().count();
        if lies {
            self.writes
                .iter_mut()
                .take(count)
                .for_each(|write| write.promised = true);
            return count as u64;
        }
        for _ in 0..count {
            let write = self.pop_write();
            self.resolve(&write, Some(write.len));
            if write.len > 0 {
                self.settling.survived(write.range());
            }
        }
        self.restart_vouching();
        self.bytes.compact();
        count as u64
    }

    /// Evicts the phantoms. Returns how many bytes they had, and whether a process had started over any of them.
    pub fn drop_phantoms(&mut self) -> (u64, bool) {
        let dropped = std::mem::take(&mut self.phantoms);
        let is_inherited = dropped.parts.iter().any(|part| part.is_inherited);
        (dropped.resident() as u64, is_inherited)
    }
}
