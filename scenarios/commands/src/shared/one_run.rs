//! Makes one run, prints its verdict and writes its files, for `run` and `replay`.

use crate::error::{CliError, Done};
use crate::shared::breakpoint::Breakpoint;
use crate::shared::cut_run::{WatchedRun, to_failure};
use crate::shared::publish::{Reports, publish};
use crate::terminal::options::{Global, OutputFormat};
use crate::terminal::output::{self, layout, notice};
use clap::Args;
use simulator::{Digest, TraceSink};
use squall_base::notices::attempt;
use squall_base::program;
use squall_base::seed::{format_seed, parse_seed};
use squall_base::shell::quote;
use squall_base::text::style::{BAD, GOOD};
use squall_engine::internal::capsule::{Capsule, Comparison, Outcome, compare_recorded};
use squall_engine::internal::judge::write_footer;
use squall_engine::internal::{divergence, real_files};
use squall_report::run::RunResult;
use squall_run::run::{Deviation, RunOptions, RunReport, RunRequest, guarded};
use squall_run::setup::Parameters;
use squall_run::verdict::Failure;
use squall_run::watchdog::Cut;
use squall_scenario::scenario::Verdict;
use squall_scenario::swarm;
use squall_search::error::LoadError;
use squall_search::store::draft::Draft;
use squall_search::store::history;
use squall_search::store::recording::Recording;
use squall_search::store::rerun::{capsule_header, capsule_of, trace_header};
use squall_search::subject::Subject;
use squall_search::workers;
use std::path::PathBuf;

/// The output files of a run.
#[derive(Args, Clone, Debug, Default)]
pub(crate) struct Outputs {
    /// Write everything that happened, as JSON Lines; compressed if the name ends in .zst
    #[arg(long, value_name = "FILE")]
    pub(crate) trace: Option<PathBuf>,
    /// Write what the clients saw, as JSON Lines; compressed if the name ends in .zst
    #[arg(long, value_name = "FILE")]
    pub(crate) history: Option<PathBuf>,
    #[command(flatten)]
    pub(crate) reports: Reports,
    /// Write the run as a capsule, which records its inputs and replays without the seed
    #[arg(long, value_name = "FILE")]
    pub(crate) capsule: Option<PathBuf>,
    /// Where to stop in a debugger. It takes the place of a trace.
    #[arg(skip)]
    pub(crate) breakpoint: Option<Breakpoint>,
    /// The command that repeats the run, if its scenario's name and its seed may not.
    #[arg(skip)]
    pub(crate) replay: Option<String>,
}

impl Outputs {
    fn choose_sink(&self, subject: &Subject, trace: Option<&Recording>) -> Option<Box<dyn TraceSink>> {
        let stopping = self.breakpoint.as_ref().map(|it| it.sink(&subject.scenario));
        stopping.or_else(|| trace.map(Recording::sink))
    }

    fn check_breakpoint(&self) -> Result<(), CliError> {
        self.breakpoint.as_ref().map_or(Ok(()), Breakpoint::check_reached)
    }
}

/// Runs one seed and reports; the seed is printed before anything can go wrong.
pub(crate) fn run_seed(subject: &Subject, seed: u64, outputs: &Outputs, global: &Global) -> Done {
    output::print_warnings(global, subject);
    notice(
        global,
        &format_args!("seed {}  {}", format_seed(seed), subject.scenario.name),
    );
    // An override may not fit what this seed draws.
    swarm::check_overrides(&subject.scenario, seed)?;
    let drafts = outputs.reports.drafts(global);
    let (run, theirs) = (name_run(subject, seed, outputs), subject.clone());
    let harm = match subject.isolated {
        Some(_) => run.watch(global, move || workers::process_failure(&theirs, seed)),
        None => Ok(Ok(None)),
    };
    let result = match harm.map_err(|cut| run.report(global, &cut))?? {
        // Running the seed here would take down this process too.
        Some(failure) => {
            let report = RunReport::without_events(seed, Parameters::new(&subject.scenario, seed), failure);
            // No `[expect]` makes a pass of it, as in a sweep.
            let mut plain = subject.clone();
            plain.scenario.expect.verdict = Verdict::Pass;
            let result = RunResult::new(&plain, &report);
            print_verdict(global, &result, false);
            result
        }
        None => run_and_record(subject, seed, outputs, global)?.1,
    };
    let suite = result.suite(program::named("squall run"), subject);
    publish(global, drafts, &result, &suite, || match &result.failure {
        // There has been no run, whose counts could be shown.
        Some(failure) if failure.is_failed_boot() => String::new(),
        _ => result.rest(global.verbose, layout()),
    });
    if let Some(trace) = result
        .trace
        .as_ref()
        .filter(|_| result.failure.as_ref().is_some_and(Failure::is_failed_boot))
    {
        let explain = format!("{} explain {}", program::name(), quote(&trace.to_string_lossy()));
        notice(global, &format_args!("story       {explain}"));
    }
    Ok(result.judge().exit_code())
}

fn name_run<'a>(subject: &Subject, seed: u64, outputs: &'a Outputs) -> WatchedRun<'a> {
    WatchedRun {
        command: "squall run",
        scenario: subject.scenario.name.clone(),
        seed: format_seed(seed),
        replay: outputs.replay.clone().unwrap_or_else(|| subject.replay_line(seed)),
        time: None,
        reports: &outputs.reports,
    }
}

/// Keeps the trace of a run without an end. If that is stuck, its last event is the one that never ended.
fn keep_cut_trace(global: &Global, trace: Option<Recording>, cut: &Cut, subject: &Subject, seed: u64, exit_code: u8) {
    let report = RunReport::without_events(seed, Parameters::new(&subject.scenario, seed), to_failure(cut));
    let footer = write_footer(&report, exit_code);
    if let Some(path) = try_write(global, trace, |recording| recording.finish(&footer)) {
        notice(global, &format_args!("trace       {}", path.display()));
    }
}

/// Runs one seed, prints its verdict and writes its output files.
///
/// # Errors
/// Fails, after reporting it, if the run is stuck or interrupted.
pub(crate) fn run_and_record(
    subject: &Subject,
    seed: u64,
    outputs: &Outputs,
    global: &Global,
) -> Result<(RunReport, RunResult), CliError> {
    let trace = Draft::beside(outputs.trace.as_deref(), global);
    let history = Draft::beside(outputs.history.as_deref(), global);
    let mut capsule = Draft::beside(outputs.capsule.as_deref(), global);
    let trace = trace.map(|draft| Recording::begin(draft, &trace_header(subject, seed)));
    let options = RunOptions {
        bug: subject.bug,
        ..RunOptions::default()
    };
    let (scenario, sink) = (subject.scenario.clone(), outputs.choose_sink(subject, trace.as_ref()));
    let run = name_run(subject, seed, outputs);
    let execute = move || {
        RunRequest::new(&scenario, seed, options)
            .with_sink(sink)
            .execute_with_deviations()
    };
    let (report, deviations) = match run.watch(global, execute) {
        Ok(ended) => ended,
        Err(cut) => {
            let error = run.report(global, &cut);
            keep_cut_trace(global, trace, &cut, subject, seed, error.exit_code());
            return Err(error);
        }
    };
    outputs.check_breakpoint()?;
    let mut result = RunResult::new(subject, &report);
    result.deviations = deviations;
    if let Some(replay) = &outputs.replay {
        result.replay.clone_from(replay);
    }
    // A capsule is made from further runs of the seed. If those differ there can be none, and the run is no pass.
    let mut recorded = None;
    if capsule.is_some() && result.failure.is_none() {
        let (scenario, first) = (subject.scenario.clone(), report.clone());
        let compare = move || {
            // This run also records the plan for the capsule.
            let second = guarded(
                &scenario,
                seed,
                RunOptions {
                    run_plan: true,
                    ..options
                },
            );
            (
                divergence::compare_reports(&scenario, options.bug, &first, &second),
                second,
            )
        };
        let (difference, second) = run.watch(global, compare).map_err(|cut| run.report(global, &cut))?;
        recorded = Some(second);
        if let Some(failure) = difference {
            let replay = subject.replay_of(seed, &failure);
            result.set_nondeterministic(failure, replay);
            capsule = None;
        }
    }
    let is_recorded = trace.is_some() || history.is_some() || capsule.is_some();
    print_verdict(global, &result, is_recorded);
    let footer = write_footer(&report, result.judge().exit_code());
    result.trace = try_write(global, trace, |recording| recording.finish(&footer));
    result.history = try_write(global, history, |draft| history::write_history(draft, &report.history));
    try_write(global, capsule, |draft| {
        let subject = subject.clone();
        let made = run.watch(global, move || capture(&subject, seed, recorded));
        let made = made.map_err(|cut| format!("no capsule was made: {}", to_failure(&cut).message))?;
        Ok::<_, Box<dyn std::error::Error>>(draft.write_capsule(&made?)?)
    });
    Ok((report, result))
}

/// Makes the capsule of a seed, from a run that has `recorded` its plan if there is one.
fn capture(subject: &Subject, seed: u64, recorded: Option<RunReport>) -> Result<Capsule, LoadError> {
    let Some(report) = recorded else {
        return capsule_of(subject, seed);
    };
    Capsule::of_report(&subject.name, &subject.scenario, subject.bug, report).map_err(|error| LoadError::NoCapsule {
        seed: format_seed(seed),
        error: Box::new(error),
    })
}

/// Reports the verdict before any further work. Text output gets the result's heading. For the other formats, a failure
/// goes to standard error if the document will be delayed.
fn print_verdict(global: &Global, result: &RunResult, is_more_to_come: bool) {
    if let Some(failure) = result.failure.as_ref().filter(|failure| failure.is_failed_boot()) {
        let for_story = if is_more_to_come {
            ""
        } else {
            "\nadd --trace FILE for the story of the boot"
        };
        let Failure { message, details, .. } = failure;
        // It is most likely a mistake in the system file, and so is shown as one.
        let text = format!("{message}\n{details}\nreplay: {}{for_story}", result.replay);
        output::print_error(&LoadError::Unbound(text).into());
    } else if global.format == OutputFormat::Human {
        output::ahead(&result.head(layout()));
    } else if let Some(failure) = result.failure.as_ref().filter(|_| is_more_to_come) {
        let seed = parse_seed(&result.seed).ok();
        output::found(global, seed, &result.scenario, failure, &result.replay);
    }
    result.failure.iter().for_each(output::print_backtrace);
}

/// Writes an optional output file. An error is reported but does not fail the run.
fn try_write<T, E: std::fmt::Display>(
    global: &Global,
    record: Option<T>,
    write: impl FnOnce(T) -> Result<PathBuf, E>,
) -> Option<PathBuf> {
    let record = record?;
    attempt(global, || write(record))
}

/// The caveat printed with a capsule's digest.
const CAPSULE_DIGEST: &str = "of the capsule; its seed's digest may differ";

/// Like [`run_and_record`], for the capsule at path `file`. Also returns the comparison with its recorded outcome.
pub(crate) fn replay_and_record(
    capsule: &Capsule,
    file: &str,
    outputs: &Outputs,
    global: &Global,
) -> Result<(Comparison, RunResult), CliError> {
    let trace = Draft::beside(outputs.trace.as_deref(), global);
    let history = Draft::beside(outputs.history.as_deref(), global);
    let copy = Draft::beside(outputs.capsule.as_deref(), global);
    let trace = trace.map(|draft| Recording::begin(draft, &capsule_header(capsule, file)));
    let (subject, theirs) = (Subject::of_capsule(capsule), capsule.clone());
    let sink = outputs.choose_sink(&subject, trace.as_ref());
    let run = WatchedRun {
        command: "squall replay",
        scenario: capsule.origin.qualified(&capsule.scenario.name),
        seed: capsule.origin.seed.clone(),
        replay: outputs
            .replay
            .clone()
            .unwrap_or_else(|| squall_search::subject::format_command("replay", file)),
        time: None,
        reports: &outputs.reports,
    };
    let replay = move || real_files::collect(|| compare_recorded(&theirs, RunOptions::default(), sink));
    let (comparison, report) = match run.watch(global, replay) {
        Ok((replayed, files_read)) => {
            files_read.pass_on();
            replayed
        }
        Err(cut) => {
            let error = run.report(global, &cut);
            keep_cut_trace(global, trace, &cut, &subject, 0, error.exit_code());
            return Err(error);
        }
    };
    outputs.check_breakpoint()?;
    let mut result = RunResult::new(&subject, &report);
    (result.seed, result.scenario, result.replay) = (run.seed, run.scenario, run.replay);
    result.digest_note = Some(CAPSULE_DIGEST);
    if comparison.outcome == Outcome::Gone {
        result.deviations = Deviation::list_gone_strikes(&capsule.run_plan, &report.activity);
    }
    // A capsule with a command of its own is not the one in the file, and its caller has compared the two.
    if global.format == OutputFormat::Human && outputs.replay.is_none() {
        output::ahead(&headline(&comparison));
    }
    print_verdict(global, &result, trace.is_some() || history.is_some() || copy.is_some());
    let footer = write_footer(&report, result.judge().exit_code());
    result.trace = try_write(global, trace, |recording| recording.finish(&footer));
    result.history = try_write(global, history, |draft| history::write_history(draft, &report.history));
    try_write(global, copy, |draft| draft.write_capsule(capsule));
    Ok((comparison, result))
}

/// Describes the outcome of a capsule's replay in one line.
fn headline(comparison: &Comparison) -> String {
    let style = match comparison.outcome {
        Outcome::Reproduced => GOOD,
        Outcome::Gone | Outcome::Another => BAD,
    };
    let word = comparison.outcome.to_string().to_uppercase();
    let was = comparison.recorded_signature.as_deref().unwrap_or("pass");
    let events = match comparison.stale {
        false => "every event is the same".to_owned(),
        true if Digest::is_of_first_release(&comparison.recorded_digest) => {
            format!("{BAD}stale{BAD:#}, as the digest of release 1 cannot be compared")
        }
        true => format!("{BAD}stale{BAD:#}, as this run's events differ"),
    };
    format!("{style}{word}{style:#}: the capsule says {was}; {events}\n")
}
