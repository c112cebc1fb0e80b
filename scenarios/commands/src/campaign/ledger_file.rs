//! The ledger file of a campaign, `campaign.jsonl`. Every night appends to it.

use crate::error::CliError;
use crate::journal::{busy, line_of};
use crate::{artifacts, output};
use serde::{Deserialize, Serialize};
use squall_base::TOOL;
use squall_base::atomic_file::{self, AppendFile};
use squall_search::campaign::{Entry, Ledger};
use std::io;
use std::path::{Path, PathBuf};

const NAME: &str = "campaign.jsonl";
/// The schema of the first line.
const SCHEMA: &str = "squall-campaign/1";

/// The first line of the ledger file.
#[derive(Serialize, Deserialize)]
struct LedgerHeader {
    schema: String,
    /// The name and version of the tool that started the campaign.
    tool: String,
}

/// A ledger that is open for writing.
#[derive(Debug)]
pub struct LedgerFile {
    /// The state built from the entries so far.
    pub ledger: Ledger,
    writer: LedgerWriter,
}

/// Appends entries to the ledger file.
#[derive(Debug)]
pub struct LedgerWriter {
    path: PathBuf,
    /// `None` after a write error.
    file: Option<AppendFile>,
}

impl LedgerWriter {
    /// Appends an entry and syncs it to disk. A write error is reported once, and the night continues.
    pub fn write(&mut self, entry: &Entry) {
        let Some(file) = &mut self.file else { return };
        let added = output::catch_panic(|| {
            let added = file.add(line_of(entry).as_bytes()).and_then(|()| file.sync());
            let path = self.path.clone();
            added.map_err(|error| CliError::NotAdded { path, error })
        });
        if let Err(error) = added {
            self.file = None;
            output::warn(&error);
        }
    }
}

impl LedgerFile {
    /// Opens the ledger in a directory, creating both if needed. The file stays locked against other writers until this
    /// value is dropped.
    ///
    /// # Errors
    /// Fails if the file cannot be read or written, is not a ledger, or is locked by another night. The night's results
    /// would be lost in each case.
    pub fn open(folder: &Path) -> Result<Self, CliError> {
        let path = folder.join(NAME);
        let unwritable = |error| CliError::NotCreatable {
            path: path.clone(),
            error,
        };
        artifacts::folder(folder)?;
        if !path.exists() {
            let head = LedgerHeader {
                schema: SCHEMA.to_owned(),
                tool: TOOL.to_owned(),
            };
            atomic_file::write(&path, line_of(&head).as_bytes()).map_err(unwritable)?;
        }
        let file = AppendFile::open(&path).map_err(unwritable)?;
        file.file().try_lock().map_err(|error| busy(&path, error))?;
        let (ledger, length) = read(&path)?;
        // Drop a torn last line before appending.
        file.file().set_len(length).map_err(unwritable)?;
        let file = Some(file);
        Ok(Self {
            ledger,
            writer: LedgerWriter { path, file },
        })
    }

    /// Reads the ledger in a directory.
    ///
    /// # Errors
    /// Fails if the ledger is missing or cannot be read.
    pub fn read(folder: &Path) -> Result<Ledger, CliError> {
        let path = folder.join(NAME);
        if !path.exists() {
            return Err(CliError::BadFile {
                path: folder.to_owned(),
                what: format!("there is no {NAME} in it: pass a campaign directory"),
            });
        }
        read(&path).map(|(ledger, _)| ledger)
    }

    /// Adds an entry to the ledger and appends it to the file.
    pub fn add(&mut self, entry: Entry) {
        // Validate first: an inconsistent entry would make the whole file unreadable.
        let line = entry.clone();
        let added = self.ledger.add(entry);
        added.expect("a night's entries are consistent with its own runs");
        self.writer.write(&line);
    }

    /// Borrows the ledger and its writer separately.
    pub fn parts(&mut self) -> (&Ledger, &mut LedgerWriter) {
        (&self.ledger, &mut self.writer)
    }
}

/// Reads a ledger file. Also returns the total length of its complete lines.
fn read(path: &Path) -> Result<(Ledger, u64), CliError> {
    let bad = |number: usize, what: String| CliError::BadFile {
        path: path.to_owned(),
        what: format!("line {number}: {what}"),
    };
    let text = std::fs::read(path).map_err(|error: io::Error| CliError::Unreadable {
        path: path.to_owned(),
        error,
    })?;
    let length = text.iter().rposition(|byte| *byte == b'\n').map_or(0, |last| last + 1);
    let mut lines = text[..length].split_inclusive(|byte| *byte == b'\n').enumerate();
    let head: Option<LedgerHeader> = lines.next().and_then(|(_, line)| serde_json::from_slice(line).ok());
    match head {
        Some(head) if head.schema == SCHEMA => {}
        Some(head) => {
            let what = format!(
                "it was created by {} as {}, but this is {TOOL} with {SCHEMA}",
                head.tool, head.schema
            );
            return Err(bad(1, what));
        }
        None => {
            return Err(bad(
                1,
                "this is not a campaign ledger: choose a different directory".to_owned(),
            ));
        }
    }
    let mut ledger = Ledger::default();
    for (place, line) in lines {
        let entry: Entry = serde_json::from_slice(line).map_err(|error| {
            bad(
                place + 1,
                format!("invalid campaign entry ({error}): remove the line, or use a different directory"),
            )
        })?;
        ledger.add(entry).map_err(|error| bad(place + 1, error.to_string()))?;
    }
    Ok((ledger, length as u64))
}
