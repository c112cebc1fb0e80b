//! The trial log of a measurement. Each trial is appended as one line when it ends, and `--resume` continues from
//! there.
//!
//! A *measurement* times how long planted bugs take to find. A *trial* looks for one bug in one range of seeds, and a
//! *blind* trial does so with only the checks that a client could make.
//!
//! The first line describes the measurement. A file from a different measurement is rejected. One from a different
//! build is reported if it is complete, but never added to, because the times would not be comparable. A last line torn
//! by a kill or a full disk is dropped.

use crate::bugs::{FinishedTrial, Plan};
use crate::code::build;
use crate::explore::Strategy;
use crate::input::Kind;
use crate::store::{files, header};
use serde::{Deserialize, Serialize};
use squall_base::file_error::FileError;
use squall_base::json_log::{Durability, JsonLog, line_of};
use squall_base::notices::Notices;
use squall_base::{TOOL, atomic_file, program};
use squall_scenario::scenario::find_successor;
use std::io;
use std::path::Path;
use std::time::Duration;

/// The schema of the first line.
const SCHEMA: &str = "squall-trials/1";

/// The maximum line length, in bytes.
const LINE_MAX: u64 = 16 << 20;

/// The first line of the file, which identifies the measurement.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct TrialsHeader {
    schema: String,
    tool: String,
    /// The hash of the binary.
    build: String,
    bugs: Vec<String>,
    /// The name and hash of each scenario.
    scenarios: Vec<(String, String)>,
    strategy: Option<Strategy>,
    budget_us: u64,
    /// None if there are no blind trials.
    blind_budget_us: Option<u64>,
    runs: u64,
    ranges: u64,
    #[serde(default)]
    first_range: u64,
}

impl TrialsHeader {
    fn new(plan: &Plan<'_>) -> Self {
        let scenarios = plan.scenarios.iter().map(|scenario| {
            let hash = header::hash(scenario.to_toml().as_bytes());
            (scenario.name.clone(), hash)
        });
        Self {
            schema: SCHEMA.to_owned(),
            tool: TOOL.to_owned(),
            build: build(),
            bugs: plan.bugs.iter().map(|bug| bug.id.to_owned()).collect(),
            scenarios: scenarios.collect(),
            strategy: plan.strategy,
            budget_us: micros(plan.budget),
            blind_budget_us: plan.blind.then(|| micros(plan.blind_budget)),
            runs: plan.runs,
            ranges: plan.ranges,
            first_range: plan.first_range,
        }
    }

    fn scenario_names(&self) -> impl Iterator<Item = &str> {
        let names = self.scenarios.iter().map(|(name, _)| name.as_str());
        names.map(|name| find_successor(name).unwrap_or(name))
    }

    /// Describes the first difference between two measurements, if there is one.
    fn difference(&self, other: &Self) -> Option<&'static str> {
        let differs = [
            (self.schema != other.schema, "in a different format version"),
            (self.bugs != other.bugs, "of different bugs"),
            (self.scenarios != other.scenarios, "of different scenarios"),
            (self.strategy != other.strategy, "with a different --strategy"),
            (self.budget_us != other.budget_us, "with a different --budget"),
            (
                self.blind_budget_us != other.blind_budget_us,
                "with different blind trials",
            ),
            (self.runs != other.runs, "with different --runs"),
            (self.ranges != other.ranges, "with different --ranges"),
            (self.first_range != other.first_range, "with a different --first-range"),
        ];
        differs.into_iter().find(|(differs, _)| *differs).map(|(_, what)| what)
    }
}

/// Returns whether `known` has every trial of the plan.
fn is_complete(plan: &Plan<'_>, known: &[FinishedTrial]) -> bool {
    for range in plan.first_range..plan.first_range + plan.ranges {
        for bug in plan.bugs {
            let has_sighted = known.iter().any(|ended| ended.is_of(bug.id, range, false));
            let has_blind = known.iter().any(|ended| ended.is_of(bug.id, range, true));
            if !has_sighted || (plan.blind && !has_blind) {
                return false;
            }
        }
    }
    true
}

/// Warns of each of the plan's scenarios whose text differs from the one that the `stored` measurement ran.
fn warn_of_changed_scenarios(plan: &Plan<'_>, stored: &TrialsHeader, notices: &dyn Notices) {
    for (scenario, (name, hash)) in plan.scenarios.iter().zip(&stored.scenarios) {
        if header::hash(scenario.to_toml().as_bytes()) != *hash {
            notices.warn(&format_args!(
                "the scenario {name} had another text when these trials were made"
            ));
        }
    }
}

/// A file that trials are written to.
#[derive(Debug)]
pub struct Trials(JsonLog);

impl Trials {
    /// Creates the file. An existing file is left untouched.
    ///
    /// # Errors
    /// Fails if the file already exists or cannot be created.
    pub fn begin(path: &Path, plan: &Plan<'_>) -> Result<Self, FileError> {
        atomic_file::write_new(path, line_of(&TrialsHeader::new(plan)).as_bytes()).map_err(|error| {
            match error.kind() {
                io::ErrorKind::AlreadyExists => FileError::BadFile {
                    path: path.to_owned(),
                    what: "it already exists: continue it with --resume, or choose a different file".to_owned(),
                },
                _ => FileError::not_added(path, error),
            }
        })?;
        JsonLog::open(path, FileError::not_added).map(Self)
    }

    /// Reopens an existing file and returns the trials it contains.
    ///
    /// # Errors
    /// Fails if the file cannot be read or belongs to a different measurement.
    pub fn resume(
        path: &Path,
        plan: &Plan<'_>,
        notices: &dyn Notices,
    ) -> Result<(Self, Vec<FinishedTrial>), FileError> {
        // The reader comes first because opening the log would create a missing file.
        let mut reader = files::open_log_to_continue(path, Kind::Trials, LINE_MAX)?;
        let log = JsonLog::open(path, FileError::not_added)?;
        let Some(line) = reader.next_line()? else {
            return Err(reader.reject("it is cut off: no measurement was recorded"));
        };
        let stored: TrialsHeader = serde_json::from_slice(&line).map_err(|error| {
            reader.reject(format!(
                "this is not a trial log of `{} bugs run`: {error}",
                program::name()
            ))
        })?;
        let mut ours = TrialsHeader::new(plan);
        // Another build may write the same scenario with other words or keys, so its hashes prove nothing. Its trials
        // are only reported, never added to, so equal names are enough.
        if stored.build != ours.build && stored.scenario_names().eq(ours.scenario_names()) {
            // Adopt the stored names and hashes, so that the comparison below passes over them.
            ours.scenarios.clone_from(&stored.scenarios);
        }
        if let Some(difference) = ours.difference(&stored) {
            return Err(reader.reject(format!(
                "it is a measurement {difference}: give the arguments that this line records, or start over with --out \
                 and another file"
            )));
        }
        // An error cites the line that was read last. This one is about the header, so it is made before it is needed.
        let unfinished = reader.reject(format!(
            "it is an unfinished measurement by a different build of {}, whose runs may differ: use that binary, or \
             start over with --out and another file",
            program::name()
        ));
        let mut known = Vec::new();
        while let Some(line) = reader.next_line()? {
            let ended = serde_json::from_slice(&line);
            known.push(ended.map_err(|error| reader.reject(format!("invalid trial: {error}")))?);
        }
        let is_of_other_build = stored.tool != TOOL || stored.build != build();
        if is_of_other_build {
            if !is_complete(plan, &known) {
                return Err(unfinished);
            }
            notices.notice(&"these trials were made by another build: none is run again here");
            warn_of_changed_scenarios(plan, &stored, notices);
        }
        log.drop_torn_line(&reader, FileError::unreadable)?;
        Ok((Self(log), known))
    }

    /// Appends a trial. A write error is reported once, and the measurement continues.
    pub fn add(&mut self, ended: &FinishedTrial, notices: &dyn Notices) {
        self.0.append(ended, Durability::Synced, notices);
    }
}

/// Converts a duration to microseconds, saturating.
pub fn micros(time: Duration) -> u64 {
    u64::try_from(time.as_micros()).unwrap_or(u64::MAX)
}
