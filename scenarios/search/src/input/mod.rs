//! The one way in for every file that a command reads. A name says nothing here: the first bytes tell how a file is
//! packed (`unpack`), whether it is of a format that no command reads (`foreign`), and what it holds (`kind`).
//!
//! What the text means, and how long it may be, is left to the reader of each kind.

mod foreign;
mod kind;
mod unpack;

pub use kind::Kind;
pub(crate) use unpack::is_packed;
pub use unpack::unpack;

use squall_base::file_error::FileError;
use squall_base::{originals, program};
use std::fs::File;
use std::io::{self, BufRead, BufReader, Read};
use std::path::{Path, PathBuf};

/// How much of a file's text is searched for its kind, in bytes.
const HEAD_BYTES: usize = 64 << 10;

/// Opens a file as it is, and notes it as an input that no output may destroy.
///
/// # Errors
/// Fails if the file cannot be opened.
pub fn open_file(path: &Path) -> Result<File, FileError> {
    originals::note_input(path);
    File::open(path).map_err(|error| FileError::unreadable(path, error))
}

/// An open file whose kind is known and whose text is still unread. It is opened once, so it may be a pipe.
pub struct Input {
    path: PathBuf,
    kind: Option<Kind>,
    first_byte: Option<u8>,
    text: Box<dyn BufRead + Send>,
}

impl Input {
    /// Opens a file.
    ///
    /// # Errors
    /// Fails if the file cannot be read, or is of a format that no command reads.
    pub fn open(path: &Path) -> Result<Self, FileError> {
        Self::new(Box::new(open_file(path)?), path)
    }

    /// Unpacks `source`, and tells its kind from the beginning of its text. Errors cite `path`.
    pub fn new(source: Box<dyn Read + Send>, path: &Path) -> Result<Self, FileError> {
        let (mut head, mut text) = unpack::peek(unpack(source, path)?, HEAD_BYTES);
        // The classic Mac OS ends lines with a carriage return alone. The last byte of `head` is no evidence of that,
        // since it may be the first half of a CRLF.
        let ends_lines_with_returns =
            !head.contains(&b'\n') && head.split_last().is_some_and(|(_, before)| before.contains(&b'\r'));
        if ends_lines_with_returns {
            (head, text) = unpack::peek(ReturnsAsNewlines(text), HEAD_BYTES);
        }
        Ok(Self {
            path: path.to_owned(),
            kind: kind::recognize(&head),
            first_byte: kind::skip_filler(&head).first().copied(),
            text: Box::new(BufReader::new(text)),
        })
    }

    /// Returns the path that errors cite.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Returns what the file holds, or `None` if its beginning does not tell.
    pub fn kind(&self) -> Option<Kind> {
        self.kind
    }

    /// Returns the first byte after the leading blank lines and comments, unless those are very long.
    pub fn first_byte(&self) -> Option<u8> {
        self.first_byte
    }

    /// Refuses a file that is known to be none of the `wanted` kinds. A file of no known kind passes, because the
    /// reader that it was meant for says best what is wrong with it.
    ///
    /// # Errors
    /// Says what the file is, and which command takes it.
    pub fn require(self, wanted: &[Kind]) -> Result<Self, FileError> {
        let Some(found) = self.kind.filter(|found| !wanted.contains(found)) else {
            return Ok(self);
        };
        let wanted: Vec<&str> = wanted.iter().map(|kind| kind.noun()).collect();
        let remedy = program::named(found.remedy());
        Err(self.reject(format!(
            "this is {}, not {}; {remedy}",
            found.noun(),
            wanted.join(" or ")
        )))
    }

    /// Returns the text, as UTF-8 without a leading byte order mark.
    pub fn into_text(self) -> Box<dyn BufRead + Send> {
        self.text
    }

    /// Reads the whole text. `noun` says in errors what the file should be, as in "a capsule".
    ///
    /// # Errors
    /// Fails if the file cannot be read, is not text, or has more than `bytes_max` bytes once it is unpacked.
    pub fn read_whole(mut self, noun: &str, bytes_max: usize) -> Result<String, FileError> {
        let mut bytes = Vec::new();
        let unreadable = |error| FileError::unreadable(&self.path, error);
        let mut limited = self.text.by_ref().take(bytes_max as u64);
        limited.read_to_end(&mut bytes).map_err(unreadable)?;
        let has_more = !self.text.fill_buf().map_err(unreadable)?.is_empty();
        if has_more {
            return Err(self.reject(format!(
                "{noun} has at most {bytes_max} bytes, and this file has more; is it the right one?"
            )));
        }
        String::from_utf8(bytes).map_err(|error| {
            let at = error.utf8_error().valid_up_to();
            let line = error.as_bytes()[..at].iter().filter(|byte| **byte == b'\n').count() + 1;
            self.reject(format!(
                "line {line} (byte {at}): this is not UTF-8 text; if the file is {noun}, save it as UTF-8"
            ))
        })
    }

    /// Reads the whole text, and drops the byte order marks that joining files leaves at the beginnings of lines.
    pub fn read_without_marks(self, noun: &str, bytes_max: usize) -> Result<String, FileError> {
        let text = self.read_whole(noun, bytes_max)?;
        let lines = text.split_inclusive('\n');
        Ok(lines.map(|line| line.trim_start_matches('\u{feff}')).collect())
    }

    fn reject(&self, what: String) -> FileError {
        FileError::bad(&self.path, what)
    }
}

/// A reader of text whose lines end in carriage returns.
struct ReturnsAsNewlines<R>(R);

impl<R: Read> Read for ReturnsAsNewlines<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let length = self.0.read(buffer)?;
        for byte in buffer[..length].iter_mut().filter(|byte| **byte == b'\r') {
            *byte = b'\n';
        }
        Ok(length)
    }
}

#[cfg(test)]
mod tests;
