//! Listings and metadata. Only the operating system can make `std`'s types for them, so these take their place.

use super::{ROOT, measure, submit};
use crate::net::{Either, refuse};
use squall_files::{Entry, FileError, Files, Opening};
use std::ffi::OsString;
use std::io;
use std::path::{Path, PathBuf};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FileType {
    is_dir: bool,
    is_file: bool,
}

impl FileType {
    pub fn is_dir(&self) -> bool {
        self.is_dir
    }

    pub fn is_file(&self) -> bool {
        self.is_file
    }
}

impl From<std::fs::FileType> for FileType {
    fn from(real: std::fs::FileType) -> Self {
        let (is_dir, is_file) = (real.is_dir(), real.is_file());
        Self { is_dir, is_file }
    }
}

#[derive(Clone, Debug)]
pub struct Metadata {
    file_type: FileType,
    len: u64,
    real: Option<std::fs::Metadata>,
}

#[expect(clippy::len_without_is_empty, reason = "as in `std`")]
impl Metadata {
    pub(super) fn simulate(is_dir: bool, len: u64) -> Self {
        let (is_file, real) = (!is_dir, None);
        let file_type = FileType { is_dir, is_file };
        Self { file_type, len, real }
    }

    pub fn file_type(&self) -> FileType {
        self.file_type
    }

    pub fn is_dir(&self) -> bool {
        self.file_type.is_dir
    }

    pub fn is_file(&self) -> bool {
        self.file_type.is_file
    }

    pub fn len(&self) -> u64 {
        self.len
    }

    #[expect(clippy::disallowed_types, reason = "only a real file has one")]
    pub fn modified(&self) -> io::Result<std::time::SystemTime> {
        self.real
            .as_ref()
            .map_or_else(|| refuse("a file's time"), std::fs::Metadata::modified)
    }
}

impl From<std::fs::Metadata> for Metadata {
    fn from(real: std::fs::Metadata) -> Self {
        Self {
            file_type: real.file_type().into(),
            len: real.len(),
            real: Some(real),
        }
    }
}

#[derive(Debug)]
pub struct ReadDir(Either<tokio::fs::ReadDir, std::vec::IntoIter<DirEntry>>);

#[derive(Debug)]
pub struct DirEntry(Either<tokio::fs::DirEntry, (PathBuf, Metadata)>);

pub async fn read_dir(path: impl AsRef<Path>) -> io::Result<ReadDir> {
    let base = path.as_ref().to_owned();
    let work = |files: Files, path: String| async move {
        let Entry::Directory(directory) = files.open(ROOT, &path, Opening::default()).await? else {
            return Err(FileError::NoDirectory);
        };
        let mut entries = Vec::new();
        for (_, name, entry) in files.list(directory).await {
            entries.push(DirEntry(Either::Simulated((
                base.join(name),
                measure(&files, &entry).await,
            ))));
        }
        Ok(entries.into_iter())
    };
    Ok(ReadDir(match submit(path.as_ref(), work) {
        Some(ticket) => Either::Simulated(ticket.await?),
        None => Either::Real(tokio::fs::read_dir(path).await?),
    }))
}

impl ReadDir {
    pub async fn next_entry(&mut self) -> io::Result<Option<DirEntry>> {
        match &mut self.0 {
            Either::Real(real) => Ok(real.next_entry().await?.map(|entry| DirEntry(Either::Real(entry)))),
            Either::Simulated(entries) => Ok(entries.next()),
        }
    }
}

impl DirEntry {
    pub fn path(&self) -> PathBuf {
        match &self.0 {
            Either::Real(real) => real.path(),
            Either::Simulated((path, _)) => path.clone(),
        }
    }

    pub fn file_name(&self) -> OsString {
        self.path().file_name().unwrap_or_default().to_owned()
    }

    pub async fn metadata(&self) -> io::Result<Metadata> {
        match &self.0 {
            Either::Real(real) => real.metadata().await.map(Metadata::from),
            Either::Simulated((_, metadata)) => Ok(metadata.clone()),
        }
    }

    pub async fn file_type(&self) -> io::Result<FileType> {
        self.metadata().await.map(|metadata| metadata.file_type)
    }
}
