//! `squall sweep --failed`: only what failed in the last sweep, again.

use crate::campaign;
use crate::cli::error::CliError;
use crate::cli::journal::Header;
use crate::cli::progress::Display;
use crate::cli::subject::{Changes, Subject};
use crate::cli::{Global, isolate, seed};
use crate::sweep::isolate::{Limits, PROCESS};
use crate::sweep::{Seeds, Sweep, SweepReport, sweep};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::path::Path;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

/// What it takes to find a failure's run again, in `results.json`.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
pub(super) struct Run {
    /// The scenario as it was named: a built-in name or a path.
    scenario: String,
    /// Its changed settings.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    set: Vec<(String, String)>,
    /// The planted bug.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    bug: Option<String>,
}

impl Run {
    pub(super) fn of(subject: &Subject) -> Self {
        Self {
            scenario: subject.name.clone(),
            set: subject.set.clone(),
            bug: subject.bug.map(|bug| bug.id.to_owned()),
        }
    }
}

impl Run {
    /// Of a campaign's ledger.
    pub(super) fn known(run: &campaign::Run) -> Self {
        Self {
            scenario: run.scenario.clone(),
            set: run.set.clone(),
            bug: run.bug.clone(),
        }
    }
}

/// What is read of `results.json`.
#[derive(Deserialize)]
struct Results {
    failures: Vec<Kept>,
}

#[derive(Deserialize)]
struct Kept {
    signature: String,
    run: Run,
    seed: Option<String>,
}

/// What failed in a sweep.
pub(super) struct Last {
    /// The scenarios, each with the first seed of each signature.
    pub runs: Vec<(Subject, Vec<u64>)>,
    /// Whether one of them harmed the process that it ran in.
    pub is_harmful: bool,
}

/// Reads what failed in the sweep of a folder.
///
/// # Errors
/// When the folder has no results that can be read, or no failure of a seed, or when a scenario is not there any more.
pub(super) fn of_last(folder: &Path) -> Result<Last, CliError> {
    let path = folder.join("results.json");
    let text = std::fs::read_to_string(&path).map_err(|error| CliError::Unreadable {
        path: path.clone(),
        error,
    })?;
    let results: Results = serde_json::from_str(&text).map_err(|error| CliError::BadFile {
        path: path.clone(),
        what: format!("these are no results of a sweep that can be run again: {error}"),
    })?;
    let mut runs: Vec<(Run, Vec<u64>)> = Vec::new();
    let is_harmful = results
        .failures
        .iter()
        .any(|kept| kept.signature.starts_with(&format!("{PROCESS}/")));
    for kept in results.failures {
        let Some(of) = kept.seed.and_then(|text| seed::parse(&text).ok()) else {
            continue;
        };
        match runs.iter_mut().find(|(run, _)| *run == kept.run) {
            Some((_, seeds)) => seeds.push(of),
            None => runs.push((kept.run, vec![of])),
        }
    }
    if runs.is_empty() {
        return Err(CliError::Nothing(format!(
            "{}: no seed failed in that sweep: there is nothing to run again",
            path.display()
        )));
    }
    let load = |(run, seeds): (Run, Vec<u64>)| {
        let changes = Changes {
            set: run.set,
            bug: run.bug,
        };
        Ok((Subject::load(&run.scenario, &changes)?, seeds))
    };
    let runs = runs.into_iter().map(load).collect::<Result<_, CliError>>()?;
    Ok(Last { runs, is_harmful })
}

/// Runs each scenario with its own seeds, without a journal; all of it is one report.
///
/// # Errors
/// When runs are to be isolated and this binary does not know where it is.
pub(super) fn again(
    runs: &[(Subject, Vec<u64>)],
    isolated: Option<Limits>,
    (jobs, time): (usize, Option<Duration>),
    (global, interrupted): (&Global, &AtomicBool),
) -> Result<SweepReport, CliError> {
    let mut all: Option<SweepReport> = None;
    for (number, (subject, seeds)) in runs.iter().enumerate() {
        let (subjects, seeds) = (std::slice::from_ref(subject), Seeds::List(seeds.clone()));
        let header = Header::new(subjects, &seeds, (0, 0), isolated);
        let isolation = isolated.map(|limits| isolate::isolation(&header, limits)).transpose()?;
        let plan = Sweep {
            scenarios: std::slice::from_ref(&subject.scenario),
            seeds,
            bug: subject.bug,
            jobs,
            time,
            max_fail: 0,
            verify_every: 0,
            isolation: isolation.as_ref(),
        };
        let mut display = Display::new(global, subjects, None, time);
        let mut report = sweep(&plan, interrupted, &mut display);
        display.finish();
        // What never came about in so few runs is no news.
        report.groups.retain(|group| group.seed.is_some());
        report.thin = vec![Vec::new()];
        report.groups.iter_mut().for_each(|group| group.scenario = number);
        match &mut all {
            Some(all) => add(all, report),
            None => all = Some(report),
        }
    }
    Ok(all.expect("there is something to run"))
}

fn add(all: &mut SweepReport, more: SweepReport) {
    all.scenarios.extend(more.scenarios);
    all.groups.extend(more.groups);
    all.thin.extend(more.thin);
    all.interrupted |= more.interrupted;
    all.wall += more.wall;
    all.cpu = all.cpu.zip(more.cpu).map(|(one, other)| one + other);
}
