//! `squall run`: one seed of one scenario.

use super::ci::{self, Reports};
use super::error::CliError;
use super::files::{self, Draft, Length, TraceBuffer, TraceReader};
use super::isolate::{self, IsolateArgs};
use super::output::{self, BAD, GOOD, notice};
use super::recording::Recording;
use super::results::RunResult;
use super::subject::{self, Changes, Subject, quoted};
use super::{Done, Global, OutputFormat, seed};
use clap::Args;
use simulator::DigestAlgorithm;
use simulator::trace::format::{Trace, TraceHeader};
use simulator::{EventLine, TraceSink};
use squall_base::program;
use squall_engine::capsule::{Capsule, Comparison, Outcome, compare_recorded};
use squall_engine::run::{RunOptions, RunReport, guarded_with_sink};
use squall_engine::scenario::Scenario;
use squall_engine::setup::Parameters;
use squall_engine::swarm;
use std::borrow::Cow;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};

const EXAMPLES: &str = "\
Examples:
  squall run                                           the harshest scenario, a fresh seed
  squall run leader-isolation --seed 0x3f7             exactly this run, event for event
  squall run storm --seed 7 --trace trace.jsonl.zst    with a full trace
  squall run my.toml --set cluster.nodes=5             your own scenario, with an override
  squall run storm --bug E7 --seed 1                   with a planted bug";

/// Arguments of `squall run`.
#[derive(Args, Debug)]
#[command(after_help = EXAMPLES)]
pub struct RunArgs {
    /// A built-in scenario (`squall list scenarios`) or a path to a .toml file
    #[arg(default_value = subject::DEFAULT)]
    scenario: String,
    /// The seed: decimal, hexadecimal with 0x, or a git hash, of which the first 16 digits are used (default: random)
    #[arg(long, value_parser = seed::parse, allow_negative_numbers = true)]
    seed: Option<u64>,
    #[command(flatten)]
    isolate: IsolateArgs,
    #[command(flatten)]
    outputs: Outputs,
    #[command(flatten)]
    changes: Changes,
}

/// The output files of a run.
#[derive(Args, Clone, Debug, Default)]
pub struct Outputs {
    /// Write everything that happened, as JSON Lines; compressed if the name ends in .zst
    #[arg(long, value_name = "FILE")]
    pub trace: Option<PathBuf>,
    /// Write what the clients saw, as JSON Lines; compressed if the name ends in .zst
    #[arg(long, value_name = "FILE")]
    pub history: Option<PathBuf>,
    #[command(flatten)]
    pub reports: Reports,
    /// Write the run as a capsule, which records its inputs and replays without the seed
    #[arg(long, value_name = "FILE")]
    pub capsule: Option<PathBuf>,
}

/// Runs `squall run`.
pub fn run(args: &RunArgs, global: &Global) -> Done {
    let subject = Subject {
        isolated: args.isolate.limits(),
        ..Subject::load(&args.scenario, &args.changes)?
    };
    subject.warn(global);
    let seed = args.seed.unwrap_or_else(squall_search::host::fresh_seed);
    seeded(&subject, seed, &args.outputs, global)
}

/// Runs one seed and reports; the seed is printed before anything can go wrong.
pub fn seeded(subject: &Subject, seed: u64, outputs: &Outputs, global: &Global) -> Done {
    notice(
        global,
        &format_args!("seed {}  {}", seed::shown(seed), subject.scenario.name),
    );
    // An override may not fit what this seed draws.
    swarm::resolve(&subject.scenario, seed)?;
    let drafts = outputs.reports.drafts();
    let result = match isolate::process_failure(subject, seed)? {
        // Running the seed here would take down this process too.
        Some(failure) => {
            let report = RunReport::without_events(seed, Parameters::new(&subject.scenario, seed), failure);
            let result = RunResult::new(subject, &report);
            print_verdict(global, &result, false);
            result
        }
        None => recorded(subject, seed, DigestAlgorithm::default(), outputs, global).1,
    };
    let suite = result.suite(program::named("squall run"), subject);
    ci::result(global, drafts, &result, &suite, || result.rest(global.verbose));
    Ok(result.exit_code())
}

/// Runs one seed, prints its verdict and writes its output files.
pub fn recorded(
    subject: &Subject,
    seed: u64,
    digest: DigestAlgorithm,
    outputs: &Outputs,
    global: &Global,
) -> (RunReport, RunResult) {
    let trace = Draft::beside(outputs.trace.as_deref());
    let history = Draft::beside(outputs.history.as_deref());
    let capsule = Draft::beside(outputs.capsule.as_deref());
    let trace = trace.map(|draft| Recording::begin(draft, &trace_header(subject, seed)));
    let options = RunOptions {
        bug: subject.bug,
        digest,
        ..RunOptions::default()
    };
    let report = guarded_with_sink(&subject.scenario, seed, options, trace.as_ref().map(Recording::sink));
    let mut result = RunResult::new(subject, &report);
    let is_recorded = trace.is_some() || history.is_some() || capsule.is_some();
    print_verdict(global, &result, is_recorded);
    result.trace = try_write(trace, |recording| recording.finish(&report.trace_footer()));
    result.history = try_write(history, |draft| draft.write_history(&report.history));
    try_write(capsule, |draft| draft.write_capsule(&capsule_of(subject, seed)?));
    (report, result)
}

/// Reports the verdict before any further work. Text output gets the result's heading. For the other formats, a failure
/// goes to standard error if the document will be delayed.
fn print_verdict(global: &Global, result: &RunResult, is_more_to_come: bool) {
    if global.format == OutputFormat::Human {
        output::ahead(&result.head());
    } else if let Some(failure) = result.failure.as_ref().filter(|_| is_more_to_come) {
        let seed = seed::parse(&result.seed).ok();
        output::found(global, seed, &result.scenario, failure, &result.replay);
    }
}

/// Writes an optional output file. An error is reported but does not fail the run.
fn try_write<T>(record: Option<T>, write: impl FnOnce(T) -> Result<PathBuf, CliError>) -> Option<PathBuf> {
    let written = output::catch_panic(|| record.map(write).transpose());
    written.unwrap_or_else(|error| {
        output::warn(&error);
        None
    })
}

/// Creates the capsule of a seed.
pub fn capsule_of(subject: &Subject, seed: u64) -> Result<Capsule, CliError> {
    Capsule::of_seed(&subject.name, &subject.scenario, seed, subject.bug).map_err(|error| CliError::NoCapsule {
        seed: seed::shown(seed),
        error: Box::new(error),
    })
}

/// The caveat printed with a capsule's digest.
const CAPSULE_DIGEST: &str = "of the capsule; its seed's digest may differ";

/// Like [`recorded`], for the capsule at path `file`. Also returns the comparison with its recorded outcome.
pub fn recorded_capsule(capsule: &Capsule, file: &str, outputs: &Outputs, global: &Global) -> (Comparison, RunResult) {
    let trace = Draft::beside(outputs.trace.as_deref());
    let history = Draft::beside(outputs.history.as_deref());
    let copy = Draft::beside(outputs.capsule.as_deref());
    let trace = trace.map(|draft| Recording::begin(draft, &capsule_header(capsule, file)));
    let sink = trace.as_ref().map(Recording::sink);
    let (comparison, report) = compare_recorded(capsule, RunOptions::default(), sink);
    let mut result = RunResult::new(&Subject::of_capsule(capsule), &report);
    result.seed.clone_from(&capsule.origin.seed);
    result.scenario = capsule.origin.qualified(&result.scenario);
    result.replay = format!("{} replay {}", program::name(), quoted(file));
    result.digest_note = Some(CAPSULE_DIGEST);
    if global.format == OutputFormat::Human {
        output::ahead(&headline(&comparison));
    }
    print_verdict(global, &result, trace.is_some() || history.is_some() || copy.is_some());
    result.trace = try_write(trace, |recording| recording.finish(&report.trace_footer()));
    result.history = try_write(history, |draft| draft.write_history(&report.history));
    try_write(copy, |draft| draft.write_capsule(capsule));
    (comparison, result)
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
        true => format!("{BAD}stale{BAD:#}, as the digest has changed"),
    };
    format!("{style}{word}{style:#}: the capsule says {was}; {events}\n")
}

/// Loads a trace file, or runs a capsule to get its trace.
pub fn trace_of(path: &Path) -> Result<Trace, CliError> {
    if !files::is_capsule(path) {
        return files::trace(path);
    }
    trace_of_capsule(path, Length::HELD)
}

/// Opens a trace for streaming. A capsule is run first, with its trace written to a temporary file.
pub fn reader_of(path: &Path) -> Result<TraceReader, CliError> {
    if !files::is_capsule(path) {
        return TraceReader::open(path);
    }
    let capsule = files::capsule(path)?;
    let unmade = |error| CliError::NotCreatable {
        path: std::env::temp_dir(),
        error,
    };
    let folder = tempfile::tempdir().map_err(unmade)?;
    let trace = Draft::create(&folder.path().join("trace.jsonl"))?;
    let recording = Recording::begin(trace, &capsule_header(&capsule, &path.display().to_string()));
    let report = capsule.run_recorded(RunOptions::default(), Some(recording.sink()));
    TraceReader::open(&recording.finish(&report.trace_footer())?)
}

/// Runs a capsule and returns its trace, unless the trace exceeds `most`.
pub fn trace_of_capsule(path: &Path, most: Length) -> Result<Trace, CliError> {
    let capsule = files::capsule(path)?;
    let held = Arc::new(Mutex::new(TraceBuffer::of(most)));
    let report = capsule.run_recorded(RunOptions::default(), Some(Box::new(BufferSink(Arc::clone(&held)))));
    let held = std::mem::take(&mut *held.lock().unwrap_or_else(PoisonError::into_inner));
    Ok(Trace {
        header: capsule_header(&capsule, &path.display().to_string()),
        footer: report.trace_footer(),
        events: held.events(path)?,
    })
}

/// Buffers a run's trace in memory, as [`files::trace`] does for a file.
struct BufferSink(Arc<Mutex<TraceBuffer>>);

impl TraceSink for BufferSink {
    fn record(&mut self, event: EventLine<'_>) {
        let mut held = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        held.take(event.abbreviated());
    }
}

/// Returns the trace header for a capsule's run, embedding the capsule and its path `file`.
pub fn capsule_header(capsule: &Capsule, file: &str) -> TraceHeader {
    let run = super::replay::RunDescription {
        name: capsule.origin.scenario.clone(),
        toml: capsule.scenario.to_toml(),
        set: Vec::new(),
        bug: capsule.bug.map(|bug| bug.id.to_owned()),
        capsule: Some(capsule.to_json()),
        file: Some(file.to_owned()),
        program: program::told(),
        system: None,
    };
    let run = serde_json::to_value(run).expect("a record of strings is JSON");
    TraceHeader {
        run: Some(run),
        seed: capsule.origin.seed.clone(),
        scenario: capsule.origin.qualified(&capsule.scenario.name),
        ..header(&capsule.scenario, 0)
    }
}

/// Returns a run's trace header, with everything needed for a replay. It is known before the run starts.
pub fn trace_header(subject: &Subject, seed: u64) -> TraceHeader {
    // A scenario that cannot be resolved still produces a run, though one without events.
    let resolved = swarm::resolve(&subject.scenario, seed).unwrap_or(Cow::Borrowed(&subject.scenario));
    let run = super::replay::RunDescription {
        name: subject.name.clone(),
        toml: resolved.to_toml(),
        set: subject.set.clone(),
        bug: subject.bug.map(|bug| bug.id.to_owned()),
        capsule: None,
        file: None,
        program: program::told(),
        system: subject::system_named(&subject.scenario),
    };
    let run = serde_json::to_value(run).expect("a record of strings is JSON");
    TraceHeader {
        run: Some(run),
        ..TraceHeader {
            scenario: subject.scenario.name.clone(),
            ..header(&resolved, seed)
        }
    }
}

fn header(scenario: &Scenario, seed: u64) -> TraceHeader {
    let draw = Parameters::new(scenario, seed);
    TraceHeader::new(squall_base::TOOL, &scenario.name, seed, draw.nodes, draw.clients)
}
