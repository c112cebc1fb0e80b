//! The system calls on paths of `squall-files`, from the root directory and with this crate's errors.

use crate::machine::file_failure::Failure;
use squall_files::paths::{self, PathError};
use squall_files::{Directory, Entry, Files, Opening};

const ROOT: Directory = Directory::ROOT;

impl From<PathError> for Failure {
    fn from(error: PathError) -> Self {
        match error {
            PathError::Files(error) => error.into(),
            PathError::Busy => Self::Busy,
            PathError::Invalid => Self::Invalid,
        }
    }
}

pub(super) async fn find(files: &Files, path: &str) -> Result<Entry, Failure> {
    Ok(paths::find(files, ROOT, path).await?)
}

pub(super) async fn open(files: &Files, path: &str, how: Opening) -> Result<Entry, Failure> {
    Ok(paths::open(files, ROOT, path, how).await?)
}

pub(super) async fn create_directory(files: Files, path: String) -> Result<(), Failure> {
    Ok(paths::create_directory(&files, ROOT, &path).await?)
}

pub(super) async fn remove_file(files: Files, path: String) -> Result<(), Failure> {
    Ok(paths::remove_file(&files, ROOT, &path).await?)
}

pub(super) async fn remove_directory(files: Files, path: String) -> Result<(), Failure> {
    Ok(paths::remove_directory(&files, ROOT, &path).await?)
}

pub(super) async fn rename(files: Files, from: String, to: String) -> Result<(), Failure> {
    Ok(paths::rename(&files, ROOT, &from, ROOT, &to).await?)
}
