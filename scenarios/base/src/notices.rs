//! How a library reports to the user without knowing the terminal, and how work beside a verdict is kept from changing
//! it.

use std::fmt::Display;
use std::panic::{AssertUnwindSafe, catch_unwind};

/// What a user reads about a panic of the tool itself.
pub const OUR_PANIC: &str =
    "squall itself panicked (see above): this is a bug in the tool and says nothing about the code under test";

/// Receives what a library has to say beside its result.
pub trait Notices {
    /// Reports something that a user who asked for quiet can do without.
    fn notice(&self, text: &dyn Display);

    /// Reports an error that does not change the verdict.
    fn warn(&self, error: &dyn Display);
}

/// Runs work that must not affect the verdict.
///
/// # Errors
/// Returns the message of the work's error, or [`OUR_PANIC`] if it panics.
pub fn catch_panic<T, E: Display>(work: impl FnOnce() -> Result<T, E>) -> Result<T, String> {
    match catch_unwind(AssertUnwindSafe(work)) {
        Ok(result) => result.map_err(|error| error.to_string()),
        Err(_) => Err(OUR_PANIC.to_owned()),
    }
}

/// Runs work that must not affect the verdict. An error or a panic becomes a warning.
pub fn attempt<T, E: Display>(notices: &dyn Notices, work: impl FnOnce() -> Result<T, E>) -> Option<T> {
    catch_panic(work).map_err(|error| notices.warn(&error)).ok()
}
