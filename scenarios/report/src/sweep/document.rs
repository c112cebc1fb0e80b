//! The final result of a sweep as a JSON document.

use crate::artifacts::PageStory;
use crate::calls::Calls;
use crate::counts::{Counts, Recovered};
use crate::cut::UnfinishedRow;
use crate::incidents::Incidents;
use crate::outage::SweepOutage;
use crate::scope::Scope;
use crate::shrink::ShrinkSummary;
use crate::sweep::circumstances::Circumstances;
use crate::sweep::figures::RunFigures;
use crate::sweep::recovery::Unit;
use crate::sweep::setup::Setup;
use crate::sweep::thin::ScenarioGaps;
use crate::unchecked::Unchecked;
use serde::Serialize;
use squall_base::seed::format_seed;
use squall_base::{TOOL, plain};
use squall_engine::internal::account::{self, AssertionCount, Extent, Omission, OperationCount, ProgressCount};
use squall_engine::internal::expectation::{self, Goal};
use squall_engine::internal::judge::{Judgement, Policy, judge, list_omissions};
use squall_engine::internal::pairs::Pairs;
use squall_engine::internal::tally::{Recoveries, Tally};
use squall_run::recovery::Milestone;
use squall_run::verdict::Failure;
use squall_scenario::scenario::Scenario;
use squall_search::campaign::KnownFailure;
use squall_search::code::Code;
use squall_search::findings::record::ReplaySpec;
use squall_search::findings::retry::RetryResult;
use squall_search::subject::Subject;
use squall_search::sweep::{Group, SweepReport};
use std::collections::BTreeSet;
use std::path::PathBuf;
use std::time::Duration;

/// The JSON output of `squall sweep`. Everything except `time` is independent of the number of threads, unless a time
/// limit or an interruption ended the sweep.
#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct SweepResult {
    /// `squall-sweep/1`.
    schema: &'static str,
    /// The name and version of the tool that wrote this.
    pub(super) tool: &'static str,
    /// The code that made the runs. A seed repeats only with the same.
    #[cfg_attr(test, schemars(with = "Option<Code>"))]
    pub(super) code: Code,
    /// In a merged sweep, the build that made the runs, if it is not the one that wrote this.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, schemars(skip))]
    run_by: Option<String>,
    /// `pass`, `fail`, `interrupted`, or `incomplete` if the sweep is inconclusive: a run had no verdict, parts are
    /// missing or unfinished, or something was never exercised.
    verdict: &'static str,
    /// The process exit code.
    exit_code: u8,
    /// What those two, and the headline, are taken from.
    #[serde(skip)]
    pub judgement: Judgement,
    /// Whether `--max-fail` ended the sweep.
    pub(super) stopped_early: bool,
    /// The number of requested runs that were not counted because `--time` ran out.
    pub(super) out_of_time: u64,
    /// Whether a signal such as Ctrl-C ended the sweep.
    interrupted: bool,
    /// Whether a signal came after the last run, and so only cut short the saving and shrinking of failures.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(super) interrupted_saving: bool,
    /// The runs that a signal or `--time` cut off. A resumed sweep makes them again.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) unfinished: Vec<UnfinishedRow>,
    /// The missing parts of a merged sweep, and the open failures that could not be retried.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) missing: Vec<String>,
    /// The warnings that were printed before the first run, and then those about what the runs have tested.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    warnings: Vec<String>,
    /// The latter.
    #[serde(skip)]
    pub(super) doubts: Vec<String>,
    #[serde(flatten)]
    pub(super) incidents: Incidents,
    /// The properties that at least one scenario left out.
    #[serde(default, skip_serializing_if = "Unchecked::is_empty")]
    #[cfg_attr(test, schemars(with = "Vec<String>"))]
    pub(super) unchecked: Unchecked,
    /// The levels of isolation that transactions were held to, if the workload has any.
    #[serde(skip_serializing_if = "Option::is_none")]
    isolation: Option<String>,
    /// Present unless every run had the conformance checks: one seed in this many had them, or none if it is 0. The
    /// situations that only they detect may be missing from the counts of other runs. A merge gives its smallest share.
    #[serde(skip_serializing_if = "Option::is_none")]
    conformance_every: Option<u64>,
    /// Whether the parts of a merge had different samples.
    #[serde(skip)]
    is_conformance_mixed: bool,
    /// The totals over all scenarios.
    pub(super) total: ScenarioRow,
    /// How often each kind of operation was tried, and how often it succeeded.
    #[serde(default)]
    pub(super) operation_kinds: Vec<OperationCount>,
    /// The assertions in the code under test that are meant to be reached, and in how many runs each was.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) assertions: Vec<AssertionCount>,
    /// The kinds of fault that had no effect in any run.
    #[serde(default)]
    pub(super) not_applied: Vec<&'static str>,
    /// The calls of real programs, with their answers and their faults, summed over all scenarios.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) calls: Option<Calls>,
    /// How many runs had each feature together with others, with fault classes and with situations.
    pub(super) pairs: Pairs,
    /// The results per scenario.
    pub(super) scenarios: Vec<ScenarioRow>,
    /// Failures by signature, in order of discovery.
    pub(super) failures: Vec<FailureGroup>,
    /// In a campaign, the failures of earlier nights that still fail.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) known: Vec<FailureGroup>,
    /// What became of the failures that were retried.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[cfg_attr(test, schemars(with = "Vec<serde_json::Value>"))]
    pub(super) retried: Vec<RetryResult>,
    /// Failures beyond the run at which `--max-fail` ended the sweep, reported before that cutoff was known. These
    /// depend on the machine.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) beyond: Vec<Beyond>,
    /// Expected faults and situations that did not occur, in too few runs to count as a failure.
    pub(super) thin_coverage: Vec<ScenarioGaps>,
    /// What the system's own workload measures in the first seed of each scenario without faults.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[cfg_attr(test, schemars(skip))]
    pub(super) figures: Vec<RunFigures>,
    /// The time spent.
    pub(super) time: Cost,
    /// Whether the system brings its own workload. Situations and election timeouts then say little.
    #[serde(skip)]
    pub(super) has_own_workload: bool,
    /// Whether its situations are lines of its logs.
    #[serde(skip)]
    pub(super) has_logs: bool,
    /// Whether the system is known to hold elections, so that their timeout is a measure of its recovery.
    #[serde(skip)]
    pub(super) has_elections: bool,
    /// What the system has.
    #[serde(skip)]
    pub(super) scope: Scope,
    /// What the sweep has set out to test.
    #[serde(skip)]
    pub(super) setup: Setup,
    /// The unit for times of recovery.
    #[serde(skip)]
    pub(super) recovery_unit: Unit,
    /// Whether the sweep was merged from parts, in which case its total wall time is unknown.
    #[serde(skip)]
    pub(super) is_merged: bool,
    /// The time spent on each scenario, if it is known.
    #[serde(skip)]
    pub(super) scenario_times: Vec<Duration>,
    /// The fault classes that the scenarios switch on.
    #[serde(skip)]
    pub(super) due: BTreeSet<&'static str>,
}

/// The statistics of one scenario or of the whole sweep.
#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(super) struct ScenarioRow {
    /// The scenario's name, or `total`.
    pub(super) name: String,
    /// The number of runs.
    pub(super) runs: u64,
    /// Runs that failed.
    pub(super) failed: u64,
    /// Runs that were done twice and compared.
    pub(super) verified: u64,
    /// Events handled.
    pub(super) events: u64,
    /// Virtual time, in milliseconds.
    pub(super) simulated_ms: u64,
    /// Operations that clients started; absent if the system has no clients.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) operations: Option<u64>,
    /// The number of operations with an unknown outcome.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) unknown_outcomes: Option<u64>,
    /// Log entries committed.
    pub(super) committed: u64,
    /// The sum of all run digests, each hashed with its seed. It is the same for equal builds, regardless of the number
    /// of threads.
    pub(super) digests: String,
    /// The longest time from the end of the faults to each `[recovery]` milestone, in election timeouts.
    pub(super) slowest_recovery: Recovered,
    /// The longest of those, in thousandths.
    #[serde(skip)]
    pub(super) slowest: u64,
    /// For each milestone, the number of runs that reached it within 1, 2, 4, … 256 election timeouts, or later.
    pub(super) recoveries: [Recoveries; 4],
    /// The longest time without a successful write while clients were trying; absent if none tried.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) outage: Option<SweepOutage>,
    /// With `expect.progress`, in how many runs it was demanded and tested.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) progress: Option<ProgressCount>,
    /// With `expect.catch_up`, in how many runs it was demanded and tested.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) catch_up: Option<ProgressCount>,
    /// How often each fault class fired.
    pub(super) faults: Counts,
    /// Planned faults that found no target.
    pub(super) faults_skipped: u64,
    /// The number of runs in which each fault class fired.
    pub(super) runs_with_fault: Counts,
    /// How often each situation was reached.
    pub(super) situations: Counts,
    /// The number of runs that reached each situation.
    pub(super) runs_with_situation: Counts,
    /// Fault classes that must fire, by `[expect] fired`, and situations that must be reached, by `[expect] reach`.
    #[serde(skip)]
    pub(super) musts: Vec<String>,
}

/// Failures of one signature.
#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct FailureGroup {
    /// The signature that the failures share.
    pub(super) signature: String,
    /// The number of runs with this signature; 0 for a failure of the sweep as a whole.
    pub(super) count: u64,
    /// The scenario of the first failure.
    pub(super) scenario: String,
    /// The seed of the first failure; null for a failure of the sweep as a whole.
    pub(super) seed: Option<String>,
    /// The seeds of all runs with this signature, by scenario. Results of be3b190 and earlier lack this, and a merge of
    /// their journals lists only the seeds that those have recorded.
    #[serde(default)]
    pub(super) seeds: Vec<ScenarioSeeds>,
    /// Runs with this signature whose lines differ in a small number, and which so may show different bugs.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) variants: Vec<VariantRow>,
    /// The command line that replays the first failure.
    pub(super) replay: Option<String>,
    /// The replay arguments in structured form.
    pub(super) run: ReplaySpec,
    /// The first failure.
    pub(super) failure: Failure,
    /// The directory with the trace, history and summary.
    pub(super) artefacts: Option<PathBuf>,
    /// The result of shrinking the first failure.
    pub(super) shrunk: Option<ShrinkSummary>,
    /// Says that the failure was seen only with one number of nodes, if that stands out.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) size: Option<String>,
    /// Whether the text names runs of other scenarios too. Among real servers, one signature often has several causes.
    #[serde(skip)]
    pub(super) names_other_runs: bool,
    /// The story for the page, if this sweep has told it.
    #[serde(skip)]
    pub(super) story: Option<PageStory>,
}

/// One of the lines from which a signature was made.
#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(super) struct VariantRow {
    /// The line, with its numbers.
    pub(super) line: String,
    /// The scenario of a run that has failed with it.
    pub(super) scenario: String,
    /// The seed of that run.
    pub(super) seed: String,
    /// The command line that replays that run.
    pub(super) replay: String,
}

/// The seeds of one scenario that failed with one signature.
#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(super) struct ScenarioSeeds {
    /// The scenario's name.
    pub(super) scenario: String,
    /// The seeds, in ascending order.
    pub(super) seeds: Vec<String>,
}

/// A failure in a run beyond the sweep's `--max-fail` cutoff.
#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(super) struct Beyond {
    /// The violated property and its location.
    pub(super) signature: String,
    /// The scenario of the failing run.
    pub(super) scenario: String,
    /// The seed of the failing run.
    pub(super) seed: Option<String>,
    /// The command line that replays the run.
    pub(super) replay: Option<String>,
    /// The replay arguments in structured form.
    #[cfg_attr(test, schemars(skip))]
    run: ReplaySpec,
}

/// The time spent on a sweep.
#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(super) struct Cost {
    /// The number of threads, or of merged parts.
    pub(super) jobs: usize,
    /// Wall time in milliseconds; for a merged sweep, that of the longest part.
    pub(super) wall_ms: u64,
    /// CPU time in milliseconds; wall time multiplied by threads if the platform does not report it.
    pub(super) cpu_ms: u64,
    /// Whether the CPU time was measured.
    pub(super) cpu_measured: bool,
    /// Whether the times cover all runs. If not, they exclude runs from before a resume or from an unfinished part.
    pub(super) is_whole: bool,
    /// Runs per 1,000 seconds of CPU time, including reruns that verify determinism.
    pub(super) runs_per_1000_cpu_seconds: u64,
}

impl SweepResult {
    /// Judges a sweep, and builds its result. `failures` are those of its runs.
    pub fn new(
        subjects: &[Subject],
        report: &SweepReport,
        mut failures: Vec<FailureGroup>,
        circumstances: Circumstances,
    ) -> Self {
        let swept: Vec<Scenario> = subjects.iter().map(|subject| subject.scenario.clone()).collect();
        let evidence = circumstances.to_evidence(&swept, report);
        let judgement = judge(&evidence, circumstances.policy);
        for omission in list_omissions(&evidence, circumstances.policy) {
            failures.push(FailureGroup::of_omission(omission, subjects));
        }
        let mut missing = circumstances.missing;
        missing.extend(circumstances.retried.iter().filter_map(describe_untried));

        let mut total = Tally::default();
        report.scenarios.iter().for_each(|tally| total.merge(tally));
        let incidents = Incidents::of_sweep(&total.activity);
        // Runs that were not made, here or in another shard, might have dispelled these.
        let is_whole = !report.stopped_early && circumstances.signal.is_none() && circumstances.policy != Policy::Shard;
        let mut doubts = Vec::new();
        if is_whole && total.runs > total.failed {
            doubts = account::list_doubts(&total.activity, Extent::Sweep);
            doubts.extend(incidents.list_unmet(&swept));
            for (subject, tally) in subjects.iter().zip(&report.scenarios) {
                doubts.extend(expectation::list_unmatched_calls(&subject.scenario, tally));
            }
        } else {
            doubts.extend(account::describe_timed_runs(&total.activity));
        }
        let earlier_warnings = subjects.iter().flat_map(|subject| &subject.warnings);
        let rows = subjects.iter().zip(&report.scenarios);
        let musts = |subject: &Subject| {
            if subject.scenario.expect.is_generic {
                return Vec::new();
            }
            let expect = &subject.scenario.expect;
            let fired = expect.fired.iter().flatten();
            fired
                .chain(&expect.reach)
                .map(|expected| expected.name.clone())
                .collect()
        };
        let scope = Scope::of(&swept);
        let all_musts: Vec<String> = subjects.iter().flat_map(musts).collect();
        let idle = account::list_idle_faults(&swept, &report.scenarios, &total);
        // Such a fault is due even if its scenario expects nothing.
        let idle_classes = idle.iter().filter_map(|kind| kind.describe().classes.first());
        let scenarios: Vec<ScenarioRow> = rows
            .map(|(subject, tally)| ScenarioRow::new(subject.scenario.name.clone(), tally, musts(subject), scope))
            .collect();
        // The total's tally does not know the scenario of its outage.
        let outage = SweepOutage::find_longest(scenarios.iter().filter_map(|row| row.outage.as_ref()));
        Self {
            schema: "squall-sweep/1",
            tool: TOOL,
            code: circumstances.code.unwrap_or_else(|| Code::here(swept.first()).clone()),
            run_by: circumstances.run_by,
            conformance_every: None,
            is_conformance_mixed: false,
            figures: Vec::new(),
            has_logs: subjects
                .iter()
                .any(|subject| squall_run::binding::traits_of(subject.scenario.known.system).has_logs),
            has_own_workload: subjects
                .iter()
                .any(|subject| squall_run::run::find_own_workload(&subject.scenario).is_some()),
            has_elections: subjects
                .iter()
                .all(|subject| subject.scenario.known.properties.contains(&"election-safety")),
            scope,
            setup: Setup::new(&swept, circumstances.seeds, scope),
            recovery_unit: Unit::of(&swept, scope),
            interrupted_saving: false,
            unfinished: circumstances.unfinished,
            missing,
            retried: circumstances.retried,
            warnings: earlier_warnings.chain(&doubts).cloned().collect(),
            doubts,
            incidents,
            unchecked: Unchecked::new(subjects.iter().map(|subject| &subject.scenario)),
            isolation: Unchecked::new(subjects.iter().map(|subject| &subject.scenario)).isolation(),
            verdict: judgement.status(),
            exit_code: judgement.exit_code(),
            judgement,
            stopped_early: report.stopped_early,
            out_of_time: report.out_of_time,
            interrupted: circumstances.signal.is_some(),
            scenarios,
            failures,
            known: Vec::new(),
            is_merged: circumstances.is_merged,
            scenario_times: report.scenario_times.clone(),
            operation_kinds: account::count_operations(&total),
            assertions: account::count_assertions(&total.activity),
            not_applied: account::list_untested_faults(&idle, &total),
            calls: Calls::of(&total.activity),
            pairs: total.pairs.clone(),
            beyond: report.beyond.iter().map(|group| Beyond::new(group, subjects)).collect(),
            thin_coverage: ScenarioGaps::of(report, subjects.iter().map(|subject| &subject.scenario)),
            time: Cost::new(&total, report, circumstances.jobs),
            due: subjects
                .iter()
                .flat_map(|subject| classes_due(&subject.scenario))
                .chain(idle_classes.map(|class| class.name()))
                .collect(),
            total: ScenarioRow {
                outage,
                ..ScenarioRow::new("total".to_owned(), &total, all_musts, scope)
            },
        }
    }

    /// Records the sample of the conformance checks in each part of the sweep. `None` stands for all seeds.
    pub fn with_conformance(mut self, parts: impl IntoIterator<Item = Option<u64>>) -> Self {
        let samples: BTreeSet<Option<u64>> = parts.into_iter().collect();
        // 0 stands for no seed, and so is the smallest share.
        self.conformance_every = samples
            .iter()
            .flatten()
            .copied()
            .max_by_key(|every| every.wrapping_sub(1));
        self.is_conformance_mixed = samples.len() > 1;
        self
    }

    /// Says how often conformance was checked, unless it always was.
    pub(super) fn describe_conformance(&self) -> Option<String> {
        self.conformance_every.map(|every| match every {
            _ if self.is_conformance_mixed => "conformance checked on some seeds only".to_owned(),
            0 => "conformance not checked".to_owned(),
            _ => format!("conformance sampled at 1 seed in {every}"),
        })
    }

    /// Notes whether a signal has come by the time that the failures are saved. The verdict of a whole sweep stands.
    pub fn with_late_signal(mut self, has_come: bool) -> Self {
        self.interrupted_saving = has_come && !self.interrupted && !self.failures.is_empty();
        self
    }

    /// Whether any run began.
    pub fn has_run(&self) -> bool {
        self.total.runs > 0 || !self.unfinished.is_empty()
    }

    /// Lists the failures of earlier nights that still fail. They have been judged as retries.
    pub fn with_known(self, known: Vec<FailureGroup>) -> Self {
        Self { known, ..self }
    }
}

/// Returns a line about a failure that could not be retried.
fn describe_untried(result: &RetryResult) -> Option<String> {
    let why = plain::line(result.why.as_ref()?);
    Some(format!("a retry of {}: {why}", plain::line(&result.signature)))
}

/// The fault classes that must fire in runs of a scenario.
fn classes_due(scenario: &Scenario) -> impl Iterator<Item = &'static str> {
    expectation::due(scenario).into_iter().filter_map(|due| match due.what {
        Goal::Class(class) => Some(class.name()),
        Goal::Situation(_) | Goal::Fault(_) => None,
    })
}

impl FailureGroup {
    /// Presents something that the runs have left out, for which released results have no other place.
    fn of_omission(omission: Omission, subjects: &[Subject]) -> Self {
        let subject = &subjects[omission.scenario];
        Self {
            signature: omission.failure.signature.clone(),
            count: 0,
            scenario: subject.scenario.name.clone(),
            seed: None,
            seeds: Vec::new(),
            variants: Vec::new(),
            replay: None,
            run: ReplaySpec::of(subject),
            failure: omission.failure,
            artefacts: None,
            shrunk: None,
            size: None,
            names_other_runs: false,
            story: None,
        }
    }

    /// Builds the group for an earlier night's failure whose retry has not passed.
    pub fn known(known: &KnownFailure, retried: &RetryResult, artefacts: Option<PathBuf>) -> Self {
        // A run that is not deterministic has passed this time, so only the old failure can be shown.
        let (failure, seed) = match &retried.failed {
            Some(run) => (&run.failure, run.seed),
            None => (&known.failure, known.run.seed),
        };
        Self {
            signature: failure.signature.clone(),
            count: 1,
            scenario: known.run.scenario.clone(),
            seed: Some(format_seed(seed)),
            seeds: vec![ScenarioSeeds::new(&known.run.scenario, &[seed])],
            variants: Vec::new(),
            replay: Some(retried.replay.clone()),
            run: ReplaySpec::of_known(&known.run),
            failure: failure.clone(),
            artefacts,
            shrunk: None,
            size: None,
            names_other_runs: false,
            story: None,
        }
    }
}

impl ScenarioSeeds {
    pub(super) fn new(scenario: &str, seeds: &[u64]) -> Self {
        Self {
            scenario: scenario.to_owned(),
            seeds: seeds.iter().copied().map(format_seed).collect(),
        }
    }
}

impl ScenarioRow {
    fn new(name: String, tally: &Tally, musts: Vec<String>, scope: Scope) -> Self {
        let mut recoveries = tally.recoveries;
        for milestone in Milestone::ALL.into_iter().filter(|it| !scope.has_milestone(*it)) {
            recoveries[milestone as usize] = Recoveries::default();
        }
        Self {
            outage: SweepOutage::of(&name, tally),
            progress: ProgressCount::of(&tally.activity),
            catch_up: ProgressCount::of_catching_up(&tally.activity),
            name,
            runs: tally.runs,
            failed: tally.failed,
            verified: tally.verified,
            events: tally.events,
            simulated_ms: u64::try_from(tally.simulated_ns / 1_000_000).unwrap_or(u64::MAX),
            operations: scope.has_clients.then_some(tally.operations),
            unknown_outcomes: scope.has_clients.then_some(tally.unknown_outcomes),
            committed: tally.committed,
            digests: format!("{:#018x}", tally.digests),
            slowest_recovery: scope.filter_recovery(tally.slowest),
            slowest: tally.slowest.into_iter().max().unwrap_or(0),
            recoveries,
            faults: scope.filter_faults(Counts::of_faults(&tally.exposure)),
            faults_skipped: tally.exposure.skipped(),
            runs_with_fault: scope.filter_faults(Counts::of_faults(&tally.runs_with_fault)),
            situations: scope.filter_situations(Counts::of_situations(&tally.situations), &musts),
            runs_with_situation: scope.filter_situations(Counts::of_situations(&tally.runs_with_situation), &musts),
            musts,
        }
    }
}

impl Beyond {
    fn new(group: &Group, subjects: &[Subject]) -> Self {
        let subject = &*subjects[group.scenario].with_follow_up(group.follow_up.as_ref());
        Self {
            signature: group.failure.signature.clone(),
            scenario: subject.scenario.name.clone(),
            seed: group.seed.map(format_seed),
            replay: group.seed.map(|seed| subject.replay_of(seed, &group.failure)),
            run: ReplaySpec::of(subject),
        }
    }
}

impl Cost {
    fn new(total: &Tally, report: &SweepReport, jobs: usize) -> Self {
        let took = report.took();
        let wall_ms = took.wall_ms;
        let cpu_ms = took.cpu_ms.unwrap_or(wall_ms.saturating_mul(jobs as u64));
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
