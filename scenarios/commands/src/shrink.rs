//! `squall shrink`: finds the smallest capsule with the same failure as a seed or a capsule.

use crate::error::{CliError, Done};
use crate::parse;
use crate::shared::args::{Changes, processors};
use crate::shared::cut_run::WatchedRun;
use crate::shared::publish::Reports;
use crate::terminal::options::Global;
use crate::terminal::output;
use crate::terminal::progress::ShrinkDisplay;
use crate::terminal::signals::{self, interruption};
use clap::Args;
use squall_base::file_error::FileError;
use squall_base::seed::{format_seed, parse_seed};
use squall_base::{atomic_file, exit, originals};
use squall_engine::internal::capsule::{Capsule, to_rust_test, to_scenario};
use squall_engine::internal::shrink::{Options, ShrinkError, has_real_servers};
use squall_report::shrink::ShrinkResult;
use squall_run::verdict::Failure;
use squall_run::watchdog::Cut;
use squall_search::input::{Input, Kind};
use squall_search::store::draft::Draft;
use squall_search::store::rerun::capsule_of;
use squall_search::store::{failures, files};
use squall_search::subject::Subject;
use std::path::{Path, PathBuf};
use std::sync::atomic::Ordering;
use std::time::Duration;

const EXAMPLES: &str = "\
Faults, operations, clients, nodes, time, noise and settings are removed as long as the run fails with the same signature.

Examples:
  squall shrink storm --seed 0x3f7 --bug E7            writes shrunk.capsule.json
  squall shrink bug.capsule.json -o small.capsule.json
  squall shrink storm --seed 7 --bug D1 --toml small.toml --rust-test small.rs";

/// The two parts of the default output's name. A number may come between them.
const STEM: &str = "shrunk";
const ENDING: &str = ".capsule.json";

/// Arguments of `squall shrink`.
#[derive(Args, Debug)]
#[command(after_help = EXAMPLES)]
pub(crate) struct ShrinkArgs {
    /// A capsule (.capsule.json) or its directory, or with --seed a scenario: a built-in name or a path to a .toml file
    #[arg(value_name = "CAPSULE|SCENARIO")]
    what: String,
    /// The scenario's seed: decimal, hexadecimal with 0x, or a git hash
    #[arg(long, value_parser = parse_seed, allow_negative_numbers = true)]
    seed: Option<u64>,
    /// Output file for the capsule, or `-` for standard output (default: shrunk.capsule.json, with a number if that is
    /// taken)
    #[arg(short, long, value_name = "FILE")]
    output: Option<PathBuf>,
    /// Stop shrinking after this long (500ms, 60s, 10m)
    #[arg(long, value_name = "TIME", value_parser = parse::parse_time, default_value = "60s")]
    time: Duration,
    /// Stop after this many attempts, which gives the same result on every machine that is fast enough
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    attempts: Option<u64>,
    /// Number of threads (default: one per CPU)
    #[arg(short, long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=1024), env = "SQUALL_JOBS")]
    jobs: Option<u16>,
    /// Also write a readable scenario file with the faults at their times; anything it cannot express becomes a comment
    #[arg(long, value_name = "FILE")]
    toml: Option<PathBuf>,
    /// Also write a Rust test that replays the capsule
    #[arg(long, value_name = "FILE")]
    rust_test: Option<PathBuf>,
    #[command(flatten)]
    changes: Changes,
}

/// What the output needs from the scenario of a seed. Loading one is slow, since it is searched for warnings.
struct SeedRun {
    replay: String,
    warnings: Vec<String>,
}

/// Runs `squall shrink`.
pub(crate) fn shrink(args: &ShrinkArgs, global: &Global) -> Done {
    // On a signal, keep the smallest capsule found so far.
    let interrupted = interruption();
    let (capsule, seed_run) = match args.seed {
        Some(seed) => {
            let subject = args.changes.loader(global).load(&args.what)?;
            output::print_warnings(global, &subject);
            let seed_run = SeedRun {
                replay: subject.replay_line(seed),
                warnings: subject.warnings.clone(),
            };
            (capture(args, global, subject, seed)?, Some(seed_run))
        }
        None => (load_capsule(args)?, None),
    };
    // A capsule may be shrunk in place, since the result has the same failure.
    let capsule_file = failures::file_of(args.what.clone().into())
        .ok()
        .filter(|_| args.seed.is_none());
    // An old file stays as it is until there is something better to put in its place.
    let usual = PathBuf::from(format!("{STEM}{ENDING}"));
    let path = args.output.as_ref().unwrap_or(&usual);
    let draft = (path != Path::new("-"))
        .then(|| Draft::renewing(path, capsule_file.as_deref()))
        .transpose()?;
    let is_named = args.output.is_some() || capsule_file.is_some_and(|input| originals::is_same_file(path, &input));
    if draft.is_none() && args.rust_test.is_some() {
        return Err(CliError::Usage(
            "--rust-test needs the capsule in a file: leave out `-o -`".to_owned(),
        ));
    }
    if args.rust_test.is_some() && squall_run::binding::list_options(&capsule.scenario).next().is_some() {
        return Err(CliError::Usage(
            "--rust-test cannot run a system that lives outside Rust: keep the capsule in a corpus instead".to_owned(),
        ));
    }
    let toml = args.toml.as_deref().map(Draft::named).transpose()?;
    let rust_test = args.rust_test.as_deref().map(Draft::named).transpose()?;
    let options = Options {
        jobs: args.jobs.map_or_else(processors, usize::from),
        time: Some(args.time),
        attempts: args.attempts.unwrap_or(u64::MAX),
    };
    if let (Some(seed_run), Some(signature), Some(_)) = (&seed_run, capsule.signature(), &draft) {
        let subject = Subject::of_capsule(&capsule);
        output::found(global, args.seed, &subject.scenario.name, &signature, &seed_run.replay);
    }
    let mut display = ShrinkDisplay::new(global);
    let shrunk = squall_engine::internal::shrink::shrink(&capsule, &options, &interrupted, &mut display);
    display.finish();
    let shrunk = shrunk.map_err(|error| match (&error, display.stuck.pop()) {
        (ShrinkError::Stale { .. }, Some(failure)) => report_stuck(args, global, &capsule, failure),
        _ => CliError::Nothing(format!("{}: {}", args.what, describe_refusal(&error, &capsule))),
    })?;
    display.warn_of_stuck();
    let path = match draft {
        Some(draft) if is_named => draft.write_capsule(&shrunk.capsule).map(|_| path.clone())?,
        // The draft has only shown that the folder can be written to.
        Some(_) => atomic_file::write_numbered(Path::new(""), STEM, ENDING, shrunk.capsule.to_json().as_bytes())
            .map_err(|error| FileError::not_creatable(path, error))?,
        None => path.clone(),
    };
    let mut result = ShrinkResult::new(&shrunk, &path, interrupted.load(Ordering::Relaxed));
    result.confirmed = display.is_verified;
    // Their events are mostly idle timers, and say little.
    result.lengths = has_real_servers(&capsule.scenario).then_some((capsule.outcome.end, shrunk.capsule.outcome.end));
    if let Some(seed_run) = seed_run {
        result.warnings = seed_run.warnings;
    }
    if path != Path::new("-") {
        result.file_rules = squall_engine::internal::shrink::describe_needed_rules(&shrunk.capsule, &interrupted);
        let line = format!("{}  {}  {}", result.verdict(), result.signature, result.replay);
        output::verdict(global, &result, &line, || result.text());
    } else {
        output::raw(shrunk.capsule.to_json().as_bytes())?;
    }
    if let Some(draft) = toml {
        draft.write(|out| out.write_all(to_scenario(&shrunk.capsule).as_bytes()))?;
    }
    if let (Some(draft), Some(test)) = (rust_test, &args.rust_test) {
        let text = to_rust_test(&shrunk.capsule, &seen_from(test, &path));
        draft.write(|out| out.write_all(text.as_bytes()))?;
    }
    Ok(if result.interrupted {
        signals::exit_code()
    } else {
        exit::PASSED
    })
}

/// Says why a capsule cannot be shrunk.
fn describe_refusal(error: &ShrinkError, capsule: &Capsule) -> String {
    match (error, capsule.signature()) {
        (ShrinkError::Passes, Some(recorded)) => {
            format!("its run passes with this build, so its failure ({recorded}) is gone: there is nothing to shrink")
        }
        _ => error.to_string(),
    }
}

/// Reports that the run of the given capsule is stuck.
fn report_stuck(args: &ShrinkArgs, global: &Global, capsule: &Capsule, failure: Failure) -> CliError {
    let run = WatchedRun {
        command: "squall shrink",
        scenario: capsule.origin.qualified(&capsule.scenario.name),
        seed: capsule.origin.seed.clone(),
        replay: squall_search::subject::format_command("replay", &args.what),
        time: None,
        reports: &Reports::default(),
    };
    run.report(global, &Cut::Stuck(Box::new(failure)))
}

/// Runs a seed and returns its capsule.
fn capture(args: &ShrinkArgs, global: &Global, subject: Subject, seed: u64) -> Result<Capsule, CliError> {
    let run = WatchedRun {
        command: "squall shrink",
        scenario: subject.scenario.name.clone(),
        seed: format_seed(seed),
        replay: subject.replay_line(seed),
        time: Some(args.time),
        reports: &Reports::default(),
    };
    let capsule = run.watch(global, move || capsule_of(&subject, seed));
    Ok(capsule.map_err(|cut| run.report(global, &cut))??)
}

/// Returns the path of `file` relative to the directory of `viewer`.
fn seen_from(viewer: &Path, file: &Path) -> PathBuf {
    let directory = |path: &Path| std::path::absolute(path).ok()?.parent()?.canonicalize().ok();
    let (Some(from), Some(to), Some(name)) = (directory(viewer), directory(file), file.file_name()) else {
        return file.to_owned();
    };
    let shared = from.iter().zip(&to).take_while(|(one, other)| one == other).count();
    let up = from.iter().skip(shared).map(|_| "..".as_ref());
    up.chain(to.iter().skip(shared)).chain([name]).collect()
}

fn load_capsule(args: &ShrinkArgs) -> Result<Capsule, CliError> {
    let path =
        &failures::file_of(args.what.clone().into()).map_err(|why| CliError::Usage(format!("{}: {why}", args.what)))?;
    let is_named = path.exists() || args.what.ends_with(".json");
    let input = is_named.then(|| Input::open(path)).transpose()?;
    let is_scenario = |input: &Input| {
        input
            .kind()
            .map_or(!files::is_capsule(input), |kind| kind == Kind::Scenario)
    };
    let Some(input) = input.filter(|input| !is_scenario(input)) else {
        return Err(CliError::Usage(format!(
            "`{}` is not a capsule: for a scenario, say which --seed fails",
            args.what
        )));
    };
    if !args.changes.is_empty() {
        let what =
            "a capsule already defines its run: omit --skip-property, --set and --bug, or give a scenario and a --seed";
        return Err(CliError::Usage(what.to_owned()));
    }
    Ok(files::parse_capsule(input)?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_test_finds_its_capsule_in_another_directory() {
        let root = tempfile::tempdir().unwrap();
        let at = |path: &str| root.path().join(path);
        std::fs::create_dir_all(at("tests/deep")).unwrap();
        std::fs::create_dir(at("capsules")).unwrap();
        let capsule = at("capsules/a.json");
        assert_eq!(seen_from(&at("capsules/a.rs"), &capsule), Path::new("a.json"));
        assert_eq!(
            seen_from(&at("tests/deep/a.rs"), &capsule),
            Path::new("../../capsules/a.json")
        );
    }
}
