//! How Squall handles files, text, threads and the host's clock.
//!
//! This crate depends on no other part of Squall, and nothing in it decides anything in a run. Programs use it through
//! the package `squall`.
//!
//! | module | owns |
//! |---|---|
//! | `atomic_file` | atomic file writes, with every system call behind a hook that tests can fail |
//! | `clock` | the stopwatches; in the harness, only they and the module `host` of `squall-search` read a wall clock |
//! | `deadlines` | the switch with which tests turn off the time limits that nobody asked for |
//! | `originals` | what a command has read, and the copies that keep its outputs from replacing that |
//! | `program` | the program's name, for the commands that it prints |
//! | `quantity` | the grammar of durations and sizes |
//! | `regular_file` | opens a path that cannot be trusted |
//! | `reaper` | the end of child processes when Squall ends |
//! | `signatures` | the parts of a failure's signature, and its families |
//! | `spelling` | file names that are not UTF-8 |
//! | `json_log` | the file format that journals, trials and ledgers share |
//! | `zstd` | compressed streams |
//!
//! What only the stories and the command line need is behind the feature `cli`.
//!
//! Input files have these limits, beside those in `docs/reference/limits.md`:
//!
//! - A list of digests or of bugs has at most 16 MiB, and a witness 64 KiB plus 64 bytes for each operation.
//! - A line of a trace or a trial log has at most 16 MiB, and one of a journal 64 MiB. The values of one line of a
//!   trace take at most 320 MiB once parsed.
//! - If it is compressed or in UTF-16, a `results.json` has at most 256 MiB, and a line of `campaign.jsonl` 64 MiB.
//! - Blank lines and comments in a trace, a journal or a trial log have at most the size of the records before them,
//!   plus 1 MiB.
//! - There is one layer of compression, and the window of a zstd frame is at most 128 MiB. JSON nests 128 deep.

#![warn(unreachable_pub)]

pub mod atomic_file;
pub mod clock;
pub mod counts;
pub mod deadlines;
pub mod exit;
pub mod log_lines;
pub mod names;
pub mod originals;
pub mod plain;
pub mod program;
pub mod quantity;
pub mod ranges;
pub mod recorded_scenario;
pub mod regular_file;
pub mod seed;
pub mod signatures;
pub mod spelling;
pub mod threads;

#[cfg(feature = "cli")]
pub mod file_error;
#[cfg(feature = "cli")]
pub mod json_log;
#[cfg(feature = "cli")]
pub mod notices;
#[cfg(all(feature = "cli", unix))]
pub mod reaper;
#[cfg(feature = "cli")]
pub mod shell;
#[cfg(feature = "cli")]
pub mod text;
#[cfg(feature = "cli")]
pub mod zstd;

/// The tool's name and version, as written to traces.
pub const TOOL: &str = concat!("squall ", env!("CARGO_PKG_VERSION"));
