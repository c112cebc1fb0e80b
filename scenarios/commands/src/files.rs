//! File I/O for scenarios, traces and histories. Output is compressed if its name ends in `.zst`. Input may be
//! compressed regardless of its name.

use super::error::CliError;
use super::output;
use super::zstd;
use checker::history::{Format, History, HistoryError, Keys, OperationId, jsonl};
use checker::linearizability::Witness;
use flate2::bufread::MultiGzDecoder;
use indicatif::ProgressBar;
use serde::{Deserialize, Serialize};
use simulator::TraceEvent;
use simulator::trace::format::{self, Trace, TraceError, TraceFooter, TraceHeader};
use squall_base::atomic_file::AtomicFile;
use squall_base::program;
use squall_engine::capsule::{BYTES_MAX, Capsule};
use squall_engine::scenario::MAX_TEXT;
use std::fs::File;
use std::io::{self, BufRead, BufReader, BufWriter, Read, Write};
use std::path::{Path, PathBuf};

/// The gzip magic number.
const GZIP: [u8; 2] = [0x1f, 0x8b];
/// The maximum number of events in an in-memory trace.
const TRACE_EVENTS_MAX: usize = 1 << 22;
/// The maximum total size of those events, in bytes.
const TRACE_BYTES_MAX: usize = 1 << 30;
/// The size in bytes at which reading a history prints a notice.
pub const LARGE_HISTORY: u64 = 64 << 20;

fn is_compressed(path: &Path) -> bool {
    path.extension().is_some_and(|extension| extension == "zst")
}

/// Reads the text of a scenario file.
pub fn scenario(path: &Path) -> Result<String, CliError> {
    let bad = |what: String| CliError::BadFile {
        path: path.to_owned(),
        what,
    };
    let mut bytes = Vec::new();
    // Read one byte past the limit, so that the parser's own bound rejects longer files.
    let read = open(path)?.take(MAX_TEXT as u64 + 1).read_to_end(&mut bytes);
    read.map_err(|error| CliError::Unreadable {
        path: path.to_owned(),
        error,
    })?;
    String::from_utf8(bytes).map_err(|error| {
        let (at, length) = (error.utf8_error().valid_up_to(), error.as_bytes().len());
        if length > MAX_TEXT {
            return bad(format!(
                "a scenario has at most {MAX_TEXT} bytes; is this the right file?"
            ));
        }
        let line = error.as_bytes()[..at].iter().filter(|byte| **byte == b'\n').count() + 1;
        let what = format!(
            "line {line} (byte {at}): this is not UTF-8 text; a scenario is a TOML file: is this the right one?"
        );
        bad(what)
    })
}

fn open(path: &Path) -> Result<File, CliError> {
    File::open(path).map_err(|error| CliError::Unreadable {
        path: path.to_owned(),
        error,
    })
}

/// Opens a file whose reads advance `bar`. Compression is detected by magic number, not by name.
fn reader(path: &Path, bar: Option<&ProgressBar>) -> Result<Box<dyn BufRead + Send>, CliError> {
    let file: Box<dyn Read + Send> = match bar {
        Some(bar) => Box::new(bar.wrap_read(open(path)?)),
        None => Box::new(open(path)?),
    };
    unpacked(file, path)
}

/// Wraps `file` in a decompressor if it is compressed.
fn unpacked(file: Box<dyn Read + Send>, path: &Path) -> Result<Box<dyn BufRead + Send>, CliError> {
    let unreadable = |error| CliError::Unreadable {
        path: path.to_owned(),
        error,
    };
    let mut file = BufReader::new(file);
    let start = file.fill_buf().map_err(unreadable)?;
    if start.starts_with(&zstd::MAGIC) {
        let decoder = zstd::Decompressor::new(file);
        Ok(Box::new(BufReader::new(Decompressor(decoder))))
    } else if start.starts_with(&GZIP) {
        Ok(Box::new(BufReader::new(Decompressor(MultiGzDecoder::new(file)))))
    } else {
        Ok(Box::new(file))
    }
}

/// A decompressing reader whose errors mention the compression, since the file name may not reveal it.
struct Decompressor<R>(R);

impl<R: Read> Read for Decompressor<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.0.read(buffer).map_err(|error| {
            let what = format!("the file is compressed, and damaged or cut short ({error})");
            io::Error::new(error.kind(), what)
        })
    }
}

/// Reads a trace into memory, abbreviating long messages. A truncated trace is read as far as it goes.
pub fn trace(path: &Path) -> Result<Trace, CliError> {
    let mut trace = TraceReader::open(path)?.allow_truncated().abbreviating();
    let mut held = TraceBuffer::default();
    while let Some(event) = trace.next_event()? {
        held.take(event);
        if held.is_too_long {
            break;
        }
    }
    let events = held.events(path)?;
    let (header, footer) = trace.ends()?;
    Ok(Trace { header, events, footer })
}

/// The length of a trace, or a limit on it.
#[derive(Clone, Copy, Debug)]
pub struct Length {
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

    /// Returns whether neither count exceeds `most`.
    pub fn is_within(self, most: Self) -> bool {
        self.events <= most.events && self.bytes <= most.bytes
    }
}

/// A bounded in-memory buffer of trace events.
pub struct TraceBuffer {
    events: Vec<TraceEvent>,
    bytes: usize,
    most: Length,
    is_too_long: bool,
}

impl Default for TraceBuffer {
    fn default() -> Self {
        Self::of(Length::HELD)
    }
}

impl TraceBuffer {
    /// Creates a buffer with the given limit.
    pub fn of(most: Length) -> Self {
        Self {
            events: Vec::new(),
            bytes: 0,
            most,
            is_too_long: false,
        }
    }

    /// Adds an event unless that would exceed the limit.
    pub fn take(&mut self, event: TraceEvent) {
        let bytes = self.bytes + event.fields.line().map_or(0, str::len);
        let length = Length {
            events: self.events.len() + 1,
            bytes,
        };
        self.is_too_long |= !length.is_within(self.most);
        if !self.is_too_long {
            self.bytes = bytes;
            self.events.push(event);
        }
    }

    /// Returns all events, or an error that names `path` if they did not fit.
    pub fn events(self, path: &Path) -> Result<Vec<TraceEvent>, CliError> {
        if !self.is_too_long {
            return Ok(self.events);
        }
        let what = format!(
            "the trace exceeds the in-memory limit of {} events and {} bytes; \
             `{program} diff`, `{program} replay` and `{program} export --to csv|jsonl` take any length",
            self.most.events,
            self.most.bytes,
            program = program::name(),
        );
        Err(CliError::BadFile {
            path: path.to_owned(),
            what,
        })
    }
}

fn bad_trace(path: &Path, error: TraceError) -> CliError {
    CliError::Trace {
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
    pub fn open(path: &Path) -> Result<Self, CliError> {
        let reader = format::Reader::new(reader(path, None)?).map_err(|error| bad_trace(path, error))?;
        Ok(Self {
            path: path.to_owned(),
            reader,
        })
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
    pub fn next_event(&mut self) -> Result<Option<TraceEvent>, CliError> {
        self.reader.next_event().map_err(|error| bad_trace(&self.path, error))
    }

    /// Returns the raw line of the next event, or `None` at the end.
    pub fn next_line(&mut self) -> Result<Option<&str>, CliError> {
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
    pub fn ends(mut self) -> Result<(TraceHeader, TraceFooter), CliError> {
        while self.next_line()?.is_some() {}
        Ok(self.reader.ends())
    }
}

/// Reads a capsule.
pub fn capsule(path: &Path) -> Result<Capsule, CliError> {
    let bad = |what: String| CliError::BadFile {
        path: path.to_owned(),
        what,
    };
    let mut bytes = Vec::new();
    // Read one byte past the limit to detect longer files.
    let read = reader(path, None)?.take(BYTES_MAX as u64 + 1).read_to_end(&mut bytes);
    read.map_err(|error| CliError::Unreadable {
        path: path.to_owned(),
        error,
    })?;
    if bytes.len() > BYTES_MAX {
        let what = format!("a capsule has at most {BYTES_MAX} bytes, and this has more: is this the right file?");
        return Err(bad(what));
    }
    let text = String::from_utf8(bytes)
        .map_err(|_| bad("this is not UTF-8 text; a capsule is a JSON file: is this the right one?".to_owned()))?;
    let name = path.file_name().unwrap_or_default().display().to_string();
    Capsule::parse(&name, &text).map_err(|error| CliError::Capsule {
        path: path.to_owned(),
        error: Box::new(error),
    })
}

/// Returns whether the path has a capsule's extension. Traces and histories are JSON Lines.
pub fn is_capsule(path: &Path) -> bool {
    path.extension().is_some_and(|extension| extension == "json")
}

/// Reads a history, locating its keys according to `keys` and advancing `bar`. `-` is standard input.
pub fn history(name: &str, bar: Option<&ProgressBar>, keys: Keys) -> Result<(History, Format), CliError> {
    let wrong = |error: HistoryError| CliError::History {
        path: name.to_owned(),
        error: Box::new(error),
    };
    if name == "-" {
        return History::read_with(unpacked(Box::new(io::stdin()), Path::new("-"))?, keys).map_err(wrong);
    }
    History::read_with(reader(Path::new(name), bar)?, keys).map_err(wrong)
}

/// Reads a witness that `squall check --witness` has written.
pub fn witness(path: &Path, history: &History) -> Result<Witness, CliError> {
    let bad = |what: String| CliError::BadFile {
        path: path.to_owned(),
        what,
    };
    // This exceeds the size of any witness for this history, even with one number per line.
    let bytes_max = WITNESS_BYTES + WITNESS_BYTES_PER_OPERATION * history.len() as u64;
    let mut limited = reader(path, None)?.take(bytes_max + 1);
    let file: Result<WitnessFile, _> = serde_json::from_reader(&mut limited);
    if limited.limit() == 0 {
        return Err(bad(format!(
            "a witness of {} operations has at most {bytes_max} bytes, and this file has more; is it the right one?",
            history.len()
        )));
    }
    let file = file.map_err(|error| {
        bad(format!(
            "this is not a witness: {error}; write one with `{} check --witness FILE`",
            program::name()
        ))
    })?;
    if file.schema != WITNESS_SCHEMA {
        return Err(bad(format!(
            "the schema is {:?}, but only {WITNESS_SCHEMA:?} is supported",
            file.schema
        )));
    }
    let id = |index: usize| {
        let unknown = || {
            bad(format!(
                "operation {index} is not in the history; is the witness for a different history?"
            ))
        };
        history.id(index).ok_or_else(unknown)
    };
    let order = |order: Vec<usize>| order.into_iter().map(id).collect::<Result<Vec<_>, _>>();
    let orders = file.orders.into_iter().map(order).collect::<Result<Vec<_>, _>>()?;
    Ok(Witness::from_orders(orders))
}

/// The size limit of a witness is this base plus an allowance per operation.
const WITNESS_BYTES: u64 = 64 << 10;
const WITNESS_BYTES_PER_OPERATION: u64 = 64;

/// The schema of [`WitnessFile`].
const WITNESS_SCHEMA: &str = "squall-witness/1";

/// A witness on disk.
#[derive(Deserialize, Serialize)]
struct WitnessFile {
    /// `squall-witness/1`.
    schema: String,
    /// For each key, the operations in the order they took effect, as zero-based lines of the history.
    orders: Vec<Vec<usize>>,
}

/// A file that is yet to be written. Creating it early reveals a bad path before anything runs, and an existing file
/// stays intact until the new one is complete.
#[derive(Debug)]
pub struct Draft(AtomicFile);

impl Draft {
    /// Creates a draft for `path`.
    ///
    /// # Errors
    /// Fails if no file can be created there.
    pub fn create(path: &Path) -> Result<Self, CliError> {
        if path == Path::new("-") {
            let what = "this option cannot write to standard output: name a file instead of `-`";
            return Err(CliError::Usage(what.to_owned()));
        }
        AtomicFile::create(path)
            .map(Self)
            .map_err(|error| CliError::NotCreatable {
                path: path.to_owned(),
                error,
            })
    }

    /// Creates the draft of an optional file that accompanies a verdict. An error is reported, and the command
    /// continues without the file.
    pub fn beside(path: Option<&Path>) -> Option<Self> {
        let path = path?;
        output::catch_panic(|| Self::create(path))
            .map_err(|error| output::warn(&error))
            .ok()
    }

    /// Writes the whole file, compressed if its name ends in `.zst`.
    ///
    /// # Errors
    /// Fails if the write cannot be completed, in which case no new file appears.
    pub fn write(self, content: impl FnOnce(&mut dyn Write) -> io::Result<()>) -> Result<PathBuf, CliError> {
        let mut writing = self.begin();
        match content(&mut writing) {
            Ok(()) => writing.finish(),
            Err(error) => Err(writing.failed(error)),
        }
    }

    /// Starts writing incrementally, compressed if the name ends in `.zst`.
    pub fn begin(self) -> DraftWriter {
        let Self(file) = self;
        let path = file.path().to_owned();
        let out = BufWriter::new(file);
        let out = if is_compressed(&path) {
            FileEncoder::Compressed(zstd::Compressor::new(out))
        } else {
            FileEncoder::Plain(out)
        };
        DraftWriter { path, out }
    }

    /// Copies `from` verbatim, for example when it is already compressed.
    ///
    /// # Errors
    /// Fails if the copy cannot be completed, in which case no new file appears.
    pub fn copy(self, from: &mut impl Read) -> Result<PathBuf, CliError> {
        let mut whole = self.0;
        let path = whole.path().to_owned();
        let written = io::copy(from, &mut whole).and_then(|_| whole.commit());
        written.map_err(|error| CliError::Unwritable { path, error })
    }

    /// Writes a capsule.
    pub fn write_capsule(self, capsule: &Capsule) -> Result<PathBuf, CliError> {
        self.write(|out| out.write_all(capsule.to_json().as_bytes()))
    }

    /// Writes a witness as JSON.
    pub fn write_witness(self, witness: &Witness) -> Result<PathBuf, CliError> {
        let order = |order: &[OperationId]| order.iter().map(|id| id.index()).collect();
        let file = WitnessFile {
            schema: WITNESS_SCHEMA.to_owned(),
            orders: witness.orders().map(order).collect(),
        };
        self.write(|mut out| {
            serde_json::to_writer(&mut out, &file)?;
            out.write_all(b"\n")
        })
    }

    /// Writes a history as JSON Lines.
    pub fn write_history(self, history: &History) -> Result<PathBuf, CliError> {
        self.write(|mut out| jsonl::write(history, &mut out))
    }
}

/// A file being written. It is not visible until [`DraftWriter::finish`].
pub struct DraftWriter {
    path: PathBuf,
    out: FileEncoder,
}

enum FileEncoder {
    Plain(BufWriter<AtomicFile>),
    Compressed(zstd::Compressor<BufWriter<AtomicFile>>),
}

impl DraftWriter {
    /// Flushes the file, moves it into place and returns its path.
    pub fn finish(self) -> Result<PathBuf, CliError> {
        let whole = match self.out {
            FileEncoder::Plain(out) => Ok(out),
            FileEncoder::Compressed(encoder) => encoder.finish(),
        };
        let file = whole.and_then(|out| out.into_inner().map_err(io::IntoInnerError::into_error));
        file.and_then(AtomicFile::commit)
            .map_err(|error| CliError::Unwritable { path: self.path, error })
    }

    /// Abandons the file and wraps the write error.
    pub fn failed(self, error: io::Error) -> CliError {
        CliError::Unwritable { path: self.path, error }
    }
}

impl Write for DraftWriter {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        match &mut self.out {
            FileEncoder::Plain(out) => out.write(bytes),
            FileEncoder::Compressed(encoder) => encoder.write(bytes),
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        match &mut self.out {
            FileEncoder::Plain(out) => out.flush(),
            FileEncoder::Compressed(encoder) => encoder.flush(),
        }
    }
}
