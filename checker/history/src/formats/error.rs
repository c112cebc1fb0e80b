//! Errors in history files, worded for the person who has to fix the file.

use std::{fmt, io};

/// A position in a file. Displays as `line 3, column 14 (byte 233)`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Place {
    /// The 1-based line number.
    pub line: u64,
    /// The 1-based byte offset in the line.
    pub column: u64,
    /// The 0-based byte offset in the file.
    pub byte: u64,
}

impl Place {
    /// The beginning of a file.
    pub(crate) const START: Place = Place {
        line: 1,
        column: 1,
        byte: 0,
    };

    /// Returns the position just after `bytes`, which begin here.
    #[doc(hidden)]
    pub fn after(self, bytes: &[u8]) -> Place {
        let column = match bytes.iter().rposition(|&byte| byte == b'\n') {
            Some(newline) => (bytes.len() - newline) as u64,
            None => self.column + bytes.len() as u64,
        };
        Place {
            line: self.line + bytes.iter().filter(|&&byte| byte == b'\n').count() as u64,
            column,
            byte: self.byte + bytes.len() as u64,
        }
    }

    /// Returns the error for something wrong here. `what` says what, and how to mend it.
    #[doc(hidden)]
    pub fn refuse(self, what: impl Into<String>) -> HistoryError {
        HistoryError::Syntax {
            place: self,
            what: what.into(),
        }
    }

    /// Returns `bytes`, which begin here, as text.
    pub(super) fn decode(self, bytes: &[u8]) -> Result<&str, HistoryError> {
        std::str::from_utf8(bytes).map_err(|error| HistoryError::NotText {
            place: self.after(&bytes[..error.valid_up_to()]),
            found: bytes[error.valid_up_to()],
        })
    }
}

/// A [`Place`] in two thirds of the space, for tables with a row for each record.
#[derive(Clone, Copy)]
pub(super) struct PackedPlace {
    line: u32,
    column: u32,
    byte: u64,
}

impl From<Place> for PackedPlace {
    fn from(place: Place) -> Self {
        PackedPlace {
            line: u32::try_from(place.line).unwrap_or(u32::MAX),
            column: u32::try_from(place.column).unwrap_or(u32::MAX),
            byte: place.byte,
        }
    }
}

impl From<PackedPlace> for Place {
    fn from(place: PackedPlace) -> Self {
        Place {
            line: place.line.into(),
            column: place.column.into(),
            byte: place.byte,
        }
    }
}

impl fmt::Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "line {}, column {} (byte {})", self.line, self.column, self.byte)
    }
}

/// An error reading a history. The message says what is wrong, where, and how to fix it.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum HistoryError {
    /// The file cannot be read.
    #[error("the history cannot be read: {0}; check the path and its permissions")]
    Io(#[from] io::Error),
    /// The file is empty.
    #[error("the history is empty: it holds no operation; check that the recorder ran and that the file was flushed")]
    Empty,
    /// The start of the file matches no known format.
    #[error(
        "at {place}: not a history in a format that Squall reads: it begins with {found:?}; expected JSON Lines \
         ({{\"client\":1,\"op\":\"read\",…}}), Jepsen EDN ([{{:process 0, :type :invoke, …}}]), a log of Jepsen, or \
         a table whose first row names the fields"
    )]
    UnknownFormat {
        /// The position of the first non-whitespace character.
        place: Place,
        /// The first non-whitespace character.
        found: char,
    },
    /// The file is not UTF-8 text.
    #[error("at {place}: byte 0x{found:02x} is not UTF-8 text; if the file is compressed, decompress it first")]
    NotText {
        /// The position of the first invalid byte.
        place: Place,
        /// The first invalid byte.
        found: u8,
    },
    /// A line exceeds the length limit.
    #[error("line {line} is longer than {max} bytes; write one operation per line, or shorten its values")]
    LineTooLong {
        /// The 1-based line number.
        line: u64,
        /// The limit, in bytes.
        max: usize,
    },
    /// The history exceeds a size limit.
    #[error("at {place}: the history is too large: {what}; split it by key or by time and check the parts")]
    TooLarge {
        /// The position at which the limit is exceeded.
        place: Place,
        /// A description of the limit.
        what: &'static str,
    },
    /// The history needs more memory than [`ReadOptions::bytes_max`](super::ReadOptions::bytes_max).
    #[error(
        "at {place}: the history is too large for the limit of memory; raise it with `--memory`, or split the history \
         by key and check the parts"
    )]
    #[non_exhaustive]
    Memory {
        /// The position at which the limit is exceeded.
        place: Place,
    },
    /// The file has far more blank lines, comments or lines of a log than records.
    #[error(
        "at {place}: the file holds little but blank lines, comments or other text, past the limit of 64 MiB or four \
         million lines; remove them"
    )]
    #[non_exhaustive]
    Filler {
        /// The position at which the limit is exceeded.
        place: Place,
    },
    /// The file ends unexpectedly.
    #[error(
        "at {place}: the file ends in the middle of {what}; it was probably cut off while it was written: record it again, or \
         remove the incomplete end"
    )]
    Truncated {
        /// The end of the file.
        place: Place,
        /// The incomplete construct, such as "a string".
        what: &'static str,
    },
    /// The text is not JSON or EDN, or a field has the wrong name, type or range.
    #[error("at {place}: {what}")]
    Syntax {
        /// The position of the error.
        place: Place,
        /// What is wrong, and how to fix it.
        what: String,
    },
    /// An operation returns before it is called.
    #[error(
        "at {place}: the operation returns at {returned}, before its call at {call}; check the recorder's clock, or \
         set `return` to null if the outcome is unknown"
    )]
    ReturnBeforeCall {
        /// The position of the operation.
        place: Place,
        /// The invocation time.
        call: u64,
        /// The response time.
        returned: u64,
    },
    /// One client has two operations in flight.
    #[error(
        "at {place}: client {client} calls an operation at {call}, while its operation of {other} is in flight until \
         {returned}; a client does one thing at a time: give concurrent sessions different client numbers"
    )]
    Overlap {
        /// The position of the later operation.
        place: Place,
        /// The client that invoked both operations.
        client: u32,
        /// The invocation time of the later operation.
        call: u64,
        /// The response time of the earlier operation.
        returned: u64,
        /// The line of the earlier operation, as in `line 3`.
        other: String,
    },
    /// The invocations and completions of a process do not pair up.
    #[error("at {place}: process {process} {what}")]
    Pairing {
        /// The position of the unmatched event.
        place: Place,
        /// The process that the event belongs to.
        process: i64,
        /// What is wrong, and how to fix it.
        what: String,
    },
    /// Another error, with what the command line can try against it. No public function returns this.
    #[doc(hidden)]
    #[error("{error}")]
    Advised {
        error: Box<HistoryError>,
        remedies: Vec<Remedy>,
    },
}

/// What may help against an error. Options are written as on the command line of `squall check`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Remedy {
    /// Options that may let the reader get further.
    Options(String),
    /// One of the meanings of a file that is otherwise understood.
    Meaning(String),
    /// Options to try if nothing else gives a verdict.
    LastResort(String),
    /// The file is damaged, so no option helps.
    Repair,
}

impl HistoryError {
    /// Adds a remedy.
    #[must_use]
    pub(crate) fn advising(self, remedy: Remedy) -> Self {
        let (error, mut remedies) = match self {
            HistoryError::Advised { error, remedies } => (error, remedies),
            error => (Box::new(error), Vec::new()),
        };
        remedies.push(remedy);
        HistoryError::Advised { error, remedies }
    }

    /// Adds options that the message names.
    #[doc(hidden)]
    #[must_use]
    pub fn offering(self, options: impl Into<String>) -> Self {
        self.advising(Remedy::Options(options.into()))
    }

    /// Returns the error as the library's users match it.
    pub(super) fn without_remedies(self) -> Self {
        match self {
            HistoryError::Advised { error, .. } => *error,
            error => error,
        }
    }

    /// Moves the error of a syntax down by the `lines` of the files before its own.
    pub(super) fn after_lines(mut self, lines: u64) -> Self {
        if let Some(line) = self.line_mut() {
            *line += lines;
        }
        self
    }

    pub(super) fn line_mut(&mut self) -> Option<&mut u64> {
        match self {
            HistoryError::Advised { error, .. } => error.line_mut(),
            HistoryError::LineTooLong { line, .. } => Some(line),
            HistoryError::UnknownFormat { place, .. }
            | HistoryError::NotText { place, .. }
            | HistoryError::TooLarge { place, .. }
            | HistoryError::Memory { place }
            | HistoryError::Filler { place }
            | HistoryError::Truncated { place, .. }
            | HistoryError::Syntax { place, .. }
            | HistoryError::ReturnBeforeCall { place, .. }
            | HistoryError::Overlap { place, .. }
            | HistoryError::Pairing { place, .. } => Some(&mut place.line),
            HistoryError::Io(_) | HistoryError::Empty => None,
        }
    }
}
