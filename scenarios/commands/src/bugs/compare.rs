//! `squall bugs compare` and `squall bugs ablate`: compares whole measurements at equal CPU time.

use crate::bugs::measuring::{self, MeasurementArgs};
use crate::error::Done;
use crate::parse;
use crate::terminal::options::{Global, OutputFormat};
use crate::terminal::output::{self, layout};
use crate::terminal::signals::{self, interruption};
use clap::Args;
use squall_report::bugs::comparison::{Column, ComparisonResult};
use squall_run::system::PlantedBug;
use squall_scenario::scenario::Scenario;
use squall_search::bugs::{ABLATIONS, Ablation, BugReport, Plan, measure};
use squall_search::explore::Strategy;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

/// Arguments of `squall bugs compare`.
#[derive(Args, Debug)]
pub(crate) struct CompareArgs {
    #[command(flatten)]
    effort: MeasurementArgs,
    /// CPU time per strategy, bug and seed range
    #[arg(long, value_name = "TIME", default_value = "10s", value_parser = parse::parse_time)]
    budget: Duration,
    /// Number of disjoint seed ranges
    #[arg(long, value_name = "N", default_value_t = 3, value_parser = clap::value_parser!(u64).range(1..=1000))]
    ranges: u64,
}

/// Arguments of `squall bugs ablate`.
#[derive(Args, Debug)]
pub(crate) struct AblateArgs {
    #[command(flatten)]
    effort: MeasurementArgs,
    /// CPU time per ablation, bug and seed range
    #[arg(long, value_name = "TIME", default_value = "5s", value_parser = parse::parse_time)]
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
pub(crate) fn compare(args: &CompareArgs, global: &Global) -> Done {
    let of = |strategy: Strategy| MeasuredVariant {
        name: strategy.name(),
        about: strategy.about(),
        strategy: Some(strategy),
        ablation: None,
    };
    let scenarios = args.effort.scenarios(global)?;
    let variants: Vec<MeasuredVariant> = Strategy::ALL.into_iter().map(of).collect();
    measure_variants(&args.effort, &scenarios, args.budget, args.ranges, &variants, global)
}

/// Runs `squall bugs ablate`.
pub(crate) fn ablate(args: &AblateArgs, global: &Global) -> Done {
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
    let scenarios = args.effort.scenarios(global)?;
    measure_variants(&args.effort, &scenarios, args.budget, args.ranges, &variants, global)
}

fn measure_variants(
    effort: &MeasurementArgs,
    scenarios: &[Scenario],
    budget: Duration,
    ranges: u64,
    variants: &[MeasuredVariant],
    global: &Global,
) -> Done {
    let harmful = |bug: &&'static PlantedBug| bug.is_harmful();
    let bugs: Vec<&'static PlantedBug> = measuring::choose_bugs(effort, global)?
        .into_iter()
        .filter(harmful)
        .collect();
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
        columns.push(Column::new(
            variant.name,
            variant.about,
            measure_column(&plan, &interrupted, global),
        ));
    }
    let signal = interrupted.load(Ordering::Relaxed).then(signals::exit_code);
    let result = ComparisonResult::new(scenarios, budget, ranges, columns, signal);
    match global.format {
        OutputFormat::Markdown => output::result(global, &result, || result.markdown())?,
        _ => output::result(global, &result, || result.text(layout()))?,
    }
    Ok(result.exit_code)
}

fn measure_column(plan: &Plan<'_>, interrupted: &AtomicBool, global: &Global) -> Vec<BugReport> {
    let bar = measuring::create_bar(global);
    let reports = measure(plan, interrupted, |progress| {
        measuring::show_progress(bar.as_ref(), progress);
    });
    if let Some(bar) = bar {
        bar.finish_and_clear();
    }
    reports
}
