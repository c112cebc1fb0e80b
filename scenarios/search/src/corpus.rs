//! A corpus: a directory with the smallest known capsule of each failure.
//!
//! A *capsule* is a file with all inputs of one run and the outcome to expect. Its size is the run's number of events.
//!
//! Pruning keeps a capsule that now fails in another way, unless a smaller one has its old failure.
//!
//! A corpus consists of the capsules in its directory, except hidden ones and those that end in `~`, `.bak`, `.old`,
//! `.orig`, `.off` or `.disabled`. A file that ends in `.json` must be a capsule.

pub mod turns;

use crate::error::LoadError;
use crate::findings::program::is_other_program;
use crate::findings::record::ReplaySpec;
use crate::findings::retry::{Patience, search};
use crate::input::{Input, Kind};
use crate::store::draft::Draft;
use crate::store::{failures, files};
use crate::subject::{Loader, Subject};
use squall_base::atomic_file;
use squall_base::file_error::FileError;
use squall_engine::checker::internal::sort;
use squall_engine::internal::capsule::{self, Capsule, Expectation, compare};
use squall_engine::internal::retry::{Finding, Outcome, Retry};
use squall_run::run::{RunOptions, registry};
use std::fmt::Write as _;
use std::fs;
use std::path::{Path, PathBuf};

/// A capsule in the corpus.
#[derive(Clone)]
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

    fn expects_failure(&self) -> bool {
        self.capsule.outcome.verdict == Expectation::Fail
    }

    /// Returns whether the corpus needs only one of these two capsules.
    fn duplicates(&self, other: &Self) -> bool {
        // Two fixed bugs may have had one signature, and each needs its own run to show that it is back.
        self.failure() == other.failure()
            && (self.expects_failure() || self.has_inputs_of(&other.capsule))
            && self.has_code_of(other)
    }

    /// Returns whether both are of one system and one program. The same signature in another is another failure.
    fn has_code_of(&self, other: &Self) -> bool {
        self.capsule.scenario.known.system == other.capsule.scenario.known.system
            && !is_other_program(&list_options(&self.capsule), &[], &list_options(&other.capsule))
            && !self.is_of_other_program()
    }

    fn has_inputs_of(&self, other: &Capsule) -> bool {
        self.capsule.scenario == other.scenario && self.capsule.run_plan == other.run_plan
    }

    /// Returns whether the capsule expects this failure with this planted bug, and still reproduces it.
    pub fn shows(&self, bug: Option<&str>, signature: &str) -> bool {
        self.failure() == (bug, Some(signature), Expectation::Fail) && self.is_reproduced()
    }

    /// Returns whether the capsule's own run ends as it was recorded.
    fn is_reproduced(&self) -> bool {
        compare(&self.capsule, RunOptions::default()).0.outcome == capsule::Outcome::Reproduced
    }

    /// Returns whether a corpus that has this capsule needs no `other` of the same failure.
    fn outdoes(&self, other: &Self) -> bool {
        if self.events() > other.events() {
            return false;
        }
        let (own, _) = compare(&self.capsule, RunOptions::default());
        // Of two that are equally large, one with today's events is the better.
        let is_outdated =
            own.stale && self.events() == other.events() && !compare(&other.capsule, RunOptions::default()).0.stale;
        own.outcome == capsule::Outcome::Reproduced && !is_outdated
    }

    /// Returns whether the command line names another program than the capsule's own.
    fn is_of_other_program(&self) -> bool {
        // The capsule in memory has the program that was given, so the file is read again.
        files::read_earlier_capsule(&self.path)
            .is_some_and(|stored| is_other_program(&list_options(&stored), &[], &list_options(&self.capsule)))
    }

    fn events(&self) -> u64 {
        self.capsule.outcome.events
    }

    /// Looks for the capsule's failure. The search passes over those that `others` expect: they are known not to be
    /// fixed.
    ///
    /// # Errors
    /// Fails if the capsule's original scenario cannot be run.
    fn retry<'a>(
        &self,
        others: impl IntoIterator<Item = &'a Self>,
        patience: Patience<'_>,
    ) -> Result<Retry, LoadError> {
        Ok(search(&self.to_finding()?, &self.list_open(others), None, patience))
    }

    fn to_finding(&self) -> Result<Finding, LoadError> {
        let finding = Finding::of_capsule(self.capsule.clone());
        let mut finding = finding.map_err(|what| FileError::bad(&self.path, what))?;
        // An older capsule names its scenario, but not the overrides. Without those, a seed might fail on correct code.
        // That is no risk if the code is meant to fail.
        if finding.original.is_none() && (self.expects_failure() || finding.bug.is_some()) {
            let named = Loader::new(registry::of(&self.capsule.scenario)).load(&finding.name);
            finding.original = named.ok().map(|subject| subject.scenario);
        }
        Ok(finding)
    }

    /// Returns the signatures of the other failures that `others` expect of the same code.
    fn list_open<'a>(&self, others: impl IntoIterator<Item = &'a Self>) -> Vec<String> {
        let mut open = Vec::new();
        for other in others {
            let is_own = other.failure() == self.failure();
            if other.expects_failure() && other.capsule.bug == self.capsule.bug && !is_own {
                open.extend(other.capsule.signature().map(str::to_owned));
            }
        }
        open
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

/// A capsule that may be added to a corpus.
struct Verified {
    /// Its path is the one that it was read from.
    entry: CorpusEntry,
    /// What the user should know.
    remarks: Vec<String>,
}

/// Checks that a capsule ends as it expects. If it expects a pass, its failure must also not be found near it, and it
/// is marked as fixed. `existing` are the capsules of the corpus.
fn verify(mut entry: CorpusEntry, existing: &[CorpusEntry], patience: Patience<'_>) -> Result<Verified, LoadError> {
    let refuse = |entry: &CorpusEntry, now: &str| {
        let expected = match entry.capsule.outcome.verdict {
            Expectation::Pass => "pass".to_owned(),
            Expectation::Fail => format!("fail as {}", entry.capsule.signature().unwrap_or("recorded")),
        };
        let what = format!("it does not end as expected, so it is not added: it should {expected}, but {now}");
        Err(FileError::bad(&entry.path, what).into())
    };
    let still_failing = existing
        .iter()
        .filter(|kept| kept.expects_failure() && kept.is_reproduced());
    let retry = entry.retry(still_failing, patience)?;
    if let Some(doubt) = retry.find_doubt() {
        return refuse(&entry, &doubt.message);
    }
    let Retry { outcome, tried, .. } = retry;
    let mut remarks = Vec::new();
    match (&outcome, entry.capsule.outcome.verdict) {
        (Outcome::Fails(hit), Expectation::Fail) if hit.attempt.capsule().is_some() => {}
        (Outcome::Fails(hit), Expectation::Fail) => {
            let run = hit.attempt.describe();
            remarks.push(format!("its own run passes now, but {run} has its failure"));
        }
        (Outcome::Fails(hit) | Outcome::FailsOtherwise(hit), _) => {
            let signature = &hit.failure.signature;
            let run = match hit.attempt.capsule() {
                Some(_) => "it".to_owned(),
                None => hit.attempt.describe(),
            };
            let remedy = "Fix that bug first, or add a capsule that expects this failure";
            return refuse(&entry, &format!("{run} fails as {signature}. {remedy}"));
        }
        (Outcome::Passes | Outcome::FoundAnother(_), Expectation::Fail) => {
            return refuse(&entry, "it passes now. If the bug is mended, add it with --expect-pass");
        }
        (Outcome::Passes, Expectation::Pass) => {
            if let Err(why) = entry.capsule.mark_fixed() {
                return refuse(&entry, &why);
            }
            remarks.push(format!("tried {tried}"));
        }
        // That may be the same bug in another guise. Today's run is not recorded, so `verify` goes on searching.
        (Outcome::FoundAnother(hit), Expectation::Pass) => {
            let run = hit.attempt.describe();
            remarks.push(format!("tried {tried}"));
            remarks.push(format!(
                "{run} has another failure, {}, which `corpus verify` will report",
                hit.failure.signature
            ));
        }
        _ => return refuse(&entry, "a signal came before that was known"),
    }
    Ok(Verified { entry, remarks })
}

/// Copies capsules into a corpus, except those for which it has a smaller one that reproduces. Returns a few lines
/// about each. With `expect_pass`, their bugs are marked as fixed.
///
/// # Errors
/// Fails, before anything is added, if a capsule is invalid or does not end as expected.
pub fn add(capsules: &[PathBuf], dir: &Path, expect_pass: bool, patience: Patience<'_>) -> Result<String, LoadError> {
    files::create_folder(dir)?;
    let mut existing = read_entries(dir)?;
    let mut verified = Vec::new();
    for path in capsules {
        let mut capsule = files::read_capsule(path)?;
        if expect_pass {
            capsule.outcome.verdict = Expectation::Pass;
        }
        let path = path.clone();
        verified.push(verify(CorpusEntry { path, capsule }, &existing, patience)?);
    }
    let mut text = String::new();
    for Verified { entry, remarks } in verified {
        let is_fixed = !entry.expects_failure();
        let bug = entry.capsule.bug;
        let signature = entry.capsule.signature().map(str::to_owned);
        text += &insert(entry, dir, &mut existing)?;
        for remark in remarks {
            let _ = writeln!(text, "  {remark}");
        }
        if is_fixed {
            let failure = (bug.map(|bug| bug.id), signature.as_deref(), Expectation::Fail);
            text += &mark_others_fixed(failure, dir, &mut existing, patience)?;
        }
    }
    Ok(text)
}

fn list_options(capsule: &Capsule) -> Vec<(String, String)> {
    ReplaySpec::of(&Subject::of_capsule(capsule)).options
}

/// Puts a verified capsule among the `existing` ones in `dir`, unless it is needless. Returns a line about it.
fn insert(mut entry: CorpusEntry, dir: &Path, existing: &mut Vec<CorpusEntry>) -> Result<String, FileError> {
    let from = entry.path.display().to_string();
    let is_as_good = |kept: &&CorpusEntry| match entry.expects_failure() {
        true => kept.outdoes(&entry),
        // Otherwise the new copy brings today's events, so that it is no longer stale.
        false => kept.capsule.outcome == entry.capsule.outcome,
    };
    if let Some(kept) = existing.iter().filter(|kept| kept.duplicates(&entry)).find(is_as_good) {
        return Ok(format!(
            "{from}: {} has the same failure and is not larger\n",
            kept.name()
        ));
    }
    let stem = failures::folder_name(&name_of(&entry.capsule));
    // It takes the place of a larger or stale copy. A failing one under a name that the user chose is left to `prune`.
    let is_replaced =
        |kept: &CorpusEntry| kept.duplicates(&entry) && (!entry.expects_failure() || kept.name().starts_with(&stem));
    entry.path = match existing.iter().position(is_replaced) {
        Some(index) => Draft::create(&existing.remove(index).path)?.write_capsule(&entry.capsule)?,
        None => {
            let saved = entry.capsule.save_new(dir, &stem, ".capsule.json");
            saved.map_err(|error| FileError::not_creatable(dir, error))?
        }
    };
    let line = format!("{from}: added as {}\n", entry.path.display());
    existing.push(entry);
    Ok(line)
}

/// Marks as fixed the capsules that still expect a `failure`, which has just been found to be fixed, if they pass too.
/// Left as they are, they would fail the next `verify`.
fn mark_others_fixed(
    failure: (Option<&str>, Option<&str>, Expectation),
    dir: &Path,
    existing: &mut Vec<CorpusEntry>,
    patience: Patience<'_>,
) -> Result<String, LoadError> {
    let mut text = String::new();
    let others: Vec<CorpusEntry> = existing.extract_if(.., |kept| kept.failure() == failure).collect();
    for other in others {
        let mut fixed = other.clone();
        fixed.capsule.outcome.verdict = Expectation::Pass;
        let has_copy = existing.iter().any(|kept| kept.duplicates(&fixed));
        if !has_copy {
            let Ok(Verified { entry, .. }) = verify(fixed, existing, patience) else {
                let _ = writeln!(text, "  {} does not pass, and still expects its failure", other.name());
                existing.push(other);
                continue;
            };
            text += &insert(entry, dir, existing)?;
        }
        remove(&other)?;
        let _ = writeln!(text, "  removed {}, which expected the failure", other.name());
    }
    Ok(text)
}

fn remove(entry: &CorpusEntry) -> Result<(), FileError> {
    atomic_file::remove(&entry.path).map_err(|error| FileError::Unwritable {
        path: entry.path.clone(),
        error,
    })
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

/// Removes the capsules whose expected failure is not found any more, and those that are not the smallest for their
/// failure.
///
/// # Errors
/// Fails if a file cannot be removed.
pub fn remove_needless(entries: &[CorpusEntry], patience: Patience<'_>) -> Result<Vec<Removed>, LoadError> {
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
        if !entry.expects_failure() {
            staying.push(entry);
            continue;
        }
        let retry = entry.retry(entries, patience)?;
        match &retry.outcome {
            Outcome::Fails(hit) if hit.attempt.capsule().is_some() => staying.push(entry),
            // That another program passes says nothing about the one that failed.
            Outcome::Passes if entry.is_of_other_program() => {}
            Outcome::Passes if retry.find_doubt().is_some() => {}
            Outcome::Passes => reasons[number] = Some("its failure is gone".to_owned()),
            // The bug is still near it. Or another failure, such as a panic at the start, may only hide it.
            _ => {}
        }
    }
    let mut removed = Vec::new();
    for (entry, why) in entries.iter().zip(reasons) {
        let Some(why) = why else { continue };
        remove(entry)?;
        removed.push(Removed {
            name: entry.name(),
            why,
        });
    }
    Ok(removed)
}
