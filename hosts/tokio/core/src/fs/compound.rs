//! The functions that make several system calls. Other tasks can see what lies between those, such as an empty file.

use super::{File, canonicalize, metadata, read_dir, remove_dir, remove_file};
use crate::machine::find_current;
use std::io::{self, Error, ErrorKind};
use std::path::{Path, PathBuf};
use tokio::io::{AsyncReadExt, AsyncWriteExt, BufReader};

/// Runs `work` to its end even if the caller is cancelled, as Tokio's thread does.
async fn detach<T: Send + 'static>(work: impl Future<Output = io::Result<T>> + Send + 'static) -> io::Result<T> {
    tokio::spawn(work).await?
}

pub async fn read(path: impl AsRef<Path>) -> io::Result<Vec<u8>> {
    if find_current().is_none() {
        return tokio::fs::read(path).await;
    }
    let mut file = File::open(path).await?;
    // With one spare byte, the read that finds the end of the file need not grow the buffer.
    let mut bytes = Vec::with_capacity(file.measure().await?.len() as usize + 1);
    file.read_to_end(&mut bytes).await.map(|_| bytes)
}

pub async fn read_to_string(path: impl AsRef<Path>) -> io::Result<String> {
    String::from_utf8(read(path).await?).map_err(|error| Error::new(ErrorKind::InvalidData, error))
}

pub async fn write(path: impl AsRef<Path>, contents: impl AsRef<[u8]>) -> io::Result<()> {
    if find_current().is_none() {
        return tokio::fs::write(path, contents).await;
    }
    let path = path.as_ref().to_owned();
    let bytes = contents.as_ref().to_vec();
    detach(async move { fill(File::create(path).await?, &bytes).await }).await
}

async fn fill(mut file: File, bytes: &[u8]) -> io::Result<()> {
    file.write_all(bytes).await?;
    file.flush().await
}

pub async fn copy(from: impl AsRef<Path>, to: impl AsRef<Path>) -> io::Result<u64> {
    if find_current().is_none() {
        return tokio::fs::copy(from, to).await;
    }
    detach(copy_file(from.as_ref().to_owned(), to.as_ref().to_owned())).await
}

async fn copy_file(from: PathBuf, to: PathBuf) -> io::Result<u64> {
    let source = File::open(from).await?;
    let facts = source.measure().await?;
    if !facts.is_file() {
        return Err(Error::new(ErrorKind::InvalidInput, "the source is not a regular file"));
    }
    // The target is emptied first, so a file that is copied onto itself loses its content.
    let mut target = File::create(to).await?;
    #[cfg(unix)]
    target.set_permissions(facts.permissions()).await?;
    let mut source = BufReader::with_capacity(source.max_buf_size(), source);
    tokio::io::copy_buf(&mut source, &mut target).await
}

pub async fn remove_dir_all(path: impl AsRef<Path>) -> io::Result<()> {
    if find_current().is_none() {
        return tokio::fs::remove_dir_all(path).await;
    }
    detach(remove_tree(path.as_ref().to_owned())).await
}

/// Removes the files of each directory from the top down, and then the directories from the bottom up.
async fn remove_tree(top: PathBuf) -> io::Result<()> {
    // A link to a directory is removed, and not followed.
    if super::submit_measuring(&top, false)
        .expect("this is a simulation")
        .await?
        .is_symlink()
    {
        return remove_file(top).await;
    }
    let mut directories = vec![top.clone()];
    // Only the top directory must exist. The list is also the queue of those that are still to be emptied.
    directories.extend(remove_files_in(&top).await?);
    let mut emptied = 1;
    while let Some(directory) = directories.get(emptied) {
        let below = allow_missing(remove_files_in(directory).await)?;
        directories.extend(below);
        emptied += 1;
    }
    for directory in directories.into_iter().rev() {
        allow_missing(remove_dir(directory).await)?;
    }
    Ok(())
}

/// Removes the files directly in `directory`, and returns its subdirectories.
async fn remove_files_in(directory: &Path) -> io::Result<Vec<PathBuf>> {
    let mut left = Vec::new();
    let mut entries = read_dir(directory).await?;
    // A path with `..` or a link can lead through something that is removed before an entry.
    let directory = canonicalize(directory).await?;
    while let Some(entry) = entries.next_entry().await? {
        let path = directory.join(entry.file_name());
        if entry.file_type().await?.is_dir() {
            left.push(path);
        } else {
            allow_missing(remove_file(path).await)?;
        }
    }
    Ok(left)
}

/// As in `std`, it is no error if another task has removed something first.
fn allow_missing<T: Default>(result: io::Result<T>) -> io::Result<T> {
    match result {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(T::default()),
        result => result,
    }
}

pub async fn create_dir_all(path: impl AsRef<Path>) -> io::Result<()> {
    if find_current().is_none() {
        return tokio::fs::create_dir_all(path).await;
    }
    detach(create_ancestors(path.as_ref().to_owned(), 0o777)).await
}

/// Creates each directory on the way to `path`, from the root on, unless it exists.
async fn create_ancestors(path: PathBuf, mode: u32) -> io::Result<()> {
    // The last ancestor of a relative path is empty, and names no directory.
    let ancestors: Vec<&Path> = path.ancestors().filter(|it| !it.as_os_str().is_empty()).collect();
    for directory in ancestors.into_iter().rev() {
        match create_with_mode(directory, mode).await {
            Err(error) if error.kind() == ErrorKind::AlreadyExists => {
                let is_directory = metadata(directory).await.is_ok_and(|found| found.is_dir());
                // A file further up is reported by the next step, as `NotADirectory`.
                if !is_directory && directory == path {
                    return Err(error);
                }
            }
            result => result?,
        }
    }
    Ok(())
}

async fn create_with_mode(path: &Path, mode: u32) -> io::Result<()> {
    super::submit_creation(path, mode).expect("this is a simulation").await
}

#[derive(Debug, Default)]
pub struct DirBuilder {
    real: tokio::fs::DirBuilder,
    is_recursive: bool,
    mode: Option<u32>,
}

impl DirBuilder {
    pub fn new() -> Self {
        Self::default()
    }

    pub fn recursive(&mut self, recursive: bool) -> &mut Self {
        self.real.recursive(recursive);
        self.is_recursive = recursive;
        self
    }

    #[cfg(unix)]
    pub fn mode(&mut self, mode: u32) -> &mut Self {
        self.real.mode(mode);
        self.mode = Some(mode);
        self
    }

    pub async fn create(&self, path: impl AsRef<Path>) -> io::Result<()> {
        let mode = self.mode.unwrap_or(0o777);
        if find_current().is_none() {
            self.real.create(path).await
        } else if self.is_recursive {
            detach(create_ancestors(path.as_ref().to_owned(), mode)).await
        } else {
            create_with_mode(path.as_ref(), mode).await
        }
    }
}
