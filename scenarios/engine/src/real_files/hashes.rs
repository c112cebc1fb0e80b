//! Hashes real files, and finds those of a capsule that are no longer as its run read them.

use super::record::RealFile;
use serde::Serialize;
use squall_base::{plain, regular_file, spelling};
use std::collections::BTreeMap;
use std::io::{self, BufRead, BufReader, ErrorKind, Read};
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, UNIX_EPOCH};

/// How much of a file is hashed. A capsule may name a sparse file of any size.
const HASHED_BYTES_MAX: u64 = 4 << 30;
const BUFFER_BYTES: usize = 64 << 10;

/// A real file that is no longer as a capsule's run read it.
#[derive(Debug, PartialEq, Eq, Serialize)]
pub struct ChangedFile {
    /// The path as the capsule has it, which may be any text.
    pub path: String,
    /// What has become of the file.
    pub change: Change,
}

/// What has become of a real file, with the likelier causes of another run first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Change {
    /// It has another content, or is no regular file any more.
    Changed,
    /// Nothing has its path.
    Gone,
    /// The recorded run did not find it.
    New,
    /// It cannot be read, so it may or may not have changed.
    Unreadable,
    /// It has other permissions.
    Mode,
    /// It has another time of modification.
    Time,
    /// Only one of the two runs has found its name in a listing. Neither has used it.
    Listed,
}

impl Change {
    /// Returns whether most runs are the same in spite of it.
    pub(super) fn is_minor(self) -> bool {
        self >= Self::Mode
    }
}

impl ChangedFile {
    /// Returns a line for the user. It is a mere note if the replay's events are the recorded ones all the same.
    pub fn describe(&self, is_run_same: bool) -> String {
        let change = match self.change {
            Change::Changed => ", which the recorded run read, has changed",
            Change::Gone => ", which the recorded run read, is gone",
            Change::New => " is new: the recorded run did not find it",
            Change::Unreadable => ", which the recorded run read, cannot be read",
            Change::Mode => " has other permissions than in the recorded run",
            Change::Time => " has another time of modification than in the recorded run",
            Change::Listed => " is in the listing of its folder in only one of the two runs",
        };
        weigh(
            &format!("the real file {}{change}", plain::line(&self.path)),
            is_run_same,
        )
    }
}

/// Says what a fact means for a replay.
pub(super) fn weigh(fact: &str, is_run_same: bool) -> String {
    if is_run_same {
        format!("note: {fact}; the events are the same")
    } else {
        format!("{fact}; that may be why the run differs")
    }
}

/// Returns those of a capsule's real files that are no longer as they were.
pub fn find_changes(recorded: &[RealFile]) -> Vec<ChangedFile> {
    let mut changes = Vec::new();
    for file in recorded {
        let change = match hash_file(&file.path) {
            Ok(Some(hash)) if hash == file.blake3 => continue,
            Ok(_) => Change::Changed,
            Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) => Change::Gone,
            Err(_) => Change::Unreadable,
        };
        let path = file.path.clone();
        changes.push(ChangedFile { path, change });
    }
    changes
}

/// What tells one content of a file from another without reading it.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Version {
    path: String,
    bytes: u64,
    /// Since 1970.
    modified: Option<Duration>,
}

/// Returns the hash of a file in hexadecimal, or `None` if it is no regular file.
pub(super) fn hash_file(path: &str) -> io::Result<Option<String>> {
    // A shrinker seals many capsules, all with the same large files.
    static KNOWN: Mutex<BTreeMap<Version, String>> = Mutex::new(BTreeMap::new());
    let Some(file) = regular_file::open(&spelling::to_path(path))? else {
        return Ok(None);
    };
    let metadata = file.metadata()?;
    let version = Version {
        path: path.to_owned(),
        bytes: metadata.len(),
        modified: metadata.modified()?.duration_since(UNIX_EPOCH).ok(),
    };
    // It stays locked while the file is read, so that no other thread does the same work.
    let mut known = KNOWN.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(hash) = known.get(&version) {
        return Ok(Some(hash.clone()));
    }
    // The files of /proc pass for regular, and some never end, or lose what is read. Their size is 0.
    let hash = hash_content(file.take(version.bytes.min(HASHED_BYTES_MAX)))?;
    known.insert(version, hash.clone());
    Ok(Some(hash))
}

fn hash_content(content: impl Read) -> io::Result<String> {
    let mut content = BufReader::with_capacity(BUFFER_BYTES, content);
    let mut hasher = blake3::Hasher::new();
    loop {
        let bytes = content.fill_buf()?;
        if bytes.is_empty() {
            return Ok(hasher.finalize().to_string());
        }
        hasher.update(bytes);
        let count = bytes.len();
        content.consume(count);
    }
}
