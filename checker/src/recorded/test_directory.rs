//! Reads the test directory of another tool: finds the history, the test's name and the verdict of the tool's own
//! checkers.
//!
//! Jepsen (including Maelstrom, which is a Jepsen test) writes `history.edn`, `history.txt` and `jepsen.log` to
//! `store/NAME/TIME/` and links to the latest test. etcd's robustness tests write `client-N/operations.json`.

use crate::history::OwnedValue;
use crate::sort;
use checker_core::history::jepsen;
use std::fs;
use std::io::Read as _;
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};

/// Files that hold the whole history, in order of preference. Each may be compressed.
pub const HISTORIES: [&str; 5] = [
    "history.edn",
    "history.txt",
    "history.json",
    "history.jsonl",
    "jepsen.log",
];

/// Files by which a test is known even if it has left no history.
const OF_A_TEST: [&str; 3] = ["test.jepsen", "test.fressian", "results.edn"];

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
    /// The files that would be preferred, but are empty.
    pub empty: Vec<PathBuf>,
    /// The test's own directory.
    pub folder: PathBuf,
    /// Further files with the whole history, in order of preference.
    pub others: Vec<PathBuf>,
    /// The levels of consistency that the test asks for, by their names in Elle, or `eventual`.
    pub levels: Vec<String>,
}

/// Looks for tests in `folder` and its subdirectories. Of those that a link or their dates tell apart, only the latest
/// counts. It does so even if it has no files with a history, since a verdict on an older one would be taken for its
/// own.
pub fn find_histories(folder: &Path) -> Vec<FoundHistory> {
    search(folder, 0)
}

/// Returns the entries of `folder`, sorted.
fn list(folder: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(folder).into_iter().flatten();
    let mut paths: Vec<PathBuf> = entries.filter_map(|entry| Some(entry.ok()?.path())).collect();
    sort::ascending(&mut paths);
    paths
}

/// Returns those of `paths` that are the file `name`, in any letter case and perhaps compressed.
fn find(paths: &[PathBuf], name: &str) -> Vec<PathBuf> {
    let is_it = |path: &&PathBuf| {
        let own = name_of(path).unwrap_or_default().to_ascii_lowercase();
        matches!(
            own.strip_prefix(name),
            Some("" | ".gz" | ".zst" | ".zstd" | ".xz" | ".bz2")
        ) && path.is_file()
    };
    paths.iter().filter(is_it).cloned().collect()
}

fn search(folder: &Path, depth: usize) -> Vec<FoundHistory> {
    if depth > DEPTH_MAX {
        return Vec::new();
    }
    let has_content = |path: &PathBuf| fs::metadata(path).is_ok_and(|file| file.len() > 0);
    let paths = list(folder);
    let folders: Vec<PathBuf> = paths.iter().filter(|path| path.is_dir()).cloned().collect();
    let mut empty: Vec<PathBuf> = HISTORIES.iter().flat_map(|name| find(&paths, name)).collect();
    let mut files: Vec<PathBuf> = Vec::new();
    let mut others = Vec::new();
    if let Some(whole) = empty.iter().position(has_content) {
        others.extend(empty.drain(whole..).filter(has_content));
        files.push(others.remove(0));
    } else {
        let is_of_client = |path: &&PathBuf| name_of(path).is_some_and(|name| name.starts_with("client-"));
        let clients = folders.iter().filter(is_of_client);
        for file in clients.filter_map(|client| find(&list(client), "operations.json").into_iter().next()) {
            if has_content(&file) { &mut files } else { &mut empty }.push(file);
        }
    }
    let below = |path: &PathBuf| Some(search(path, depth + 1)).filter(|found| !found.is_empty());
    if !files.is_empty() || !empty.is_empty() || OF_A_TEST.iter().any(|name| folder.join(name).is_file()) {
        let real = fs::canonicalize(folder).unwrap_or_else(|_| folder.to_owned());
        let name = find_setting(folder, "name").pop().or_else(|| name_by_folder(&real));
        let levels = match name.as_deref().or(name_of(&real)) {
            Some("broadcast" | "g-set" | "g-counter" | "pn-counter") => vec!["eventual".to_owned()],
            // Maelstrom has this setting in every test, but only these use it.
            Some("txn-list-append" | "txn-rw-register") => find_setting(folder, "consistency-models"),
            _ => Vec::new(),
        };
        // What Jepsen has in `independent` is a part of the test's own history.
        let inner = folders.iter().filter(|path| name_of(path) != Some("independent"));
        let mut found: Vec<FoundHistory> = inner.filter_map(below).flatten().collect();
        found.push(FoundHistory {
            files,
            others,
            levels,
            name,
            recorded: field(&folder.join("results.edn"), "valid?"),
            empty,
            folder: folder.to_owned(),
        });
        return found;
    }
    if let Some(linked) = ["latest", "current"].iter().find_map(|name| below(&folder.join(name))) {
        return linked;
    }
    // Jepsen names the folders in `independent` after their keys, which may be long numbers.
    let is_dated = |path: &&PathBuf| name_of(folder) != Some("independent") && name_of(path).is_some_and(is_time);
    let latest = folders.iter().filter(is_dated).rev().find_map(below);
    let others = folders.iter().filter(|path| !is_dated(path)).filter_map(below);
    others.chain(latest).flatten().collect()
}

/// Returns whether `name` is a date with nothing but a time after it, as `20250131T120000.5Z` and `2025-01-31` are.
fn is_time(name: &str) -> bool {
    let digits: String = name.chars().filter(|letter| !"-_:.+ TZ".contains(*letter)).collect();
    let is_within = |at: usize, range: RangeInclusive<u8>| {
        let number = digits.get(at..at + 2).and_then(|pair| pair.parse().ok());
        number.is_some_and(|number| range.contains(&number))
    };
    digits.bytes().all(|digit| digit.is_ascii_digit())
        && is_within(0, 19..=20)
        && is_within(4, 1..=12)
        && is_within(6, 1..=31)
}

fn name_of(path: &Path) -> Option<&str> {
    path.file_name()?.to_str()
}

/// Extracts `NAME` from `store/NAME/TIME`, where `TIME` starts with the year.
fn name_by_folder(folder: &Path) -> Option<String> {
    let time = name_of(folder)?;
    if time.bytes().take_while(u8::is_ascii_digit).count() >= 8 {
        name_of(folder.parent()?).map(str::to_owned)
    } else {
        None
    }
}

/// Returns the words of a setting of the test, from `test.edn` or from the start of its log.
fn find_setting(folder: &Path, name: &str) -> Vec<String> {
    let stored = read_start(&folder.join("test.edn"), RESULTS_BYTES_MAX).and_then(|text| jepsen::field(&text, name));
    let value = stored.or_else(|| {
        // The test is printed with each setting in a line of its own. As a whole it is not EDN.
        let log = read_start(&folder.join("jepsen.log"), 1 << 18)?;
        let (_, rest) = log.split_once(&format!("\n :{name}"))?;
        jepsen::field(&format!("{{:{name}{}}}", rest.split("\n :").next()?), name)
    });
    let values = match value {
        Some(OwnedValue::List(items)) => items,
        other => Vec::from_iter(other),
    };
    values.into_iter().filter_map(into_word).collect()
}

fn field(path: &Path, name: &str) -> Option<String> {
    into_word(jepsen::field(&read_start(path, RESULTS_BYTES_MAX)?, name)?)
}

fn into_word(value: OwnedValue) -> Option<String> {
    match value {
        OwnedValue::Text(text) | OwnedValue::Other(text) => Some(text),
        _ => None,
    }
}

fn read_start(path: &Path, bytes_max: u64) -> Option<String> {
    let mut bytes = Vec::new();
    fs::File::open(path)
        .ok()?
        .take(bytes_max)
        .read_to_end(&mut bytes)
        .ok()?;
    Some(String::from_utf8_lossy(&bytes).into_owned())
}
