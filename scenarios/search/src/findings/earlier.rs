//! Reads the failures of a directory without its records, which earlier releases did not write: those in a sweep's
//! results, those in a campaign's ledger, and capsules of which nothing else tells.

use super::record::{Record, ReplaySpec};
use crate::error::LoadError;
use crate::input::Input;
use crate::store::ledger::{self, LedgerFile};
use crate::store::{failures, files};
use crate::sweep::isolate::{Limits, PROCESS};
use serde::Deserialize;
use serde_json::Value;
use squall_base::file_error::FileError;
use squall_base::plain;
use squall_base::seed::parse_seed;
use squall_engine::internal::capsule::BYTES_MAX;
use squall_run::verdict::FailureKind;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// Returns each failure with the path of its capsule, and the error if a file that lists some cannot be read.
pub(super) fn read(out: &Path) -> (Vec<(Record, Option<PathBuf>)>, Option<LoadError>) {
    let mut records: Vec<Record> = Vec::new();
    let mut unreadable = None;
    for read in [read_ledger(out), read_results(out)] {
        match read {
            Ok(more) => {
                for record in more {
                    if !records
                        .iter()
                        .any(|known| known.identify_run() == record.identify_run())
                    {
                        records.push(record);
                    }
                }
            }
            Err(error) => unreadable = Some(error.into()),
        }
    }
    let mut found: Vec<_> = records
        .into_iter()
        .map(|record| {
            let capsule = find_capsule(out, &record);
            (record, capsule)
        })
        .collect();
    for path in failures::list_capsules(out) {
        let is_taken = found.iter().any(|(_, capsule)| capsule.as_ref() == Some(&path));
        if let Some(record) = describe_capsule(&path).filter(|_| !is_taken) {
            found.push((record, Some(path)));
        }
    }
    (found, unreadable)
}

/// Returns the capsule in the directory of a record's failure, unless it is of another planted bug or scenario.
pub(super) fn find_capsule(out: &Path, record: &Record) -> Option<PathBuf> {
    let path = files::find(&failures::folder_of(out, &record.signature), "capsule.json")?;
    let run = describe_capsule(&path)?.run;
    (run.bug == record.run.bug && run.scenario == record.run.scenario).then_some(path)
}

/// Says what a capsule's file tells of its failure. This needs neither its system nor its planted bug.
fn describe_capsule(path: &Path) -> Option<Record> {
    let text = Input::open(path).ok()?.read_whole("a capsule", BYTES_MAX).ok()?;
    let file: Value = serde_json::from_str(&text).ok()?;
    let run = ReplaySpec {
        scenario: file["origin"]["scenario"].as_str()?.to_owned(),
        bug: file["bug"].as_str().map(str::to_owned),
        ..ReplaySpec::default()
    };
    let seed = parse_seed(file["origin"]["seed"].as_str()?).ok()?;
    Some(Record {
        message: file["outcome"]["message"].as_str().unwrap_or_default().to_owned(),
        is_capsule_only: true,
        ..Record::bare(file["outcome"]["signature"].as_str()?, run, seed)
    })
}

/// Reads all failures of a campaign. The fixed ones too need records, or their capsules would count as open.
fn read_ledger(out: &Path) -> Result<Vec<Record>, FileError> {
    if files::find(out, ledger::NAME).is_none() {
        return Ok(Vec::new());
    }
    Ok(LedgerFile::read(out)?.known.iter().map(Record::of_known).collect())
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
    failure: Option<FailureSummary>,
    /// The first release wrote only `replay`.
    run: Option<ReplaySpec>,
    replay: Option<String>,
    seed: Option<String>,
}

/// The fields of a failure that every release has written.
#[derive(Deserialize)]
struct FailureSummary {
    kind: FailureKind,
    message: String,
}

fn read_results(out: &Path) -> Result<Vec<Record>, FileError> {
    let path = out.join("results.json");
    if !path.exists() {
        return Ok(Vec::new());
    }
    let results: Results = serde_json::from_str(&files::read_results(&path)?)
        .map_err(|error| FileError::bad(&path, format!("these are not sweep results that can be rerun: {error}")))?;
    // Older results have only a replay line for the second kind.
    let beyond = results.beyond.into_iter().filter(|entry| entry.run.is_some());
    let mut records = Vec::new();
    for entry in results.failures.into_iter().chain(beyond) {
        // One without a seed is about the sweep as a whole.
        let Some(seed) = entry.seed.as_deref().and_then(|text| parse_seed(text).ok()) else {
            continue;
        };
        let Some(run) = entry.run.clone().or_else(|| parse_replay(entry.replay.as_deref()?)) else {
            let what = format!(
                "the failure {} has no `run`, and its `replay` is no `run` command: sweep its seed again",
                plain::line(&entry.signature)
            );
            return Err(FileError::bad(&path, what));
        };
        let is_compared = entry.find_option("--verify-determinism").is_some();
        let kind = entry.failure.as_ref().map(|failure| failure.kind);
        records.push(Record {
            kind: kind.or(is_compared.then_some(FailureKind::NonDeterminism)),
            limits: entry.limits(),
            stuck_after_ms: entry.find_amount("--stuck-after", "ms"),
            message: entry.failure.map(|failure| failure.message).unwrap_or_default(),
            ..Record::bare(&entry.signature, run, seed)
        });
    }
    Ok(records)
}

impl FailureEntry {
    /// Returns the value of an option in the replay line, which alone records the checks and limits of the run.
    fn find_option(&self, flag: &str) -> Option<String> {
        let words = shlex::split(self.replay.as_deref()?)?;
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

/// Reads `squall run SCENARIO --seed SEED [--set KEY=VALUE]… [--bug ID]`, the only form in which the first release
/// recorded a run.
fn parse_replay(line: &str) -> Option<ReplaySpec> {
    let words = shlex::split(line)?;
    let [_, command, scenario, options @ ..] = words.as_slice() else {
        return None;
    };
    let mut spec = ReplaySpec {
        scenario: scenario.clone(),
        ..ReplaySpec::default()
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
