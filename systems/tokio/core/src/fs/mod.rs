//! Tokio's `fs`. What is listed here is simulated, and does what Tokio's item of that name does. Links and permissions
//! are not, and panic in a simulation.
//!
//! Each node has a disk of its own, which starts empty. Its root is the working directory.

#![expect(missing_docs, reason = "the items are Tokio's")]

mod directory;
mod file;
mod options;

pub use directory::{DirEntry, FileType, Metadata, ReadDir, read_dir};
pub use file::File;
pub use options::OpenOptions;
pub use tokio::fs::*;

use crate::machine::disk::Ticket;
use crate::machine::find_current;
use squall_files::{Directory, Entry, FileError, Files, Opening};
use std::io::{self, ErrorKind};
use std::path::Path;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

const ROOT: Directory = Directory::ROOT;

fn to_text(path: &Path) -> String {
    path.to_string_lossy().replace(std::path::MAIN_SEPARATOR, "/")
}

/// Starts an operation on a path, or returns `None` outside a simulation.
fn submit<T: Send + 'static, F: Future<Output = Result<T, FileError>> + Send + 'static>(
    path: &Path,
    work: impl FnOnce(Files, String) -> F + Send + 'static,
) -> Option<Ticket<T>> {
    let (machine, path) = (find_current()?, to_text(path));
    Some(machine.submit(|files| async move {
        // As on Unix, where the parent of `log` is the empty path and cannot be opened.
        if path.is_empty() {
            Err(FileError::Missing)
        } else {
            work(files, path).await
        }
    }))
}

pub async fn read(path: impl AsRef<Path>) -> io::Result<Vec<u8>> {
    if find_current().is_none() {
        return tokio::fs::read(path).await;
    }
    let mut file = File::open(path).await?;
    let mut bytes = Vec::with_capacity(file.metadata().await?.len() as usize + 1);
    file.read_to_end(&mut bytes).await.map(|_| bytes)
}

pub async fn read_to_string(path: impl AsRef<Path>) -> io::Result<String> {
    String::from_utf8(read(path).await?).map_err(|error| io::Error::new(ErrorKind::InvalidData, error))
}

pub async fn write(path: impl AsRef<Path>, contents: impl AsRef<[u8]>) -> io::Result<()> {
    if find_current().is_none() {
        return tokio::fs::write(path, contents).await;
    }
    let mut file = File::create(path).await?;
    file.write_all(contents.as_ref()).await?;
    file.flush().await
}

pub async fn copy(from: impl AsRef<Path>, to: impl AsRef<Path>) -> io::Result<u64> {
    if find_current().is_none() {
        return tokio::fs::copy(from, to).await;
    }
    let bytes = read(from).await?;
    write(to, &bytes).await.map(|()| bytes.len() as u64)
}

pub async fn rename(from: impl AsRef<Path>, to: impl AsRef<Path>) -> io::Result<()> {
    let target = to_text(to.as_ref());
    let work = |files: Files, path: String| async move { files.rename((ROOT, &path), (ROOT, &target)).await };
    match submit(from.as_ref(), work) {
        Some(ticket) => ticket.await,
        None => tokio::fs::rename(from, to).await,
    }
}

pub async fn remove_file(path: impl AsRef<Path>) -> io::Result<()> {
    match submit(path.as_ref(), |files, path| async move {
        files.remove(ROOT, &path, false).await
    }) {
        Some(ticket) => ticket.await,
        None => tokio::fs::remove_file(path).await,
    }
}

pub async fn remove_dir(path: impl AsRef<Path>) -> io::Result<()> {
    match submit(path.as_ref(), |files, path| async move {
        files.remove(ROOT, &path, true).await
    }) {
        Some(ticket) => ticket.await,
        None => tokio::fs::remove_dir(path).await,
    }
}

pub async fn remove_dir_all(path: impl AsRef<Path>) -> io::Result<()> {
    if find_current().is_none() {
        return tokio::fs::remove_dir_all(path).await;
    }
    let (mut directories, mut emptied) = (vec![path.as_ref().to_owned()], 0);
    while let Some(directory) = directories.get(emptied) {
        let mut entries = read_dir(directory).await?;
        while let Some(entry) = entries.next_entry().await? {
            match entry.file_type().await?.is_dir() {
                true => directories.push(entry.path()),
                false => remove_file(entry.path()).await?,
            }
        }
        emptied += 1;
    }
    for directory in directories.into_iter().rev() {
        remove_dir(directory).await?;
    }
    Ok(())
}

pub async fn create_dir(path: impl AsRef<Path>) -> io::Result<()> {
    match submit(path.as_ref(), |files, path| async move {
        files.create_directory(ROOT, &path).await
    }) {
        Some(ticket) => ticket.await,
        None => tokio::fs::create_dir(path).await,
    }
}

pub async fn create_dir_all(path: impl AsRef<Path>) -> io::Result<()> {
    if find_current().is_none() {
        return tokio::fs::create_dir_all(path).await;
    }
    let above: Vec<&Path> = path
        .as_ref()
        .ancestors()
        .filter(|it| !it.as_os_str().is_empty())
        .collect();
    for directory in above.into_iter().rev() {
        match create_dir(directory).await {
            Err(error) if error.kind() == ErrorKind::AlreadyExists && metadata(directory).await?.is_dir() => {}
            result => result?,
        }
    }
    Ok(())
}

pub async fn metadata(path: impl AsRef<Path>) -> io::Result<Metadata> {
    let work = |files: Files, path: String| async move {
        Ok(measure(&files, &files.open(ROOT, &path, Opening::default()).await?).await)
    };
    match submit(path.as_ref(), work) {
        Some(ticket) => ticket.await,
        None => tokio::fs::metadata(path).await.map(Metadata::from),
    }
}

async fn measure(files: &Files, entry: &Entry) -> Metadata {
    Metadata::simulate(matches!(entry, Entry::Directory(_)), files.measure(entry).await)
}

pub async fn try_exists(path: impl AsRef<Path>) -> io::Result<bool> {
    match metadata(path).await {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(false),
        result => result.map(|_| true),
    }
}
