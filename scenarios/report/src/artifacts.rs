//! The artifacts of a sweep: `report.html`, `results.json`, and one directory per signature. Each directory holds the
//! trace, history and summary of the first run with that failure, and the capsule, history, story and page of the
//! smallest one. The story and page are made last, and once: of the shrunk run, or else of the first. The story says
//! which.
//!
//! The story and page need their events in memory, so they show only the last part of a long run. This keeps a sweep's
//! memory use independent of the length of its runs.

use crate::explanation::Parts;
use crate::markdown;
use crate::run::RunResult;
use serde::{Deserialize, Serialize};
use squall_base::atomic_file;
use squall_base::file_error::FileError;
use squall_base::notices::{self, Notices, attempt};
use squall_base::seed::format_seed;
use squall_base::text::layout::Layout;
use squall_base::text::style::strip_str;
use squall_base::text::{grouped, plural, wrapped};
use squall_engine::internal::capsule::{Capsule, Outcome, compare};
use squall_engine::internal::judge::write_footer;
use squall_run::run::{RunOptions, RunRequest};
use squall_scenario::scenario::{Setting, SettingValue};
use squall_search::error::LoadError;
use squall_search::store::draft::Draft;
use squall_search::store::failures::{PAGE, SHRUNK_HISTORY, STORY, TRACE, folder_of, set_aside_capsule, set_aside_run};
use squall_search::store::last_part::TracePart;
use squall_search::store::recording::Recording;
use squall_search::store::rerun::{trace_header, trace_of_capsule};
use squall_search::store::trace::{self, Length, TraceReader};
use squall_search::store::{files, history, previous};
use squall_search::subject::{Subject, format_command};
use squall_search::sweep::Group;
use squall_story::view;
use std::cell::RefCell;
use std::fmt::{Display, Write as _};
use std::path::{Path, PathBuf};

/// The longest trace whose story and page show all of it. Rendering takes about 900 bytes per event, and four
/// times the size of the trace.
const SHOWN_MAX: Length = Length {
    events: 50_000,
    bytes: 10 << 20,
};

/// What a story says of the files beside it. Shrinking renumbers nodes and clients, so the two runs must not be mixed.
const FILES_OF_ORIGINAL: &str =
    "this is the original run, as in trace.jsonl.zst and history.jsonl; capsule.json may hold a shrunk one";
const FILES_OF_SHRUNK: &str = "this is the shrunk run, as in capsule.json and shrunk-history.jsonl; trace.jsonl.zst, \
                               history.jsonl and summary.md hold the original";

/// Writes `results.json` into a directory. The previous sweep's file stays in place until the new one is complete.
fn write_json(path: &Path, results: &impl Serialize) -> Result<PathBuf, FileError> {
    Draft::create(&path.join("results.json"))?.write(|out| {
        serde_json::to_writer_pretty(&mut *out, results)?;
        out.write_all(b"\n")
    })
}

/// Writes `results.json` and `report.html` into a directory, and returns the path of the latter. Those of a sweep with
/// other failures are kept.
pub(crate) fn write_results(
    path: &Path,
    results: &impl Serialize,
    render_page: impl FnOnce() -> String,
    notices: &dyn Notices,
) -> Result<PathBuf, FileError> {
    files::create_folder(path)?;
    // Another sweep may end at the same time, and the two files must be of one.
    let _lock = atomic_file::FolderLock::take(path);
    let next = serde_json::to_value(results).expect("the keys of results are texts");
    previous::make_way_for_results(path, &next, notices)?;
    write_json(path, results)?;
    Draft::create(&path.join("report.html"))?.write(|out| out.write_all(render_page().as_bytes()))
}

/// The files written for one failure.
pub struct FailureArtifacts {
    /// The directory that holds them.
    pub folder: PathBuf,
    /// The first run. Its story and page wait until it is known that there is no smaller one.
    original: Option<OriginalTrace>,
}

/// The story of a failure, for `report.html`.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct PageStory {
    pub(crate) html: String,
    /// Whether it tells the shrunk run. A signal may have left no time for that.
    pub(crate) is_shrunk: bool,
}

struct OriginalTrace {
    path: PathBuf,
    /// Whether it is too long to be shown whole.
    is_long: bool,
    /// The event at which the run failed.
    failed_at: Option<u64>,
}

impl OriginalTrace {
    /// Reads as much of the trace as a story can show.
    fn read(&self) -> Result<TracePart, LoadError> {
        if self.is_long {
            TracePart::read_last(TraceReader::open(&self.path)?, self.failed_at)
        } else {
            Ok(TracePart::whole(trace::read_trace(&self.path)?))
        }
    }
}

/// Reruns the first failure of a group with tracing on and writes its artifacts, except those of
/// [`show_smaller`].
pub fn write_failure(
    out: &Path,
    subject: &Subject,
    group: &Group,
    seed: u64,
    notices: &dyn Notices,
) -> Result<FailureArtifacts, FileError> {
    let path = folder_of(out, &group.failure.signature);
    files::create_folder(&path)?;
    if let Some(why) = group.failure.why_not_recorded() {
        let summary = summary_without_run(subject, group, seed, why);
        if !std::fs::read_to_string(path.join("summary.md")).is_ok_and(|earlier| earlier == summary) {
            set_aside_run(&path, None)?;
        }
        Draft::create(&path.join("summary.md"))?.write(|out| out.write_all(summary.as_bytes()))?;
        return Ok(FailureArtifacts {
            folder: path,
            original: None,
        });
    }
    let header = trace_header(subject, seed);
    set_aside_run(&path, Some(&header))?;
    set_aside_capsule(&path, |earlier| still_shows(earlier, subject, &group.failure.signature))?;
    let draft = |name: &str| Draft::create(&path.join(name));
    let recording = draft(TRACE).map_err(|error| notices.warn(&error)).ok();
    let recording = recording.map(|draft| Recording::begin(draft, &header));
    let options = RunOptions {
        bug: subject.bug,
        ..RunOptions::default()
    };
    let report = RunRequest::new(&subject.scenario, seed, options)
        .with_sink(recording.as_ref().map(Recording::sink))
        .execute_guarded();
    let length = recording.as_ref().map(Recording::length);
    let is_long = length.is_some_and(|length| !length.is_within(SHOWN_MAX));
    // Write each file independently: if the disk has no room for one, the others may still fit.
    let result = RunResult::new(subject, &report);
    let mut text = summary(subject, group, seed, &result, &path.join(TRACE));
    if let Some(limits) = subject.find_limits_behind(&group.failure) {
        text += &format!(
            "\nEach run had at most {} MiB of address space (`--run-memory`). A trace or a capsule is replayed without \
             that cap, so if the cap is the cause, only the seed's command repeats the failure.\n",
            limits.memory >> 20
        );
    }
    text += &describe_story(&path.join(TRACE));
    attempt(notices, || {
        draft("summary.md")?.write(|out| out.write_all(text.as_bytes()))
    });
    attempt(notices, || {
        history::write_history(draft("history.jsonl")?, &report.history)
    });
    let footer = write_footer(&report, result.judge().exit_code());
    let failed_at = report.failure.as_ref().and_then(|failure| failure.event);
    let trace = recording.and_then(|recording| attempt(notices, || recording.finish(&footer)));
    if trace.is_some() {
        // A story or page left by an earlier sweep describes a different run.
        for name in [STORY, PAGE] {
            let _ = atomic_file::remove(&path.join(name));
        }
    }
    Ok(FailureArtifacts {
        folder: path,
        original: trace.map(|path| OriginalTrace {
            path,
            is_long,
            failed_at,
        }),
    })
}

/// Returns whether an earlier capsule is of the subject's code, and still has the failure with this signature.
fn still_shows(earlier: &Capsule, subject: &Subject, signature: &str) -> bool {
    let then = &earlier.scenario;
    let now = &subject.scenario;
    // If a system's code lies outside this binary, fixed settings name it. The choices and what a boot draws are fixed
    // too, but a capsule has one draw where the subject leaves them open.
    let mut fixed = then.known.settings.iter().filter(|setting| {
        setting.is_fixed() && **setting != Setting::CHOICES && now.setting(setting) != SettingValue::Off
    });
    then.known.system == now.known.system
        && fixed.all(|setting| then.setting(setting) == now.setting(setting))
        && earlier.bug == subject.bug
        && earlier.signature() == Some(signature)
        && compare(earlier, RunOptions::default()).0.outcome == Outcome::Reproduced
}

/// Writes the story, the page and the history of the shrunk capsule. Without one, the story and page are those of the
/// original run, or of its last part if it is long.
pub fn show_smaller(written: &FailureArtifacts, smallest: Option<&Path>, notices: &dyn Notices) -> Option<PageStory> {
    if let Some(capsule) = smallest
        && let Ok(part) = notices::catch_panic(|| trace_capsule(capsule))
    {
        // A signal may end this process at any point, so the history comes before the story that names it.
        attempt(notices, || write_shrunk_history(capsule));
        let html = write_story(&written.folder, &part, capsule, Some(FILES_OF_SHRUNK), notices)?.to_html();
        return Some(PageStory { html, is_shrunk: true });
    }
    let original = written.original.as_ref()?;
    let part = attempt(notices, || original.read())?;
    let html = write_story(&written.folder, &part, &original.path, Some(FILES_OF_ORIGINAL), notices)?.to_html();
    Some(PageStory { html, is_shrunk: false })
}

/// Runs a capsule, and writes its history beside it.
fn write_shrunk_history(capsule: &Path) -> Result<PathBuf, LoadError> {
    let report = files::read_capsule(capsule)?.run(RunOptions::default());
    let draft = Draft::create(&capsule.with_file_name(SHRUNK_HISTORY))?;
    Ok(history::write_history(draft, &report.history)?)
}

/// Runs a capsule, and returns as much of its trace as a story can show.
fn trace_capsule(capsule: &Path) -> Result<TracePart, LoadError> {
    let whole = trace_of_capsule(capsule, SHOWN_MAX).map(TracePart::whole);
    whole.or_else(|_| TracePart::run_capsule(capsule))
}

/// Runs a capsule, and returns its story as plain text.
pub fn tell_capsule(capsule: &Path) -> Result<String, LoadError> {
    let part = trace_capsule(capsule)?;
    Ok(explain_part(&part, capsule, None).to_plain_text(Layout::PLAIN))
}

/// Returns the story of a test's capsule. Also writes it and a page into `stories`, beside the capsule.
pub fn explain_capsule(capsule: &Path) -> String {
    let warnings = Warnings::default();
    let Some(part) = attempt(&warnings, || trace_capsule(capsule)) else {
        return warnings.0.take();
    };
    let stories = capsule.with_file_name("stories");
    let name = capsule.file_name().unwrap_or_default().to_string_lossy();
    let folder = stories.join(name.trim_end_matches(".json").trim_end_matches(".capsule"));
    attempt(&warnings, || {
        files::create_folder(&folder)?;
        // Capsules are committed, and what is made from them is not.
        Draft::create(&stories.join(".gitignore"))?.write(|out| out.write_all(b"*\n"))
    });
    let parts = write_story(&folder, &part, capsule, None, &warnings);
    // The file goes on with each node's last events and their legend, which would fill the screen.
    let story = parts.map_or_else(String::new, |parts| parts.render_story(Layout::PLAIN));
    let mut text = format!("\n{}\n{}", strip_str(&story), warnings.0.take());
    for (label, path) in [("story:", folder.join(STORY)), ("page:", folder.join(PAGE))] {
        if path.is_file() {
            let _ = writeln!(text, "{label:<7} {}", path.display());
        }
    }
    text
}

/// Collects warnings as lines of text.
#[derive(Default)]
struct Warnings(RefCell<String>);

impl Notices for Warnings {
    fn notice(&self, _: &dyn Display) {}

    fn warn(&self, error: &dyn Display) {
        let _ = writeln!(self.0.borrow_mut(), "warning: {error}");
    }
}

/// Writes the story and the page of a trace that is made from the file `source`, and returns the story.
fn write_story(
    folder: &Path,
    part: &TracePart,
    source: &Path,
    files: Option<&str>,
    notices: &dyn Notices,
) -> Option<Parts> {
    let draft = |name: &str| Draft::create(&folder.join(name));
    let mut story = None;
    attempt(notices, || {
        let text = story
            .insert(explain_part(part, source, files))
            .to_plain_text(Layout::PLAIN);
        draft(STORY)?.write(|out| out.write_all(text.as_bytes()))
    });
    attempt(notices, || {
        let page = view::page(&part.trace, view::SIZE_MAX);
        draft(PAGE)?.write(|out| out.write_all(page.html.as_bytes()))
    });
    story
}

fn explain_part(part: &TracePart, source: &Path, files: Option<&str>) -> Parts {
    let command = |verb: &str| format_command(verb, &source.display().to_string());
    let mut parts = Parts::of_trace(&part.trace, files, &command, Layout::PLAIN);
    parts.before.insert_str(0, &describe_gap(part, &command("explain")));
    parts
}

/// Returns the paragraph that tells the reader of a story what it was not made from, if anything.
fn describe_gap(part: &TracePart, command: &str) -> String {
    let Some(first) = part.whole_from else {
        return String::new();
    };
    let text = format!(
        "This is the last part of a run of {} trace lines. Before event {first}, it has only the faults and the \
         changes of the nodes' state, so an earlier cause may be missing. This reads all of it:",
        grouped(part.trace.footer.events),
    );
    format!("{}\n  {command}\n\n", wrapped(&text, Layout::PLAIN.width).join("\n"))
}

/// Returns the beginning of a summary: the failure, and where it was seen.
fn introduce_failure(subject: &Subject, group: &Group, seed: u64) -> String {
    let failure = &group.failure;
    format!(
        "# {signature}\n\n{kind}: {message}\n\nSeen in {count} run{s}; first in scenario {scenario}, seed `{seed}`.",
        signature = markdown::inline(&failure.signature),
        kind = failure.label(),
        message = markdown::inline(&strip_str(&failure.message).to_string()),
        count = group.count,
        s = plural(group.count),
        scenario = markdown::code(&subject.scenario.name),
        seed = format_seed(seed),
    )
}

fn summary(subject: &Subject, group: &Group, seed: u64, result: &RunResult, trace: &Path) -> String {
    let again = match &result.failure {
        Some(again) if again.signature == group.failure.signature => "The traced rerun ended in the same way.",
        _ => "**The traced rerun ended differently**: the system under test is not deterministic.",
    };
    let of_trace = format_command("replay", &trace.display().to_string());
    format!(
        "{} {again}\n\n{}\n\n{}\n",
        introduce_failure(subject, group, seed),
        markdown::block("sh", &format!("{}\n{of_trace}", result.replay)),
        markdown::block("text", &strip_str(&result.text(false, Layout::PLAIN)).to_string()),
    )
}

/// Returns the part of the summary that describes the story and the page.
fn describe_story(trace: &Path) -> String {
    let commands = ["explain", "view"].map(|command| format_command(command, &trace.display().to_string()));
    format!(
        "\nIf there is a `capsule.json`, it is a shrunk run with this failure, with its history in \
         `{SHRUNK_HISTORY}`. Its nodes and clients may have other names. `{STORY}` says which run it and `{PAGE}` \
         describe. This summary, `history.jsonl` and the trace are of the original run:\n\n{}\n",
        markdown::block("sh", &commands.join("\n"))
    )
}

fn summary_without_run(subject: &Subject, group: &Group, seed: u64, why: &str) -> String {
    let failure = &group.failure;
    format!(
        "{} The run {why}, so it was not repeated for a trace.\n\n{}\n\n{}\n",
        introduce_failure(subject, group, seed),
        markdown::block("sh", &subject.replay_of(seed, failure)),
        markdown::block("text", &strip_str(&failure.details).to_string()),
    )
}
