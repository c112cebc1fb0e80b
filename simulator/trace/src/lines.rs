//! Splits a trace into its records: skips blank lines, `#` comments and byte order marks, and bounds what a small
//! compressed file can make a reader wade through.

use super::format::{LINE_LIMIT, TraceError};
use std::io::{self, BufRead, Read};

/// By how many bytes filler may outweigh the other lines before it. Filler is blank lines, comments, and events whose
/// number is not above all earlier ones. A writer makes none of these.
const FILLER_BYTES_MAX: u64 = 1 << 20;

/// The lines of a trace that hold a record.
#[derive(Debug)]
pub(super) struct Lines<R> {
    input: R,
    /// The number of the last line, from 1.
    pub(super) line: u64,
    /// The last line, without its terminator.
    pub(super) text: String,
    /// Whether the last line lacked a terminator.
    pub(super) is_torn: bool,
    /// The bytes read so far, and how many of them are filler.
    bytes: u64,
    filler: u64,
    seq_max: Option<u64>,
}

impl<R: BufRead> Lines<R> {
    pub(super) fn new(input: R) -> Self {
        Self {
            input,
            line: 0,
            text: String::new(),
            is_torn: false,
            bytes: 0,
            filler: 0,
            seq_max: None,
        }
    }

    /// Returns the next line that is neither blank nor a comment.
    pub(super) fn next(&mut self) -> Result<Option<&str>, TraceError> {
        while let Some(length) = self.read_line()? {
            let marks = self.text.len() - self.text.trim_start_matches('\u{feff}').len();
            self.text.drain(..marks);
            if !matches!(self.text.trim_ascii_start().as_bytes().first(), None | Some(b'#')) {
                return Ok(Some(&self.text));
            }
            self.count_filler(length)?;
        }
        Ok(None)
    }

    /// Records that the last line is the event `seq`.
    pub(super) fn note_event(&mut self, seq: u64) -> Result<(), TraceError> {
        if Some(seq) <= self.seq_max {
            return self.count_filler(self.text.len());
        }
        self.seq_max = Some(seq);
        Ok(())
    }

    fn count_filler(&mut self, length: usize) -> Result<(), TraceError> {
        self.filler += length as u64;
        if self.filler <= FILLER_BYTES_MAX + (self.bytes - self.filler) {
            return Ok(());
        }
        Err(TraceError::Event {
            line: self.line,
            column: 1,
            what: format!(
                "blank lines, comments and repeated events outweigh the rest by over {FILLER_BYTES_MAX} bytes"
            ),
        })
    }

    /// Reads a line into `text`, and returns its length with its terminator, or `None` at the end.
    fn read_line(&mut self) -> Result<Option<usize>, TraceError> {
        let line = self.line + 1;
        self.text.clear();
        self.text.shrink_to(1 << 20);
        let limit = LINE_LIMIT as u64 + 2;
        let read = (&mut self.input).take(limit).read_line(&mut self.text);
        let length = match read {
            Ok(length) => length,
            // A character split by the end of the file is truncation, not invalid UTF-8.
            Err(error) if error.kind() == io::ErrorKind::InvalidData && self.is_at_end() => {
                let error = io::Error::new(io::ErrorKind::UnexpectedEof, error);
                return Err(TraceError::Io { line, error });
            }
            Err(error) => return Err(TraceError::Io { line, error }),
        };
        if length == 0 {
            return Ok(None);
        }
        self.is_torn = !self.text.ends_with('\n');
        let whole = self.text.trim_end_matches(['\n', '\r']).len();
        if whole > LINE_LIMIT {
            return Err(TraceError::LongLine { line });
        }
        self.text.truncate(whole);
        self.line = line;
        self.bytes += length as u64;
        Ok(Some(length))
    }

    fn is_at_end(&mut self) -> bool {
        match self.input.fill_buf() {
            Ok(rest) => rest.is_empty(),
            Err(error) => error.kind() == io::ErrorKind::UnexpectedEof,
        }
    }
}
