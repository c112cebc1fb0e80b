//! `squall corpus`: a directory of saved capsules that are replayed whenever the code changes.

use crate::error::{CliError, Done};
use crate::shared::original::keep_original;
use crate::shared::publish::{Reports, publish};
use crate::terminal::options::Global;
use crate::terminal::output;
use clap::builder::{PathBufValueParser, TypedValueParser};
use clap::parser::ValueSource;
use clap::{Arg, Args, Command, Subcommand, ValueHint};
use serde::Serialize;
use squall_base::file_error::FileError;
use squall_base::seed::parse_seed;
use squall_base::text::style::{BAD, GOOD};
use squall_base::text::table::Table;
use squall_base::text::{counted, grouped};
use squall_base::{exit, program};
use squall_engine::capsule::{Expectation, compare};
use squall_engine::run::RunOptions;
use squall_report::ci::Suite;
use squall_report::expected::{self, ExpectedOutcome};
use squall_search::store::corpus::{CorpusEntry, Removed, add, read_entries, remove_needless};
use std::ffi::OsStr;
use std::fmt::Write as _;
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
pub(crate) struct CorpusArgs {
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
    /// Remove capsules that expect a failure but pass, or are not the smallest for their failure
    Prune {
        /// The corpus directory
        #[arg(value_name = "DIR", default_value = DEFAULT, value_parser = DirParser, value_hint = ValueHint::AnyPath)]
        dir: CorpusDir,
    },
}

impl CorpusArgs {
    /// Returns whether the subcommand is `verify`.
    pub(crate) fn verifies(&self) -> bool {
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
pub(crate) fn corpus(args: &CorpusArgs, global: &Global) -> Done {
    match &args.what {
        CorpusCommand::Add {
            capsules,
            dir,
            expect_pass,
        } => {
            let text = add(capsules, dir.locate(global), *expect_pass)?;
            output::result(global, &text, || text.clone())?;
            Ok(exit::PASSED)
        }
        CorpusCommand::List { dir } => list(dir.locate(global), global),
        CorpusCommand::Verify { dir, same, reports } => verify(dir.locate(global), *same, reports, global),
        CorpusCommand::Prune { dir } => prune(dir.locate(global), global),
    }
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
    let lines: Vec<CorpusRow> = read_entries(dir)?.iter().map(CorpusRow::new).collect();
    output::result(global, &lines, || table(&lines))?;
    Ok(exit::PASSED)
}

fn verify(dir: &Path, same: bool, reports: &Reports, global: &Global) -> Done {
    if matches!(dir.try_exists(), Ok(false)) {
        let what = "no such directory; name the one with your capsules, as in `squall corpus verify DIR`, or start \
                    one with `squall corpus add CAPSULE`";
        return Err(FileError::BadFile {
            path: dir.to_owned(),
            what: program::named(what).into_owned(),
        }
        .into());
    }
    let drafts = reports.drafts(global);
    let entries = read_entries(dir)?;
    if entries.is_empty() {
        return Err(CliError::Nothing(format!(
            "{}: there is no capsule in it",
            dir.display()
        )));
    }
    let (mut lines, mut cases, mut code) = (Vec::new(), Vec::new(), exit::PASSED);
    for entry in &entries {
        keep_original(&entry.path, &reports.paths(), global)?;
        let (comparison, report) = compare(&entry.capsule, RunOptions::default());
        let ended = report.failure.as_ref();
        let expected = ExpectedOutcome::from(entry.capsule.outcome.verdict);
        let missed = expected.missed(&comparison, ended);
        let missed = missed.or_else(|| ExpectedOutcome::Same.missed(&comparison, ended).filter(|_| same));
        code = code.max(missed.as_ref().map_or(exit::PASSED, |(_, code)| *code));
        let file = entry.path.display().to_string();
        let failure = missed.as_ref().map(|(failure, _)| failure);
        if let Some(failure) = failure {
            let replay = squall_search::subject::format_command("replay", &file);
            let seed = parse_seed(&entry.capsule.origin.seed).ok();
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
    let mut capsules = counted(lines.len() as u64, "capsule");
    let missed = cases.iter().filter(|case| case.failed.is_some()).count();
    if missed > 0 {
        let _ = write!(capsules, ", of which {missed} did not end as expected");
    }
    let suite = Suite {
        name: program::named("squall corpus verify"),
        verdict: format!("{word} {capsules}"),
        of: "capsule",
        cases,
    };
    let verdict = || format!("{style}{word}{style:#} {capsules}\n");
    publish(global, drafts, &lines, &suite, || table(&lines) + &verdict());
    Ok(code)
}

fn prune(dir: &Path, global: &Global) -> Done {
    let entries = read_entries(dir)?;
    let removed = remove_needless(&entries)?;
    let mut text = String::new();
    for Removed { name, why } in &removed {
        let _ = writeln!(text, "removed {name}: {why}");
    }
    let capsules = counted(entries.len() as u64, "capsule");
    let _ = writeln!(text, "{} of {capsules} removed", removed.len());
    let names: Vec<&String> = removed.iter().map(|removed| &removed.name).collect();
    output::result(global, &names, || text)?;
    Ok(exit::PASSED)
}
