//! The ledger file of a campaign, `campaign.jsonl`. Every night appends to it.
//!
//! A *campaign* tests successive commits, in one session a *night*. Its ledger remembers the used seeds, and
//! what each night has seen.

use crate::campaign::{Entry, Ledger};
use crate::input::Kind;
use crate::store::files;
use serde::{Deserialize, Serialize};
use squall_base::file_error::FileError;
use squall_base::json_log::{Durability, JsonLog, LogReader, line_of};
use squall_base::notices::Notices;
use squall_base::{TOOL, atomic_file};
use std::path::Path;

pub(crate) const NAME: &str = "campaign.jsonl";

/// The schema of the first line.
const SCHEMA: &str = "squall-campaign/1";

/// A ledger's lines have never had a limit, so none can be set without refusing some that are stored.
const LINE_MAX: u64 = u64::MAX;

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
    log: JsonLog,
}

impl LedgerFile {
    /// Opens the ledger in a directory, creating both if needed. The file stays locked against other writers until this
    /// value is dropped.
    ///
    /// # Errors
    /// Fails if the file cannot be read or written, is not a ledger, or is locked by another night. The night's results
    /// would be lost in each case.
    pub fn open(folder: &Path) -> Result<Self, FileError> {
        let path = files::find(folder, NAME).unwrap_or_else(|| folder.join(NAME));
        files::create_folder(folder)?;
        if !path.exists() {
            let head = LedgerHeader {
                schema: SCHEMA.to_owned(),
                tool: TOOL.to_owned(),
            };
            atomic_file::write(&path, line_of(&head).as_bytes())
                .map_err(|error| FileError::not_creatable(&path, error))?;
        }
        // This takes the lock, so nobody appends while the entries are read.
        let log = JsonLog::open(&path, FileError::not_creatable)?;
        let mut reader = files::open_log_to_continue(&path, Kind::Ledger, LINE_MAX)?;
        let ledger = read_entries(&mut reader)?;
        // A kill may have left half a line at the end, which would corrupt the next entry.
        log.drop_torn_line(&reader, FileError::not_creatable)?;
        Ok(Self { ledger, log })
    }

    /// Reads the ledger in a directory.
    ///
    /// # Errors
    /// Fails if the ledger is missing or cannot be read.
    pub fn read(folder: &Path) -> Result<Ledger, FileError> {
        let Some(path) = files::find(folder, NAME) else {
            return Err(FileError::BadFile {
                path: folder.to_owned(),
                what: format!("there is no {NAME} in it: pass a campaign directory"),
            });
        };
        read_entries(&mut files::open_log(&path, Kind::Ledger, LINE_MAX)?)
    }

    /// Adds an entry to the ledger and syncs it to the file. A write error is reported once, and the night continues.
    pub fn add(&mut self, entry: Entry, notices: &dyn Notices) {
        // Validate first: an inconsistent entry would make the whole file unreadable.
        let line = entry.clone();
        let added = self.ledger.add(entry);
        added.expect("a night's entries are consistent with its own runs");
        self.log.append(&line, Durability::Synced, notices);
    }
}

/// Checks a ledger's header, and rebuilds its state by applying each entry in order.
fn read_entries(reader: &mut LogReader) -> Result<Ledger, FileError> {
    let head = reader.next_line()?.and_then(|line| serde_json::from_slice(&line).ok());
    let Some(LedgerHeader { schema, tool }) = head else {
        return Err(reader.reject("this is not a campaign ledger: choose a different directory"));
    };
    if schema != SCHEMA {
        return Err(reader.reject(format!(
            "it was created by {tool} as {schema}, but this is {TOOL} with {SCHEMA}"
        )));
    }
    let mut ledger = Ledger::default();
    while let Some(line) = reader.next_line()? {
        let entry: Entry = serde_json::from_slice(&line).map_err(|error| {
            reader.reject(format!(
                "invalid campaign entry ({error}): remove the line, or use a different directory"
            ))
        })?;
        ledger.add(entry).map_err(|error| reader.reject(error))?;
    }
    Ok(ledger)
}
