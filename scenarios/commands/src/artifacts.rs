//! The artifacts of a sweep: `report.html`, `results.json`, and one directory per signature. Each directory holds the
//! trace, history and summary of the first run with that failure, and the story and page of the smallest one.
//!
//! The story and page need the whole trace in memory, so a failure with a long trace gets them only after shrinking.
//! This keeps a sweep's memory use independent of the length of its runs.

use super::error::CliError;
use super::files::{self, Draft, Length};
use super::output;
use super::recording::Recording;
use super::results::RunResult;
use super::run::{trace_header, trace_of_capsule};
use super::subject::{Subject, quoted};
use super::{Global, seed};
use anstream::adapter::strip_str;
use serde::Serialize;
use simulator::trace::format::Trace;
use squall_base::atomic_file;
use squall_base::program;
use squall_engine::capsule::Capsule;
use squall_engine::run::{RunOptions, guarded_with_sink};
use squall_search::sweep::Group;
use squall_search::sweep::isolate::PROCESS;
use squall_story::view;
use std::path::{Path, PathBuf};
use xxhash_rust::xxh3::xxh3_64;

/// The maximum length of a directory name, in bytes. Signatures can contain paths.
const NAME_MAX: usize = 150;

/// The longest trace that gets a story and a page automatically. Rendering takes about 900 bytes per event, and four
/// times the size of the trace.
const SHOWN_MAX: Length = Length {
    events: 50_000,
    bytes: 10 << 20,
};
/// The file name of the story next to a trace.
pub const STORY: &str = "explained.txt";
/// The file name of the HTML page next to a trace.
pub const PAGE: &str = "view.html";

/// Creates a directory and its parents.
pub fn folder(path: &Path) -> Result<(), CliError> {
    atomic_file::create_folder(path).map_err(|error| CliError::NotCreatable {
        path: path.to_owned(),
        error,
    })
}

/// Copies the files in a failure's directory to `to`.
pub fn copy(from: &Path, to: &Path) -> Result<(), CliError> {
    folder(to)?;
    let unreadable = |error| CliError::Unreadable {
        path: from.to_owned(),
        error,
    };
    for entry in std::fs::read_dir(from).map_err(unreadable)? {
        let path = entry.map_err(unreadable)?.path();
        if let (true, Some(name)) = (path.is_file(), path.file_name()) {
            let mut file = std::fs::File::open(&path).map_err(unreadable)?;
            Draft::create(&to.join(name))?.copy(&mut file)?;
        }
    }
    Ok(())
}

/// Writes `results.json` into a directory. The previous sweep's file stays in place until the new one is complete.
pub fn write_results(path: &Path, results: &impl Serialize) -> Result<PathBuf, CliError> {
    folder(path)?;
    Draft::create(&path.join("results.json"))?.write(|out| {
        serde_json::to_writer_pretty(&mut *out, results)?;
        out.write_all(b"\n")
    })
}

/// Writes `report.html` into a directory.
pub fn write_report(path: &Path, page: &str) -> Result<PathBuf, CliError> {
    folder(path)?;
    Draft::create(&path.join("report.html"))?.write(|out| out.write_all(page.as_bytes()))
}

/// Writes the capsule of a run found by a search into the directory for its signature, and returns the file's path.
pub fn write_capsule(out: &Path, signature: &str, capsule: &Capsule) -> Result<PathBuf, CliError> {
    let path = out.join("failures").join(folder_name(signature));
    folder(&path)?;
    Draft::create(&path.join("capsule.json"))?.write_capsule(capsule)
}

/// The files written for one failure.
pub struct FailureArtifacts {
    pub folder: PathBuf,
    /// The path of the trace, if it was too long to render as a story and a page.
    pub long: Option<PathBuf>,
}

/// Reruns the first failure of a group with tracing on and writes its artifacts.
pub fn write_failure(out: &Path, subject: &Subject, group: &Group, of: u64) -> Result<FailureArtifacts, CliError> {
    let path = out.join("failures").join(folder_name(&group.failure.signature));
    folder(&path)?;
    if group.failure.property == PROCESS {
        // Rerunning would take down this process too, so only a summary can be written.
        let summary = summary_of_process(subject, group, of);
        Draft::create(&path.join("summary.md"))?.write(|out| out.write_all(summary.as_bytes()))?;
        return Ok(FailureArtifacts {
            folder: path,
            long: None,
        });
    }
    let draft = |name: &str| Draft::create(&path.join(name));
    let recording = draft("trace.jsonl.zst").map_err(|error| output::warn(&error)).ok();
    let recording = recording.map(|draft| Recording::begin(draft, &trace_header(subject, of)));
    let options = RunOptions {
        bug: subject.bug,
        ..RunOptions::default()
    };
    let report = guarded_with_sink(&subject.scenario, of, options, recording.as_ref().map(Recording::sink));
    let length = recording.as_ref().map(Recording::length);
    let is_long = length.is_some_and(|length| !length.is_within(SHOWN_MAX));
    // Write each file independently: if the disk has no room for one, the others may still fit.
    let result = RunResult::new(subject, &report);
    let mut text = summary(subject, group, of, &result, &path.join("trace.jsonl.zst"));
    text += &of_story(&path.join("trace.jsonl.zst"));
    try_write(|| draft("summary.md")?.write(|out| out.write_all(text.as_bytes())));
    try_write(|| draft("history.jsonl")?.write_history(&report.history));
    let footer = report.trace_footer();
    // Free the report before the memory-hungry rendering below.
    drop(report);
    let trace = recording.and_then(|recording| try_write(|| recording.finish(&footer)));
    let mut written = FailureArtifacts {
        folder: path,
        long: None,
    };
    match trace {
        Some(trace) if is_long => {
            // A story or page left by an earlier sweep describes a different run.
            for name in [STORY, PAGE] {
                let _ = atomic_file::remove(&written.folder.join(name));
            }
            written.long = Some(trace);
        }
        Some(trace) => match output::catch_panic(|| files::trace(&trace)) {
            Ok(trace) => show(&written.folder, &trace),
            Err(error) => output::warn(&error),
        },
        None => {}
    }
    Ok(written)
}

/// Replaces the story and page of the full run with those of the shrunk capsule. If both runs are too long to render,
/// prints the commands that do it.
pub fn show_smaller(global: &Global, written: &FailureArtifacts, smallest: Option<&Path>) {
    let trace = smallest.and_then(|capsule| output::catch_panic(|| trace_of_capsule(capsule, SHOWN_MAX)).ok());
    match (trace, &written.long) {
        (Some(trace), _) => show(&written.folder, &trace),
        (None, None) => {}
        (None, Some(long)) => output::notice(
            global,
            &format_args!(
                "the trace is too long to render as a story and a page automatically: `{1} explain {0}` and `{1} \
                 view {0}` create them",
                quoted(&long.display().to_string()),
                program::name()
            ),
        ),
    }
}

/// Writes the story and the page of a trace.
fn show(folder: &Path, trace: &Trace) {
    let draft = |name: &str| Draft::create(&folder.join(name));
    try_write(|| draft(STORY)?.write(|out| out.write_all(super::explain::plain_text(trace).as_bytes())));
    try_write(|| {
        let page = view::page(trace, view::SIZE_MAX);
        draft(PAGE)?.write(|out| out.write_all(page.html.as_bytes()))
    });
}

/// Writes one artifact. An error is reported but is not fatal.
fn try_write(write: impl FnOnce() -> Result<PathBuf, CliError>) -> Option<PathBuf> {
    output::catch_panic(write).map_err(|error| output::warn(&error)).ok()
}

/// Converts a signature to a directory name.
pub fn folder_name(signature: &str) -> String {
    // Some systems forbid colons in file names, and colons separate the entries of path lists.
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "._-".contains(c);
    let readable = signature.replace('/', "--").replace(':', "-");
    let mut name: String = readable
        .chars()
        .map(|c| if is_plain(c) { c } else { '_' })
        .take(NAME_MAX)
        .collect();
    // Two signatures can sanitize to the same name, so append a hash.
    if name != readable {
        let mark = format!("-{:08x}", xxh3_64(signature.as_bytes()) >> 32);
        name.truncate(NAME_MAX - mark.len());
        name += &mark;
    }
    // `.` and `..` are not valid names, and a hidden directory would be overlooked.
    if name.starts_with('.') {
        format!("_{name}")
    } else {
        name
    }
}

fn summary(subject: &Subject, group: &Group, of: u64, result: &RunResult, trace: &Path) -> String {
    let failure = &group.failure;
    let again = match &result.failure {
        Some(again) if again.signature == failure.signature => "The traced rerun ended in the same way.",
        _ => "**The traced rerun ended differently**: the system under test is not deterministic.",
    };
    format!(
        "# {signature}\n\n{kind}: {message}\n\nSeen in {count} run{s}; first in scenario `{scenario}`, seed `{seed}`. {again}\n\n\
         ```sh\n{replay}\n{program} replay {trace}\n```\n\n```text\n{text}```\n",
        signature = failure.signature,
        kind = failure.kind.name(),
        message = failure.message,
        count = group.count,
        s = if group.count == 1 { "" } else { "s" },
        scenario = subject.scenario.name,
        seed = seed::shown(of),
        replay = result.replay,
        program = program::name(),
        trace = quoted(&trace.display().to_string()),
        text = strip_str(&result.text(false)),
    )
}

/// Returns the part of the summary that describes the story and the page.
fn of_story(trace: &Path) -> String {
    format!(
        "\nIf there is a `capsule.json`, it is the smallest run with this failure, and `{STORY}` and `{PAGE}` \
         describe that run. For this one:\n\n```sh\n{program} explain {trace}\n{program} view {trace}\n```\n",
        program = program::name(),
        trace = quoted(&trace.display().to_string())
    )
}

fn summary_of_process(subject: &Subject, group: &Group, of: u64) -> String {
    let failure = &group.failure;
    format!(
        "# {signature}\n\n{kind}: {message}\n\nSeen in {count} run{s}; first in scenario `{scenario}`, seed `{seed}`. The run ends its process \
         before there is a trace.\n\n```sh\n{replay}\n```\n\n```text\n{details}```\n",
        signature = failure.signature,
        kind = failure.kind.name(),
        message = failure.message,
        count = group.count,
        s = if group.count == 1 { "" } else { "s" },
        scenario = subject.scenario.name,
        seed = seed::shown(of),
        replay = subject.replay_of(of, failure),
        details = failure.details,
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_folder_name_stays_in_its_folder() {
        assert_eq!(
            folder_name("panic/raft-core/src/raft.rs:12"),
            "panic--raft-core--src--raft.rs-12"
        );
        assert_eq!(folder_name("../../etc"), "_..--..--etc");
        assert!(folder_name("a b\0c").starts_with("a_b_c-"));
        assert_ne!(folder_name("a b"), folder_name("a_b"));
        assert_ne!(folder_name("a b"), folder_name("a\tb"));
        assert_eq!(folder_name(&"x".repeat(1000)).len(), NAME_MAX);
    }
}
