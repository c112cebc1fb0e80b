//! The digest: one short value that two runs share exactly when the same things happened in both.
//!
//! Events are encoded in a fixed little-endian format, buffered, and hashed in blocks.
//!
//! The hash is XXH3 with 128 bits. A digest does not depend on whether a trace is recorded.

use std::fmt;
use twox_hash::XxHash3_128;

/// The number of bytes hashed at a time: few enough to leave the first-level cache to the run.
const BLOCK: usize = 2 * 1024;
/// The size of what [`Digester::entry`] writes.
const ENTRY_HEAD_BYTES: usize = 21;

/// The hash of everything that happened in a world. It is shown as 32 hexadecimal digits.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Digest(pub [u8; 16]);

impl Digest {
    /// Returns the 16 bytes.
    pub fn as_bytes(&self) -> &[u8] {
        &self.0
    }

    /// Returns whether a stored digest, in hexadecimal, is the BLAKE3 hash of release 1. That differs from today's
    /// digest even if the runs are the same, and so does each sample of it.
    pub fn is_of_first_release(stored: &str) -> bool {
        stored.len() == 64
    }

    /// Returns the first 16 hexadecimal digits, enough to tell runs apart at a glance.
    pub fn short(&self) -> String {
        let mut text = self.to_string();
        text.truncate(16);
        text
    }
}

impl fmt::Display for Digest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.as_bytes().iter().try_for_each(|byte| write!(f, "{byte:02x}"))
    }
}

impl fmt::Debug for Digest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Digest({self})")
    }
}

/// Writes the fixed encoding of a payload into the digest.
///
/// Fold in everything that distinguishes two payloads, with a length before each list and a tag before each variant. Do
/// not use floats, addresses or unordered iteration.
pub struct Stamp<'a> {
    digester: &'a mut Digester,
}

impl fmt::Debug for Stamp<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Stamp")
            .field("buffer", &self.digester.buffered())
            .finish()
    }
}

/// Returns the bytes that `write` folds in, which must be fewer than a block.
#[cfg(test)]
pub(crate) fn collect_stamp(write: impl FnOnce(&mut Stamp<'_>)) -> Vec<u8> {
    let digester = &mut Digester::new();
    write(&mut Stamp { digester });
    digester.buffered().to_vec()
}

impl Stamp<'_> {
    /// Folds in one byte.
    #[inline]
    pub fn u8(&mut self, value: u8) {
        self.digester.put([value]);
    }

    /// Folds in a boolean.
    #[inline]
    pub fn bool(&mut self, value: bool) {
        self.u8(u8::from(value));
    }

    /// Folds in 16 bits.
    #[inline]
    pub fn u16(&mut self, value: u16) {
        self.digester.put(value.to_le_bytes());
    }

    /// Folds in 32 bits.
    #[inline]
    pub fn u32(&mut self, value: u32) {
        self.digester.put(value.to_le_bytes());
    }

    /// Folds in 64 bits.
    #[inline]
    pub fn u64(&mut self, value: u64) {
        self.digester.put(value.to_le_bytes());
    }

    /// Folds in several numbers, as [`u64`](Self::u64) would one by one.
    #[inline]
    pub fn words<const N: usize>(&mut self, values: &[u64; N]) {
        self.digester.put_slice(values.map(u64::to_le_bytes).as_flattened());
    }

    /// Folds in what `value` serializes, as [`Payload::stamp`](crate::Payload::stamp) does by default.
    ///
    /// # Panics
    /// Panics if the value cannot be serialized.
    #[inline]
    pub fn serialized(&mut self, value: &impl serde::Serialize) {
        crate::serialized::stamp(value, self);
    }

    /// Folds in an optional number.
    #[inline]
    pub fn option_u64(&mut self, value: Option<u64>) {
        self.bool(value.is_some());
        self.u64(value.unwrap_or(0));
    }

    /// Folds in length-prefixed bytes.
    #[inline(never)]
    pub fn bytes(&mut self, bytes: &[u8]) {
        self.digester.put_slice(&(bytes.len() as u64).to_le_bytes());
        self.digester.put_slice(bytes);
    }

    /// Folds in a length-prefixed string.
    #[inline]
    pub fn str(&mut self, text: &str) {
        // Most strings are the names of variants. Inlined, their length is known, and they need no call of `memcpy`.
        let start = self.digester.filled;
        let end = start + 8 + text.len();
        if end > BLOCK {
            return self.bytes(text.as_bytes());
        }
        let (length, room) = self.digester.buffer[start..end].split_at_mut(8);
        length.copy_from_slice(&(text.len() as u64).to_le_bytes());
        room.copy_from_slice(text.as_bytes());
        self.digester.filled = end;
    }
}

/// The kind of a digest entry. The discriminants are part of the encoding: add new ones, but never renumber.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
pub(crate) enum Entry {
    Deliver = 1,
    Request = 2,
    Response = 3,
    Timer = 4,
    ClientTimer = 5,
    Sync = 6,
    Drop = 7,
    Write = 8,
    Fault = 9,
    Skip = 10,
    Boot = 11,
    Surviving = 12,
    Resume = 13,
    SyncFailed = 20,
    Damage = 21,
    Exit = 22,
    PowerCut = 23,
    LoopCrash = 24,
    Thaw = 25,
    Worked = 26,
    Discard = 27,
    File = 28,
    Rename = 29,
    DriftOver = 30,
    Cache = 31,
    Volume = 32,
    Outcome = 33,
}

/// The running digest of a world.
#[derive(Clone)]
pub(crate) struct Digester {
    hasher: Box<XxHash3_128>,
    /// The bytes that are not hashed yet are `buffer[..filled]`. A `Vec` would cost a call for each number in a user's
    /// development build, which does not inline its `reserve`.
    buffer: [u8; BLOCK],
    filled: usize,
    /// How many bytes the hasher has had.
    hashed: u64,
}

impl Digester {
    pub fn new() -> Self {
        Self {
            hasher: Box::default(),
            buffer: [0; BLOCK],
            filled: 0,
            hashed: 0,
        }
    }

    /// Starts an entry with its kind, time, queue ticket and two endpoints (`u16::MAX` for none).
    #[inline(always)]
    pub fn entry(&mut self, entry: Entry, time: u64, ticket: u64, to: u16, from: u16) -> Stamp<'_> {
        if self.filled > BLOCK - ENTRY_HEAD_BYTES {
            self.flush(&[]);
        }
        // With `put`, the compiler stores these numbers a byte at a time, because they come from registers.
        let head = &mut self.buffer[self.filled..self.filled + ENTRY_HEAD_BYTES];
        head[0] = entry as u8;
        head[1..9].copy_from_slice(&time.to_le_bytes());
        head[9..17].copy_from_slice(&ticket.to_le_bytes());
        head[17..].copy_from_slice(&(u32::from(to) | u32::from(from) << 16).to_le_bytes());
        self.filled += ENTRY_HEAD_BYTES;
        Stamp { digester: self }
    }

    #[inline(always)]
    fn put<const N: usize>(&mut self, bytes: [u8; N]) {
        if self.filled > BLOCK - N {
            self.flush(&[]);
        }
        let start = self.filled;
        // The compiler turns this loop into one store. `copy_from_slice` stays a call in a development build.
        let mut done = 0;
        while done < N {
            self.buffer[start + done] = bytes[done];
            done += 1;
        }
        self.filled = start + N;
    }

    #[inline(always)]
    fn put_slice(&mut self, bytes: &[u8]) {
        let end = self.filled + bytes.len();
        match self.buffer.get_mut(self.filled..end) {
            Some(room) => {
                room.copy_from_slice(bytes);
                self.filled = end;
            }
            None => self.flush(bytes),
        }
    }

    /// Hashes and empties the buffer, and then hashes `more`.
    #[inline(always)]
    fn flush(&mut self, more: &[u8]) {
        self.hash_buffer_and(more);
        self.filled = 0;
    }

    #[cold]
    #[inline(never)]
    fn hash_buffer_and(&mut self, more: &[u8]) {
        self.hasher.write(&self.buffer[..self.filled]);
        if !more.is_empty() {
            self.hasher.write(more);
        }
        self.hashed += (self.filled + more.len()) as u64;
    }

    /// Returns the size of all entries so far, less at most one block.
    #[inline]
    pub fn count_hashed(&self) -> u64 {
        self.hashed
    }

    fn buffered(&self) -> &[u8] {
        &self.buffer[..self.filled]
    }

    /// The digest of all entries so far.
    pub fn digest(&self) -> Digest {
        let mut hasher = self.hasher.clone();
        hasher.write(self.buffered());
        Digest(hasher.finish_128().to_be_bytes())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn where_the_blocks_end_does_not_matter() {
        let mut digester = Digester::new();
        let mut bytes = Vec::new();
        for number in 0..5_000_u64 {
            digester
                .entry(Entry::Timer, number, number + 1, 2, u16::MAX)
                .u64(number);
            bytes.push(4);
            bytes.extend_from_slice(&number.to_le_bytes());
            bytes.extend_from_slice(&(number + 1).to_le_bytes());
            bytes.extend_from_slice(&[2, 0, 255, 255]);
            bytes.extend_from_slice(&number.to_le_bytes());
        }
        for length in [0, BLOCK / 2 - 1, BLOCK / 2, 3 * BLOCK] {
            let long = vec![length as u8; length];
            digester.entry(Entry::Timer, 0, 0, 0, 0).bytes(&long);
            bytes.extend([&[4][..], &[0; 20], &(length as u64).to_le_bytes(), &long].concat());
        }
        assert!(bytes.len() > 3 * BLOCK);
        let at_once = xxhash_rust::xxh3::xxh3_128(&bytes);
        assert_eq!(digester.digest(), Digest(at_once.to_be_bytes()));
    }

    #[test]
    fn each_part_of_an_entry_counts() {
        let digest = |entry, time, ticket, to, from, byte| {
            let mut digester = Digester::new();
            digester.entry(entry, time, ticket, to, from).u8(byte);
            digester.digest()
        };
        let base = digest(Entry::Timer, 1, 2, 3, 4, 5);
        assert_eq!(base, digest(Entry::Timer, 1, 2, 3, 4, 5));
        assert_ne!(base, digest(Entry::Sync, 1, 2, 3, 4, 5));
        assert_ne!(base, digest(Entry::Timer, 0, 2, 3, 4, 5));
        assert_ne!(base, digest(Entry::Timer, 1, 0, 3, 4, 5));
        assert_ne!(base, digest(Entry::Timer, 1, 2, 0, 4, 5));
        assert_ne!(base, digest(Entry::Timer, 1, 2, 3, 0, 5));
        assert_ne!(base, digest(Entry::Timer, 1, 2, 3, 4, 0));
    }

    #[test]
    fn a_digest_is_shown_in_hexadecimal() {
        let digest = Digest([0x0f; 16]);
        assert_eq!(digest.to_string(), "0f".repeat(16));
        assert_eq!(digest.short(), "0f".repeat(8));
    }
}
