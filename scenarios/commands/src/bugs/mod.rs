//! `squall bugs`: the planted bugs, and how long it takes to find each.
//!
//! This module holds the shared arguments and the `list` subcommand. `run` measures each bug, and `compare` compares
//! whole measurements across strategies or ablations.

mod chart;
mod compare;
mod run;
mod trials;

use super::error::CliError;
use super::output::{self, Table, width, wrapped};
use super::subject::{Changes, Subject};
use super::sweep::processors;
use super::{Done, Global, ProgressMode, exit, files};
use clap::{Args, Subcommand};
use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};
use serde::Serialize;
use squall_engine::scenario::Scenario;
use squall_engine::system::NotPlanted;
use squall_engine::system::PlantedBug;
use squall_search::bugs::{Quantile, TrialProgress};
use std::fmt::Write;
use std::io::IsTerminal;
use std::path::PathBuf;

const EXAMPLES: &str = "\
Examples:
  squall bugs list                                 the planted bugs, and why others are not planted
  squall bugs run                                  every bug, 120 s of CPU time per trial
  squall bugs run E7 R1 --budget 10s --ranges 5    two bugs
  squall bugs run --format markdown --svg bugs.svg a table for a README, and a chart
  squall bugs run --list canaries.txt --must-find  fails if one of these is not found
  squall bugs run --out trials.jsonl               records each trial as it ends
  squall bugs run --resume trials.jsonl            resumes after a kill or an interruption
  squall bugs compare                              the strategies of `squall explore`, side by side
  squall bugs compare --ladder --budget 300s       the same on deep bugs
  squall bugs ablate                               what is found without crashes, without disk faults, …";

/// Arguments of `squall bugs`.
#[derive(Args, Debug)]
#[command(after_help = EXAMPLES)]
pub struct BugsArgs {
    #[command(subcommand)]
    action: BugsCommand,
}

#[derive(Debug, Subcommand)]
enum BugsCommand {
    /// List the planted bugs, and explain why others are not planted
    List,
    /// Sweep each bug until it is found or its budget runs out
    Run(run::BugsRunArgs),
    /// Compare the strategies of `squall explore` at equal CPU time
    Compare(compare::CompareArgs),
    /// Measure detection with one part of the harness disabled at a time
    Ablate(compare::AblateArgs),
}

/// Arguments shared by all measurements: the bugs, the scenarios and the resource limits.
#[derive(Args, Debug)]
struct MeasurementArgs {
    /// IDs or names of planted bugs (default: all but the ladder)
    #[arg(value_name = "NAME")]
    names: Vec<String>,
    /// Read more names from a file, one per line; `#` starts a comment
    #[arg(long, value_name = "FILE")]
    list: Option<PathBuf>,
    /// Measure the ladder: deep bugs that are enabled only after several rare situations
    #[arg(long, conflicts_with_all = ["names", "list"])]
    ladder: bool,
    /// Maximum number of runs per trial, each with its own seed
    #[arg(long, value_name = "N", default_value_t = 1 << 32, value_parser = clap::value_parser!(u64).range(1..=1 << 32))]
    runs: u64,
    /// Number of the first seed range, for measuring on seeds that nothing was tuned on
    #[arg(long, value_name = "N", default_value_t = 0, value_parser = clap::value_parser!(u64).range(0..=1_000_000))]
    first_range: u64,
    /// Number of threads (default: one per CPU). Each trial is timed on the thread that runs it
    #[arg(short, long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=1024), env = "SQUALL_JOBS")]
    jobs: Option<u16>,
    /// Run this built-in scenario or .toml file; may be repeated (default: all built-in scenarios, weighted by share)
    #[arg(long, value_name = "SCENARIO")]
    scenario: Vec<String>,
}

/// Runs `squall bugs`.
pub fn bugs(args: &BugsArgs, global: &Global) -> Done {
    match &args.action {
        BugsCommand::List => list(global),
        BugsCommand::Run(args) => run::run(args, global),
        BugsCommand::Compare(args) => compare::compare(args, global),
        BugsCommand::Ablate(args) => compare::ablate(args, global),
    }
}

/// One element of the JSON array that `squall bugs list` prints.
#[derive(Debug, Serialize)]
struct BugListing {
    /// The ID to pass to `--bug`.
    name: &'static str,
    /// The long name.
    title: &'static str,
    /// A description of the bug, or the reason it is not planted.
    about: &'static str,
    /// Whether `--bug` accepts this bug.
    planted: bool,
    /// The documented bugs that this one is modelled on.
    origin: &'static str,
    /// The property that it breaks; null for a control.
    breaks: Option<&'static str>,
    exposed_by: &'static str,
    masked_by: &'static str,
}

/// Runs `squall bugs list` and `squall list bugs`.
pub fn list(global: &Global) -> Done {
    let system = super::system();
    let planted = system.bugs.iter().chain(system.ladder).map(BugListing::planted);
    let not_planted = system.not_planted.iter().map(BugListing::not_planted);
    let entries: Vec<BugListing> = planted.chain(not_planted).collect();
    output::result(global, &entries, || catalogue(&entries))?;
    Ok(exit::PASSED)
}

impl BugListing {
    fn planted(bug: &PlantedBug) -> Self {
        Self {
            name: bug.id,
            title: bug.name,
            about: bug.about,
            planted: true,
            origin: bug.origin,
            breaks: bug.breaks,
            exposed_by: bug.exposed_by,
            masked_by: bug.masked_by,
        }
    }

    fn not_planted(bug: &NotPlanted) -> Self {
        Self {
            name: bug.id,
            title: bug.name,
            about: bug.reason,
            planted: false,
            origin: "",
            breaks: None,
            exposed_by: "",
            masked_by: "",
        }
    }
}

fn catalogue(entries: &[BugListing]) -> String {
    let mut table = Table::new(
        2,
        [
            "bug",
            "what is wrong, what it breaks, what exposes it and what hides it",
        ],
    );
    for bug in entries {
        if !bug.planted {
            rows(
                &mut table,
                bug.name,
                &format!("{}: not planted: {}.", bug.title, bug.about),
            );
            continue;
        }
        let breaks = bug.breaks.unwrap_or("nothing: a control");
        let mut about = format!("{}: {}. Breaks: {breaks}.", bug.title, bug.about);
        if !bug.exposed_by.is_empty() {
            let _ = write!(about, " Exposed by: {}.", bug.exposed_by);
        }
        if !bug.masked_by.is_empty() {
            let _ = write!(about, " Hidden by: {}.", bug.masked_by);
        }
        if !bug.origin.is_empty() {
            let _ = write!(about, " Modelled on: {}.", bug.origin);
        }
        rows(&mut table, bug.name, &about);
    }
    table.text()
}

fn rows(table: &mut Table, id: &str, about: &str) {
    for (line, part) in wrapped(about, width() - 6).into_iter().enumerate() {
        table.row([if line == 0 { id } else { "" }, &part]);
    }
}

impl MeasurementArgs {
    fn scenarios(&self) -> Result<Vec<Scenario>, CliError> {
        load(&self.scenario)
    }

    fn jobs(&self) -> usize {
        self.jobs.map_or_else(processors, usize::from)
    }
}

/// Loads the named scenarios, or all built-in ones if `names` is empty.
fn load(names: &[String]) -> Result<Vec<Scenario>, CliError> {
    let subjects = Subject::load_all(names, &Changes::default())?;
    Ok(subjects.into_iter().map(|subject| subject.scenario).collect())
}

fn chosen(args: &MeasurementArgs) -> Result<Vec<&'static PlantedBug>, CliError> {
    if args.ladder {
        return match super::system().ladder {
            [] => Err(CliError::Nothing(
                "this build of the system has no ladder: leave out --ladder".to_owned(),
            )),
            ladder => Ok(ladder.iter().collect()),
        };
    }
    let mut names = args.names.clone();
    if let Some(path) = &args.list {
        let text = files::scenario(path)?;
        let lines = text
            .lines()
            .map(|line| line.split('#').next().unwrap_or_default().trim());
        names.extend(lines.filter(|line| !line.is_empty()).map(str::to_owned));
    }
    if names.is_empty() && args.list.is_none() {
        return Ok(super::system().bugs.iter().collect());
    }
    if names.is_empty() {
        return Err(CliError::Nothing(
            "the list names no bug: there is nothing to run".to_owned(),
        ));
    }
    let mut bugs: Vec<&'static PlantedBug> = Vec::new();
    for name in &names {
        let bug = super::system().bug(name)?;
        if bugs.iter().all(|other| other.id != bug.id) {
            bugs.push(bug);
        }
    }
    Ok(bugs)
}

fn bar(global: &Global) -> Option<ProgressBar> {
    let draws = !global.quiet && global.progress == ProgressMode::Auto && std::io::stderr().is_terminal();
    draws.then(|| {
        let bar = ProgressBar::with_draw_target(None, ProgressDrawTarget::stderr_with_hz(5));
        let style = ProgressStyle::with_template("{wide_bar} {human_pos}/{human_len} trials  {msg}  ETA {eta}");
        bar.set_style(style.expect("the template is a constant"));
        bar
    })
}

/// Prints a notice without corrupting the progress bar.
fn print_notice(bar: Option<&ProgressBar>, global: &Global, text: &dyn std::fmt::Display) {
    match bar {
        Some(bar) => bar.suspend(|| output::notice(global, text)),
        None => output::notice(global, text),
    }
}

fn shown(bar: Option<&ProgressBar>, progress: TrialProgress) {
    if let Some(bar) = bar {
        bar.set_length(progress.total);
        bar.set_position(progress.done);
        bar.set_message(format!("{} found", progress.found));
    }
}

fn text_of(quantile: Option<Quantile>, show: impl Fn(u64) -> String) -> String {
    match quantile {
        None => "–".to_owned(),
        Some(Quantile::Exactly(value)) => show(value),
        Some(Quantile::MoreThan(value)) => format!(">{}", show(value)),
    }
}

/// Formats microseconds as seconds with two decimals.
pub fn seconds(us: u64) -> String {
    let hundredths = us.div_ceil(10_000);
    format!("{}.{:02}", output::grouped(hundredths / 100), hundredths % 100)
}
