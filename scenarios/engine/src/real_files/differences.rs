//! Compares what a replay has seen of the real machine with what its capsule has recorded.
//!
//! Two runs are the same until one learns something else than the other. So the cause is among the paths that both have
//! used, and what only one has used is at most an effect.

use super::FilesRead;
use super::hashes::{Change, ChangedFile, find_changes, weigh};
use super::record::{Found, RealFile, RealView, SeenPath};
use super::view::NotedView;
use checker::internal::sort;
use serde::Serialize;
use squall_base::plain;
use std::collections::BTreeSet;
use std::path::Path;

/// How many files are named in a text. Another version of an installation changes hundreds.
const NAMED_MAX: usize = 12;

/// What a replay has found otherwise than the recorded run.
#[derive(Debug, Default, Serialize)]
pub struct Differences {
    #[serde(skip_serializing_if = "Vec::is_empty")]
    changed_programs: Vec<ChangedProgram>,
    #[serde(skip_serializing_if = "Option::is_none")]
    changed_processor: Option<Replaced>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    changed_files: Vec<ChangedFile>,
    /// The path of the file that describes the system, if that has another text now.
    #[serde(skip)]
    pub(crate) changed_declaration: Option<&'static str>,
    /// Whether the recorded run saw its files at their real paths, and the replay at fixed ones.
    #[serde(skip)]
    predates_fixed_paths: bool,
    #[serde(skip)]
    is_run_same: bool,
}

/// A name for which the `PATH` leads to another program.
#[derive(Debug, Serialize)]
struct ChangedProgram {
    name: String,
    #[serde(flatten)]
    path: Replaced,
}

#[derive(Debug, Serialize)]
struct Replaced {
    recorded: String,
    now: String,
}

/// Compares what a replay has `read` with the `files` and the `view` that its capsule has recorded.
pub(crate) fn find_differences(
    files: &[RealFile],
    view: Option<&RealView>,
    read: &FilesRead,
    is_run_same: bool,
) -> Differences {
    let mut differences = Differences {
        is_run_same,
        ..Differences::default()
    };
    if let (Some(recorded), Some(noted), Some(now)) = (view, &read.view, read.hash_view()) {
        differences.compare_views(recorded, &now, noted);
        return differences;
    }
    differences.changed_files = compare_files(files, &read.hash());
    differences.predates_fixed_paths = view.is_none() && read.view.is_some() && !files.is_empty();
    // A run that is stuck has not said what it read, so a file may only have moved.
    if view.is_some() {
        differences.changed_files.retain(|file| file.change != Change::Gone);
    }
    differences
}

impl Differences {
    /// Returns a line for each, the likeliest cause first.
    pub fn describe(&self) -> Vec<String> {
        let mut lines = Vec::new();
        if let Some(path) = self.changed_declaration.filter(|_| !self.is_run_same) {
            lines.push(weigh(&format!("{} has changed", plain::line(path)), self.is_run_same));
        }
        for ChangedProgram { name, path } in &self.changed_programs {
            let Replaced { recorded, now } = path;
            let fact = format!("the PATH leads to another program `{name}`: {now}, and not {recorded}");
            lines.push(weigh(&plain::line(&fact), self.is_run_same));
        }
        if let Some(Replaced { recorded, now }) = &self.changed_processor {
            let fact = format!("the processor differs: programs see {now}, and the recorded run saw {recorded}");
            lines.push(weigh(&plain::line(&fact), self.is_run_same));
        }
        let named = self.changed_files.iter().take(NAMED_MAX);
        lines.extend(named.map(|file| file.describe(self.is_run_same)));
        if let Some(more @ 1..) = self.changed_files.len().checked_sub(NAMED_MAX) {
            lines.push(format!("and {more} more; `replay --format json` lists them all"));
        }
        if self.predates_fixed_paths && !self.is_run_same {
            let fact = "an earlier release made the capsule, and its programs saw other paths";
            lines.push(weigh(fact, self.is_run_same));
        }
        lines
    }

    fn compare_views(&mut self, recorded: &RealView, now: &RealView, noted: &NotedView) {
        let mut changes = Vec::new();
        let mut changed_contents = BTreeSet::new();
        for (path, after) in &now.paths {
            let Some(before) = recorded.paths.get(path) else {
                continue;
            };
            let real = &noted.paths[path].real;
            // A library is looked for by the name of a link, and read by its own. It is named once.
            let content = noted.paths[path].content.as_ref();
            if let Some(change) = compare_facts(before, after)
                && content.is_none_or(|content| changed_contents.insert((content, change)))
            {
                changes.push((change, real.clone()));
            }
            if let (Some(before), Some(after)) = (&before.names, &after.names) {
                for (name, change) in compare_names(before, after) {
                    let below = format!("{}/{name}", path.trim_end_matches('/'));
                    // A name that one run has gone on to use is more than a bystander.
                    let is_used = recorded.paths.contains_key(&below) || now.paths.contains_key(&below);
                    let change = if is_used { change } else { Change::Listed };
                    changes.push((change, format!("{}/{name}", real.trim_end_matches('/'))));
                }
            }
        }
        self.compare_programs(recorded, now);
        if recorded.processor != now.processor {
            self.changed_processor = Some(Replaced {
                recorded: recorded.processor.clone(),
                now: now.processor.clone(),
            });
        }
        sort::ascending(&mut changes);
        // Every machine has files with other times, and folders with other names. They would bury a likelier cause.
        let has_major = changes.first().is_some_and(|(change, _)| !change.is_minor());
        let has_other_cause = !self.changed_programs.is_empty() || self.changed_declaration.is_some();
        let hides_minor = has_major || self.is_run_same || has_other_cause;
        let mut named: BTreeSet<String> = self.changed_programs.iter().map(|it| it.path.now.clone()).collect();
        for (change, path) in changes {
            if !(change.is_minor() && hides_minor) && named.insert(path.clone()) {
                self.changed_files.push(ChangedFile { path, change });
            }
        }
    }

    fn compare_programs(&mut self, recorded: &RealView, now: &RealView) {
        for (name, after) in &now.programs {
            // A program that has changed in its place is a changed file.
            let Some(before) = recorded.programs.get(name).filter(|before| before.path != after.path) else {
                continue;
            };
            // A copy is the same program, unless only one of the two is shown at a fixed path.
            let is_shown_alike = recorded.paths.contains_key(&before.path) == now.paths.contains_key(&after.path);
            if before.blake3 != after.blake3 || !is_shown_alike && !self.is_run_same {
                let path = Replaced {
                    recorded: before.path.clone(),
                    now: after.path.clone(),
                };
                let name = name.clone();
                self.changed_programs.push(ChangedProgram { name, path });
            }
        }
    }
}

/// Returns whether both runs have learnt a fact, and not the same.
fn differs<T: PartialEq>(before: Option<T>, after: Option<T>) -> bool {
    before.zip(after).is_some_and(|(before, after)| before != after)
}

fn compare_facts(before: &SeenPath, after: &SeenPath) -> Option<Change> {
    let has_other_kind = differs(before.found, after.found);
    if has_other_kind && before.found == Some(Found::Missing) {
        Some(Change::New)
    } else if has_other_kind && after.found == Some(Found::Missing) {
        Some(Change::Gone)
    } else if has_other_kind
        || differs(before.blake3.as_ref(), after.blake3.as_ref())
        || differs(before.bytes, after.bytes)
        || differs(before.link.as_ref(), after.link.as_ref())
    {
        Some(Change::Changed)
    } else if before.link.is_some() && after.link.is_none() && after.found == Some(Found::Missing) {
        Some(Change::Gone)
    } else if after.link.is_some() && before.link.is_none() && before.found == Some(Found::Missing) {
        Some(Change::New)
    } else if differs(before.mode, after.mode) {
        Some(Change::Mode)
    } else if differs(before.modified, after.modified) {
        Some(Change::Time)
    } else {
        None
    }
}

/// Returns the names that only one of two listings has.
fn compare_names<'a>(before: &'a [String], after: &'a [String]) -> Vec<(&'a String, Change)> {
    let before = BTreeSet::from_iter(before);
    let after = BTreeSet::from_iter(after);
    let gone = before.difference(&after).map(|name| (*name, Change::Gone));
    gone.chain(after.difference(&before).map(|name| (*name, Change::New)))
        .collect()
}

/// Compares files that are recorded only by their real paths. The replay may have read them in another folder.
fn compare_files(recorded: &[RealFile], now: &[RealFile]) -> Vec<ChangedFile> {
    let has_path = |files: &[RealFile], path: &str| files.iter().any(|file| file.path == path);
    let elsewhere: Vec<&RealFile> = now.iter().filter(|file| !has_path(recorded, &file.path)).collect();
    let mut changes = Vec::new();
    for file in recorded {
        let name = Path::new(&file.path).file_name();
        let mut namesakes = elsewhere
            .iter()
            .filter(|other| Path::new(&other.path).file_name() == name);
        match namesakes.clone().next().filter(|_| !has_path(now, &file.path)) {
            Some(_) if namesakes.any(|other| other.blake3 == file.blake3) => {}
            Some(other) => changes.push(ChangedFile {
                path: other.path.clone(),
                change: Change::Changed,
            }),
            None => changes.extend(find_changes(std::slice::from_ref(file))),
        }
    }
    changes
}
