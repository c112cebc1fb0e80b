//! Lets the start of a file be read several times.

use std::io::{self, BufRead, Read};

use crate::formats::detect::HEAD_BYTES;

/// A source that keeps what was read from it, so that a pipe too can be read again.
pub(super) struct Rewindable<'s> {
    source: Box<dyn BufRead + 's>,
    pub(super) kept: Vec<u8>,
    /// The next byte of `kept` to deliver.
    at: usize,
    is_keeping: bool,
    /// Whether `kept` still begins where the source does.
    pub(super) has_start: bool,
    /// Whether lines end with a carriage return alone, which is then delivered as a newline.
    has_bare_returns: bool,
    bytes_max: u64,
}

impl<'s> Rewindable<'s> {
    /// Reads the head of `source`.
    pub(super) fn open(mut source: Box<dyn BufRead + 's>, bytes_max: u64) -> io::Result<Self> {
        let mut kept = Vec::new();
        source.by_ref().take(HEAD_BYTES as u64).read_to_end(&mut kept)?;
        if kept.len() < HEAD_BYTES {
            // A history may have more files than can be open at once.
            source = Box::new(io::empty());
        }
        // A return at the very end may be the first half of a pair.
        let has_bare_returns = !kept.contains(&b'\n') && kept[..kept.len().saturating_sub(1)].contains(&b'\r');
        let mut file = Rewindable {
            source,
            kept,
            at: 0,
            is_keeping: true,
            has_start: true,
            has_bare_returns,
            bytes_max,
        };
        file.end_lines(0);
        Ok(file)
    }

    /// Goes back to the start. Unless `is_keeping`, it cannot do so again.
    pub(super) fn rewind(&mut self, is_keeping: bool) {
        self.at = 0;
        self.is_keeping = is_keeping;
    }

    pub(super) fn is_over_limit(&self) -> bool {
        self.kept.len() as u64 > self.bytes_max
    }

    fn end_lines(&mut self, from: usize) {
        if self.has_bare_returns {
            let returns = self.kept[from..].iter_mut().filter(|byte| **byte == b'\r');
            returns.for_each(|byte| *byte = b'\n');
        }
    }
}

impl Read for Rewindable<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let read = self.fill_buf()?.read(buffer)?;
        self.consume(read);
        Ok(read)
    }
}

impl BufRead for Rewindable<'_> {
    fn fill_buf(&mut self) -> io::Result<&[u8]> {
        const PIECE_BYTES: usize = 1 << 16;
        if self.at == self.kept.len() {
            if !self.is_keeping {
                self.at = 0;
                self.has_start = false;
                self.kept.clear();
                self.kept.shrink_to(PIECE_BYTES);
            } else if self.is_over_limit() {
                return Err(io::ErrorKind::OutOfMemory.into());
            }
            let piece = self.source.fill_buf()?;
            let length = piece.len().min(PIECE_BYTES);
            self.kept.extend_from_slice(&piece[..length]);
            self.source.consume(length);
            self.end_lines(self.at);
        }
        Ok(&self.kept[self.at..])
    }

    fn consume(&mut self, length: usize) {
        self.at += length;
    }
}
