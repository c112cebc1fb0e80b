//! The result of `squall explore`.

use crate::cut::UnfinishedRow;
use crate::headline::{headline, headline_of};
use crate::unchecked::Unchecked;
use serde::Serialize;
use squall_base::TOOL;
use squall_base::seed::format_seed;
use squall_base::text::{counted, grouped, span};
use squall_engine::internal::judge::{Doubt, Evidence, Judgement, Policy, judge};
use squall_run::verdict::Failure;
use squall_search::explore::{Exploration, ExplorationReport, Strategy};
use std::fmt::Write as _;
use std::path::{Path, PathBuf};

/// The JSON output of `squall explore`.
#[derive(Debug, Serialize)]
pub struct ExploreResult {
    /// `squall-explore/2`.
    schema: &'static str,
    tool: &'static str,
    /// `pass`, `fail`, `incomplete` or `interrupted`.
    verdict: &'static str,
    /// The exit code of the command.
    exit_code: u8,
    /// What those two, and the headline, are taken from.
    #[serde(skip)]
    pub judgement: Judgement,
    interrupted: bool,
    strategy: Strategy,
    seed: String,
    runs: u64,
    /// The number of runs that a seed alone does not reproduce.
    steered: u64,
    /// The number of distinct situations, orders of two situations, and shapes of the cluster.
    states: usize,
    events: u64,
    failed: u64,
    wall_ns: u128,
    cpu_ns: Option<u128>,
    failures: Vec<ExploreFailure>,
    /// The runs that a signal or `--time` cut off.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    unfinished: Vec<UnfinishedRow>,
    /// What was never exercised, if no run failed.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    not_exercised: Vec<Failure>,
    #[serde(skip)]
    scenarios_not_run: usize,
    /// The warnings that were printed before the first run.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
    /// The properties that at least one scenario left out.
    #[serde(skip_serializing_if = "Unchecked::is_empty")]
    unchecked: Unchecked,
}

/// All failures of one signature.
#[derive(Debug, Serialize)]
pub struct ExploreFailure {
    /// The first of them.
    pub failure: Failure,
    /// The number of runs that failed so.
    pub count: u64,
    /// The number of the first run that failed so, from 1.
    pub run: u64,
    /// The scenario of that run.
    pub scenario: String,
    /// Its seed, which alone does not reproduce a steered run.
    pub seed: String,
    /// The capsule of the run, unless it could not be written.
    pub capsule: Option<PathBuf>,
    /// The command line that repeats the run.
    pub replay: String,
}

/// Returns the command line that applies `verb` to a capsule.
pub fn format_command(verb: &str, capsule: &Path) -> String {
    squall_search::subject::format_command(verb, &capsule.to_string_lossy())
}

impl ExploreResult {
    /// Judges a search, and sums it up. `signal_code` is the exit code if it was interrupted.
    pub fn new(
        exploration: &Exploration<'_>,
        report: &ExplorationReport,
        failures: Vec<ExploreFailure>,
        unfinished: Vec<UnfinishedRow>,
        signal_code: u8,
    ) -> Self {
        let mut evidence = Evidence::of(exploration.scenarios, &report.plain_tallies);
        for failed in &failures {
            evidence.add_failure(&failed.failure);
        }
        evidence.unfinished = unfinished.iter().map(UnfinishedRow::assess).collect();
        evidence.signal = report.interrupted.then_some(signal_code);
        let judgement = judge(&evidence, Policy::Search);
        // After a failure, what the search has left undone is of no interest.
        let has_found_nothing = failures.is_empty() && !report.interrupted;
        Self {
            schema: "squall-explore/2",
            not_exercised: if has_found_nothing {
                report.omissions.clone()
            } else {
                Vec::new()
            },
            scenarios_not_run: if has_found_nothing { report.scenarios_not_run } else { 0 },
            warnings: Vec::new(),
            unchecked: Unchecked::new(exploration.scenarios),
            tool: TOOL,
            verdict: judgement.status(),
            exit_code: judgement.exit_code(),
            judgement,
            interrupted: report.interrupted,
            strategy: exploration.strategy,
            seed: format_seed(exploration.seed),
            runs: report.runs,
            steered: report.steered,
            states: report.states,
            events: report.events,
            failed: report.failed,
            wall_ns: report.wall.as_nanos(),
            cpu_ns: report.cpu.map(|cpu| cpu.as_nanos()),
            failures,
            unfinished,
        }
    }

    /// Renders the failures, the totals and the verdict.
    pub fn text(&self) -> String {
        let mut text = String::new();
        for failed in &self.failures {
            let _ = writeln!(
                text,
                "{} {}  {}",
                headline_of(&failed.failure),
                failed.scenario,
                failed.failure
            );
            let _ = writeln!(text, "     {}: {}", failed.failure.label(), failed.failure.message);
            let _ = writeln!(text, "     runs:   {} with this signature", grouped(failed.count));
            if let Some(capsule) = &failed.capsule {
                let _ = writeln!(text, "     shrink: {}", format_command("shrink", capsule));
                let _ = writeln!(text, "     show:   {}", format_command("explain", capsule));
            }
            let _ = writeln!(text, "     replay: {}\n", failed.replay);
        }
        for omission in &self.not_exercised {
            let _ = writeln!(
                text,
                "{} {}\n     {}",
                headline_of(omission),
                omission.signature,
                omission.message
            );
        }
        text.extend(self.unfinished.iter().map(UnfinishedRow::text));
        let _ = write!(
            text,
            "{}: {} abstract states",
            self.strategy.name(),
            grouped(self.states as u64)
        );
        let cpu = self
            .cpu_ns
            .map_or_else(String::new, |cpu| format!(", {} CPU", span(cpu)));
        let _ = writeln!(
            text,
            "; {} of {} runs steered by the search\n{} wall{cpu}, {} events",
            grouped(self.steered),
            grouped(self.runs),
            span(self.wall_ns),
            grouped(self.events)
        );
        let _ = writeln!(text, "{}", self.verdict_line());
        text
    }

    /// Renders the verdict alone.
    pub fn verdict_line(&self) -> String {
        let failed = grouped(self.failed);
        let runs = counted(self.runs, "run");
        let reason = match self.judgement {
            Judgement::Passed => runs,
            Judgement::Interrupted(_) => format!("after {runs}, {failed} failed"),
            Judgement::Inconclusive(Doubt::RunWithoutVerdict) => format!("{failed} of {runs} ended without a verdict"),
            Judgement::Inconclusive(_) => format!("{runs}, none failed"),
            _ => format!("{failed} of {runs} failed"),
        };
        let mut verdict = format!("{} {reason}", headline(self.judgement));
        // A search chooses its scenarios by chance, so leaving some out is no reason to be inconclusive.
        if self.scenarios_not_run > 0 {
            let _ = write!(
                verdict,
                "; {} had no run",
                counted(self.scenarios_not_run as u64, "scenario")
            );
        }
        verdict + &self.unchecked.clause() + &UnfinishedRow::summarize(&self.unfinished)
    }
}
