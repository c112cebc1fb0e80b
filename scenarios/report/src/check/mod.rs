//! The result of checking a recorded history.

pub mod document;
pub mod findings;
pub mod isolation;

use checker::history::{History, Import, Note};
use checker::internal::recorded::test_directory::FoundHistory;
use serde::Serialize;
use squall_base::text::layout::Layout;
use squall_base::text::plural;
use squall_base::text::style::{BAD, GOOD};
use squall_base::{exit, plain};
use squall_run::verdict::FailureKind;
use std::path::PathBuf;

/// What a check has shown.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Conclusion {
    /// The history keeps the guarantee.
    Holds,
    /// It does not.
    Fails,
    /// Neither, for this reason.
    Unknown(String),
}

impl Conclusion {
    /// Returns the process exit code.
    pub fn exit_code(&self) -> u8 {
        match self {
            Conclusion::Holds => exit::PASSED,
            Conclusion::Fails => FailureKind::Safety.exit_code(),
            Conclusion::Unknown(_) => FailureKind::Inconclusive.exit_code(),
        }
    }

    /// Returns the verdict's name, given that for a history that keeps the guarantee.
    fn name(&self, holds: &str) -> String {
        match self {
            Conclusion::Holds => holds.to_owned(),
            Conclusion::Fails => format!("not-{holds}"),
            Conclusion::Unknown(_) => "unknown".to_owned(),
        }
    }

    fn reason(&self) -> Option<String> {
        match self {
            Conclusion::Unknown(reason) => Some(reason.clone()),
            Conclusion::Holds | Conclusion::Fails => None,
        }
    }
}

/// What every result of `check` is about.
pub struct Checked<'a> {
    /// The path of the history, as given on the command line.
    pub path: &'a str,
    /// The history.
    pub history: &'a History,
    /// The name of the model.
    pub model: &'a str,
    /// What was guessed or not read.
    pub notes: &'a [Note],
    /// What the check has shown.
    pub conclusion: Conclusion,
}

impl Checked<'_> {
    fn interpretation(&self) -> Vec<NotePart> {
        let part = |note: &Note| NotePart {
            subject: note.subject,
            text: note.text.clone(),
            guessed: note.is_guess,
        };
        self.notes.iter().map(part).collect()
    }

    /// Renders the verdict `words`, the size of the history with its number of `keys`, `details`, and the notes.
    pub fn render(&self, words: &str, keys: Option<usize>, details: &str, layout: Layout) -> String {
        let style = if self.conclusion == Conclusion::Holds {
            GOOD
        } else {
            BAD
        };
        let (history, model) = (self.history, self.model);
        let count = |count: usize, noun: &str| format!("{count} {noun}{}", plural(count as u64));
        let mut text = format!("{style}{words}{style:#}: {}", count(history.len(), "operation"));
        if history.unknown_outcomes() > 0 {
            text += &format!(" ({} of unknown outcome)", history.unknown_outcomes());
        }
        text.extend(keys.map(|keys| format!(", {}", count(keys, "key"))));
        text += &format!(", model {model}\n");
        if history.import().leaves_out() {
            text += &format!("left out: {}\n", history.import());
        }
        text.extend(self.conclusion.reason().map(|reason| layout.fit(&reason, 2) + "\n"));
        text += details;
        for note in self.notes {
            let line = note.to_string();
            // A command must stay on one line to be pasted.
            if note.subject.starts_with("command") {
                text += &plain::line(&line);
            } else {
                text += &layout.fit(&plain::line(&line), 2);
            }
            text.push('\n');
        }
        text
    }
}

/// One thing that was guessed about the history, or not read.
#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct NotePart {
    /// What it is about, such as `model`, `keys`, `order`, `times`, `initial value` or `unknown fields`. The text of
    /// `command` is a command line that states every guess.
    subject: &'static str,
    /// What was assumed or left, and the option that overrides it.
    text: String,
    /// Whether it is a choice among several readings.
    guessed: bool,
}

/// The contents of a test directory.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct TestDirectory {
    /// The files that make up the history.
    pub files: Vec<PathBuf>,
    /// The test's name; null if unknown.
    pub name: Option<String>,
    /// The verdict of the recording tool's own checkers: `true`, `false` or `unknown`; null if there is none.
    pub recorded: Option<String>,
}

impl TestDirectory {
    /// Describes the files for messages.
    pub fn shown(&self) -> String {
        match &self.files[..] {
            [only] => only.display().to_string(),
            [first, others @ ..] => format!("{} and {} more", first.display(), others.len()),
            [] => String::new(),
        }
    }

    /// Describes whether the verdict with exit code `code` matches the recorded one. Returns `None` if none was
    /// recorded.
    pub fn compared(&self, code: u8) -> Option<String> {
        let recorded = self.recorded.as_deref()?;
        let words = match recorded {
            "true" => "valid",
            "false" => "not valid",
            _ => "unknown",
        };
        let agrees = match recorded {
            "true" => code == exit::PASSED,
            "false" => code == FailureKind::Safety.exit_code(),
            _ => return Some(format!("recorded verdict: {words}")),
        };
        Some(if agrees {
            format!("recorded verdict: {words}, and so is this one")
        } else {
            format!(
                "recorded verdict: {words}, which differs from this one; the recorder may have checked a different \
                 property"
            )
        })
    }
}

impl From<FoundHistory> for TestDirectory {
    fn from(found: FoundHistory) -> Self {
        Self {
            files: found.files,
            name: found.name,
            recorded: found.recorded,
        }
    }
}

/// Counts of the items in a file that were not checked.
#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct LeftOut {
    /// Operations that failed.
    pub failed_operations: usize,
    /// Reads that returned nil.
    pub nil_reads: usize,
    /// Versions attached to values.
    pub versions: usize,
    /// Requests that say nothing about the current state.
    pub other_requests: usize,
    /// Nemesis events.
    pub nemesis_events: usize,
    /// Fields that were ignored because they do not describe an operation.
    pub passed_fields: usize,
}

impl From<&Import> for LeftOut {
    fn from(import: &Import) -> Self {
        Self {
            failed_operations: import.failed.len(),
            nil_reads: import.nil_reads,
            versions: import.versions,
            other_requests: import.other_requests,
            nemesis_events: import.nemesis_events,
            passed_fields: import.passed_fields,
        }
    }
}
