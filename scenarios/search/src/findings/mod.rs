//! The failures that were found in an output directory, each kept until a retry closes it.
//!
//! `results.json` and `failures/` show the last command, and the next one replaces them. So each finding has a file of
//! its own in `findings/`, with its capsule beside it. No command writes the file of another's finding, and several may
//! run at once. Nothing else says whether a failure of the directory is open, not even a campaign's ledger.
//!
//! `record` has the file's format, `earlier` reads the failures that have no such file yet, and `retry` asks
//! whether a finding is fixed.

mod earlier;
pub mod program;
pub mod record;
pub mod retry;
mod traced;

use crate::campaign::{FailureStatus, KnownFailure, Ledger};
use crate::error::LoadError;
use crate::input::Input;
use crate::store::{failures, files};
use record::Record;
use squall_base::atomic_file::{self, FolderLock};
use squall_base::file_error::FileError;
use squall_base::notices::{Notices, attempt};
use squall_base::signatures::was_once;
use squall_engine::checker::internal::sort;
use squall_engine::internal::capsule::Capsule;
use std::fs;
use std::path::{Path, PathBuf};

/// The directory that commands use unless they are given another.
pub const OUT_DEFAULT: &str = "target/squall";

/// The directory with an empty file for each failing run that has ever had a record. If the record is gone, the user
/// has dropped it, and it must not be imported again.
const SEEN: &str = "seen";

const CAPSULE_ENDING: &str = ".capsule.json";

/// The most bytes of a record, which is little more than a scenario.
const RECORD_BYTES_MAX: usize = 16 << 20;

/// A finding as it lies in a directory.
#[derive(Clone, Debug)]
pub struct StoredFinding {
    /// All but its capsule.
    pub record: Record,
    /// The record's file.
    pub path: PathBuf,
    /// The capsule's file, if it has one.
    pub capsule: Option<PathBuf>,
}

/// A failure that a campaign has found.
#[derive(Clone, Debug)]
pub struct CampaignFinding {
    /// What the nights have seen of it.
    pub known: KnownFailure,
    /// Its record.
    pub stored: StoredFinding,
}

impl CampaignFinding {
    /// Returns `Passes` if and only if the record is closed. Otherwise the last night has the details.
    pub fn status(&self) -> FailureStatus {
        match self.known.seen {
            _ if !self.stored.record.is_open => FailureStatus::Passes,
            // Another command has opened it again, or the pass has shown no fix.
            FailureStatus::Passes => FailureStatus::Fails,
            seen => seen,
        }
    }
}

/// The findings of one output directory.
#[derive(Clone, Copy)]
pub struct Findings<'a> {
    out: &'a Path,
    notices: &'a dyn Notices,
}

impl<'a> Findings<'a> {
    /// Opens the findings of `out`, without reading anything. A file that cannot be written is reported to `notices`,
    /// and changes no verdict.
    pub fn at(out: &'a Path, notices: &'a dyn Notices) -> Self {
        Self { out, notices }
    }

    fn folder(self) -> PathBuf {
        self.out.join("findings")
    }

    /// Returns the file that has the record of this finding already, or else a new one.
    fn path_of(self, record: &Record) -> PathBuf {
        let own = self.folder().join(record.name() + ".json");
        if own.exists() {
            return own;
        }
        // The name is a hash of the scenario's text, so another release has given the same finding another name.
        // Whatever cannot be read here is reported by `list`.
        let mut paths = self.list_paths(&record.name_prefix()).unwrap_or_default().into_iter();
        let stored = paths.find(|path| read_record(path).is_ok_and(|stored| record.repeats(&stored)));
        stored.unwrap_or(own)
    }

    /// Lists the files of the records whose names begin with `prefix`, in the order of their names.
    fn list_paths(self, prefix: &str) -> Result<Vec<PathBuf>, FileError> {
        let mut paths = Vec::new();
        match fs::read_dir(self.folder()) {
            Ok(entries) => paths.extend(entries.flatten().map(|entry| entry.path())),
            Err(_) if !self.folder().is_dir() => {}
            Err(error) => return Err(FileError::unreadable(&self.folder(), error)),
        }
        paths.retain(|path| {
            let name = path.file_name().unwrap_or_default().to_string_lossy();
            // A hidden file is one that is being written.
            let is_record = !name.starts_with('.') && !name.ends_with(CAPSULE_ENDING) && name.ends_with(".json");
            is_record && name.starts_with(prefix)
        });
        sort::ascending(&mut paths);
        Ok(paths)
    }

    fn capsule_of(self, record: &Record) -> PathBuf {
        capsule_beside(&self.path_of(record))
    }

    fn mark_of(self, record: &Record) -> PathBuf {
        self.folder().join(SEEN).join(record.identify_run())
    }

    /// Returns whether the directory has ever had the record of a finding.
    pub fn exist(self) -> bool {
        self.folder().join(SEEN).exists()
    }

    /// Gives records to the failures that have none, because an earlier release or another machine has left them. Call
    /// it before anything else is written to the directory, since that may replace the only trace of one.
    pub fn import_earlier(self) {
        let (earlier, _unreadable) = earlier::read(self.out);
        for (record, capsule) in &earlier {
            if !self.mark_of(record).exists() {
                attempt(self.notices, || self.copy_capsule(record, capsule.as_deref()));
                self.open(record);
            }
        }
    }

    /// Writes the record of a finding, in place of an earlier one of the same run.
    pub fn open(self, record: &Record) {
        let path = self.path_of(record);
        if read_record(&path).is_ok_and(|earlier| earlier == *record) {
            return;
        }
        // A mistake is still marked as seen, or its folder would be imported as that of an earlier release.
        let is_new = !record.is_mistake() && !self.has_under_older_signature(record);
        attempt(self.notices, || {
            files::create_folder(&self.folder().join(SEEN))?;
            let _lock = FolderLock::take(&self.folder());
            if is_new {
                self.write(&path, &record.to_json())?;
            }
            self.write(&self.mark_of(record), "")
        });
    }

    /// Returns whether a release has opened a finding for the same run, which then had a shorter signature.
    fn has_under_older_signature(self, record: &Record) -> bool {
        // Only signatures that name a process have changed, and there may be many records to read.
        let system = record.run.system.as_deref();
        if system.is_none_or(|system| squall_run::binding::traits_of(system).processes.is_none()) {
            return false;
        }
        self.list_open().unwrap_or_default().iter().any(|stored| {
            let earlier = &stored.record;
            let is_renamed = earlier.signature != record.signature && was_once(&earlier.signature, &record.signature);
            is_renamed && earlier.run == record.run && earlier.seed == record.seed
        })
    }

    /// Keeps the capsule of a finding, in place of any that it had.
    pub fn attach(self, record: &Record, capsule: &Capsule) {
        if record.is_mistake() || self.has_under_older_signature(record) {
            return;
        }
        attempt(self.notices, || {
            self.write(&self.capsule_of(record), &capsule.to_json())
        });
    }

    /// Keeps the capsule in the failure's directory, unless the finding has one already.
    pub fn adopt_capsule(self, record: &Record) {
        if !record.is_mistake() && !self.capsule_of(record).exists() && !self.has_under_older_signature(record) {
            let found = earlier::find_capsule(self.out, record);
            attempt(self.notices, || self.copy_capsule(record, found.as_deref()));
        }
    }

    fn copy_capsule(self, record: &Record, from: Option<&Path>) -> Result<(), FileError> {
        let Some(from) = from else { return Ok(()) };
        // Copied as text: this build may lack the system or the planted bug that it names.
        let text = Input::open(from)?.read_whole("a capsule", squall_engine::internal::capsule::BYTES_MAX)?;
        self.write(&self.capsule_of(record), &text)
    }

    /// Records what a retry has found: that the finding is open, or fixed.
    pub fn set_open(self, finding: &StoredFinding, is_open: bool) {
        if finding.record.is_open == is_open {
            return;
        }
        let _lock = FolderLock::take(&self.folder());
        // Meanwhile another command may have found it again, with other code. The retry says nothing about that.
        if read_record(&finding.path).is_ok_and(|now| now != finding.record) {
            return;
        }
        let record = Record {
            is_open,
            ..finding.record.clone()
        };
        attempt(self.notices, || self.write(&finding.path, &record.to_json()));
    }

    fn write(self, path: &Path, text: &str) -> Result<(), FileError> {
        files::create_folder(&self.folder())?;
        let written = atomic_file::write(path, text.as_bytes());
        written.map(drop).map_err(|error| FileError::not_creatable(path, error))
    }

    /// Reads all findings, open or fixed, in the order of their names.
    ///
    /// # Errors
    /// Fails if a record is damaged: to skip it would be to take it for fixed.
    pub fn list(self) -> Result<Vec<StoredFinding>, LoadError> {
        let mut findings = Vec::new();
        for path in self.list_paths("")? {
            let capsule = capsule_beside(&path);
            findings.push(StoredFinding {
                record: read_record(&path)?,
                capsule: capsule.exists().then_some(capsule),
                path,
            });
        }
        // These have not been imported yet, or the directory is read-only.
        let (earlier, unreadable) = earlier::read(self.out);
        if let Some(error) = unreadable.filter(|_| !self.exist()) {
            return Err(error);
        }
        for (record, capsule) in earlier {
            if self.mark_of(&record).exists() {
                continue;
            }
            let path = self.path_of(&record);
            if !path.exists() {
                findings.push(StoredFinding { record, path, capsule });
            }
        }
        Ok(findings)
    }

    /// Like [`list`](Self::list), for those that are open.
    pub fn list_open(self) -> Result<Vec<StoredFinding>, LoadError> {
        let mut findings = self.list()?;
        findings.retain(|finding| finding.record.is_open);
        Ok(findings)
    }

    /// Reads the findings of a campaign, in the order of their discovery. Those that the user has dropped are left out.
    ///
    /// # Errors
    /// Fails if a record is damaged.
    pub fn list_of_campaign(self, ledger: &Ledger) -> Result<Vec<CampaignFinding>, LoadError> {
        let all = self.list()?;
        let mut findings = Vec::new();
        for known in &ledger.known {
            let run = Record::of_known(known).identify_run();
            let alike = all.iter().filter(|it| it.record.identify_run() == run);
            // There are several if the scenario or its overrides have changed.
            let best = alike.max_by_key(|it| (it.record.run.set == known.run.set, it.record.is_open));
            let Some(mut stored) = best.cloned() else { continue };
            // The capsule that a night has copied from a corpus is only there.
            let shown = failures::folder_of(self.out, &stored.record.signature).join("capsule.json");
            stored.capsule = stored.capsule.or(shown.exists().then_some(shown));
            let known = known.clone();
            findings.push(CampaignFinding { known, stored });
        }
        Ok(findings)
    }
}

/// Returns the place of the capsule that belongs to the record at this path.
fn capsule_beside(record: &Path) -> PathBuf {
    record.with_extension(&CAPSULE_ENDING[1..])
}

fn read_record(path: &Path) -> Result<Record, FileError> {
    let text = Input::open(path)?.read_whole("the record of a finding", RECORD_BYTES_MAX)?;
    Record::parse(&text).map_err(|what| {
        FileError::bad(
            path,
            format!("{what}: restore the file, or delete it to drop its failure"),
        )
    })
}
