//! An append-only log of JSON lines: a header, then one record a line. A sweep's journal, a measurement's trials and a
//! campaign's ledger are such logs. This module owns the lock, appending, and recovery from a last line that a kill or
//! a full disk has torn. What the lines mean is left to their owners.

use crate::atomic_file::AppendFile;
use crate::file_error::FileError;
use crate::notices::{Notices, attempt};
use crate::program;
use serde::Serialize;
use std::fs::{File, TryLockError};
use std::io::{self, BufRead as _, BufReader, Read as _};
use std::path::{Path, PathBuf};

/// Turns an I/O error into the one that a kind of log reports.
type Blame = fn(&Path, io::Error) -> FileError;

/// A log that is open for appending, and locked against other writers until it is dropped.
#[derive(Debug)]
pub struct JsonLog {
    path: PathBuf,
    /// `None` after a write error: a line that follows a torn one could never be read.
    file: Option<AppendFile>,
}

impl JsonLog {
    /// Opens and locks a log whose header has been written. Open it before reading it, so that no other process
    /// appends in between.
    ///
    /// # Errors
    /// Fails if another process is writing to the file, or with `blame` if it cannot be opened.
    pub fn open(path: &Path, blame: Blame) -> Result<Self, FileError> {
        let file = AppendFile::open(path).map_err(|error| blame(path, error))?;
        file.file().try_lock().map_err(|error| refuse_busy(path, error))?;
        Ok(Self {
            path: path.to_owned(),
            file: Some(file),
        })
    }

    /// Returns the log's path.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Cuts off what follows the complete lines that `read` has read. Call this before appending to an old log.
    ///
    /// # Errors
    /// Fails with `blame` if the file cannot be shortened.
    pub fn drop_torn_line(&self, read: &LogReader, blame: Blame) -> Result<(), FileError> {
        let Some(file) = &self.file else { return Ok(()) };
        file.file()
            .set_len(read.length)
            .map_err(|error| blame(&self.path, error))
    }

    /// Appends a line. The first write error becomes a warning, and nothing is written after it.
    pub fn append(&mut self, value: &impl Serialize, durability: Durability, notices: &dyn Notices) {
        let Some(file) = &mut self.file else { return };
        let appended = attempt(notices, || {
            let appended = file.add(line_of(value).as_bytes()).and_then(|()| match durability {
                Durability::Written => Ok(()),
                Durability::Synced => file.sync(),
            });
            appended.map_err(|error| FileError::not_added(&self.path, error))
        });
        if appended.is_none() {
            self.file = None;
        }
    }
}

/// What an appended line survives.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Durability {
    /// The end of the process.
    Written,
    /// The end of the machine too.
    Synced,
}

/// Reads the complete lines of a log, header first.
#[derive(Debug)]
pub struct LogReader {
    path: PathBuf,
    file: BufReader<File>,
    line_max: u64,
    /// The number of the line that was asked for last, from 1.
    number: u64,
    /// The length of the complete lines read so far, in bytes.
    length: u64,
}

impl LogReader {
    /// Opens a log whose lines have at most `line_max` bytes.
    ///
    /// # Errors
    /// Fails if the file cannot be opened.
    pub fn open(path: &Path, line_max: u64) -> Result<Self, FileError> {
        let file = File::open(path).map_err(|error| FileError::unreadable(path, error))?;
        Ok(Self {
            path: path.to_owned(),
            file: BufReader::new(file),
            line_max,
            number: 0,
            length: 0,
        })
    }

    /// Returns the next line with its newline, or `None` at the end of the file or at a torn last line.
    ///
    /// # Errors
    /// Fails if the file cannot be read or the line is too long.
    pub fn next_line(&mut self) -> Result<Option<Vec<u8>>, FileError> {
        let mut line = Vec::new();
        self.number += 1;
        let read = (&mut self.file).take(self.line_max).read_until(b'\n', &mut line);
        let length = read.map_err(|error| FileError::unreadable(&self.path, error))? as u64;
        if line.ends_with(b"\n") {
            self.length += length;
            return Ok(Some(line));
        }
        // Taking an overlong line for a torn one would cut off all that follows it.
        if length == self.line_max {
            return Err(self.reject(format_args!("it is longer than {} bytes", self.line_max)));
        }
        Ok(None)
    }

    /// Returns the error that says `what` is wrong with the line that was asked for last.
    pub fn reject(&self, what: impl std::fmt::Display) -> FileError {
        FileError::BadFile {
            path: self.path.clone(),
            what: format!("line {}: {what}", self.number),
        }
    }
}

/// Returns a value as one line of a log.
///
/// # Panics
/// Panics if the value has a map whose keys are not strings.
pub fn line_of(value: &impl Serialize) -> String {
    serde_json::to_string(value).expect("a log's lines are JSON: their keys are strings") + "\n"
}

/// Returns the error for a log that cannot be locked.
pub fn refuse_busy(path: &Path, error: TryLockError) -> FileError {
    match error {
        TryLockError::WouldBlock => FileError::BadFile {
            path: path.to_owned(),
            what: format!(
                "another {} is writing to it: choose a different path, or wait for it to finish",
                program::name()
            ),
        },
        TryLockError::Error(error) => FileError::not_added(path, error),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fmt::Display;

    struct NoNotices;

    impl Notices for NoNotices {
        fn notice(&self, text: &dyn Display) {
            panic!("{text}");
        }

        fn warn(&self, error: &dyn Display) {
            panic!("{error}");
        }
    }

    fn create(text: &str) -> tempfile::NamedTempFile {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(file.path(), text).unwrap();
        file
    }

    #[test]
    fn a_log_that_is_cut_anywhere_goes_on_after_its_last_whole_line() {
        let whole = "{\"schema\":1}\n[2]\n[3]\n";
        for cut in 0..=whole.len() {
            let file = create(&whole[..cut]);
            let mut log = JsonLog::open(file.path(), FileError::not_added).unwrap();
            let mut reader = LogReader::open(file.path(), 13).unwrap();
            let lines: Vec<Vec<u8>> = std::iter::from_fn(|| reader.next_line().unwrap()).collect();
            let kept = &whole[..whole[..cut].rfind('\n').map_or(0, |last| last + 1)];
            assert_eq!(lines.concat(), kept.as_bytes());
            log.drop_torn_line(&reader, FileError::not_added).unwrap();
            log.append(&[4], Durability::Written, &NoNotices);
            assert_eq!(std::fs::read_to_string(file.path()).unwrap(), format!("{kept}[4]\n"));
        }
    }

    #[test]
    fn an_overlong_line_is_an_error_with_its_number() {
        let file = create("[1]\n[2,3,4]\n[5]\n");
        let mut reader = LogReader::open(file.path(), 4).unwrap();
        assert!(reader.next_line().unwrap().is_some());
        let error = reader.next_line().unwrap_err().to_string();
        assert!(error.ends_with(": line 2: it is longer than 4 bytes"), "{error}");
    }

    #[test]
    fn a_log_has_one_writer_at_a_time() {
        let file = create("[1]\n");
        let open = || JsonLog::open(file.path(), FileError::not_added);
        let first = open().unwrap();
        assert!(open().unwrap_err().to_string().contains("is writing to it"));
        drop(first);
        assert!(open().is_ok());
    }
}
