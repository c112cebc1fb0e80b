//! The ledger of a campaign as a file: `campaign.jsonl` in its folder, to which every night adds.

use crate::TOOL;
use crate::campaign::{Entry, Ledger};
use crate::cli::error::CliError;
use crate::cli::journal::{busy, line_of};
use crate::cli::{artefacts, output};
use crate::whole::{self, Appended};
use serde::{Deserialize, Serialize};
use std::io;
use std::path::{Path, PathBuf};

/// The name of the file.
const NAME: &str = "campaign.jsonl";
/// The schema of the first line.
const SCHEMA: &str = "squall-campaign/1";

/// The first line.
#[derive(Serialize, Deserialize)]
struct Head {
    schema: String,
    /// What began the campaign, with its version.
    tool: String,
}

/// A ledger that is being written.
#[derive(Debug)]
pub struct Book {
    /// What is in it.
    pub ledger: Ledger,
    pen: Pen,
}

/// What adds to the file.
#[derive(Debug)]
pub struct Pen {
    path: PathBuf,
    /// `None` once it could not be written.
    file: Option<Appended>,
}

impl Pen {
    /// Writes an entry down, which is on the disk when this returns. If that cannot be done it is said once, and the
    /// night goes on.
    pub fn write(&mut self, entry: &Entry) {
        let Some(file) = &mut self.file else { return };
        let added = output::spared(|| {
            let added = file.add(line_of(entry).as_bytes()).and_then(|()| file.sync());
            let path = self.path.clone();
            added.map_err(|error| CliError::NotAdded { path, error })
        });
        if let Err(error) = added {
            self.file = None;
            output::lost(&error);
        }
    }
}

impl Book {
    /// Opens the ledger in a folder, and makes both if they are not there. Nobody else can write to it until this is
    /// dropped.
    ///
    /// # Errors
    /// When it cannot be read or written, is none, or another night is under way: what would come of a night would be
    /// lost.
    pub fn open(folder: &Path) -> Result<Self, CliError> {
        let path = folder.join(NAME);
        let unwritable = |error| CliError::NotCreatable {
            path: path.clone(),
            error,
        };
        artefacts::folder(folder)?;
        if !path.exists() {
            let head = Head {
                schema: SCHEMA.to_owned(),
                tool: TOOL.to_owned(),
            };
            whole::write(&path, line_of(&head).as_bytes()).map_err(unwritable)?;
        }
        let file = Appended::open(&path).map_err(unwritable)?;
        file.file().try_lock().map_err(|error| busy(&path, error))?;
        let (ledger, length) = read(&path)?;
        // What is torn at the end is not to be continued.
        file.file().set_len(length).map_err(unwritable)?;
        let file = Some(file);
        Ok(Self {
            ledger,
            pen: Pen { path, file },
        })
    }

    /// What the ledger in a folder says.
    ///
    /// # Errors
    /// When there is none, or it cannot be read.
    pub fn read(folder: &Path) -> Result<Ledger, CliError> {
        let path = folder.join(NAME);
        if !path.exists() {
            return Err(CliError::BadFile {
                path: folder.to_owned(),
                what: format!("there is no {NAME} in it: name the folder of a campaign"),
            });
        }
        read(&path).map(|(ledger, _)| ledger)
    }

    /// Adds an entry, and writes it down.
    pub fn add(&mut self, entry: Entry) {
        // What does not follow from the rest must not get into the file: nobody could read it any more.
        let line = entry.clone();
        let added = self.ledger.add(entry);
        added.expect("a night writes down what follows from its own runs");
        self.pen.write(&line);
    }

    /// What is known, and what writes down more of it.
    pub fn parts(&mut self) -> (&Ledger, &mut Pen) {
        (&self.ledger, &mut self.pen)
    }
}

/// The ledger in a file, and the length of its whole lines.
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
    let head: Option<Head> = lines.next().and_then(|(_, line)| serde_json::from_slice(line).ok());
    match head {
        Some(head) if head.schema == SCHEMA => {}
        Some(head) => {
            let what = format!(
                "it was begun by {} as {}, and this is {TOOL} with {SCHEMA}",
                head.tool, head.schema
            );
            return Err(bad(1, what));
        }
        None => {
            return Err(bad(
                1,
                "this is no ledger of a campaign: choose another folder".to_owned(),
            ));
        }
    }
    let mut ledger = Ledger::default();
    for (place, line) in lines {
        let entry: Entry = serde_json::from_slice(line).map_err(|error| {
            bad(
                place + 1,
                format!("it is no entry of a campaign ({error}): take the line out, or go on in another folder"),
            )
        })?;
        ledger.add(entry).map_err(|error| bad(place + 1, error.to_string()))?;
    }
    Ok((ledger, length as u64))
}
