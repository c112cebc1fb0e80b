//! Reads and writes history files. A program that records its histories in memory needs none of this.
//!
//! Every file takes one path, which `read` drives:
//!
//! 1. `files` opens each file, `detect` tells its syntax, and `syntax` cuts it into records with named fields.
//! 2. `records` gives each field the role that the `options` and their `rules` say. A caller may look at the first
//!    records beforehand, to propose options.
//! 3. `operations`, `events`, `porcupine` or `plume` makes operations of the records.
//! 4. `builder` turns their clients, times and values into a history, within a limit of memory, and accounts for every
//!    field that nobody read.
//! 5. `evidence` keeps what else the file may mean. The readings of `checker` judge it, and change the history through
//!    `edits`. A caller without them gets the simpler `doubts`.
//!
//! The rule of this path: a field or a value is used, or named as not read. What cannot be read at all refuses the
//! file, with the place and the option that resolves it. The error carries that option as a `Remedy` too, which the
//! command line tries.
//!
//! A file has these limits:
//!
//! - A line, a row, a JSON object or an EDN form has at most 16 MiB. EDN nests 64 deep, and lists in a value 8.
//! - Space and comments at the start have at most 256 KiB, and at most 49 lines stand above the header of a table.
//! - Blank lines, comments, and log lines that are not events count as at least 16 bytes each. They may have 64 MiB,
//!   plus 256 bytes for each record, or 32 KiB in a log.
//! - There are at most 256 names of unknown fields, and 1,024 operations in flight in a file without processes.
//! - A history has at most 2^32 − 2 operations, 4 GiB of distinct text, and 2^32 items of lists.
//!
//! The use of memory is calculated, so the result is the same on every machine. It does not count the record that is
//! being parsed, which can take thirty times its length, or the statistics of unknown fields.
//!
//! JSON records may be in an array, also inside an object. `NaN` is null.

mod accesses;
#[doc(hidden)]
mod builder;
mod detect;
mod doubts;
mod edits;
pub mod edn;
mod error;
mod events;
#[doc(hidden)]
mod evidence;
#[doc(hidden)]
mod files;
pub mod jepsen;
pub mod jsonl;
mod operations;
mod options;
mod plume;
mod porcupine;
mod read;
#[doc(hidden)]
mod records;
#[doc(hidden)]
mod rules;
mod syntax;
#[doc(hidden)]
mod text;
mod value;
#[doc(hidden)]
mod words;
mod write;

pub use detect::Format;
pub use error::{HistoryError, Place};
pub use options::{EventOrder, Keys, ReadOptions, TimeUnit};
pub use value::NotAValue;

/// What the names and the readings in `checker` need of the parsers.
pub mod internal {
    pub use super::builder::times::Moment;
    pub use super::error::Remedy;
    pub use super::evidence::{Column, Evidence, Sign};
    pub use super::files::Files;
    pub use super::options::RECORDS_FIELD;
    pub use super::read::{find_format, import_files};
    pub use super::records::mapper::{Adapter, FILE_FIELD};
    pub use super::records::naming::{Function, Naming};
    pub use super::records::record::Record;
    pub use super::records::role::{Dialect, Role, stem};
    pub use super::rules::{Condition, Meaning, Rule};
    pub use super::text::form::{is_zero, number, spell, word};
    pub use super::text::grammar::{parse_flag, parse_text};
    pub use super::text::name::{is_same_name, path_below, separate_words, shorten};
    pub use super::text::nearest::nearest;
    pub use super::text::tone::{Tone, identify, is_circumstance, is_host, is_outcome};
    pub use super::value::to_value;
    pub use super::words::Words;

    /// The lists of words.
    pub mod words {
        pub use crate::formats::words::*;
    }
}
