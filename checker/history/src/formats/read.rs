//! Drives an import: looks at the start of a file, chooses who reads it, and reads it from the start again.

use std::fmt::Debug;
use std::io::{self, BufRead, Read};
use std::ops::ControlFlow;
use std::panic::RefUnwindSafe;

use super::detect::{self, FirstRecord, HEAD_BYTES, Kind};
use super::edn::Form;
use super::events::{self, LayoutDetector};
use super::evidence::Evidence;
use super::records::{Builder, Dialect, Naming, Record};
use super::syntax::Syntax;
use super::{Format, Keys, ReadOptions, TimeUnit, operations, plume, porcupine};
use crate::{History, HistoryError, Note, Place};

impl History {
    /// Reads a history, detecting the format from its content. The input is streamed one line or form at a time.
    ///
    /// # Errors
    ///
    /// Returns the first [`HistoryError`] encountered.
    pub fn read(reader: impl BufRead) -> Result<History, HistoryError> {
        History::read_with(reader, Keys::Auto).map(|(history, _)| history)
    }

    /// Like [`read`](Self::read), but also returns the format. `keys` says where a Jepsen file stores its keys; JSON
    /// Lines has a field for them.
    ///
    /// # Errors
    ///
    /// Returns the first [`HistoryError`] encountered.
    pub fn read_with(reader: impl BufRead, keys: Keys) -> Result<(History, Format), HistoryError> {
        History::read_as(reader, &ReadOptions::with_keys(keys))
    }

    /// Like [`read_with`](Self::read_with), with all options. [`Import::notes`](crate::Import::notes) says how
    /// the file was understood.
    ///
    /// # Errors
    ///
    /// Returns the first [`HistoryError`] encountered. That includes anything in the file that is not understood and
    /// could change a verdict.
    pub fn read_as(mut reader: impl BufRead, options: &ReadOptions) -> Result<(History, Format), HistoryError> {
        read_any(&mut reader, options)
    }
}

fn read_any(source: &mut dyn BufRead, options: &ReadOptions) -> Result<(History, Format), HistoryError> {
    let mut file = Rewindable::open(source, options)?;
    let mut syntax = match detect::kind(&file.kept, options)? {
        Kind::Plume => return Ok((plume::read(file.rewind_for_good(), options)?, Format::JepsenText)),
        Kind::Records(syntax) => syntax,
    };
    let first = find_first(&mut file, syntax, options)?;
    let mut format = detect::format(syntax, first);
    // EDN without any of Jepsen's fields is a driver's own.
    let is_own_edn = syntax == Syntax::Edn && first.is_some_and(|first| first.dialect.is_none());
    let mut named = None;
    // Other tools write their own formats.
    if let Some(find_names) = options.find_names
        && (is_own_edn || matches!(format, Format::JsonLines | Format::JsonArray | Format::JsonEvents))
    {
        let mut preview = Preview { file, syntax };
        named = find_names(&mut preview, options)?;
        Preview { file, syntax } = preview;
        let options = named.as_ref().map_or(options, |named| &named.options);
        format = detect::format(syntax, find_first(&mut file, syntax, options)?);
    }
    let options = named.as_ref().map_or(options, |named| &named.options);
    let history = match format {
        Format::Porcupine => porcupine::read(file.rewind_for_good(), options),
        Format::JsonLines if syntax == Syntax::JsonObjects => {
            operations::read(file.rewind_for_good(), Syntax::JsonLines, options)
        }
        Format::JsonLines | Format::JsonArray => operations::read(file.rewind_for_good(), syntax, options),
        _ => read_events(file, syntax, options),
    };
    let mut history = history?;
    if let Some(adapter) = &options.adapter {
        adapter.annotate(&mut history.import.evidence);
    }
    if let Some(named) = named {
        history.import.notes.insert(0, named.note);
    }
    Ok((history, format))
}

pub(super) type FindNames = fn(&mut Preview<'_>, &ReadOptions) -> Result<Option<Named>, HistoryError>;

/// How to read a file that has names or shapes of its own.
pub struct Named {
    /// The caller's options, with what was found.
    pub options: ReadOptions,
    /// What was found, in words.
    pub note: Note,
}

/// Gives the records of a driver the shape of ours.
pub trait Adapter: Debug + Send + Sync + RefUnwindSafe {
    /// If the field `name` holds several, adds those to `record` and returns true.
    fn unfold<'t>(
        &self,
        record: &mut Record<'t>,
        naming: &Naming<'_>,
        name: &str,
        value: &Form<'t>,
    ) -> Result<bool, HistoryError>;

    /// Returns `record` in our shape, or `None` if it is no part of the history.
    fn apply<'t>(&self, record: &Record<'t>, naming: &Naming<'_>) -> Result<Option<Record<'t>>, HistoryError>;

    /// Returns the record that it still holds at the end of the file, if it joins several into one.
    fn finish(&self) -> Option<Record<'static>>;

    /// Returns the unit of the times, if it converts them.
    fn unit(&self) -> Option<TimeUnit>;

    /// Tells the readings what it has assumed.
    fn annotate(&self, evidence: &mut Evidence);
}

/// A file whose records can be looked at before they are imported.
pub struct Preview<'s> {
    file: Rewindable<'s>,
    syntax: Syntax,
}

impl Preview<'_> {
    /// Shows `visit` the first records. None of their fields has a role.
    pub fn look(
        &mut self,
        options: &ReadOptions,
        visit: &mut dyn FnMut(&Record<'_>) -> ControlFlow<()>,
    ) -> Result<(), HistoryError> {
        look(&mut self.file, self.syntax, &Naming::new(None, options), visit)
    }

    /// Takes the records from the JSON array that begins at `place`.
    pub fn enter_array(&mut self, place: Place) {
        self.syntax = Syntax::JsonInside(place);
    }
}

fn find_first(
    file: &mut Rewindable<'_>,
    syntax: Syntax,
    options: &ReadOptions,
) -> Result<Option<FirstRecord>, HistoryError> {
    let mut first = None;
    look(file, syntax, &Naming::new(None, options), &mut |record| {
        let found = detect::first_record(record, options);
        // A driver may describe its test in the first line.
        let may_be_title = first.is_none() && found.dialect.is_none() && options.adapter.is_some();
        first = Some(found);
        if may_be_title {
            ControlFlow::Continue(())
        } else {
            ControlFlow::Break(())
        }
    })?;
    Ok(first)
}

/// Reads a file that is known to hold events in `syntax`.
pub(super) fn read_known_events(source: &mut dyn BufRead, syntax: Syntax, keys: Keys) -> Result<History, HistoryError> {
    let options = ReadOptions::with_keys(keys);
    read_events(Rewindable::open(source, &options)?, syntax, &options)
}

fn read_events(mut file: Rewindable<'_>, syntax: Syntax, options: &ReadOptions) -> Result<History, HistoryError> {
    let mut detector = LayoutDetector::new(options);
    let naming = Naming::new(Some(Dialect::Events), options);
    look(&mut file, syntax, &naming, &mut |record| detector.look(record))?;
    let mut builder = Builder::new(Dialect::Events, options);
    let layout = detector.finish(&mut builder)?;
    events::read(file.rewind_for_good(), syntax, layout, builder)
}

/// Shows `visit` the records from the start of the file until it has seen enough.
fn look(
    file: &mut Rewindable<'_>,
    syntax: Syntax,
    naming: &Naming<'_>,
    visit: &mut dyn FnMut(&Record<'_>) -> ControlFlow<()>,
) -> Result<(), HistoryError> {
    file.at = 0;
    match syntax.read(file, naming, &mut |record| Ok(visit(record))) {
        Err(_) if file.is_over_limit() => Err(HistoryError::Memory {
            place: Place::START.after(&file.kept),
        }),
        // A source need not fail a second time, and a limit would only be reached again.
        Err(
            error @ (HistoryError::Io(_)
            | HistoryError::Filler { .. }
            | HistoryError::TooLarge { .. }
            | HistoryError::LineTooLong { .. }),
        ) => Err(error),
        // The import itself meets any other error, unless it meets an earlier one.
        _ => Ok(()),
    }
}

/// A source that keeps what was read from it, so that a pipe too can be read again.
struct Rewindable<'s> {
    source: &'s mut dyn BufRead,
    kept: Vec<u8>,
    /// The next byte of `kept` to deliver.
    at: usize,
    is_keeping: bool,
    /// Whether lines end with a carriage return alone, which is then delivered as a newline.
    has_bare_returns: bool,
    bytes_max: u64,
}

impl<'s> Rewindable<'s> {
    /// Reads the head of `source`.
    fn open(source: &'s mut dyn BufRead, options: &ReadOptions) -> io::Result<Self> {
        let mut kept = Vec::new();
        source.take(HEAD_BYTES as u64).read_to_end(&mut kept)?;
        // A return at the very end may be the first half of a pair.
        let has_bare_returns = !kept.contains(&b'\n') && kept[..kept.len().saturating_sub(1)].contains(&b'\r');
        let mut file = Rewindable {
            source,
            kept,
            at: 0,
            is_keeping: true,
            has_bare_returns,
            bytes_max: options.bytes_max,
        };
        file.end_lines(0);
        Ok(file)
    }

    fn rewind_for_good(&mut self) -> &mut dyn BufRead {
        (self.at, self.is_keeping) = (0, false);
        self
    }

    fn is_over_limit(&self) -> bool {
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
