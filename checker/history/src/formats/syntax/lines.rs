//! Reads a file as lines of bounded length, with their places.

use std::io::{BufRead, Read};

use super::MARK;
use crate::formats::error::{HistoryError, Place};

/// The maximum length of a line, in bytes.
pub const LINE_BYTES_MAX: usize = 16 << 20;

/// A line, with its newline and without a byte order mark.
pub(crate) struct Line<'t> {
    pub(crate) text: &'t str,
    pub(crate) place: Place,
}

pub(crate) struct Lines<'s> {
    source: &'s mut dyn BufRead,
    bytes: Vec<u8>,
    /// Where the next line begins.
    next: Place,
}

impl<'s> Lines<'s> {
    pub(crate) fn new(source: &'s mut dyn BufRead) -> Self {
        Lines {
            source,
            bytes: Vec::new(),
            next: Place::START,
        }
    }

    /// Returns the next line, or `None` at the end of the file.
    #[inline]
    pub(crate) fn next(&mut self) -> Result<Option<Line<'_>>, HistoryError> {
        self.bytes.clear();
        let mut limited = self.source.take(LINE_BYTES_MAX as u64 + 1);
        if limited.read_until(b'\n', &mut self.bytes)? == 0 {
            return Ok(None);
        }
        let mut place = self.next;
        if self.bytes.len() > LINE_BYTES_MAX {
            return Err(HistoryError::LineTooLong {
                line: place.line,
                max: LINE_BYTES_MAX,
            });
        }
        self.next.line += 1;
        self.next.byte += self.bytes.len() as u64;
        let mut text = place.decode(&self.bytes)?;
        while let Some(rest) = text.strip_prefix(MARK) {
            (text, place) = (rest, place.after(&self.bytes[..MARK.len_utf8()]));
        }
        Ok(Some(Line { text, place }))
    }
}

/// Returns whether `line` is what an SQL shell prints around rows: a rule, their number, or the time that they took.
pub(super) fn is_decoration(line: &str, delimiter: u8) -> bool {
    let line = line.trim();
    if line
        .chars()
        .all(|letter| matches!(letter, '-' | '+' | '=' | '|' | ':' | ' ' | '─'..='╿'))
    {
        return true;
    }
    if line.as_bytes().contains(&delimiter) {
        return false;
    }
    let after_count = line.trim_start_matches(|letter: char| letter == '(' || letter.is_ascii_digit());
    after_count.starts_with(" row") || line.starts_with("Time: ") || line == "Bye"
}
