//! Keeps what has been read from a file for the life of the process, so that a sweep parses each file once.

use std::collections::BTreeMap;
use std::fs::Metadata;
use std::os::unix::fs::MetadataExt;
use std::sync::{Arc, Mutex, PoisonError};

/// With more entries, those that nobody uses are dropped. Each may hold a file descriptor.
const ENTRIES_MAX: usize = 256;

/// What tells one version of a file from the next.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct Version {
    inode: u64,
    pub(crate) len: u64,
    modified: (i64, i64),
}

impl Version {
    pub(crate) fn of(metadata: &Metadata) -> Self {
        Self {
            inode: metadata.ino(),
            len: metadata.len(),
            modified: (metadata.mtime(), metadata.mtime_nsec()),
        }
    }
}

/// The newest version of each path.
pub(crate) struct Cache<T> {
    entries: Mutex<BTreeMap<String, (Version, Arc<T>)>>,
}

impl<T> Cache<T> {
    pub(crate) const fn new() -> Self {
        Self {
            entries: Mutex::new(BTreeMap::new()),
        }
    }

    /// Returns the entry for a regular file. `read` runs under the cache's lock, and so must be quick.
    pub(crate) fn get_or_read(&self, path: &str, read: fn(&str) -> Option<T>) -> Option<Arc<T>> {
        // To open a named pipe would block.
        let metadata = std::fs::metadata(squall_base::spelling::to_path(path));
        let metadata = metadata.ok().filter(Metadata::is_file)?;
        let version = Version::of(&metadata);
        let mut entries = self.entries.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some((cached, entry)) = entries.get(path)
            && *cached == version
        {
            return Some(Arc::clone(entry));
        }
        if entries.len() >= ENTRIES_MAX {
            entries.retain(|_, (_, entry)| Arc::strong_count(entry) > 1);
        }
        let entry = Arc::new(read(path)?);
        entries.insert(path.to_owned(), (version, Arc::clone(&entry)));
        Some(entry)
    }
}
