//! Searches a sweep of all scenarios for a run that fails with a mutant and passes without it.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard};

use anyhow::Result;
use serde::{Deserialize, Serialize};

use crate::baseline::Baseline;
use crate::held_back::is_held_back;
use crate::journal;
use crate::protocol::{Finding, Kind, Request, Response, Run, View};
use crate::tree::Mutant;
use crate::worker::Worker;

/// The seeds of one scenario in which a demanded situation must come, or a remembered kill be made again.
pub const SEEDS: u64 = 32;

/// What is known about a mutant in one view: a line of `trials.jsonl`. Later lines replace earlier ones.
/// Those of the held-back half are not written.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Trial {
    pub name: String,
    pub file: String,
    pub line: usize,
    pub view: View,
    /// The CPU time spent, in microseconds.
    pub micros: u64,
    pub tried: BTreeSet<Run>,
    /// The number of tried runs whose digest differs from the original's.
    pub differing: usize,
    pub kill: Option<(Run, Finding)>,
}

/// The trials of one binary.
pub struct Trials {
    path: PathBuf,
    pub baseline: Baseline,
    known: Mutex<BTreeMap<(String, View), Trial>>,
}

impl Trials {
    /// Loads what is recorded in `folder`.
    ///
    /// # Errors
    /// Fails if a file is malformed.
    pub fn open(folder: &Path) -> Result<Self> {
        std::fs::create_dir_all(folder)?;
        let path = folder.join("trials.jsonl");
        let keyed = |trial: Trial| ((trial.name.clone(), trial.view), trial);
        Ok(Self {
            known: Mutex::new(journal::read(&path)?.into_iter().map(keyed).collect()),
            baseline: Baseline::open(folder.join("baseline.jsonl"))?,
            path,
        })
    }

    fn known(&self) -> MutexGuard<'_, BTreeMap<(String, View), Trial>> {
        self.known.lock().expect("the lock is not poisoned")
    }

    /// Returns what is known about a mutant.
    pub fn of(&self, mutant: &Mutant, view: View) -> Trial {
        let known = self.known().get(&(mutant.name.clone(), view)).cloned();
        known.unwrap_or_else(|| Trial {
            name: mutant.name.clone(),
            file: mutant.file.clone(),
            line: mutant.line,
            view,
            micros: 0,
            tried: BTreeSet::new(),
            differing: 0,
            kill: None,
        })
    }

    /// Returns what killed a mutant. A failure that needed no property counts for the clients' view as well. The
    /// generic view takes nothing over, since even a panic may have come from a check that it does not have.
    pub fn kill(&self, mutant: &Mutant, view: View) -> Option<(Run, Finding)> {
        let is_visible = |(_, found): &(Run, Finding)| {
            view == View::Clients && matches!(found.kind, Kind::History | Kind::Liveness | Kind::Panic | Kind::Hang)
        };
        self.of(mutant, view)
            .kill
            .or_else(|| self.of(mutant, View::Harness).kill.filter(is_visible))
    }

    /// Returns the baseline's runs that infect a mutant, most promising first. Scenarios take turns, and one gets more
    /// turns the cheaper it is and the more often it has killed mutants nearby.
    pub fn candidates(&self, mutant: &Mutant, view: View) -> Vec<Run> {
        let mut merits = BTreeMap::<usize, u64>::new();
        // A mutant that its first run kills says nothing about that run's scenario.
        for other in self
            .known()
            .values()
            .filter(|other| other.view == view && other.tried.len() > 1)
        {
            if let Some((run, _)) = other.kill {
                let is_near = other.file == mutant.file && other.line.abs_diff(mutant.line) < 20;
                *merits.entry(run.scenario).or_default() += if is_near { 64 } else { 1 };
            }
        }
        let (mut spent, mut ranked) = (BTreeMap::<usize, u64>::new(), Vec::new());
        for (run, original) in self.baseline.runs().iter() {
            if original.infected.binary_search(&mutant.number).is_ok() {
                let spent = spent.entry(run.scenario).or_default();
                *spent += original.micros + 30_000;
                ranked.push((*spent / (4 + merits.get(&run.scenario).unwrap_or(&0)).isqrt(), *run));
            }
        }
        ranked.sort();
        ranked.into_iter().map(|(_, run)| run).collect()
    }

    /// Tries a mutant on `runs` until one kills it or it has had `budget` microseconds of CPU time in all.
    ///
    /// # Errors
    /// Fails if the original program fails one of the runs, or the result cannot be written.
    pub fn attempt(
        &self,
        worker: &mut Worker<'_>,
        (mutant, view): (&Mutant, View),
        runs: &[Run],
        budget: u64,
    ) -> Result<()> {
        let trial = self.of(mutant, view);
        let before = trial.tried.len();
        let mut search = Search {
            baseline: &self.baseline,
            worker,
            mutant,
            trial,
        };
        for run in runs {
            let trial = &search.trial;
            if trial.kill.is_none() && trial.micros < budget && !trial.tried.contains(run) {
                let missed = search.execute(*run)?.missed;
                search.follow_up(*run, missed)?;
            }
        }
        if search.trial.tried.len() > before {
            if !is_held_back(&mutant.name) {
                journal::append(&self.path, &search.trial)?;
            }
            self.known().insert((mutant.name.clone(), view), search.trial);
        }
        Ok(())
    }
}

/// A trial in progress.
struct Search<'a, 'p> {
    baseline: &'a Baseline,
    worker: &'a mut Worker<'p>,
    mutant: &'a Mutant,
    trial: Trial,
}

impl Search<'_, '_> {
    fn execute(&mut self, run: Run) -> Result<Response> {
        let original = self.baseline.of(self.worker, run)?;
        let (view, mutant) = (self.trial.view, Some((self.mutant.place, self.mutant.number)));
        let response = self.worker.execute(Request {
            run,
            view,
            mutant,
            is_probed: false,
        })?;
        self.trial.micros += response.micros;
        self.trial.differing += usize::from(self.trial.tried.insert(run) && response.digest != original.digest);
        self.trial.kill = response.finding.clone().map(|finding| (run, finding));
        Ok(response)
    }

    /// If `run` has `missed` a goal that the original meets, finds out whether a sweep fails for it.
    fn follow_up(&mut self, run: Run, mut missed: Vec<(String, u64)>) -> Result<()> {
        let original = self.baseline.of(self.worker, run)?;
        missed.retain(|goal| self.trial.view == View::Harness && goal.1 <= SEEDS && !original.missed.contains(goal));
        for seed in 0..SEEDS {
            if missed.is_empty() || self.trial.kill.is_some() {
                return Ok(());
            }
            if seed != run.seed {
                let response = self.execute(Run { seed, ..run })?;
                missed.retain(|goal| response.missed.contains(goal));
            }
        }
        if let Some((goal, _)) = missed.first() {
            let (signature, message) = (format!("unmet-goal/{goal}"), format!("never in {SEEDS} seeds"));
            self.trial.kill.get_or_insert((
                run,
                Finding {
                    kind: Kind::UnmetGoal,
                    signature,
                    message,
                },
            ));
        }
        Ok(())
    }
}
