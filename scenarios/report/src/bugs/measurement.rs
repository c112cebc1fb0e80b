//! The result of one measurement: as JSON, as text and as Markdown.

use crate::bugs::{format_quantile, seconds};
use crate::markdown;
use serde::Serialize;
use squall_base::names::BEHAVIOUR_CHANGED;
use squall_base::seed::format_seed;
use squall_base::text::layout::Layout;
use squall_base::text::style::{BAD, GOOD};
use squall_base::text::table::Table;
use squall_base::text::{counted, grouped, plural, span};
use squall_base::{TOOL, exit};
use squall_search::bugs::{BugReport, Finding, FinishedTrial, Plan, Quantile, median_of_medians};
use squall_search::explore::Strategy;
use squall_search::store::trials::micros;
use std::fmt::Write as _;

/// Formats the line that is printed when a trial ends.
pub fn describe_trial(ended: &FinishedTrial) -> String {
    let FinishedTrial {
        bug,
        range,
        blind,
        trial,
    } = ended;
    let cost = format!(
        "in {} run{}, {} s",
        grouped(trial.runs),
        plural(trial.runs),
        seconds(trial.cpu_us)
    );
    let blind = if *blind { ", blind" } else { "" };
    match &trial.found {
        Some(found) => format!(
            "{bug} range {range}{blind}: {} {cost}: {} {}  {}",
            if found.is_conformance() {
                BEHAVIOUR_CHANGED
            } else {
                "found"
            },
            found.scenario,
            if found.steered {
                "(steered)".to_owned()
            } else {
                format_seed(found.seed)
            },
            found.signature
        ),
        None => format!("{bug} range {range}{blind}: not found {cost}"),
    }
}

/// The JSON output of `squall bugs run`. Times are CPU time in microseconds. Seeds up to 2^53 are exact.
#[derive(Debug, Serialize)]
pub struct BugsResult {
    /// `squall-bugs/1`.
    schema: &'static str,
    tool: &'static str,
    /// The process exit code.
    pub exit_code: u8,
    interrupted: bool,
    /// The budget per trial, in microseconds.
    budget_us: u64,
    /// The budget per blind trial; null if there were none.
    blind_budget_us: Option<u64>,
    /// The limit of runs, if it ended a trial that had found nothing.
    #[serde(skip)]
    reached_runs: Option<u64>,
    ranges: u64,
    /// The strategy that chose the runs; null if they were chosen by scenario share.
    strategy: Option<Strategy>,
    scenarios: Vec<String>,
    /// The median of the harmful bugs' medians.
    cpu_us_median: Option<Quantile>,
    /// The statistics of each bug.
    pub bugs: Vec<BugRow>,
}

/// The statistics for one bug.
#[derive(Debug, Serialize)]
pub struct BugRow {
    /// The bug and its trials.
    #[serde(flatten)]
    pub report: BugReport,
    found: usize,
    /// The number of the trials in `found` that a conformance check ended.
    behaviour_changed: usize,
    found_blind: usize,
    client_visible: bool,
    runs_median: Option<Quantile>,
    runs_p90: Option<Quantile>,
    /// The median CPU time to detection.
    pub cpu_us_median: Option<Quantile>,
    cpu_us_p90: Option<Quantile>,
    blind_cpu_us_median: Option<Quantile>,
}

impl BugsResult {
    /// Builds the result of a measurement. `signal` is the exit code of the signal that ended it, if one did.
    pub fn new(plan: &Plan<'_>, reports: Vec<BugReport>, signal: Option<u8>, must_find: bool) -> Self {
        let bugs: Vec<BugRow> = reports.into_iter().map(BugRow::new).collect();
        let fooled = |row: &BugRow| !row.report.bug.is_harmful() && row.found + row.found_blind > 0;
        let missed = |row: &BugRow| must_find && row.report.bug.is_harmful() && row.found == 0;
        let mut trials = bugs
            .iter()
            .flat_map(|row| row.report.trials.iter().chain(&row.report.blind));
        let ran_out = trials.any(|trial| trial.found.is_none() && trial.runs >= plan.runs);
        Self {
            schema: "squall-bugs/1",
            tool: TOOL,
            exit_code: match signal {
                Some(code) => code,
                None if bugs.iter().any(fooled) => squall_run::verdict::FailureKind::Safety.exit_code(),
                None if bugs.iter().any(missed) => squall_run::verdict::FailureKind::Inconclusive.exit_code(),
                None => exit::PASSED,
            },
            interrupted: signal.is_some(),
            budget_us: micros(plan.budget),
            blind_budget_us: plan.blind.then(|| micros(plan.blind_budget)),
            reached_runs: ran_out.then_some(plan.runs),
            ranges: plan.ranges,
            strategy: plan.strategy,
            cpu_us_median: median_of_medians(
                bugs.iter()
                    .filter(|row| row.report.bug.is_harmful())
                    .map(|row| &row.report),
            ),
            scenarios: plan.scenarios.iter().map(|scenario| scenario.name.clone()).collect(),
            bugs,
        }
    }

    /// Renders the result for the terminal.
    pub fn text(&self, layout: Layout) -> String {
        let mut table = Table::new(2, HEAD);
        self.bugs.iter().for_each(|row| table.row(row.cells()));
        let verdict = match self.exit_code {
            _ if self.interrupted => format!("{BAD}INTERRUPTED{BAD:#} "),
            exit::PASSED => format!("{GOOD}DONE{GOOD:#} "),
            _ => format!("{BAD}FAIL{BAD:#} "),
        };
        let summary = layout.fit(&format!("{verdict}{}\n", self.summary()), 5);
        format!("{}\n{summary}", table.text())
    }

    /// Renders the result as Markdown.
    pub fn markdown(&self) -> String {
        let mut text = format!("| {} |\n|", HEAD.join(" | "));
        for (column, _) in HEAD.iter().enumerate() {
            text += if (2..8).contains(&column) { "---:|" } else { "---|" };
        }
        for row in &self.bugs {
            let _ = write!(text, "\n{}", markdown::row(&row.cells()));
        }
        format!("{text}\n\n{}\n", markdown::inline(&self.summary()))
    }

    /// Sums up the measurement in one sentence. A trial that a conformance check ended counts in none of its scores.
    pub fn summary(&self) -> String {
        let harmful = || self.bugs.iter().filter(|row| row.report.bug.is_harmful());
        let ids =
            |of: &dyn Fn(&&BugRow) -> bool| harmful().filter(of).map(|row| row.report.bug.id).collect::<Vec<&str>>();
        // An interruption can leave bugs with no trials at all.
        let untried = ids(&|row| row.report.trials.is_empty());
        let missed = ids(&|row| row.found == 0 && !row.report.trials.is_empty());
        let changed = ids(&|row| row.found > 0 && row.found == row.behaviour_changed);
        let all = harmful().count();
        let found = all - missed.len() - untried.len() - changed.len();
        let controls = self.bugs.len() - all;
        let scored: Vec<BugReport> = harmful().map(|row| row.report.censor_changes()).collect();
        let within = |limit: u64| scored.iter().filter(|report| is_found_within(report, limit)).count();
        let mut text = format!(
            "{found} of {} found in {} of {} CPU",
            counted(all as u64, "bug"),
            counted(self.ranges, "trial"),
            span(u128::from(self.budget_us) * 1000),
        );
        if let Some(runs) = self.reached_runs {
            let _ = write!(text, " or {}", counted(runs, "run"));
        }
        if self.ranges > 1 {
            let _ = write!(text, ", {} in most trials", within(self.budget_us.saturating_mul(2)));
        }
        if self.cpu_us_median.is_some() {
            let median = format_quantile(median_of_medians(&scored), seconds);
            let _ = write!(
                text,
                "; the median bug took {median} CPU-s, and {} took under 0.2",
                within(200_000)
            );
        }
        if let Some(blind) = self.blind_budget_us {
            let seen = harmful().filter(|row| row.found_blind > 0).count();
            let _ = write!(
                text,
                "; {seen} found within {} by blind trials",
                span(u128::from(blind) * 1000)
            );
            let outages = harmful().filter(|row| row.report.is_only_an_outage()).count();
            if outages > 0 {
                let _ = write!(text, " ({outages} of them only as an outage)");
            }
        }
        if !changed.is_empty() {
            let ids = changed.join(" ");
            let _ = write!(text, "; only {BEHAVIOUR_CHANGED} (--generic-only searches on): {ids}");
        }
        if !missed.is_empty() {
            let _ = write!(text, "; not found: {}", missed.join(" "));
        }
        if !untried.is_empty() {
            let _ = write!(text, "; not tried: {}", untried.join(" "));
        }
        if controls > 0 {
            let fired = self
                .bugs
                .iter()
                .filter(|row| !row.report.bug.is_harmful() && row.found + row.found_blind > 0)
                .count();
            let _ = write!(text, "; {fired} of {controls} controls fired");
        }
        text
    }
}

const HEAD: [&str; 11] = [
    "bug",
    "name",
    "found",
    "runs",
    "p90",
    "CPU s",
    "p90",
    "blind",
    "blind s",
    "found by",
    "first oracle",
];

/// Returns whether the bug was found in most ranges, with a median time below `limit` microseconds.
fn is_found_within(report: &BugReport, limit: u64) -> bool {
    matches!(report.cpu_us(50), Some(Quantile::Exactly(us)) if us < limit)
}

impl BugRow {
    fn new(report: BugReport) -> Self {
        Self {
            found: report.times_found(),
            behaviour_changed: report.times_changed(),
            found_blind: report.times_found_blind(),
            client_visible: report.is_visible(),
            runs_median: report.runs(50),
            runs_p90: report.runs(90),
            cpu_us_median: report.cpu_us(50),
            cpu_us_p90: report.cpu_us(90),
            blind_cpu_us_median: report.blind_cpu_us(50),
            report,
        }
    }

    fn cells(&self) -> Vec<String> {
        let times = |found, of: usize| {
            if of == 0 {
                "–".to_owned()
            } else {
                format!("{found}/{of}")
            }
        };
        let count = |quantile: Option<Quantile>| format_quantile(quantile, grouped);
        let seconds = |quantile| format_quantile(quantile, seconds);
        let typical = self.report.typical();
        let mut oracle = typical.map_or("–", |finding| finding.property.as_str()).to_owned();
        if typical.is_some_and(Finding::is_conformance) {
            let _ = write!(oracle, " ({BEHAVIOUR_CHANGED})");
        }
        if self.client_visible {
            oracle += "; clients notice";
        }
        vec![
            self.report.bug.id.to_owned(),
            self.report.bug.name.to_owned(),
            times(self.found, self.report.trials.len()),
            count(self.runs_median),
            count(self.runs_p90),
            seconds(self.cpu_us_median),
            seconds(self.cpu_us_p90),
            times(self.found_blind, self.report.blind.len()),
            seconds(self.blind_cpu_us_median),
            typical.map_or("–", |finding| finding.scenario.as_str()).to_owned(),
            oracle,
        ]
    }
}
