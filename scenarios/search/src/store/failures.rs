//! The directories under `failures/`, one for each signature: their names, and which file a directory stands for when
//! it is given in place of a file.
//!
//! A *signature* is the name of a failure, such as `read-freshness/stale-read`. Its directory may hold a *capsule*,
//! with all inputs of a failing run, and a *trace*, with all its events.

use crate::store::draft::Draft;
use crate::store::trace::TraceReader;
use crate::store::{files, previous};
use simulator::trace::format::TraceHeader;
use squall_base::atomic_file::{self, FolderLock};
use squall_base::file_error::FileError;
use squall_base::originals;
use squall_engine::checker::internal::sort;
use squall_engine::internal::capsule::Capsule;
use std::path::{Path, PathBuf};
use xxhash_rust::xxh3::xxh3_64;

/// The maximum length of a directory name, in bytes. Signatures can contain paths.
const NAME_MAX: usize = 150;

/// Begins the name of a capsule that was set aside.
const SET_ASIDE: &str = "capsule-";

/// The file name of the first failing run's trace.
pub const TRACE: &str = "trace.jsonl.zst";

/// Makes the commands that save failures in `out` take turns, so that no directory gets a mix of their files.
pub fn lock(out: &Path) -> Result<FolderLock, FileError> {
    let folder = out.join("failures");
    files::create_folder(&folder)?;
    Ok(FolderLock::take(&folder))
}

/// Renames the trace, history and summary that an earlier command left in a failure's directory, unless they are of the
/// run whose trace has the header `next`. One property can fail for two reasons, and without shrinking these files are
/// all that the directory has of the earlier one.
pub fn set_aside_run(folder: &Path, next: Option<&TraceHeader>) -> Result<(), FileError> {
    let earlier = read_header(folder);
    if earlier
        .zip(next)
        .is_some_and(|(earlier, next)| has_same_arguments(&earlier, next))
    {
        return Ok(());
    }
    previous::rename(folder, &[TRACE, "history.jsonl", previous::SUMMARY, STORY, PAGE])
}

fn read_header(folder: &Path) -> Option<TraceHeader> {
    let path = Some(folder.join(TRACE)).filter(|path| path.is_file())?;
    Some(TraceReader::open(&path).ok()?.header().clone())
}

/// Returns whether one command line gives both runs. The code may have been edited in between.
fn has_same_arguments(one: &TraceHeader, other: &TraceHeader) -> bool {
    let (Some(run), Some(other_run)) = (&one.run, &other.run) else {
        return false;
    };
    let keys = ["name", "set", "bug", "program", "system", "options"];
    one.seed == other.seed && keys.iter().all(|key| run[key] == other_run[key])
}

/// Renames the capsule that an earlier command left in a failure's directory, unless it `is_current`.
///
/// The directory stands for its capsule, and one property can fail for two reasons. So the capsule of an earlier bug
/// must neither stay in place nor be overwritten.
pub fn set_aside_capsule(folder: &Path, is_current: impl FnOnce(&Capsule) -> bool) -> Result<(), FileError> {
    let path = folder.join("capsule.json");
    let (stem, text) = match files::read_earlier_capsule(&path) {
        Some(earlier) if is_current(&earlier) => return Ok(()),
        Some(earlier) => {
            let bug = earlier.bug.map_or("unplanted", |bug| bug.id);
            let stem = folder_name(&format!("{SET_ASIDE}{bug}-{}", earlier.origin.seed));
            (stem, earlier.to_json().into_bytes())
        }
        // Another program may have written it, with a system or a planted bug that this one lacks.
        None if path.is_file() => {
            let bytes = std::fs::read(&path).map_err(|error| FileError::unreadable(&path, error))?;
            (format!("{SET_ASIDE}other"), bytes)
        }
        None => return Ok(()),
    };
    let saved = atomic_file::write_numbered(folder, &stem, ".json", &text);
    saved.map_err(|error| FileError::not_creatable(&folder.join(stem), error))?;
    // The others can be made again from the capsule. Another command may have removed any of them already.
    for name in [SHRUNK_HISTORY, STORY, PAGE, "capsule.json"] {
        let _ = atomic_file::remove(&folder.join(name));
    }
    Ok(())
}

fn is_same_run(one: &Capsule, other: &Capsule) -> bool {
    one.bug == other.bug && one.outcome.digest == other.outcome.digest
}

/// Copies the files in a failure's directory to `to`.
pub fn copy(from: &Path, to: &Path) -> Result<(), FileError> {
    files::create_folder(to)?;
    let _lock = to.parent().map(FolderLock::take);
    if !originals::is_same_file(from, to) {
        set_aside_run(to, read_header(from).as_ref())?;
    }
    let next = files::read_earlier_capsule(&from.join("capsule.json"));
    set_aside_capsule(to, |earlier| next.is_some_and(|next| is_same_run(earlier, &next)))?;
    let unreadable = |error| FileError::Unreadable {
        path: from.to_owned(),
        error,
    };
    for entry in std::fs::read_dir(from).map_err(unreadable)? {
        let path = entry.map_err(unreadable)?.path();
        if path.is_file()
            && let Some(name) = path.file_name()
            // Both directories may have files of earlier failures, under the same names.
            && !name.to_str().is_some_and(|name| name.starts_with(SET_ASIDE) || previous::is_kept(name))
        {
            let mut file = std::fs::File::open(&path).map_err(unreadable)?;
            Draft::create(&to.join(name))?.copy(&mut file)?;
        }
    }
    Ok(())
}

/// Sets aside the trace and the summary in a failure's directory, unless that has this `capsule` already, or a trace
/// with its `header`. This is for a command that saves only a capsule, and does not go on with the earlier finding.
pub fn set_aside_other_run(
    out: &Path,
    signature: &str,
    capsule: &Capsule,
    header: Option<&TraceHeader>,
) -> Result<(), FileError> {
    let folder = folder_of(out, signature);
    let _lock = lock(out)?;
    let earlier = files::read_earlier_capsule(&folder.join("capsule.json"));
    if earlier.is_some_and(|earlier| is_same_run(&earlier, capsule)) {
        return Ok(());
    }
    set_aside_run(&folder, header)
}

/// Writes the capsule of a run into the directory for its signature, and returns the file's path.
pub fn write_capsule(out: &Path, signature: &str, capsule: &Capsule) -> Result<PathBuf, FileError> {
    let path = folder_of(out, signature);
    files::create_folder(&path)?;
    let _lock = lock(out)?;
    set_aside_capsule(&path, |earlier| is_same_run(earlier, capsule))?;
    Draft::create(&path.join("capsule.json"))?.write_capsule(capsule)
}

/// Converts a signature to a directory name.
pub fn folder_name(signature: &str) -> String {
    // Some systems forbid colons in file names, and colons separate the entries of path lists.
    let readable = signature.replace('/', "--").replace(':', "-");
    let mut name: String = readable
        .chars()
        .map(|c| {
            if c.is_ascii_alphanumeric() || "._-".contains(c) {
                c
            } else {
                '_'
            }
        })
        .take(NAME_MAX)
        .collect();
    // If characters were replaced or cut off, two signatures could get the same name, so append a 32-bit hash.
    if name != readable {
        let mark = format!("-{:08x}", xxh3_64(signature.as_bytes()) >> 32);
        name.truncate(NAME_MAX - mark.len());
        name += &mark;
    }
    // `.` and `..` are not valid names, and a hidden directory would be overlooked.
    if name.starts_with('.') {
        format!("_{name}")
    } else {
        name
    }
}

/// Returns the directory under `out` that holds the files of a failure.
pub fn folder_of(out: &Path, signature: &str) -> PathBuf {
    out.join("failures").join(folder_name(signature))
}

/// The files to look for in a failure directory, most useful first.
const FILES: [&str; 2] = ["capsule.json", "trace.jsonl"];

fn find_best_file(folder: &Path) -> Option<PathBuf> {
    FILES.iter().find_map(|name| files::find(folder, name))
}

/// Returns the capsule or trace that `path` stands for. A user may name the file itself, its directory, or the
/// directory or `results.json` of a sweep with exactly one failure.
pub fn file_of(path: PathBuf) -> Result<PathBuf, String> {
    // A sweep's results file is next to its `failures` directory.
    let folder = match path.file_name() {
        Some(name) if name == "results.json" => path.parent().unwrap_or(Path::new(".")).join("failures"),
        _ => path.clone(),
    };
    if !folder.is_dir() {
        return Ok(path);
    }
    if let Some(file) = find_best_file(&folder) {
        return Ok(file);
    }
    // This is not the directory of one failure. It is a sweep's directory, or the `failures` directory in that.
    let failures = folder.join("failures");
    let mut kept = failures_in(if failures.is_dir() { &failures } else { &folder });
    match kept.len() {
        0 => Err("no failure is saved in this directory: name a trace or a capsule".to_owned()),
        1 => Ok(kept.remove(0)),
        count => {
            let shown: Vec<String> = kept.iter().take(3).map(|file| file.display().to_string()).collect();
            let more = if count > shown.len() { ", …" } else { "" };
            Err(format!(
                "{count} failures are saved there; name one: {}{more}",
                shown.join(", ")
            ))
        }
    }
}

/// Returns the best file of each failure under a directory, sorted by name.
fn failures_in(folder: &Path) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(folder).into_iter().flatten().flatten();
    let mut files: Vec<PathBuf> = entries.filter_map(|entry| find_best_file(&entry.path())).collect();
    sort::ascending(&mut files);
    files
}

/// Returns the current capsule of each failure under `out`.
pub(crate) fn list_capsules(out: &Path) -> Vec<PathBuf> {
    let mut files = failures_in(&out.join("failures"));
    files.retain(|file| {
        file.file_name()
            .is_some_and(|name| name.to_string_lossy().starts_with("capsule.json"))
    });
    files
}

/// The file name of the shrunk run's history.
pub const SHRUNK_HISTORY: &str = "shrunk-history.jsonl";

/// The file name of the story next to a trace.
pub const STORY: &str = "explained.txt";

/// The file name of the HTML page next to a trace.
pub const PAGE: &str = "view.html";

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_folder_stands_for_the_one_failure_in_it() {
        let dir = tempfile::tempdir().unwrap();
        let of = |name: &str| dir.path().join("failures").join(name);
        std::fs::create_dir_all(of("a")).unwrap();
        std::fs::write(of("a").join("trace.jsonl.zst"), "").unwrap();
        std::fs::write(dir.path().join("results.json"), "").unwrap();
        let trace = of("a").join("trace.jsonl.zst");
        for path in [
            dir.path().to_owned(),
            dir.path().join("failures"),
            of("a"),
            dir.path().join("results.json"),
        ] {
            assert_eq!(file_of(path.clone()), Ok(trace.clone()), "{}", path.display());
        }
        assert_eq!(file_of(trace.clone()), Ok(trace.clone()));
        std::fs::write(of("a").join("capsule.json"), "").unwrap();
        assert_eq!(file_of(dir.path().to_owned()), Ok(of("a").join("capsule.json")));
        std::fs::create_dir_all(of("b")).unwrap();
        std::fs::write(of("b").join("trace.jsonl"), "").unwrap();
        let refused = file_of(dir.path().to_owned()).unwrap_err();
        assert!(
            refused.starts_with("2 failures are saved there; name one: "),
            "{refused}"
        );
        assert!(file_of(tempfile::tempdir().unwrap().path().to_owned()).is_err());
    }

    #[test]
    fn a_folder_name_stays_in_its_folder() {
        assert_eq!(
            folder_name("panic/raft-core/src/raft.rs:12"),
            "panic--raft-core--src--raft.rs-12"
        );
        assert_eq!(folder_name("../../etc"), "_..--..--etc");
        assert!(folder_name("a b\0c").starts_with("a_b_c-"));
        assert_ne!(folder_name("a b"), folder_name("a_b"));
        assert_ne!(folder_name("a b"), folder_name("a\tb"));
        assert_eq!(folder_name(&"x".repeat(1000)).len(), NAME_MAX);
    }
}
