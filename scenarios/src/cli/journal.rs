//! The journal of a sweep: `journal.jsonl` in its folder, from which `squall sweep --resume DIR` goes on.
//!
//! The first line says what is swept; each line after that is a [`Record`]. A line is written in one piece, and one
//! that tells of a failure is on the disk before anybody is told. The last line may be torn, by a kill or a full disk,
//! and is dropped. A journal of another sweep, or of another build, is refused: its counts would be added to runs that
//! have nothing to do with them.

use super::error::CliError;
use super::output::{self, notice};
use super::subject::{Subject, quoted};
use super::{Global, artefacts, isolate};
use crate::TOOL;
use crate::program;
use crate::scenario;
use crate::sweep::isolate::Limits;
use crate::sweep::journal::{Record, Took};
use crate::sweep::{Begun, Seeds};
use crate::system;
use crate::whole::{self, Appended};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::fs::{File, TryLockError};
use std::io::{self, BufRead, BufReader, Read};
use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use xxhash_rust::xxh3::{Xxh3Default, xxh3_64};

/// The name of the file.
const NAME: &str = "journal.jsonl";
/// What becomes of the journal of a sweep that did not end, when another sweep is begun in its folder.
const PREVIOUS: &str = "journal.previous.jsonl";
/// The schema of the first line.
const SCHEMA: &str = "squall-journal/1";
/// Longest line, in bytes.
const LINE_MAX: u64 = 64 << 20;

/// What a sweep is: the first line of its journal.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Header {
    /// `squall-journal/1`.
    schema: String,
    /// What wrote it, with its version.
    tool: String,
    /// The hash of the binary: another one may run the same seeds otherwise.
    build: String,
    /// The scenarios.
    scenarios: Vec<Swept>,
    /// The seeds of each.
    pub seeds: Seeds,
    /// All seeds of the sweep that this is a shard of.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub whole: Option<Seeds>,
    /// The planted bug's id.
    bug: Option<String>,
    /// Every so many seeds run twice.
    pub verify_every: u64,
    /// After so many signatures it ends.
    pub max_fail: usize,
    /// Whether runs have processes of their own, and the limits of each.
    pub isolated: Option<Limits>,
    /// Whether failures are made smaller at the end. Another choice makes no other sweep.
    pub shrinks: bool,
}

/// A scenario of a sweep.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
struct Swept {
    /// As it was named: a built-in name or a path.
    name: String,
    /// As it was run, overrides applied.
    toml: String,
    /// The hash of that.
    hash: String,
    /// The overrides.
    set: Vec<(String, String)>,
}

fn hash(bytes: &[u8]) -> String {
    format!("{:016x}", xxh3_64(bytes))
}

/// The hash of this binary; the same text for all if it cannot be read. A binary may be large, so it is read in pieces.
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
    /// Of a sweep that is about to begin.
    pub fn new(
        subjects: &[Subject],
        seeds: &Seeds,
        (verify_every, max_fail): (u64, usize),
        isolated: Option<Limits>,
    ) -> Self {
        let swept = |subject: &Subject| {
            let toml = subject.scenario.to_toml();
            Swept {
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

    /// What it says is swept.
    ///
    /// # Errors
    /// When a scenario of it is none.
    pub fn subjects(&self) -> Result<Vec<Subject>, CliError> {
        let known = super::system().known;
        let subject = |swept: &Swept| {
            // A swarm has its overrides applied again to what a seed draws.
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

    /// The first thing in which a sweep is another one than this.
    fn difference(&self, other: &Self) -> Option<String> {
        let names = |header: &Self| {
            let names: Vec<&str> = header.scenarios.iter().map(|swept| &*swept.name).collect();
            names.join(", ")
        };
        if names(self) != names(other) {
            return Some(format!("of the scenarios {}, and not {}", names(other), names(self)));
        }
        let mut pairs = self.scenarios.iter().zip(&other.scenarios);
        if let Some((swept, _)) = pairs.find(|(one, other)| one.hash != other.hash || one.set != other.set) {
            return Some(format!("of another scenario `{}`: its settings are others", swept.name));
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
            return Some("of other seeds".to_owned());
        }
        let differs = all.into_iter().find(|(_, of)| of(self) != of(other));
        differs.map(|(what, of)| format!("{what} {}, and not {}", of(other), of(self)))
    }
}

impl Header {
    /// The first thing, apart from its seeds, in which another sweep differs from this one.
    pub fn apart_from_seeds(&self, other: &Self) -> Option<String> {
        let same_seeds = Self {
            seeds: self.seeds.clone(),
            ..other.clone()
        };
        self.difference(&same_seeds)
    }

    /// How many runs it has if nothing ends it early; `None` where there are as many as there is time for.
    pub fn runs(&self) -> Option<u64> {
        self.seeds.runs(self.scenarios.len())
    }

    /// The line that makes such a sweep, without its seeds.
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
        line + &format!(" --max-fail {}", self.max_fail) + &self.isolated.map(isolate::options_of).unwrap_or_default()
    }
}

/// What a journal says.
#[derive(Debug)]
pub struct Kept {
    /// What is swept.
    pub header: Header,
    /// How far it is.
    pub begun: Begun,
    /// What it took, if it has ended.
    pub took: Option<Took>,
    /// Its length without a torn last line, in bytes.
    length: u64,
}

/// A journal that is being written.
#[derive(Debug)]
pub struct Journal {
    path: PathBuf,
    /// `None` once it could not be written.
    file: Option<Appended>,
}

impl Journal {
    /// Begins the journal of a sweep in a folder. If that cannot be done it is said, and the sweep goes on without.
    pub fn begin(folder: &Path, header: &Header, global: &Global) -> Self {
        let path = folder.join(NAME);
        let file = output::spared(|| Self::begun(folder, &path, header, global));
        let file = file.map_err(|error| output::lost(&error)).ok();
        Self { path, file }
    }

    fn begun(folder: &Path, path: &Path, header: &Header, global: &Global) -> Result<Appended, CliError> {
        let unwritable = |error| CliError::NotAdded {
            path: path.to_owned(),
            error,
        };
        artefacts::folder(folder)?;
        if let Ok(old) = File::open(path) {
            old.try_lock_shared().map_err(|error| busy(path, error))?;
            if !has_ended(old) {
                let previous = folder.join(PREVIOUS);
                whole::rename(path, &previous).map_err(unwritable)?;
                notice(
                    global,
                    &format_args!(
                        "{} is of a sweep that did not end: kept as {}",
                        path.display(),
                        previous.display()
                    ),
                );
            }
        }
        let line = line_of(header);
        whole::write(path, line.as_bytes()).map_err(unwritable)?;
        let file = Appended::open(path).map_err(unwritable)?;
        file.file().try_lock().map_err(|error| busy(path, error))?;
        Ok(file)
    }

    /// Takes up the journal in a folder: what it is of, and how far it is. `wanted` is what the command line says is
    /// swept, if it says so.
    ///
    /// # Errors
    /// When there is none, it cannot be read, or it is of another sweep or another build.
    pub fn resume(folder: &Path) -> Result<(Self, Header, Begun), CliError> {
        let path = folder.join(NAME);
        let unreadable = |error| CliError::Unreadable {
            path: path.clone(),
            error,
        };
        // Opened first: two may not go on at once.
        if !path.exists() {
            return Err(none_in(folder));
        }
        let file = Appended::open(&path).map_err(unreadable)?;
        file.file().try_lock().map_err(|error| busy(&path, error))?;
        let Kept {
            header, begun, length, ..
        } = read(&path)?;
        // What is torn at the end is not to be continued.
        file.file().set_len(length).map_err(unreadable)?;
        let file = Some(file);
        Ok((Self { path, file }, header, begun))
    }

    /// What the journal in a folder says, of a sweep that is over or was killed; `None` if that came before it said
    /// anything.
    ///
    /// # Errors
    /// When there is no such folder, or the journal cannot be read or is of another build.
    pub fn kept(folder: &Path) -> Result<Option<Kept>, CliError> {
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
        read(&path).map(Some)
    }

    /// Whether a sweep is the one that a journal is of.
    ///
    /// # Errors
    /// When it is not, with the first difference.
    pub fn refuse_another(&self, header: &Header, wanted: &Header) -> Result<(), CliError> {
        match wanted.difference(header) {
            None => Ok(()),
            Some(difference) => Err(CliError::BadFile {
                path: self.path.clone(),
                what: format!(
                    "it is the journal of another sweep, {difference}; leave out what it says itself, or begin anew with --out"
                ),
            }),
        }
    }

    /// Adds a record. If that cannot be done it is said once, and the sweep goes on.
    pub fn add(&mut self, record: &Record) {
        let Some(file) = &mut self.file else { return };
        let added = output::spared(|| {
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
            output::lost(&error);
        }
    }
}

pub fn line_of(value: &impl Serialize) -> String {
    serde_json::to_string(value).expect("a journal's lines are JSON: their keys are texts") + "\n"
}

pub fn busy(path: &Path, error: TryLockError) -> CliError {
    match error {
        TryLockError::WouldBlock => CliError::BadFile {
            path: path.to_owned(),
            what: "another squall is writing to it: choose another, or wait for its end".to_owned(),
        },
        TryLockError::Error(error) => CliError::NotAdded {
            path: path.to_owned(),
            error,
        },
    }
}

/// Whether a sweep has ended by itself, so that its journal is of no more use.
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
        what: format!("there is no {NAME} in it: name the --out folder of a sweep"),
    }
}

fn read(path: &Path) -> Result<Kept, CliError> {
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
    let mut head: Option<(Header, Begun)> = None;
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
                let header = header(&line).map_err(|what| bad(number, what))?;
                let begun = Begun::new(header.scenarios.len());
                head = Some((header, begun));
            }
            Some((_, begun)) => {
                let record = serde_json::from_slice(&line)
                    .map_err(|error| bad(number, format!("it is no record of a sweep: {error}")))?;
                // One that is taken up again after its end has another.
                took = match &record {
                    Record::End(took) => Some(*took),
                    _ => None,
                };
                begun.add(record).map_err(|gap| bad(number, gap.to_string()))?;
            }
        }
    }
    match head {
        Some((header, begun)) => Ok(Kept {
            header,
            begun,
            took,
            length,
        }),
        None => Err(bad(
            1,
            "it is cut off: nothing of the sweep was written down".to_owned(),
        )),
    }
}

/// The first line, of this very build.
pub fn header(line: &[u8]) -> Result<Header, String> {
    #[derive(Deserialize)]
    struct Writer {
        schema: String,
        tool: String,
    }
    let no_journal = |error| format!("this is no journal of a sweep: {error}");
    let writer: Writer = serde_json::from_slice(line).map_err(no_journal)?;
    if writer.schema != SCHEMA || writer.tool != TOOL {
        return Err(format!(
            "it was written by {} as {}, and this is {TOOL} with {SCHEMA}: resume it with that version",
            writer.tool, writer.schema
        ));
    }
    let header: Header = serde_json::from_slice(line).map_err(no_journal)?;
    if header.build != build() {
        return Err(
            "it was written by another build of squall, whose runs may be others: use that binary, or sweep these seeds again".to_owned(),
        );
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
