//! The order of the work: remembered kills, then rounds with growing budgets, so that survivors cost time last.

use anyhow::{Result, ensure};

use crate::held_back::Score;
use crate::kills::Kills;
use crate::protocol::{Request, Run, Scenario, View};
use crate::suite::Suite;
use crate::survivors::{Class, Survivors};
use crate::tree::Mutant;
use crate::trials::{SEEDS, Trials};
use crate::worker::Pool;

/// The CPU time of a mutant in the first round, in microseconds. Each round has four times that of the one before.
const FIRST_BUDGET: u64 = 125_000;

/// The CPU time of a mutant, in microseconds.
#[derive(Clone, Copy, Debug)]
pub struct Budgets {
    pub full: u64,
    /// For one that is listed as other than missed.
    pub harmless: u64,
    /// In the clients' view.
    pub clients: u64,
}

/// One pass over some mutants.
#[derive(Clone, Copy)]
pub struct Pass<'a> {
    pub suite: Suite,
    pub pool: &'a Pool,
    pub scenarios: &'a [Scenario],
    pub mutants: &'a [Mutant],
    pub trials: &'a Trials,
    pub survivors: &'a Survivors,
    pub remembered: &'a Kills,
    /// The views to search, beginning with the one that checks most.
    pub views: &'a [View],
}

impl Pass<'_> {
    /// Checks that seed 0 of every scenario, without a mutant, has the digest that `kept` lists. Those come from a
    /// build with the planted bugs. So neither compiling the bugs out nor compiling the mutants in changes a run.
    ///
    /// # Errors
    /// Fails if a run has another digest.
    pub fn compare_digests(&self, kept: &str) -> Result<()> {
        let runs: Vec<Run> = self.own_scenarios().map(|scenario| Run { seed: 0, scenario }).collect();
        self.pool.for_each(&runs, |worker, run| {
            let response = worker.execute(Request {
                run: *run,
                view: View::Harness,
                mutant: None,
                is_probed: false,
            })?;
            let name = &self.scenarios[run.scenario].name;
            let line = format!("{name} {:#018x} {}", run.seed, response.digest);
            ensure!(
                kept.lines().any(|kept| kept == line),
                "squall/tests/digests.txt lacks `{line}`; if its own test passes, the feature `bugs` or the \
                 mutants' switches change this run"
            );
            Ok(())
        })
    }

    /// Returns the indexes of the scenarios that test the suite.
    pub fn own_scenarios(&self) -> impl Iterator<Item = usize> {
        let is_own = |index: &usize| self.suite.systems().contains(&&*self.scenarios[*index].system);
        (0..self.scenarios.len()).filter(is_own)
    }

    /// Runs the first `rounds` rounds of a timed sweep without a mutant.
    ///
    /// # Errors
    /// Fails if one of its runs does.
    pub fn baseline(&self, rounds: u64) -> Result<()> {
        let of_scenario =
            |scenario: usize| (0..rounds * self.scenarios[scenario].share).map(move |seed| Run { seed, scenario });
        let runs: Vec<Run> = self.own_scenarios().flat_map(of_scenario).collect();
        eprintln!("baseline: {} runs", runs.len());
        self.pool
            .for_each(&runs, |worker, run| self.trials.baseline.of(worker, *run).map(drop))
    }

    /// Searches for a kill of each mutant in each view, and counts them.
    ///
    /// # Errors
    /// Fails if the original program does.
    pub fn score(&self, budgets: Budgets) -> Result<Score> {
        let mut score = Score {
            mutants: self.mutants.len(),
            ..Score::default()
        };
        for &view in self.views {
            let budget = if view == View::Clients {
                budgets.clients
            } else {
                budgets.full
            };
            self.search(view, budget, budgets.harmless)?;
            score.killed.insert(
                view,
                self.mutants
                    .iter()
                    .filter_map(|mutant| self.trials.kill(mutant, view))
                    .count(),
            );
        }
        Ok(score)
    }

    /// Gives each mutant up to `budget` microseconds, or `harmless` if it is listed as other than missed.
    fn search(&self, view: View, budget: u64, harmless: u64) -> Result<()> {
        let mut round = 0;
        while round < budget {
            round = (4 * round).max(FIRST_BUDGET).min(budget);
            let alive = self.alive(view);
            eprintln!("{view:?}: {} mutants, up to {} CPU-ms each", alive.len(), round / 1_000);
            self.pool.for_each(&alive, |worker, mutant| {
                let limit = match self.survivors.class(mutant) {
                    Some(Class::Equivalent | Class::Performance | Class::Reporting) => round.min(harmless),
                    Some(Class::Missed) | None => round,
                };
                let by_harness = self.trials.kill(mutant, View::Harness).map(|(run, _)| run);
                let first = self.remembered.get(mutant, view).into_iter().chain(by_harness);
                let runs: Vec<Run> = first.chain(self.trials.candidates(mutant, view)).collect();
                self.trials.attempt(worker, (mutant, view), &runs, limit)
            })?;
        }
        Ok(())
    }

    /// Returns the mutants that are left to kill. No view sees more than the first.
    fn alive(&self, view: View) -> Vec<&Mutant> {
        let is_killed = |mutant, view| self.trials.kill(mutant, view).is_some();
        let alive = self.mutants.iter().filter(|mutant| !is_killed(mutant, view));
        alive
            .filter(|mutant| view == self.views[0] || is_killed(mutant, self.views[0]))
            .collect()
    }

    /// Checks that the scenario that killed a mutant in the last pass still does. Kills by the swarm are left out,
    /// because its seeds change with every new setting.
    ///
    /// # Errors
    /// Fails if a mutant survives, or there is nothing to check.
    pub fn verify(&self) -> Result<usize> {
        let view = View::Harness;
        let known = self
            .mutants
            .iter()
            .filter_map(|mutant| Some((mutant, self.remembered.get(mutant, view)?)));
        let known: Vec<(&Mutant, Run)> = known
            .filter(|(_, run)| !self.scenarios[run.scenario].is_swarm)
            .collect();
        ensure!(
            !known.is_empty(),
            "kills.tsv has none of these mutants: run `make mutants`"
        );
        self.pool.for_each(&known, |worker, &(mutant, run)| {
            let runs: Vec<Run> = [run.seed]
                .into_iter()
                .chain(0..SEEDS)
                .map(|seed| Run { seed, ..run })
                .collect();
            self.trials.attempt(worker, (mutant, view), &runs, u64::MAX)?;
            let (Mutant { file, line, name, .. }, scenario) = (mutant, &self.scenarios[run.scenario].name);
            ensure!(
                self.trials.kill(mutant, view).is_some(),
                "{file}:{line}: `{scenario}` no longer kills {name}; restore the check, or run `make mutants`"
            );
            Ok(())
        })?;
        Ok(known.len())
    }

    /// Returns the kills to remember for the next pass.
    pub fn kills(&self) -> Kills {
        let mut kills = Kills::default();
        for mutant in self.mutants {
            for &view in self.views {
                let trial = self.trials.of(mutant, view);
                let untried = self
                    .remembered
                    .get(mutant, view)
                    .filter(|run| !trial.tried.contains(run));
                if let Some(run) = trial.kill.map(|(run, _)| run).or(untried) {
                    kills.insert(mutant, view, run);
                }
            }
        }
        kills
    }
}
