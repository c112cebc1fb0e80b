//! Reads back what a sweep has written: the runs that failed, and the files of a shard's failures.

use crate::shrink::ShrinkSummary;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;
use squall_base::file_error::FileError;
use squall_base::notices::{Notices, attempt};
use squall_base::seed::parse_seed;
use squall_base::shell::split_quoted;
use squall_engine::system::{self, Info, binding};
use squall_search::campaign;
use squall_search::error::LoadError;
use squall_search::shard_folders::ShardOutput;
use squall_search::store::{failures, files};
use squall_search::subject::{self, Loader, Subject};
use squall_search::sweep::Group;
use squall_search::sweep::isolate::{Limits, PROCESS};
use std::path::Path;
use std::path::PathBuf;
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
    /// The system, unless it is the program's first.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    system: Option<String>,
    /// The values of the system's own options.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    options: Vec<(String, String)>,
}

impl ReplaySpec {
    pub(super) fn of(subject: &Subject) -> Self {
        Self {
            scenario: subject.name.clone(),
            set: subject.set.clone(),
            bug: subject.bug.map(|bug| bug.id.to_owned()),
            system: subject::system_named(&subject.scenario),
            options: binding::list_options(&subject.scenario)
                .map(|(name, value)| (name.to_owned(), value.to_owned()))
                .collect(),
        }
    }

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
            system: None,
            options: Vec::new(),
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
            system: None,
            options: Vec::new(),
        }
    }
}

/// The part of `results.json` that this module reads.
#[derive(Deserialize)]
struct Results {
    failures: Vec<FailureEntry>,
    /// Those that were also found while the sweep stopped.
    #[serde(default)]
    beyond: Vec<FailureEntry>,
}

#[derive(Deserialize)]
struct FailureEntry {
    signature: String,
    /// The first release wrote only `replay`.
    run: Option<ReplaySpec>,
    replay: Option<String>,
    seed: Option<String>,
}

impl FailureEntry {
    /// Returns the value of an option in the replay line, which alone records the checks and limits of the run.
    fn find_option(&self, flag: &str) -> Option<String> {
        let words = split_quoted(self.replay.as_deref()?)?;
        words.into_iter().skip_while(|word| word != flag).nth(1)
    }

    fn find_amount(&self, flag: &str, unit: &str) -> Option<u64> {
        self.find_option(flag)?.strip_suffix(unit)?.parse().ok()
    }

    /// Returns the limits under which the run harmed its process, or `None` if it failed in another way.
    fn limits(&self) -> Option<Limits> {
        if !self.signature.starts_with(&format!("{PROCESS}/")) {
            return None;
        }
        let millis = self.find_amount("--run-time", "ms");
        let mebibytes = self.find_amount("--run-memory", "MiB");
        Some(Limits {
            time: millis.map_or(Limits::DEFAULT.time, Duration::from_millis),
            memory: mebibytes.map_or(Limits::DEFAULT.memory, |mebibytes| mebibytes << 20),
        })
    }
}

/// Seeds of one scenario that have failed.
pub struct FailedSeeds {
    /// The scenario.
    pub subject: Subject,
    /// The first seed of each signature.
    pub seeds: Vec<u64>,
    /// Whether they fail only when two runs are compared.
    pub need_two_runs: bool,
}

/// The failures of the last sweep.
pub struct LastFailures {
    /// What has to run again.
    pub runs: Vec<FailedSeeds>,
    /// The limits of that sweep, if a run ended its process or was killed.
    pub limits: Option<Limits>,
    /// Its `--stuck-after`, unless that was the default.
    pub stuck_after: Option<Duration>,
}

/// Reads the failures of the sweep in a directory.
///
/// # Errors
/// Fails if the directory has no readable results, no seed failed, or a scenario no longer exists.
pub fn read_last_failures(folder: &Path, system: &'static Info) -> Result<LastFailures, LoadError> {
    let path = folder.join("results.json");
    let text = files::read_results(&path)?;
    let results: Results = serde_json::from_str(&text).map_err(|error| FileError::BadFile {
        path: path.clone(),
        what: format!("these are not sweep results that can be rerun: {error}"),
    })?;
    let mut entries = results.failures;
    // Older results have only a replay line for these.
    entries.extend(results.beyond.into_iter().filter(|kept| kept.run.is_some()));
    let limits = entries.iter().find_map(FailureEntry::limits);
    let stuck_after = entries.iter().find_map(|kept| kept.find_amount("--stuck-after", "ms"));
    let mut runs: Vec<FailedSeeds> = Vec::new();
    for kept in entries {
        let need_two_runs = kept.find_option("--verify-determinism").is_some();
        let Some(seed) = kept.seed.and_then(|text| parse_seed(&text).ok()) else {
            continue;
        };
        let Some(spec) = kept.run.or_else(|| ReplaySpec::parse(kept.replay.as_deref()?)) else {
            return Err(FileError::BadFile {
                path,
                what: format!(
                    "the failure {} has no `run`, and its `replay` is no `run` command: sweep its seed again",
                    squall_base::plain::line(&kept.signature)
                ),
            }
            .into());
        };
        let subject = load_subject(&spec, system)?;
        let alike = runs
            .iter_mut()
            .find(|run| run.need_two_runs == need_two_runs && ReplaySpec::of(&run.subject) == ReplaySpec::of(&subject));
        match alike {
            Some(run) => run.seeds.push(seed),
            None => runs.push(FailedSeeds {
                subject,
                seeds: vec![seed],
                need_two_runs,
            }),
        }
    }
    if runs.is_empty() {
        return Err(LoadError::Nothing(format!(
            "{}: no seed failed in that sweep: there is nothing to run again",
            path.display()
        )));
    }
    Ok(LastFailures {
        runs,
        limits,
        stuck_after: stuck_after.map(Duration::from_millis),
    })
}

/// Loads the scenario of a stored run. It runs on `system`, unless the run names another.
fn load_subject(run: &ReplaySpec, system: &'static Info) -> Result<Subject, LoadError> {
    let named = run.system.as_deref().map(system::find).transpose();
    let as_override = |(name, value): &(String, String)| (format!("system.{name}"), json!(value).to_string());
    let set: Vec<_> = run
        .set
        .iter()
        .cloned()
        .chain(run.options.iter().map(as_override))
        .collect();
    let loader = Loader {
        system: named
            .map_err(|error| LoadError::Usage(error.to_string()))?
            .unwrap_or(system),
        set: &set,
        bug: run.bug.as_deref(),
    };
    let mut subject = loader.load(&run.scenario)?;
    // The options are in the scenario now, and a replay line takes them from there.
    subject.set.retain(|one| run.set.contains(one) || !set.contains(one));
    Ok(subject)
}

/// Copies a failure's artifacts from its shard to `out`. Returns `None` if the shard was killed before saving them.
pub fn copy_failure(shards: &[ShardOutput], group: &Group, out: &Path, notices: &dyn Notices) -> Option<SavedFailure> {
    let has = |shard: &&ShardOutput| shard.kept.begun.groups().iter().any(|known| known.seed == group.seed);
    let shard = shards.iter().find(has)?;
    let [from, to] = [&shard.folder, out].map(|out| failures::folder_of(out, &group.failure.signature));
    // The results are written last.
    if !from.is_dir() || !shard.folder.join("results.json").is_file() {
        return None;
    }
    let is_copied = attempt(notices, || failures::copy(&from, &to)).is_some();
    let shrunk = read_shrunk(shard, group);
    Some(match is_copied {
        true => SavedFailure {
            shrunk: shrunk.map(|shrunk| shrunk.moved(&to)),
            folder: Some(to),
        },
        // The shard's own files will do.
        false => SavedFailure {
            shrunk,
            folder: Some(from),
        },
    })
}

/// Reads a failure's shrink result from a shard's `results.json`.
fn read_shrunk(shard: &ShardOutput, group: &Group) -> Option<ShrinkSummary> {
    #[derive(Deserialize)]
    struct Results {
        failures: Vec<Failure>,
    }
    #[derive(Deserialize)]
    struct Failure {
        signature: String,
        shrunk: Option<ShrinkSummary>,
    }
    let text = files::read_results(&shard.folder.join("results.json")).ok()?;
    let results: Results = serde_json::from_str(&text).ok()?;
    let entry = results
        .failures
        .into_iter()
        .find(|failure| failure.signature == group.failure.signature);
    entry?.shrunk
}

/// What was saved of a failure.
#[derive(Clone, Debug, Default)]
pub struct SavedFailure {
    /// The directory with its files.
    pub folder: Option<PathBuf>,
    /// The result of shrinking it.
    pub shrunk: Option<ShrinkSummary>,
}
