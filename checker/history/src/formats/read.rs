//! Drives an import: looks at the start of a file, chooses who reads it, and reads it from the start again.

use std::io::BufRead;
use std::ops::ControlFlow;

use super::detect::Format;
use super::error::HistoryError;
use super::files::Files;
use super::options::ReadOptions;
use super::records::mapper::Adapter;
use super::records::naming::Naming;
use super::syntax::Syntax;
use super::{detect, events, operations, plume, porcupine};
use crate::History;

impl History {
    /// Reads a history, detecting the format from its content. The input is streamed one line or form at a time.
    ///
    /// # Errors
    ///
    /// Returns the first [`HistoryError`] encountered.
    pub fn read(reader: impl BufRead) -> Result<History, HistoryError> {
        History::read_as(reader, &ReadOptions::default()).map(|(history, _)| history)
    }

    /// Like [`read`](Self::read), with options, and also returns the format. [`Import::notes`](crate::Import::notes)
    /// says how the file was understood.
    ///
    /// # Errors
    ///
    /// Returns the first [`HistoryError`] encountered. That includes anything in the file that is not understood and
    /// could change a verdict.
    pub fn read_as(mut reader: impl BufRead, options: &ReadOptions) -> Result<(History, Format), HistoryError> {
        read_any(&mut reader, options).map_err(HistoryError::without_remedies)
    }
}

fn read_any(source: &mut dyn BufRead, options: &ReadOptions) -> Result<(History, Format), HistoryError> {
    let mut files = Files::single(source);
    let format = find_format(&mut files, options, None)?.format;
    Ok((import_files(&mut files, format, options, None)?, format))
}

/// What the first records of a history show.
#[derive(Clone, Copy)]
#[non_exhaustive]
pub struct FoundFormat {
    pub format: Format,
    /// Whether a driver has chosen the names. Other tools write their own formats.
    pub is_of_driver: bool,
}

/// Tells the format from the first record that is no title.
pub fn find_format(
    files: &mut Files<'_>,
    options: &ReadOptions,
    adapter: Option<&dyn Adapter>,
) -> Result<FoundFormat, HistoryError> {
    /// A driver may describe its test in so many records.
    const TITLES_MAX: usize = 100;
    let mut first = None;
    let mut titles = 0;
    files.look(Naming::new(None, options), adapter, usize::MAX, &mut |record| {
        let found = detect::first_record(record, options);
        if first.is_none() || !found.is_title {
            first = Some(found);
        }
        titles += 1;
        if found.is_title && titles < TITLES_MAX {
            ControlFlow::Continue(())
        } else {
            ControlFlow::Break(())
        }
    })?;
    let syntax = files.syntax().ok_or(HistoryError::Empty)?;
    let format = detect::format(syntax, first);
    // EDN without any of Jepsen's fields is a driver's own.
    let is_own_edn = syntax == Syntax::Edn && first.is_some_and(|first| first.dialect.is_none());
    Ok(FoundFormat {
        format,
        is_of_driver: is_own_edn || matches!(format, Format::JsonLines | Format::JsonArray | Format::JsonEvents),
    })
}

/// Reads `files` as `options` say, in the format that [`find_format`] has found.
pub fn import_files(
    files: &mut Files<'_>,
    format: Format,
    options: &ReadOptions,
    adapter: Option<&dyn Adapter>,
) -> Result<History, HistoryError> {
    if format == Format::JsonLines {
        files.expect_lines();
    }
    match format {
        _ if files.syntax() == Some(Syntax::Plume) => plume::read(files, options),
        Format::Porcupine => porcupine::read(files, options),
        Format::JsonLines | Format::JsonArray => operations::read(files, options, adapter),
        _ => events::read(files, options, adapter),
    }
}
