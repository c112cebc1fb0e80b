//! The result of checking a recorded history.

pub mod document;
pub mod isolation;

use checker::history::Import;
use checker::linearizability::Report;
use checker::recorded::test_directory::FoundHistory;
use schemars::JsonSchema;
use serde::Serialize;
use squall_base::exit;
use squall_base::text::layout::Layout;
use squall_base::text::plural;
use squall_base::text::style::{BAD, GOOD};
use std::path::PathBuf;

/// Formats a count as `1 operation` or `2 operations`.
pub fn count_operations(operations: usize) -> String {
    format!("{operations} operation{}", plural(operations as u64))
}

/// Renders a line about what was dropped while reading a history, if anything was.
pub fn render_left_out(import: &Import) -> String {
    if import.leaves_out() {
        format!("\nleft out: {import}")
    } else {
        String::new()
    }
}

/// Renders the result of a linearizability check for the terminal.
pub fn render_report(report: &Report, verdict: &str, layout: Layout) -> String {
    if let Some(reason) = report.vacuous_reason() {
        let (operations, left_out) = (count_operations(report.operations), render_left_out(&report.import));
        return format!(
            "{BAD}unknown{BAD:#}: {reason}: {operations}, model {}{left_out}\n",
            report.model
        );
    }
    let style = if report.is_linearizable() { GOOD } else { BAD };
    let mut text = report.to_string();
    if let Some(refusal) = report.refusal() {
        text = text.replace(&refusal.to_string(), &refusal.text(layout.width));
    }
    let (_, rest) = text.split_once(':').unwrap_or((&text, ""));
    format!("{style}{}{style:#}:{rest}\n", verdict.replace('-', " "))
}

/// The contents of a test directory.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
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
        use squall_engine::verdict::FailureKind::Safety;
        let recorded = self.recorded.as_deref()?;
        let words = match recorded {
            "true" => "valid",
            "false" => "not valid",
            _ => "unknown",
        };
        let agrees = match recorded {
            "true" => code == exit::PASSED,
            "false" => code == Safety.exit_code(),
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
#[derive(Debug, Serialize, JsonSchema)]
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
