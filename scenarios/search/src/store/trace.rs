//! Reads traces, whole or event by event. A trace has a header, a line for each event of a run, and a footer.

use crate::error::LoadError;
use crate::input::{Input, Kind};
use simulator::TraceEvent;
use simulator::internal::trace::format::{self, Trace};
use simulator::trace::format::{TraceError, TraceFooter, TraceHeader};
use squall_base::file_error::FileError;
use squall_base::program;
use std::io::BufRead;
use std::path::{Path, PathBuf};

/// The maximum number of events in an in-memory trace.
const TRACE_EVENTS_MAX: usize = 1 << 22;

/// The maximum total size of those events, in bytes.
const TRACE_BYTES_MAX: usize = 1 << 30;

/// Reads a trace into memory, abbreviating long messages. A truncated trace is read as far as it goes.
pub fn read_trace(path: &Path) -> Result<Trace, LoadError> {
    let mut trace = TraceReader::open(path)?.allow_truncated().abbreviating();
    let mut buffer = TraceBuffer::default();
    while let Some(event) = trace.next_event()? {
        buffer.take(event);
        if buffer.is_too_long {
            break;
        }
    }
    let events = buffer.events(&trace.path)?;
    let (header, footer) = trace.ends()?;
    Ok(Trace { header, events, footer })
}

/// The length of a trace, or a limit on it.
#[derive(Clone, Copy, Debug)]
pub struct Length {
    /// The number of events.
    pub events: usize,
    /// The total size of the event lines.
    pub bytes: usize,
}

impl Length {
    /// The limit for an in-memory trace.
    pub const HELD: Self = Self {
        events: TRACE_EVENTS_MAX,
        bytes: TRACE_BYTES_MAX,
    };

    /// Returns whether neither count exceeds `limit`.
    pub fn is_within(self, limit: Self) -> bool {
        self.events <= limit.events && self.bytes <= limit.bytes
    }

    /// Returns the error for the trace at `path`, which exceeds this limit.
    pub fn refuse(self, path: &Path) -> FileError {
        let Self { events, bytes } = self;
        let program = program::name();
        let what = format!(
            "the trace exceeds the in-memory limit of {events} lines and {bytes} bytes; \
             `{program} diff`, `{program} replay` and `{program} export --to csv|jsonl|edn` take any length"
        );
        FileError::bad(path, what)
    }
}

/// A bounded in-memory buffer of trace events.
pub struct TraceBuffer {
    events: Vec<TraceEvent>,
    bytes: usize,
    limit: Length,
    is_too_long: bool,
}

impl Default for TraceBuffer {
    fn default() -> Self {
        Self::new(Length::HELD)
    }
}

impl TraceBuffer {
    /// Creates a buffer with the given limit.
    pub fn new(limit: Length) -> Self {
        Self {
            events: Vec::new(),
            bytes: 0,
            limit,
            is_too_long: false,
        }
    }

    /// Adds an event unless that would exceed the limit. Once one is refused, all later ones are too.
    pub fn take(&mut self, event: TraceEvent) {
        let bytes = self.bytes + event.fields.line().map_or(0, str::len);
        let length = Length {
            events: self.events.len() + 1,
            bytes,
        };
        self.is_too_long |= !length.is_within(self.limit);
        if !self.is_too_long {
            self.bytes = bytes;
            self.events.push(event);
        }
    }

    /// Returns all events, or an error that names `path` if they did not fit.
    pub fn events(self, path: &Path) -> Result<Vec<TraceEvent>, LoadError> {
        if !self.is_too_long {
            return Ok(self.events);
        }
        Err(self.limit.refuse(path).into())
    }
}

fn bad_trace(path: &Path, error: TraceError) -> LoadError {
    LoadError::Trace {
        path: path.to_owned(),
        error: Box::new(error),
    }
}

/// Reads a trace event by event.
pub struct TraceReader {
    path: PathBuf,
    reader: format::Reader<Box<dyn BufRead + Send>>,
}

impl TraceReader {
    /// Opens a trace and reads its header.
    pub fn open(path: &Path) -> Result<Self, LoadError> {
        Self::new(Input::open(path)?)
    }

    /// Reads the header of the trace in a file that is already open.
    pub fn new(input: Input) -> Result<Self, LoadError> {
        let path = input.path().to_owned();
        let text = input.require(&[Kind::Trace])?.into_text();
        let reader = format::Reader::new(text).map_err(|error| bad_trace(&path, error))?;
        Ok(Self { path, reader })
    }

    /// Returns the file's path and the reader of its lines.
    pub fn into_parts(self) -> (PathBuf, format::Reader<Box<dyn BufRead + Send>>) {
        (self.path, self.reader)
    }

    /// Returns the header, which describes the run.
    pub fn header(&self) -> &TraceHeader {
        self.reader.header()
    }

    /// Makes [`TraceReader::next_event`] abbreviate long messages.
    pub fn abbreviating(self) -> Self {
        Self {
            reader: self.reader.abbreviating(),
            ..self
        }
    }

    /// Makes the reader accept a truncated trace and substitute a placeholder for its footer.
    pub fn allow_truncated(self) -> Self {
        Self {
            reader: self.reader.allow_truncated(),
            ..self
        }
    }

    /// Returns the next event, or `None` at the end.
    pub fn next_event(&mut self) -> Result<Option<TraceEvent>, LoadError> {
        self.reader.next_event().map_err(|error| bad_trace(&self.path, error))
    }

    /// Returns the raw line of the next event, or `None` at the end.
    pub fn next_line(&mut self) -> Result<Option<&str>, LoadError> {
        self.reader.next_line().map_err(|error| bad_trace(&self.path, error))
    }

    /// Returns the sequence number of the last event read.
    pub fn last_seq(&self) -> Option<u64> {
        self.reader.last_seq()
    }

    /// Returns the footer once all events have been read.
    pub fn footer(&self) -> Option<&TraceFooter> {
        self.reader.footer()
    }

    /// Skips the remaining events and returns the header and the footer, which only a complete trace has.
    pub fn ends(mut self) -> Result<(TraceHeader, TraceFooter), LoadError> {
        while self.next_line()?.is_some() {}
        Ok(self.reader.ends())
    }
}
