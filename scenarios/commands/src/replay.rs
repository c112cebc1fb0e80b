//! `squall replay`: reruns a recorded run and checks whether it is the same.

use super::ci::{self, Suite};
use super::error::CliError;
use super::expected::{self, ExpectedOutcome};
use super::files::TraceReader;
use super::output::{BAD, notice};
use super::results::{self, RunResult};
use super::run::{self, Outputs};
use super::subject::{self, Changes, Subject};
use super::{Done, Global, exit, failure_path, files, seed};
use clap::Args;
use serde::{Deserialize, Serialize};
use simulator::DigestAlgorithm;
use simulator::trace::format::TraceHeader;
use squall_base::program;
use squall_engine::capsule::{Capsule, Comparison, Size, is_same_digest};
use squall_engine::run::{RunOptions, guarded_with_sink};
use squall_engine::scenario;
use squall_engine::system;
use squall_engine::verdict::FailureKind;
use squall_search::sweep::divergence;
use std::fmt::Write;
use std::path::Path;

const EXAMPLES: &str = "\
A capsule is rerun and compared with its recorded outcome: `reproduced` if it fails as before, `gone` if it passes now, and `stale`
if its digest differs, with the point of divergence. The exit code is 0 if it ends as expected; else 97 (it should have
failed as recorded), the code of the failure (it should have passed) or 103 (it should have been the same).

A trace is rerun from its header: `same` if the digests are equal, and the exit code of its verdict; `different`
with the first event that differs, and exit code 103. A seed is run as `squall run` does.

Examples:
  squall replay target/squall/failures/linearizable--kv/capsule.json
  squall replay bug.capsule.json --expect pass         is it fixed?
  squall replay target/squall/failures/linearizable--kv/trace.jsonl.zst
  squall replay 0x3f7 leader-isolation";

/// Arguments of `squall replay`.
#[derive(Args, Debug)]
#[command(after_help = EXAMPLES)]
pub struct ReplayArgs {
    /// A capsule (.capsule.json), a trace (optionally compressed), a failure directory from a sweep, or a seed
    #[arg(value_name = "CAPSULE|TRACE|SEED", value_parser = failure_path::parse_or_seed)]
    what: String,
    /// How a capsule's run must end (default: as recorded in the capsule)
    #[arg(long, value_enum, value_name = "HOW")]
    expect: Option<ExpectedOutcome>,
    /// With a seed: a built-in scenario or a path to a .toml file (default: storm)
    scenario: Option<String>,
    #[command(flatten)]
    outputs: Outputs,
    #[command(flatten)]
    changes: Changes,
}

/// The `run` key of a trace header, which describes the run apart from its seed.
#[derive(Debug, Serialize, Deserialize)]
pub struct RunDescription {
    /// The scenario's built-in name or path, as given on the command line.
    pub name: String,
    /// The scenario as TOML, with overrides applied.
    pub toml: String,
    /// The `--set` overrides.
    pub set: Vec<(String, String)>,
    /// The planted bug's id.
    pub bug: Option<String>,
    /// The contents of the capsule, if the run came from one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub capsule: Option<String>,
    /// The capsule's path.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub file: Option<String>,
    /// The program that ran it, unless that is `squall`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub program: Option<String>,
    /// The system, if that program needs `--system`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub system: Option<String>,
}

/// Runs `squall replay`.
pub fn replay(args: &ReplayArgs, global: &Global) -> Done {
    let path = Path::new(&args.what);
    let is_capsule = path.exists() && files::is_capsule(path);
    if args.expect.is_some() && !is_capsule {
        return Err(CliError::Usage(
            "--expect is for capsules: a trace or a seed has no expected outcome".to_owned(),
        ));
    }
    if is_capsule {
        reject_overrides(args, "a capsule")?;
        return capsule(&files::capsule(path)?, &args.what, args, global);
    }
    if let Ok(seed) = seed::parse(&args.what) {
        let name = args.scenario.as_deref().unwrap_or(subject::DEFAULT);
        return run::seeded(&Subject::load(name, &args.changes)?, seed, &args.outputs, global);
    }
    if !path.exists() {
        let seed = seed::parse(&args.what).expect_err("it is not a seed");
        return Err(CliError::Usage(format!(
            "`{}` is neither a file nor a seed: {seed}",
            args.what
        )));
    }
    reject_overrides(args, "a trace")?;
    let (header, footer) = TraceReader::open(path)?.ends()?;
    if let Some(of) = capsule_of(path, &header)? {
        return capsule(&of, &args.what, args, global);
    }
    let (subject, seed) = recorded(path, &header)?;
    notice(
        global,
        &format_args!("seed {}  {}", seed::shown(seed), subject.scenario.name),
    );
    let drafts = args.outputs.reports.drafts();
    let digest = DigestAlgorithm::of_recorded(&footer.digest);
    let (report, mut result) = run::recorded(&subject, seed, digest, &args.outputs, global);
    let same = is_same_digest(&result.digest, &footer.digest);
    result.comparison = Some(results::ReplayComparison {
        same,
        recorded_digest: footer.digest,
        recorded_verdict: footer.verdict,
        recorded_by: header.tool,
        first_difference: if same {
            None
        } else {
            difference(path, &subject, report.seed)?
        },
    });
    let suite = result.suite(program::named("squall replay"), &subject);
    ci::result(global, drafts, &result, &suite, || result.rest(global.verbose));
    Ok(if same {
        result.exit_code()
    } else {
        FailureKind::NonDeterminism.exit_code()
    })
}

/// Rejects a scenario, `--set` or `--bug` for an input that already defines its run.
fn reject_overrides(args: &ReplayArgs, what: &str) -> Result<(), CliError> {
    if args.scenario.is_some() || !args.changes.set.is_empty() || args.changes.bug.is_some() {
        return Err(CliError::Usage(format!(
            "{what} already defines its run: omit the scenario, --set and --bug, or give its seed instead"
        )));
    }
    Ok(())
}

/// Replays a capsule and reports the outcome.
fn capsule(capsule: &Capsule, file: &str, args: &ReplayArgs, global: &Global) -> Done {
    let drafts = args.outputs.reports.drafts();
    let (comparison, result) = run::recorded_capsule(capsule, file, &args.outputs, global);
    let expected = args.expect.unwrap_or_else(|| capsule.outcome.verdict.into());
    let missed = expected.missed(&comparison, result.ended());
    let replayed = ReplayResult {
        schema: "squall-replay/1",
        capsule: file,
        size: capsule.size(),
        expected: expected.name(),
        met: missed.is_none(),
        comparison: &comparison,
        run: &result,
    };
    let word = if replayed.met { "PASS" } else { "FAIL" };
    let was = comparison.recorded_signature.as_deref().unwrap_or("pass");
    let suite = Suite {
        name: program::named("squall replay"),
        verdict: format!("{word} {file}  {}: the capsule says {was}", comparison.outcome),
        of: "capsule",
        cases: vec![expected::case(
            capsule,
            file,
            &comparison,
            missed.as_ref().map(|(failure, _)| failure),
        )],
    };
    ci::result(global, drafts, &replayed, &suite, || replayed.rest(global.verbose));
    Ok(missed.map_or(exit::PASSED, |(_, code)| code))
}

/// The JSON output of `squall replay` for a capsule.
#[derive(Debug, Serialize)]
struct ReplayResult<'a> {
    /// `squall-replay/1`.
    schema: &'static str,
    /// The capsule's path.
    capsule: &'a str,
    size: Size,
    /// The expected outcome: `fail`, `pass` or `same`.
    expected: &'static str,
    /// Whether the expectation was met.
    met: bool,
    /// The comparison of the replay with the recorded run.
    comparison: &'a Comparison,
    run: &'a RunResult,
}

impl ReplayResult<'_> {
    /// Renders the text that follows the run's heading.
    fn rest(&self, all: bool) -> String {
        let mut text = self.run.rest(all);
        if let Some((same, differs)) = self.comparison.parts {
            let _ = writeln!(
                text,
                "the first {same} events are the same; by event {differs} the runs differ"
            );
        }
        if let Some(event) = &self.comparison.first_difference {
            let _ = writeln!(text, "after them, now:\n  {event}");
        }
        if !self.met {
            let _ = writeln!(text, "{BAD}expected{BAD:#}: {}", self.expected);
        }
        text
    }
}

/// Returns the capsule embedded in a trace header, if there is one.
///
/// # Errors
/// Fails if the embedded capsule is invalid.
pub fn capsule_of(path: &Path, header: &TraceHeader) -> Result<Option<Capsule>, CliError> {
    let text = header
        .run
        .as_ref()
        .and_then(|run| run.get("capsule"))
        .and_then(|text| text.as_str());
    let parse = |text| Capsule::parse("the header", text);
    text.map(parse).transpose().map_err(|error| CliError::Capsule {
        path: path.to_owned(),
        error: Box::new(error),
    })
}

/// Repeats a traced run and describes where it diverges from the trace.
fn difference(trace: &Path, subject: &Subject, seed: u64) -> Result<Option<String>, CliError> {
    let mut recorded = TraceReader::open(trace)?;
    if recorded.header().is_first_schema() {
        // Line by line, even the same run would differ from its second event on.
        let remedy = "the trace has the schema squall-trace/1: write this run with --trace, and `squall diff` finds \
                      the first step that differs";
        return Ok(Some(program::named(remedy).into_owned()));
    }
    let next = move || recorded.next_line().ok().flatten().map(str::to_owned);
    let options = RunOptions {
        bug: subject.bug,
        ..RunOptions::default()
    };
    Ok(divergence::of_run(next, |sink| {
        guarded_with_sink(&subject.scenario, seed, options, Some(sink));
    }))
}

/// Returns the subject and seed that a trace header describes.
///
/// # Errors
/// Fails if the header is incomplete.
pub fn recorded(path: &Path, header: &TraceHeader) -> Result<(Subject, u64), CliError> {
    let bad = |what: &str| CliError::BadFile {
        path: path.to_owned(),
        what: format!("line 1: {what}"),
    };
    let remedy = program::named("record the trace again, with `squall run … --trace`");
    let seed = header
        .seed()
        .ok_or_else(|| bad(&format!("`seed` is invalid; {remedy}")))?;
    let run = header
        .run
        .clone()
        .ok_or_else(|| bad(&format!("`run` is missing, so the scenario is unknown; {remedy}")))?;
    let run: RunDescription = serde_json::from_value(run).map_err(|error| bad(&format!("`run`: {error}; {remedy}")))?;
    let source = format!(
        "scenario in the header of {}",
        path.file_name().unwrap_or_default().display()
    );
    let scenario = scenario::parse(&source, &run.toml, &[], &super::system().known)?;
    let bug = run
        .bug
        .as_deref()
        .map(|bug| system::of(&scenario).bug(bug))
        .transpose()?;
    Ok((
        Subject {
            name: run.name,
            scenario,
            set: run.set,
            bug,
            isolated: None,
            warnings: Vec::new(),
        },
        seed,
    ))
}
