//! Errors that stop a command before it reaches a verdict, and their exit codes.

use checker::internal::linearizability::CheckError;
use squall_base::file_error::FileError;
use squall_base::{exit, notices};
use squall_run::system::UnknownBug;
use squall_scenario::scenario::ScenarioError;
use squall_search::error::LoadError;
use std::io;

/// The reason a command could not be completed.
#[derive(Debug, thiserror::Error)]
pub(crate) enum CliError {
    /// Something cannot be loaded, stored or started.
    #[error(transparent)]
    Load(#[from] LoadError),
    /// No system in this program has this name.
    #[error(transparent)]
    UnknownSystem(#[from] squall_run::run::registry::UnknownSystem),
    /// A history does not fit the model, or the model is unknown.
    #[error(transparent)]
    Check(#[from] CheckError),
    /// Any other usage error.
    #[error("{0}")]
    Usage(String),
    /// Another error, with the options that `check` can try against it.
    #[error("{0}")]
    Advised(Box<CliError>, &'static [&'static str]),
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
    /// The command has already said why it ends with this code.
    #[error("exit code {0}")]
    Reported(u8),
    /// A panic reached the top level.
    #[error("{}", notices::OUR_PANIC)]
    OurPanic,
}

impl CliError {
    /// Adds the options that the message names.
    pub(crate) fn offering(self, options: &'static [&'static str]) -> Self {
        Self::Advised(Box::new(self), options)
    }

    /// Returns the process exit code for this error.
    pub(crate) fn exit_code(&self) -> u8 {
        match self {
            Self::Load(error) => error.exit_code(),
            Self::Advised(error, _) => error.exit_code(),
            Self::UnknownSystem(_) | Self::Usage(_) | Self::Check(CheckError::Model(_)) => exit::USAGE,
            Self::Check(CheckError::Mismatch(_)) => exit::BAD_FILE,
            #[cfg(feature = "queue")]
            Self::BadDatabase(_) => exit::BAD_FILE,
            #[cfg(feature = "queue")]
            Self::Database(_) => exit::TROUBLE,
            Self::Nothing(_) => exit::NOTHING,
            Self::Stdout(_) | Self::Signal(_) | Self::NotKept { .. } => exit::TROUBLE,
            Self::Reported(code) => *code,
            Self::OurPanic => squall_run::verdict::OUR_PANIC,
        }
    }
}

impl From<FileError> for CliError {
    fn from(error: FileError) -> Self {
        Self::Load(error.into())
    }
}

impl From<ScenarioError> for CliError {
    fn from(error: ScenarioError) -> Self {
        Self::Load(error.into())
    }
}

impl From<UnknownBug> for CliError {
    fn from(error: UnknownBug) -> Self {
        Self::Load(error.into())
    }
}

/// Returns the error for a `--format` that a command does not have.
pub(crate) fn no_such_format() -> CliError {
    CliError::Usage("this command has no such format; use --format human or json".to_owned())
}

/// The exit code of a command that reached a verdict, or why it did not.
pub(crate) type Done = Result<u8, CliError>;
