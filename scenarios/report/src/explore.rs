//! The result of `squall explore`.

use crate::cut::UnfinishedRow;
use crate::unchecked::Unchecked;
use serde::Serialize;
use squall_base::seed::format_seed;
use squall_base::shell::quote;
use squall_base::text::style::{BAD, GOOD};
use squall_base::text::{counted, grouped, span};
use squall_base::{TOOL, exit, program};
use squall_engine::verdict::{Failure, FailureKind};
use squall_search::explore::{Exploration, ExplorationReport, Strategy};
use std::fmt::Write as _;
use std::path::{Path, PathBuf};

/// The JSON output of `squall explore`.
#[derive(Debug, Serialize)]
pub struct ExploreResult {
    /// `squall-explore/2`.
    schema: &'static str,
    tool: &'static str,
    /// The exit code of the command.
    pub exit_code: u8,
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
    format!("{} {verb} {}", program::name(), quote(&capsule.to_string_lossy()))
}

impl ExploreResult {
    /// Sums up a search. `signal_code` is the exit code if it was interrupted.
    pub fn new(
        exploration: &Exploration<'_>,
        report: &ExplorationReport,
        failures: Vec<ExploreFailure>,
        unfinished: Vec<UnfinishedRow>,
        signal_code: u8,
    ) -> Self {
        let gravest = failures.iter().map(|failed| failed.failure.kind).max();
        Self {
            schema: "squall-explore/2",
            not_exercised: Vec::new(),
            scenarios_not_run: 0,
            warnings: Vec::new(),
            unchecked: Unchecked::new(exploration.scenarios),
            tool: TOOL,
            exit_code: match gravest {
                _ if report.interrupted => signal_code,
                Some(kind) => kind.exit_code(),
                None if UnfinishedRow::spoil_pass(&unfinished, report.runs) => FailureKind::Inconclusive.exit_code(),
                None => exit::PASSED,
            },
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

    /// Adds what a search that has found nothing left undone. Any of the `omissions` makes it inconclusive.
    pub fn with_omissions(mut self, omissions: Vec<Failure>, scenarios_not_run: usize) -> Self {
        if self.exit_code == exit::PASSED {
            if !omissions.is_empty() {
                self.exit_code = FailureKind::Inconclusive.exit_code();
            }
            self.not_exercised = omissions;
            self.scenarios_not_run = scenarios_not_run;
        }
        self
    }

    /// Renders the failures, the totals and the verdict.
    pub fn text(&self) -> String {
        let mut text = String::new();
        for failed in &self.failures {
            let _ = writeln!(text, "{BAD}FAIL{BAD:#} {}  {}", failed.scenario, failed.failure);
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
                "{BAD}INCONCLUSIVE{BAD:#} {}\n     {}",
                omission.signature, omission.message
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
        let (failed, runs) = (grouped(self.failed), counted(self.runs, "run"));
        let mut verdict = match self.exit_code {
            _ if self.interrupted => format!("{BAD}INTERRUPTED{BAD:#} after {runs}, {failed} failed"),
            exit::PASSED => format!("{GOOD}PASS{GOOD:#} {failed} of {runs} failed"),
            _ if self.failed == 0 => format!("{BAD}INCOMPLETE{BAD:#} {runs}, none failed"),
            _ => format!("{BAD}FAIL{BAD:#} {failed} of {runs} failed"),
        };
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
