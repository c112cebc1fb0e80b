//! Hides what differs between two checkouts or installations of the same files: times, the umask, and caches.
//!
//! It applies where a node has [mounts](super::mounts), to the real files outside the system's folders.

use std::fs::Metadata;
use std::os::unix::fs::MetadataExt;

/// 2000-01-01, in seconds since 1970. Zip archives cannot hold a time before 1980.
const MODIFIED: u64 = 946_684_800;
/// The folders that a program leaves beside its sources when it runs outside the simulation.
const CACHES: [&str; 2] = ["__pycache__", ".pytest_cache"];

/// Returns whether a path lies in Python's library or in an installed package. Those keep their caches, since to
/// compile them at each start would take seconds.
fn is_installed_python(path: &str) -> bool {
    ["/site-packages/", "/dist-packages/", "/lib/python", "/lib/pypy"]
        .iter()
        .any(|part| path.contains(part))
}

pub(super) fn is_cache(path: &str) -> bool {
    path.split('/').any(|name| CACHES.contains(&name)) && !is_installed_python(path)
}

/// Returns the time of a file's last change that a node sees, in seconds since 1970.
pub(super) fn find_time(path: &str, metadata: &Metadata) -> u64 {
    // Python uses a cache only if that has the time of its source.
    if path.ends_with(".py") && is_installed_python(path) {
        return metadata.mtime().try_into().unwrap_or(0);
    }
    MODIFIED
}

pub(super) fn show_mode(metadata: &Metadata) -> u32 {
    if metadata.is_dir() {
        return libc::S_IFDIR | 0o755;
    }
    // A private file stays private, because servers refuse a key that others can read.
    metadata.mode() & (libc::S_IFMT | 0o755) | 0o200
}
