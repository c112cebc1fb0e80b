//! From a run to its files and back: the capsule of a seed, the trace of a capsule, and the trace header that says how
//! to repeat its run.
//!
//! A *capsule* holds all inputs of one run, with its outcome and the *digest*, or hash, of its events. A *trace* holds
//! the events themselves, between a header and a footer. A *subject* is a scenario with the user's overrides.

use crate::error::LoadError;
use crate::input::{Input, Kind};
use crate::store::draft::Draft;
use crate::store::files;
use crate::store::recording::Recording;
use crate::store::trace::{Length, TraceBuffer, TraceReader};
use crate::subject::{self, Subject};
use serde::{Deserialize, Serialize};
use simulator::internal::trace::format::Trace;
use simulator::trace::format::{TraceFooter, TraceHeader};
use simulator::{Digest, EventLine, TraceSink};
use squall_base::file_error::FileError;
use squall_base::notices::Notices;
use squall_base::seed::format_seed;
use squall_base::{originals, program};
use squall_engine::internal::capsule::{Capsule, Expectation, is_same_digest};
use squall_engine::internal::divergence;
use squall_engine::internal::judge::judge_trace;
use squall_run::binding::{self, Origin};
use squall_run::run::registry::Info;
use squall_run::run::{RunOptions, RunRequest, registry};
use squall_run::setup::Parameters;
use squall_run::situations::Situation;
use squall_scenario::scenario::{self, Scenario};
use squall_scenario::swarm;
use std::borrow::Cow;
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::{Arc, Mutex, PoisonError};

/// The `run` key of a trace header, which describes the run apart from its seed.
#[derive(Debug, Serialize, Deserialize)]
struct RunDescription {
    /// The scenario's built-in name or path, as given on the command line.
    name: String,
    /// The scenario as TOML, with overrides applied.
    toml: String,
    /// The `--set` overrides.
    set: Vec<(String, String)>,
    /// The planted bug's id.
    bug: Option<String>,
    /// The contents of the capsule, if the run came from one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    capsule: Option<String>,
    /// The events of the original run and of this one, if the capsule is a shrunk one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    shrunk: Option<[u64; 2]>,
    /// The capsule's path.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    file: Option<String>,
    /// The program that ran it, unless that is `squall`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    program: Option<String>,
    /// The system, if that program needs `--system`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    system: Option<String>,
    /// The system's own options, such as `--program`, or `--system` with the path of a system file.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    options: Vec<(String, String)>,
    /// The names of the processes that a system file puts on each node.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    processes: BTreeMap<String, Vec<String>>,
}

fn list_options(scenario: &Scenario) -> Vec<(String, String)> {
    if let Some(file) = binding::find_declaration(scenario.known.system) {
        return vec![("system".to_owned(), file.path.clone())];
    }
    let options = binding::list_options(scenario);
    options
        .map(|(name, value)| (name.to_owned(), value.to_owned()))
        .collect()
}

/// Creates the capsule of a seed.
pub fn capsule_of(subject: &Subject, seed: u64) -> Result<Capsule, LoadError> {
    Capsule::of_seed(&subject.name, &subject.scenario, seed, subject.bug).map_err(|error| LoadError::NoCapsule {
        seed: format_seed(seed),
        error: Box::new(error),
    })
}

/// Opens a file that must be a trace or a capsule.
pub fn open_run(path: &Path) -> Result<Input, FileError> {
    Input::open(path)?.require(&[Kind::Trace, Kind::Capsule])
}

/// Warns if the run that ended with `footer` is not the one that the capsule at `path` has recorded. A capsule holds no
/// events, so whoever asks for them gets those of today's code, and could take them for the recorded ones.
///
/// Returns the warning, for results that are read without the terminal.
pub fn warn_if_stale(path: &Path, capsule: &Capsule, footer: &TraceFooter, notices: &dyn Notices) -> Option<String> {
    let expected_failure = match capsule.outcome.verdict {
        Expectation::Fail => capsule.signature(),
        Expectation::Pass => None,
    };
    let passes = footer.verdict == "pass";
    let has_same_events = is_same_digest(&footer.digest, &capsule.outcome.digest);
    // A changed check can give the same events another verdict.
    let has_same_verdict = passes == expected_failure.is_none();
    if has_same_events && has_same_verdict {
        return None;
    }
    let says = expected_failure.unwrap_or("pass");
    let ends = if passes {
        "passes".to_owned()
    } else {
        format!("fails as {}", footer.verdict)
    };
    let why = if Digest::is_of_first_release(&capsule.outcome.digest) {
        "the digest of release 1 cannot be compared, so the run that you get here may not be the recorded one"
    } else {
        "this build gives another run than the recorded one, and that is the run you get here"
    };
    let warning = format!("is stale: {why}. The capsule says {says}, and this run {ends}");
    notices.warn(&format_args!("{} {warning}", path.display()));
    Some(format!("The capsule {warning}."))
}

/// Starts streaming what [`open_run`] has opened. A capsule is run first.
pub fn reader_of(input: Input, notices: &dyn Notices) -> Result<TraceReader, LoadError> {
    if !files::is_capsule(&input) {
        return TraceReader::new(input);
    }
    let path = input.path().to_owned();
    let capsule = files::parse_capsule(input)?;
    let (reader, footer) = record_capsule(&capsule, &path)?;
    warn_if_stale(&path, &capsule, &footer, notices);
    Ok(reader)
}

/// Runs the capsule from `path`, with its trace written to a temporary file. Returns a reader of that, and its footer.
pub(super) fn record_capsule(capsule: &Capsule, path: &Path) -> Result<(TraceReader, TraceFooter), LoadError> {
    let folder = tempfile::tempdir().map_err(|error| FileError::not_creatable(&std::env::temp_dir(), error))?;
    let trace = Draft::create(&folder.path().join("trace.jsonl"))?;
    let recording = Recording::begin(trace, &capsule_header(capsule, &path.display().to_string()));
    let report = capsule.run_recorded(RunOptions::default(), Some(recording.sink()));
    let footer = judge_trace(&capsule.scenario, &report);
    let reader = TraceReader::open(&recording.finish(&footer)?)?;
    Ok((reader, footer))
}

/// Runs a capsule and returns its trace, unless the trace exceeds `limit`.
pub fn trace_of_capsule(path: &Path, limit: Length) -> Result<Trace, LoadError> {
    let input = Input::open(path)?;
    let path = input.path().to_owned();
    let capsule = files::parse_capsule(input)?;
    let buffer = Arc::new(Mutex::new(TraceBuffer::new(limit)));
    let report = capsule.run_recorded(RunOptions::default(), Some(Box::new(BufferSink(Arc::clone(&buffer)))));
    let buffer = std::mem::take(&mut *buffer.lock().unwrap_or_else(PoisonError::into_inner));
    Ok(Trace {
        header: capsule_header(&capsule, &path.display().to_string()),
        footer: judge_trace(&capsule.scenario, &report),
        events: buffer.events(&path)?,
    })
}

/// Buffers a run's trace in memory, as [`read_trace`](super::trace::read_trace) does for a file.
struct BufferSink(Arc<Mutex<TraceBuffer>>);

impl TraceSink for BufferSink {
    fn record(&mut self, event: EventLine<'_>) {
        let mut buffer = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        buffer.take(event.abbreviated());
    }

    fn wants_remarks(&self) -> bool {
        true
    }
}

/// Returns the trace header for a capsule's run, embedding the capsule and its path `file`.
pub fn capsule_header(capsule: &Capsule, file: &str) -> TraceHeader {
    let before = capsule.origin.size;
    let now = capsule.size();
    let run = RunDescription {
        name: capsule.origin.scenario.clone(),
        toml: capsule.scenario.to_toml(),
        set: Vec::new(),
        bug: capsule.bug.map(|bug| bug.id.to_owned()),
        capsule: Some(capsule.to_json()),
        shrunk: now.is_shrunk_from(&before).then_some([before.events, now.events]),
        file: Some(file.to_owned()),
        program: program::told(),
        system: None,
        options: list_options(&capsule.scenario),
        processes: binding::list_processes(&capsule.scenario),
    };
    let run = serde_json::to_value(run).expect("a record of strings is JSON");
    TraceHeader {
        run: Some(run),
        seed: capsule.origin.seed.clone(),
        // The name, with a caveat if the seed alone does not give this run.
        scenario: capsule.origin.qualified(&capsule.scenario.name),
        // A capsule's scenario leaves no choice open, so any seed gives the same numbers of nodes and clients.
        ..bare_header(&capsule.scenario, 0)
    }
}

/// Returns a run's trace header, with everything needed for a replay. It is known before the run starts.
pub fn trace_header(subject: &Subject, seed: u64) -> TraceHeader {
    // Record the scenario with the choices that this seed makes in it. If those are invalid, there is still a run,
    // though one without events, and the scenario is recorded as it is.
    let resolved = swarm::resolve(&subject.scenario, seed).unwrap_or(Cow::Borrowed(&subject.scenario));
    let run = RunDescription {
        name: subject.name.clone(),
        toml: resolved.to_toml(),
        set: subject.set.clone(),
        bug: subject.bug.map(|bug| bug.id.to_owned()),
        capsule: None,
        shrunk: None,
        file: None,
        program: program::told(),
        system: subject::system_named(&subject.scenario),
        options: list_options(&subject.scenario),
        processes: binding::list_processes(&subject.scenario),
    };
    let run = serde_json::to_value(run).expect("a record of strings is JSON");
    TraceHeader {
        run: Some(run),
        scenario: subject.scenario.name.clone(),
        ..bare_header(&resolved, seed)
    }
}

/// Returns a header with the numbers of nodes and clients that `seed` draws, but without the description of the run.
fn bare_header(scenario: &Scenario, seed: u64) -> TraceHeader {
    let draw = Parameters::new(scenario, seed);
    TraceHeader::new(squall_base::TOOL, &scenario.name, seed, draw.nodes, draw.clients)
}

/// Returns the capsule embedded in a trace header, if there is one.
///
/// # Errors
/// Fails if the embedded capsule is invalid.
pub fn read_embedded_capsule(path: &Path, header: &TraceHeader) -> Result<Option<Capsule>, LoadError> {
    let text = header
        .run
        .as_ref()
        .and_then(|run| run.get("capsule"))
        .and_then(|text| text.as_str());
    text.map(|text| files::parse_capsule_text(path, "the header", text))
        .transpose()
}

/// Repeats a traced run and describes where it diverges from the trace, or why that cannot be told. Returns `None` if
/// the two agree. The caller has read the trace once already.
pub fn find_difference(trace: &Path, subject: &Subject, seed: u64) -> Result<Option<String>, LoadError> {
    if !trace.is_file() {
        return Ok(Some(
            "a pipe cannot be read twice: replay the trace from a file to see where".to_owned(),
        ));
    }
    // The replay may have written its own trace in this one's place.
    let mut recorded = TraceReader::open(&originals::locate(trace))?;
    if recorded.header().is_first_schema() {
        // The old format writes events differently, so even the same run would not match line by line.
        let remedy = "the trace has the schema squall-trace/1: write this run with --trace, and `squall diff` finds \
                      the first step that differs";
        return Ok(Some(program::named(remedy).into_owned()));
    }
    // A damaged line counts as the end of the trace.
    let next_recorded_line = move || recorded.next_line().ok().flatten().map(str::to_owned);
    let options = RunOptions {
        bug: subject.bug,
        ..RunOptions::default()
    };
    Ok(divergence::of_run(next_recorded_line, |sink| {
        RunRequest::new(&subject.scenario, seed, options)
            .with_sink(Some(sink))
            .execute_guarded();
    }))
}

/// Returns the subject and seed that a trace header describes.
///
/// # Errors
/// Fails if the header is incomplete.
pub fn read_subject(path: &Path, header: &TraceHeader, system: &Info) -> Result<(Subject, u64), LoadError> {
    let bad = |what: &str| FileError::BadFile {
        path: path.to_owned(),
        what: format!("line 1: {what}"),
    };
    let remedy = program::named("record the trace again, with `squall run … --trace`");
    let seed = header
        .seed()
        .ok_or_else(|| bad(&format!("`seed` is invalid; {remedy}")))?;
    let run_json = header
        .run
        .clone()
        .ok_or_else(|| bad(&format!("`run` is missing, so the scenario is unknown; {remedy}")))?;
    let run: RunDescription =
        serde_json::from_value(run_json).map_err(|error| bad(&format!("`run`: {error}; {remedy}")))?;
    let source = format!(
        "scenario in the header of {}",
        path.file_name().unwrap_or_default().display()
    );
    // If the more lenient second attempt fails too, the first error is reported.
    let scenario = scenario::parse_stored(&source, &run.toml, &[], &system.known)
        .or_else(|error| parse_with_all_situations(&source, &run, system).ok_or(error))?;
    let bug = run
        .bug
        .as_deref()
        .map(|bug| registry::of(&scenario).bug(bug))
        .transpose()?;
    let subject = Subject {
        name: run.name,
        scenario,
        set: run.set,
        bug,
        isolated: None,
        stuck_after: squall_run::watchdog::limit(),
        warnings: Vec::new(),
    };
    // Binding finds what the run needs from outside, such as the program under test.
    Ok((subject.bound(Origin::StoredRun)?, seed))
}

/// Parses a recorded scenario, and lets its faults wait for any situation (a named state of the cluster). A written
/// scenario may name only those that its system declares, but the faults that a seed has drawn may name others.
fn parse_with_all_situations(source: &str, run: &RunDescription, default: &Info) -> Option<Scenario> {
    let mut known = match &run.system {
        Some(name) => registry::find(name).ok()?.known,
        None => default.known,
    };
    let names = Situation::all()
        .map(Situation::name)
        .chain(known.situations.iter().copied());
    known.situations = names.collect::<Vec<_>>().leak();
    scenario::parse_stored(source, &run.toml, &[], &known).ok()
}
