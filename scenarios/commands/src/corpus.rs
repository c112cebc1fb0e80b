//! `squall corpus`: a directory of saved capsules that are replayed whenever the code changes.

use super::ci::{self, Reports, Suite};
use super::error::CliError;
use super::expected::{self, ExpectedOutcome};
use super::files::{self, Draft};
use super::output::{self, BAD, GOOD, Table, grouped};
use super::subject::quoted;
use super::{Done, Global, artifacts, exit, seed};
use clap::builder::{PathBufValueParser, TypedValueParser};
use clap::parser::ValueSource;
use clap::{Arg, Args, Command, Subcommand, ValueHint};
use serde::Serialize;
use squall_base::atomic_file;
use squall_base::program;
use squall_engine::capsule::{Capsule, Expectation, Outcome, compare};
use squall_engine::run::RunOptions;
use std::ffi::OsStr;
use std::fmt::Write;
use std::fs;
use std::path::{Path, PathBuf};

const EXAMPLES: &str = "\
The default directory is corpus. A capsule's `outcome` holds its expectation: a planted bug must keep failing, and a
fixed bug's capsule must pass (`add --expect-pass`).

Examples:
  squall corpus add target/squall/failures/linearizable--kv/capsule.json
  squall corpus verify                                 replay all capsules, as CI does
  squall corpus prune                                  keep the smallest of each signature and bug";

/// Arguments of `squall corpus`.
#[derive(Args, Debug)]
#[command(after_help = EXAMPLES)]
pub struct CorpusArgs {
    #[command(subcommand)]
    what: CorpusCommand,
}

#[derive(Debug, Subcommand)]
enum CorpusCommand {
    /// Copy capsules into the corpus, unless it has a smaller one for the same failure
    Add {
        /// The capsules to add
        #[arg(value_name = "CAPSULE", required = true)]
        capsules: Vec<PathBuf>,
        /// The corpus directory
        #[arg(long, value_name = "DIR", default_value = DEFAULT, value_parser = DirParser, value_hint = ValueHint::AnyPath)]
        dir: CorpusDir,
        /// Expect the run to pass because the bug is fixed
        #[arg(long)]
        expect_pass: bool,
    },
    /// List the capsules in the corpus
    List {
        /// The corpus directory
        #[arg(value_name = "DIR", default_value = DEFAULT, value_parser = DirParser, value_hint = ValueHint::AnyPath)]
        dir: CorpusDir,
    },
    /// Replay each capsule and check that it ends as expected
    Verify {
        /// The corpus directory
        #[arg(value_name = "DIR", default_value = DEFAULT, value_parser = DirParser, value_hint = ValueHint::AnyPath)]
        dir: CorpusDir,
        /// Also fail if a capsule is stale: it ends as expected, but its events have changed
        #[arg(long)]
        same: bool,
        #[command(flatten)]
        reports: Reports,
    },
    /// Remove capsules that no longer reproduce their failure or are not the smallest for it
    Prune {
        /// The corpus directory
        #[arg(value_name = "DIR", default_value = DEFAULT, value_parser = DirParser, value_hint = ValueHint::AnyPath)]
        dir: CorpusDir,
    },
}

impl CorpusArgs {
    /// Returns whether the subcommand is `verify`.
    pub fn verifies(&self) -> bool {
        matches!(self.what, CorpusCommand::Verify { .. })
    }
}

/// The default corpus directory.
const DEFAULT: &str = "corpus";
/// The default directory of the first release. A project that has only this one goes on using it.
const FORMER_DEFAULT: &str = "scenarios/corpus";

/// The corpus directory on the command line.
#[derive(Clone, Debug)]
struct CorpusDir {
    path: PathBuf,
    /// Whether the user named it.
    is_named: bool,
}

impl CorpusDir {
    /// Returns the directory to use.
    fn locate(&self, global: &Global) -> &Path {
        let former = Path::new(FORMER_DEFAULT);
        if self.is_named || !former.is_dir() {
            return &self.path;
        }
        if self.path.exists() {
            let text = format_args!("corpus: {DEFAULT}; {FORMER_DEFAULT} is left out unless you name it");
            output::notice(global, &text);
            return &self.path;
        }
        output::notice(global, &format_args!("corpus: {FORMER_DEFAULT}"));
        former
    }
}

/// Parses a [`CorpusDir`], which needs to know where its value came from.
#[derive(Clone)]
struct DirParser;

impl TypedValueParser for DirParser {
    type Value = CorpusDir;

    fn parse_ref(&self, command: &Command, arg: Option<&Arg>, value: &OsStr) -> Result<CorpusDir, clap::Error> {
        self.parse_ref_(command, arg, value, ValueSource::CommandLine)
    }

    fn parse_ref_(
        &self,
        command: &Command,
        arg: Option<&Arg>,
        value: &OsStr,
        source: ValueSource,
    ) -> Result<CorpusDir, clap::Error> {
        Ok(CorpusDir {
            path: PathBufValueParser::new().parse_ref(command, arg, value)?,
            is_named: source != ValueSource::DefaultValue,
        })
    }
}

/// Runs `squall corpus`.
pub fn corpus(args: &CorpusArgs, global: &Global) -> Done {
    match &args.what {
        CorpusCommand::Add {
            capsules,
            dir,
            expect_pass,
        } => add(capsules, dir.locate(global), *expect_pass, global),
        CorpusCommand::List { dir } => list(dir.locate(global), global),
        CorpusCommand::Verify { dir, same, reports } => verify(dir.locate(global), *same, reports, global),
        CorpusCommand::Prune { dir } => prune(dir.locate(global), global),
    }
}

/// A capsule in the corpus.
pub struct CorpusEntry {
    pub path: PathBuf,
    pub capsule: Capsule,
}

impl CorpusEntry {
    /// Returns the key that identifies the capsule's failure. The corpus needs only one capsule per key.
    fn failure(&self) -> (Option<&str>, Option<&str>, Expectation) {
        let bug = self.capsule.bug.map(|bug| bug.id);
        (bug, self.capsule.signature(), self.capsule.outcome.verdict)
    }

    /// Returns whether the capsule expects this failure with this planted bug, and still reproduces it.
    pub fn shows(&self, bug: Option<&str>, signature: &str) -> bool {
        self.failure() == (bug, Some(signature), Expectation::Fail)
            && compare(&self.capsule, RunOptions::default()).0.outcome == Outcome::Reproduced
    }

    fn name(&self) -> String {
        self.path.file_name().unwrap_or_default().display().to_string()
    }
}

/// Reads all capsules in a directory, sorted by name.
pub fn entries(dir: &Path) -> Result<Vec<CorpusEntry>, CliError> {
    let unreadable = |error| CliError::Unreadable {
        path: dir.to_owned(),
        error,
    };
    let mut paths = Vec::new();
    for entry in fs::read_dir(dir).map_err(unreadable)? {
        let path = entry.map_err(unreadable)?.path();
        if files::is_capsule(&path) {
            paths.push(path);
        }
    }
    paths.sort();
    let read = |path: PathBuf| {
        let capsule = files::capsule(&path)?;
        Ok(CorpusEntry { path, capsule })
    };
    paths.into_iter().map(read).collect()
}

fn add(capsules: &[PathBuf], dir: &Path, expect_pass: bool, global: &Global) -> Done {
    artifacts::folder(dir)?;
    let mut there = entries(dir)?;
    let mut text = String::new();
    // Read and replay all capsules before adding any.
    let mut tried = Vec::new();
    for path in capsules {
        let mut capsule = files::capsule(path)?;
        if expect_pass {
            capsule.outcome.verdict = Expectation::Pass;
        }
        let (comparison, report) = compare(&capsule, RunOptions::default());
        let ended = report.failure.as_ref().map(|failure| failure.signature.as_str());
        let is_met = match capsule.outcome.verdict {
            Expectation::Pass => ended.is_none(),
            Expectation::Fail => comparison.outcome == Outcome::Reproduced,
        };
        if !is_met {
            return Err(CliError::BadFile {
                path: path.clone(),
                what: format!(
                    "it does not end as expected ({}), so it cannot be added: recreate it, or see --expect-pass",
                    ended.unwrap_or("pass")
                ),
            });
        }
        tried.push((path, capsule));
    }
    for (path, capsule) in tried {
        let entry = CorpusEntry {
            path: dir.join(artifacts::folder_name(&name_of(&capsule)) + ".capsule.json"),
            capsule,
        };
        let smaller = there.iter().find(|kept| {
            kept.failure() == entry.failure() && kept.capsule.outcome.events <= entry.capsule.outcome.events
        });
        if let Some(kept) = smaller {
            let _ = writeln!(
                text,
                "{}: {} has the same failure and is not larger",
                path.display(),
                kept.name()
            );
            continue;
        }
        let entry = CorpusEntry {
            path: free(entry.path.clone(), &entry, &there),
            capsule: entry.capsule,
        };
        Draft::create(&entry.path)?.write_capsule(&entry.capsule)?;
        let _ = writeln!(text, "{}: added as {}", path.display(), entry.path.display());
        there.retain(|kept| kept.path != entry.path);
        there.push(entry);
    }
    output::result(global, &text, || text.clone())?;
    Ok(exit::PASSED)
}

/// Returns `path`, with a numeric suffix if needed to avoid overwriting the capsule of a different failure.
fn free(path: PathBuf, entry: &CorpusEntry, there: &[CorpusEntry]) -> PathBuf {
    let is_free = |path: &Path| {
        there
            .iter()
            .all(|kept| kept.path != path || kept.failure() == entry.failure())
    };
    let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
    let stem = name.strip_suffix(".capsule.json").unwrap_or(&name).to_owned();
    let others = (2..).map(|number| path.with_file_name(format!("{stem}-{number}.capsule.json")));
    let mut paths = std::iter::once(path.clone()).chain(others);
    paths.find(|path| is_free(path)).unwrap_or(path)
}

fn name_of(capsule: &Capsule) -> String {
    let bug = capsule
        .bug
        .map_or_else(|| "none".to_owned(), |bug| bug.id.to_ascii_lowercase());
    let ends = match capsule.outcome.verdict {
        Expectation::Pass => "-passes",
        Expectation::Fail => "",
    };
    format!(
        "{bug}-{}{ends}",
        capsule.signature().unwrap_or(&capsule.origin.scenario)
    )
}

/// One row in the output of `list` and `verify`.
#[derive(Debug, Serialize)]
struct CorpusRow {
    /// The file's name.
    capsule: String,
    /// The planted bug.
    bug: Option<&'static str>,
    /// The signature of the recorded failure.
    signature: Option<String>,
    /// The expected outcome.
    expect: Expectation,
    faults: usize,
    operations: usize,
    events: u64,
    /// The outcome of the replay.
    #[serde(skip_serializing_if = "Option::is_none")]
    now: Option<String>,
    /// Whether the events differ from the recorded ones.
    #[serde(skip_serializing_if = "Option::is_none")]
    stale: Option<bool>,
}

impl CorpusRow {
    fn new(entry: &CorpusEntry) -> Self {
        let size = entry.capsule.size();
        Self {
            capsule: entry.name(),
            bug: entry.capsule.bug.map(|bug| bug.id),
            signature: entry.capsule.signature().map(str::to_owned),
            expect: entry.capsule.outcome.verdict,
            faults: size.faults,
            operations: size.operations,
            events: size.events,
            now: None,
            stale: None,
        }
    }
}

fn table(lines: &[CorpusRow]) -> String {
    let mut table = Table::new(4, ["capsule", "bug", "expect", "now", "faults", "operations", "events"]);
    for line in lines {
        let expect = match line.expect {
            Expectation::Pass => "pass",
            Expectation::Fail => "fail",
        };
        let stale = if line.stale == Some(true) { ", stale" } else { "" };
        table.row([
            line.capsule.clone(),
            line.bug.unwrap_or("").to_owned(),
            expect.to_owned(),
            line.now.clone().unwrap_or_default() + stale,
            line.faults.to_string(),
            line.operations.to_string(),
            grouped(line.events),
        ]);
    }
    table.text()
}

fn list(dir: &Path, global: &Global) -> Done {
    let lines: Vec<CorpusRow> = entries(dir)?.iter().map(CorpusRow::new).collect();
    output::result(global, &lines, || table(&lines))?;
    Ok(exit::PASSED)
}

fn verify(dir: &Path, same: bool, reports: &Reports, global: &Global) -> Done {
    if matches!(dir.try_exists(), Ok(false)) {
        let what = "no such directory; name the one with your capsules, as in `squall corpus verify DIR`, or start \
                    one with `squall corpus add CAPSULE`";
        return Err(CliError::BadFile {
            path: dir.to_owned(),
            what: program::named(what).into_owned(),
        });
    }
    let drafts = reports.drafts();
    let entries = entries(dir)?;
    if entries.is_empty() {
        return Err(CliError::Nothing(format!(
            "{}: there is no capsule in it",
            dir.display()
        )));
    }
    let (mut lines, mut cases, mut code) = (Vec::new(), Vec::new(), exit::PASSED);
    for entry in &entries {
        let (comparison, report) = compare(&entry.capsule, RunOptions::default());
        let ended = report.failure.as_ref();
        let expected = ExpectedOutcome::from(entry.capsule.outcome.verdict);
        let missed = expected.missed(&comparison, ended);
        let missed = missed.or_else(|| ExpectedOutcome::Same.missed(&comparison, ended).filter(|_| same));
        code = code.max(missed.as_ref().map_or(exit::PASSED, |(_, code)| *code));
        let file = entry.path.display().to_string();
        let failure = missed.as_ref().map(|(failure, _)| failure);
        if let Some(failure) = failure {
            let replay = format!("{} replay {}", program::name(), quoted(&file));
            let seed = seed::parse(&entry.capsule.origin.seed).ok();
            output::found(global, seed, &entry.capsule.origin.scenario, failure, &replay);
        }
        cases.push(expected::case(&entry.capsule, &file, &comparison, failure));
        lines.push(CorpusRow {
            now: Some(match ended {
                None => "passes".to_owned(),
                Some(_) if expected.missed(&comparison, ended).is_none() => "fails as expected".to_owned(),
                Some(failure) => failure.signature.clone(),
            }),
            stale: Some(comparison.stale),
            ..CorpusRow::new(entry)
        });
    }
    let (style, word) = if code == exit::PASSED {
        (GOOD, "PASS")
    } else {
        (BAD, "FAIL")
    };
    let suite = Suite {
        name: program::named("squall corpus verify"),
        verdict: format!("{word} {} capsules", lines.len()),
        of: "capsule",
        cases,
    };
    let verdict = || format!("{style}{word}{style:#} {} capsules\n", lines.len());
    ci::result(global, drafts, &lines, &suite, || table(&lines) + &verdict());
    Ok(code)
}

fn prune(dir: &Path, global: &Global) -> Done {
    let entries = entries(dir)?;
    let mut text = String::new();
    let mut gone = Vec::new();
    for (number, entry) in entries.iter().enumerate() {
        let size = |entry: &CorpusEntry| entry.capsule.outcome.events;
        let smaller = entries
            .iter()
            .enumerate()
            .find(|(other, kept)| kept.failure() == entry.failure() && (size(kept), *other) < (size(entry), number));
        let ends_otherwise = || {
            let (comparison, _) = compare(&entry.capsule, RunOptions::default());
            entry.capsule.outcome.verdict == Expectation::Fail && comparison.outcome != Outcome::Reproduced
        };
        let why = match smaller {
            Some((_, kept)) => format!("{} is smaller", kept.name()),
            None if ends_otherwise() => "its failure is gone".to_owned(),
            None => continue,
        };
        atomic_file::remove(&entry.path).map_err(|error| CliError::Unwritable {
            path: entry.path.clone(),
            error,
        })?;
        let _ = writeln!(text, "removed {}: {why}", entry.name());
        gone.push(entry.name());
    }
    let _ = writeln!(text, "{} of {} capsules removed", gone.len(), entries.len());
    output::result(global, &gone, || text)?;
    Ok(exit::PASSED)
}
