//! Atomic file writes.
//!
//! All of the tool's disk writes go through this module. New contents are written to a temporary file next to the
//! target, synced, and renamed into place. Until then the old file stays intact, even if the disk fills up, the process
//! is killed or power is lost. Devices and pipes cannot be renamed over, so they are written directly.
//!
//! Each system call passes through [`fault::gate`], so that a test can make any one of them fail.

pub mod fault;

use crate::originals;
use fault::Call;
use std::collections::BTreeSet;
use std::fs::{self, File, OpenOptions};
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};
use tempfile::{Builder, NamedTempFile};

#[cfg(test)]
mod tests;

/// The name prefix of temporary files.
const PREFIX: &str = ".squall-";

/// Uncommitted temporary files, which are removed if a signal ends the process.
static PENDING: Mutex<BTreeSet<PathBuf>> = Mutex::new(BTreeSet::new());

/// A file whose contents become visible only on [`commit`](Self::commit).
#[derive(Debug)]
pub struct AtomicFile {
    path: PathBuf,
    to: WriteTarget,
}

#[derive(Debug)]
enum WriteTarget {
    /// A temporary file and its target path.
    Replace(NamedTempFile, PathBuf, Pending),
    /// A device or a pipe.
    Direct(File),
}

impl AtomicFile {
    /// Starts writing a file, failing early if the directory is not writable. An existing file is left untouched.
    ///
    /// # Errors
    /// Returns an error if a file cannot be created there.
    pub fn create(path: &Path) -> io::Result<Self> {
        let (target, permissions) = match fs::metadata(path) {
            Ok(old) if old.is_dir() => return Err(io::ErrorKind::IsADirectory.into()),
            Ok(old) if !old.is_file() => {
                fault::gate(Call::Create)?;
                let to = WriteTarget::Direct(OpenOptions::new().write(true).open(path)?);
                return Ok(Self {
                    path: path.to_owned(),
                    to,
                });
            }
            Ok(old) if old.permissions().readonly() => return Err(io::ErrorKind::PermissionDenied.into()),
            // Replace a symlink's target rather than the link.
            Ok(old) => (fs::canonicalize(path)?, Some(old.permissions())),
            Err(error) if error.kind() == io::ErrorKind::NotFound => (path.to_owned(), None),
            Err(error) => return Err(error),
        };
        if target.file_name().is_none() {
            return Err(io::ErrorKind::InvalidFilename.into());
        }
        let folder = target.parent().filter(|folder| !folder.as_os_str().is_empty());
        fault::gate(Call::Create)?;
        let mut builder = Builder::new();
        builder.prefix(PREFIX).suffix(".tmp");
        #[cfg(unix)]
        let permissions = permissions.or_else(|| {
            use std::os::unix::fs::PermissionsExt;
            // The umask still applies.
            Some(fs::Permissions::from_mode(0o666))
        });
        if let Some(permissions) = permissions {
            builder.permissions(permissions);
        }
        let temporary = builder.tempfile_in(folder.unwrap_or(Path::new(".")))?;
        let pending = Pending::new(temporary.path());
        Ok(Self {
            path: path.to_owned(),
            to: WriteTarget::Replace(temporary, target, pending),
        })
    }

    /// Returns the destination path.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Syncs the file and renames it into place.
    ///
    /// # Errors
    /// Returns an error if the flush, sync or rename fails. An existing file is then unchanged.
    pub fn commit(mut self) -> io::Result<PathBuf> {
        self.flush()?;
        if let WriteTarget::Replace(temporary, target, _pending) = self.to {
            fault::gate(Call::Sync)?;
            temporary.as_file().sync_all()?;
            fault::gate(Call::Rename)?;
            temporary.persist(&target).map_err(|error| error.error)?;
            sync_folder(&target);
        }
        Ok(self.path)
    }
}

/// A guard that keeps a path in [`PENDING`] until dropped.
#[derive(Debug)]
struct Pending(PathBuf);

impl Pending {
    fn new(path: &Path) -> Self {
        pending().insert(path.to_owned());
        Self(path.to_owned())
    }
}

impl Drop for Pending {
    fn drop(&mut self) {
        pending().remove(&self.0);
    }
}

impl Write for AtomicFile {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let bytes = fault::gate_write(Call::Write, bytes)?;
        match &mut self.to {
            WriteTarget::Replace(temporary, ..) => temporary.as_file_mut().write(bytes),
            WriteTarget::Direct(file) => file.write(bytes),
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        match &mut self.to {
            WriteTarget::Replace(temporary, ..) => temporary.as_file_mut().flush(),
            WriteTarget::Direct(file) => file.flush(),
        }
    }
}

/// Writes a file atomically.
///
/// # Errors
/// Returns an error if the write fails. An existing file is then unchanged.
pub fn write(path: &Path, bytes: &[u8]) -> io::Result<PathBuf> {
    let mut file = AtomicFile::create(path)?;
    file.write_all(bytes)?;
    file.commit()
}

/// Creates a directory and any missing parents.
///
/// # Errors
/// Returns an error if the directory cannot be created.
pub fn create_folder(path: &Path) -> io::Result<()> {
    if path.is_dir() {
        return Ok(());
    }
    fault::gate(Call::Folder)?;
    fs::create_dir_all(path)
}

/// Writes a file that must not exist yet.
///
/// # Errors
/// Returns an error if the file exists or cannot be written.
pub fn write_new(path: &Path, bytes: &[u8]) -> io::Result<()> {
    if fs::symlink_metadata(path).is_ok() {
        return Err(io::ErrorKind::AlreadyExists.into());
    }
    write(path, bytes).map(|_| ())
}

/// Writes a file into `folder` as `stem` followed by `ending`, and returns its path. If a file with other content has
/// that name, this one gets a number: `stem-2`, `stem-3` and so on.
///
/// # Errors
/// Returns an error if the file cannot be written.
pub fn write_numbered(folder: &Path, stem: &str, ending: &str, bytes: &[u8]) -> io::Result<PathBuf> {
    // The parent of a bare file name is empty, and cannot be opened. Joining `.` mends that.
    // Two processes must not both find a name free.
    let _lock = FolderLock::take(&folder.join("."));
    let mut path = folder.join(format!("{stem}{ending}"));
    let mut number = 1;
    while path.exists() && !(path.is_file() && fs::read(&path).is_ok_and(|saved| saved == bytes)) {
        number += 1;
        path = folder.join(format!("{stem}-{number}{ending}"));
    }
    write(&path, bytes).map(|_| path)
}

/// Removes a file.
///
/// # Errors
/// Returns an error if the file cannot be removed.
pub fn remove(path: &Path) -> io::Result<()> {
    fault::gate(Call::Remove)?;
    fs::remove_file(path)
}

/// Renames a file within its directory, replacing any file at `to`.
///
/// # Errors
/// Returns an error if the file cannot be renamed.
pub fn rename(from: &Path, to: &Path) -> io::Result<()> {
    fault::gate(Call::Rename)?;
    fs::rename(from, to)
}

/// Makes the processes that change one folder take turns, until it is dropped.
#[derive(Debug)]
pub struct FolderLock(Option<File>);

impl FolderLock {
    /// Waits for the lock. Where a folder cannot be locked, the change is worth the small risk of going on without.
    pub fn take(folder: &Path) -> Self {
        Self(File::open(folder).ok().filter(|handle| handle.lock().is_ok()))
    }
}

impl Drop for FolderLock {
    fn drop(&mut self) {
        // Closing would not release the lock while a forked run still has the descriptor.
        if let Some(handle) = &self.0 {
            let _ = handle.unlock();
        }
    }
}

/// An append-only file.
#[derive(Debug)]
pub struct AppendFile(File);

impl AppendFile {
    /// Opens a file for appending, creating it if necessary. If the command has read the file, a copy is kept first.
    ///
    /// # Errors
    /// Returns an error if the file cannot be copied or opened.
    pub fn open(path: &Path) -> io::Result<Self> {
        originals::protect_input(path)?;
        Self::open_own(path)
    }

    /// Like [`open`](Self::open), for a log that Squall reads and continues by design.
    pub(crate) fn open_own(path: &Path) -> io::Result<Self> {
        fault::gate(Call::Create)?;
        OpenOptions::new().append(true).create(true).open(path).map(Self)
    }

    /// Appends all of `bytes`.
    ///
    /// # Errors
    /// Returns an error if the write fails. Some bytes may have been written.
    pub fn add(&mut self, bytes: &[u8]) -> io::Result<()> {
        struct Gated<'a>(&'a mut File);
        impl Write for Gated<'_> {
            fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
                self.0.write(fault::gate_write(Call::Write, bytes)?)
            }
            fn flush(&mut self) -> io::Result<()> {
                self.0.flush()
            }
        }
        Gated(&mut self.0).write_all(bytes)
    }

    /// Blocks until the appended data would survive a power loss.
    ///
    /// # Errors
    /// Returns an error if the sync fails.
    pub fn sync(&self) -> io::Result<()> {
        fault::gate(Call::Sync)?;
        self.0.sync_data()
    }

    /// Returns the underlying file, for locking.
    pub fn file(&self) -> &File {
        &self.0
    }
}

/// Removes all uncommitted temporary files. Call this before exiting without running destructors.
pub fn abandon() {
    for path in std::mem::take(&mut *pending()) {
        // Best effort: the process is exiting.
        let _ = fs::remove_file(path);
    }
}

fn pending() -> MutexGuard<'static, BTreeSet<PathBuf>> {
    PENDING.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Makes a rename durable, if the OS supports syncing a directory.
fn sync_folder(target: &Path) {
    let folder = target.parent().filter(|folder| !folder.as_os_str().is_empty());
    if let Ok(folder) = File::open(folder.unwrap_or(Path::new("."))) {
        let _ = folder.sync_all();
    }
}
