//! `squall explore`: searches for deep bugs by branching from rare moments.

use crate::error::{CliError, Done};
use crate::parse;
use crate::shared::args::{Changes, parse_strategy, processors};
use crate::shared::cut_run::to_failure;
use crate::shared::ending::remind_of_open_findings;
use crate::terminal::options::{Global, ProgressMode};
use crate::terminal::signals::{self, interruption};
use crate::terminal::{output, progress};
use clap::Args;
use indicatif::ProgressBar;
use squall_base::notices::attempt;
use squall_base::program;
use squall_base::seed::{format_seed, parse_seed};
use squall_base::shell::quote_argument;
use squall_base::text::grouped;
use squall_engine::internal::capsule::{Capsule, CaptureError};
use squall_engine::internal::judge::Judgement;
use squall_report::cut::UnfinishedRow;
use squall_report::explore::{ExploreFailure, ExploreResult, format_command};
use squall_run::run::RunOptions;
use squall_run::watchdog::{self, PoolOptions, Unfinished};
use squall_scenario::scenario::Scenario;
use squall_search::error::LoadError;
use squall_search::explore::{Candidate, Exploration, ExplorationFailure, ExplorationProgress, Strategy};
use squall_search::findings::record::Record;
use squall_search::findings::{Findings, OUT_DEFAULT};
use squall_search::store::failures;
use squall_search::store::rerun::trace_header;
use squall_search::subject::Subject;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// The time limit if neither `--runs` nor `--time` is given.
const TIME_DEFAULT: Duration = Duration::from_secs(60);

const EXAMPLES: &str = "\
A sweep finds shallow bugs and checks coverage goals. This finds bugs that need several rare things in one run.
It counts abstract states: situations, orders of two situations, and shapes of the cluster.

Examples:
  squall explore                                   a minute, over all built-in scenarios
  squall explore storm --runs 2000 --seed 7        the same each time, on any number of threads
  squall explore --bug G29 --time 10m              a planted bug that plain seeds seldom find
  squall explore --time 10m --max-fail 0           every failure found in ten minutes";

/// Arguments of `squall explore`.
#[derive(Args, Debug)]
#[command(after_help = EXAMPLES)]
pub(crate) struct ExploreArgs {
    /// Built-in scenarios or paths to .toml files (default: all built-in ones that apply to the system)
    #[arg(value_name = "SCENARIO")]
    scenarios: Vec<String>,
    /// How runs are chosen: branch or random
    #[arg(long, value_name = "STRATEGY", default_value = "branch", value_parser = parse_strategy)]
    strategy: Strategy,
    /// The first seed, for both the runs and the search's choices
    #[arg(long, value_name = "SEED", default_value = "0", value_parser = parse_seed, allow_negative_numbers = true)]
    seed: u64,
    /// Number of ordinary runs before branching begins, in rounds of 32 (default: as long as they reach new states)
    #[arg(long, value_name = "N")]
    plain: Option<u64>,
    /// Number of runs
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    runs: Option<u64>,
    /// Stop after this long, with a second more for the runs under way (default: 60s, unless --runs is given)
    #[arg(long, value_name = "TIME", value_parser = parse::parse_time)]
    time: Option<Duration>,
    /// Number of threads (default: one per CPU)
    #[arg(short, long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=1024), env = "SQUALL_JOBS")]
    jobs: Option<u16>,
    /// Stop starting runs after this many distinct failure signatures; 0 for no limit
    #[arg(long, value_name = "N", default_value_t = 1)]
    max_fail: usize,
    /// Directory for failure capsules (default: target/squall, created only if something fails)
    #[arg(long, value_name = "DIR", env = "SQUALL_OUT")]
    out: Option<PathBuf>,
    #[command(flatten)]
    changes: Changes,
}

/// Runs `squall explore`.
pub(crate) fn explore(args: &ExploreArgs, global: &Global) -> Done {
    let subjects = args.changes.loader(global).load_all(&args.scenarios)?;
    subjects
        .iter()
        .for_each(|subject| output::print_warnings(global, subject));
    let scenarios: Vec<Scenario> = subjects.iter().map(|subject| subject.scenario.clone()).collect();
    let exploration = Exploration {
        scenarios: &scenarios,
        strategy: args.strategy,
        seed: args.seed,
        plain: args.plain,
        bug: args.changes.bug(global)?,
        jobs: args.jobs.map_or_else(processors, usize::from),
        runs: args.runs,
        time: args.time.or(args.runs.is_none().then_some(TIME_DEFAULT)),
        max_fail: args.max_fail,
    };
    let interrupted = interruption();
    let bar = create_bar(global, &exploration);
    let out = args.out.as_deref().unwrap_or(Path::new(OUT_DEFAULT));
    Findings::at(out, global).import_earlier();
    let mut failures = Vec::new();
    let mut next_line = progress::HEARTBEAT;
    let report = squall_search::explore::explore(&exploration, &interrupted, |progress, found| {
        // Save each failure right away, so that the file in its replay command cannot be lost.
        for found in &found[failures.len()..] {
            let failed = save_failure(found, &subjects, out, global);
            let tell = || {
                output::found_in(
                    global,
                    &format!("in run {}", grouped(found.run)),
                    &failed.scenario,
                    &failed.failure,
                    &failed.replay,
                );
            };
            progress::suspend(bar.as_ref(), tell);
            failures.push(failed);
        }
        show_progress(bar.as_ref(), &exploration, progress);
        if bar.is_none() && global.progress != ProgressMode::None && progress.elapsed >= next_line {
            next_line = progress.elapsed + progress::HEARTBEAT;
            output::notice(
                global,
                &format_args!("{} s: {}", progress.elapsed.as_secs(), counts(progress)),
            );
        }
    });
    if let Some(bar) = bar {
        bar.finish_and_clear();
    }
    if report.is_crippled {
        output::warn(&"stopped early, because too many runs are stuck: `sweep` can go on after any number of them");
    }
    let name = |left| name_unfinished(left, &subjects);
    let unfinished: Vec<UnfinishedRow> = report.unfinished.iter().map(name).collect();
    if report.runs == 0 && !report.interrupted && unfinished.is_empty() {
        let why = "--time was up before the first run began: nothing was tested";
        return Err(CliError::Nothing(why.to_owned()));
    }
    for (failed, found) in failures.iter_mut().zip(&report.found) {
        failed.count = found.count;
    }
    let mut result = ExploreResult::new(&exploration, &report, failures, unfinished, signals::exit_code());
    result.warnings = subjects.iter().flat_map(|subject| subject.warnings.clone()).collect();
    output::verdict(global, &result, &result.verdict_line(), || result.text());
    if result.judgement == Judgement::Passed {
        remind_of_open_findings(global, out);
    }
    Ok(result.judgement.exit_code())
}

fn name_unfinished(left: &Unfinished<Candidate>, subjects: &[Subject]) -> UnfinishedRow {
    let (subject, seed) = (&subjects[left.job.scenario], left.job.seed);
    let replay = match left.job.is_plain() {
        true => subject.replay_line(seed),
        false => repeat_command(),
    };
    UnfinishedRow::new(&subject.scenario.name, seed, left.position, left.lasted, replay)
}

/// Returns this command line, which is the only way back to a steered run that has no capsule.
fn repeat_command() -> String {
    let words = std::env::args_os().skip(1);
    words.fold(program::name().to_owned(), |line, word| {
        format!("{line} {}", quote_argument(&word.to_string_lossy()))
    })
}

fn create_bar(global: &Global, exploration: &Exploration<'_>) -> Option<ProgressBar> {
    progress::bar(global, "{wide_bar} {msg}  ETA {eta}").inspect(|bar| {
        bar.set_length(match (exploration.runs, exploration.time) {
            (Some(runs), _) => runs,
            (None, Some(time)) => u64::try_from(time.as_millis()).unwrap_or(u64::MAX),
            (None, None) => 1,
        });
    })
}

fn show_progress(bar: Option<&ProgressBar>, exploration: &Exploration<'_>, progress: ExplorationProgress) {
    let Some(bar) = bar else { return };
    let elapsed = u64::try_from(progress.elapsed.as_millis()).unwrap_or(u64::MAX);
    bar.set_position(if exploration.runs.is_some() {
        progress.runs
    } else {
        elapsed
    });
    bar.set_message(counts(progress));
}

fn counts(progress: ExplorationProgress) -> String {
    format!(
        "{} runs  {} states  {} found",
        grouped(progress.runs),
        grouped(progress.states as u64),
        progress.found
    )
}

/// Records a failure as open, writes its capsule, and returns its row of the result.
fn save_failure(found: &ExplorationFailure, subjects: &[Subject], out: &Path, global: &Global) -> ExploreFailure {
    let Candidate { scenario, seed, .. } = found.candidate;
    let subject = &subjects[scenario];
    let (mut failure, is_plain) = (found.failure.clone(), found.candidate.is_plain());
    let findings = Findings::at(out, global);
    let mut record = Record::new(subject, seed, &failure);
    record.is_steered = !is_plain;
    findings.open(&record);
    let (theirs, candidate) = (subject.clone(), found.candidate.clone());
    let capture = move || {
        let capsule = Capsule::of_candidate(&theirs.name, &theirs.scenario, &candidate, theirs.bug)?;
        // The capsule leaves out faults that had no effect, so it numbers its events differently.
        let replayed = (!is_plain).then(|| capsule.run(RunOptions::default()).failure);
        Ok::<_, CaptureError>((capsule, replayed.flatten()))
    };
    let write = || -> Result<PathBuf, Box<dyn std::error::Error>> {
        let captured = watchdog::watch(PoolOptions::new(&interruption()), capture, |_| {});
        let captured = captured.map_err(|cut| format!("no capsule was made: {}", to_failure(&cut).message))?;
        let (capsule, replayed) = captured.map_err(|error| LoadError::NoCapsule {
            seed: format_seed(seed),
            error: Box::new(error),
        })?;
        if let Some(replayed) = replayed {
            failure = replayed;
        }
        findings.attach(&record, &capsule);
        let signature = &found.failure.signature;
        // A sweep that has not shrunk may have saved this very seed, without a capsule.
        let header = is_plain.then(|| trace_header(subject, seed));
        attempt(global, || {
            failures::set_aside_other_run(out, signature, &capsule, header.as_ref())
        });
        Ok(failures::write_capsule(out, signature, &capsule)?)
    };
    let has_capsule = found.failure.why_not_recorded().is_none();
    let capsule = has_capsule.then(|| attempt(global, write)).flatten();
    let replay = match &capsule {
        _ if is_plain => subject.replay_of(seed, &failure),
        Some(path) => format!("{} --expect fail", format_command("replay", path)),
        None => repeat_command(),
    };
    ExploreFailure {
        failure,
        count: found.count,
        run: found.run,
        scenario: subject.scenario.name.clone(),
        seed: format_seed(seed),
        capsule,
        replay,
    }
}
