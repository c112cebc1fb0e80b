//! What a sweep says in the end, as data: the document, and the suite for continuous integration.

use super::failed::Run;
use super::thin::Thin;
use crate::TOOL;
use crate::campaign::Known;
use crate::cli::ci::{Case, Failed, Suite};
use crate::cli::exit;
use crate::cli::output::grouped;
use crate::cli::results::{Counts, Recovered};
use crate::cli::seed;
use crate::cli::shrink::Smallest;
use crate::cli::signals;
use crate::cli::subject::Subject;
use crate::expectation::{self, What};
use crate::pairs::Pairs;
use crate::program;
use crate::scenario::Scenario;
use crate::sweep::{Group, SweepReport, Tally};
use crate::tally::Recoveries;
use crate::verdict::{Failure, FailureKind};
use schemars::JsonSchema;
use serde::Serialize;
use std::collections::BTreeSet;
use std::path::PathBuf;
use std::time::Duration;

/// The document of `squall sweep`. All but `time` is the same for any number of threads, unless a limit on time or an
/// interruption ended the sweep.
#[derive(Debug, Serialize, JsonSchema)]
pub struct SweepResult {
    /// `squall-sweep/1`.
    schema: &'static str,
    /// What wrote it, with its version.
    pub(super) tool: &'static str,
    /// `pass`, `fail`, `interrupted`, or `incomplete` where parts are missing.
    pub(super) verdict: &'static str,
    /// The exit code.
    pub exit_code: u8,
    /// Whether `--max-fail` ended it.
    pub(super) stopped_early: bool,
    /// How many of the runs that were asked for were not begun because `--time` was up.
    pub(super) out_of_time: u64,
    /// Whether Ctrl-C ended it.
    interrupted: bool,
    /// Of a sweep that was put together, what is missing.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) missing: Vec<String>,
    /// All scenarios together.
    pub(super) total: Row,
    /// Which changed settings met in the same runs, and which faults they met.
    pub(super) pairs: Pairs,
    /// Each scenario.
    pub(super) scenarios: Vec<Row>,
    /// Failures by signature, in the order in which they came up.
    pub(super) failures: Vec<FailureGroup>,
    /// Of a night of a campaign, what earlier nights have found and still fails.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) known: Vec<FailureGroup>,
    /// What was found beyond the run at which `--max-fail` ended the sweep, and told before that was known: it depends
    /// on the machine.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) beyond: Vec<Beyond>,
    /// What has not come about, in too few runs for that to be a failure.
    pub(super) thin_coverage: Vec<Thin>,
    /// What it took.
    pub(super) time: Cost,
    /// Whether it was put together from parts. Nobody knows then how long all of them took by the clock.
    #[serde(skip)]
    pub(super) is_merged: bool,
    /// The fault classes that the scenarios switch on.
    #[serde(skip)]
    pub(super) due: BTreeSet<&'static str>,
}

/// The runs of one scenario, or of all.
#[derive(Debug, Serialize, JsonSchema)]
pub(super) struct Row {
    /// The scenario's name, or `total`.
    pub(super) name: String,
    /// Runs.
    pub(super) runs: u64,
    /// Runs that failed.
    pub(super) failed: u64,
    /// Runs that were done twice and compared.
    pub(super) verified: u64,
    /// Events handled.
    pub(super) events: u64,
    /// Virtual time, in milliseconds.
    pub(super) simulated_ms: u64,
    /// Operations that clients started.
    pub(super) operations: u64,
    /// Of those, how many have an unknown outcome.
    pub(super) unknown_outcomes: u64,
    /// Log entries committed.
    pub(super) committed: u64,
    /// The digests of all runs, each hashed with its seed, added up: equal for equal builds, whatever the number of
    /// threads.
    pub(super) digests: String,
    /// How many election timeouts after the faults the slowest run reached each milestone of `[recovery]`.
    pub(super) slowest_recovery: Recovered,
    /// In how many runs each milestone was reached within 1, 2, 4, … 256 election timeouts, and later.
    pub(super) recoveries: [Recoveries; 4],
    /// How often each fault class fired.
    pub(super) faults: Counts,
    /// Planned faults that found no target.
    pub(super) faults_skipped: u64,
    /// In how many runs each fault class fired.
    pub(super) runs_with_fault: Counts,
    /// How often each situation was reached.
    pub(super) situations: Counts,
    /// In how many runs each situation was reached.
    pub(super) runs_with_situation: Counts,
    /// Fault classes that must fire, by `[expect] fired`, and situations that must be reached, by `[expect] reach`.
    #[serde(skip)]
    pub(super) musts: Vec<String>,
}

/// Failures of one signature.
#[derive(Debug, Serialize, JsonSchema)]
pub struct FailureGroup {
    /// What they share.
    pub(super) signature: String,
    /// How many runs failed so; 0 for what only the whole sweep shows.
    pub(super) count: u64,
    /// The scenario of the first.
    pub(super) scenario: String,
    /// Its seed; null for what only the whole sweep shows.
    pub(super) seed: Option<String>,
    /// The line that runs it again.
    pub(super) replay: Option<String>,
    /// The same as data.
    pub(super) run: Run,
    /// The first failure.
    pub(super) failure: Failure,
    /// The folder with its trace, history and summary.
    pub(super) artefacts: Option<PathBuf>,
    /// What it was made smaller to.
    pub(super) shrunk: Option<Smallest>,
}

/// A failure of a run that does not belong to the sweep any more.
#[derive(Debug, Serialize, JsonSchema)]
pub(super) struct Beyond {
    /// Property and place.
    pub(super) signature: String,
    /// The scenario.
    pub(super) scenario: String,
    /// The seed.
    pub(super) seed: Option<String>,
    /// The line that runs it again.
    pub(super) replay: Option<String>,
}

/// What a sweep took.
#[derive(Debug, Serialize, JsonSchema)]
pub(super) struct Cost {
    /// Threads, or parts that were put together.
    pub(super) jobs: usize,
    /// Wall time, in milliseconds; of parts that were put together, the longest.
    pub(super) wall_ms: u64,
    /// Processor time, in milliseconds; wall time times threads where the system does not tell.
    pub(super) cpu_ms: u64,
    /// Whether the processor time was measured.
    pub(super) cpu_measured: bool,
    /// Whether these are the times of all runs; otherwise those before the sweep was taken up again, or of a part that
    /// did not end, are missing.
    pub(super) is_whole: bool,
    /// Runs (second ones to verify determinism included) per 1,000 seconds of processor time.
    pub(super) runs_per_1000_cpu_seconds: u64,
}

impl SweepResult {
    pub fn new(subjects: &[Subject], report: &SweepReport, failures: Vec<FailureGroup>, jobs: usize) -> Self {
        let mut total = Tally::default();
        report.scenarios.iter().for_each(|tally| total.merge(tally));
        let rows = subjects.iter().zip(&report.scenarios);
        let musts = |subject: &Subject| {
            let expect = &subject.scenario.expect;
            let fired = expect.fired.iter().flatten();
            fired
                .chain(&expect.reach)
                .map(|expected| expected.name.clone())
                .collect()
        };
        let verdict_code = report.gravest().map_or(exit::PASSED, FailureKind::exit_code);
        Self {
            schema: "squall-sweep/1",
            tool: TOOL,
            missing: Vec::new(),
            verdict: match (report.interrupted, failures.is_empty()) {
                (true, _) => "interrupted",
                (false, true) => "pass",
                (false, false) => "fail",
            },
            exit_code: if report.interrupted {
                signals::exit_code()
            } else {
                verdict_code
            },
            stopped_early: report.stopped_early,
            out_of_time: report.out_of_time,
            interrupted: report.interrupted,
            scenarios: rows
                .map(|(of, tally)| Row::new(of.scenario.name.clone(), tally, musts(of)))
                .collect(),
            failures,
            known: Vec::new(),
            is_merged: false,
            pairs: total.pairs.clone(),
            beyond: report.beyond.iter().map(|group| Beyond::new(group, subjects)).collect(),
            thin_coverage: Thin::of(report, subjects.iter().map(|subject| &subject.scenario)),
            time: Cost::new(&total, report, jobs),
            due: subjects
                .iter()
                .flat_map(|subject| classes_due(&subject.scenario))
                .collect(),
            total: Row::new("total".to_owned(), &total, Vec::new()),
        }
    }

    /// Of sweeps that were put together, with so many folders, and of which something may be missing.
    pub fn of_parts(
        subjects: &[Subject],
        report: &SweepReport,
        failures: Vec<FailureGroup>,
        parts: usize,
        missing: Vec<String>,
    ) -> Self {
        let mut result = Self::new(subjects, report, failures, parts);
        if !missing.is_empty() && result.failures.is_empty() {
            result.verdict = "incomplete";
            result.exit_code = FailureKind::Inconclusive.exit_code();
        }
        result.missing = missing;
        result.is_merged = true;
        result
    }

    /// Whether anything ran.
    pub fn has_run(&self) -> bool {
        self.total.runs > 0
    }

    /// With failures that were known before and still are, and the exit code that follows from all.
    pub fn with_known(mut self, known: Vec<FailureGroup>, exit_code: u8) -> Self {
        if self.verdict == "pass" && exit_code != exit::PASSED {
            self.verdict = "fail";
        }
        Self {
            exit_code,
            known,
            ..self
        }
    }

    /// For continuous integration: a case for each scenario that passed and for each signature.
    pub fn suite(&self, subjects: &[Subject]) -> Suite {
        let file = |name: &str| {
            subjects
                .iter()
                .find(|one| one.scenario.name == name)
                .and_then(Subject::file)
        };
        let failed = |name: &str| self.failures.iter().any(|group| group.scenario == name);
        let passed = self.scenarios.iter().filter(|row| row.runs > 0 && !failed(&row.name));
        let passed = passed.map(|row| Case {
            scenario: row.name.clone(),
            file: file(&row.name),
            extent: format!("{} runs", grouped(row.runs)),
            failed: None,
        });
        let failures = self.failures.iter().chain(&self.known).map(|group| Case {
            scenario: group.scenario.clone(),
            file: file(&group.scenario),
            extent: grouped(group.count),
            failed: Some(Failed {
                failure: group.failure.clone(),
                seed: group.seed.clone(),
                replay: group.replay.clone(),
                artefacts: group.artefacts.as_ref().map(|path| path.display().to_string()),
            }),
        });
        Suite {
            of: "scenario",
            name: program::named("squall sweep"),
            verdict: anstream::adapter::strip_str(self.verdict_line().trim_end()).to_string(),
            cases: passed.chain(failures).collect(),
        }
    }
}

/// The fault classes that must fire in runs of a scenario.
fn classes_due(scenario: &Scenario) -> impl Iterator<Item = &'static str> {
    expectation::due(scenario).into_iter().filter_map(|due| match due.what {
        What::Class(class) => Some(class.name()),
        What::Situation(_) | What::Fault(_) => None,
    })
}

impl FailureGroup {
    /// A failure of an earlier night that still fails, with the line that runs it again and what was kept of it.
    pub fn known(known: &Known, replay: String, artefacts: Option<PathBuf>) -> Self {
        Self {
            signature: known.failure.signature.clone(),
            count: 1,
            scenario: known.run.scenario.clone(),
            seed: Some(seed::shown(known.run.seed)),
            replay: Some(replay).filter(|replay| !replay.is_empty()),
            run: Run::known(&known.run),
            failure: known.failure.clone(),
            artefacts,
            shrunk: None,
        }
    }
}

impl Row {
    fn new(name: String, tally: &Tally, musts: Vec<String>) -> Self {
        Self {
            name,
            runs: tally.runs,
            failed: tally.failed,
            verified: tally.verified,
            events: tally.events,
            simulated_ms: u64::try_from(tally.simulated_ns / 1_000_000).unwrap_or(u64::MAX),
            operations: tally.operations,
            unknown_outcomes: tally.unknown_outcomes,
            committed: tally.committed,
            digests: format!("{:#018x}", tally.digests),
            slowest_recovery: Recovered::of(tally.slowest),
            recoveries: tally.recoveries,
            faults: Counts::of_faults(&tally.exposure),
            faults_skipped: tally.exposure.skipped(),
            runs_with_fault: Counts::of_faults(&tally.runs_with_fault),
            situations: Counts::of_situations(&tally.situations),
            runs_with_situation: Counts::of_situations(&tally.runs_with_situation),
            musts,
        }
    }
}

impl Beyond {
    fn new(group: &Group, subjects: &[Subject]) -> Self {
        let subject = &subjects[group.scenario];
        Self {
            signature: group.failure.signature.clone(),
            scenario: subject.scenario.name.clone(),
            seed: group.seed.map(seed::shown),
            replay: group.seed.map(|of| subject.replay_of(of, &group.failure)),
        }
    }
}

impl Cost {
    fn new(total: &Tally, report: &SweepReport, jobs: usize) -> Self {
        let millis = |time: Duration| u64::try_from(time.as_millis()).unwrap_or(u64::MAX);
        let wall_ms = millis(report.wall);
        let cpu_ms = report.cpu.map_or(wall_ms.saturating_mul(jobs as u64), millis);
        Self {
            jobs,
            wall_ms,
            cpu_ms,
            cpu_measured: report.cpu.is_some(),
            is_whole: report.is_time_whole,
            runs_per_1000_cpu_seconds: (total.runs + total.verified).saturating_mul(1_000_000) / cpu_ms.max(1),
        }
    }
}
