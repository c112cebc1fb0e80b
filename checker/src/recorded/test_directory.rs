//! Reads the test directory of another tool: finds the history, the test's name and the verdict of the tool's own
//! checkers.
//!
//! Jepsen (including Maelstrom, which is a Jepsen test) writes `history.edn`, `history.txt` and `jepsen.log` to
//! `store/NAME/TIME/` and links to the latest test. etcd's robustness tests write `client-N/operations.json`.

use crate::history::{OwnedValue, jepsen};
use std::fs;
use std::io::Read as _;
use std::path::{Path, PathBuf};

/// Files that hold the whole history, in order of preference.
pub const HISTORIES: [&str; 3] = ["history.edn", "history.txt", "jepsen.log"];

/// The maximum directory depth of the history: `store`, the name, the time.
const DEPTH_MAX: usize = 3;

/// The maximum number of bytes read from `results.edn` and `test.edn`.
const RESULTS_BYTES_MAX: u64 = 16 << 20;

/// A history in a test directory, and what the directory says about it.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct FoundHistory {
    /// The files that make up the history.
    pub files: Vec<PathBuf>,
    /// The test's name.
    pub name: Option<String>,
    /// The verdict of the recording tool's own checkers.
    pub recorded: Option<String>,
}

/// Looks for a history in `folder` and in its latest subdirectories.
pub fn find_history(folder: &Path) -> Option<FoundHistory> {
    search(folder, 0)
}

fn search(folder: &Path, depth: usize) -> Option<FoundHistory> {
    let has_content = |path: &PathBuf| fs::metadata(path).is_ok_and(|file| file.is_file() && file.len() > 0);
    let whole = HISTORIES.iter().map(|name| folder.join(name)).find(has_content);
    let mut folders: Vec<PathBuf> = fs::read_dir(folder)
        .ok()?
        .filter_map(|entry| Some(entry.ok()?.path()))
        .filter(|path| path.is_dir())
        .collect();
    folders.sort();
    let files: Vec<PathBuf> = match whole {
        Some(whole) => vec![whole],
        None => folders
            .iter()
            .filter(|path| name_of(path).is_some_and(|name| name.starts_with("client-")))
            .map(|path| path.join("operations.json"))
            .filter(has_content)
            .collect(),
    };
    if !files.is_empty() {
        let results = folder.join("results.edn");
        let folder = fs::canonicalize(folder).unwrap_or_else(|_| folder.to_owned());
        return Some(FoundHistory {
            files,
            name: field(&folder.join("test.edn"), "name").or_else(|| name_by_folder(&folder)),
            recorded: field(&results, "valid?"),
        });
    }
    if depth == DEPTH_MAX {
        return None;
    }
    let latest = ["latest", "current"].iter().map(|name| folder.join(name));
    let latest = latest.filter(|path| path.is_dir());
    latest
        .chain(folders.into_iter().rev())
        .find_map(|path| search(&path, depth + 1))
}

fn name_of(path: &Path) -> Option<&str> {
    path.file_name()?.to_str()
}

/// Extracts `NAME` from `store/NAME/TIME`, where `TIME` starts with the year.
fn name_by_folder(folder: &Path) -> Option<String> {
    let is_time = |name: &str| name.len() >= 8 && name.as_bytes()[..8].iter().all(u8::is_ascii_digit);
    let time = name_of(folder)?;
    if is_time(time) {
        name_of(folder.parent()?).map(str::to_owned)
    } else {
        None
    }
}

fn field(path: &Path, name: &str) -> Option<String> {
    let mut text = String::new();
    let file = fs::File::open(path).ok()?;
    file.take(RESULTS_BYTES_MAX).read_to_string(&mut text).ok()?;
    match jepsen::field(&text, name)? {
        OwnedValue::Text(text) | OwnedValue::Other(text) => Some(text),
        _ => None,
    }
}
