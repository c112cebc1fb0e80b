//! Keeps what an earlier command has left in an output directory, before a new one writes files of the same names.
//!
//! `trace.jsonl.zst` becomes `trace.previous.jsonl.zst`, the next one `trace.previous.2.jsonl.zst`, and so on. Files
//! that belong together get the same number.

use crate::input::open_file;
use crate::store::draft::Draft;
use crate::store::files;
use serde_json::Value;
use squall_base::atomic_file;
use squall_base::file_error::FileError;
use squall_base::notices::Notices;
use std::path::{Path, PathBuf};

const MARK: &str = ".previous.";
pub(super) const SUMMARY: &str = "summary.md";
const RESULTS: &str = "results.json";

/// Returns whether a file of this name was kept from an earlier command.
pub(super) fn is_kept(name: &str) -> bool {
    name.contains(MARK)
}

/// Returns the path of each of the `names` that is a file in `folder`, and a free path at which to keep it.
fn plan(folder: &Path, names: &[&str]) -> Vec<(PathBuf, PathBuf)> {
    let mut mark = MARK.to_owned();
    let mut number = 1;
    while names
        .iter()
        .any(|name| locate(folder, name, &mark).symlink_metadata().is_ok())
    {
        number += 1;
        mark = format!("{MARK}{number}.");
    }
    let paths = names
        .iter()
        .map(|name| (folder.join(name), locate(folder, name, &mark)));
    paths.filter(|(path, _)| path.is_file()).collect()
}

fn locate(folder: &Path, name: &str, mark: &str) -> PathBuf {
    folder.join(name.replacen('.', mark, 1))
}

/// Renames those of the `names` that are in `folder`. A summary among them then names the others by their new names.
pub(super) fn rename(folder: &Path, names: &[&str]) -> Result<(), FileError> {
    let renames = plan(folder, names);
    for (path, kept) in &renames {
        atomic_file::rename(path, kept).map_err(|error| FileError::not_creatable(kept, error))?;
    }
    if let Some((_, summary)) = renames.iter().find(|(path, _)| path.ends_with(SUMMARY))
        && let Ok(mut text) = std::fs::read_to_string(summary)
    {
        for (path, kept) in &renames {
            text = text.replace(&name_in_path(path), &name_in_path(kept));
        }
        Draft::create(summary)?.write(|out| out.write_all(text.as_bytes()))?;
    }
    Ok(())
}

/// Returns the end of a path, as in `/history.jsonl`. Without the slash, it would match `shrunk-history.jsonl` too.
fn name_in_path(path: &Path) -> String {
    format!("/{}", path.file_name().unwrap_or_default().display())
}

/// Deals with the results in `out` before the `next` ones take their place. They and their page are kept if they have a
/// failure that the next ones lack. A notice says what becomes of them, unless they are those of the same runs.
///
/// # Errors
/// Fails if they must be kept and cannot be.
pub fn make_way_for_results(out: &Path, next: &Value, notices: &dyn Notices) -> Result<(), FileError> {
    let path = out.join(RESULTS);
    if !path.is_file() {
        return Ok(());
    }
    let text = files::read_results(&path).ok();
    let earlier: Option<Value> = text.and_then(|text| serde_json::from_str(&text).ok());
    let failures = list_failures(next);
    // Results that cannot be read may have any failure.
    if let Some(earlier) = earlier.filter(|earlier| list_failures(earlier).iter().all(|it| failures.contains(it))) {
        if ["code", "scenarios"].iter().any(|key| earlier[key] != next[key]) {
            let path = path.display();
            notices.notice(&format_args!("{path} is replaced: it had no other failure"));
        }
        return Ok(());
    }
    // They are copied, so that `results.json` is never missing.
    for (path, kept) in plan(out, &[RESULTS, "report.html"]) {
        Draft::create(&kept)?.copy(&mut open_file(&path)?)?;
        let [path, kept] = [path.display(), kept.display()];
        notices.notice(&format_args!("{path} is from another sweep: kept as {kept}"));
    }
    Ok(())
}

/// Returns what identifies each failure in a sweep's results, which may be those of any release.
fn list_failures(results: &Value) -> Vec<[&Value; 3]> {
    let mut failures = Vec::new();
    for list in ["failures", "beyond", "known"] {
        for failure in results[list].as_array().into_iter().flatten() {
            failures.push([&failure["signature"], &failure["run"], &failure["seed"]]);
        }
    }
    failures
}
