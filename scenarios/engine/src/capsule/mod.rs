//! A capsule stores one run in a file that survives code changes. It holds all of the run's inputs, so replay needs no
//! seed. It also holds the outcome, so a replay can tell whether the run is unchanged, no longer fails, or has
//! diverged.
//!
//! The inputs are a scenario with every choice resolved, and the run plan. That lists the faults, the operations and
//! the decisions, which are the small random choices such as each message's latency. The plan also holds what is
//! fixed before the run: which disks may be damaged, and which settings upgrades flip. Triggers and targets are
//! resolved: each fault records its time, its position among that instant's events, and its node. `Capsule::of_seed`
//! runs the capsule and fails if it ends differently from the seed; a test compares the two event by event.
//!
//! `run_plan` holds the run plan, `format` the file format, and `replay` the comparison. [`crate::shrink`] makes
//! capsules smaller.

mod folder;
mod format;
mod proposed;
mod render;
mod replay;
#[doc(hidden)]
pub mod system_text;

pub use format::{BYTES_MAX, CapsuleError, SCHEMA, json_schema};
pub use proposed::ProposedRun;
pub use render::{to_rust_test, to_scenario};
pub(crate) use replay::space_marks;
pub use replay::{Comparison, Expectation, Marks, Outcome, compare, compare_recorded};
pub use squall_run::run_plan::{FAULTS_MAX, RunPlan, ScheduledFault};

use crate::real_files::{RealFile, RealView};
use serde::{Deserialize, Serialize};
use simulator::{DecisionSource, TraceSink};
use squall_base::signatures;
use squall_run::run::{RunOptions, RunReport, RunRequest, guarded};
use squall_run::setup::Parameters;
use squall_run::system::PlantedBug;
use squall_run::verdict::{Failure, FailureKind};
use squall_run::{binding, panics};
use squall_scenario::scenario::{self, Scenario, ScenarioSource, to_source};
use squall_scenario::swarm;
use std::sync::Arc;

/// One run as data.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Capsule {
    /// The scenario, with every choice fixed and without `[[fault]]` or `[swarm]`. Their draws are in the run plan.
    pub scenario: Scenario,
    /// How the run was found.
    pub origin: Origin,
    /// The enabled planted bug.
    pub bug: Option<&'static PlantedBug>,
    /// The run plan: faults, operations and random decisions.
    pub run_plan: RunPlan,
    /// The outcome when the capsule was created.
    pub outcome: Recorded,
    /// The scenario that the seed was drawn from, unless the capsule is too old to record it. Only a retry reads it.
    pub source: Option<Arc<ScenarioSource>>,
    /// The files of the real machine that the run read.
    pub real_files: Arc<[RealFile]>,
    /// What the programs of a system file saw of the real machine.
    pub real_view: Option<Arc<RealView>>,
}

/// The provenance of a capsule's run. It is informational and does not affect replay.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Origin {
    /// The name and version of the tool that created the capsule.
    pub tool: String,
    /// The original scenario's name as given.
    pub scenario: String,
    /// The seed, `0x` and 16 hexadecimal digits.
    pub seed: String,
    /// Whether a search steered the run, so that the seed alone gives another one.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub steered: bool,
    /// The size of the run before shrinking.
    pub size: Size,
}

impl Origin {
    /// Returns `text`, which names the seed or its scenario, with a caveat if the seed does not give this run.
    pub fn qualified(&self, text: &str) -> String {
        let caveat = if self.steered { " (steered by a search)" } else { "" };
        format!("{text}{caveat}")
    }
}

/// The size of a run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct Size {
    /// The number of nodes, including spares.
    pub nodes: u16,
    /// The number of clients.
    pub clients: u16,
    /// The number of faults, with holds of threads and slow sites, but excluding actions that only end a fault.
    pub faults: usize,
    /// The number of client operations and operator commands.
    pub operations: usize,
    /// The number of random decisions that differ from their neutral default.
    pub decisions: usize,
    /// The number of events until the run failed or ended.
    pub events: u64,
}

impl Size {
    /// Returns whether a run of this size is a shrunk one of a run of the size `before`.
    #[doc(hidden)]
    pub fn is_shrunk_from(&self, before: &Self) -> bool {
        self.nodes < before.nodes
            || self.clients < before.clients
            || self.faults < before.faults
            || self.operations < before.operations
            || self.decisions < before.decisions - before.decisions / 50
            // A capsule's run lacks the few events of the seed's run in which a fault was skipped.
            || self.events < before.events - before.events / 50
    }
}

/// The outcome of a run, as recorded in its capsule.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Recorded {
    /// `pass` or `fail`.
    pub verdict: Expectation,
    /// The failure's property and location, or null if the run passed.
    pub signature: Option<String>,
    /// A description of the violation, if the run failed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub message: Option<String>,
    /// The event at which the violation was detected, if the failure is tied to one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub judged: Option<JudgedEvent>,
    /// The digest of all events.
    pub digest: String,
    /// The number of events processed.
    pub events: u64,
    /// True time at the end, in nanoseconds.
    pub end: u64,
    /// Truncated digests taken along the run, used to locate where a replay diverges.
    #[serde(default, skip_serializing_if = "Marks::is_empty")]
    pub marks: Marks,
}

/// The event at which a violation was detected, and the nodes, entries and operations involved.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct JudgedEvent {
    /// The event's sequence number in the trace of the capsule's run.
    pub event: u64,
    /// The event's true time, in nanoseconds.
    pub time: u64,
    /// The nodes involved, starting with the one that failed the check.
    #[serde(default)]
    pub nodes: Vec<u32>,
    /// The indices of the log entries involved.
    #[serde(default)]
    pub entries: Vec<u64>,
    /// The client operations involved, identified by the sequence numbers of their invocations.
    #[serde(default)]
    pub operations: Vec<u64>,
}

impl JudgedEvent {
    fn of(failure: &Failure) -> Option<Self> {
        Some(Self {
            event: failure.event?,
            time: failure.time?,
            nodes: failure.nodes.clone(),
            entries: failure.entries.clone(),
            operations: failure.operations.clone(),
        })
    }
}

/// An error in creating a capsule from a seed.
#[derive(Debug, thiserror::Error)]
pub enum CaptureError {
    /// The seed's draw conflicts with the overrides.
    #[error(transparent)]
    Scenario(#[from] scenario::ScenarioError),
    /// The run aborted before its plan could be recorded.
    #[error("the run aborted before its plan could be recorded: {0}")]
    NoRunPlan(String),
    /// Replaying the run plan led to a different outcome.
    #[error("the capsule's outcome ({now}) differs from its seed's ({before}); please report this with the seed")]
    Otherwise {
        /// The outcome of running the seed.
        before: String,
        /// The outcome of replaying the run plan.
        now: String,
    },
}

impl Capsule {
    /// Runs a seed and captures the run. `name` is the scenario's name as given.
    ///
    /// # Errors
    /// Fails if the run cannot be captured, or if replaying the capsule does not end as the seed did.
    pub fn of_seed(
        name: &str,
        scenario: &Scenario,
        seed: u64,
        bug: Option<&'static PlantedBug>,
    ) -> Result<Self, CaptureError> {
        let run = |resolved: &Scenario, options| guarded(resolved, seed, options);
        let mut capsule = Self::of_run(name, scenario, seed, bug, run)?;
        capsule.source = Some(Arc::new(to_source(scenario)));
        Ok(capsule)
    }

    /// Like [`of_seed`](Self::of_seed), for a `report` of that seed that has its plan, so that it need not run again.
    ///
    /// # Errors
    /// Same as [`of_seed`](Self::of_seed).
    #[doc(hidden)]
    pub fn of_report(
        name: &str,
        scenario: &Scenario,
        bug: Option<&'static PlantedBug>,
        report: RunReport,
    ) -> Result<Self, CaptureError> {
        let mut capsule = Self::of_run(name, scenario, report.seed, bug, |_, _| report)?;
        capsule.source = Some(Arc::new(to_source(scenario)));
        Ok(capsule)
    }

    /// Runs a search candidate and captures the run. `name` is the scenario's name as given.
    ///
    /// # Errors
    /// Same as [`of_seed`](Self::of_seed).
    pub fn of_candidate(
        name: &str,
        scenario: &Scenario,
        candidate: &impl ProposedRun,
        bug: Option<&'static PlantedBug>,
    ) -> Result<Self, CaptureError> {
        let run = |_: &Scenario, options| candidate.run(scenario, options);
        let mut capsule = Self::of_run(name, &candidate.resolve(scenario), candidate.seed(), bug, run)?;
        capsule.origin.steered = !candidate.is_plain();
        capsule.source = Some(Arc::new(to_source(scenario)));
        Ok(capsule)
    }

    /// Calls `run` so that it records its plan, makes a capsule of that, and checks that the capsule ends alike.
    fn of_run(
        name: &str,
        scenario: &Scenario,
        seed: u64,
        bug: Option<&'static PlantedBug>,
        run: impl FnOnce(&Scenario, RunOptions) -> RunReport,
    ) -> Result<Self, CaptureError> {
        let resolved = swarm::resolve(scenario, seed)?.into_owned();
        let options = RunOptions {
            bug,
            run_plan: true,
            trace: false,
            ..RunOptions::default()
        };
        let mut report = run(&resolved, options);
        let Some(run_plan) = report.run_plan.take() else {
            let why = report.failure.map_or_else(String::new, |failure| failure.message);
            return Err(CaptureError::NoRunPlan(why));
        };
        let mut capsule = Self {
            scenario: fix_choices(resolved, &report.draw),
            origin: Origin {
                tool: squall_base::TOOL.to_owned(),
                scenario: name.to_owned(),
                seed: format!("{seed:#018x}"),
                steered: false,
                size: Size::default(),
            },
            bug,
            run_plan: *run_plan,
            outcome: Recorded::of(&report),
            source: None,
            real_files: Arc::default(),
            real_view: None,
        };
        capsule.origin.size = capsule.size();
        // Later replays are compared with the capsule's own run, which may differ from the seed's by an event. Sealing
        // records that run, checks that it repeats exactly, and adds the digests taken along the way.
        capsule.seal().map_err(CaptureError::NoRunPlan)?;
        if capsule.signature() != signature(&report) {
            return Err(CaptureError::Otherwise {
                before: signature(&report).unwrap_or("pass").to_owned(),
                now: capsule.signature().unwrap_or("pass").to_owned(),
            });
        }
        Ok(capsule)
    }

    /// Runs the capsule. Its planted bug overrides that in `options`. A panic is reported as the
    /// run's failure.
    pub fn run(&self, options: RunOptions) -> RunReport {
        self.run_recorded(options, None)
    }

    /// Like [`Capsule::run`], but streams the trace to `sink`.
    pub fn run_recorded(&self, options: RunOptions, sink: Option<Box<dyn TraceSink>>) -> RunReport {
        let chance = DecisionSource::Given(Arc::clone(&self.run_plan.decisions));
        self.execute(&chance, 0, options, sink)
    }

    /// Runs the capsule with different random decisions: none, or those drawn from `seed`, which affects nothing else.
    pub fn run_by(&self, chance: &DecisionSource, seed: u64, options: RunOptions) -> RunReport {
        self.execute(chance, seed, options, None)
    }

    /// Runs the plan with the decisions of `chance`. A panic, or a plan that does not fit, becomes the failure.
    pub(crate) fn execute(
        &self,
        chance: &DecisionSource,
        seed: u64,
        options: RunOptions,
        sink: Option<Box<dyn TraceSink>>,
    ) -> RunReport {
        let options = RunOptions {
            bug: self.bug,
            ..options
        };
        let request = RunRequest::new(&self.scenario, seed, options).with_plan(&self.run_plan, chance);
        let ended = panics::caught(|| request.with_sink(sink).try_execute());
        let failure = match ended {
            Ok(Ok(report)) => return report,
            Ok(Err(misfit)) => Failure::new(FailureKind::Inconclusive, "capsule", "misfit", misfit.to_string()),
            Err(panic) => *panic,
        };
        RunReport::without_events(seed, Parameters::new(&self.scenario, seed), failure)
    }

    /// Returns the scenario from which the seed was drawn, or `None` if the capsule is too old to record it. Fails if
    /// this build cannot run it.
    pub(crate) fn read_original(&self) -> Result<Option<Scenario>, String> {
        let Some(source) = &self.source else {
            return Ok(None);
        };
        let parsed = scenario::parse_stored(
            "the text of `source`",
            &source.scenario,
            &source.set,
            &self.scenario.known,
        );
        let mut original = parsed.map_err(|error| error.to_string())?;
        binding::bind(&mut original, binding::Origin::StoredRun)?;
        Ok(Some(original))
    }

    /// Returns the size of the run.
    pub fn size(&self) -> Size {
        let draw = Parameters::new(&self.scenario, 0);
        Size {
            nodes: draw.all_nodes(),
            clients: draw.clients,
            faults: self.run_plan.strikes() + self.run_plan.count_holds(),
            operations: self.run_plan.operations(),
            decisions: self.run_plan.decisions.len(),
            events: self.outcome.events,
        }
    }

    /// Returns the signature of the recorded failure, if any.
    pub fn signature(&self) -> Option<&str> {
        self.outcome.signature.as_deref()
    }
}

impl Recorded {
    /// Extracts the outcome from a run's report.
    pub fn of(report: &RunReport) -> Self {
        Self {
            verdict: if report.failure.is_some() {
                Expectation::Fail
            } else {
                Expectation::Pass
            },
            signature: signature(report).map(str::to_owned),
            message: report.failure.as_ref().map(|failure| failure.message.clone()),
            judged: report.failure.as_ref().and_then(JudgedEvent::of),
            digest: report.digest.to_string(),
            events: report.events,
            end: report.end.0,
            marks: Marks::default(),
        }
    }

    /// Returns whether both runs pass, or fail in the same way.
    pub(crate) fn ends_like(&self, other: &Self) -> bool {
        match (self.describe_failure(), other.describe_failure()) {
            (Some(one), Some(other)) => is_same_failure(one, other),
            (one, other) => one == other,
        }
    }

    fn describe_failure(&self) -> Option<(&str, &str)> {
        Some((self.signature.as_deref()?, self.message.as_deref().unwrap_or_default()))
    }
}

/// Returns whether two failures are the same. Each is given as its signature and its message. A panic may have moved
/// to another line of its file, and may word its values differently.
pub(crate) fn is_same_failure(one: (&str, &str), other: (&str, &str)) -> bool {
    let is_renamed = signatures::was_once(one.0, other.0) || signatures::was_once(other.0, one.0);
    one.0 == other.0 || is_renamed || identify_panic(one).is_some_and(|panic| Some(panic) == identify_panic(other))
}

/// Returns what identifies a panic after the code was edited or moved: its file and its text, but not its line.
fn identify_panic<'a>((signature, message): (&'a str, &'a str)) -> Option<(&'a str, &'a str)> {
    let (file, text) = panics::file_and_text(signature, message)?;
    // A crate outside the workspace, as under the Tokio patch, has a path that differs in each checkout.
    let start = file.rfind("/src/").filter(|_| file.starts_with('/'));
    Some((&file[start.unwrap_or(0)..], find_statement(text).unwrap_or(text)))
}

/// Returns what an assertion or an `expect` says in its author's words, without the values that follow. Returns `None`
/// if that is too little to tell it from the other panics of its file, as in the standard library's messages.
fn find_statement(text: &str) -> Option<&str> {
    const WORDS_LEAST: usize = 5;
    let text = text.strip_prefix("assertion `left == right` failed: ").unwrap_or(text);
    let statement = text.lines().next()?.split(": ").next()?;
    (statement.split(' ').count() >= WORDS_LEAST && !statement.contains('`')).then_some(statement)
}

/// Returns whether two hexadecimal digests stand for the same events. A run that failed before its first event has
/// only zeros, whose number depends on the version that recorded it.
pub fn is_same_digest(one: &str, other: &str) -> bool {
    let is_blank = |digest: &str| !digest.is_empty() && digest.bytes().all(|digit| digit == b'0');
    one == other || is_blank(one) && is_blank(other)
}

/// Returns the signature of the run's failure, if any.
fn signature(report: &RunReport) -> Option<&str> {
    report.failure.as_ref().map(|failure| failure.signature.as_str())
}

/// Fixes all random choices in a scenario and drops its coverage expectations, since a capsule records its own outcome.
pub fn fix_choices(mut scenario: Scenario, draw: &Parameters) -> Scenario {
    draw.fix(&mut scenario);
    scenario.retain_faults(|_, _| false);
    // The run plan has the healing in it.
    scenario.time.heal_majority_ns = None;
    scenario.swarm = None;
    scenario.expect.fired = None;
    scenario.expect.reach.clear();
    scenario
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_panic_in_another_checkout_is_the_same() {
        let at = |place: &str| Recorded {
            verdict: Expectation::Fail,
            signature: Some(format!("panic/{place}")),
            message: Some(format!("the code under test panicked at {place}: oops")),
            judged: None,
            digest: String::new(),
            events: 0,
            end: 0,
            marks: Marks::default(),
        };
        assert!(at("/home/me/kv/src/log.rs:7").ends_like(&at("/builds/1/src/log.rs:7")));
        assert!(!at("/home/me/kv/src/log.rs:7").ends_like(&at("/builds/1/src/net.rs:7")));
        assert!(!at("server/src/log.rs:7").ends_like(&at("client/src/log.rs:7")));
    }

    #[test]
    fn a_panic_is_known_by_its_statement_however_it_words_its_values() {
        let old = "assertion `left == right` failed: an entry follows on the last one\n  left: 58\n right: 56";
        let new = "an entry follows on the last one: entry 58 was appended after entry 55";
        assert_eq!(
            [old, new].map(find_statement),
            [Some("an entry follows on the last one"); 2]
        );
        let general = [
            "called `Result::unwrap()` on an `Err` value: Full",
            "assertion `left == right` failed\n  left: 1\n right: 2",
            "index out of bounds: the len is 3 but the index is 7",
            "assertion failed: commit <= last",
        ];
        assert_eq!(general.map(find_statement), [None; 4]);
    }
}
