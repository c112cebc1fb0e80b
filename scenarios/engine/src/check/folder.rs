//! The folder of capsules, which all tests of a crate share. They may run at once, and in several processes.

use crate::capsule::Capsule;
use serde_json::Value;
use squall_base::atomic_file;
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

/// Writes a capsule to a file named after its failure, and returns the path.
///
/// If another capsule has that name, this one gets a number. The other is some test's finding, or the regression test
/// of an earlier bug, and must stay.
pub(super) fn add(folder: &Path, capsule: &Capsule) -> io::Result<PathBuf> {
    let signature = capsule.signature().unwrap_or("failure");
    let stem = signature.replace(|letter: char| !letter.is_ascii_alphanumeric() && letter != '-', "_");
    let text = capsule.to_json();
    atomic_file::create_folder(folder)?;
    // Two tests must not both find a name free. Where a folder cannot be locked, saving is worth that small risk.
    let lock = File::open(folder).ok().filter(|handle| handle.lock().is_ok());

    let mut path = folder.join(format!("{stem}.capsule.json"));
    let mut number = 1;
    while path.exists() && !fs::read_to_string(&path).is_ok_and(|saved| saved == text) {
        number += 1;
        path = folder.join(format!("{stem}-{number}.capsule.json"));
    }
    let written = atomic_file::write(&path, text.as_bytes());
    if let Some(handle) = lock {
        // Closing would not release the lock while a forked run still has the descriptor.
        let _ = handle.unlock();
    }
    written.map(|_| path)
}

/// What a capsule says of the test that saved it.
pub(super) struct Owner {
    pub scenario: String,
    /// `None` if the capsule is too old to name it, or was edited.
    pub system: Option<String>,
    /// The ID of the planted bug, if one was enabled.
    pub bug: Option<String>,
}

impl Owner {
    /// Reads the owner from a capsule's text. Unlike `Capsule::parse`, this needs no registered system.
    pub(super) fn read(text: &str) -> Option<Self> {
        let file: Value = serde_json::from_str(text).ok()?;
        Some(Self {
            scenario: file["origin"]["scenario"].as_str()?.to_owned(),
            system: file["scenario"].as_str().and_then(find_system_name).map(str::to_owned),
            bug: file["bug"].as_str().map(str::to_owned),
        })
    }
}

/// Returns `system.name` of a scenario that Squall has written, where it is the first key of its section.
fn find_system_name(scenario: &str) -> Option<&str> {
    let (_, rest) = scenario.split_once("\n[system]\nname = \"")?;
    rest.split('"').next()
}
