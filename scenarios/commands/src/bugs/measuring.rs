//! What all measurements share: their arguments and their progress bar.

use crate::error::CliError;
use crate::shared::args::{Skipped, parse_override, processors};
use crate::terminal::options::Global;
use crate::terminal::progress;
use clap::Args;
use indicatif::ProgressBar;
use squall_run::system::PlantedBug;
use squall_scenario::scenario::Scenario;
use squall_search::bugs::TrialProgress;
use squall_search::input::Input;
use squall_search::store::files;
use squall_search::subject::{Loader, Subject};
use std::path::PathBuf;

/// Arguments shared by all measurements: the bugs, the scenarios and the resource limits.
#[derive(Args, Debug)]
pub(super) struct MeasurementArgs {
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
    pub(super) runs: u64,
    /// Number of the first seed range, for measuring on seeds that nothing was tuned on
    #[arg(long, value_name = "N", default_value_t = 0, value_parser = clap::value_parser!(u64).range(0..=1_000_000))]
    pub(super) first_range: u64,
    /// Number of threads (default: one per CPU). Each trial is timed on the thread that runs it
    #[arg(short, long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=1024), env = "SQUALL_JOBS")]
    pub(super) jobs: Option<u16>,
    /// Run this built-in scenario or .toml file; may be repeated (default: all built-in scenarios, weighted by share)
    #[arg(long, value_name = "SCENARIO")]
    scenario: Vec<String>,
    /// Override a scenario setting by its dotted path, as in `cluster.nodes=5`; may be repeated
    #[arg(long, value_name = "KEY=VALUE", value_parser = parse_override)]
    set: Vec<(String, String)>,
    #[command(flatten)]
    skipped: Skipped,
}

impl MeasurementArgs {
    /// Loads the named scenarios, or all built-in ones if none is named.
    pub(super) fn scenarios(&self, global: &Global) -> Result<Vec<Scenario>, CliError> {
        let subjects = self.subjects(global)?;
        Ok(subjects.into_iter().map(|subject| subject.scenario).collect())
    }

    /// Like [`scenarios`](Self::scenarios), with the names that they were given by.
    pub(super) fn subjects(&self, global: &Global) -> Result<Vec<Subject>, CliError> {
        let loader = Loader {
            set: &[self.set.clone(), self.skipped.overrides()].concat(),
            ..Loader::new(global.system())
        };
        let mut subjects = loader.load_all(&self.scenario)?;
        if self.skipped.generic_only {
            // What a scenario rules out is no generic check either, and would count as a detection.
            subjects
                .iter_mut()
                .for_each(|subject| subject.scenario.expect.never.clear());
        }
        Ok(subjects)
    }

    pub(super) fn jobs(&self) -> usize {
        self.jobs.map_or_else(processors, usize::from)
    }
}

pub(super) fn choose_bugs(args: &MeasurementArgs, global: &Global) -> Result<Vec<&'static PlantedBug>, CliError> {
    if args.ladder {
        return match global.system().ladder {
            [] => Err(CliError::Nothing(
                "this build of the system has no ladder: leave out --ladder".to_owned(),
            )),
            ladder => Ok(ladder.iter().collect()),
        };
    }
    let mut names = args.names.clone();
    if let Some(path) = &args.list {
        let text = files::read_list(Input::open(path)?, "a list of bugs")?;
        let lines = text
            .lines()
            .map(|line| line.split('#').next().unwrap_or_default().trim());
        names.extend(lines.filter(|line| !line.is_empty()).map(str::to_owned));
    }
    if names.is_empty() && args.list.is_none() {
        return Ok(global.system().bugs.iter().collect());
    }
    if names.is_empty() {
        return Err(CliError::Nothing(
            "the list names no bug: there is nothing to run".to_owned(),
        ));
    }
    let mut bugs: Vec<&'static PlantedBug> = Vec::new();
    for name in &names {
        let bug = global.system().bug(name)?;
        if bugs.iter().all(|other| other.id != bug.id) {
            bugs.push(bug);
        }
    }
    Ok(bugs)
}

pub(super) fn create_bar(global: &Global) -> Option<ProgressBar> {
    progress::bar(global, "{wide_bar} {human_pos}/{human_len} trials  {msg}  ETA {eta}")
}

pub(super) fn show_progress(bar: Option<&ProgressBar>, progress: TrialProgress) {
    if let Some(bar) = bar {
        bar.set_length(progress.total);
        bar.set_position(progress.done);
        bar.set_message(format!("{} found", progress.found));
    }
}
