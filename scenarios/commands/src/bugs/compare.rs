//! `squall bugs compare` and `squall bugs ablate`: compares whole measurements at equal CPU time.

use super::super::output::{self, Table, width, wrapped};
use super::super::signals::{self, interruption};
use super::super::{Done, Global, OutputFormat, exit, seed};
use super::{MeasurementArgs, bar, chosen, seconds, shown, text_of};
use clap::Args;
use serde::Serialize;
use squall_base::TOOL;
use squall_engine::scenario::Scenario;
use squall_engine::system::PlantedBug;
use squall_search::bugs::{ABLATIONS, Ablation, BugReport, Plan, Quantile, measure, median_of_medians};
use squall_search::explore::Strategy;
use std::fmt::Write;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

/// Arguments of `squall bugs compare`.
#[derive(Args, Debug)]
pub struct CompareArgs {
    #[command(flatten)]
    effort: MeasurementArgs,
    /// CPU time per strategy, bug and seed range
    #[arg(long, value_name = "TIME", default_value = "10s", value_parser = seed::parse_time)]
    budget: Duration,
    /// Number of disjoint seed ranges
    #[arg(long, value_name = "N", default_value_t = 3, value_parser = clap::value_parser!(u64).range(1..=1000))]
    ranges: u64,
}

/// Arguments of `squall bugs ablate`.
#[derive(Args, Debug)]
pub struct AblateArgs {
    #[command(flatten)]
    effort: MeasurementArgs,
    /// CPU time per ablation, bug and seed range
    #[arg(long, value_name = "TIME", default_value = "5s", value_parser = seed::parse_time)]
    budget: Duration,
    /// Number of disjoint seed ranges
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u64).range(1..=1000))]
    ranges: u64,
}

/// The configuration measured in one column.
struct MeasuredVariant {
    name: &'static str,
    about: &'static str,
    strategy: Option<Strategy>,
    ablation: Option<&'static Ablation>,
}

/// Runs `squall bugs compare`.
pub fn compare(args: &CompareArgs, global: &Global) -> Done {
    let of = |strategy: Strategy| MeasuredVariant {
        name: strategy.name(),
        about: strategy.about(),
        strategy: Some(strategy),
        ablation: None,
    };
    let scenarios = args.effort.scenarios()?;
    let variants: Vec<MeasuredVariant> = Strategy::ALL.into_iter().map(of).collect();
    measured(&args.effort, &scenarios, (args.budget, args.ranges), &variants, global)
}

/// Runs `squall bugs ablate`.
pub fn ablate(args: &AblateArgs, global: &Global) -> Done {
    let whole = MeasuredVariant {
        name: "nothing",
        about: "the whole harness",
        strategy: None,
        ablation: None,
    };
    let without = ABLATIONS.iter().map(|ablation| MeasuredVariant {
        name: ablation.name,
        about: ablation.about,
        strategy: None,
        ablation: Some(ablation),
    });
    let variants: Vec<MeasuredVariant> = [whole].into_iter().chain(without).collect();
    let scenarios = args.effort.scenarios()?;
    measured(&args.effort, &scenarios, (args.budget, args.ranges), &variants, global)
}

fn measured(
    effort: &MeasurementArgs,
    scenarios: &[Scenario],
    (budget, ranges): (Duration, u64),
    variants: &[MeasuredVariant],
    global: &Global,
) -> Done {
    let harmful = |bug: &&'static PlantedBug| bug.is_harmful();
    let bugs: Vec<&'static PlantedBug> = chosen(effort)?.into_iter().filter(harmful).collect();
    let interrupted = interruption();
    let mut columns = Vec::new();
    for variant in variants {
        let plan = Plan {
            bugs: &bugs,
            scenarios,
            strategy: variant.strategy,
            ablation: variant.ablation,
            budget,
            blind_budget: budget,
            runs: effort.runs,
            ranges,
            first_range: effort.first_range,
            blind: false,
            jobs: effort.jobs(),
        };
        columns.push(Column::new(variant, column(&plan, &interrupted, global)));
    }
    let interrupted = interrupted.load(Ordering::Relaxed);
    let result = ComparisonResult {
        schema: "squall-bugs-comparison/1",
        tool: TOOL,
        exit_code: if interrupted {
            signals::exit_code()
        } else {
            exit::PASSED
        },
        interrupted,
        budget_us: u64::try_from(budget.as_micros()).unwrap_or(u64::MAX),
        ranges,
        scenarios: scenarios.iter().map(|scenario| scenario.name.clone()).collect(),
        columns,
    };
    match global.format {
        OutputFormat::Markdown => output::result(global, &result, || result.markdown())?,
        _ => output::result(global, &result, || result.text())?,
    }
    Ok(result.exit_code)
}

fn column(plan: &Plan<'_>, interrupted: &AtomicBool, global: &Global) -> Vec<BugReport> {
    let bar = bar(global);
    let reports = measure(plan, interrupted, |progress| shown(bar.as_ref(), progress));
    if let Some(bar) = bar {
        bar.finish_and_clear();
    }
    reports
}

/// The JSON output of both commands. Times are CPU time in microseconds.
#[derive(Debug, Serialize)]
struct ComparisonResult {
    /// `squall-bugs-comparison/1`.
    schema: &'static str,
    tool: &'static str,
    exit_code: u8,
    interrupted: bool,
    budget_us: u64,
    ranges: u64,
    scenarios: Vec<String>,
    columns: Vec<Column>,
}

/// The results for one variant.
#[derive(Debug, Serialize)]
struct Column {
    name: &'static str,
    about: &'static str,
    /// The number of trials that found their bug.
    detections: usize,
    trials: usize,
    /// The number of bugs found in at least one trial.
    found: usize,
    cpu_us_median: Option<Quantile>,
    bugs: Vec<BugReport>,
}

impl Column {
    fn new(variant: &MeasuredVariant, bugs: Vec<BugReport>) -> Self {
        Self {
            name: variant.name,
            about: variant.about,
            detections: bugs.iter().map(BugReport::times_found).sum(),
            trials: bugs.iter().map(|bug| bug.trials.len()).sum(),
            found: bugs.iter().filter(|bug| bug.times_found() > 0).count(),
            cpu_us_median: median_of_medians(&bugs),
            bugs,
        }
    }

    /// Returns the bugs that `other` found and this measurement missed.
    fn lost(&self, other: &Self) -> Vec<&'static str> {
        let pairs = other.bugs.iter().zip(&self.bugs);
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
    fn cells(&self, column: &Column) -> [String; 6] {
        let best = self.columns.iter().max_by_key(|column| column.found);
        let lost = best.map_or_else(Vec::new, |best| column.lost(best));
        [
            column.name.to_owned(),
            column.about.to_owned(),
            format!("{}/{}", column.found, column.bugs.len()),
            format!("{}/{}", column.detections, column.trials),
            text_of(column.cpu_us_median, seconds),
            lost.join(" "),
        ]
    }

    fn text(&self) -> String {
        let mut table = Table::new(2, HEAD);
        for column in &self.columns {
            let [name, about, found, detections, median, lost] = self.cells(column);
            let mut lines = wrapped(&lost, width() / 2).into_iter();
            let first = lines.next().unwrap_or_default();
            table.row([name, about, found, detections, median, first]);
            for line in lines {
                table.row(["", "", "", "", "", line.as_str()]);
            }
        }
        format!("{}\n{}\n", table.text(), self.summary())
    }

    fn markdown(&self) -> String {
        let mut text = format!("| {} |\n|---|---|---:|---:|---:|---|", HEAD.join(" | "));
        for column in &self.columns {
            let _ = write!(text, "\n| {} |", self.cells(column).join(" | "));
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
            let median = |column: &Column| text_of(column.bugs[place].cpu_us(50), seconds);
            let medians: Vec<String> = self.columns.iter().map(median).collect();
            let _ = write!(
                text,
                "\n| {} | {} | {} |",
                bug.bug.id,
                bug.bug.name,
                medians.join(" | ")
            );
        }
        text + "\n"
    }

    fn summary(&self) -> String {
        format!(
            "Each bug had {} of {} CPU. The median is over all bugs, with undetected ones ranked last. A row has lost \
             the bugs that it missed and the best row found.",
            output::counted(self.ranges, "trial"),
            output::span(u128::from(self.budget_us) * 1000),
        )
    }
}
