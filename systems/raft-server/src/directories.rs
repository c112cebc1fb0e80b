//! Creates the directory of a server's data so that a power cut cannot take it away.

use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::path::Path;

/// Creates `directory` and its missing parents.
pub(crate) fn create(directory: &Path) -> io::Result<()> {
    create_with(directory, |parent| File::open(parent)?.sync_all())
}

/// Syncs every parent, since one that exists may come from a process that was killed before it could sync.
pub(crate) fn create_with(directory: &Path, mut sync: impl FnMut(&Path) -> io::Result<()>) -> io::Result<()> {
    fs::create_dir_all(directory)?;
    for parent in directory.canonicalize()?.ancestors().skip(1) {
        match sync(parent) {
            // It is somebody else's, or on a file system that takes no writes, so the server has made nothing in it.
            Err(error)
                if matches!(
                    error.kind(),
                    ErrorKind::PermissionDenied | ErrorKind::InvalidInput | ErrorKind::ReadOnlyFilesystem
                ) => {}
            result => result?,
        }
    }
    Ok(())
}
