//! Tokio's `fs`. Each item does what Tokio's of that name does on Linux. A call that cannot be simulated, such as one
//! that asks for a descriptor, ends the run as unsupported.
//!
//! Each node has a disk of its own, which starts empty. Its root is the working directory.
//!
//! In a shared process, `tokio::fs` has these rules:
//!
//! - As in Tokio, a write returns before it is carried out, and dropping the `File` does not wait for it. Squall lets
//!   up to 12 other operations on files overtake it, but no timer or packet.
//! - Calls on paths, such as `rename`, are carried out in the order in which they began, so a race between two may not
//!   be found.
//! - Code that needs the type `std::fs::Metadata`, such as tower-http's, compiles only with the patch on Linux. Its
//!   kind and length are then simulated, as are a file's permissions, `modified` and `accessed`. Its other fields are
//!   real.

#![expect(missing_docs, reason = "the items are Tokio's")]

mod compound;
mod directory;
mod file;
mod metadata;
mod open_file;
mod options;
mod refused;
mod reported;
#[cfg(feature = "lacks-file-times")]
mod times;

// No glob: a function that it adds would reach the real disk.
pub use compound::{DirBuilder, copy, create_dir_all, read, read_to_string, remove_dir_all, write};
pub use directory::{DirEntry, ReadDir, read_dir};
pub use file::File;
pub use metadata::{FileType, Metadata};
pub use options::OpenOptions;
#[cfg(windows)]
pub use refused::{symlink_dir, symlink_file};
#[cfg(feature = "lacks-file-times")]
pub use times::FileTimes;
#[cfg(not(feature = "lacks-file-times"))]
pub use tokio::fs::FileTimes;

use crate::machine::disk::Ticket;
use crate::machine::file_failure::Failure;
use crate::machine::find_current;
use squall_fs::{Directory, Entry, FileError, Files, Renaming, normalize};
use std::fs::Permissions;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

const ROOT: Directory = Directory::ROOT;
/// What a process takes from the permissions of a new file, by default.
const UMASK: u32 = 0o022;

fn to_text(path: &Path) -> String {
    path.to_string_lossy().replace(std::path::MAIN_SEPARATOR, "/")
}

fn to_canonical(path: &str) -> PathBuf {
    format!("/{}", normalize(path).join("/")).into()
}

/// Starts an operation on a path, or returns `None` outside a simulation.
fn submit<T: Send + 'static, F: Future<Output = Result<T, FileError>> + Send + 'static>(
    path: &Path,
    work: impl FnOnce(Files, String) -> F + Send + 'static,
) -> Option<Ticket<T>> {
    let machine = find_current()?;
    let path = to_text(path);
    Some(machine.submit(async |files| work(files, path).await.map_err(Failure::from)))
}

pub async fn rename(from: impl AsRef<Path>, to: impl AsRef<Path>) -> io::Result<()> {
    let target = to_text(to.as_ref());
    let work = async move |files: Files, source: String| {
        files.rename((ROOT, &source), (ROOT, &target), Renaming::Replaces).await
    };
    match submit(from.as_ref(), work) {
        Some(ticket) => ticket.await,
        None => tokio::fs::rename(from, to).await,
    }
}

pub async fn remove_file(path: impl AsRef<Path>) -> io::Result<()> {
    match submit(path.as_ref(), async |files, path| files.remove_file(ROOT, &path).await) {
        Some(ticket) => ticket.await,
        None => tokio::fs::remove_file(path).await,
    }
}

pub async fn remove_dir(path: impl AsRef<Path>) -> io::Result<()> {
    match submit(path.as_ref(), async |files, path| {
        files.remove_directory(ROOT, &path).await
    }) {
        Some(ticket) => ticket.await,
        None => tokio::fs::remove_dir(path).await,
    }
}

pub async fn create_dir(path: impl AsRef<Path>) -> io::Result<()> {
    match submit_creation(path.as_ref(), 0o777) {
        Some(ticket) => ticket.await,
        None => tokio::fs::create_dir(path).await,
    }
}

fn submit_creation(path: &Path, mode: u32) -> Option<Ticket<()>> {
    submit(path, async move |files, path| {
        files.create_directory(ROOT, &path, mode & 0o1777 & !UMASK).await
    })
}

pub async fn hard_link(original: impl AsRef<Path>, link: impl AsRef<Path>) -> io::Result<()> {
    let new = to_text(link.as_ref());
    let work = async move |files: Files, old: String| {
        // Rust's standard library rejects a zero byte before Linux looks at either path.
        if new.contains('\0') {
            return Err(FileError::Invalid);
        }
        files.link(&files.find(ROOT, &old, false)?, ROOT, &new).await
    };
    match submit(original.as_ref(), work) {
        Some(ticket) => ticket.await,
        None => tokio::fs::hard_link(original, link).await,
    }
}

#[cfg(unix)]
pub async fn symlink(original: impl AsRef<Path>, link: impl AsRef<Path>) -> io::Result<()> {
    let target = to_text(original.as_ref());
    match submit(link.as_ref(), async move |files, path| {
        files.create_link(ROOT, &path, &target).await
    }) {
        Some(ticket) => ticket.await,
        None => tokio::fs::symlink(original, link).await,
    }
}

pub async fn set_permissions(path: impl AsRef<Path>, permissions: Permissions) -> io::Result<()> {
    let mode = metadata::to_mode(&permissions);
    let work = async move |files: Files, path: String| files.set_mode(&files.find(ROOT, &path, true)?, mode).await;
    match submit(path.as_ref(), work) {
        Some(ticket) => ticket.await,
        None => tokio::fs::set_permissions(path, permissions).await,
    }
}

/// Starts to look at what a path leads to. Unless it `follows` links, that may be one.
fn submit_look<T: Send + 'static>(
    path: &Path,
    follows: bool,
    look: fn(&Files, &Entry) -> Result<T, FileError>,
) -> Option<Ticket<T>> {
    submit(path, async move |files, path| {
        look(&files, &files.find(ROOT, &path, follows)?)
    })
}

fn submit_measuring(path: &Path, follows: bool) -> Option<Ticket<Metadata>> {
    submit_look(path, follows, |files, entry| {
        Ok(Metadata::simulate(files.status(entry)))
    })
}

pub async fn metadata(path: impl AsRef<Path>) -> io::Result<reported::Metadata> {
    reported::convert(match submit_measuring(path.as_ref(), true) {
        Some(ticket) => ticket.await?,
        None => tokio::fs::metadata(path).await?.into(),
    })
}

/// Its result has the type of `std` even without the patch.
pub async fn symlink_metadata(path: impl AsRef<Path>) -> io::Result<std::fs::Metadata> {
    reported::to_std(match submit_measuring(path.as_ref(), false) {
        Some(ticket) => ticket.await?,
        None => tokio::fs::symlink_metadata(path).await?.into(),
    })
}

pub async fn try_exists(path: impl AsRef<Path>) -> io::Result<bool> {
    let Some(ticket) = submit_measuring(path.as_ref(), true) else {
        return tokio::fs::try_exists(path).await;
    };
    match ticket.await {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(false),
        result => result.map(|_| true),
    }
}

pub async fn canonicalize(path: impl AsRef<Path>) -> io::Result<PathBuf> {
    let work = async |files: Files, path: String| {
        files.find(ROOT, &path, true)?;
        Ok(to_canonical(&files.expand(ROOT, &path, true)?.unwrap_or(path)))
    };
    match submit(path.as_ref(), work) {
        Some(ticket) => ticket.await,
        None => tokio::fs::canonicalize(path).await,
    }
}

pub async fn read_link(path: impl AsRef<Path>) -> io::Result<PathBuf> {
    match submit_look(path.as_ref(), false, Files::read_link) {
        Some(ticket) => ticket.await.map(PathBuf::from),
        None => tokio::fs::read_link(path).await,
    }
}
