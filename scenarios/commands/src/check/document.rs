//! The JSON output of `squall check`.

use super::args::{CheckArgs, Consistency};
use super::isolation::{AnomalyPart, IsolationResult};
use super::store::TestDirectory;
use crate::exit;
use crate::output::width;
use crate::schema;
use checker::history::{Clock, Disturbance, Import};
use checker::linearizability::{Attempt, Method, OperationLine, Refusal, Report, Verdict};
use schemars::JsonSchema;
use serde::Serialize;
use squall_base::TOOL;
use squall_engine::verdict::FailureKind;

/// Returns the JSON Schema that covers all of the command's output documents.
pub fn verdict_schema() -> serde_json::Value {
    /// The output of `squall check --format json`. The `schema` key identifies the variant.
    #[derive(JsonSchema)]
    #[schemars(untagged)]
    #[expect(dead_code, reason = "only its schema is used")]
    enum CheckVerdict {
        Linearizability(Box<CheckResult>),
        Isolation(IsolationResult),
        Sequential(SequentialResult),
        Witness(VerifyResult),
    }
    schema::written::<CheckVerdict>()
}

/// The JSON output of `squall check --consistency sequential`.
#[derive(Debug, Serialize, JsonSchema)]
pub(super) struct SequentialResult {
    /// `squall-sequential/1`.
    pub(super) schema: &'static str,
    /// The name and version of the tool that wrote this.
    pub(super) tool: &'static str,
    /// The path of the history, as given on the command line.
    pub(super) history: String,
    /// The model that the history was checked against.
    pub(super) model: String,
    /// `sequentially-consistent`, `not-sequentially-consistent` or `unknown`.
    pub(super) verdict: &'static str,
    /// The process exit code.
    pub(super) exit_code: u8,
    /// The number of operations in the history.
    pub(super) operations: usize,
    /// Counts of the items dropped while reading the history.
    pub(super) left_out: LeftOut,
    /// Where every order gets stuck, or why the verdict is unknown; null for a consistent history.
    pub(super) reason: Option<String>,
}

/// The JSON output of `squall check --verify`.
#[derive(Debug, Serialize, JsonSchema)]
pub(super) struct VerifyResult {
    /// `squall-verify/1`.
    pub(super) schema: &'static str,
    /// The name and version of the tool that wrote this.
    pub(super) tool: &'static str,
    /// The path of the history, as given on the command line.
    pub(super) history: String,
    /// The model that the history was checked against.
    pub(super) model: String,
    /// `linearizable` or `unknown`.
    pub(super) verdict: &'static str,
    /// The process exit code.
    pub(super) exit_code: u8,
    /// The number of operations in the history.
    pub(super) operations: usize,
    /// The reason the witness is invalid; null if it is valid.
    pub(super) reason: Option<String>,
}

/// Counts of the items in a file that were not checked.
#[derive(Debug, Serialize, JsonSchema)]
pub(super) struct LeftOut {
    /// Operations that failed.
    pub(super) failed_operations: usize,
    /// Reads that returned nil.
    pub(super) nil_reads: usize,
    /// Versions attached to values.
    pub(super) versions: usize,
    /// Requests that say nothing about the current state.
    pub(super) other_requests: usize,
    /// Nemesis events.
    pub(super) nemesis_events: usize,
    /// Fields that were ignored because they do not describe an operation.
    pub(super) passed_fields: usize,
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

/// The JSON output of `squall check`.
#[derive(Debug, Serialize, JsonSchema)]
pub(super) struct CheckResult {
    /// `squall-check/1`.
    pub(super) schema: &'static str,
    /// The name and version of the tool that wrote this.
    pub(super) tool: &'static str,
    /// The path of the history, as given on the command line.
    pub(super) history: String,
    /// The model that the history was checked against.
    pub(super) model: &'static str,
    /// Whether the model was guessed.
    pub(super) model_guessed: bool,
    /// The test directory that the history came from; null for a plain file.
    pub(super) store: Option<TestDirectory>,
    /// The requested level: `linearizable` or `stale:BOUND`.
    pub(super) consistency: String,
    /// `linearizable`, `not-linearizable` or `unknown`; where reads may be stale, `bounded-staleness` or
    /// `not-bounded-staleness`.
    pub(super) verdict: &'static str,
    /// The process exit code.
    pub(super) exit_code: u8,
    /// The number of operations in the history.
    pub(super) operations: usize,
    /// The number of operations with an unknown outcome.
    pub(super) unknown_outcomes: usize,
    /// The number of operations that took effect or returned an answer.
    pub(super) succeeded: usize,
    /// Counts of the items dropped while reading the history.
    pub(super) left_out: LeftOut,
    /// The number of keys. Each is checked independently.
    pub(super) keys: usize,
    /// Whether the keys were in the values, `[key value]`.
    pub(super) keys_in_values: bool,
    /// The time unit: `nanoseconds`, `microseconds`, `milliseconds` or `counter`.
    pub(super) clock: &'static str,
    /// The number of search steps taken.
    pub(super) steps: u64,
    /// An explanation of the verdict; null for a linearizable history.
    pub(super) reason: Option<String>,
    /// The key that the reason is about.
    pub(super) key: Option<String>,
    /// The first operation that cannot be placed.
    pub(super) stuck: Option<String>,
    /// The refusal in structured form.
    pub(super) refusal: Option<RefusalPart>,
    /// For transactions, the anomalies under their names in the literature.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) anomalies: Vec<AnomalyPart>,
}

/// A machine-readable refusal.
#[derive(Debug, Serialize, JsonSchema)]
pub(super) struct RefusalPart {
    /// The reason in a sentence or two.
    pub(super) sentence: String,
    /// The operations that are impossible together.
    pub(super) core: Vec<OperationPart>,
    /// The method that proved the verdict, if no core was found within the budget and `core` is empty; otherwise null.
    said_by: Option<&'static str>,
    /// Whether it was proved that no operation can be removed from the core.
    core_is_minimal: bool,
    /// Whether all operations that returned earlier can be explained.
    pub(super) is_first: bool,
    /// The operations that close the core.
    pub(super) context: Vec<OperationPart>,
    /// The nearest orders, none of which the stuck operation can follow.
    pub(super) attempts: Vec<AttemptPart>,
    /// The faults that were active at the time, if the history records them.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) disturbances: Vec<DisturbancePart>,
    /// The number of calls and returns up to the one that made the history impossible.
    pub(super) event: usize,
    /// The total number of calls and returns.
    pub(super) events: usize,
    /// The longest order that explains all earlier responses, as indices into the history.
    pub(super) legal_prefix: Vec<usize>,
}

#[derive(Debug, Serialize, JsonSchema)]
pub(super) struct OperationPart {
    pub(super) operation: usize,
    pub(super) client: u32,
    pub(super) described: String,
    pub(super) call: u64,
    #[serde(rename = "return")]
    pub(super) returned: Option<u64>,
}

#[derive(Debug, Serialize, JsonSchema)]
pub(super) struct DisturbancePart {
    pub(super) name: String,
    pub(super) from: u64,
    /// The end time; `null` if it was not recorded.
    pub(super) until: Option<u64>,
}

#[derive(Debug, Serialize, JsonSchema)]
pub(super) struct AttemptPart {
    /// The last operations of the order.
    pub(super) last: Vec<usize>,
    /// The number of operations in the order.
    pub(super) length: usize,
    /// The state after the order.
    pub(super) state: String,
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
    pub(super) fn new(args: &CheckArgs, report: &Report, clock: Clock) -> Self {
        let refusal = report.refusal();
        let (holds, fails) = match args.consistency {
            Consistency::Stale(_) => ("bounded-staleness", "not-bounded-staleness"),
            _ => ("linearizable", "not-linearizable"),
        };
        let (verdict, exit_code, reason) = match &report.verdict {
            Verdict::Linearizable(_) if report.vacuous_reason().is_some() => (
                "unknown",
                FailureKind::Inconclusive.exit_code(),
                report.vacuous_reason().map(str::to_owned),
            ),
            Verdict::Linearizable(_) => (holds, exit::PASSED, None),
            Verdict::NotLinearizable(refusal) => (fails, FailureKind::Safety.exit_code(), Some(refusal.text(width()))),
            Verdict::Unknown(why) => ("unknown", FailureKind::Inconclusive.exit_code(), Some(why.to_string())),
        };
        Self {
            schema: "squall-check/1",
            tool: TOOL,
            history: args.history.clone(),
            model: report.model,
            model_guessed: false,
            store: None,
            consistency: args.consistency.to_string(),
            verdict,
            exit_code,
            operations: report.operations,
            unknown_outcomes: report.unknown_outcomes,
            succeeded: report.succeeded,
            left_out: (&report.import).into(),
            keys: report.keys,
            keys_in_values: report.import.has_keys_in_values,
            clock: match clock {
                Clock::Counter => "counter",
                Clock::Nanoseconds => "nanoseconds",
                Clock::Microseconds => "microseconds",
                Clock::Milliseconds => "milliseconds",
            },
            steps: report.steps,
            reason,
            key: refusal.map(|refusal| refusal.key.clone()),
            stuck: refusal.map(|refusal| refusal.stuck.to_string()),
            refusal: refusal.map(RefusalPart::new),
            anomalies: Vec::new(),
        }
    }
}
