//! Exports traces in the formats of other tools.
//!
//! This module lists the formats and dispatches to them. Every format except the trace's own has a submodule. Formats
//! that relate events to each other are written from a chronicle, so they agree with the page. A CSV line needs only
//! its own event, and a history only the calls in flight, so traces of any length can be streamed.

mod csv;
mod edn;
mod mermaid;
mod perfetto;
mod shiviz;

use crate::chronicle::Chronicle;
use simulator::internal::trace::format::{self, Trace};
use std::io::{self, Write};

/// A format that a trace can be exported to.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Format {
    /// Chrome trace events, for ui.perfetto.dev.
    Perfetto,
    /// A log with vector clocks, for ShiViz.
    Shiviz,
    /// The trace itself, uncompressed.
    Jsonl,
    /// CSV with one line per event.
    Csv,
    /// The client history in Jepsen's format.
    Edn,
    /// A sequence diagram of the failure's story.
    Mermaid,
}

/// An error in exporting a trace.
#[derive(Debug, thiserror::Error)]
pub enum ExportError {
    /// The trace has no operations that a history can represent.
    #[error(
        "the trace has no client operations that a history can hold; record it with a workload of reads and writes"
    )]
    NoHistory,
    /// The history has several keys, but a Jepsen history covers one register.
    #[error("the history has {} keys and the format holds one: choose it with --key, one of {}", keys.len(), keys.join(", "))]
    SeveralKeys {
        /// The keys in the history, sorted.
        keys: Vec<String>,
    },
    /// The requested key is not in the history.
    #[error("the history has no key `{key}`; it has {}", keys.join(", "))]
    UnknownKey {
        /// The requested key.
        key: String,
        /// The keys in the history, sorted.
        keys: Vec<String>,
    },
    /// The file could not be written.
    #[error(transparent)]
    Io(#[from] io::Error),
}

/// Writes `trace` as `format`. `key` selects the key for formats that hold only one.
///
/// # Errors
///
/// [`ExportError`]: the trace has nothing for this format, or `out` reports an error.
pub fn write(trace: &Trace, format: Format, key: Option<&str>, out: &mut dyn Write) -> Result<(), ExportError> {
    match format {
        Format::Jsonl => format::write(out, &trace.header, &trace.events, &trace.footer)?,
        Format::Csv => {
            csv::head(out)?;
            for event in &trace.events {
                csv::line(event, out)?;
            }
        }
        _ => Chronicle::new(trace).export(format, key, out)?,
    }
    Ok(())
}

impl Chronicle {
    /// Writes the trace as `format`, unpacking one event at a time. `key` selects the key for formats that hold only
    /// one.
    ///
    /// # Errors
    ///
    /// As [`write()`].
    ///
    /// # Panics
    ///
    /// For JSON Lines and CSV, which are written from the trace itself.
    pub fn export(&self, format: Format, key: Option<&str>, out: &mut dyn Write) -> Result<(), ExportError> {
        match format {
            Format::Perfetto => perfetto::write(self, out)?,
            Format::Shiviz => shiviz::write(self, out)?,
            Format::Edn => edn::write(self, key, out)?,
            Format::Mermaid => mermaid::write(self, out)?,
            Format::Jsonl | Format::Csv => panic!("story: {format:?} needs no chronicle"),
        }
        Ok(())
    }
}

pub use csv::{head as csv_head, line as csv_line};
pub use edn::EdnWriter;
