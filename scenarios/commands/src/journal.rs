//! The journal of a sweep, `journal.jsonl`, from which `squall sweep --resume DIR` continues.
//!
//! The first line describes the sweep, and each later line is a [`Record`]. Each line is written in one piece, and a
//! failure is synced to disk before it is printed. A last line torn by a kill or a full disk is dropped. Any build reads a
//! journal, but only the one that wrote it resumes it, because its counts would be added to unrelated runs.

use super::error::CliError;
use super::output::{self, notice};
use super::subject::{Subject, quoted};
use super::{Global, artifacts, isolate};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use squall_base::TOOL;
use squall_base::atomic_file::{self, AppendFile};
use squall_base::plain;
use squall_base::program;
use squall_engine::scenario;
use squall_engine::system;
use squall_search::sweep::isolate::Limits;
use squall_search::sweep::journal::{Record, Took};
use squall_search::sweep::{Seeds, SweepState};
use std::fs::{File, TryLockError};
use std::io::{self, BufRead, BufReader, Read};
use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use xxhash_rust::xxh3::{Xxh3Default, xxh3_64};

const NAME: &str = "journal.jsonl";
/// The new name of an unfinished journal when another sweep starts in its directory.
const PREVIOUS: &str = "journal.previous.jsonl";
/// The schema of the first line.
const SCHEMA: &str = "squall-journal/1";
/// The maximum line length, in bytes.
const LINE_MAX: u64 = 64 << 20;

/// The first line of a journal, which defines the sweep.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Header {
    /// `squall-journal/1`.
    schema: String,
    /// The name and version of the tool that wrote this.
    tool: String,
    /// The hash of the binary. A different build may run the same seeds differently.
    build: String,
    /// The scenarios being swept.
    scenarios: Vec<JournalScenario>,
    /// The seeds to run for each scenario.
    pub seeds: Seeds,
    /// The seeds of the whole sweep, if this is a shard.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub whole: Option<Seeds>,
    /// The planted bug's id.
    bug: Option<String>,
    /// One in this many seeds is run twice.
    pub verify_every: u64,
    /// The sweep stops after this many distinct failure signatures.
    pub max_fail: usize,
    /// The per-run limits, if each run has its own process.
    pub isolated: Option<Limits>,
    /// Whether failures are shrunk at the end. This is not part of the sweep's identity.
    pub shrinks: bool,
}

/// A scenario of a sweep.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
struct JournalScenario {
    /// The built-in name or path, as given on the command line.
    name: String,
    /// The scenario as TOML, with overrides applied.
    toml: String,
    /// The hash of `toml`.
    hash: String,
    /// The `--set` overrides.
    set: Vec<(String, String)>,
}

fn hash(bytes: &[u8]) -> String {
    format!("{:016x}", xxh3_64(bytes))
}

/// Returns the hash of this binary, or `unknown` if it cannot be read. The binary may be large, so it is read in
/// chunks.
pub fn build() -> String {
    static BUILD: OnceLock<String> = OnceLock::new();
    let hashed = || -> io::Result<String> {
        let mut binary = File::open(std::env::current_exe()?)?;
        let (mut hasher, mut piece) = (Xxh3Default::new(), vec![0; 1 << 16]);
        loop {
            match binary.read(&mut piece)? {
                0 => return Ok(format!("{:016x}", hasher.digest())),
                length => hasher.update(&piece[..length]),
            }
        }
    };
    BUILD
        .get_or_init(|| hashed().unwrap_or_else(|_| "unknown".to_owned()))
        .clone()
}

impl Header {
    /// Creates the header of a new sweep.
    pub fn new(
        subjects: &[Subject],
        seeds: &Seeds,
        (verify_every, max_fail): (u64, usize),
        isolated: Option<Limits>,
    ) -> Self {
        let swept = |subject: &Subject| {
            let toml = subject.scenario.to_toml();
            JournalScenario {
                name: subject.name.clone(),
                hash: hash(toml.as_bytes()),
                toml,
                set: subject.set.clone(),
            }
        };
        Self {
            schema: SCHEMA.to_owned(),
            tool: TOOL.to_owned(),
            build: build(),
            scenarios: subjects.iter().map(swept).collect(),
            seeds: seeds.clone(),
            whole: None,
            bug: subjects
                .iter()
                .find_map(|subject| subject.bug)
                .map(|bug| bug.id.to_owned()),
            verify_every,
            max_fail,
            isolated,
            shrinks: true,
        }
    }

    /// Loads the subjects that the header describes.
    ///
    /// # Errors
    /// Fails if a scenario is invalid.
    pub fn subjects(&self) -> Result<Vec<Subject>, CliError> {
        let known = super::system().known;
        let subject = |swept: &JournalScenario| {
            // A swarm reapplies the overrides to the configuration that each seed draws.
            let scenario = scenario::parse(&swept.name, &swept.toml, &swept.set, &known)?;
            let bug = self
                .bug
                .as_deref()
                .map(|bug| system::of(&scenario).bug(bug))
                .transpose()?;
            Ok(Subject {
                name: swept.name.clone(),
                scenario,
                set: swept.set.clone(),
                bug,
                isolated: self.isolated,
                warnings: Vec::new(),
            })
        };
        self.scenarios.iter().map(subject).collect()
    }

    /// Describes the first difference between this sweep and `other`.
    fn difference(&self, other: &Self) -> Option<String> {
        let names = |header: &Self| {
            let names: Vec<&str> = header.scenarios.iter().map(|swept| &*swept.name).collect();
            names.join(", ")
        };
        if names(self) != names(other) {
            return Some(format!("of the scenarios {}, not {}", names(other), names(self)));
        }
        let mut pairs = self.scenarios.iter().zip(&other.scenarios);
        if let Some((swept, _)) = pairs.find(|(one, other)| one.hash != other.hash || one.set != other.set) {
            return Some(format!("of the scenario `{}` with different settings", swept.name));
        }
        let bug = |header: &Self| header.bug.clone().unwrap_or_else(|| "none".to_owned());
        let seeds = |header: &Self| match &header.seeds {
            Seeds::Range { first, count } => format!("{count} from {first} up"),
            Seeds::List(seeds) => format!("a list of {}", seeds.len()),
        };
        let isolated = |header: &Self| {
            header
                .isolated
                .map_or_else(|| "off".to_owned(), |limits| limits.to_string())
        };
        type Said<'a> = &'a dyn Fn(&Header) -> String;
        let all: [(&str, Said<'_>); 5] = [
            ("with the planted bug", &bug),
            ("of the seeds", &seeds),
            ("with --verify-determinism", &|header| {
                format!("1/{}", header.verify_every)
            }),
            ("with --max-fail", &|header| header.max_fail.to_string()),
            ("with --isolate", &isolated),
        ];
        if self.seeds != other.seeds && seeds(self) == seeds(other) {
            return Some("of different seeds".to_owned());
        }
        let differs = all.into_iter().find(|(_, of)| of(self) != of(other));
        differs.map(|(what, of)| format!("{what} {}, not {}", of(other), of(self)))
    }
}

impl Header {
    /// Describes the first difference between this sweep and `other`, ignoring seeds.
    pub fn apart_from_seeds(&self, other: &Self) -> Option<String> {
        let same_seeds = Self {
            seeds: self.seeds.clone(),
            ..other.clone()
        };
        self.difference(&same_seeds).or_else(|| {
            let (ours, theirs) = (self.writer(), other.writer());
            (ours != theirs).then(|| format!("by {theirs}, not {ours}, and the runs of two builds may differ"))
        })
    }

    /// Names the binary that ran the sweep.
    fn writer(&self) -> String {
        plain::line(&format!("{} (build {})", self.tool, self.build)).to_string()
    }

    /// Names the binary that ran the sweep, unless it is this one. Only that binary can run the sweep's seeds again.
    pub fn other_writer(&self) -> Option<String> {
        (self.tool != TOOL || self.build != build()).then(|| self.writer())
    }

    /// Returns the planned number of runs, or `None` if only time limits the sweep.
    pub fn runs(&self) -> Option<u64> {
        self.seeds.runs(self.scenarios.len())
    }

    /// Returns the command line for this sweep, without its seeds.
    pub fn line(&self) -> String {
        let mut line = format!("{} sweep", program::name());
        let builtin = super::system().scenarios.iter().map(|builtin| builtin.name);
        if !self.scenarios.iter().map(|swept| &*swept.name).eq(builtin) {
            for swept in &self.scenarios {
                line = line + " " + &quoted(&swept.name);
            }
        }
        for (key, value) in self
            .scenarios
            .iter()
            .flat_map(|swept| &swept.set)
            .take(self.scenarios[0].set.len())
        {
            line += &format!(" --set {}", quoted(&format!("{key}={value}")));
        }
        if let Some(bug) = &self.bug {
            line += &format!(" --bug {bug}");
        }
        if let Some(subject) = self.subjects().unwrap_or_default().first() {
            line += &super::subject::system_option(&subject.scenario);
        }
        match self.verify_every {
            super::sweep::VERIFY_DEFAULT => {}
            0 => line += " --verify-determinism off",
            every => line += &format!(" --verify-determinism 1/{every}"),
        }
        line + &format!(" --max-fail {}", self.max_fail) + &self.isolated.map(isolate::options_of).unwrap_or_default()
    }
}

/// The contents of a journal.
#[derive(Debug)]
pub struct JournalContents {
    pub header: Header,
    /// The progress so far.
    pub begun: SweepState,
    /// The time spent, if the sweep has ended.
    pub took: Option<Took>,
    /// The file's length in bytes, excluding a torn last line.
    length: u64,
}

/// A journal that is being written.
#[derive(Debug)]
pub struct Journal {
    path: PathBuf,
    /// `None` after a write error.
    file: Option<AppendFile>,
}

impl Journal {
    /// Creates a sweep's journal in a directory. An error is reported, and the sweep continues without a journal.
    pub fn begin(folder: &Path, header: &Header, global: &Global) -> Self {
        let path = folder.join(NAME);
        let file = output::catch_panic(|| Self::begun(folder, &path, header, global));
        let file = file.map_err(|error| output::warn(&error)).ok();
        Self { path, file }
    }

    fn begun(folder: &Path, path: &Path, header: &Header, global: &Global) -> Result<AppendFile, CliError> {
        let unwritable = |error| CliError::NotAdded {
            path: path.to_owned(),
            error,
        };
        artifacts::folder(folder)?;
        if let Ok(old) = File::open(path) {
            old.try_lock_shared().map_err(|error| busy(path, error))?;
            if !has_ended(old) {
                let previous = folder.join(PREVIOUS);
                atomic_file::rename(path, &previous).map_err(unwritable)?;
                notice(
                    global,
                    &format_args!(
                        "{} is from a sweep that did not end: kept as {}",
                        path.display(),
                        previous.display()
                    ),
                );
            }
        }
        let line = line_of(header);
        atomic_file::write(path, line.as_bytes()).map_err(unwritable)?;
        let file = AppendFile::open(path).map_err(unwritable)?;
        file.file().try_lock().map_err(|error| busy(path, error))?;
        Ok(file)
    }

    /// Reopens the journal in a directory and returns it with its header and the progress so far.
    ///
    /// # Errors
    /// Fails if the journal is missing, unreadable, locked, or from a different build.
    pub fn resume(folder: &Path) -> Result<(Self, Header, SweepState), CliError> {
        let path = folder.join(NAME);
        let unreadable = |error| CliError::Unreadable {
            path: path.clone(),
            error,
        };
        // Open and lock before reading, so that two processes cannot resume at once.
        if !path.exists() {
            return Err(none_in(folder));
        }
        let file = AppendFile::open(&path).map_err(unreadable)?;
        file.file().try_lock().map_err(|error| busy(&path, error))?;
        let JournalContents {
            header, begun, length, ..
        } = read(&path, header)?;
        // Drop a torn last line before appending.
        file.file().set_len(length).map_err(unreadable)?;
        let file = Some(file);
        Ok((Self { path, file }, header, begun))
    }

    /// Reads the journal of a finished or killed sweep of any build. Returns `None` if the sweep was killed before it
    /// wrote its header.
    ///
    /// # Errors
    /// Fails if the directory does not exist, or if the journal is unreadable.
    pub fn contents(folder: &Path) -> Result<Option<JournalContents>, CliError> {
        let path = folder.join(NAME);
        if !path.exists() {
            return if folder.is_dir() {
                Ok(None)
            } else {
                Err(none_in(folder))
            };
        }
        if first_line_is_torn(&path)? {
            return Ok(None);
        }
        read(&path, header_of_any_build).map(Some)
    }

    /// Checks that the journal belongs to the `wanted` sweep.
    ///
    /// # Errors
    /// Returns the first difference if it does not.
    pub fn refuse_another(&self, header: &Header, wanted: &Header) -> Result<(), CliError> {
        match wanted.difference(header) {
            None => Ok(()),
            Some(difference) => Err(CliError::BadFile {
                path: self.path.clone(),
                what: format!(
                    "it is the journal of a different sweep, {difference}; omit the arguments that it records, or \
                     start over with --out"
                ),
            }),
        }
    }

    /// Appends a record. A write error is reported once, and the sweep continues.
    pub fn add(&mut self, record: &Record) {
        let Some(file) = &mut self.file else { return };
        let added = output::catch_panic(|| {
            let line = line_of(record);
            let mut added = file.add(line.as_bytes());
            if record.is_finding() {
                added = added.and_then(|()| file.sync());
            }
            let path = self.path.clone();
            added.map_err(|error| CliError::NotAdded { path, error })
        });
        if let Err(error) = added {
            self.file = None;
            output::warn(&error);
        }
    }
}

pub fn line_of(value: &impl Serialize) -> String {
    serde_json::to_string(value).expect("a journal's lines are JSON: their keys are strings") + "\n"
}

pub fn busy(path: &Path, error: TryLockError) -> CliError {
    match error {
        TryLockError::WouldBlock => CliError::BadFile {
            path: path.to_owned(),
            what: "another squall is writing to it: choose a different path, or wait for it to finish".to_owned(),
        },
        TryLockError::Error(error) => CliError::NotAdded {
            path: path.to_owned(),
            error,
        },
    }
}

/// Returns whether the sweep ended normally, so that its journal is no longer needed.
fn has_ended(file: File) -> bool {
    let mut last = String::new();
    for line in BufReader::new(file).lines() {
        match line {
            Ok(line) => last = line,
            Err(_) => return false,
        }
    }
    matches!(serde_json::from_str(&last), Ok(Record::End(_)))
}

fn first_line_is_torn(path: &Path) -> Result<bool, CliError> {
    let read = || -> io::Result<bool> {
        let mut first = Vec::new();
        BufReader::new(File::open(path)?)
            .take(LINE_MAX)
            .read_until(b'\n', &mut first)?;
        Ok(first.last() != Some(&b'\n') && (first.len() as u64) < LINE_MAX)
    };
    read().map_err(|error| CliError::Unreadable {
        path: path.to_owned(),
        error,
    })
}

fn none_in(folder: &Path) -> CliError {
    CliError::BadFile {
        path: folder.to_owned(),
        what: format!("there is no {NAME} in it: pass the --out directory of a sweep"),
    }
}

fn read(path: &Path, parse_header: fn(&[u8]) -> Result<Header, String>) -> Result<JournalContents, CliError> {
    let bad = |number: u64, what: String| CliError::BadFile {
        path: path.to_owned(),
        what: format!("line {number}: {what}"),
    };
    let unreadable = |error: io::Error| CliError::Unreadable {
        path: path.to_owned(),
        error,
    };
    let mut reader = BufReader::new(File::open(path).map_err(unreadable)?);
    let (mut number, mut length, mut took) = (0, 0, None);
    let mut head: Option<(Header, SweepState)> = None;
    loop {
        let mut line = Vec::new();
        number += 1;
        let read = (&mut reader)
            .take(LINE_MAX)
            .read_until(b'\n', &mut line)
            .map_err(unreadable)?;
        if line.last() != Some(&b'\n') {
            if read as u64 == LINE_MAX {
                return Err(bad(number, format!("it is longer than {LINE_MAX} bytes")));
            }
            break;
        }
        length += read as u64;
        match &mut head {
            None => {
                let header = parse_header(&line).map_err(|what| bad(number, what))?;
                let begun = SweepState::new(header.scenarios.len());
                head = Some((header, begun));
            }
            Some((_, begun)) => {
                let record = serde_json::from_slice(&line)
                    .map_err(|error| bad(number, format!("invalid sweep record: {error}")))?;
                // A sweep that is resumed after its end gets a new end record.
                took = match &record {
                    Record::End(took) => Some(*took),
                    _ => None,
                };
                begun.add(record).map_err(|gap| bad(number, gap.to_string()))?;
            }
        }
    }
    match head {
        Some((header, begun)) => Ok(JournalContents {
            header,
            begun,
            took,
            length,
        }),
        None => Err(bad(1, "it is cut off: nothing of the sweep was recorded".to_owned())),
    }
}

/// Parses the first line and checks that this build wrote it.
pub fn header(line: &[u8]) -> Result<Header, String> {
    let header = header_of_any_build(line)?;
    if header.other_writer().is_some() {
        return Err(
            "it was written by a different build of squall, whose runs may differ: use that binary, or sweep these \
             seeds again"
                .to_owned(),
        );
    }
    Ok(header)
}

/// Parses the first line for a command that adds no runs to the sweep.
pub fn header_of_any_build(line: &[u8]) -> Result<Header, String> {
    #[derive(Deserialize)]
    struct Writer {
        schema: String,
        tool: String,
    }
    let no_journal = |error| format!("this is not a sweep journal: {error}");
    let writer: Writer = serde_json::from_slice(line).map_err(no_journal)?;
    if writer.schema != SCHEMA {
        return Err(format!(
            "it was written by {} as {}, but this is {TOOL} with {SCHEMA}: use that version",
            writer.tool, writer.schema
        ));
    }
    let header: Header = serde_json::from_slice(line).map_err(no_journal)?;
    if header.scenarios.is_empty() {
        return Err("it names no scenario".to_owned());
    }
    if header
        .scenarios
        .iter()
        .any(|swept| swept.hash != hash(swept.toml.as_bytes()))
    {
        return Err("a scenario in it has been changed".to_owned());
    }
    Ok(header)
}
