//! Tests each mutant by enabling it in a sweep of all scenarios, until the first failure.

use std::collections::BTreeSet;
use std::fs::{self, File, OpenOptions};
use std::io::{BufRead, BufReader, Write};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::Mutex;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Instant;

use anyhow::{Context, Result, ensure};
use indicatif::{ProgressBar, ProgressStyle};
use serde::{Deserialize, Serialize};

use crate::tree::Mutant;

/// The number of seeds per scenario used to find the reachable sites.
const SEEDS_REACHED: u64 = 5;

/// The result of testing a mutant.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[serde(tag = "outcome", rename_all = "kebab-case")]
pub enum Outcome {
    /// The harness found a failure.
    Killed {
        /// The line that the sweep printed: seed, scenario and violation.
        found: String,
        /// The wall time until the failure.
        seconds: f64,
    },
    /// The harness found no failure.
    Survived {
        /// The number of runs across all scenarios.
        runs: u64,
        /// The wall time of the sweep.
        seconds: f64,
    },
    /// No run of the original program reaches the site.
    Unreached,
}

/// A mutant and its outcome: one line of `trials.jsonl`.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct Trial {
    #[serde(flatten)]
    pub mutant: Mutant,
    #[serde(flatten)]
    pub outcome: Outcome,
}

/// The settings for testing mutants.
#[derive(Clone, Debug)]
pub struct Plan {
    /// The binary that contains all mutants.
    pub binary: PathBuf,
    /// The directory for `trials.jsonl` and other output.
    pub folder: PathBuf,
    /// The number of seeds per scenario that a mutant must survive.
    pub seeds: u64,
    /// The number of mutants tested in parallel.
    pub jobs: usize,
}

impl Plan {
    fn sweep_folder(&self, number: u32) -> PathBuf {
        self.folder.join(format!("sweep-{number}"))
    }

    /// Builds a sweep command with one mutant enabled. The sweep reports failures on stderr.
    fn sweep(&self, number: u32, arguments: &[&str]) -> Command {
        let mut sweep = Command::new(&self.binary);
        sweep
            .args(["sweep", "--shrink", "off", "--format", "json", "--out"])
            .arg(self.sweep_folder(number))
            .args(arguments)
            .env("SQUALL_MUTANT", number.to_string())
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(Stdio::piped());
        sweep
    }

    /// Returns the sites that runs of the original program reach.
    ///
    /// # Errors
    /// Fails if the original program does not pass.
    pub fn reached(&self) -> Result<BTreeSet<u32>> {
        let file = self.folder.join("reached");
        let written = |path: &Path| fs::metadata(path).and_then(|metadata| metadata.modified());
        // Reuse an earlier result for the same binary.
        if written(&file).ok() < written(&self.binary).ok() {
            let draft = file.with_extension("draft");
            let _ = fs::remove_file(&draft);
            let (seeds, jobs) = (format!("0..{SEEDS_REACHED}"), self.jobs.to_string());
            let mut sweep = self.sweep(u32::MAX, &["--seeds", &seeds, "--jobs", &jobs]);
            let output = sweep.env("SQUALL_MUTANTS_REACHED", &draft).output()?;
            let said = String::from_utf8_lossy(&output.stderr);
            ensure!(
                output.status.success(),
                "with no mutant switched on the sweep fails:\n{said}"
            );
            fs::rename(&draft, &file)?;
        }
        let text = fs::read_to_string(&file).with_context(|| file.display().to_string())?;
        text.lines().map(|line| Ok(line.parse()?)).collect()
    }

    /// Tests one mutant.
    fn outcome(&self, mutant: &Mutant) -> Result<Outcome> {
        let (begin, folder) = (Instant::now(), self.sweep_folder(mutant.number));
        let seeds = format!("0..{}", self.seeds);
        let limits = [
            "--jobs",
            "1",
            "--seeds",
            &seeds,
            "--verify-determinism",
            "off",
            "--isolate",
            "--run-time",
            "20s",
            "--run-memory",
            "2GiB",
        ];
        let mut sweep = self.sweep(mutant.number, &limits).spawn()?;
        let found = first_found(&mut sweep);
        let seconds = begin.elapsed().as_secs_f64();
        let outcome = match found {
            Some(found) => {
                sweep.kill()?;
                Outcome::Killed { found, seconds }
            }
            None => {
                sweep.wait()?;
                let results = fs::read_to_string(folder.join("results.json"));
                let results = results.with_context(|| format!("mutant {} leaves no results", mutant.number))?;
                let result: serde_json::Value = serde_json::from_str(&results)?;
                let runs = result["total"]["runs"].as_u64().unwrap_or_default();
                Outcome::Survived { runs, seconds }
            }
        };
        sweep.wait()?;
        let _ = fs::remove_dir_all(folder);
        Ok(outcome)
    }

    /// Tests the remaining mutants and records each result as it arrives.
    ///
    /// # Errors
    /// Fails if a sweep cannot be started or a result cannot be written.
    pub fn tried(&self, mutants: &[Mutant]) -> Result<()> {
        let path = self.folder.join("trials.jsonl");
        let known: BTreeSet<u32> = trials(&path)?.iter().map(|trial| trial.mutant.number).collect();
        let reached = self.reached()?;
        let left: Vec<&Mutant> = mutants
            .iter()
            .filter(|mutant| !known.contains(&mutant.number))
            .collect();
        let file = Mutex::new(OpenOptions::new().append(true).create(true).open(&path)?);
        let style = "{elapsed_precise} {wide_bar} {pos}/{len} mutants, {msg}";
        let bar = ProgressBar::new(left.len() as u64).with_style(ProgressStyle::with_template(style)?);
        let (next, survivors) = (AtomicUsize::new(0), AtomicUsize::new(0));
        let work = || -> Result<()> {
            while let Some(mutant) = left.get(next.fetch_add(1, Ordering::Relaxed)) {
                let outcome = match reached.contains(&mutant.place) {
                    true => self.outcome(mutant)?,
                    false => Outcome::Unreached,
                };
                survivors.fetch_add(
                    usize::from(matches!(outcome, Outcome::Survived { .. })),
                    Ordering::Relaxed,
                );
                let trial = Trial {
                    mutant: (*mutant).clone(),
                    outcome,
                };
                let line = serde_json::to_string(&trial)? + "\n";
                file.lock()
                    .expect("the lock is not poisoned")
                    .write_all(line.as_bytes())?;
                bar.set_message(format!("{} survive", survivors.load(Ordering::Relaxed)));
                bar.inc(1);
            }
            Ok(())
        };
        std::thread::scope(|scope| {
            let workers: Vec<_> = (0..self.jobs).map(|_| scope.spawn(work)).collect();
            workers
                .into_iter()
                .try_for_each(|worker| worker.join().expect("a worker does not panic"))
        })?;
        bar.finish();
        Ok(())
    }
}

/// Returns the first failure that a sweep reports, or `None` if it ends without one.
fn first_found(sweep: &mut Child) -> Option<String> {
    let lines = BufReader::new(sweep.stderr.take().expect("it is piped")).lines();
    let mut found = lines
        .map_while(Result::ok)
        .filter_map(|line| Some(line.strip_prefix("found ")?.trim().to_owned()));
    found.next()
}

/// Reads the trials recorded so far.
///
/// # Errors
/// Fails if a line is not a valid trial.
pub fn trials(path: &Path) -> Result<Vec<Trial>> {
    let Ok(file) = File::open(path) else {
        return Ok(Vec::new());
    };
    let lines = BufReader::new(file).lines();
    let trial = |(line, number): (std::io::Result<String>, usize)| {
        serde_json::from_str(&line?).with_context(|| format!("{}:{number}", path.display()))
    };
    lines.zip(1..).map(trial).collect()
}
