//! The data of a file's volatile writes, oldest first.
//!
//! Small writes lie end to end in one buffer, and allocate nothing. A large one, such as a snapshot, has a block of its
//! own, which the image can take over without a copy. The disk keeps the writes' lengths, which tell the two apart.

use std::collections::VecDeque;
use std::sync::Arc;

/// A write of this size covers at least one whole page of the image.
const LARGE_BYTES: usize = 2 * super::image::PAGE_BYTES;

/// A queue of the bytes of writes.
#[derive(Clone, Debug, Default)]
pub(super) struct VolatileBytes {
    /// The small writes, from `consumed` on.
    small: Vec<u8>,
    consumed: usize,
    large: VecDeque<Arc<[u8]>>,
    /// The bytes in `large`.
    large_bytes: usize,
}

impl VolatileBytes {
    /// Returns the bytes of all writes together.
    pub fn len(&self) -> usize {
        self.small.len() - self.consumed + self.large_bytes
    }

    /// Returns the memory use in bytes.
    #[cfg(test)]
    pub fn resident(&self) -> usize {
        self.small.capacity() + self.large_bytes
    }

    pub fn push(&mut self, bytes: &[u8]) {
        if bytes.len() < LARGE_BYTES {
            self.small.extend_from_slice(bytes);
        } else {
            self.large.push_back(bytes.into());
            self.large_bytes += bytes.len();
        }
    }

    /// Returns a reader that begins with the oldest write.
    pub fn reader(&self) -> Reader<'_> {
        Reader {
            small: &self.small[self.consumed..],
            large: &self.large,
            large_read: 0,
        }
    }

    /// Returns the block of the oldest write, which has `len` bytes, if it is large enough to have one.
    pub fn oldest_block(&self, len: usize) -> Option<&Arc<[u8]>> {
        (len >= LARGE_BYTES).then(|| &self.large[0])
    }

    /// Removes the oldest write, which has `len` bytes.
    pub fn pop_oldest(&mut self, len: usize) {
        if len < LARGE_BYTES {
            self.consumed += len;
        } else {
            self.large.pop_front();
            self.large_bytes -= len;
        }
    }

    /// Removes the newest write, which has `len` bytes.
    pub fn pop_newest(&mut self, len: usize) {
        if len < LARGE_BYTES {
            self.small.truncate(self.small.len() - len);
        } else {
            self.large.pop_back();
            self.large_bytes -= len;
        }
    }

    /// Reclaims consumed bytes, at amortized constant cost per byte.
    pub fn compact(&mut self) {
        if self.consumed == self.small.len() {
            self.small.clear();
            self.consumed = 0;
        } else if self.consumed > self.small.len() / 2 {
            self.small.drain(..self.consumed);
            self.consumed = 0;
        }
    }
}

/// Reads the writes in order.
pub(super) struct Reader<'a> {
    small: &'a [u8],
    large: &'a VecDeque<Arc<[u8]>>,
    large_read: usize,
}

impl<'a> Reader<'a> {
    /// Returns the next write, which has `len` bytes.
    pub fn read(&mut self, len: usize) -> &'a [u8] {
        if len < LARGE_BYTES {
            let (bytes, rest) = self.small.split_at(len);
            self.small = rest;
            bytes
        } else {
            self.large_read += 1;
            &self.large[self.large_read - 1]
        }
    }
}
