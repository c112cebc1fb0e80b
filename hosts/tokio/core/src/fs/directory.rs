//! Listing directories.

use super::refused::{REAL_DISK, require_real};
use super::{Metadata, ROOT, reported};
use crate::machine::{Machine, find_current};
use crate::net::Either;
use squall_fs::{Directory, Entry, FileError};
use std::ffi::OsString;
use std::future::poll_fn;
use std::io;
use std::path::{Path, PathBuf};
use std::task::{Context, Poll, ready};

#[derive(Debug)]
pub struct ReadDir(Either<tokio::fs::ReadDir, std::vec::IntoIter<DirEntry>>);

#[derive(Debug)]
pub struct DirEntry(Either<tokio::fs::DirEntry, Listed>);

#[derive(Debug)]
struct Listed {
    machine: Machine,
    directory: Directory,
    name: String,
    path: PathBuf,
    /// As it was when the directory was listed.
    metadata: Metadata,
}

pub async fn read_dir(path: impl AsRef<Path>) -> io::Result<ReadDir> {
    let Some(machine) = find_current() else {
        return Ok(ReadDir(Either::Real(tokio::fs::read_dir(path).await?)));
    };
    let base = path.as_ref().to_owned();
    // The whole listing is one operation of the simulated disk, so later changes do not show in it.
    let ticket = machine.clone().submit(|files| async move {
        let Entry::Directory(directory) = files.find(ROOT, &super::to_text(&base), true)? else {
            return Err(FileError::NotADirectory.into());
        };
        let mut entries = Vec::new();
        for squall_fs::Listed { name, status, .. } in files.list(directory, 0, usize::MAX) {
            entries.push(DirEntry(Either::Simulated(Listed {
                machine: machine.clone(),
                directory,
                path: base.join(&name),
                name,
                metadata: Metadata::simulate(status),
            })));
        }
        Ok(entries.into_iter())
    });
    Ok(ReadDir(Either::Simulated(ticket.await?)))
}

impl ReadDir {
    pub async fn next_entry(&mut self) -> io::Result<Option<DirEntry>> {
        poll_fn(|context| self.poll_next_entry(context)).await
    }

    pub fn poll_next_entry(&mut self, context: &mut Context<'_>) -> Poll<io::Result<Option<DirEntry>>> {
        Poll::Ready(Ok(match &mut self.0 {
            Either::Real(real) => {
                require_real("fs::ReadDir::next_entry", REAL_DISK)?;
                ready!(real.poll_next_entry(context))?.map(|entry| DirEntry(Either::Real(entry)))
            }
            Either::Simulated(entries) => entries.next(),
        }))
    }
}

impl DirEntry {
    pub fn path(&self) -> PathBuf {
        match &self.0 {
            Either::Real(real) => real.path(),
            Either::Simulated(listed) => listed.path.clone(),
        }
    }

    pub fn file_name(&self) -> OsString {
        self.path().file_name().unwrap_or_default().to_owned()
    }

    pub async fn metadata(&self) -> io::Result<reported::Metadata> {
        reported::convert(match &self.0 {
            Either::Real(real) => {
                require_real("fs::DirEntry::metadata", REAL_DISK)?;
                real.metadata().await?.into()
            }
            Either::Simulated(listed) => listed.measure().await?,
        })
    }

    pub async fn file_type(&self) -> io::Result<reported::FileType> {
        match &self.0 {
            Either::Real(real) => {
                require_real("fs::DirEntry::file_type", REAL_DISK)?;
                real.file_type().await.map(reported::convert_type)
            }
            Either::Simulated(listed) => Ok(reported::convert(listed.metadata.clone())?.file_type()),
        }
    }

    #[cfg(unix)]
    pub fn ino(&self) -> u64 {
        match &self.0 {
            Either::Real(real) => real.ino(),
            Either::Simulated(listed) => std::os::unix::fs::MetadataExt::ino(&listed.metadata),
        }
    }
}

impl Listed {
    /// Looks the name up again: the file may have changed or gone since the listing.
    async fn measure(&self) -> io::Result<Metadata> {
        let directory = self.directory;
        let name = self.name.clone();
        let ticket = self.machine.submit(move |files| async move {
            Ok(Metadata::simulate(files.status(&files.find(directory, &name, false)?)))
        });
        ticket.await
    }
}
