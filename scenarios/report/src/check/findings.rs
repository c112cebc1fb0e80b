//! The result of the checks that count anomalies by kind: eventual consistency, and Kafka-style logs.

use crate::check::{Checked, LeftOut, NotePart};
use checker::findings::{Finding, Report};
use serde::Serialize;
use squall_base::TOOL;
use squall_base::text::layout::Layout;
use std::collections::BTreeMap;

/// The JSON output of `squall check --consistency eventual`, and of `squall check` for sends and polls.
#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct FindingsResult {
    /// `squall-findings/1`.
    schema: &'static str,
    /// The name and version of the tool that wrote this.
    tool: &'static str,
    /// The path of the history, as given on the command line.
    history: String,
    /// `set`, `counter`, `kafka` or `effects`.
    model: &'static str,
    /// `eventually-consistent`, or `consistent` for `kafka` and `effects`; that name prefixed with `not-`; or
    /// `unknown`.
    pub verdict: String,
    /// The process exit code.
    exit_code: u8,
    /// The number of operations in the history.
    operations: usize,
    /// Counts of the items dropped while reading the history.
    left_out: LeftOut,
    /// The kinds of anomaly that occurred, worst first.
    findings: Vec<FindingPart>,
    /// How much was checked.
    totals: BTreeMap<&'static str, usize>,
    /// The reason for an unknown verdict; otherwise null.
    reason: Option<String>,
    /// What was guessed about the history, or not read.
    interpretation: Vec<NotePart>,
}

/// All occurrences of one kind of anomaly.
#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
struct FindingPart {
    /// A stable name, such as `lost`, `stale` or `duplicated`.
    name: &'static str,
    /// What `count` counts.
    meaning: &'static str,
    /// Whether it makes the history inconsistent.
    is_forbidden: bool,
    /// The number of occurrences.
    count: usize,
    /// A sentence for each of the first four.
    examples: Vec<String>,
}

impl FindingsResult {
    /// Builds the result.
    pub fn new(checked: &Checked<'_>, report: &Report) -> Self {
        let part = |finding: &Finding| FindingPart {
            name: finding.name,
            meaning: finding.meaning,
            is_forbidden: finding.is_forbidden,
            count: finding.count,
            examples: finding.examples.clone(),
        };
        let holds = if matches!(report.model, "kafka" | "effects") {
            "consistent"
        } else {
            "eventually-consistent"
        };
        Self {
            schema: "squall-findings/1",
            tool: TOOL,
            history: checked.path.to_owned(),
            model: report.model,
            verdict: checked.conclusion.name(holds),
            exit_code: checked.conclusion.exit_code(),
            operations: checked.history.len(),
            left_out: checked.history.import().into(),
            findings: report.findings.iter().map(part).collect(),
            totals: report.totals.iter().map(|total| (total.name, total.count)).collect(),
            reason: checked.conclusion.reason(),
            interpretation: checked.interpretation(),
        }
    }
}

/// Renders the totals and each finding. One that is allowed gets a single example.
pub fn render_findings(report: &Report, layout: Layout) -> String {
    let totals: Vec<String> = report
        .totals
        .iter()
        .map(|total| format!("{} {}", total.name, total.count))
        .collect();
    let mut text = layout.fit(&format!("checked: {}", totals.join(", ")), 2) + "\n";
    for finding in &report.findings {
        let allowed = if finding.is_forbidden { "" } else { ", allowed" };
        let head = format!("{}: {}{allowed} ({})", finding.name, finding.count, finding.meaning);
        text += &(layout.fit(&head, 2) + "\n");
        let shown = if finding.is_forbidden { usize::MAX } else { 1 };
        for example in finding.examples.iter().take(shown) {
            text += &(layout.fit(&format!("  {example}"), 4) + "\n");
        }
    }
    text
}
