//! Reads text in chunks, so that memory use is bounded by the largest form rather than the file.
//!
//! Buffers the unconsumed bytes, validates them as UTF-8, and tracks their position in the file.

use std::io::{BufRead, Read};

use super::detect::place_after;
use super::edn::Reader;
use crate::history::{HistoryError, Place};

/// The minimum size of a read, in bytes.
const PIECE_BYTES: usize = 1 << 18;

/// The maximum size of a top-level form, in bytes.
pub const FORM_BYTES_MAX: usize = 16 << 20;

/// A buffered window into a file.
pub(super) struct Stream<'r, R> {
    source: &'r mut R,
    /// The bytes read but not yet consumed.
    bytes: Vec<u8>,
    /// The position of `bytes` in the file.
    place: Place,
    /// Whether `bytes` extends to the end of the file.
    is_whole: bool,
}

impl<'r, R: BufRead> Stream<'r, R> {
    pub(super) fn new(source: &'r mut R) -> Self {
        Stream {
            source,
            bytes: Vec::new(),
            place: Place::START,
            is_whole: false,
        }
    }

    pub(super) fn is_whole(&self) -> bool {
        self.is_whole
    }

    /// Returns whether the buffer has reached the maximum size of a form.
    pub(super) fn is_full(&self) -> bool {
        self.bytes.len() >= FORM_BYTES_MAX
    }

    /// Returns a reader over the buffer, excluding any incomplete trailing character.
    pub(super) fn reader(&self) -> Result<Reader<'_>, HistoryError> {
        match std::str::from_utf8(&self.bytes) {
            Ok(text) => Reader::of(text, self.place),
            Err(error) => {
                let (valid, rest) = self.bytes.split_at(error.valid_up_to());
                if self.is_whole || error.error_len().is_some() {
                    return Err(HistoryError::NotText {
                        place: place_after(self.place, valid),
                        found: rest[0],
                    });
                }
                Reader::of(std::str::from_utf8(valid).expect("valid up to there"), self.place)
            }
        }
    }

    /// Discards the first `used` bytes and reads more.
    pub(super) fn advance(&mut self, used: usize) -> Result<(), HistoryError> {
        if used == 0 && self.is_full() {
            return Err(HistoryError::TooLarge {
                place: self.place,
                what: "a form of an EDN file holds at most 16 MiB",
            });
        }
        self.place = place_after(self.place, &self.bytes[..used]);
        self.bytes.drain(..used);
        // Double the buffer, so that a long form is not reparsed too often.
        let more = self.bytes.len().max(PIECE_BYTES);
        let read = self.source.by_ref().take(more as u64).read_to_end(&mut self.bytes)?;
        self.is_whole = read < more;
        Ok(())
    }
}
