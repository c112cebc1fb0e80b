//! Files of JSON lines that only grow, from which an interrupted pass resumes.

use std::fs::{self, OpenOptions};
use std::io::Write;
use std::path::Path;

use anyhow::{Context, Result};
use serde::Serialize;
use serde::de::DeserializeOwned;

/// Reads all records. A file that does not exist has none.
///
/// # Errors
/// Fails if a line is not a valid record.
pub fn read<T: DeserializeOwned>(path: &Path) -> Result<Vec<T>> {
    if !path.exists() {
        return Ok(Vec::new());
    }
    let text = fs::read_to_string(path).with_context(|| path.display().to_string())?;
    let record = |(line, number): (&str, usize)| {
        serde_json::from_str(line).with_context(|| format!("{}:{number}: delete this line", path.display()))
    };
    text.lines().zip(1..).map(record).collect()
}

/// Appends a record, in one write.
///
/// # Errors
/// Fails if the file cannot be written.
pub fn append(path: &Path, record: &impl Serialize) -> Result<()> {
    let line = serde_json::to_string(record)? + "\n";
    let file = OpenOptions::new().append(true).create(true).open(path);
    file.and_then(|mut file| file.write_all(line.as_bytes()))
        .with_context(|| path.display().to_string())
}
