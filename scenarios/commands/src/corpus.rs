//! `squall corpus`: a directory of saved capsules that are replayed whenever the code changes.

use crate::error::{CliError, Done};
use crate::shared::args::find_usual_out;
use crate::shared::publish::{Reports, publish};
use crate::terminal::options::Global;
use crate::terminal::output::{self, layout};
use crate::terminal::signals::{self, interruption};
use clap::builder::{PathBufValueParser, TypedValueParser};
use clap::parser::ValueSource;
use clap::{Arg, Args, Command, Subcommand, ValueHint};
use serde::Serialize;
use squall_base::file_error::FileError;
use squall_base::seed::parse_seed;
use squall_base::text::table::Table;
use squall_base::text::{counted, grouped};
use squall_base::{exit, plain, program};
use squall_engine::internal::capsule::{Capsule, Expectation, compare};
use squall_engine::internal::judge::{Evidence, Policy, judge};
use squall_engine::internal::real_files::{self, FilesRead};
use squall_engine::internal::retry::{Outcome, Retry};
use squall_report::ci::{Case, Suite};
use squall_report::expected::{self, ExpectedOutcome, Miss};
use squall_report::headline::headline;
use squall_run::run::RunOptions;
use squall_search::code::Code;
use squall_search::corpus::{CorpusEntry, Removed, add, read_entries, remove_needless};
use squall_search::findings::retry::{Patience, write_hit};
use squall_search::subject::format_command;
use std::ffi::OsStr;
use std::fmt::Write as _;
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;

const EXAMPLES: &str = "\
The default directory is corpus. A capsule's `outcome` holds its expectation: a planted bug must keep failing, and a
fixed bug's capsule must pass (`add --expect-pass`). If a capsule's run has changed and passes, its bug is also looked
for in its original seed, in runs near it and in a few more seeds.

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
        /// Mark the bug as fixed: the run must pass, now and from now on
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
    /// Remove capsules whose expected failure is gone, or that are not the smallest for their failure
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
            let text = add(capsules, dir.locate(global), *expect_pass, patience(&interruption()));
            // A capsule whose retry was cut off is refused, but that is no fault of the file.
            if let Some(code) = signals::ended_early().filter(|_| text.is_err()) {
                output::notice(global, &"interrupted: nothing was added");
                return Ok(code);
            }
            let text = text?;
            output::result(global, &text, || text.clone())?;
            Ok(signals::override_code(exit::PASSED))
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
    /// The runs that were made, if one replay was not enough.
    #[serde(skip_serializing_if = "Option::is_none")]
    tried: Option<String>,
    /// The run that failed, if it is not the capsule's own.
    #[serde(skip_serializing_if = "Option::is_none")]
    found_in: Option<String>,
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
            tried: None,
            found_in: None,
        }
    }

    fn of_retry(entry: &CorpusEntry, retry: &Retry) -> Self {
        let hit = retry.outcome.hit();
        let is_expected =
            entry.capsule.outcome.verdict == Expectation::Fail && matches!(retry.outcome, Outcome::Fails(_));
        let found = hit.filter(|hit| hit.attempt.capsule().is_none());
        Self {
            now: Some(match hit {
                None => retry.find_doubt().map_or("passes".to_owned(), |doubt| doubt.signature),
                Some(_) if is_expected => "fails as expected".to_owned(),
                Some(hit) => hit.failure.signature.clone(),
            }),
            stale: Some(retry.tried.is_capsule_unchanged != Some(true)),
            tried: (retry.tried.tally.runs > 1).then(|| retry.tried.to_string()),
            found_in: found.map(|hit| hit.attempt.describe()),
            ..Self::new(entry)
        }
    }

    /// Says how the capsule has ended.
    fn describe(&self) -> String {
        let mut text = self.now.clone().unwrap_or_default();
        if let Some(run) = &self.found_in {
            let _ = write!(text, " in {run}");
        }
        if self.stale == Some(true) {
            text += ", stale";
        }
        text
    }
}

fn table(lines: &[CorpusRow]) -> String {
    let mut table = Table::new(4, ["capsule", "bug", "expect", "now", "faults", "operations", "events"]);
    for line in lines {
        let expect = match line.expect {
            Expectation::Pass => "pass",
            Expectation::Fail => "fail",
        };
        table.row([
            line.capsule.clone(),
            line.bug.unwrap_or("").to_owned(),
            expect.to_owned(),
            line.describe(),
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
    let interrupted = interruption();
    let mut lines = Vec::new();
    let mut cases = Vec::new();
    let mut evidence = Evidence::default();
    for entry in &entries {
        let retry = entry.retry(&entries, patience(&interrupted))?;
        if let Outcome::Unfinished = retry.outcome {
            evidence.signal = Some(signals::exit_code());
            cases.push(Case::of_interruption("the rest of the corpus"));
            break;
        }
        let missed = find_miss(entry, &retry, same);
        let file = entry.path.display().to_string();
        for change in describe_differences(&entry.capsule, retry.tried.is_capsule_unchanged) {
            output::notice(global, &format_args!("{}: {change}", plain::line(&file)));
        }
        let mut replay = format_command("replay", &file);
        if let Some(miss) = &missed {
            miss.add_to(&mut evidence);
            replay = keep_found_run(&retry, global).unwrap_or(replay);
            let failed_seed = retry.outcome.hit().and_then(|hit| hit.attempt.seed());
            let seed = failed_seed.or(parse_seed(&entry.capsule.origin.seed).ok());
            output::found(global, seed, &entry.capsule.origin.scenario, miss.failure(), &replay);
        }
        let line = CorpusRow::of_retry(entry, &retry);
        cases.push(expected::case(
            &entry.capsule,
            &file,
            &line.describe(),
            missed.as_ref(),
            &replay,
        ));
        lines.push(line);
    }
    let judgement = judge(&evidence, Policy::Particular);
    let mut capsules = counted(lines.len() as u64, "capsule");
    let missed = cases[..lines.len()].iter().filter(|case| case.failed.is_some()).count();
    if missed > 0 {
        let _ = write!(capsules, ", of which {missed} did not end as expected");
    }
    let suite = Suite {
        name: program::named("squall corpus verify"),
        verdict: format!("{} {capsules}", judgement.headline()),
        of: "capsule",
        code: Code::here(None),
        cases,
    };
    publish(global, drafts, &lines, &suite, || {
        format!(
            "{}{}{} {capsules}\n",
            table(&lines),
            list_searches(&lines),
            headline(judgement)
        )
    });
    Ok(judgement.exit_code())
}

/// A corpus has no time limit.
fn patience(interrupted: &AtomicBool) -> Patience<'_> {
    Patience {
        time: None,
        interrupted,
    }
}

/// Names what a capsule's run finds changed on the real machine. `is_run_same` is unknown if no replay has ended.
fn describe_differences(capsule: &Capsule, is_run_same: Option<bool>) -> Vec<String> {
    // What a retry has read stays in its workers. So the capsule of a system file is run once more, if it differs.
    let mut files_read = FilesRead::default();
    if capsule.real_view.is_some() && is_run_same == Some(false) {
        (_, files_read) = real_files::collect(|| capsule.run(RunOptions::default()));
    }
    capsule
        .find_differences(&files_read, is_run_same == Some(true))
        .describe()
}

/// Returns how a capsule has missed what it expects. With `same`, its events must also be the recorded ones.
fn find_miss(entry: &CorpusEntry, retry: &Retry, same: bool) -> Option<Miss> {
    if let Some(doubt) = retry.find_doubt() {
        return Some(Miss::Failed(doubt));
    }
    let failure = retry.outcome.hit().map(|hit| &hit.failure);
    let missed = match (entry.capsule.outcome.verdict, &retry.outcome) {
        (Expectation::Pass, _) => failure.cloned().map(Miss::Failed),
        (Expectation::Fail, Outcome::Fails(_)) => None,
        (Expectation::Fail, _) => Some(Miss::lost(entry.capsule.signature(), failure)),
    };
    if missed.is_some() || !same || retry.tried.is_capsule_unchanged == Some(true) {
        return missed;
    }
    // One more replay tells where the events part.
    let (comparison, report) = compare(&entry.capsule, RunOptions::default());
    ExpectedOutcome::Same.missed(&comparison, report.failure.as_ref())
}

/// Saves the failing run that a search has found, if it is not the capsule's own. Returns the command that replays it.
fn keep_found_run(retry: &Retry, global: &Global) -> Option<String> {
    let hit = retry.outcome.hit().filter(|hit| hit.attempt.capsule().is_none())?;
    let (_, path) = write_hit(&find_usual_out(), hit, global)?;
    Some(format_command("replay", &path.display().to_string()))
}

/// Says what was tried for each capsule that needed more than a replay.
fn list_searches(lines: &[CorpusRow]) -> String {
    let mut text = String::new();
    for line in lines {
        if let Some(tried) = &line.tried {
            text += &layout().fit(&format!("{}: tried {tried}\n", plain::line(&line.capsule)), 2);
        }
    }
    text
}

fn prune(dir: &Path, global: &Global) -> Done {
    let entries = read_entries(dir)?;
    let removed = remove_needless(&entries, patience(&interruption()))?;
    let mut text = String::new();
    for Removed { name, why } in &removed {
        let _ = writeln!(text, "removed {name}: {why}");
    }
    let capsules = counted(entries.len() as u64, "capsule");
    let _ = writeln!(text, "{} of {capsules} removed", removed.len());
    let names: Vec<&String> = removed.iter().map(|removed| &removed.name).collect();
    output::result(global, &names, || text)?;
    // After a signal, the capsules that were not retried have all stayed.
    Ok(signals::override_code(exit::PASSED))
}
