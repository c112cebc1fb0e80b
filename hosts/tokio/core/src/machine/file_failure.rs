//! Why a file operation fails, and the error that the program gets for it.

use squall_fs::FileError;
use std::io::{Error, ErrorKind};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Failure {
    Files(FileError),
    /// The file was not opened for this.
    BadHandle,
    BadOffset,
}

impl From<FileError> for Failure {
    fn from(error: FileError) -> Self {
        Self::Files(error)
    }
}

impl Failure {
    /// Returns the operating system's own error where possible, and otherwise one of the same kind.
    pub(crate) fn to_error(self) -> Error {
        if cfg!(unix)
            && let Some(number) = self.number()
        {
            return Error::from_raw_os_error(number);
        }
        match self {
            Self::Files(FileError::NotFound) => ErrorKind::NotFound.into(),
            Self::Files(FileError::Exists) => ErrorKind::AlreadyExists.into(),
            Self::Files(FileError::IsADirectory) => ErrorKind::IsADirectory.into(),
            Self::Files(FileError::NotADirectory) => ErrorKind::NotADirectory.into(),
            Self::Files(FileError::NotEmpty) => ErrorKind::DirectoryNotEmpty.into(),
            Self::Files(FileError::NameTooLong) => ErrorKind::InvalidFilename.into(),
            Self::Files(FileError::TooLarge) => ErrorKind::FileTooLarge.into(),
            Self::Files(FileError::NoSpace) => ErrorKind::StorageFull.into(),
            Self::Files(FileError::Io) => Error::other("input/output error"),
            Self::BadHandle => Error::new(ErrorKind::PermissionDenied, "the file was not opened for this"),
            Self::BadOffset => Error::new(ErrorKind::InvalidInput, "that is before the start of the file"),
            Self::Files(FileError::Busy) => ErrorKind::ResourceBusy.into(),
            Self::Files(FileError::Invalid) => ErrorKind::InvalidInput.into(),
            Self::Files(FileError::NotPermitted) => ErrorKind::PermissionDenied.into(),
            Self::Files(FileError::CrossesMounts) => ErrorKind::CrossesDevices.into(),
            Self::Files(FileError::Loop) => Error::other("too many levels of symbolic links"),
        }
    }

    /// Returns the `errno`, if every Unix has the same one.
    fn number(self) -> Option<i32> {
        match self {
            Self::Files(FileError::NotFound) => Some(2),
            Self::Files(FileError::Io) => Some(5),
            Self::BadHandle => Some(9),
            Self::Files(FileError::Busy) => Some(16),
            Self::Files(FileError::Exists) => Some(17),
            Self::Files(FileError::NotADirectory) => Some(20),
            Self::Files(FileError::IsADirectory) => Some(21),
            Self::BadOffset | Self::Files(FileError::Invalid) => Some(22),
            Self::Files(FileError::NoSpace) => Some(28),
            Self::Files(FileError::NotPermitted) => Some(1),
            Self::Files(FileError::CrossesMounts) => Some(18),
            Self::Files(FileError::TooLarge) => Some(27),
            // Its kind has no stable name, so only the number gives it.
            Self::Files(FileError::Loop) => cfg!(target_os = "linux").then_some(40),
            Self::Files(FileError::NotEmpty | FileError::NameTooLong) => None,
        }
    }
}
