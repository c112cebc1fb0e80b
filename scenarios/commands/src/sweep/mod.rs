//! `squall sweep`: many seeds of many scenarios.

mod document;
mod failed;
mod page;
mod text;
mod thin;

use super::ci::{self, Reports};
use super::error::CliError;
use super::isolate::{self, IsolateArgs};
use super::journal::{Header, Journal};
use super::output;
use super::progress::SweepDisplay;
use super::shard::Shard;
use super::shrink::ShrinkSummary;
use super::signals::interruption;
use super::subject::{Changes, Subject};
use super::{Done, Global, artifacts, seed};
use clap::{Args, ValueEnum};
pub use document::{FailureGroup, SweepResult};
use failed::ReplaySpec;
pub use page::{STYLE, pair_map};
use squall_engine::scenario::Scenario;
use squall_engine::shrink::Options;
use squall_search::sweep::isolate::Limits;
use squall_search::sweep::journal::Record;
use squall_search::sweep::{Group, Seeds, Sweep, SweepReport, SweepState, resume};
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;
use std::time::Duration;

/// The number of seeds per scenario if neither `--seeds` nor `--time` is given.
const SEEDS_DEFAULT: u64 = 1000;
/// By default, one in this many seeds is run twice.
pub const VERIFY_DEFAULT: u64 = 20;
/// The default number of failure signatures that stops a sweep.
const MAX_FAIL_DEFAULT: usize = 1;
/// The default directory for the report and failure artifacts.
const OUT_DEFAULT: &str = "target/squall";
const EXAMPLES: &str = "\
Examples:
  squall sweep                                     every built-in scenario, seeds 0..1000 of each
  squall sweep storm calm --seeds 5000+1000 -j 4   two scenarios, seeds 5000 to 5999
  squall sweep --time 60s                          as many seeds as a minute allows
  squall sweep storm --bug E7 --out found          a planted bug; failures go to found/
  squall sweep --max-fail 0 --format json          never stop early; one JSON document
  squall sweep mine.toml --isolate --run-memory 1GiB   an abort, a hang or a memory blowup fails only one run
  squall sweep --failed                            rerun the failures of the last sweep
  squall sweep 'disk-*' --seeds 0..50              the built-in scenarios that match
  squall sweep 'net/*'                             those with the tag net; also disk, process, clock
  squall sweep --tag membership --tag crash        the scenarios with both tags
  squall sweep --seeds 0..100000 --shard 2/8 --out part-2   one of eight machines; see `squall merge`
  squall sweep --resume found                      resume a killed or interrupted sweep that had --out found";

/// Arguments of `squall sweep`.
#[derive(Args, Debug)]
#[command(after_help = EXAMPLES)]
pub struct SweepArgs {
    /// Built-in scenarios (NAME, GLOB or TAG/GLOB) or paths to .toml files (default: all built-in scenarios)
    #[arg(value_name = "SCENARIO")]
    scenarios: Vec<String>,
    /// Run only the scenarios with this tag (`squall list tags`); if repeated, all tags must match
    #[arg(long, value_name = "TAG", conflicts_with_all = ["resume", "failed"])]
    tag: Vec<String>,
    /// Seeds to run for each scenario: A..B (excluding B), A+N (N seeds from A) or S,S,… (default: 0..1000, unless
    /// --time is given)
    #[arg(long, value_parser = seed::parse_set, allow_negative_numbers = true, env = "SQUALL_SEEDS")]
    seeds: Option<Seeds>,
    /// Run only the K-th of N parts of the seeds (2/8), or use `auto` to ask the scheduler (Slurm, Kubernetes, GitLab
    /// and others); `squall merge` combines the parts
    #[arg(long, value_name = "K/N", value_parser = Shard::parse, conflicts_with_all = ["resume", "failed"])]
    shard: Option<Shard>,
    /// Stop starting runs after this long (500ms, 60s, 10m, 2h); without --seeds, seeds count up from 0 until then
    #[arg(long, value_name = "TIME", value_parser = seed::parse_time)]
    time: Option<Duration>,
    /// Number of threads (default: one per CPU)
    #[arg(short, long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=1024), env = "SQUALL_JOBS")]
    jobs: Option<u16>,
    /// Directory for report.html, results.json, failures/SIGNATURE/ and journal.jsonl, which lets a killed sweep resume
    /// (default: target/squall, without a journal)
    #[arg(long, value_name = "DIR", env = "SQUALL_OUT")]
    out: Option<PathBuf>,
    /// Resume the sweep recorded in the journal of this --out directory; --time starts over
    #[arg(long, value_name = "DIR")]
    resume: Option<PathBuf>,
    /// Rerun only the last sweep's failures: the first seed of each signature in results.json in the --out directory
    #[arg(
        long,
        visible_alias = "rerun-failed",
        conflicts_with_all = ["resume", "scenarios", "seeds", "set", "bug", "max_fail", "verify_determinism"]
    )]
    failed: bool,
    /// Share of seeds to run twice and compare: 1/N, all or off (default: 1/20)
    #[arg(long, value_name = "SAMPLE", value_parser = seed::parse_sample)]
    verify_determinism: Option<u64>,
    #[command(flatten)]
    shrink: AutoShrinkArgs,
    /// Stop after this many distinct failure signatures; 0 for no limit (default: 1, or 0 with --shard)
    #[arg(long, value_name = "N")]
    max_fail: Option<usize>,
    #[command(flatten)]
    isolate: IsolateArgs,
    #[command(flatten)]
    reports: Reports,
    #[command(flatten)]
    changes: Changes,
}

impl SweepArgs {
    fn jobs(&self) -> usize {
        self.jobs.map_or_else(processors, usize::from)
    }
}

/// Whether failures are shrunk, and for how long.
#[derive(Args, Debug)]
pub struct AutoShrinkArgs {
    /// Which failures to shrink to a capsule.json in their directory (default: first)
    #[arg(long, value_enum, value_name = "WHICH", env = "SQUALL_SHRINK")]
    shrink: Option<Shrink>,
    /// Time limit for shrinking each signature (500ms, 60s)
    #[arg(long, value_name = "TIME", value_parser = seed::parse_time, default_value = "20s")]
    shrink_time: Duration,
}

impl AutoShrinkArgs {
    /// Returns the user's choice of whether to shrink, if there is one.
    fn is_wanted(&self) -> Option<bool> {
        self.shrink.map(|which| which == Shrink::First)
    }

    /// Returns the shrinker's options for `jobs` threads, or `None` if shrinking is off.
    pub fn options(&self, by_default: bool, jobs: usize) -> Option<Options> {
        self.is_wanted().unwrap_or(by_default).then_some(Options {
            jobs,
            time: Some(self.shrink_time),
            attempts: u64::MAX,
        })
    }
}

/// Selects the failures to shrink.
#[derive(Clone, Copy, PartialEq, Eq, Debug, ValueEnum)]
enum Shrink {
    /// Shrink the first failure of each signature
    First,
    /// Do not shrink
    Off,
}

/// Runs `squall sweep`.
pub fn sweep(args: &SweepArgs, global: &Global) -> Done {
    if args.failed {
        return failed_again(args, global);
    }
    // Do this before creating the journal, so that a signal sent once the journal is visible always yields a report.
    let interrupted = interruption();
    let (swept, mut journal) = match &args.resume {
        Some(folder) => resumed(args, folder, global)?,
        None => begun(args, global)?,
    };
    let PreparedSweep {
        subjects,
        header,
        begun,
    } = swept;
    subjects.iter().for_each(|subject| subject.warn(global));
    let scenarios: Vec<Scenario> = subjects.iter().map(|subject| subject.scenario.clone()).collect();
    let drafts = args.reports.drafts();
    let isolation = header
        .isolated
        .map(|limits| isolate::isolation(&header, limits))
        .transpose()?;
    let plan = Sweep {
        scenarios: &scenarios,
        seeds: header.seeds.clone(),
        bug: subjects.iter().find_map(|subject| subject.bug),
        jobs: args.jobs(),
        time: args.time,
        max_fail: header.max_fail,
        verify_every: header.verify_every,
        isolation: isolation.as_ref(),
    };
    let mut display = SweepDisplay::new(global, &subjects, journal.as_mut(), args.time);
    let report = resume(&plan, begun, &interrupted, &mut display);
    display.finish();
    if !report.interrupted && report.scenarios.iter().all(|tally| tally.runs == 0) {
        return Err(CliError::Nothing(
            "--time was up before the first run began: nothing was tested".to_owned(),
        ));
    }
    if let Some(journal) = journal.as_mut().filter(|_| !report.interrupted) {
        journal.add(&Record::End(report.took()));
    }
    let folder = args.resume.as_deref().or(args.out.as_deref());
    if report.interrupted && folder.is_none() {
        let text = "this sweep was not recorded, so it cannot be resumed: --out DIR keeps a journal";
        output::notice(global, &text);
    }
    let out = folder.unwrap_or(Path::new(OUT_DEFAULT));
    let kept = (out, drafts, &*interrupted);
    Ok(reported(args, global, &subjects, &report, header.shrinks, kept))
}

/// Runs `squall sweep --failed`.
fn failed_again(args: &SweepArgs, global: &Global) -> Done {
    let out = args.out.as_deref().unwrap_or(Path::new(OUT_DEFAULT));
    let last = failed::of_last(out)?;
    let interrupted = interruption();
    let drafts = args.reports.drafts();
    let limits = args.isolate.limits().or(last.is_harmful.then_some(Limits::DEFAULT));
    let report = failed::again(&last.runs, limits, (args.jobs(), args.time), (global, &interrupted))?;
    let subjects: Vec<Subject> = last.runs.into_iter().map(|(subject, _)| subject).collect();
    let kept = (out, drafts, &*interrupted);
    Ok(reported(args, global, &subjects, &report, true, kept))
}

/// Saves the failures, prints and writes the result, and returns the exit code.
fn reported(
    args: &SweepArgs,
    global: &Global,
    subjects: &[Subject],
    report: &SweepReport,
    shrinks: bool,
    (out, drafts, interrupted): (&Path, ci::Drafts, &AtomicBool),
) -> u8 {
    let shrinking = args.shrink.options(shrinks, args.jobs());
    let failures = failures(subjects, report, |subject, group, of| {
        isolate::save_failure(global, subject, (group, of), out, (shrinking.as_ref(), interrupted))
    });
    let result = SweepResult::new(subjects, report, failures, args.jobs());
    let suite = result.suite(subjects);
    ci::result(global, drafts, &result, &suite, || result.text(global.verbose));
    write(global, out, &result);
    result.exit_code
}

/// Writes the results to a directory as JSON and HTML, and prints the report's path.
pub fn write(global: &Global, out: &Path, result: &SweepResult) {
    let kept = output::catch_panic(|| {
        artifacts::write_results(out, result)?;
        artifacts::write_report(out, &result.page(out))
    });
    match kept {
        Ok(path) => output::notice(global, &format_args!("report      {}", path.display())),
        Err(error) => output::warn(&error),
    }
}

/// A sweep and the point to start it from.
struct PreparedSweep {
    subjects: Vec<Subject>,
    header: Header,
    begun: SweepState,
}

/// Prepares a new sweep.
fn begun(args: &SweepArgs, global: &Global) -> Result<(PreparedSweep, Option<Journal>), CliError> {
    let (subjects, header) = wanted(args, None)?;
    let journal = args
        .out
        .as_deref()
        .map(|folder| Journal::begin(folder, &header, global));
    let begun = SweepState::new(subjects.len());
    Ok((
        PreparedSweep {
            subjects,
            header,
            begun,
        },
        journal,
    ))
}

/// Prepares a sweep that continues from the end of its journal.
fn resumed(args: &SweepArgs, folder: &Path, global: &Global) -> Result<(PreparedSweep, Option<Journal>), CliError> {
    let (journal, mut header, begun) = Journal::resume(folder)?;
    let (_, wanted) = wanted(args, Some(&header))?;
    journal.refuse_another(&header, &wanted)?;
    header.shrinks = wanted.shrinks;
    let subjects = header.subjects()?;
    output::notice(
        global,
        &format_args!(
            "resumed after {} runs, {} failed",
            output::grouped(begun.runs()),
            output::grouped(begun.failed())
        ),
    );
    // The process may have been killed after recording a failure but before printing it.
    announce(global, &subjects, begun.groups());
    Ok((
        PreparedSweep {
            subjects,
            header,
            begun,
        },
        Some(journal),
    ))
}

/// Prints failing runs that were found earlier or elsewhere, each with its replay line.
pub fn announce(global: &Global, subjects: &[Subject], groups: &[Group]) {
    for group in groups {
        let Some(seed) = group.seed else { continue };
        let subject = &subjects[group.scenario];
        let replay = subject.replay_of(seed, &group.failure);
        output::found(global, group.seed, &subject.scenario.name, &group.failure, &replay);
    }
}

/// Builds the sweep that the command line asks for. Omitted arguments come from the journal, if there is one.
fn wanted(args: &SweepArgs, journal: Option<&Header>) -> Result<(Vec<Subject>, Header), CliError> {
    let says_what = !args.scenarios.is_empty() || !args.changes.set.is_empty() || args.changes.bug.is_some();
    let subjects = match journal.filter(|_| !says_what) {
        Some(header) => header.subjects()?,
        None => Subject::tagged(Subject::load_all(&args.scenarios, &args.changes)?, &args.tag)?,
    };
    let seeds = args
        .seeds
        .clone()
        .or_else(|| journal.map(|header| header.seeds.clone()));
    let seeds = seeds.unwrap_or(Seeds::Range {
        first: 0,
        count: if args.time.is_some() { u64::MAX } else { SEEDS_DEFAULT },
    });
    if seeds.count() == 0 {
        return Err(CliError::Nothing(
            "the range of seeds is empty: there is nothing to run".to_owned(),
        ));
    }
    let (seeds, whole) = match args.shard {
        Some(shard) => (shard.part(&seeds).map_err(CliError::Usage)?, Some(seeds)),
        None => (seeds, journal.and_then(|header| header.whole.clone())),
    };
    let verify_every = args.verify_determinism.or(journal.map(|header| header.verify_every));
    let max_fail = args.max_fail.or(journal.map(|header| header.max_fail));
    let numbers = (
        verify_every.unwrap_or(VERIFY_DEFAULT),
        // A shard that stopped early would skip seeds without the other shards knowing.
        max_fail.unwrap_or(if args.shard.is_some() { 0 } else { MAX_FAIL_DEFAULT }),
    );
    let isolated = args.isolate.limits().or(journal.and_then(|header| header.isolated));
    let mut header = Header::new(&subjects, &seeds, numbers, isolated);
    let shrinks = args.shrink.is_wanted().or(journal.map(|header| header.shrinks));
    header.shrinks = shrinks.unwrap_or(true);
    header.whole = whole;
    // The header is the source of truth. Only the warnings come from the original files, whose locations they cite.
    let mut swept = header.subjects()?;
    for (subject, read) in swept.iter_mut().zip(subjects) {
        subject.warnings = read.warnings;
    }
    Ok((swept, header))
}

pub fn processors() -> usize {
    std::thread::available_parallelism().map_or(1, Into::into)
}

/// The artifact directory and the shrink result of a failure.
pub type SavedFailure = (Option<PathBuf>, Option<ShrinkSummary>);

/// Returns the report's failures, each with the artifacts that `keep` produces.
pub fn failures(
    subjects: &[Subject],
    report: &SweepReport,
    keep: impl Fn(&Subject, &Group, u64) -> SavedFailure,
) -> Vec<FailureGroup> {
    let write = |group: &Group| {
        let subject = &subjects[group.scenario];
        let (artefacts, shrunk) = group.seed.map_or((None, None), |of| keep(subject, group, of));
        FailureGroup {
            signature: group.failure.signature.clone(),
            count: group.count,
            scenario: subject.scenario.name.clone(),
            seed: group.seed.map(seed::shown),
            replay: group.seed.map(|of| subject.replay_of(of, &group.failure)),
            run: ReplaySpec::of(subject),
            failure: group.failure.clone(),
            artefacts,
            shrunk,
        }
    };
    report.groups.iter().map(write).collect()
}
