//! `squall replay --without`: runs a failure again without some of its faults, and says whether it still happens.
//!
//! A fault goes by its number in the story. The changed run is a capsule in memory, so no stored file changes.

mod inputs;

use crate::error::{CliError, Done};
use crate::shared::chronicle::read_chronicle;
use crate::shared::cut_run::WatchedRun;
use crate::shared::one_run::{self, Outputs};
use crate::shared::publish::publish;
use crate::terminal::options::{Global, OutputFormat};
use crate::terminal::output::{self, layout};
use serde::Serialize;
use squall_base::text::style::{BAD, GOOD};
use squall_base::{plain, program};
use squall_engine::internal::capsule::{Capsule, Comparison, Outcome, Recorded, Size, is_same_digest};
use squall_engine::internal::judge::{Evidence, Policy, judge};
use squall_report::ci::Suite;
use squall_report::expected::{self, ExpectedOutcome};
use squall_report::run::RunResult;
use squall_run::run::RunOptions;
use squall_search::code::Code;
use squall_search::store::{files, rerun};
use squall_search::subject::format_command;
use squall_story::chronicle::Chronicle;
use squall_story::explain::NamedFault;
use std::fmt::Write as _;
use std::path::Path;

/// How many faults an error suggests.
const SUGGESTIONS: usize = 5;

/// Parses a step's number, with or without the `#` that it has in a story.
pub(crate) fn parse_step(text: &str) -> Result<u64, String> {
    let number = text.trim().trim_start_matches('#').parse();
    number.map_err(|_| "give the number that the story has beside the fault, such as 289 for `#289`".to_owned())
}

/// The JSON output, which is that of any capsule's replay with the faults that were left out.
#[derive(Debug, Serialize)]
struct WithoutResult<'a> {
    /// `squall-replay/1`.
    schema: &'static str,
    capsule: &'a str,
    size: Size,
    expected: &'static str,
    met: bool,
    comparison: &'a Comparison,
    without: Vec<LeftOut<'a>>,
    run: &'a RunResult,
}

#[derive(Debug, Serialize)]
struct LeftOut<'a> {
    seq: u64,
    t: u64,
    text: &'a str,
}

/// Replays the trace or capsule `file` without the faults of these `steps` of its story.
pub(crate) fn replay_without(
    file: &str,
    steps: &[u64],
    expected: Option<ExpectedOutcome>,
    outputs: &Outputs,
    global: &Global,
) -> Done {
    let path = Path::new(file);
    if !path.is_file() {
        return Err(CliError::Usage(format!(
            "--without takes its numbers from a story, and `{file}` is no file that has one: give the failure's \
             directory, or write the run with --trace"
        )));
    }
    let chronicle = read_chronicle(path, global)?;
    let faults = find_faults(&chronicle, steps)?;
    let numbers = Vec::from_iter(steps.iter().map(u64::to_string)).join(",");
    let run = WatchedRun {
        command: "squall replay",
        scenario: chronicle.header.scenario.clone(),
        seed: chronicle.header.seed.clone(),
        replay: format!("{} --without {numbers}", format_command("replay", file)),
        time: None,
        reports: &outputs.reports,
    };
    let whole = load_capsule(path, &chronicle, global)?;
    let edit = {
        let (whole, faults) = (whole.clone(), faults.clone());
        let is_stored = outputs.capsule.is_some() || outputs.trace.is_some();
        move || leave_out(&whole, &faults, is_stored)
    };
    let edited = run.watch(global, edit).map_err(|cut| run.report(global, &cut))?;
    let rest = edited.map_err(CliError::Usage)?;
    let comparison = compare(&whole, &rest.outcome);
    if global.format == OutputFormat::Human {
        output::ahead(&describe(&comparison, &faults, &rest));
    }
    let drafts = outputs.reports.drafts(global);
    let outputs = Outputs {
        replay: Some(run.replay.clone()),
        ..outputs.clone()
    };
    let (_, result) = one_run::replay_and_record(&rest, file, &outputs, global)?;

    let expected = expected.unwrap_or(ExpectedOutcome::Fail);
    let missed = expected.missed(&comparison, result.ended());
    let mut evidence = Evidence::default();
    if let Some(miss) = &missed {
        miss.add_to(&mut evidence);
    }
    let judgement = judge(&evidence, Policy::Particular);
    let now = format!("{} without {numbers}", comparison.outcome);
    let suite = Suite {
        name: program::named("squall replay"),
        verdict: format!("{} {file}  {now}", judgement.headline()),
        account: String::new(),
        of: "capsule",
        code: Code::here(Some(&whole.scenario)),
        cases: vec![expected::case(&whole, file, &now, missed.as_ref(), &result.replay)],
    };
    let document = WithoutResult {
        schema: "squall-replay/1",
        capsule: file,
        size: rest.size(),
        expected: expected.name(),
        met: missed.is_none(),
        comparison: &comparison,
        without: Vec::from_iter(faults.iter().map(|fault| LeftOut {
            seq: fault.step,
            t: fault.event.t,
            text: &fault.words,
        })),
        run: &result,
    };
    publish(global, drafts, &document, &suite, || {
        result.rest(global.verbose, layout())
    });
    Ok(judgement.exit_code())
}

/// Returns the faults of the steps, each once.
fn find_faults(chronicle: &Chronicle, steps: &[u64]) -> Result<Vec<NamedFault>, CliError> {
    if chronicle.failed_at().is_none() {
        let why = chronicle.cut_short().unwrap_or_else(|| "this run passes".to_owned());
        return Err(CliError::Usage(format!("--without needs a failure, but {why}")));
    }
    let mut faults: Vec<NamedFault> = Vec::new();
    for &step in steps {
        let found = chronicle.find_faults(step);
        let found = found.map_err(|error| CliError::Usage(format!("--without: {error}")))?;
        if found.is_empty() {
            return Err(refuse_step(chronicle, step));
        }
        for fault in found {
            if faults.iter().all(|other| other.event.seq != fault.event.seq) {
                faults.push(fault);
            }
        }
    }
    Ok(faults)
}

fn refuse_step(chronicle: &Chronicle, step: u64) -> CliError {
    let near = chronicle.list_faults_near(step, SUGGESTIONS);
    let remedy = if near.is_empty() {
        "Give the number that the story has beside a fault".to_owned()
    } else {
        format!("The nearest are:\n{}", list(&near).trim_end())
    };
    CliError::Usage(format!("--without: #{step} is no fault. {remedy}"))
}

fn list(faults: &[NamedFault]) -> String {
    let mut text = String::new();
    for fault in faults {
        let _ = writeln!(text, "  #{}  {}", fault.step, plain::line(&fault.words));
    }
    text
}

/// Returns the capsule of the run that the story tells. If this build no longer has that failure, a pass without a
/// fault would say nothing about the fault.
fn load_capsule(path: &Path, chronicle: &Chronicle, global: &Global) -> Result<Capsule, CliError> {
    let Some(mut capsule) = rerun::read_embedded_capsule(path, &chronicle.header)? else {
        let (subject, seed) = rerun::read_subject(path, &chronicle.header, global.system())?;
        let capsule = rerun::capsule_of(&subject, seed)?;
        check_verdict(capsule.signature(), chronicle)?;
        return Ok(capsule);
    };
    if files::is_capsule(&rerun::open_run(path)?) {
        // The story is that of today's run.
        capsule.outcome.signature = Some(chronicle.footer.verdict.clone());
    } else {
        capsule.outcome = Recorded::of(&capsule.run(RunOptions::default()));
        check_verdict(capsule.signature(), chronicle)?;
    }
    Ok(capsule)
}

fn check_verdict(today: Option<&str>, chronicle: &Chronicle) -> Result<(), CliError> {
    if today == Some(&chronicle.footer.verdict) {
        return Ok(());
    }
    Err(CliError::Usage(format!(
        "--without needs the failure {}, but with all its faults this build ends the run as {}: record the run again",
        plain::line(&chronicle.footer.verdict),
        plain::line(today.unwrap_or("a pass"))
    )))
}

/// Returns the capsule without the faults, with its own outcome. One that `is_stored` must also be sealed.
fn leave_out(whole: &Capsule, faults: &[NamedFault], is_stored: bool) -> Result<Capsule, String> {
    let mut found = Vec::new();
    for fault in faults {
        found.extend(inputs::find_inputs(whole, fault).ok_or_else(|| {
            format!(
                "--without: #{} ({}) is no input of the run, but follows from another fault or from the code under \
                 test: leave out its cause",
                fault.step,
                plain::line(&fault.words)
            )
        })?);
    }
    let mut rest = inputs::leave_out(whole, &found);
    if is_stored {
        rest.seal()?;
    }
    Ok(rest)
}

fn compare(whole: &Capsule, now: &Recorded) -> Comparison {
    let outcome = match now.signature.as_deref() {
        None => Outcome::Gone,
        signature if signature == whole.signature() => Outcome::Reproduced,
        Some(_) => Outcome::Another,
    };
    Comparison {
        outcome,
        stale: !is_same_digest(&now.digest, &whole.outcome.digest),
        recorded_digest: whole.outcome.digest.clone(),
        recorded_signature: whole.outcome.signature.clone(),
        recorded_by: whole.origin.tool.clone(),
        parts: None,
        first_difference: None,
    }
}

fn describe(comparison: &Comparison, faults: &[NamedFault], rest: &Capsule) -> String {
    let signature = plain::line(comparison.recorded_signature.as_deref().unwrap_or_default());
    let (style, word, answer) = match comparison.outcome {
        Outcome::Reproduced => (BAD, "STILL FAILS", "also happens"),
        Outcome::Gone => (GOOD, "GONE", "does not happen"),
        Outcome::Another => (BAD, "ANOTHER FAILURE", "gives way to another"),
    };
    let mut text = format!("{style}{word}{style:#}: {signature} {answer} without\n{}", list(faults));
    if comparison.outcome != Outcome::Reproduced {
        text += "The later events have shifted too, so the failure may only have needed the timing.\n";
    } else if rest.size().faults > 0 {
        text += "Another fault may have done the same harm: compare the message with the story's.\n";
    }
    text
}
