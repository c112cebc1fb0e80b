//! The user's terminal: the global options, standard output and error, progress and signals.

pub(crate) mod options;
pub(crate) mod output;
pub(crate) mod progress;
pub(crate) mod shutdown;
pub(crate) mod signals;
pub(crate) mod watchdog;
