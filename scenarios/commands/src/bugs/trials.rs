//! The trial log of a measurement. Each trial is appended as one line when it ends, and `--resume` continues from
//! there.
//!
//! The first line describes the measurement. A file from a different measurement is rejected. One from a different
//! build is reported if it is complete, but never added to, because the times would not be comparable. A last line torn
//! by a kill or a full disk is dropped.

use super::super::error::CliError;
use super::super::{Global, journal, output};
use serde::{Deserialize, Serialize};
use squall_base::TOOL;
use squall_base::atomic_file::{self, AppendFile};
use squall_base::program;
use squall_search::bugs::{FinishedTrial, Plan};
use squall_search::explore::Strategy;
use std::fs::File;
use std::io::{self, BufRead, BufReader, Read};
use std::path::{Path, PathBuf};
use xxhash_rust::xxh3::xxh3_64;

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
        let scenario = |scenario: &squall_engine::scenario::Scenario| {
            let hash = xxh3_64(scenario.to_toml().as_bytes());
            (scenario.name.clone(), format!("{hash:016x}"))
        };
        Self {
            schema: SCHEMA.to_owned(),
            tool: TOOL.to_owned(),
            build: journal::build(),
            bugs: plan.bugs.iter().map(|bug| bug.id.to_owned()).collect(),
            scenarios: plan.scenarios.iter().map(scenario).collect(),
            strategy: plan.strategy,
            budget_us: super::run::micros(plan.budget),
            blind_budget_us: plan.blind.then(|| super::run::micros(plan.blind_budget)),
            runs: plan.runs,
            ranges: plan.ranges,
            first_range: plan.first_range,
        }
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
    let has = |bug: &str, range: u64, blind: bool| {
        let is_it = |ended: &FinishedTrial| ended.bug == bug && ended.range == range && ended.blind == blind;
        known.iter().any(is_it)
    };
    (plan.first_range..plan.first_range + plan.ranges).all(|range| {
        let mut ids = plan.bugs.iter().map(|bug| bug.id);
        ids.all(|id| has(id, range, false) && (!plan.blind || has(id, range, true)))
    })
}

/// A file that trials are written to.
pub struct Trials {
    path: PathBuf,
    /// `None` after a write error.
    file: Option<AppendFile>,
}

impl Trials {
    /// Creates the file. An existing file is left untouched.
    ///
    /// # Errors
    /// Fails if the file already exists or cannot be created.
    pub fn begin(path: &Path, plan: &Plan<'_>) -> Result<Self, CliError> {
        atomic_file::write_new(path, line_of(&TrialsHeader::new(plan)).as_bytes()).map_err(|error| {
            match error.kind() {
                io::ErrorKind::AlreadyExists => CliError::BadFile {
                    path: path.to_owned(),
                    what: "it already exists: continue it with --resume, or choose a different file".to_owned(),
                },
                _ => not_added(path, error),
            }
        })?;
        Self::open(path)
    }

    /// Reopens an existing file and returns the trials it contains.
    ///
    /// # Errors
    /// Fails if the file cannot be read or belongs to a different measurement.
    pub fn resume(path: &Path, plan: &Plan<'_>, global: &Global) -> Result<(Self, Vec<FinishedTrial>), CliError> {
        let bad = |number: usize, what: String| CliError::BadFile {
            path: path.to_owned(),
            what: format!("line {number}: {what}"),
        };
        let unreadable = |error| CliError::Unreadable {
            path: path.to_owned(),
            error,
        };
        let mut reader = BufReader::new(File::open(path).map_err(unreadable)?);
        // Lock the file first, so that no other process appends after it was read.
        let trials = Self::open(path)?;
        let (mut known, mut length) = (Vec::new(), 0);
        let mut is_of_other_build = false;
        for number in 1.. {
            let mut line = Vec::new();
            (&mut reader)
                .take(LINE_MAX)
                .read_until(b'\n', &mut line)
                .map_err(unreadable)?;
            if line.last() != Some(&b'\n') {
                if line.len() as u64 == LINE_MAX {
                    return Err(bad(number, format!("it is longer than {LINE_MAX} bytes")));
                }
                if number == 1 {
                    return Err(bad(1, "it is cut off: no measurement was recorded".to_owned()));
                }
                break;
            }
            length += line.len() as u64;
            if number == 1 {
                let header: TrialsHeader = serde_json::from_slice(&line).map_err(|error| {
                    bad(
                        1,
                        format!("this is not a trial log of `{} bugs run`: {error}", program::name()),
                    )
                })?;
                is_of_other_build = header.tool != TOOL || header.build != journal::build();
                if let Some(difference) = TrialsHeader::new(plan).difference(&header) {
                    return Err(bad(
                        1,
                        format!(
                            "it is a measurement {difference}: give the arguments that this line records, or start over with --out and another file"
                        ),
                    ));
                }
            } else {
                let ended =
                    serde_json::from_slice(&line).map_err(|error| bad(number, format!("invalid trial: {error}")))?;
                known.push(ended);
            }
        }
        if is_of_other_build {
            if !is_complete(plan, &known) {
                let what = "it is an unfinished measurement by a different build of squall, whose runs may differ: \
                            use that binary, or start over with --out and another file";
                return Err(bad(1, what.to_owned()));
            }
            output::notice(
                global,
                &"these trials were made by another build: none is run again here",
            );
        }
        if let Some(file) = &trials.file {
            // Drop a torn last line before appending.
            file.file().set_len(length).map_err(unreadable)?;
        }
        Ok((trials, known))
    }

    fn open(path: &Path) -> Result<Self, CliError> {
        let file = AppendFile::open(path).map_err(|error| not_added(path, error))?;
        file.file().try_lock().map_err(|error| journal::busy(path, error))?;
        Ok(Self {
            path: path.to_owned(),
            file: Some(file),
        })
    }

    /// Appends a trial. A write error is reported once, and the measurement continues.
    pub fn add(&mut self, ended: &FinishedTrial) {
        let Some(file) = &mut self.file else { return };
        let added = output::catch_panic(|| {
            let added = file.add(line_of(ended).as_bytes()).and_then(|()| file.sync());
            added.map_err(|error| not_added(&self.path, error))
        });
        if let Err(error) = added {
            self.file = None;
            output::warn(&error);
        }
    }
}

fn not_added(path: &Path, error: io::Error) -> CliError {
    CliError::NotAdded {
        path: path.to_owned(),
        error,
    }
}

fn line_of(value: &impl Serialize) -> String {
    serde_json::to_string(value).expect("trials are JSON: their keys are strings") + "\n"
}
