//! Run failures and their exit codes.

use checker::properties::Violation;
use serde::ser::SerializeStruct;
use serde::{Deserialize, Serialize, Serializer};
use simulator::{Halt, Time};
use squall_base::{names, plain, signatures};
use squall_scenario::scenario::Scenario;
use std::fmt;

pub use squall_base::names::{LINE_PROTOCOL, LINEARIZABLE, RECOVERS};

/// The signature of a run whose history the check could not decide.
pub const UNDECIDED: &str = "linearizable/budget";

/// The exit code for a panic in Squall itself, as opposed to the code under test.
pub const OUR_PANIC: u8 = 70;

/// The category of a failure, in increasing order of severity.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum FailureKind {
    /// A checker exhausted its budget, or an enabled fault class never fired. The run neither passed nor failed.
    Inconclusive,
    /// The harness panicked. This says nothing about the code under test.
    Harness,
    /// A safety property was violated, or a history is not linearizable. The breach of a conformance check has this
    /// kind too, and says so in `conformance`.
    Safety,
    /// The code under test panicked.
    Panic,
    /// After the faults, the cluster did not elect, converge and serve in time.
    Liveness,
    /// Two runs of one seed differed.
    NonDeterminism,
}

impl FailureKind {
    /// The exit code of the process.
    pub fn exit_code(self) -> u8 {
        match self {
            Self::Inconclusive => squall_base::exit::INCONCLUSIVE,
            Self::Harness => OUR_PANIC,
            Self::Safety => 100,
            Self::Panic => 101,
            Self::Liveness => 102,
            Self::NonDeterminism => 103,
        }
    }

    /// Returns a human-readable name. To name a failure, use [`Failure::label`].
    pub fn name(self) -> &'static str {
        match self {
            Self::Inconclusive => "inconclusive",
            Self::Harness => "harness panic",
            Self::Safety => "safety violation",
            Self::Panic => "panic",
            Self::Liveness => "liveness violation",
            Self::NonDeterminism => "non-determinism",
        }
    }
}

/// Why a run did not pass.
#[derive(Clone, PartialEq, Eq, Debug, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(transform = describe_conformance))]
pub struct Failure {
    /// The category of the failure.
    pub kind: FailureKind,
    /// The property that does not hold.
    pub property: String,
    /// The property and the rule or location, without run-specific details. Failures with the same cause share a
    /// signature.
    pub signature: String,
    /// A description in one or two sentences.
    pub message: String,
    /// The event at which the check failed, as numbered in the trace.
    pub event: Option<u64>,
    /// The true time of the failure, in nanoseconds.
    pub time: Option<u64>,
    /// The node on which the check failed.
    pub node: Option<u32>,
    /// All nodes involved, starting with the one on which the check failed.
    pub nodes: Vec<u32>,
    /// The indexes of the log entries involved.
    pub entries: Vec<u64>,
    /// The client operations involved, identified by the event numbers of their invocations.
    pub operations: Vec<u64>,
    /// Additional human-readable lines.
    pub details: String,
    /// The line of a program's output from which the signature has its words, if it has any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub line: Option<String>,
    /// The findings of other kinds in the same history.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub others: Vec<Failure>,
    /// Present if a real timer has found a spin loop in the run: the value of `system.loops` that repeats the run
    /// without the timer.
    #[serde(default)]
    pub spin_loops: Option<String>,
}

impl Failure {
    /// Creates a failure with the signature `property/place` and no event, node or details.
    pub fn new(kind: FailureKind, property: &str, place: &str, message: String) -> Self {
        Self {
            kind,
            property: property.to_owned(),
            signature: format!("{property}/{place}"),
            message,
            event: None,
            time: None,
            node: None,
            nodes: Vec::new(),
            entries: Vec::new(),
            operations: Vec::new(),
            details: String::new(),
            line: None,
            others: Vec::new(),
            spin_loops: None,
        }
    }

    /// Returns the failure with the line from which its signature has its words.
    #[must_use]
    pub fn with_line(self, line: Option<&str>) -> Self {
        Self {
            line: line.map(|line| plain::line(line.trim()).into_owned()),
            ..self
        }
    }

    /// Returns what the code under test has said of the failure, with the numbers that the signature leaves out.
    pub fn telling_line(&self) -> Option<&str> {
        let of_panic = self.message.lines().next().filter(|_| self.kind == FailureKind::Panic);
        self.line.as_deref().or(of_panic)
    }

    /// If `expect.known` accepts this finding but not all [others](Self::others), puts the first of those in its place.
    pub(crate) fn prefer_unknown(&mut self, scenario: &Scenario) {
        let unknown = self.others.iter().position(|other| !other.is_known(scenario));
        let Some(place) = unknown.filter(|_| self.is_known(scenario)) else {
            return;
        };
        let mut others = std::mem::take(&mut self.others);
        let known = std::mem::replace(self, others.remove(place));
        others.insert(0, known);
        self.others = others;
    }

    /// Returns whether a [conformance check](crate::system::OwnProperty::conformance) failed: the system behaves
    /// differently than it did, which need not be wrong. In JSON, such a failure has `"conformance": true`.
    pub fn is_conformance(&self) -> bool {
        self.kind == FailureKind::Safety && names::is_conformance(&self.property)
    }

    /// Returns whether the code under test has panicked, or a server has died.
    pub fn is_crash(&self) -> bool {
        self.kind == FailureKind::Panic || signatures::covers("keeps-running/dies", &self.signature)
    }

    /// Returns whether `expect.known` accepts the failure. Only a bug of the code under test can be known: a run
    /// without a verdict has not shown that there is no other.
    #[doc(hidden)]
    pub fn is_known(&self, scenario: &Scenario) -> bool {
        self.is_among(&scenario.expect.known_failures)
    }

    /// Like [`Self::is_known`], given only the value of `expect.known`.
    #[doc(hidden)]
    pub fn is_among(&self, known: &[String]) -> bool {
        let mut known = known.iter();
        matches!(
            self.kind,
            FailureKind::Safety | FailureKind::Panic | FailureKind::Liveness
        ) && known.any(|entry| signatures::accepts(entry, &self.signature))
    }

    /// Returns whether the run was stopped at a limit of its scenario or of the simulator, with nothing found wrong.
    pub(crate) fn is_at_limit(&self) -> bool {
        matches!(
            &*self.signature,
            "run/events"
                | "run/time"
                | "run/memory"
                | "runs-on/queue-full"
                | "runs-on/disk-full"
                | "recovers/unexplained"
                | "recovers/unanswered"
        )
    }

    /// Returns whether the code under test did something that cannot be simulated, which is no fault of that code.
    #[doc(hidden)]
    pub fn is_unsupported(&self) -> bool {
        self.kind == FailureKind::Inconclusive && self.property == names::UNSUPPORTED
    }

    /// Returns whether the run has never begun, because its cluster has not come up.
    pub fn is_failed_boot(&self) -> bool {
        self.kind == FailureKind::Inconclusive && self.property == names::BOOT
    }

    /// Returns why the run must not be made again for a trace or a capsule, if there is such a reason.
    #[doc(hidden)]
    pub fn why_not_recorded(&self) -> Option<&'static str> {
        if self.kind == FailureKind::NonDeterminism {
            Some("differs each time")
        } else if self.property == names::PROCESS {
            // It would take the recording process down with it.
            Some("hangs or ends its process")
        } else if self.is_unsupported() {
            Some("cannot be simulated")
        } else if self.signature == "run/memory" {
            // That is no finding, and its trace would take gigabytes.
            Some("has too much data")
        } else {
            None
        }
    }

    /// Returns whether a figure of the whole run has missed its bound. A smaller run would have other figures, so such
    /// a failure is not shrunk.
    #[doc(hidden)]
    pub fn is_missed_threshold(&self) -> bool {
        self.kind == FailureKind::Liveness && self.property == names::THRESHOLD
    }

    /// Returns whether a program has used up all the work that one event allows. Each rerun would do so again, so a
    /// sweep makes only the one for the trace.
    #[doc(hidden)]
    pub fn is_endless(&self) -> bool {
        self.signature == "program/endless"
    }

    /// Returns whether the check of the history has ended without a verdict. That shows no bug, so it is not shrunk.
    #[doc(hidden)]
    pub fn is_undecided(&self) -> bool {
        self.signature == UNDECIDED
    }

    /// Returns what to call the failure, such as `safety violation` or `behaviour changed`.
    pub fn label(&self) -> &'static str {
        if self.is_conformance() {
            names::BEHAVIOUR_CHANGED
        } else if self.property == LINE_PROTOCOL {
            "protocol error"
        } else if self.is_missed_threshold() {
            "missed threshold"
        } else if self.property == names::SANITIZER {
            "sanitizer report"
        } else if self.is_failed_boot() {
            "failed boot"
        } else if self.is_unsupported() {
            "no verdict"
        } else {
            self.kind.name()
        }
    }

    /// Returns the violated rule: the part of the signature after the property.
    pub fn rule(&self) -> &str {
        let rest = self.signature.strip_prefix(&self.property);
        rest.and_then(|rest| rest.strip_prefix('/')).unwrap_or(&self.signature)
    }

    /// Creates the failure for a simulation that halted. A limit of the simulator says nothing about the system, so
    /// only a livelock is a violation.
    pub fn halted(halt: &Halt) -> Self {
        let failure = match *halt {
            Halt::QueueFull { at, queued } => {
                let message = format!(
                    "the run stopped at {at} with {queued} events queued, the simulator's limit. Unless the system \
                     sends more than it handles, lower `workload.clients` or `network.duplicate`, or shorten the \
                     faults that delay messages"
                );
                Self::new(FailureKind::Inconclusive, "runs-on", "queue-full", message)
            }
            Halt::DiskFull {
                node, at, max_bytes, ..
            } => {
                let message = format!(
                    "the run stopped at {at}: {node} has written more than the {} MiB that a simulated disk holds. \
                     Have it keep less, or lower `workload.value_bytes`, `workload.operations` or `workload.clients`",
                    max_bytes >> 20
                );
                Self::new(FailureKind::Inconclusive, "runs-on", "disk-full", message)
            }
            Halt::Livelock { .. } => Self::new(FailureKind::Liveness, "runs-on", "livelock", halt.to_string()),
        };
        Self {
            time: Some(halt.at().0),
            ..failure
        }
    }
}

/// The field that only the JSON of a failure has.
const CONFORMANCE: &str = "conformance";

impl Serialize for Failure {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        // A binary format has no names for fields, and so cannot have an optional one. Nothing is lost there, since
        // `conformance` can be derived from `kind` and `property`.
        let is_marked = serializer.is_human_readable() && self.is_conformance();
        let has_line = !serializer.is_human_readable() || self.line.is_some();
        let has_others = !serializer.is_human_readable() || !self.others.is_empty();
        let has_loops = !serializer.is_human_readable() || self.spin_loops.is_some();
        let optional = [is_marked, has_line, has_others, has_loops];
        let field_count = 11 + optional.into_iter().filter(|has| *has).count();
        let mut fields = serializer.serialize_struct("Failure", field_count)?;
        fields.serialize_field("kind", &self.kind)?;
        if is_marked {
            fields.serialize_field(CONFORMANCE, &true)?;
        }
        fields.serialize_field("property", &self.property)?;
        fields.serialize_field("signature", &self.signature)?;
        fields.serialize_field("message", &self.message)?;
        fields.serialize_field("event", &self.event)?;
        fields.serialize_field("time", &self.time)?;
        fields.serialize_field("node", &self.node)?;
        fields.serialize_field("nodes", &self.nodes)?;
        fields.serialize_field("entries", &self.entries)?;
        fields.serialize_field("operations", &self.operations)?;
        fields.serialize_field("details", &self.details)?;
        if has_line {
            fields.serialize_field("line", &self.line)?;
        }
        if has_others {
            fields.serialize_field("others", &self.others)?;
        }
        if has_loops {
            fields.serialize_field("spin_loops", &self.spin_loops)?;
        }
        fields.end()
    }
}

#[cfg(feature = "schema")]
fn describe_conformance(schema: &mut schemars::Schema) {
    let field = schemars::json_schema!({
        "description": "Present if a conformance check failed: the behaviour has changed, which need not be wrong.",
        "type": "boolean",
    });
    if let Some(fields) = schema.get_mut("properties").and_then(|fields| fields.as_object_mut()) {
        fields.insert(CONFORMANCE.to_owned(), field.into());
    }
}

impl From<&Violation> for Failure {
    fn from(violation: &Violation) -> Self {
        Self {
            kind: FailureKind::Safety,
            property: violation.property.to_owned(),
            signature: violation.signature(),
            message: violation.message.clone(),
            event: Some(violation.at.event),
            time: Some(violation.at.time),
            node: Some(violation.node),
            nodes: violation.nodes.clone(),
            entries: violation.entries.clone(),
            operations: Vec::new(),
            details: String::new(),
            line: None,
            others: Vec::new(),
            spin_loops: None,
        }
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.signature)?;
        if let Some(node) = self.node {
            write!(f, "  n{node}")?;
        }
        if let Some(time) = self.time {
            write!(f, "  t={}", simulator::Duration(Time(time).0))?;
        }
        if let Some(event) = self.event {
            write!(f, "  event {event}")?;
        }
        Ok(())
    }
}
