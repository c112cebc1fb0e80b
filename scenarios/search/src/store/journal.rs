//! The journal of a sweep, `journal.jsonl`, from which `squall sweep --resume DIR` continues.
//!
//! The first line describes the sweep, and each later line is a [`Record`]. Each line is written in one piece, and a
//! failure is synced to disk before it is printed. A last line torn by a kill or a full disk is dropped. Any build
//! reads a journal, but only the one that wrote it resumes it, because its counts would be added to unrelated runs.
//!
//! A new sweep in the same directory replaces only a journal that has nothing left to resume. It renames any other.

use crate::input::Kind;
use crate::store::files;
use crate::store::header::Header;
use crate::sweep::SweepState;
use crate::sweep::journal::{Record, Took};
use squall_base::atomic_file;
use squall_base::file_error::FileError;
use squall_base::json_log::{self, Durability, JsonLog, LogReader, line_of};
use squall_base::notices::{Notices, attempt};
use std::fs::File;
use std::io;
use std::path::Path;

const NAME: &str = "journal.jsonl";

/// The maximum line length, in bytes.
const LINE_MAX: u64 = 64 << 20;

/// The contents of a journal.
#[derive(Debug)]
pub struct JournalContents {
    /// The first line.
    pub header: Header,
    /// The progress so far.
    pub begun: SweepState,
    /// The time spent, if the sweep has ended.
    pub took: Option<Took>,
}

impl JournalContents {
    /// Returns whether the sweep ended where any repetition of it would: at its last seed, or at its limit on failures.
    fn is_complete(&self) -> bool {
        let has_all_runs = self.header.runs().is_some_and(|runs| self.begun.runs() >= runs);
        self.took.is_some() && (has_all_runs || self.begun.is_over(self.header.max_fail))
    }
}

/// A journal that is being written.
#[derive(Debug)]
pub struct Journal(JsonLog);

impl Journal {
    /// Creates a sweep's journal in a directory. An error becomes a warning, and the sweep goes without a journal.
    pub fn begin(folder: &Path, header: &Header, notices: &dyn Notices) -> Option<Self> {
        attempt(notices, || Self::create(folder, header, notices))
    }

    /// Writes a new journal with its header. Fails if a running sweep holds the lock on the old one.
    fn create(folder: &Path, header: &Header, notices: &dyn Notices) -> Result<Self, FileError> {
        let path = &folder.join(NAME);
        let unwritable = |error| FileError::not_added(path, error);
        files::create_folder(folder)?;
        // Two sweeps that start together must not both find the place free.
        let _lock = atomic_file::FolderLock::take(folder);
        if let Ok(old) = File::open(path) {
            old.try_lock_shared()
                .map_err(|error| json_log::refuse_busy(path, error))?;
            make_way(folder, header, notices).map_err(unwritable)?;
        }
        atomic_file::write(path, line_of(header).as_bytes()).map_err(unwritable)?;
        JsonLog::open(path, FileError::not_added).map(Self)
    }

    /// Reopens the journal in a directory and returns it with its contents.
    ///
    /// # Errors
    /// Fails if the journal is missing, unreadable, locked, or from a different build.
    pub fn resume(folder: &Path) -> Result<(Self, JournalContents), FileError> {
        let path = files::find(folder, NAME).ok_or_else(|| refuse_folder(folder))?;
        let log = JsonLog::open(&path, FileError::unreadable)?;
        let mut reader = files::open_log_to_continue(&path, Kind::Journal, LINE_MAX)?;
        let Some(contents) = read(&mut reader, Header::parse)? else {
            return Err(reader.reject("it is cut off: nothing of the sweep was recorded"));
        };
        log.drop_torn_line(&reader, FileError::unreadable)?;
        Ok((Self(log), contents))
    }

    /// Reads the journal of a finished or killed sweep of any build. Returns `None` if the sweep was killed before it
    /// wrote its header.
    ///
    /// # Errors
    /// Fails if the directory does not exist, or if the journal is unreadable.
    pub fn contents(folder: &Path) -> Result<Option<JournalContents>, FileError> {
        let Some(path) = files::find(folder, NAME) else {
            return if folder.is_dir() {
                Ok(None)
            } else {
                Err(refuse_folder(folder))
            };
        };
        read(
            &mut files::open_log(&path, Kind::Journal, LINE_MAX)?,
            Header::parse_any_build,
        )
    }

    /// Says why a directory has no journal, if a sweep has nevertheless left its results there.
    pub fn explain_absence(folder: &Path) -> Option<String> {
        (files::find(folder, NAME).is_none() && folder.join("results.json").exists()).then(|| {
            format!(
                "there is no {NAME} in it, only results. Sweep these seeds again with `--out DIR`, which keeps a \
                 journal. If `merge` wrote these results, name the directories that it merged"
            )
        })
    }

    /// Checks that the journal belongs to the `wanted` sweep.
    ///
    /// # Errors
    /// Returns the first difference if it does not.
    pub fn refuse_another(&self, header: &Header, wanted: &Header) -> Result<(), FileError> {
        match wanted.difference(header) {
            None => Ok(()),
            Some(difference) => Err(FileError::BadFile {
                path: self.0.path().to_owned(),
                what: format!(
                    "it is the journal of a different sweep, {difference}; omit the arguments that it records, \
                     such as scenarios, --seeds and --set, or start over with --out"
                ),
            }),
        }
    }

    /// Appends a record. A write error is reported once, and the sweep continues.
    pub fn add(&mut self, record: &Record, notices: &dyn Notices) {
        // Counts can be made again by running their seeds. A failure is about to be printed, and must not be lost.
        let durability = if record.is_finding() {
            Durability::Synced
        } else {
            Durability::Written
        };
        self.0.append(record, durability, notices);
    }
}

/// Deals with the journal in a directory before that of the sweep `next` takes its place.
fn make_way(folder: &Path, next: &Header, notices: &dyn Notices) -> io::Result<()> {
    let path = folder.join(NAME);
    let which = match Journal::contents(folder) {
        Ok(Some(old)) if old.is_complete() => {
            // Its command line makes the same runs again, so this journal is not the only way to them.
            if let Some(difference) = next.difference(&old.header) {
                let path = path.display();
                notices.notice(&format_args!(
                    "{path} is replaced: it was of a finished sweep {difference}"
                ));
            }
            return Ok(());
        }
        Ok(Some(JournalContents { took: Some(_), .. })) => "that --time ended",
        // A journal that this build cannot read may be of use to another.
        _ => "that did not end",
    };
    // Someone may still want to resume or merge the sweep that wrote it, or any sweep before that.
    let mut kept = folder.join("journal.previous.jsonl");
    let mut number = 1;
    while kept.symlink_metadata().is_ok() {
        number += 1;
        kept = folder.join(format!("journal.previous.{number}.jsonl"));
    }
    atomic_file::rename(&path, &kept)?;
    let [path, kept] = [path.display(), kept.display()];
    notices.notice(&format_args!("{path} is from a sweep {which}: kept as {kept}"));
    Ok(())
}

/// Returns the error for a directory without a journal.
fn refuse_folder(folder: &Path) -> FileError {
    let what = Journal::explain_absence(folder);
    let what = what.unwrap_or_else(|| format!("there is no {NAME} in it: pass the --out directory of a sweep"));
    FileError::bad(folder, what)
}

/// Rebuilds a sweep's state by applying each record of its journal. Returns `None` if the first line is incomplete.
fn read(
    reader: &mut LogReader,
    parse_header: fn(&[u8]) -> Result<Header, String>,
) -> Result<Option<JournalContents>, FileError> {
    let Some(line) = reader.next_line()? else {
        return Ok(None);
    };
    let header = parse_header(&line).map_err(|what| reader.reject(what))?;
    let mut state = header.begin();
    let mut took = None;
    while let Some(line) = reader.next_line()? {
        let record =
            serde_json::from_slice(&line).map_err(|error| reader.reject(format!("invalid sweep record: {error}")))?;
        // An end record counts only as the last line. If more follows, the sweep was resumed and has yet to end again.
        took = match &record {
            Record::End(took) => Some(*took),
            _ => None,
        };
        state.add(record).map_err(|gap| reader.reject(gap))?;
    }
    Ok(Some(JournalContents {
        header,
        begun: state,
        took,
    }))
}
