//! Several measurements side by side: as JSON, as text and as Markdown.

use crate::bugs::{format_quantile, seconds};
use crate::markdown;
use serde::Serialize;
use squall_base::text::layout::Layout;
use squall_base::text::table::Table;
use squall_base::text::{counted, span, wrapped};
use squall_base::{TOOL, exit};
use squall_scenario::scenario::Scenario;
use squall_search::bugs::{BugReport, Quantile, median_of_medians};
use squall_search::store::trials;
use std::fmt::Write as _;
use std::time::Duration;

/// The JSON output of `squall bugs compare` and `squall bugs ablate`. Times are CPU time in microseconds.
#[derive(Debug, Serialize)]
pub struct ComparisonResult {
    /// `squall-bugs-comparison/1`.
    schema: &'static str,
    tool: &'static str,
    /// The process exit code.
    pub exit_code: u8,
    interrupted: bool,
    budget_us: u64,
    ranges: u64,
    scenarios: Vec<String>,
    columns: Vec<Column>,
}

/// The results for one variant.
#[derive(Debug, Serialize)]
pub struct Column {
    name: &'static str,
    about: &'static str,
    /// The number of trials that found their bug.
    detections: usize,
    trials: usize,
    /// The number of bugs found in at least one trial.
    found: usize,
    cpu_us_median: Option<Quantile>,
    bugs: Vec<BugReport>,
    /// The same, without what only a conformance check noticed.
    #[serde(skip)]
    scored: Vec<BugReport>,
}

impl Column {
    /// Sums up the trials of the variant with this name and description. A change in behaviour is no detection.
    pub fn new(name: &'static str, about: &'static str, bugs: Vec<BugReport>) -> Self {
        let scored: Vec<BugReport> = bugs.iter().map(BugReport::censor_changes).collect();
        Self {
            name,
            about,
            detections: scored.iter().map(BugReport::times_found).sum(),
            trials: bugs.iter().map(|bug| bug.trials.len()).sum(),
            found: scored.iter().filter(|bug| bug.times_found() > 0).count(),
            cpu_us_median: median_of_medians(&scored),
            bugs,
            scored,
        }
    }

    /// Returns the bugs that `other` found and this measurement missed.
    fn lost(&self, other: &Self) -> Vec<&'static str> {
        let pairs = other.scored.iter().zip(&self.scored);
        let lost = pairs.filter(|(there, here)| there.times_found() > 0 && here.times_found() == 0);
        lost.map(|(there, _)| there.bug.id).collect()
    }
}

const HEAD: [&str; 6] = [
    "variant",
    "what it is",
    "bugs found",
    "detections",
    "median CPU s",
    "lost",
];

impl ComparisonResult {
    /// Builds the result. `signal` is the exit code of the signal that ended the measurements, if one did.
    pub fn new(
        scenarios: &[Scenario],
        budget: Duration,
        ranges: u64,
        columns: Vec<Column>,
        signal: Option<u8>,
    ) -> Self {
        Self {
            schema: "squall-bugs-comparison/1",
            tool: TOOL,
            exit_code: signal.unwrap_or(exit::PASSED),
            interrupted: signal.is_some(),
            budget_us: trials::micros(budget),
            ranges,
            scenarios: scenarios.iter().map(|scenario| scenario.name.clone()).collect(),
            columns,
        }
    }

    fn cells(&self, column: &Column) -> [String; 6] {
        let best = self.columns.iter().max_by_key(|column| column.found);
        let lost = best.map_or_else(Vec::new, |best| column.lost(best));
        [
            column.name.to_owned(),
            column.about.to_owned(),
            format!("{}/{}", column.found, column.bugs.len()),
            format!("{}/{}", column.detections, column.trials),
            format_quantile(column.cpu_us_median, seconds),
            lost.join(" "),
        ]
    }

    /// Renders the result for the terminal.
    pub fn text(&self, layout: Layout) -> String {
        let mut table = Table::new(2, HEAD);
        for column in &self.columns {
            let [name, about, found, detections, median, lost] = self.cells(column);
            let mut lines = wrapped(&lost, layout.width / 2).into_iter();
            let first = lines.next().unwrap_or_default();
            table.row([name, about, found, detections, median, first]);
            for line in lines {
                table.row(["", "", "", "", "", line.as_str()]);
            }
        }
        format!("{}\n{}\n", table.text(), self.summary())
    }

    /// Renders the result as Markdown.
    pub fn markdown(&self) -> String {
        let mut text = format!("| {} |\n|---|---|---:|---:|---:|---|", HEAD.join(" | "));
        for column in &self.columns {
            let _ = write!(text, "\n{}", markdown::row(&self.cells(column)));
        }
        let _ = write!(text, "\n\n{}\n\n{}", self.summary(), self.each());
        text
    }

    /// Renders a table of each bug's median in each measurement.
    fn each(&self) -> String {
        let names: Vec<&str> = self.columns.iter().map(|column| column.name).collect();
        let mut text = format!("| bug | name | {} |\n|---|---|", names.join(" | "));
        text += &"---:|".repeat(names.len());
        for (place, bug) in self
            .columns
            .first()
            .map_or(&[][..], |column| &column.bugs)
            .iter()
            .enumerate()
        {
            let median = |column: &Column| format_quantile(column.scored[place].cpu_us(50), seconds);
            let medians: Vec<String> = self.columns.iter().map(median).collect();
            let _ = write!(
                text,
                "\n{} {} |",
                markdown::row(&[bug.bug.id, bug.bug.name]),
                medians.join(" | ")
            );
        }
        text + "\n"
    }

    fn summary(&self) -> String {
        format!(
            "Each bug had {} of {} CPU. The median is over all bugs, with undetected ones ranked last. A row has lost \
             the bugs that it missed and the best row found.",
            counted(self.ranges, "trial"),
            span(u128::from(self.budget_us) * 1000),
        )
    }
}
