//! The JSON output of `squall check`.

use crate::check::isolation::{AnomalyPart, CountPart};
use crate::check::{Checked, LeftOut, NotePart, TestDirectory};
use checker::history::{Clock, Disturbance};
use checker::internal::linearizability::count_keys;
use checker::linearizability::{Attempt, Method, OperationLine, Refusal, Report};
use serde::Serialize;
use squall_base::TOOL;
use squall_base::text::layout::Layout;

/// The JSON output of `squall check --consistency sequential`.
#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct SequentialResult {
    /// `squall-sequential/1`.
    pub schema: &'static str,
    /// The name and version of the tool that wrote this.
    pub tool: &'static str,
    /// The path of the history, as given on the command line.
    pub history: String,
    /// The model that the history was checked against.
    pub model: String,
    /// `sequentially-consistent`, `not-sequentially-consistent` or `unknown`.
    pub verdict: String,
    /// The process exit code.
    pub exit_code: u8,
    /// The number of operations in the history.
    pub operations: usize,
    /// Counts of the items dropped while reading the history.
    pub left_out: LeftOut,
    /// Why no order exists, or why the verdict is unknown; null for a consistent history.
    pub reason: Option<String>,
    /// Describes the first read of a value that nobody wrote, if a history that fails has one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub unwritten_read: Option<String>,
    /// What was guessed about the history, or not read.
    pub interpretation: Vec<NotePart>,
}

impl SequentialResult {
    /// Builds the result. `conflict` says why there is no order, if there is none.
    pub fn new(checked: &Checked<'_>, conflict: Option<String>) -> Self {
        Self {
            schema: "squall-sequential/1",
            tool: TOOL,
            history: checked.path.to_owned(),
            model: checked.model.to_owned(),
            verdict: checked.conclusion.name("sequentially-consistent"),
            exit_code: checked.conclusion.exit_code(),
            operations: checked.history.len(),
            left_out: checked.history.import().into(),
            reason: conflict.or_else(|| checked.conclusion.reason()),
            unwritten_read: None,
            interpretation: checked.interpretation(),
        }
    }
}

/// The JSON output of `squall check --verify`.
#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct VerifyResult {
    /// `squall-verify/1`.
    pub schema: &'static str,
    /// The name and version of the tool that wrote this.
    pub tool: &'static str,
    /// The path of the history, as given on the command line.
    pub history: String,
    /// The model that the history was checked against.
    pub model: String,
    /// `linearizable` or `unknown`.
    pub verdict: String,
    /// The process exit code.
    pub exit_code: u8,
    /// The number of operations in the history.
    pub operations: usize,
    /// The reason the witness is invalid; null if it is valid.
    pub reason: Option<String>,
    /// What was guessed about the history, or not read.
    pub interpretation: Vec<NotePart>,
}

impl VerifyResult {
    /// Builds the result.
    pub fn new(checked: &Checked<'_>) -> Self {
        Self {
            schema: "squall-verify/1",
            tool: TOOL,
            history: checked.path.to_owned(),
            model: checked.model.to_owned(),
            verdict: checked.conclusion.name("linearizable"),
            exit_code: checked.conclusion.exit_code(),
            operations: checked.history.len(),
            reason: checked.conclusion.reason(),
            interpretation: checked.interpretation(),
        }
    }
}

/// The JSON output of `squall check`.
#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct CheckResult {
    /// `squall-check/1`.
    pub schema: &'static str,
    /// The name and version of the tool that wrote this.
    pub tool: &'static str,
    /// The path of the history, as given on the command line.
    pub history: String,
    /// The model that the history was checked against.
    pub model: &'static str,
    /// Whether the model was guessed.
    pub model_guessed: bool,
    /// The test directory that the history came from; null for a plain file.
    pub store: Option<TestDirectory>,
    /// The requested level: `linearizable` or `stale:BOUND`.
    pub consistency: String,
    /// `linearizable`, `not-linearizable` or `unknown`; where reads may be stale, `bounded-staleness` or
    /// `not-bounded-staleness`.
    pub verdict: String,
    /// The process exit code.
    pub exit_code: u8,
    /// The number of operations in the history.
    pub operations: usize,
    /// The number of operations with an unknown outcome.
    pub unknown_outcomes: usize,
    /// The number of operations that took effect or returned an answer.
    pub succeeded: usize,
    /// Counts of the items dropped while reading the history.
    pub left_out: LeftOut,
    /// The number of keys, or of the registers that transactions touch.
    pub keys: usize,
    /// Whether the keys were in the values, `[key value]`.
    pub keys_in_values: bool,
    /// The time unit: `nanoseconds`, `microseconds`, `milliseconds` or `counter`.
    pub clock: &'static str,
    /// The number of search steps taken.
    pub steps: u64,
    /// An explanation of the verdict; null for a linearizable history.
    pub reason: Option<String>,
    /// The key that the reason is about.
    pub key: Option<String>,
    /// The first operation that cannot be placed.
    pub stuck: Option<String>,
    /// The refusal in structured form.
    pub refusal: Option<RefusalPart>,
    /// For transactions, the anomalies under their names in the literature.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub anomalies: Vec<AnomalyPart>,
    /// How often each kind of anomaly occurs, worst first.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub anomaly_counts: Vec<CountPart>,
    /// Describes the first read of a value that nobody wrote, if a history that fails has one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub unwritten_read: Option<String>,
    /// What was guessed about the history, or not read.
    pub interpretation: Vec<NotePart>,
}

/// A machine-readable refusal.
#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct RefusalPart {
    /// The reason in a sentence or two.
    sentence: String,
    /// The operations that are impossible together.
    core: Vec<OperationPart>,
    /// The method that proved the verdict, if no core was found within the budget and `core` is empty; otherwise null.
    said_by: Option<&'static str>,
    /// Whether it was proved that no operation can be removed from the core.
    core_is_minimal: bool,
    /// Whether all operations that returned earlier can be explained.
    is_first: bool,
    /// The operations that close the core.
    context: Vec<OperationPart>,
    /// The nearest orders, none of which the stuck operation can follow.
    attempts: Vec<AttemptPart>,
    /// The faults that were active at the time, if the history records them.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    disturbances: Vec<DisturbancePart>,
    /// The number of calls and returns up to the one that made the history impossible.
    event: usize,
    /// The total number of calls and returns.
    events: usize,
    /// The longest order that explains all earlier responses, as indices into the history.
    legal_prefix: Vec<usize>,
}

#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
struct OperationPart {
    operation: usize,
    client: u32,
    described: String,
    call: u64,
    #[serde(rename = "return")]
    returned: Option<u64>,
}

#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
struct DisturbancePart {
    name: String,
    from: u64,
    /// The end time; `null` if it was not recorded.
    until: Option<u64>,
}

#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
struct AttemptPart {
    /// The last operations of the order.
    last: Vec<usize>,
    /// The number of operations in the order.
    length: usize,
    /// The state after the order.
    state: String,
}

impl RefusalPart {
    fn new(refusal: &Refusal) -> Self {
        let operation = |line: &OperationLine| OperationPart {
            operation: line.id.index(),
            client: line.client,
            described: line.described.clone(),
            call: line.call,
            returned: line.returned,
        };
        let attempt = |attempt: &Attempt| AttemptPart {
            last: attempt.last.iter().map(|id| id.index()).collect(),
            length: attempt.length,
            state: attempt.state.clone(),
        };
        let disturbance = |disturbance: &Disturbance| DisturbancePart {
            name: disturbance.name.clone(),
            from: disturbance.from,
            until: disturbance.until,
        };
        Self {
            sentence: refusal.sentence.clone(),
            core: refusal.core.iter().map(operation).collect(),
            said_by: refusal.said_by.map(Method::name),
            core_is_minimal: refusal.is_core_minimal,
            is_first: refusal.is_first,
            context: refusal.context.iter().map(operation).collect(),
            attempts: refusal.attempts.iter().map(attempt).collect(),
            disturbances: refusal.disturbances.iter().map(disturbance).collect(),
            event: refusal.event,
            events: refusal.events,
            legal_prefix: refusal.legal_prefix.iter().map(|id| id.index()).collect(),
        }
    }
}

impl CheckResult {
    /// Builds the result. `stale` is the bound by which the history's reads may be stale.
    pub fn new(checked: &Checked<'_>, stale: Option<&str>, report: &Report, layout: Layout) -> Self {
        let refusal = report.refusal();
        let holds = if stale.is_some() {
            "bounded-staleness"
        } else {
            "linearizable"
        };
        Self {
            schema: "squall-check/1",
            tool: TOOL,
            history: checked.path.to_owned(),
            model: report.model,
            model_guessed: checked.notes.iter().any(|note| note.subject == "model"),
            store: None,
            consistency: stale.map_or_else(|| "linearizable".to_owned(), |bound| format!("stale:{bound}")),
            verdict: checked.conclusion.name(holds),
            exit_code: checked.conclusion.exit_code(),
            operations: report.operations,
            unknown_outcomes: report.unknown_outcomes,
            succeeded: report.succeeded,
            left_out: (&report.import).into(),
            keys: count_keys(checked.history),
            keys_in_values: report.import.has_keys_in_values,
            clock: match checked.history.clock() {
                Clock::Counter => "counter",
                Clock::Nanoseconds => "nanoseconds",
                Clock::Microseconds => "microseconds",
                Clock::Milliseconds => "milliseconds",
            },
            steps: report.steps,
            reason: refusal
                .map(|refusal| refusal.text(layout.width))
                .or_else(|| checked.conclusion.reason()),
            key: refusal.map(|refusal| refusal.key.clone()),
            stuck: refusal.map(|refusal| refusal.stuck.to_string()),
            refusal: refusal.map(RefusalPart::new),
            anomalies: Vec::new(),
            anomaly_counts: Vec::new(),
            unwritten_read: None,
            interpretation: checked.interpretation(),
        }
    }
}
