//! How a WASI function fails: with an error number, or by ending the module that called it.

use squall_fs::FileError;
use wasmtime::Error;

/// Why a call did not succeed.
pub(super) enum Failed {
    Errno(u16),
    /// The guest does not go on.
    Ended(Error),
}

pub(super) const AGAIN: Failed = Failed::Errno(6);
pub(super) const BAD_DESCRIPTOR: Failed = Failed::Errno(8);
pub(super) const BAD_ADDRESS: Failed = Failed::Errno(21);
pub(super) const INVALID: Failed = Failed::Errno(28);
pub(super) const TOO_MANY_FILES: Failed = Failed::Errno(33);
pub(super) const NOT_SUPPORTED: Failed = Failed::Errno(58);
pub(super) const NOT_SEEKABLE: Failed = Failed::Errno(70);

impl From<Error> for Failed {
    fn from(error: Error) -> Self {
        Self::Ended(error)
    }
}

impl From<FileError> for Failed {
    /// The numbers are WASI's `errno`, which differ from Linux's.
    fn from(error: FileError) -> Self {
        Self::Errno(match error {
            FileError::Exists => 20,
            FileError::TooLarge => 22,
            FileError::NameTooLong => 37,
            FileError::Io => 29,
            FileError::IsADirectory => 31,
            FileError::NotFound => 44,
            FileError::NoSpace => 51,
            FileError::NotADirectory => 54,
            FileError::NotEmpty => 55,
            FileError::Busy => 10,
            FileError::Invalid => 28,
            FileError::Loop => 32,
            FileError::NotPermitted => 63,
            FileError::CrossesMounts => 75,
        })
    }
}
