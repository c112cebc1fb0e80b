//! Reads the test directory of another tool: finds the history, the test's name and the verdict of the tool's own
//! checkers.
//!
//! Jepsen (including Maelstrom, which is a Jepsen test) writes `history.edn`, `history.txt` and `jepsen.log` to
//! `store/NAME/TIME/` and links to the latest test. etcd's robustness tests write `client-N/operations.json`.

use std::fs;
use std::io::{BufRead, BufReader, Read};
use std::path::{Path, PathBuf};

use checker::history::{Format, History, HistoryError, Keys, OwnedValue, jepsen};
use schemars::JsonSchema;
use serde::Serialize;

use crate::error::CliError;

/// Files that hold the whole history, in order of preference.
const HISTORIES: [&str; 3] = ["history.edn", "history.txt", "jepsen.log"];

/// The maximum directory depth of the history: `store`, the name, the time.
const DEPTH_MAX: usize = 3;

/// The maximum number of bytes read from `results.edn` and `test.edn`.
const RESULTS_BYTES_MAX: u64 = 16 << 20;

/// The contents of a test directory.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
pub(super) struct TestDirectory {
    /// The files that make up the history.
    pub(super) files: Vec<PathBuf>,
    /// The test's name; null if unknown.
    pub(super) name: Option<String>,
    /// The verdict of the recording tool's own checkers: `true`, `false` or `unknown`; null if there is none.
    pub(super) recorded: Option<String>,
}

/// Looks for a history in `folder`.
pub(super) fn find(folder: &Path) -> Result<TestDirectory, CliError> {
    in_folder(folder, 0).ok_or_else(|| {
        CliError::Usage(format!(
            "{}: this directory holds no history: neither {} nor client-*/operations.json is in it, or in its latest \
             subdirectory; name the file",
            folder.display(),
            HISTORIES.join(", ")
        ))
    })
}

fn in_folder(folder: &Path, depth: usize) -> Option<TestDirectory> {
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
        return Some(TestDirectory {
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
        .find_map(|path| in_folder(&path, depth + 1))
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

impl TestDirectory {
    /// Reads the history.
    pub(super) fn read(&self, keys: Keys) -> Result<(History, Format), CliError> {
        let mut whole: Box<dyn BufRead> = Box::new(std::io::empty());
        for path in &self.files {
            let file = fs::File::open(path).map_err(|error| CliError::History {
                path: path.display().to_string(),
                error: Box::new(HistoryError::Io(error)),
            })?;
            whole = Box::new(whole.chain(BufReader::new(file)));
        }
        History::read_with(whole, keys).map_err(|error| CliError::History {
            path: self.shown(),
            error: Box::new(error),
        })
    }

    /// Describes the files for messages.
    pub(super) fn shown(&self) -> String {
        match &self.files[..] {
            [only] => only.display().to_string(),
            [first, others @ ..] => format!("{} and {} more", first.display(), others.len()),
            [] => String::new(),
        }
    }

    /// Describes whether the verdict with exit code `code` matches the recorded one. Returns `None` if none was
    /// recorded.
    pub(super) fn compared(&self, code: u8) -> Option<String> {
        use crate::exit::PASSED;
        use squall_engine::verdict::FailureKind::Safety;
        let recorded = self.recorded.as_deref()?;
        let words = match recorded {
            "true" => "valid",
            "false" => "not valid",
            _ => "unknown",
        };
        let agrees = match recorded {
            "true" => code == PASSED,
            "false" => code == Safety.exit_code(),
            _ => return Some(format!("recorded verdict: {words}")),
        };
        Some(if agrees {
            format!("recorded verdict: {words}, and so is this one")
        } else {
            format!(
                "recorded verdict: {words}, which differs from this one; the recorder may have checked a different \
                 property"
            )
        })
    }
}
