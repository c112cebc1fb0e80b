//! The end of a run on a machine that cannot trace processes. That says nothing about the programs.

use squall_base::names::BOOT;
use squall_linux::Missing;
use squall_run::verdict::{Failure, FailureKind};
use std::io;

/// Returns a failed boot if the error names something that the machine lacks. That ends a sweep at its first run.
/// `alternative` follows the remedy.
pub(super) fn describe(error: &io::Error, alternative: &str) -> Option<Failure> {
    let missing = Missing::find_in(error)?;
    let message = format!(
        "{missing}, which its simulated Linux needs. No program has been started. {}{alternative}",
        missing.remedy()
    );
    let rule = format!("machine/{}", missing.need.name());
    Some(Failure::new(FailureKind::Inconclusive, BOOT, &rule, message))
}
