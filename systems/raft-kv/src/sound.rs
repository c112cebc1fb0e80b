//! Panics on an error that a correct service cannot meet, with the error in words.

use std::fmt::Display;

/// Like [`Result::expect`], which would print the error's `Debug` form. The panic has the caller's location.
#[inline]
#[track_caller]
pub(crate) fn sound<T>(result: Result<T, impl Display>, expected: &str) -> T {
    match result {
        Ok(value) => value,
        Err(error) => panic!("{expected}: {error}"),
    }
}
