//! Damage to durable bytes: flipped bits, unreadable sectors, and the place where a misdirected write lands. All of it
//! hits only bytes that have `settled`.

use super::aim::ANYWHERE;
use super::{Disk, DiskConfig, SECTOR_BYTES};
use crate::random::Stream;
use crate::time::Time;
use std::ops::Range;

/// The maximum number of attempts to find a location to damage.
const TRIES: u32 = 8;

/// The circumstances of one piece of damage.
pub(crate) struct Decay<'a> {
    pub config: &'a DiskConfig,
    pub stream: &'a mut Stream,
    pub now: Time,
    /// The bytes that it may hit.
    pub within: Range<u64>,
}

impl Disk {
    /// Flips a few nearby bits in settled bytes. Returns the offset of the first, or `None` if no settled byte was
    /// found.
    pub fn rot(&mut self, decay: &mut Decay<'_>) -> Option<u64> {
        let first = self.pick_settled(1, decay)?.start;
        self.flip_bits(first, decay);
        Some(first)
    }

    /// Like [`Self::rot`], but searches backwards from the end, in steps that grow by a quarter.
    pub fn rot_tail(&mut self, decay: &mut Decay<'_>) -> Option<u64> {
        let Range { start, end } = self.clip(&decay.within);
        let distances = std::iter::successors(Some(decay.stream.range(4, 64)), |back| back.checked_add(back / 4));
        let mut places = distances.map_while(|back| end.checked_sub(back).filter(|place| *place >= start));
        match places.find(|place| self.has_settled(&(*place..place + 1), decay)) {
            Some(first) => {
                self.flip_bits(first, decay);
                Some(first)
            }
            // A region may be shorter than the first step.
            None if decay.within != ANYWHERE => self.rot(decay),
            None => None,
        }
    }

    fn flip_bits(&mut self, first: u64, decay: &mut Decay<'_>) {
        let mut offset = first;
        for _ in 0..decay.stream.range(1, 8) {
            self.durable.flip(offset, decay.stream.below(8) as u8);
            offset += decay.stream.range(1, 4);
            if offset >= decay.within.end || !self.has_settled(&(offset..offset + 1), decay) {
                break;
            }
        }
        self.broken_promises += 1;
    }

    /// Makes a settled sector unreadable. Returns its offset, or `None` if no settled sector was found.
    pub fn lose_sector(&mut self, decay: &mut Decay<'_>) -> Option<u64> {
        let sector = self.pick_settled(1, decay)?.start / SECTOR_BYTES;
        let bytes = sector * SECTOR_BYTES..((sector + 1) * SECTOR_BYTES).min(self.durable.len());
        if !self.has_settled(&bytes, decay) {
            return None;
        }
        self.durable.lose_sector(sector);
        self.broken_promises += 1;
        Some(bytes.start)
    }

    /// Picks the offset at which a write meant for `bytes` lands instead. Returns `None` if no suitable settled range
    /// was found, or if this write may be the one that vouches for the previous misdirected write.
    pub(super) fn pick_landing(&self, bytes: &Range<u64>, decay: &mut Decay<'_>) -> Option<u64> {
        if self
            .misdirected
            .as_ref()
            .is_some_and(|last| !self.has_settled(last, decay))
        {
            return None;
        }
        let place = self.pick_settled(bytes.end - bytes.start, decay)?;
        let apart = place.end <= bytes.start || bytes.end <= place.start;
        apart.then_some(place.start)
    }

    /// Returns the durable bytes that are not discarded.
    pub fn held(&self) -> Range<u64> {
        self.durable.start()..self.durable.len()
    }

    /// Returns the part of `region` that the file holds. Its start may lie past its end.
    fn clip(&self, region: &Range<u64>) -> Range<u64> {
        region.start.max(self.durable.start())..region.end.min(self.durable.len())
    }

    /// Picks a random settled range of `len` bytes.
    fn pick_settled(&self, len: u64, decay: &mut Decay<'_>) -> Option<Range<u64>> {
        let Range { start: first, end } = self.clip(&decay.within);
        let room = (end + 1).checked_sub(first)?.checked_sub(len);
        let room = room.filter(|room| *room > 0 && len > 0)?;
        (0..TRIES).find_map(|_| {
            let start = first + decay.stream.below(room);
            Some(start..start + len).filter(|place| self.has_settled(place, decay))
        })
    }

    fn has_settled(&self, bytes: &Range<u64>, decay: &Decay<'_>) -> bool {
        let age = decay.config.settle_age;
        bytes.end <= self.durable.len() && self.settling.has(bytes, decay.now, age, self.vouchers())
    }
}
