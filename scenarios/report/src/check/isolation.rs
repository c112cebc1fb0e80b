//! The result of checking transactions at an isolation level, and the anomalies that were found.

use crate::check::LeftOut;
use crate::check::{count_operations, render_left_out};
use checker::history::History;
use checker::transactions::{Anomaly, IsolationReport, IsolationVerdict, Level};
use schemars::JsonSchema;
use serde::Serialize;
use squall_base::text::indented;
use squall_base::text::style::{BAD, GOOD};
use squall_base::text::table::Table;
use squall_base::{TOOL, exit};
use squall_engine::verdict::FailureKind;

/// The JSON output of `squall check --consistency` with an isolation level.
#[derive(Debug, Serialize, JsonSchema)]
pub struct IsolationResult {
    /// `squall-isolation/1`.
    schema: &'static str,
    /// The name and version of the tool that wrote this.
    tool: &'static str,
    /// The path of the history, as given on the command line.
    history: String,
    /// The model that the history was checked against.
    model: &'static str,
    /// The requested isolation level.
    consistency: &'static str,
    /// The level's name, the name prefixed with `not-`, or `unknown`.
    pub verdict: String,
    /// The process exit code.
    pub exit_code: u8,
    /// The number of transactions in the history.
    operations: usize,
    /// The number of transactions with an unknown outcome.
    unknown_outcomes: usize,
    /// The number of transactions that took effect and returned.
    succeeded: usize,
    /// The number of keys in the database.
    keys: usize,
    /// Counts of the items dropped while reading the history.
    left_out: LeftOut,
    /// The forbidden anomalies that were found, at most eight.
    anomalies: Vec<AnomalyPart>,
    /// The reason for an unknown verdict; otherwise null.
    reason: Option<String>,
}

/// An anomaly that an isolation level forbids.
#[derive(Debug, Serialize, JsonSchema)]
pub struct AnomalyPart {
    /// The name in the literature: `G0`, `G1a`, `G-single` and so on.
    name: &'static str,
    /// A plain description of this kind of anomaly.
    about: &'static str,
    /// The transactions in cycle order, as indices into the history.
    transactions: Vec<usize>,
    /// The dependency from each transaction to the next, and from the last to the first.
    edges: Vec<&'static str>,
    /// The key of each edge; null for client-order and real-time edges.
    keys: Vec<Option<String>>,
    /// Whether the cycle is known to be the shortest of its kind in its strongly connected component.
    is_shortest: bool,
    /// An explanation of this anomaly.
    sentence: String,
}

impl From<&Anomaly> for AnomalyPart {
    fn from(anomaly: &Anomaly) -> Self {
        AnomalyPart {
            name: anomaly.name,
            about: anomaly.about,
            transactions: anomaly.transactions.iter().map(|id| id.index()).collect(),
            edges: anomaly.cycle.iter().map(|link| link.edge).collect(),
            keys: anomaly.cycle.iter().map(|link| link.key.clone()).collect(),
            is_shortest: anomaly.is_shortest,
            sentence: anomaly.sentence.clone(),
        }
    }
}

impl AnomalyPart {
    /// Renders the cycle with one row per edge, or nothing if there is no cycle.
    fn table(&self) -> String {
        if self.edges.is_empty() {
            return String::new();
        }
        let mut table = Table::new(4, ["from", "edge", "to", "key"]);
        for (from, (edge, key)) in (1..).zip(self.edges.iter().zip(&self.keys)) {
            let to = from % self.edges.len() + 1;
            table.row([
                &format!("T{from}"),
                *edge,
                &format!("T{to}"),
                key.as_deref().unwrap_or_default(),
            ]);
        }
        let doubt = if self.is_shortest {
            ""
        } else {
            "  There may be a shorter cycle.\n"
        };
        indented(&table.text(), 4) + doubt
    }
}

/// Renders each anomaly with its name and explanation.
pub fn render_anomalies(anomalies: &[AnomalyPart]) -> String {
    let one = |anomaly: &AnomalyPart| {
        let sentence = anomaly.sentence.replace(". T", ".\n  T").replace("; T", ";\n  T");
        format!(
            "{} ({}):\n  {sentence}\n{}",
            anomaly.name,
            anomaly.about,
            anomaly.table()
        )
    };
    anomalies.iter().map(one).collect()
}

/// Renders the result of an isolation check for the terminal.
pub fn render_isolation(document: &IsolationResult, report: &IsolationReport, history: &History) -> String {
    let style = if document.exit_code == exit::PASSED { GOOD } else { BAD };
    let words = document.verdict.replacen("not-", "not ", 1);
    let keys = if report.keys == 1 { "key" } else { "keys" };
    let unknown = if report.unknown_outcomes > 0 {
        format!(" ({} of unknown outcome)", report.unknown_outcomes)
    } else {
        String::new()
    };
    let mut text = format!(
        "{style}{words}{style:#}: {}{unknown}, {} {keys}, model transactions{}\n",
        count_operations(report.transactions),
        report.keys,
        render_left_out(history.import())
    );
    text += &render_anomalies(&document.anomalies);
    if let Some(reason) = &document.reason {
        text += &format!("{reason}\n");
    }
    text
}

impl IsolationResult {
    /// Builds the result for `history`, which was read from the path `name`.
    pub fn new(name: &str, history: &History, level: Level, report: &IsolationReport) -> Self {
        let (verdict, exit_code, reason) = match &report.verdict {
            IsolationVerdict::Consistent if report.succeeded == 0 => (
                "unknown".to_owned(),
                FailureKind::Inconclusive.exit_code(),
                Some("nothing succeeded, so nothing was checked".to_owned()),
            ),
            IsolationVerdict::Consistent => (level.name().to_owned(), exit::PASSED, None),
            IsolationVerdict::Inconsistent(_) => (format!("not-{level}"), FailureKind::Safety.exit_code(), None),
            IsolationVerdict::Unknown(why) => (
                "unknown".to_owned(),
                FailureKind::Inconclusive.exit_code(),
                Some(why.clone()),
            ),
        };
        let anomalies = match &report.verdict {
            IsolationVerdict::Inconsistent(anomalies) => anomalies.iter().map(AnomalyPart::from).collect(),
            IsolationVerdict::Consistent | IsolationVerdict::Unknown(_) => Vec::new(),
        };
        Self {
            schema: "squall-isolation/1",
            tool: TOOL,
            history: name.to_owned(),
            model: "transactions",
            consistency: level.name(),
            verdict,
            exit_code,
            operations: report.transactions,
            unknown_outcomes: report.unknown_outcomes,
            succeeded: report.succeeded,
            keys: report.keys,
            left_out: history.import().into(),
            anomalies,
            reason,
        }
    }
}
