//! The simulation's `Cargo.toml`: the user's part, a line that marks its end, and the generated part.
//!
//! Cargo cannot include one manifest in another, so both share a file. A checksum reveals edits to the generated part,
//! and an entry of the user's takes the place of a generated one.

use super::document::{self, entries, format_table};
use chrono::{DateTime, Local, NaiveTime, TimeDelta, TimeZone};
use serde_json::{Value, json};
use squall_base::file_error::FileError;
use squall_scenario::scenario::Setting;
use std::path::Path;

const TEMPLATE: &str = include_str!("../../../template/tokio/manifest.toml");

/// The template's dependency on the user's crate.
const ON_CRATE: &str = "CRATE_NAME = { path = CRATE_PATH }\n";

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
    pub(super) fn new(folder: &Path, crate_name: &str, crate_path: &str, has_library: bool) -> Result<Self, FileError> {
        let path = Value::from(crate_path);
        let own_text = TEMPLATE
            .replace(ON_CRATE, if has_library { ON_CRATE } else { "" })
            .replace("FIRST_DATE", &format_end_of_day(&Local::now()))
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

    /// Returns the date at which the runs of the simulation in `folder` begin. One of an earlier release has none.
    pub(super) fn date(&self, folder: &Path) -> Result<Option<&str>, FileError> {
        let date = &self.own["package"]["metadata"]["squall"]["date"];
        if !date.is_null() && date.as_str().and_then(Setting::parse_date).is_none() {
            let what = "its `date` in [package.metadata.squall] is no date from 1970 to 2200 in quotes: write a day \
                        such as \"2027-03-01\", or a time in UTC such as \"2027-03-01T12:00:00Z\"";
            return Err(FileError::bad(&folder.join("Cargo.toml"), what));
        }
        Ok(date.as_str())
    }

    /// Returns whether `cargo run` gets the command line without being asked for it.
    pub(super) fn has_cli_by_default(&self) -> bool {
        document::items(&self.own["features"]["default"]).contains(&"cli".into())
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

/// Returns the next midnight in the zone of `now`, in UTC. By then, a certificate that is made today has become valid.
fn format_end_of_day<Zone: TimeZone>(now: &DateTime<Zone>) -> String {
    let end = now.naive_utc() - (now.time() - NaiveTime::MIN) + TimeDelta::days(1);
    end.format("%Y-%m-%dT%H:%M:%SZ").to_string()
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_date_is_the_end_of_the_users_day() {
        for (now, end) in [
            ("2027-12-31T00:00:00Z", "2028-01-01T00:00:00Z"),
            ("2027-03-01T15:04:05.6-08:00", "2027-03-02T08:00:00Z"),
            ("2027-03-01T01:00:00+05:30", "2027-03-01T18:30:00Z"),
        ] {
            assert_eq!(format_end_of_day(&DateTime::parse_from_rfc3339(now).unwrap()), end);
        }
    }
}
