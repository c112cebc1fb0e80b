//! `squall sweep --failed`: reruns only the failures of the last sweep.

use crate::campaign;
use crate::cli::error::CliError;
use crate::cli::journal::Header;
use crate::cli::progress::SweepDisplay;
use crate::cli::subject::{Changes, Subject};
use crate::cli::{Global, isolate, seed};
use crate::sweep::isolate::{Limits, PROCESS};
use crate::sweep::{Seeds, Sweep, SweepReport, sweep};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::path::Path;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

/// The arguments in `results.json` that reproduce a failure's run.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
pub(super) struct ReplaySpec {
    /// The scenario's built-in name or path, as given on the command line.
    scenario: String,
    /// The `--set` overrides.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    set: Vec<(String, String)>,
    /// The planted bug.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    bug: Option<String>,
}

impl ReplaySpec {
    pub(super) fn of(subject: &Subject) -> Self {
        Self {
            scenario: subject.name.clone(),
            set: subject.set.clone(),
            bug: subject.bug.map(|bug| bug.id.to_owned()),
        }
    }
}

impl ReplaySpec {
    /// Converts a run from a campaign's ledger.
    pub(super) fn known(run: &campaign::RunSpec) -> Self {
        Self {
            scenario: run.scenario.clone(),
            set: run.set.clone(),
            bug: run.bug.clone(),
        }
    }
}

/// The part of `results.json` that this module reads.
#[derive(Deserialize)]
struct Results {
    failures: Vec<FailureEntry>,
}

#[derive(Deserialize)]
struct FailureEntry {
    signature: String,
    run: ReplaySpec,
    seed: Option<String>,
}

/// The failures of the last sweep.
pub(super) struct LastFailures {
    /// The scenarios, each with the first seed of each signature.
    pub runs: Vec<(Subject, Vec<u64>)>,
    /// Whether any of them was a process-level failure.
    pub is_harmful: bool,
}

/// Reads the failures of the sweep in a directory.
///
/// # Errors
/// Fails if the directory has no readable results, no seed failed, or a scenario no longer exists.
pub(super) fn of_last(folder: &Path) -> Result<LastFailures, CliError> {
    let path = folder.join("results.json");
    let text = std::fs::read_to_string(&path).map_err(|error| CliError::Unreadable {
        path: path.clone(),
        error,
    })?;
    let results: Results = serde_json::from_str(&text).map_err(|error| CliError::BadFile {
        path: path.clone(),
        what: format!("these are not sweep results that can be rerun: {error}"),
    })?;
    let mut runs: Vec<(ReplaySpec, Vec<u64>)> = Vec::new();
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
    let load = |(run, seeds): (ReplaySpec, Vec<u64>)| {
        let changes = Changes {
            set: run.set,
            bug: run.bug,
        };
        Ok((Subject::load(&run.scenario, &changes)?, seeds))
    };
    let runs = runs.into_iter().map(load).collect::<Result<_, CliError>>()?;
    Ok(LastFailures { runs, is_harmful })
}

/// Runs each scenario with its own seeds, without a journal, and returns one combined report.
///
/// # Errors
/// Fails if runs are isolated and the path of the current executable is unknown.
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
        let mut display = SweepDisplay::new(global, subjects, None, time);
        let mut report = sweep(&plan, interrupted, &mut display);
        display.finish();
        // Missing coverage means nothing in so few runs.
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
    all.scenario_times.extend(more.scenario_times);
    all.wall += more.wall;
    all.cpu = all.cpu.zip(more.cpu).map(|(one, other)| one + other);
}
