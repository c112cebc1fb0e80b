//! Walks CBOR where it lies. A tree of a large snapshot would take ten times its bytes.
//!
//! The bytes must have been decoded before, which shows that they are well formed and of a bounded depth.

use alloc::vec::Vec;
use ciborium_ll::{Decoder, Header, simple};
use core::ops::Range;

/// One value within a document.
#[derive(Clone, Copy)]
pub(super) struct Item<'a> {
    pub(super) bytes: &'a [u8],
    /// Where it begins in the document.
    offset: usize,
}

impl<'a> Item<'a> {
    pub(super) fn root(bytes: &'a [u8]) -> Self {
        Self { bytes, offset: 0 }
    }

    pub(super) fn range(self) -> Range<usize> {
        self.offset..self.offset + self.bytes.len()
    }

    pub(super) fn header(self) -> Header {
        read_header(self.bytes).0
    }

    pub(super) fn text(self) -> Option<&'a str> {
        let (Header::Text(Some(_)), len) = read_header(self.bytes) else {
            return None;
        };
        str::from_utf8(&self.bytes[len..]).ok()
    }

    /// Returns the elements of an array, or the keys and values of a map in turns.
    pub(super) fn children(self) -> impl Iterator<Item = Self> {
        let mut at = read_header(self.bytes).1;
        core::iter::from_fn(move || {
            let rest = &self.bytes[at..];
            if read_header(rest).0 == Header::Break {
                return None;
            }
            let child = Self {
                bytes: &rest[..measure(rest)],
                offset: self.offset + at,
            };
            at += child.bytes.len();
            Some(child)
        })
    }

    pub(super) fn entries(self) -> impl Iterator<Item = (Self, Self)> {
        let mut children = self.children();
        core::iter::from_fn(move || children.next().zip(children.next()))
    }

    /// Whether this is null, false, zero or without content, as what `Default` gives mostly is.
    pub(super) fn is_empty(self) -> bool {
        match self.header() {
            Header::Simple(value) => value != simple::TRUE,
            Header::Float(value) => value.to_bits() == 0,
            Header::Array(_) | Header::Map(_) => self.children().next().is_none(),
            header => matches!(
                header,
                Header::Positive(0) | Header::Text(Some(0)) | Header::Bytes(Some(0))
            ),
        }
    }

    /// Returns a hash that ignores the width of numbers, and the order in maps and arrays: an array may be a hash set.
    pub(super) fn digest(self) -> u64 {
        let (header, len) = read_header(self.bytes);
        let (kind, content) = match header {
            Header::Positive(value) => (1, value),
            Header::Negative(value) => (2, value),
            Header::Float(value) => (3, value.to_bits()),
            Header::Simple(value) => (4, value.into()),
            Header::Array(_) => (5, self.children().map(Self::digest).fold(0, u64::wrapping_add)),
            Header::Map(_) => {
                let entries = self.entries().map(|(key, value)| mix(key.digest(), value.digest()));
                (6, entries.fold(0, u64::wrapping_add))
            }
            _ => (
                7,
                self.bytes[len..].iter().fold(1, |hash, byte| mix(hash, (*byte).into())),
            ),
        };
        mix(kind, content)
    }
}

/// The finaliser of SplitMix64, over two words whose order matters.
fn mix(first: u64, second: u64) -> u64 {
    let mut hash = first.wrapping_mul(0x9E37_79B9_7F4A_7C15) ^ second;
    hash = (hash ^ (hash >> 30)).wrapping_mul(0xBF58_476D_1CE4_E5B9);
    hash = (hash ^ (hash >> 27)).wrapping_mul(0x94D0_49BB_1331_11EB);
    hash ^ (hash >> 31)
}

/// Returns the first header that is no tag, and where it ends. The end of the bytes counts as a break.
fn read_header(bytes: &[u8]) -> (Header, usize) {
    let mut decoder = Decoder::from(bytes);
    loop {
        match decoder.pull() {
            Ok(Header::Tag(_)) => {}
            Ok(header) => return (header, decoder.offset()),
            Err(_) => return (Header::Break, bytes.len()),
        }
    }
}

/// Returns the length of the first value. This does not recurse, since the parts of a text may nest without a limit.
fn measure(bytes: &[u8]) -> usize {
    // The values that are due before the next break, and the same for each container around that ends with one.
    let mut due: usize = 1;
    let mut outer = Vec::new();
    let mut at = 0;
    while (due > 0 || !outer.is_empty()) && at < bytes.len() {
        let (header, len) = read_header(&bytes[at..]);
        at += len;
        due = due.saturating_sub(1);
        match header {
            Header::Bytes(Some(len)) | Header::Text(Some(len)) => at = at.saturating_add(len),
            Header::Array(Some(len)) => due = due.saturating_add(len),
            Header::Map(Some(len)) => due = due.saturating_add(len.saturating_mul(2)),
            Header::Bytes(None) | Header::Text(None) | Header::Array(None) | Header::Map(None) => {
                outer.push(core::mem::take(&mut due));
            }
            Header::Break => due = outer.pop().unwrap_or(0),
            _ => {}
        }
    }
    at.min(bytes.len())
}
