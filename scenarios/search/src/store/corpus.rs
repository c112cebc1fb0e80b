//! A corpus: a directory with the smallest known capsule of each failure.
//!
//! A *capsule* is a file with all inputs of one run and the outcome to expect. Its size is the run's number of events.

use crate::error::LoadError;
use crate::input::{Input, Kind};
use crate::store::draft::Draft;
use crate::store::{failures, files};
use squall_base::atomic_file;
use squall_base::file_error::FileError;
use squall_engine::capsule::{Capsule, Expectation, Outcome, compare};
use squall_engine::checker::sort;
use squall_engine::run::RunOptions;
use std::fmt::Write as _;
use std::fs;
use std::path::{Path, PathBuf};

/// A capsule in the corpus.
pub struct CorpusEntry {
    /// The file.
    pub path: PathBuf,
    /// Its contents.
    pub capsule: Capsule,
}

impl CorpusEntry {
    /// Returns the key that identifies the capsule's failure.
    fn failure(&self) -> (Option<&str>, Option<&str>, Expectation) {
        let bug = self.capsule.bug.map(|bug| bug.id);
        (bug, self.capsule.signature(), self.capsule.outcome.verdict)
    }

    /// Returns whether the corpus needs only one of these two capsules.
    fn duplicates(&self, other: &Self) -> bool {
        // Two fixed bugs may have had one signature, and each needs its own run to show that it is back.
        let guards_another_fix = self.capsule.outcome.verdict == Expectation::Pass
            && self.capsule.outcome.digest != other.capsule.outcome.digest;
        self.failure() == other.failure() && !guards_another_fix
    }

    /// Returns whether the capsule expects this failure with this planted bug, and still reproduces it.
    pub fn shows(&self, bug: Option<&str>, signature: &str) -> bool {
        self.failure() == (bug, Some(signature), Expectation::Fail)
            && compare(&self.capsule, RunOptions::default()).0.outcome == Outcome::Reproduced
    }

    fn events(&self) -> u64 {
        self.capsule.outcome.events
    }

    /// Returns how the run ends now, if the capsule is *stale*: it expects a failure and does not reproduce it.
    fn find_change(&self) -> Option<Outcome> {
        if self.capsule.outcome.verdict == Expectation::Pass {
            return None;
        }
        let (comparison, _) = compare(&self.capsule, RunOptions::default());
        Some(comparison.outcome).filter(|outcome| *outcome != Outcome::Reproduced)
    }

    /// Returns the file's name.
    pub fn name(&self) -> String {
        self.path.file_name().unwrap_or_default().display().to_string()
    }
}

/// Reads all capsules in a directory, sorted by name.
pub fn read_entries(dir: &Path) -> Result<Vec<CorpusEntry>, LoadError> {
    let unreadable = |error| FileError::Unreadable {
        path: dir.to_owned(),
        error,
    };
    let mut paths = Vec::new();
    for entry in fs::read_dir(dir).map_err(unreadable)? {
        let path = entry.map_err(unreadable)?.path();
        if is_entry(&path) {
            paths.push(path);
        }
    }
    sort::ascending(&mut paths);
    let mut entries = Vec::new();
    for path in paths {
        let capsule = files::read_capsule(&path)?;
        entries.push(CorpusEntry { path, capsule });
    }
    Ok(entries)
}

/// Returns whether a file in a corpus is one of its capsules.
fn is_entry(path: &Path) -> bool {
    /// The endings of copies that an editor or a person has set aside. They are neither replayed nor pruned.
    const SET_ASIDE: [&str; 6] = ["~", ".bak", ".old", ".orig", ".off", ".disabled"];
    // Any `.json` file counts, whatever it holds. If a damaged capsule were skipped, the corpus would pass without it.
    if files::is_named_json(path) {
        return true;
    }
    let name = path.file_name().unwrap_or_default().to_string_lossy().to_lowercase();
    if name.starts_with('.') || SET_ASIDE.iter().any(|ending| name.ends_with(ending)) || !path.is_file() {
        return false;
    }
    name.contains(".capsule.json") || Input::open(path).is_ok_and(|input| input.kind() == Some(Kind::Capsule))
}

/// Reads a capsule and runs it. Fails unless the run ends as the capsule expects, which `expect_pass` sets to a pass.
fn read_and_verify(path: &Path, expect_pass: bool) -> Result<Capsule, LoadError> {
    let mut capsule = files::read_capsule(path)?;
    if expect_pass {
        capsule.outcome.verdict = Expectation::Pass;
    }
    let (comparison, report) = compare(&capsule, RunOptions::default());
    let failed_as = report.failure.as_ref().map(|failure| failure.signature.as_str());
    let ends_as_expected = match capsule.outcome.verdict {
        Expectation::Pass => failed_as.is_none(),
        Expectation::Fail => comparison.outcome == Outcome::Reproduced,
    };
    if !ends_as_expected {
        let expected = match capsule.outcome.verdict {
            Expectation::Pass => "pass".to_owned(),
            Expectation::Fail => format!("fail as {}", capsule.signature().unwrap_or("recorded")),
        };
        let now = match failed_as {
            None => "it passes now. If the bug is mended, add it with --expect-pass".to_owned(),
            Some(signature) => {
                format!("it fails as {signature}. Fix that bug first, or add a capsule that expects this failure")
            }
        };
        let what = format!("it does not end as expected, so it is not added: it should {expected}, but {now}");
        return Err(FileError::bad(path, what).into());
    }
    Ok(capsule)
}

/// Copies capsules into a corpus, except those for which it has a smaller one that is not stale. Returns a line about
/// each. With `expect_pass`, the copies expect their runs to pass.
///
/// # Errors
/// Fails, before anything is added, if a capsule is invalid or does not end as expected.
pub fn add(capsules: &[PathBuf], dir: &Path, expect_pass: bool) -> Result<String, LoadError> {
    files::create_folder(dir)?;
    let mut existing = read_entries(dir)?;
    let mut text = String::new();
    // Read and replay all capsules before adding any.
    let mut verified = Vec::new();
    for path in capsules {
        verified.push((path, read_and_verify(path, expect_pass)?));
    }
    for (path, capsule) in verified {
        let safe_name = failures::folder_name(&name_of(&capsule));
        let mut entry = CorpusEntry {
            path: dir.join(safe_name + ".capsule.json"),
            capsule,
        };
        let smaller = existing
            .iter()
            .find(|kept| kept.duplicates(&entry) && kept.events() <= entry.events() && kept.find_change().is_none());
        if let Some(kept) = smaller {
            let _ = writeln!(
                text,
                "{}: {} has the same failure and is not larger",
                path.display(),
                kept.name()
            );
            continue;
        }
        entry.path = find_free_path(&entry, &existing);
        Draft::create(&entry.path)?.write_capsule(&entry.capsule)?;
        let _ = writeln!(text, "{}: added as {}", path.display(), entry.path.display());
        // The new file may have overwritten a larger or stale capsule of the same failure.
        existing.retain(|kept| kept.path != entry.path);
        existing.push(entry);
    }
    Ok(text)
}

/// Returns the entry's path, with a numeric suffix if needed to avoid overwriting the capsule of a different failure.
fn find_free_path(entry: &CorpusEntry, existing: &[CorpusEntry]) -> PathBuf {
    let name = entry.name();
    let stem = name.strip_suffix(".capsule.json").unwrap_or(&name);
    let mut path = entry.path.clone();
    let mut number = 1;
    while existing.iter().any(|kept| kept.path == path && !kept.duplicates(entry)) {
        number += 1;
        path.set_file_name(format!("{stem}-{number}.capsule.json"));
    }
    path
}

/// Names a capsule after its planted bug and its failure, as in `l2-read-freshness/stale-read`.
fn name_of(capsule: &Capsule) -> String {
    let bug = capsule
        .bug
        .map_or_else(|| "none".to_owned(), |bug| bug.id.to_ascii_lowercase());
    let ends = match capsule.outcome.verdict {
        Expectation::Pass => "-passes",
        Expectation::Fail => "",
    };
    format!(
        "{bug}-{}{ends}",
        capsule.signature().unwrap_or(&capsule.origin.scenario)
    )
}

/// A capsule that was removed from a corpus.
#[derive(Debug)]
pub struct Removed {
    /// The file's name.
    pub name: String,
    /// Why the corpus did not need it.
    pub why: String,
}

/// Removes the capsules that expect a failure and pass, and those that are not the smallest for their failure.
///
/// # Errors
/// Fails if a file cannot be removed.
pub fn remove_needless(entries: &[CorpusEntry]) -> Result<Vec<Removed>, FileError> {
    // Smallest first. Of two capsules of one size, the earlier counts as smaller.
    let mut by_size: Vec<usize> = (0..entries.len()).collect();
    sort::by_any_key(&mut by_size, |number| (entries[*number].events(), *number));
    // Only a capsule that stays can make another needless, so a stale one never displaces one that reproduces.
    let mut staying: Vec<&CorpusEntry> = Vec::new();
    let mut reasons = vec![None; entries.len()];
    for number in by_size {
        let entry = &entries[number];
        if let Some(kept) = staying.iter().find(|kept| kept.duplicates(entry)) {
            reasons[number] = Some(format!("{} is smaller", kept.name()));
            continue;
        }
        match entry.find_change() {
            None => staying.push(entry),
            Some(Outcome::Gone) => reasons[number] = Some("its failure is gone".to_owned()),
            // Another failure, such as a panic at the start, may only hide the capsule's own. So the file is left.
            Some(_) => {}
        }
    }
    let mut removed = Vec::new();
    for (entry, why) in entries.iter().zip(reasons) {
        let Some(why) = why else { continue };
        atomic_file::remove(&entry.path).map_err(|error| FileError::Unwritable {
            path: entry.path.clone(),
            error,
        })?;
        removed.push(Removed {
            name: entry.name(),
            why,
        });
    }
    Ok(removed)
}
