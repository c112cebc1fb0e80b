//! Errors that stop a command before it reaches a verdict, and their exit codes.

use super::exit;
use checker::history::HistoryError;
use checker::linearizability::CheckError;
use simulator::trace::format::TraceError;
use squall_base::program;
use squall_engine::capsule::{CapsuleError, CaptureError};
use squall_engine::scenario::{Place, ScenarioError, UnknownScenario};
use squall_engine::system::UnknownBug;
use std::io;
use std::path::PathBuf;

/// The reason a command could not be completed.
#[derive(Debug, thiserror::Error)]
pub enum CliError {
    /// The scenario file or a `--set` override is invalid.
    #[error(transparent)]
    Scenario(#[from] ScenarioError),
    /// No built-in scenario has this name.
    #[error(transparent)]
    UnknownScenario(#[from] UnknownScenario),
    /// No planted bug has this name.
    #[error("{0}; `{p} list bugs` shows them", p = program::name())]
    UnknownBug(#[from] UnknownBug),
    /// No system in this program has this name.
    #[error(transparent)]
    UnknownSystem(#[from] squall_engine::system::UnknownSystem),
    /// A file cannot be read.
    #[error("{}: cannot be read: {error}; check the path and its permissions", path.display())]
    Unreadable {
        /// The file being read.
        path: PathBuf,
        /// The underlying I/O error.
        error: io::Error,
    },
    /// An output file or directory cannot be created.
    #[error("{}: cannot be created: {error}; choose a path that can be written", path.display())]
    NotCreatable {
        /// The file or directory being created.
        path: PathBuf,
        /// The underlying I/O error.
        error: io::Error,
    },
    /// A write failed partway.
    #[error("{}: cannot be written: {error}; no new file was created, and any existing one is unchanged", path.display())]
    Unwritable {
        /// The file being written.
        path: PathBuf,
        /// The underlying I/O error.
        error: io::Error,
    },
    /// Appending to a file failed.
    #[error("{}: cannot be appended to: {error}", path.display())]
    NotAdded {
        /// The file being appended to.
        path: PathBuf,
        /// The underlying I/O error.
        error: io::Error,
    },
    /// A file is unusable, for example because it is not text or is too long.
    #[error("{}: {what}", path.display())]
    BadFile {
        /// The rejected file.
        path: PathBuf,
        /// The problem and how to fix it.
        what: String,
    },
    /// A trace is invalid.
    #[error("{}: {error}", path.display())]
    Trace {
        /// The trace file.
        path: PathBuf,
        /// The problem with the trace.
        error: Box<TraceError>,
    },
    /// A capsule is invalid.
    #[error("{}: {error}", path.display())]
    Capsule {
        /// The capsule file.
        path: PathBuf,
        /// The problem with the capsule.
        error: Box<CapsuleError>,
    },
    /// A capsule cannot be created from a seed.
    #[error("seed {seed}: {error}")]
    NoCapsule {
        /// The seed, formatted for display.
        seed: String,
        /// The underlying error.
        error: Box<CaptureError>,
    },
    /// A history is invalid.
    #[error("{path}: {error}")]
    History {
        /// The history file, or `-` for standard input.
        path: String,
        /// The problem with the history.
        error: Box<HistoryError>,
    },
    /// A history does not fit the model, or the model is unknown.
    #[error(transparent)]
    Check(#[from] CheckError),
    /// Any other usage error.
    #[error("{0}")]
    Usage(String),
    /// The queue database cannot be opened or does not hold a queue.
    #[cfg(feature = "queue")]
    #[error("{0}")]
    BadDatabase(String),
    /// The queue database failed during use.
    #[cfg(feature = "queue")]
    #[error("{0}")]
    Database(String),
    /// There is nothing to run.
    #[error("{0}")]
    Nothing(String),
    /// A child process cannot be started.
    #[error("cannot start a child process: {0}")]
    NoProcess(io::Error),
    /// A failure's artifacts could not be created.
    #[error(
        "{signature}: not all of its artifacts (trace, page, smallest capsule) could be created: {why}; the failure stands"
    )]
    NotKept {
        /// The failure's signature.
        signature: String,
        /// A description of the cause.
        why: String,
    },
    /// Writing to standard output failed.
    #[error("standard output cannot be written: {0}")]
    Stdout(io::Error),
    /// Signal handlers cannot be installed.
    #[error("Ctrl-C and other signals cannot be caught: {0}")]
    Signal(io::Error),
    /// A panic reached the top level.
    #[error("squall itself panicked (see above): this is a bug in the tool and says nothing about the code under test")]
    OurPanic,
}

impl CliError {
    /// Returns the process exit code for this error.
    pub fn exit_code(&self) -> u8 {
        match self {
            Self::Scenario(error) if matches!(error.place(), Place::Override(_)) => exit::USAGE,
            Self::UnknownScenario(_)
            | Self::UnknownBug(_)
            | Self::UnknownSystem(_)
            | Self::Usage(_)
            | Self::Check(CheckError::Model(_)) => exit::USAGE,
            Self::Scenario(_)
            | Self::Unreadable { .. }
            | Self::NotCreatable { .. }
            | Self::BadFile { .. }
            | Self::Trace { .. }
            | Self::Capsule { .. }
            | Self::History { .. }
            | Self::Check(CheckError::Mismatch(_)) => exit::BAD_FILE,
            Self::NoCapsule { error, .. } if matches!(**error, CaptureError::Scenario(_)) => exit::USAGE,
            #[cfg(feature = "queue")]
            Self::BadDatabase(_) => exit::BAD_FILE,
            #[cfg(feature = "queue")]
            Self::Database(_) => exit::TROUBLE,
            Self::Nothing(_) => exit::NOTHING,
            Self::NoCapsule { .. }
            | Self::Unwritable { .. }
            | Self::NotAdded { .. }
            | Self::Stdout(_)
            | Self::Signal(_)
            | Self::NoProcess(_)
            | Self::NotKept { .. } => exit::TROUBLE,
            Self::OurPanic => exit::OUR_PANIC,
        }
    }
}
