//! The result of checking transactions at an isolation level, and the anomalies that were found.

use crate::check::{Checked, LeftOut, NotePart};
use checker::transactions::{Anomaly, AnomalyCount, IsolationReport, IsolationVerdict};
use serde::Serialize;
use squall_base::TOOL;
use squall_base::text::indented;
use squall_base::text::table::Table;

/// The JSON output of `squall check --consistency` with an isolation level.
#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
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
    /// Examples of the forbidden anomalies: one of each kind, worst first, and further ones up to eight in all.
    anomalies: Vec<AnomalyPart>,
    /// How often each kind of anomaly occurs, worst first.
    anomaly_counts: Vec<CountPart>,
    /// The reason for an unknown verdict; otherwise null.
    reason: Option<String>,
    /// What was guessed about the history, or not read.
    interpretation: Vec<NotePart>,
}

/// How often one kind of anomaly occurs.
#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct CountPart {
    /// The name in the literature.
    name: &'static str,
    /// The number of offending reads or writes, or of different cycles.
    count: usize,
    /// Whether there may be more.
    is_lower_bound: bool,
    /// How many of them are listed.
    examples: usize,
}

/// An anomaly that an isolation level forbids.
#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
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

fn find_anomalies(findings: &IsolationReport) -> &[Anomaly] {
    match &findings.verdict {
        IsolationVerdict::Inconsistent(anomalies) => anomalies,
        IsolationVerdict::Consistent | IsolationVerdict::Unknown(_) => &[],
    }
}

/// Returns the examples of anomalies.
pub fn list_anomalies(findings: &IsolationReport) -> Vec<AnomalyPart> {
    find_anomalies(findings).iter().map(AnomalyPart::from).collect()
}

/// Returns the count of each kind of anomaly.
pub fn count_anomalies(findings: &IsolationReport) -> Vec<CountPart> {
    let part = |count: &AnomalyCount| CountPart {
        name: count.name,
        count: count.count,
        is_lower_bound: count.is_lower_bound,
        examples: count.examples,
    };
    findings.counts.iter().map(part).collect()
}

/// Renders the count of each kind of anomaly, and each example with its name and explanation.
pub fn render_anomalies(findings: &IsolationReport) -> String {
    let anomalies = list_anomalies(findings);
    if anomalies.is_empty() {
        return String::new();
    }
    let counts: Vec<String> = findings.counts.iter().map(ToString::to_string).collect();
    let is_all = findings.counts.iter().all(|count| count.count == count.examples);
    let shown = if is_all {
        String::new()
    } else {
        format!("; {} are shown", anomalies.len())
    };
    let one = |anomaly: &AnomalyPart| {
        let sentence = anomaly.sentence.replace(". T", ".\n  T").replace("; T", ";\n  T");
        format!(
            "{} ({}):\n  {sentence}\n{}",
            anomaly.name,
            anomaly.about,
            anomaly.table()
        )
    };
    format!("anomalies: {}{shown}\n", counts.join(", ")) + &anomalies.iter().map(one).collect::<String>()
}

impl IsolationResult {
    /// Builds the result.
    pub fn new(checked: &Checked<'_>, findings: &IsolationReport) -> Self {
        Self {
            schema: "squall-isolation/1",
            tool: TOOL,
            history: checked.path.to_owned(),
            model: "transactions",
            consistency: findings.level.name(),
            verdict: checked.conclusion.name(findings.level.name()),
            exit_code: checked.conclusion.exit_code(),
            operations: findings.transactions,
            unknown_outcomes: findings.unknown_outcomes,
            succeeded: findings.succeeded,
            keys: findings.keys,
            left_out: checked.history.import().into(),
            anomalies: list_anomalies(findings),
            anomaly_counts: count_anomalies(findings),
            reason: checked.conclusion.reason(),
            interpretation: checked.interpretation(),
        }
    }
}
