//! Reads and writes history files. A program that records its histories in memory needs none of this.
//!
//! Every file takes one path, which `read` drives:
//!
//! 1. `detect` tells the syntax from the content, and `syntax` cuts the file into records with named fields.
//!    A caller may look at them first, to find our fields under other names.
//! 2. `operations`, `events`, `porcupine` or `plume` says what a record means.
//! 3. `records` holds what they share. Its builder turns clients, times and values into a history, within a limit of
//!    memory, and accounts for every field that nobody read.
//! 4. `evidence` keeps what else the file may mean. The readings of `checker` judge it, and change the history through
//!    `edits`. A caller without them gets the simpler `doubts`.
//!
//! The rule of this path: a field or a value is used, or kept as evidence for the readings. What cannot be read at all
//! refuses the file, with the place and the option that resolves it. `grammar` reads values that have lost their type.

mod detect;
mod doubts;
mod edits;
pub mod edn;
mod error;
mod events;
#[doc(hidden)]
mod evidence;
mod grammar;
pub mod jepsen;
pub mod jsonl;

mod operations;
mod options;
mod plume;
mod porcupine;
mod read;
#[doc(hidden)]
mod records;
mod syntax;
mod value;
mod write;

pub use detect::Format;
pub use error::{HistoryError, Place};
pub use options::{EventOrder, Keys, ReadOptions, TimeUnit};
pub use value::NotAValue;

/// What the names and the readings in `checker` need of the parsers.
pub mod internal {
    pub use super::evidence::{Column, Evidence, Sign};
    pub use super::grammar::{NULLS, parse_flag, parse_text};
    pub use super::read::{Adapter, Named, Preview};
    pub use super::records::{
        Dialect, Function, Moment, Naming, Record, Role, Tone, identify, is_circumstance, is_outcome, is_zero,
        separate_words, shorten, stem, word,
    };
    pub use super::value::{number, to_value};
}
