//! The simulation's `Cargo.toml`: the user's part, a line that marks its end, and the generated part.
//!
//! Cargo cannot include one manifest in another, so both share a file. A checksum reveals edits to the generated part,
//! and an entry of the user's takes the place of a generated one.

use super::document::{self, entries, format_table};
use serde_json::{Value, json};
use squall_base::file_error::FileError;
use std::path::Path;

const TEMPLATE: &str = include_str!("../../../template/tokio/manifest.toml");

const MARKER: &str = "# ---- `squall new tokio` writes the rest. To change an entry, move it above this line. ----";

/// The table in which one run of the command leaves what the next must know.
const RECORD: [&str; 3] = ["package", "metadata", "squall-generated"];

/// What is kept of a manifest from one run to the next.
pub(super) struct Manifest {
    own_text: String,
    /// The user's part.
    pub(super) own: Value,
    /// `crate` is the path of the crate, `lock` the checksum of its lock file, and `origin` the source of Squall.
    pub(super) record: Value,
}

impl Manifest {
    /// Returns the manifest of a new simulation in `folder`, for the crate of this name and path.
    pub(super) fn new(folder: &Path, crate_name: &str, crate_path: &str) -> Result<Self, FileError> {
        let path = Value::from(crate_path);
        let own_text = TEMPLATE
            .replace("CRATE_NAME", crate_name)
            .replace("CRATE_PATH", &path.to_string());
        Ok(Self {
            own: document::parse(&folder.join("Cargo.toml"), &own_text)?,
            own_text,
            record: json!({ "crate": path }),
        })
    }

    /// Reads the manifest in `folder`, if it has that of a simulation.
    pub(super) fn read(folder: &Path) -> Result<Option<Self>, FileError> {
        let path = folder.join("Cargo.toml");
        let whole = document::read_text(&path)?.unwrap_or_default();
        let Some((own_text, generated)) = whole.split_once(MARKER) else {
            return Ok(None);
        };
        let mut record = look_up(&document::parse(&path, generated)?, &RECORD).clone();
        if !record["crate"].is_string() {
            let what = format!(
                "it lacks `crate`, the path of your crate, in [{}]: restore that",
                RECORD.join(".")
            );
            return Err(FileError::bad(&path, what));
        }
        let expected = record["checksum"].take();
        if expected.is_string() && expected != checksum(generated) {
            let what = "its generated part was edited: move your changes above the line `# ----`, delete the line \
                        `checksum = …`, and run this command again";
            return Err(FileError::bad(&path, what));
        }
        Ok(Some(Self {
            own: document::parse(&path, own_text)?,
            own_text: own_text.to_owned(),
            record,
        }))
    }

    /// Returns the whole file, with the dependencies, patches and profile of `generated`.
    pub(super) fn format(&self, generated: &Value) -> String {
        let mut tables = self.format_section(generated, &["dependencies"]);
        for (target, _) in entries(&generated["target"]) {
            tables += &self.format_section(generated, &["target", target, "dependencies"]);
        }
        for (source, _) in entries(&generated["patch"]) {
            tables += &self.format_section(generated, &["patch", source]);
        }
        tables += &self.format_section(generated, &["profile", "dev", "package"]);
        let record = format_table(&RECORD, &self.record);
        let sum = checksum(&format!("{record}{tables}"));
        let mut rest = format!("{MARKER}\n{record}checksum = \"{sum}\"\n{tables}");
        if self.own_text.ends_with("\r\n") {
            rest = rest.replace('\n', "\r\n");
        }
        format!("{}{rest}", self.own_text)
    }

    fn format_section(&self, generated: &Value, path: &[&str]) -> String {
        let own = look_up(&self.own, path);
        let section = look_up(generated, path);
        if own.is_null() && !section.is_null() {
            return format_table(path, section);
        }
        // TOML forbids a second header for the user's table, but allows one for each new entry of it.
        let mut tables = String::new();
        for (key, entry) in entries(section) {
            if own[key].is_null() {
                tables += &format_table(&[path, &[key]].concat(), entry);
            }
        }
        tables
    }
}

fn look_up<'a>(document: &'a Value, path: &[&str]) -> &'a Value {
    path.iter().fold(document, |table, key| &table[key])
}

/// Hashes a file without its own checksums, and without white space, which Git and editors may change.
pub(super) fn checksum(text: &str) -> String {
    let mut content = String::new();
    for line in text.lines().filter(|line| !line.starts_with("checksum ")) {
        content.extend(line.split_whitespace());
    }
    format!("{:016x}", xxhash_rust::xxh3::xxh3_64(content.as_bytes()))
}
