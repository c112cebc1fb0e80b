//! A file on a node's disk. Writes are volatile until a sync completes, and a crash decides which of them survive.
//!
//! This module tracks volatile writes, in-flight syncs and active disk faults. See `image` for the durable bytes,
//! `fate` for the outcome of a write, `files` for a node's additional files, `decay` and `settled` for damage, and
//! `cache` for what a [`DiskModel`] lets outlive a process. `volatile` holds the data of the writes, and `kernel`
//! schedules sync completions.
//!
//! A crash visits the volatile writes in order, and the `disk` stream decides whether each is kept, lost or torn. After
//! the first lost or torn write all later ones are lost too, unless the disk reorders. A failed sync does the same to
//! the writes it covers. As in real file systems, a later successful sync guarantees nothing about them.
//!
//! Discarding a prefix of the file is ordered among the writes and can be lost in the same way, but cannot tear.
//!
//! Three faults break the guarantee of a completed sync: lying syncs, misdirected writes and decay.
//! `World::broken_promises` counts their effects, so that a harness knows which nodes to trust.
//!
//! The disk follows POSIX, and ext4 and XFS as Pillai et al. (OSDI 2014) and Rebello et al. (USENIX ATC 2020) describe
//! them, with these differences:
//!
//! - There is no writeback or eviction, and the disk never turns read-only.
//! - A failed sync is reported once, by the sync that covers the write. The cache is tracked by byte, so a later write
//!   to the same page does not save the failed one.
//! - A write that found no space is never readable, and killing the process drops it and all later writes.
//! - There is one directory, in which the main file exists from the start. Changes of names reach the disk in order,
//!   and a rename is atomic. With `directory_sync`, syncing a new file does not save its name, but
//!   `Context::sync_directory` does.
//! - `DiskImage::synced` takes no time, and neither fails nor stalls. On a lying disk, it saves nothing.

mod aim;
mod cache;
mod config;
mod decay;
mod fate;
mod fault;
mod files;
mod image;
mod model;
mod settled;
mod stray;
mod volatile;

use crate::latency::Latency;
use crate::random::Stream;
use crate::time::{Duration, Time};
pub(crate) use aim::{ANYWHERE, AimedLie};
pub use aim::{FaultAim, FileRegion};
pub(crate) use cache::BootViews;
use cache::Phantoms;
pub use config::DiskConfig;
pub(crate) use decay::Decay;
pub(crate) use fate::{Fate, WriteOutcome};
pub use fault::DiskFault;
pub use files::FileId;
pub(crate) use files::{Files, Inode};
use image::Pages;
pub use image::{DiskImage, SavedImage};
pub use model::{DiskEffect, DiskModel};
use serde::{Deserialize, Serialize};
pub use settled::Settling;
use std::collections::VecDeque;
use std::hint::cold_path;
use std::ops::Range;
use stray::Stray;
use volatile::VolatileBytes;

/// The sector size. A write tears either at a sector boundary or at an arbitrary byte, and a sector becomes unreadable
/// as a whole.
pub const SECTOR_BYTES: u64 = 512;

/// Identifies one call of `sync`. The process chooses the token, and the world only hands it back.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct SyncToken(pub u64);

/// Why a sync failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
#[serde(rename_all = "kebab-case")]
pub enum DiskError {
    /// The device failed. All writes since the last completed sync are in doubt.
    #[error("the sync failed with an I/O error: its writes may be kept, lost or torn")]
    Io,
    /// There was no space for one of the writes.
    #[error("the sync failed because the disk is full: its writes may be kept, lost or cut short")]
    NoSpace,
}

/// A finished sync.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Completion {
    pub token: SyncToken,
    /// The trace number of the call.
    pub seq: u64,
    pub error: Option<DiskError>,
}

/// The way a sync will end.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SyncResult {
    Durable,
    Lie,
    Fail(DiskError),
}

#[derive(Clone, Copy, Debug)]
struct VolatileWrite {
    /// For a discard, the end of the discarded prefix.
    offset: u64,
    len: usize,
    seq: u64,
    /// Whether this discards the bytes before `offset` instead of writing.
    discards: bool,
    /// Whether the disk had no space for the write, so that the next sync fails.
    refused: bool,
    /// Whether a lying sync has reported the write durable.
    promised: bool,
}

impl VolatileWrite {
    fn range(&self) -> Range<u64> {
        self.offset..self.offset + self.len as u64
    }
}

#[derive(Clone, Copy, Debug)]
struct PendingSync {
    token: SyncToken,
    /// The total number of writes that are durable once this sync completes.
    covers: u64,
    seq: u64,
}

/// The temporary and one-shot faults that are active on a disk.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct ActiveFaults {
    /// Every sync fails until this time.
    pub error_until: Time,
    /// Writes past the end of the file find no space until this time.
    pub full_until: Time,
    /// Every sync lies until this time.
    pub lie_until: Time,
    /// While set, no sync completes.
    pub stalled: bool,
    /// The stall generation, used to ignore the end of an earlier stall.
    pub stalls: u32,
    /// The number of syncs that are due but stalled.
    pub held: u32,
    /// The next write that becomes durable lands elsewhere.
    pub misdirects: bool,
}

impl ActiveFaults {
    /// Returns the faults that another file on the same disk inherits. Misdirection and stalled syncs are per file.
    pub fn of_another_file(self) -> Self {
        Self {
            held: 0,
            misdirects: false,
            ..self
        }
    }

    /// Returns whether a fault with a duration is active at `now`.
    pub fn last(&self, now: Time) -> bool {
        self.stalled || now < self.error_until.max(self.full_until).max(self.lie_until)
    }
}

/// The error for a write that would exceed the configured disk size.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct DiskFull;

/// The disk of one node.
#[derive(Clone, Debug, Default)]
pub(crate) struct Disk {
    durable: Pages,
    /// The volatile writes, oldest first. Their data is in `bytes`.
    writes: VecDeque<VolatileWrite>,
    bytes: VolatileBytes,
    /// The total numbers of writes made and resolved. `writes` holds the difference.
    made: u64,
    resolved: u64,
    /// How many of the writes made and resolved were discards, which do not vouch for earlier writes.
    discards_made: u64,
    discards_resolved: u64,
    /// How many of the writes were made before the process started.
    inherited: u64,
    phantoms: Phantoms,
    /// In-flight syncs in call order, which is also completion order.
    syncs: VecDeque<PendingSync>,
    /// The completion time of the latest in-flight sync. No later sync may overtake it.
    last_completion: Time,
    settling: Settling,
    /// The intended range of the last misdirected write.
    misdirected: Option<Range<u64>>,
    stray: Option<Stray>,
    pub faults: ActiveFaults,
    broken_promises: u64,
}

impl Disk {
    pub fn image(&self) -> DiskImage<'_> {
        DiskImage::of(&self.durable)
    }

    /// Returns the bytes of the written pages and of the volatile writes. This leaves out spare capacity, so it is the
    /// same in a copy of the disk.
    pub fn count_held(&self) -> u64 {
        (self.durable.resident() + self.phantoms.resident() + self.bytes.len()) as u64
    }

    /// Returns the number of times that data covered by a completed sync was lost or changed.
    pub fn broken_promises(&self) -> u64 {
        self.broken_promises
    }

    /// Returns whether a misdirected write is lost without a trace.
    pub fn has_silent_loss(&self) -> bool {
        // A write in the page cache hides the stray copy from a process that boots, and erases it at the next sync.
        let is_hidden = |stray: &Stray| self.list_inherited().any(|write| stray.is_hit_by(&write.range()));
        self.stray
            .as_ref()
            .is_some_and(|stray| stray.is_erased || is_hidden(stray))
    }

    /// Lends the image to a booting process. Until it is put back, the disk accepts writes and syncs but completes
    /// none.
    pub fn take_image(&mut self) -> Pages {
        let shell = self.durable.shell();
        std::mem::replace(&mut self.durable, shell)
    }

    pub fn put_image(&mut self, image: Pages) {
        assert!(
            self.durable.resident() == 0 && (self.durable.start(), self.durable.len()) == (image.start(), image.len()),
            "disk: the image changed while it was lent"
        );
        self.durable = image;
    }

    /// Makes a volatile write. If there is no space for it, the next sync reports the error.
    pub fn write(&mut self, offset: u64, bytes: &[u8], seq: u64, now: Time, max_bytes: u64) -> Result<(), DiskFull> {
        let end = offset.checked_add(bytes.len() as u64).ok_or(DiskFull)?;
        let volatile = (self.bytes.len() + bytes.len()) as u64;
        if end.saturating_sub(self.durable.start()) > max_bytes || volatile > max_bytes {
            return Err(DiskFull);
        }
        let refused = now < self.faults.full_until && end > self.durable.len();
        self.writes.push_back(VolatileWrite {
            offset,
            len: bytes.len(),
            seq,
            discards: false,
            refused,
            promised: false,
        });
        self.bytes.push(bytes);
        self.made += 1;
        Ok(())
    }

    /// Discards the bytes before `end`. The discard is volatile and ordered like a write.
    pub fn discard(&mut self, end: u64, seq: u64) {
        self.writes.push_back(VolatileWrite {
            offset: end,
            len: 0,
            seq,
            discards: true,
            refused: false,
            promised: false,
        });
        self.made += 1;
        self.discards_made += 1;
    }

    /// Returns the durable bytes that the process has not discarded. A discard frees its space without a sync.
    pub fn count_kept(&self) -> u64 {
        let discards = self.writes.iter().filter(|write| write.discards);
        let start = discards.fold(self.durable.start(), |start, write| start.max(write.offset));
        self.durable.len().saturating_sub(start)
    }

    /// Reads up to `len` bytes at `offset` as the process sees them, with volatile writes overlaid on the durable data.
    pub fn read(&self, offset: u64, len: usize) -> Vec<u8> {
        let mut out = self.image().read(offset, len);
        let until = offset.saturating_add(len as u64);
        // The gap between the end of the file and a write past it reads as zeros.
        out.resize(out.len().max(self.end().min(until).saturating_sub(offset) as usize), 0);
        self.phantoms.overlay(offset, &mut out);
        let mut data = self.bytes.reader();
        for write in &self.writes {
            let bytes = data.read(write.len);
            let (start, end) = (write.offset, write.offset + write.len as u64);
            if write.discards {
                let given_up = write.offset.clamp(offset, offset + out.len() as u64) - offset;
                out[..given_up as usize].fill(0);
            } else if !write.refused && start.max(offset) < end.min(until) {
                let (first, last) = (start.max(offset), end.min(until));
                let part = &bytes[(first - start) as usize..(last - start) as usize];
                out[(first - offset) as usize..(last - offset) as usize].copy_from_slice(part);
            }
        }
        out
    }

    /// Returns whether a sync is in flight.
    pub fn is_syncing(&self) -> bool {
        !self.syncs.is_empty()
    }

    /// Returns the file length as the process sees it.
    pub fn end(&self) -> u64 {
        let written = self.writes.iter().filter(|write| !write.refused && write.len > 0);
        let ends = written.map(|write| write.offset + write.len as u64);
        ends.fold(self.durable.len().max(self.phantoms.end()), u64::max)
    }

    /// Starts a sync of all writes made so far, and returns its completion time.
    pub fn sync(&mut self, token: SyncToken, seq: u64, now: Time, latency: Duration) -> Time {
        self.syncs.push_back(PendingSync {
            token,
            covers: self.made,
            seq,
        });
        self.last_completion = self.last_completion.max(now + latency);
        self.last_completion
    }

    /// Returns when the last sync in flight is due.
    pub fn busy_until(&self) -> Option<Time> {
        (!self.syncs.is_empty()).then_some(self.last_completion)
    }

    /// Decides how the oldest in-flight sync ends. Draws a random failure only if the error ratio is non-zero.
    pub fn ending(&self, config: &DiskConfig, stream: &mut Stream, now: Time) -> SyncResult {
        let by_chance = !config.error.is_zero() && stream.chance(config.error);
        if now < self.faults.error_until || by_chance {
            SyncResult::Fail(DiskError::Io)
        } else if self.covered().any(|write| write.refused) {
            SyncResult::Fail(DiskError::NoSpace)
        } else if now < self.faults.lie_until {
            SyncResult::Lie
        } else {
            SyncResult::Durable
        }
    }

    /// Returns whether one of `lies` applies to the oldest in-flight sync or, if `at_boot`, to a sync of the inherited
    /// writes. `name` is the name of this file.
    #[cold]
    pub fn is_lied_about(&self, lies: &[AimedLie], name: Option<FileId>, at_boot: bool) -> bool {
        let count = if at_boot {
            self.list_inherited().count()
        } else {
            self.covered().count()
        };
        // A write that was promised before does not count, or one lie would make all later syncs lie.
        let writes = || self.writes.iter().take(count).filter(|write| !write.promised);
        let touches = |region: FileRegion| {
            let region = region.locate(&self.held());
            writes().any(|write| aim::overlap(&write.range(), &region))
        };
        lies.iter()
            .any(|lie| (lie.file.is_none() || lie.file == name) && lie.region.is_none_or(touches))
    }

    fn covered(&self) -> impl Iterator<Item = &VolatileWrite> {
        let covers = self.syncs.front().map_or(0, |sync| sync.covers);
        self.writes.iter().take(covers.saturating_sub(self.resolved) as usize)
    }

    /// Returns the token of the sync that ends next.
    pub fn oldest_sync(&self) -> Option<SyncToken> {
        Some(self.syncs.front()?.token)
    }

    fn pop_sync(&mut self) -> PendingSync {
        self.syncs
            .pop_front()
            .expect("disk: a completing sync was never started")
    }

    /// Completes the oldest in-flight sync, making its writes durable. Also returns the offset at which a misdirected
    /// write landed, if any.
    pub fn complete(&mut self, config: &DiskConfig, stream: &mut Stream, now: Time) -> (Completion, Option<u64>) {
        let sync = self.pop_sync();
        let mut landed = None;
        while self.resolved < sync.covers {
            let write = self.pop_write();
            let bytes = write.range();
            let pick_landing = || {
                let within = ANYWHERE;
                self.pick_landing(
                    &bytes,
                    &mut Decay {
                        config,
                        stream,
                        now,
                        within,
                    },
                )
            };
            let misdirected = self.faults.misdirects.then(pick_landing).flatten();
            if misdirected.is_some() {
                cold_path();
                self.faults.misdirects = false;
                self.misdirected = Some(bytes.clone());
                self.broken_promises += 1;
            }
            landed = landed.or(misdirected);
            let offset = misdirected.unwrap_or(write.offset);
            self.resolve(&VolatileWrite { offset, ..write }, Some(write.len));
            if !write.discards {
                self.stray.take_if(|stray| stray.is_vouched_by(self.resolved));
                self.settling.add(bytes, now, config.settle_age, self.vouchers());
            }
            if let Some(misdirected) = misdirected {
                cold_path();
                // The overwritten range is freshly written too: no later write vouches for it yet.
                let bytes = misdirected..misdirected + write.len as u64;
                self.stray = Some(Stray::new(bytes.clone()));
                self.settling.add(bytes, now, config.settle_age, self.vouchers());
            }
        }
        self.bytes.compact();
        (sync.done(None), landed)
    }

    /// Reports the oldest in-flight sync as complete but leaves its writes volatile. Also returns their number.
    pub fn lie(&mut self) -> (Completion, u64) {
        let sync = self.pop_sync();
        let covered = sync.covers.saturating_sub(self.resolved) as usize;
        let promised = self.writes.iter_mut().take(covered);
        let promised = promised.map(|write| write.promised = true).count();
        (sync.done(None), promised as u64)
    }

    /// Ends the oldest in-flight sync of a volume's queue, which has no writes of its own.
    pub fn end_without_writes(&mut self, error: Option<DiskError>) -> Completion {
        self.pop_sync().done(error)
    }

    /// Fails the oldest in-flight sync. Each write it covers is kept, lost or torn, and is no longer volatile. With
    /// `leaves_phantoms`, what was lost stays readable.
    pub fn fail(
        &mut self,
        error: DiskError,
        leaves_phantoms: bool,
        config: &DiskConfig,
        stream: &mut Stream,
        outcome: impl FnMut(WriteOutcome),
    ) -> Completion {
        let sync = self.pop_sync();
        self.decide(sync.covers, leaves_phantoms, config, stream, outcome);
        sync.done(Some(error))
    }

    /// Cuts the power: decides the fate of each volatile write and drops the in-flight syncs.
    pub fn crash(&mut self, config: &DiskConfig, stream: &mut Stream, outcome: impl FnMut(WriteOutcome)) {
        self.decide(self.made, false, config, stream, outcome);
        self.abandon_syncs();
    }

    /// Erases all durable data, and returns whether there was any. The process is down, so nothing is volatile.
    pub fn erase(&mut self) -> bool {
        assert!(!self.has_cache(), "disk: it is erased while there are volatile writes");
        let held = self.durable.len() > 0;
        self.broken_promises += u64::from(held);
        self.durable = Pages::default();
        self.settling = Settling::default();
        self.misdirected = None;
        self.stray = None;
        held
    }

    /// Decides the fates of the volatile writes up to number `covers`, oldest first.
    fn decide(
        &mut self,
        covers: u64,
        leaves_phantoms: bool,
        config: &DiskConfig,
        stream: &mut Stream,
        mut outcome: impl FnMut(WriteOutcome),
    ) {
        let count = covers.saturating_sub(self.resolved) as usize;
        let mut decider = fate::FateDecider::new(config, stream, count);
        for _ in 0..count {
            let write = self.pop_write();
            let mut decided = decider.decide(&write);
            decided.inherited = self.resolved < self.inherited;
            let survives = match decided.fate {
                Fate::Kept => Some(write.len),
                Fate::Lost => None,
                Fate::Torn(kept) => Some(kept as usize),
            };
            self.broken_promises += u64::from(decided.promised && survives.unwrap_or(0) < write.len);
            let kept = survives.unwrap_or(0);
            decided.phantom = leaves_phantoms && kept < write.len && !write.refused;
            let lost = decided
                .phantom
                .then(|| self.bytes.reader().read(write.len)[kept..].to_vec());
            self.resolve(&write, survives);
            if let Some(len @ 1..) = survives {
                self.settling.survived(write.offset..write.offset + len as u64);
            }
            if let Some(lost) = lost {
                self.phantoms.insert(write.offset + kept as u64, &lost);
            }
            outcome(decided);
        }
        self.restart_vouching();
        self.bytes.compact();
    }

    /// Lets only writes from now on vouch for recent data, since the process no longer knows what it knew.
    fn restart_vouching(&mut self) {
        if let Some(stray) = &mut self.stray {
            stray.known_at = Some(self.made);
        }
        self.settling.writes_lost(self.made - self.discards_made);
    }

    /// Records that the process has been notified of every completed sync.
    pub fn notified(&mut self) {
        if let Some(stray) = &mut self.stray {
            stray.known_at.get_or_insert(self.made);
        }
        self.settling.notified(self.made - self.discards_made);
    }

    /// Returns the number of resolved writes that can vouch for earlier durable data.
    fn vouchers(&self) -> u64 {
        self.resolved - self.discards_resolved
    }

    fn pop_write(&mut self) -> VolatileWrite {
        self.writes
            .pop_front()
            .expect("disk: a sync covers a write that was never made")
    }

    /// Applies the first `survives` bytes of the oldest volatile write to the image. `None` means the write is lost.
    fn resolve(&mut self, write: &VolatileWrite, survives: Option<usize>) {
        self.resolved += 1;
        self.discards_resolved += u64::from(write.discards);
        if let (Some(stray), Some(len)) = (&mut self.stray, survives) {
            stray.overwrite(write.offset..write.offset + len as u64);
        }
        if let Some(len) = survives.filter(|_| !self.phantoms.is_empty()) {
            let start = if write.discards { 0 } else { write.offset };
            self.phantoms.forget(&(start..write.offset + len as u64));
        }
        match survives {
            Some(_) if write.discards => self.durable.discard(write.offset),
            Some(len) => match self.bytes.oldest_block(write.len) {
                Some(block) if len == write.len => self.durable.write_block(write.offset, block),
                _ => self
                    .durable
                    .write(write.offset, &self.bytes.reader().read(write.len)[..len]),
            },
            None => {}
        }
        self.bytes.pop_oldest(write.len);
    }

    /// Clears all active faults, and returns the number of stalled syncs.
    pub fn mend(&mut self) -> u32 {
        let ActiveFaults { stalls, held, .. } = self.faults;
        self.faults = ActiveFaults {
            stalls: stalls.wrapping_add(1),
            ..ActiveFaults::default()
        };
        held
    }
}

impl PendingSync {
    fn done(&self, error: Option<DiskError>) -> Completion {
        Completion {
            token: self.token,
            seq: self.seq,
            error,
        }
    }
}

impl DiskConfig {
    /// Returns this configuration without slow or failing syncs. Crash behaviour is unchanged.
    #[must_use]
    pub fn healed(self) -> Self {
        Self {
            sync: Latency::without_tail(self.sync),
            error: crate::random::Ratio::ZERO,
            ..self
        }
    }
}

#[cfg(test)]
mod cache_tests;
#[cfg(test)]
mod tests;
