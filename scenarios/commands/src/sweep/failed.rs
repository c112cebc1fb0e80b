//! `squall sweep --failed`: reruns only the failures of the last sweep.

use crate::error::CliError;
use crate::journal::Header;
use crate::progress::SweepDisplay;
use crate::subject::{Changes, Subject};
use crate::{Global, isolate, seed};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use squall_search::campaign;
use squall_search::sweep::isolate::{Limits, PROCESS};
use squall_search::sweep::{Seeds, Sweep, SweepReport, sweep};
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
    /// Reads `squall run SCENARIO --seed SEED [--set KEY=VALUE]… [--bug ID]`, the only form in which the first release
    /// recorded a run.
    fn parse(line: &str) -> Option<Self> {
        let words = split_quoted(line)?;
        let [_, command, scenario, options @ ..] = words.as_slice() else {
            return None;
        };
        let mut spec = Self {
            scenario: scenario.clone(),
            set: Vec::new(),
            bug: None,
        };
        for option in options.chunks(2) {
            let [flag, value] = option else { return None };
            match flag.as_str() {
                "--seed" => {}
                "--bug" => spec.bug = Some(value.clone()),
                "--set" => {
                    let (key, value) = value.split_once('=')?;
                    spec.set.push((key.to_owned(), value.to_owned()));
                }
                _ => return None,
            }
        }
        (command == "run").then_some(spec)
    }

    /// Converts a run from a campaign's ledger.
    pub(super) fn known(run: &campaign::RunSpec) -> Self {
        Self {
            scenario: run.scenario.clone(),
            set: run.set.clone(),
            bug: run.bug.clone(),
        }
    }
}

/// Splits a line into the words that [`quoted`](crate::subject::quoted) was given. Returns `None` if a quote is
/// left open.
fn split_quoted(line: &str) -> Option<Vec<String>> {
    let (mut words, mut word, mut is_quoted) = (Vec::new(), String::new(), false);
    let mut characters = line.chars();
    while let Some(character) = characters.next() {
        match character {
            '\'' => is_quoted = !is_quoted,
            '\\' if !is_quoted => word.push(characters.next()?),
            ' ' if !is_quoted => words.push(std::mem::take(&mut word)),
            _ => word.push(character),
        }
    }
    words.push(word);
    (!is_quoted).then_some(words)
}

/// The part of `results.json` that this module reads.
#[derive(Deserialize)]
struct Results {
    failures: Vec<FailureEntry>,
}

#[derive(Deserialize)]
struct FailureEntry {
    signature: String,
    /// The first release wrote only `replay`.
    run: Option<ReplaySpec>,
    replay: Option<String>,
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
        let Some(spec) = kept.run.or_else(|| ReplaySpec::parse(kept.replay.as_deref()?)) else {
            return Err(CliError::BadFile {
                path,
                what: format!(
                    "the failure {} has no `run`, and its `replay` is no `run` command: sweep its seed again",
                    squall_base::plain::line(&kept.signature)
                ),
            });
        };
        match runs.iter_mut().find(|(run, _)| *run == spec) {
            Some((_, seeds)) => seeds.push(of),
            None => runs.push((spec, vec![of])),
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
