//! The bytes of a file, as its page cache or its disk has them. A page of zeros takes no memory, and the two images of
//! a file share the pages in which they agree.

use super::ranges::{Ranges, intersect, list_blocks};
use crate::{PAGE_BYTES, Page};
use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

static ZEROS: Page = [0; PAGE_BYTES as usize];

/// A change of a file's length or of its room on the disk.
#[derive(Clone, Debug)]
pub(crate) enum Layout {
    Resize(u64),
    Allocate { range: Range<u64>, keeps_length: bool },
    Punch(Range<u64>),
}

#[derive(Clone, Default)]
pub(super) struct Image {
    /// By number. All bytes from `len` on are zeros, except while a crash is being decided.
    pages: BTreeMap<u64, Arc<Page>>,
    pub len: u64,
    /// The numbers of the pages that have room on the disk.
    pub allocated: Ranges,
    /// Those of them that `fallocate` has reserved, and that have not been written since.
    pub unwritten: Ranges,
}

/// Returns the offsets of a page's bytes in the file.
fn locate(page: u64) -> Range<u64> {
    page * PAGE_BYTES..(page + 1) * PAGE_BYTES
}

/// Returns where `part` lies in a buffer that begins at `start`.
pub(super) fn index(part: &Range<u64>, start: u64) -> Range<usize> {
    (part.start - start) as usize..(part.end - start) as usize
}

impl Image {
    pub fn count_pages(&self) -> u64 {
        self.pages.len() as u64
    }

    pub fn visit_pages(&self, mut visit: impl FnMut(u64, &[u8])) {
        for (number, page) in &self.pages {
            visit(number * PAGE_BYTES, &**page);
        }
    }

    pub fn share_pages(&self, range: &Range<u64>) -> BTreeMap<u64, Arc<Page>> {
        let pages = self.pages.range(list_blocks(range, PAGE_BYTES));
        pages
            .map(|(number, page)| (number * PAGE_BYTES, Arc::clone(page)))
            .collect()
    }

    pub fn read(&self, range: &Range<u64>) -> Vec<u8> {
        let mut bytes = vec![0; (range.end - range.start) as usize];
        for (number, page) in self.pages.range(list_blocks(range, PAGE_BYTES)) {
            let part = intersect(range, &locate(*number));
            bytes[index(&part, range.start)].copy_from_slice(&page[index(&part, number * PAGE_BYTES)]);
        }
        bytes
    }

    /// Leaves the length as it is.
    pub fn write(&mut self, offset: u64, bytes: &[u8]) {
        let range = offset..offset + bytes.len() as u64;
        let pages = list_blocks(&range, PAGE_BYTES);
        self.allocated.insert(pages.clone());
        self.unwritten.remove(pages.clone());
        for number in pages {
            let part = intersect(&range, &locate(number));
            self.put(number, &part, &bytes[index(&part, offset)]);
        }
    }

    fn put(&mut self, number: u64, part: &Range<u64>, bytes: &[u8]) {
        if *bytes == ZEROS[..bytes.len()] && (bytes.len() == ZEROS.len() || !self.pages.contains_key(&number)) {
            self.pages.remove(&number);
        } else {
            let page = self.pages.entry(number).or_insert_with(|| Arc::new(ZEROS));
            Arc::make_mut(page)[index(part, number * PAGE_BYTES)].copy_from_slice(bytes);
        }
    }

    pub fn apply(&mut self, layout: &Layout) {
        match layout {
            Layout::Resize(len) => {
                self.clear(&(*len..u64::MAX / 2));
                // Like ext4, this frees the room that was reserved beyond the end, unless the file grows.
                if *len <= self.len {
                    self.allocated.remove(len.div_ceil(PAGE_BYTES)..u64::MAX);
                }
                self.len = *len;
            }
            Layout::Allocate { range, keeps_length } => {
                let pages = list_blocks(range, PAGE_BYTES);
                let mut new = Ranges::default();
                new.insert(pages.clone());
                for present in self.allocated.within(pages.clone()) {
                    new.remove(present);
                }
                for reserved in new.within(pages.clone()) {
                    self.unwritten.insert(reserved);
                }
                self.allocated.insert(pages);
                if !keeps_length {
                    self.len = self.len.max(range.end);
                }
            }
            Layout::Punch(range) => {
                self.clear(range);
                self.allocated
                    .remove(range.start.div_ceil(PAGE_BYTES)..range.end / PAGE_BYTES);
            }
        }
    }

    /// Makes bytes zeros, and leaves them their room.
    pub fn clear(&mut self, range: &Range<u64>) {
        let pages = self.pages.range(list_blocks(range, PAGE_BYTES));
        for number in pages.map(|(number, _)| *number).collect::<Vec<_>>() {
            let part = intersect(range, &locate(number));
            self.put(number, &part, &ZEROS[index(&part, part.start)]);
        }
    }

    /// Gives up its own copy of each page in `range` that `other` has too.
    pub fn share(&mut self, other: &Self, range: &Range<u64>) {
        for (number, page) in self.pages.range_mut(list_blocks(range, PAGE_BYTES)) {
            if let Some(same) = other.pages.get(number).filter(|its| its[..] == page[..]) {
                *page = Arc::clone(same);
            }
        }
    }
}
