//! What can keep a search from starting or from being stored, and the exit code for each case.

use checker::history::HistoryError;
use simulator::trace::format::TraceError;
use squall_base::file_error::FileError;
use squall_base::{exit, program};
use squall_engine::internal::capsule::{CapsuleError, CaptureError};
use squall_run::system::UnknownBug;
use squall_scenario::scenario::{Place, ScenarioError, UnknownScenario};
use std::io;
use std::path::PathBuf;

/// The reason something cannot be loaded, stored or started.
#[derive(Debug, thiserror::Error)]
pub enum LoadError {
    /// A file cannot be read or written.
    #[error(transparent)]
    File(#[from] FileError),
    /// The scenario file or a `--set` override is invalid.
    #[error(transparent)]
    Scenario(#[from] ScenarioError),
    /// No built-in scenario has this name.
    #[error(transparent)]
    UnknownScenario(#[from] UnknownScenario),
    /// No planted bug has this name.
    #[error("{0}; `{p} list bugs` shows them", p = program::name())]
    UnknownBug(#[from] UnknownBug),
    /// A system lacks something that it needs from outside.
    #[error("{0}")]
    Unbound(String),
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
    /// A child process cannot be started.
    #[error("cannot start a child process: {0}")]
    NoProcess(io::Error),
    /// What was asked for contradicts itself or names nothing.
    #[error("{0}")]
    Usage(String),
    /// What was asked for holds nothing to run.
    #[error("{0}")]
    Nothing(String),
}

impl LoadError {
    /// Returns the process exit code for this error.
    pub fn exit_code(&self) -> u8 {
        match self {
            Self::File(error) => error.exit_code(),
            // The mistake is in a `--set` option, and not in the scenario's file.
            Self::Scenario(error) if matches!(error.place(), Place::Override(_)) => exit::USAGE,
            Self::NoCapsule { error, .. } if matches!(**error, CaptureError::Scenario(_)) => exit::USAGE,
            Self::UnknownScenario(_) | Self::UnknownBug(_) | Self::Usage(_) => exit::USAGE,
            Self::Scenario(_) | Self::Unbound(_) | Self::Trace { .. } | Self::Capsule { .. } | Self::History { .. } => {
                exit::BAD_FILE
            }
            Self::NoCapsule { .. } | Self::NoProcess(_) => exit::TROUBLE,
            Self::Nothing(_) => exit::NOTHING,
        }
    }
}
