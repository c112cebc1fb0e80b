//! Exports traces in the formats of other tools.
//!
//! Every format except the trace's own has a submodule. Formats that relate events to each other are written from a
//! chronicle, so they agree with the page. A CSV line needs only its own event, and a history only the calls in flight,
//! so traces of any length can be streamed.

pub mod csv;
pub mod edn;
pub mod mermaid;
pub mod perfetto;
pub mod shiviz;

use std::io;

/// An error in exporting a history.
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
