//! The durable contents of a disk, stored as sparse copy-on-write pages.
//!
//! A process reads this image when it boots. Unwritten pages take no memory, so an idle node costs only the pages of
//! its file, regardless of the disk's capacity.

use super::{BootViews, SECTOR_BYTES};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;

/// The page size, which is the granularity of sharing.
pub(super) const PAGE_BYTES: usize = 4096;

/// The [`PAGE_BYTES`] of `block` from `start` on. The pages of one large write share its block.
#[derive(Clone, Debug)]
struct Page {
    block: Arc<[u8]>,
    start: usize,
}

impl Page {
    fn zeroed() -> Self {
        Self {
            // `Arc::new` would zero an array on the stack, and then copy that.
            block: std::iter::repeat_n(0, PAGE_BYTES).collect(),
            start: 0,
        }
    }

    fn copy_of(bytes: &[u8]) -> Self {
        Self {
            block: bytes.into(),
            start: 0,
        }
    }

    fn bytes(&self) -> &[u8] {
        &self.block[self.start..][..PAGE_BYTES]
    }

    /// Copies the page first if it shares its block, with other pages or with another image.
    fn bytes_mut(&mut self) -> &mut [u8] {
        if self.block.len() > PAGE_BYTES {
            *self = Self::copy_of(self.bytes());
        }
        Arc::make_mut(&mut self.block)
    }
}

/// The durable bytes of one disk.
#[derive(Clone, Debug, Default)]
pub(crate) struct Pages {
    pages: BTreeMap<u64, Page>,
    /// Unless it is empty, the last page up to `len`, which `pages` then lacks. An append to it needs neither a search
    /// nor the atomic test whether a page is shared.
    tail: Vec<u8>,
    /// The end of the discarded prefix.
    start: u64,
    len: u64,
    /// Sectors that cannot be read until they are written again.
    unreadable: BTreeSet<u64>,
}

impl Pages {
    pub fn len(&self) -> u64 {
        self.len
    }

    pub fn start(&self) -> u64 {
        self.start
    }

    /// Returns an image with the same bounds and no data.
    pub fn shell(&self) -> Self {
        Self {
            start: self.start,
            len: self.len,
            ..Self::default()
        }
    }

    /// Returns the memory use in bytes, including shared pages.
    pub fn resident(&self) -> usize {
        (self.pages.len() + usize::from(!self.tail.is_empty())) * PAGE_BYTES
    }

    /// Writes `bytes` at `offset`.
    pub fn write(&mut self, offset: u64, bytes: &[u8]) {
        if bytes.is_empty() {
            return;
        }
        if offset == self.len && bytes.len() < PAGE_BYTES {
            return self.append(bytes);
        }
        self.close_tail();
        each_part(offset, bytes.len(), |number, place, source| {
            let part = &bytes[source];
            // A whole page need not be zeroed or unshared first.
            if part.len() == PAGE_BYTES {
                self.pages.insert(number, Page::copy_of(part));
            } else {
                self.change(number, |page| page[place].copy_from_slice(part));
            }
        });
        self.note_written(offset..offset + bytes.len() as u64);
    }

    /// Appends less than a page.
    fn append(&mut self, bytes: &[u8]) {
        if self.tail.is_empty() {
            self.open_tail();
        }
        let (first, rest) = bytes.split_at(bytes.len().min(PAGE_BYTES - self.tail.len()));
        self.tail.extend_from_slice(first);
        if self.tail.len() == PAGE_BYTES {
            self.close_tail();
            self.tail.extend_from_slice(rest);
        }
        self.note_written(self.len..self.len + bytes.len() as u64);
    }

    /// Returns the number of the page in which the file ends.
    fn last_number(&self) -> u64 {
        self.len / PAGE_BYTES as u64
    }

    #[cold]
    fn open_tail(&mut self) {
        let used = (self.len % PAGE_BYTES as u64) as usize;
        self.tail.reserve(PAGE_BYTES);
        match self.pages.remove(&self.last_number()) {
            Some(page) => self.tail.extend_from_slice(&page.bytes()[..used]),
            None => self.tail.resize(used, 0),
        }
    }

    /// Makes the tail a page like any other. Each change but an append begins with this.
    fn close_tail(&mut self) {
        if !self.tail.is_empty() {
            self.tail.resize(PAGE_BYTES, 0);
            self.pages.insert(self.last_number(), Page::copy_of(&self.tail));
            self.tail.clear();
        }
    }

    /// Like [`write`](Self::write), but an append shares its whole pages with `block`.
    #[inline(never)]
    pub fn write_block(&mut self, offset: u64, block: &Arc<[u8]>) {
        // One page keeps a whole block alive. Appends do not overlap, so their blocks are no larger than the file.
        if offset < self.len {
            return self.write(offset, block);
        }
        self.close_tail();
        each_part(offset, block.len(), |number, place, source| {
            if source.len() == PAGE_BYTES {
                let page = Page {
                    block: Arc::clone(block),
                    start: source.start,
                };
                self.pages.insert(number, page);
            } else {
                self.change(number, |page| page[place].copy_from_slice(&block[source]));
            }
        });
        self.note_written(offset..offset + block.len() as u64);
    }

    fn note_written(&mut self, bytes: Range<u64>) {
        self.start = self.start.min(bytes.start);
        self.len = self.len.max(bytes.end);
        if !self.unreadable.is_empty() {
            let touched = sectors(bytes);
            self.unreadable.retain(|sector| !touched.contains(sector));
        }
    }

    /// Discards the bytes before `end`, clamped to the file length. They then read as zeros, and whole pages are freed.
    pub fn discard(&mut self, end: u64) {
        let end = end.min(self.len);
        if end <= self.start {
            return;
        }
        self.close_tail();
        let page = end / PAGE_BYTES as u64;
        self.pages = self.pages.split_off(&page);
        if let Some(page) = self.pages.get_mut(&page) {
            page.bytes_mut()[..(end % PAGE_BYTES as u64) as usize].fill(0);
        }
        self.unreadable.retain(|sector| (sector + 1) * SECTOR_BYTES > end);
        self.start = end;
    }

    /// Flips one bit.
    pub fn flip(&mut self, offset: u64, bit: u8) {
        self.close_tail();
        each_part(offset, 1, |number, place, _| {
            self.change(number, |page| page[place.start] ^= 1 << (bit % 8));
        });
    }

    /// Marks a sector unreadable and zeroes it. The mark stays until the sector is rewritten.
    pub fn lose_sector(&mut self, sector: u64) {
        self.close_tail();
        let start = sector * SECTOR_BYTES;
        let end = self.len.min(start + SECTOR_BYTES);
        each_part(start, (end - start) as usize, |number, place, _| {
            self.change(number, |page| page[place].fill(0));
        });
        self.unreadable.insert(sector);
    }

    /// Returns `len` bytes from `offset`. Unwritten bytes read as zero.
    fn read(&self, offset: u64, len: usize) -> Vec<u8> {
        let mut out = Vec::with_capacity(len);
        each_part(offset, len, |number, place, target| {
            out.extend_from_slice(self.find_bytes(number, place));
            out.resize(target.end, 0);
        });
        out
    }

    /// Returns the bytes at a `place` within the file's page. They are none if that was never written.
    fn find_bytes(&self, number: u64, place: Range<usize>) -> &[u8] {
        if number == self.last_number() && !self.tail.is_empty() {
            return &self.tail[place];
        }
        self.pages.get(&number).map_or(&[], |page| &page.bytes()[place])
    }

    /// Returns whether `other` has the same bytes in `range`. Pages that the two share are not read.
    fn agrees_with(&self, other: &Self, range: Range<u64>) -> bool {
        let mut agrees = true;
        each_part(range.start, (range.end - range.start) as usize, |number, place, _| {
            agrees &= match (self.find_bytes(number, place.clone()), other.find_bytes(number, place)) {
                // A page that was never written reads as zeros.
                (bytes, []) | ([], bytes) => bytes.iter().all(|byte| *byte == 0),
                (own, its) => std::ptr::eq(own, its) || own == its,
            };
        });
        agrees
    }

    /// Calls `act` with a page, which is created or unshared if necessary.
    #[inline(always)]
    fn change(&mut self, number: u64, act: impl FnOnce(&mut [u8])) {
        act(self.pages.entry(number).or_insert_with(Page::zeroed).bytes_mut());
    }
}

/// The sectors that a range of bytes touches.
fn sectors(bytes: Range<u64>) -> Range<u64> {
    bytes.start / SECTOR_BYTES..bytes.end.div_ceil(SECTOR_BYTES)
}

/// Splits `len` bytes at `offset` on page boundaries. Calls `act` with the page number, the range within the page and
/// the range within the bytes.
fn each_part(offset: u64, len: usize, mut act: impl FnMut(u64, Range<usize>, Range<usize>)) {
    let mut done = 0;
    while done < len {
        let at = offset + done as u64;
        let place = (at % PAGE_BYTES as u64) as usize;
        let part = (PAGE_BYTES - place).min(len - done);
        act(at / PAGE_BYTES as u64, place..place + part, done..done + part);
        done += part;
    }
}

/// The contents of a disk: a flat file in which unwritten bytes read as zero.
///
/// They are durable, except in the image that a process boots from if there is a page cache
/// ([`DiskModel`](crate::DiskModel)). See [`synced`](Self::synced).
#[derive(Clone, Copy, Debug)]
pub struct DiskImage<'a> {
    source: Source<'a>,
    /// Set if `source` shows data that is only in the page cache.
    views: Option<&'a BootViews>,
}

/// A copy of a [`DiskImage`] that outlives it. It shares the disk's pages until these change.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct SavedImage(Pages);

impl SavedImage {
    /// Returns whether both images begin at one offset, reach `end`, and have the same bytes before it.
    pub fn agrees_up_to(&self, other: &Self, end: u64) -> bool {
        let start = self.0.start;
        start == other.0.start
            && (start..=self.0.len.min(other.0.len)).contains(&end)
            && self.0.agrees_with(&other.0, start..end)
    }
}

#[derive(Clone, Copy, Debug)]
enum Source<'a> {
    Flat { start: u64, bytes: &'a [u8] },
    Pages(&'a Pages),
}

impl<'a> DiskImage<'a> {
    /// Creates an image from `bytes`, for testing recovery code.
    pub fn new(bytes: &'a [u8]) -> Self {
        Self::starting_at(0, bytes)
    }

    /// Creates an image that holds `bytes` at `start`, with everything before it discarded (see
    /// [`Context::discard`](crate::Context::discard)).
    ///
    /// # Panics
    ///
    /// Panics if the image would end beyond 2⁶⁴ - 1.
    pub fn starting_at(start: u64, bytes: &'a [u8]) -> Self {
        assert!(
            start.checked_add(bytes.len() as u64).is_some(),
            "an image ends below 2^64"
        );
        Self {
            source: Source::Flat { start, bytes },
            views: None,
        }
    }

    pub(crate) fn of(pages: &'a Pages) -> Self {
        Self {
            source: Source::Pages(pages),
            views: None,
        }
    }

    pub(crate) fn of_cache(views: &'a BootViews) -> Self {
        Self {
            source: Source::Pages(&views.cached),
            views: Some(views),
        }
    }

    /// Syncs what earlier processes left in the page cache, drops the cache, and returns what the disk then holds.
    /// Recover from the result: the image itself may show writes that a power cut can still take, and writes whose sync
    /// failed, which no sync will save.
    ///
    /// This stands for a blocking `fsync` at startup, followed by reads with `O_DIRECT`. It takes no time and does not
    /// fail, though a lying disk lies about it. If nothing is cached, it returns the same image and leaves no event.
    #[must_use]
    pub fn synced(&self) -> Self {
        let Some(views) = self.views else { return *self };
        views.ask_for_sync();
        Self::of(&views.synced)
    }

    /// Returns the end of the discarded prefix, which is 0 until the process discards something.
    pub fn start(&self) -> u64 {
        match self.source {
            Source::Flat { start, .. } => start,
            Source::Pages(pages) => pages.start,
        }
    }

    /// Returns the offset just past the last byte.
    pub fn len(&self) -> u64 {
        match self.source {
            Source::Flat { start, bytes } => start + bytes.len() as u64,
            Source::Pages(pages) => pages.len,
        }
    }

    /// Returns whether the file has never had a byte.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Reads up to `len` bytes at `offset`, stopping at the end of the image. Discarded and
    /// [`unreadable`](Self::unreadable) bytes read as zero.
    pub fn read(&self, offset: u64, len: usize) -> Vec<u8> {
        let start = offset.min(self.len());
        let end = start.saturating_add(len as u64).min(self.len());
        match self.source {
            Source::Flat { start: first, bytes } => {
                let given_up = first.clamp(start, end);
                let mut out = vec![0; (given_up - start) as usize];
                out.extend_from_slice(
                    &bytes[given_up.saturating_sub(first) as usize..end.saturating_sub(first) as usize],
                );
                out
            }
            Source::Pages(pages) => pages.read(start, (end - start) as usize),
        }
    }

    /// Returns all bytes from [`start`](Self::start) to the end, as [`read`](Self::read) would.
    pub fn to_vec(&self) -> Vec<u8> {
        self.read(self.start(), usize::MAX)
    }

    /// Keeps the contents, to compare them with those of a later boot.
    #[doc(hidden)]
    pub fn save(&self) -> SavedImage {
        match self.source {
            Source::Pages(pages) => SavedImage(pages.clone()),
            Source::Flat { start, bytes } => {
                let mut pages = Pages {
                    start,
                    len: start,
                    ..Pages::default()
                };
                pages.write(start, bytes);
                SavedImage(pages)
            }
        }
    }

    /// Returns the byte range of each unreadable sector (a latent sector error), in order.
    pub fn unreadable(&self) -> impl Iterator<Item = Range<u64>> + 'a {
        let sectors = match self.source {
            Source::Flat { .. } => None,
            Source::Pages(pages) => Some(pages.unreadable.iter()),
        };
        let range = |sector: &u64| sector * SECTOR_BYTES..(sector + 1) * SECTOR_BYTES;
        sectors.into_iter().flatten().map(range)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn appends_among_other_changes_read_as_a_flat_file(
            changes in prop::collection::vec(
                (0..9, 0..20_000_usize, prop::sample::select(&[1, 96, 1_000, 4_000, 4_096, 9_000][..])),
                1..40,
            ),
        ) {
            let mut pages = Pages::default();
            let mut flat = Vec::new();
            for (byte, (kind, place, len)) in (1..).zip(changes) {
                let (before, flat_before) = (pages.clone(), flat.clone());
                let within = place % flat.len().max(1);
                match kind {
                    0 if !flat.is_empty() => {
                        pages.flip(within as u64, 0);
                        flat[within] ^= 1;
                    }
                    1 if within as u64 > pages.start() => {
                        pages.discard(within as u64);
                        flat[..within].fill(0);
                    }
                    2 if !flat.is_empty() => {
                        pages.lose_sector(within as u64 / SECTOR_BYTES);
                        flat.chunks_mut(512).nth(within / 512).unwrap().fill(0);
                    }
                    _ => {
                        let offset = if kind == 3 { place } else { flat.len() };
                        match kind {
                            4 => pages.write_block(offset as u64, &vec![byte; len].into()),
                            _ => pages.write(offset as u64, &vec![byte; len]),
                        }
                        flat.resize(flat.len().max(offset + len), 0);
                        flat[offset..offset + len].fill(byte);
                    }
                }
                prop_assert!(DiskImage::of(&pages).read(0, usize::MAX) == flat);
                let agrees = before.agrees_with(&pages, 0..before.len());
                prop_assert_eq!(agrees, flat.starts_with(&flat_before));
            }
        }
    }

    #[test]
    fn a_saved_image_agrees_up_to_the_first_changed_byte() {
        let mut pages = Pages::default();
        pages.write(5_000, &[7; 10_000]);
        let saved = DiskImage::of(&pages).save();
        assert!(saved.agrees_up_to(&saved, 15_000) && !saved.agrees_up_to(&saved, 15_001));
        // The first of these is in a page that was never written.
        for offset in [10, 8_192, 14_999] {
            let mut changed = pages.clone();
            changed.flip(offset, 0);
            let changed = DiskImage::of(&changed).save();
            assert!(saved.agrees_up_to(&changed, offset) && !saved.agrees_up_to(&changed, offset + 1));
        }
        pages.discard(1);
        assert!(!saved.agrees_up_to(&DiskImage::of(&pages).save(), 15_000));
    }

    #[test]
    fn clones_share_their_pages_until_one_of_them_writes() {
        let mut one = Pages::default();
        one.write(4_000, &[7; 10_000]);
        let mut two = one.clone();
        let shared = |one: &Pages, two: &Pages| {
            let pairs = one.pages.values().zip(two.pages.values());
            pairs
                .filter(|(one, two)| std::ptr::eq(one.bytes(), two.bytes()))
                .count()
        };
        assert_eq!((shared(&one, &two), one.pages.len()), (4, 4));
        two.write(0, &[1]);
        assert_eq!(shared(&one, &two), 3);
        assert_eq!(
            (DiskImage::of(&one).read(0, 1), DiskImage::of(&two).read(0, 1)),
            (vec![0], vec![1])
        );
    }

    #[test]
    fn a_disk_that_is_written_far_apart_takes_only_the_pages_written() {
        let mut pages = Pages::default();
        pages.write(0, &[1]);
        pages.write(200 << 20, &[1]);
        assert_eq!((pages.resident(), pages.len()), (2 * PAGE_BYTES, (200 << 20) + 1));
        assert_eq!(DiskImage::of(&pages).read(100 << 20, 3), [0; 3]);
    }

    #[test]
    fn an_unreadable_sector_is_named_until_it_is_written_again() {
        let mut pages = Pages::default();
        pages.write(0, &[7; 1_200]);
        pages.lose_sector(1);
        let image = DiskImage::of(&pages);
        assert!(image.unreadable().eq(std::iter::once(512..1_024)));
        assert_eq!((image.read(511, 3), image.read(1_023, 2)), (vec![7, 0, 0], vec![0, 7]));
        pages.write(600, &[1]);
        assert_eq!(DiskImage::of(&pages).unreadable().count(), 0);
    }

    #[test]
    fn what_is_given_up_takes_no_memory_and_reads_as_zero() {
        let mut pages = Pages::default();
        pages.write(0, &[7; 10_000]);
        pages.lose_sector(1);
        pages.lose_sector(16);
        let shared = pages.clone();
        pages.discard(8_200);
        assert_eq!(
            (pages.start(), pages.len(), pages.resident()),
            (8_200, 10_000, PAGE_BYTES)
        );
        let image = DiskImage::of(&pages);
        assert_eq!((image.read(8_198, 3), image.to_vec().len()), (vec![0; 3], 1_800));
        assert_eq!(image.read(9_999, 9), [7]);
        assert!(
            image.unreadable().eq(std::iter::once(8_192..8_704)),
            "the sector is part of what is left"
        );
        assert_eq!(DiskImage::of(&shared).read(9_000, 1), [7]);
        pages.discard(5);
        assert_eq!(pages.start(), 8_200, "nothing comes back");
        pages.discard(1 << 40);
        assert_eq!(
            (pages.start(), pages.len()),
            (10_000, 10_000),
            "there is nothing beyond the end to give up"
        );
        pages.write(100, &[1]);
        let image = DiskImage::of(&pages);
        assert_eq!((image.start(), image.read(99, 3)), (100, vec![0, 1, 0]));
    }

    #[test]
    fn an_image_may_start_late() {
        let image = DiskImage::starting_at(5, &[1, 2, 3]);
        assert_eq!((image.start(), image.len(), image.to_vec()), (5, 8, vec![1, 2, 3]));
        assert_eq!(
            (image.read(3, 4), image.read(0, 2), image.read(6, 9)),
            (vec![0, 0, 1, 2], vec![0, 0], vec![2, 3])
        );
    }

    #[test]
    fn images_read_no_further_than_they_go() {
        let image = DiskImage::new(&[1, 2, 3]);
        assert_eq!(image.read(1, 2), [2, 3]);
        assert_eq!(image.read(1, usize::MAX), [2, 3]);
        assert!(image.read(3, 1).is_empty() && image.read(u64::MAX, 1).is_empty());
        assert!(!image.is_empty() && image.len() == 3);
    }
}
