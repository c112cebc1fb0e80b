//! `squall bugs run`: how long it takes to find each planted bug.

use crate::bugs::measuring::{self, MeasurementArgs};
use crate::error::Done;
use crate::parse;
use crate::shared::args;
use crate::terminal::options::{Global, OutputFormat};
use crate::terminal::output::{self, layout};
use crate::terminal::progress;
use crate::terminal::signals::{self, interruption};
use clap::Args;
use squall_base::notices::attempt;
use squall_base::text::counted;
use squall_report::bugs::chart;
use squall_report::bugs::measurement::{BugsResult, describe_trial};
use squall_run::verdict::{Failure, FailureKind};
use squall_search::bugs::{Finding, FinishedTrial, Plan, TrialProgress, resume};
use squall_search::explore::Strategy;
use squall_search::store::draft::Draft;
use squall_search::store::trials::Trials;
use squall_search::subject::Subject;
use std::path::PathBuf;
use std::sync::atomic::Ordering;
use std::time::Duration;

/// Arguments of `squall bugs run`.
#[derive(Args, Debug)]
pub(crate) struct BugsRunArgs {
    #[command(flatten)]
    effort: MeasurementArgs,
    /// CPU time per trial. Each bug gets two trials per seed range: one checks all properties, and a blind one
    /// only the clients' history, their service after the faults, and panics
    #[arg(long, value_name = "TIME", default_value = "120s", value_parser = parse::parse_time)]
    budget: Duration,
    /// CPU time per blind trial, which checks only what clients see (default: same as --budget)
    #[arg(long, value_name = "TIME", value_parser = parse::parse_time)]
    blind_budget: Option<Duration>,
    /// Number of disjoint seed ranges
    #[arg(long, value_name = "N", default_value_t = 5, value_parser = clap::value_parser!(u64).range(1..=1000))]
    ranges: u64,
    /// Choose runs as `squall explore` does, instead of by scenario share
    #[arg(long, value_name = "STRATEGY", value_parser = args::parse_strategy)]
    strategy: Option<Strategy>,
    /// Skip the blind trials, which check only what clients see
    #[arg(long)]
    no_blind: bool,
    /// Exit with 98 if any bug is never found
    #[arg(long)]
    must_find: bool,
    /// Append each trial to this file as soon as it ends, as one line of JSON
    #[arg(long, value_name = "FILE")]
    out: Option<PathBuf>,
    /// Resume the measurement recorded in this file; the other arguments must be the same
    #[arg(long, value_name = "FILE", conflicts_with = "out")]
    resume: Option<PathBuf>,
    /// Write a bar chart
    #[arg(long, value_name = "FILE")]
    svg: Option<PathBuf>,
}

/// Prints the run that was stuck in a trial.
fn tell_stuck(global: &Global, subjects: &[Subject], ended: &FinishedTrial, failure: &Failure) {
    let Some(found) = &ended.trial.found else { return };
    let subject = subjects.iter().find(|subject| subject.scenario.name == found.scenario);
    let replay = match subject.filter(|_| !found.steered) {
        Some(subject) => format!("{} --bug {}", subject.replay_line(found.seed), ended.bug),
        None => "none: a search steered the run; the same measurement finds it again".to_owned(),
    };
    output::found(global, Some(found.seed), &found.scenario, failure, &replay);
}

/// Warns of a run that fails without any planted bug.
fn tell_unrelated(subjects: &[Subject], finding: &Finding) {
    let subject = subjects
        .iter()
        .find(|subject| subject.scenario.name == finding.scenario);
    let replay = subject
        .filter(|_| !finding.steered)
        .map(|subject| subject.replay_line(finding.seed));
    output::warn(&format_args!(
        "{} fails with {} without any planted bug, so such runs do not count{}",
        finding.scenario,
        finding.signature,
        replay.map_or_else(String::new, |line| format!("; replay: {line}"))
    ));
}

/// Runs `squall bugs run`.
pub(crate) fn run(args: &BugsRunArgs, global: &Global) -> Done {
    let bugs = measuring::choose_bugs(&args.effort, global)?;
    let subjects = args.effort.subjects(global)?;
    let scenarios: Vec<_> = subjects.iter().map(|subject| subject.scenario.clone()).collect();
    let draft = Draft::beside(args.svg.as_deref(), global);
    let interrupted = interruption();
    let plan = Plan {
        bugs: &bugs,
        scenarios: &scenarios,
        budget: args.budget,
        blind_budget: args.blind_budget.unwrap_or(args.budget),
        strategy: args.strategy,
        ablation: None,
        runs: args.effort.runs,
        ranges: args.ranges,
        first_range: args.effort.first_range,
        blind: !args.no_blind,
        jobs: args.effort.jobs(),
    };
    let (mut trials, known) = match (&args.out, &args.resume) {
        (_, Some(path)) => {
            let (trials, known) = Trials::resume(path, &plan, global)?;
            output::notice(
                global,
                &format_args!("resumed after {}", counted(known.len() as u64, "trial")),
            );
            (Some(trials), known)
        }
        (Some(path), None) => (Some(Trials::begin(path, &plan)?), Vec::new()),
        (None, None) => (None, Vec::new()),
    };
    let bar = measuring::create_bar(global);
    let mut omitted = 0;
    let observe = |progress: TrialProgress, ended: Option<&FinishedTrial>, stuck: Option<&Failure>| {
        omitted = progress.total - progress.done;
        if let Some(ended) = ended {
            if let Some(trials) = &mut trials {
                trials.add(ended, global);
            }
            progress::suspend(bar.as_ref(), || output::notice(global, &describe_trial(ended)));
            if let Some(failure) = stuck {
                progress::suspend(bar.as_ref(), || tell_stuck(global, &subjects, ended, failure));
            }
        }
        measuring::show_progress(bar.as_ref(), progress);
    };
    let warn = |finding: &Finding| progress::suspend(bar.as_ref(), || tell_unrelated(&subjects, finding));
    let reports = resume(&plan, &known, &interrupted, observe, warn);
    if let Some(bar) = bar {
        bar.finish_and_clear();
    }
    let mut cut_short = interrupted.load(Ordering::Relaxed).then(signals::exit_code);
    if omitted > 0 && cut_short.is_none() {
        output::warn(&format_args!(
            "too many runs are stuck, so {omitted} trials were left out; --out and --resume go on"
        ));
        cut_short = Some(FailureKind::Inconclusive.exit_code());
    }
    let result = BugsResult::new(&plan, reports, cut_short, args.must_find);
    output::verdict(global, &result, &result.summary(), || match global.format {
        OutputFormat::Markdown => result.markdown(),
        _ => result.text(layout()),
    });
    if let Some(draft) = draft {
        attempt(global, || {
            let chart = chart::svg(&result.bugs, args.budget);
            draft.write(|file| file.write_all(chart.as_bytes()))
        });
    }
    Ok(result.exit_code)
}
