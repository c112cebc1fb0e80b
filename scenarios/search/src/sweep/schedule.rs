//! The order of a sweep's runs: which scenario and which of its seeds each job number stands for.
//!
//! Jobs come in *rounds*. A scenario's *share* is the number of its *turns* in each round, which run consecutive seeds
//! and are spread evenly over the round. With equal shares, the order is seed by seed through all scenarios.
//!
//! The default sweep of a system file has an *opening*: its system says which turns come first in a round. Once
//! all its scenarios have had a turn in a round, each further turn is followed by a *slot* for a follow-up.

use super::Sweep;
use serde::{Deserialize, Serialize};
use squall_engine::checker::internal::sort;
use squall_run::run::registry;
use squall_run::system::SHARE_MAX;
use squall_scenario::scenario::Scenario;
use std::sync::Arc;

/// How many seeds of an early scenario come first.
#[cfg(any(test, feature = "cli"))]
const EARLY_SEEDS: u64 = 3;

/// The order of all jobs. It is cheap to clone.
#[derive(Clone, Debug)]
pub(crate) struct Schedule {
    /// The jobs of one round.
    turns: Arc<[Turn]>,
    /// The jobs of the first rounds, if they have another order.
    first_jobs: Arc<[Job]>,
    /// The number of turns in the opening.
    opening: u64,
    /// The number of all jobs, if the sweep's seeds do not decide that.
    jobs: Option<u64>,
    /// The number of slots in a round. Each follows one of its last turns.
    slots: u64,
    /// The scenarios whose runs may get follow-ups.
    followed: Arc<[usize]>,
}

#[derive(Clone, Copy, Debug)]
struct Turn {
    scenario: usize,
    share: u64,
    /// The number of the scenario's earlier turns in the round.
    before: u64,
}

/// What a job number stands for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(crate) struct Job {
    /// The index of the scenario.
    pub scenario: usize,
    /// The number of the scenario's earlier jobs.
    pub seed_index: u64,
}

/// Returns the share of each scenario, as its system has recorded it.
pub(crate) fn look_up_shares(scenarios: &[Scenario]) -> Vec<u32> {
    scenarios
        .iter()
        .map(|scenario| registry::of(scenario).share_of(&scenario.name))
        .collect()
}

impl Schedule {
    /// Creates the schedule of this many scenarios. Those beyond the end of `shares` have a share of 1.
    pub(crate) fn new(scenarios: usize, shares: &[u32]) -> Self {
        let mut turns = Vec::new();
        for scenario in 0..scenarios {
            let share = shares.get(scenario).map_or(1, |share| (*share).clamp(1, SHARE_MAX));
            let share = u64::from(share);
            turns.extend((0..share).map(|before| Turn {
                scenario,
                share,
                before,
            }));
        }
        // A scenario's k-th turn lies k / share of the way through the round. Each scenario is offset a little more
        // than the one before, or those with one turn would all come first. Shares of 1, 4 and 1 give A B B B C B.
        sort::by_any_key(&mut turns, |turn| {
            // This is `(before + scenario / scenarios) / share`, scaled up so that integers can hold it.
            const FIXED_POINT: u64 = 1 << 20;
            (turn.before * scenarios as u64 + turn.scenario as u64) * FIXED_POINT / turn.share
        });
        Self {
            turns: turns.into(),
            first_jobs: Arc::default(),
            opening: 0,
            jobs: None,
            slots: 0,
            followed: Arc::default(),
        }
    }

    /// Moves each scenario's first turn to the front of the round, so that all have run once before any runs twice.
    #[cfg(any(test, feature = "cli"))]
    pub(crate) fn with_each_first(self) -> Self {
        let mut turns: Vec<Turn> = self.turns.iter().copied().filter(|turn| turn.before == 0).collect();
        sort::by_any_key(&mut turns, |turn| turn.scenario);
        turns.extend(self.turns.iter().filter(|turn| turn.before > 0));
        Self {
            turns: turns.into(),
            ..self
        }
    }

    /// Begins each round with the next turn of each of these scenarios, and ends the sweep after `jobs` jobs.
    #[cfg(any(test, feature = "cli"))]
    pub(crate) fn with_opening(self, scenarios: &[usize], jobs: Option<u64>) -> Self {
        let mut later = self.turns.to_vec();
        let mut turns = Vec::new();
        for scenario in scenarios {
            if let Some(position) = later.iter().position(|turn| turn.scenario == *scenario) {
                turns.push(later.remove(position));
            }
        }
        let opening = turns.len() as u64;
        turns.extend(later);
        Self {
            turns: turns.into(),
            opening,
            jobs,
            ..self
        }
    }

    /// Adds slots for follow-ups of these scenarios, if there are any. Call it last.
    #[cfg(any(test, feature = "cli"))]
    pub(crate) fn with_slots(self, followed: &[usize]) -> Self {
        if followed.is_empty() {
            return self;
        }
        // A sweep that ends before each scenario has had a run is inconclusive, so those runs are not delayed.
        let later = self.turns.iter().rev().take_while(|turn| turn.before > 0).count() as u64;
        let slots = later.min(self.turns.len() as u64 - self.opening);
        Self {
            slots,
            followed: followed.into(),
            // A sweep that has a number of jobs has one round.
            jobs: self.jobs.map(|jobs| jobs + slots),
            ..self
        }
    }

    pub(super) fn has_slots(&self) -> bool {
        self.slots > 0
    }

    pub(super) fn is_followed(&self, scenario: usize) -> bool {
        self.followed.contains(&scenario)
    }

    /// Returns the number of turns before a job, which is its own number unless there are slots.
    pub(super) fn count_turns(&self, index: u64) -> u64 {
        let turns = self.turns.len() as u64;
        let round = index / (turns + self.slots);
        let place = index % (turns + self.slots);
        round * turns + place - place.saturating_sub(turns - self.slots) / 2
    }

    /// Returns what the job with this number runs, or `None` if it is a slot.
    pub(super) fn find_job(&self, index: u64) -> Option<Job> {
        let turn = self.count_turns(index);
        (self.count_turns(index + 1) > turn).then(|| self.look_up(turn))
    }

    /// Returns the first job after the opening, if there is an opening.
    pub(super) fn find_end_of_opening(&self) -> Option<u64> {
        (self.opening > 0).then_some(self.opening)
    }

    /// Returns the number of a sweep's jobs, or `None` if only time limits it.
    pub(super) fn count_jobs(&self, sweep: &Sweep<'_>) -> Option<u64> {
        self.jobs.or(sweep.seeds.runs(sweep.scenarios.len()))
    }

    /// Returns the number of slots in a round.
    #[cfg(feature = "cli")]
    pub(crate) fn count_slots(&self) -> u64 {
        self.slots
    }

    /// Moves the first [`EARLY_SEEDS`] seeds of some scenarios to the front, behind the very first job. Only the
    /// journals of earlier releases have this order.
    #[cfg(any(test, feature = "cli"))]
    pub(crate) fn with_early(self, scenarios: &[usize]) -> Self {
        if scenarios.is_empty() {
            return self;
        }
        let jobs = (0..EARLY_SEEDS * self.turns.len() as u64).map(|index| self.look_up(index));
        let mut first_jobs: Vec<Job> = jobs.collect();
        let is_early = |job: &Job| job.seed_index < EARLY_SEEDS && scenarios.contains(&job.scenario);
        // The sort is stable.
        sort::by_any_key(&mut first_jobs[1..], |job| !is_early(job));
        Self {
            first_jobs: first_jobs.into(),
            ..self
        }
    }

    /// Returns what the turn with this number runs. Slots are not counted.
    pub(crate) fn look_up(&self, index: u64) -> Job {
        if let Some(job) = usize::try_from(index).ok().and_then(|index| self.first_jobs.get(index)) {
            return *job;
        }
        let length = self.turns.len() as u64;
        let round = index / length;
        let turn = self.turns[(index % length) as usize];
        Job {
            scenario: turn.scenario,
            seed_index: round * turn.share + turn.before,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn list(schedule: &Schedule, jobs: u64) -> Vec<(usize, u64)> {
        let jobs = (0..jobs).map(|index| schedule.look_up(index));
        jobs.map(|job| (job.scenario, job.seed_index)).collect()
    }

    #[test]
    fn without_shares_jobs_go_seed_by_seed_through_all_scenarios() {
        assert_eq!(
            list(&Schedule::new(2, &[]), 5),
            [(0, 0), (1, 0), (0, 1), (1, 1), (0, 2)]
        );
    }

    #[test]
    fn each_scenario_can_run_once_before_any_runs_twice() {
        let jobs = list(&Schedule::new(3, &[1, 4, 1]).with_each_first(), 8);
        assert_eq!(jobs, [(0, 0), (1, 0), (2, 0), (1, 1), (1, 2), (1, 3), (0, 1), (1, 4)]);
    }

    #[test]
    fn an_opening_takes_the_next_turns_of_its_scenarios_in_each_round() {
        let schedule = Schedule::new(3, &[1, 3, 1]).with_opening(&[2, 1, 2, 1], None);
        let jobs = list(&schedule, 7);
        assert_eq!(jobs, [(2, 0), (1, 0), (1, 1), (0, 0), (1, 2), (2, 1), (1, 3)]);
    }

    #[test]
    fn a_slot_follows_each_turn_after_the_first_of_all_scenarios() {
        let schedule = Schedule::new(2, &[1, 3]).with_each_first().with_slots(&[1]);
        let seeds = (0..10).map(|index| schedule.find_job(index).map(|job| job.seed_index));
        let expected = [
            Some(0),
            Some(0),
            Some(1),
            None,
            Some(2),
            None,
            Some(1),
            Some(3),
            Some(4),
            None,
        ];
        assert_eq!(Vec::from_iter(seeds), expected);
    }

    #[test]
    fn the_first_seeds_of_an_early_scenario_follow_the_first_job() {
        let jobs = list(&Schedule::new(3, &[]).with_early(&[1]), 11);
        assert_eq!(jobs[..6], [(0, 0), (1, 0), (1, 1), (1, 2), (2, 0), (0, 1)]);
        assert_eq!(jobs[6..], [(2, 1), (0, 2), (2, 2), (0, 3), (1, 3)]);
    }

    #[test]
    fn each_scenario_gets_its_share_of_consecutive_seeds_spread_over_the_round() {
        let jobs = list(&Schedule::new(3, &[0, 4, 1]), 12);
        let round = [(0, 0), (1, 0), (1, 1), (1, 2), (2, 0), (1, 3)];
        assert_eq!(jobs[..6], round);
        assert_eq!(jobs[6..], [(0, 1), (1, 4), (1, 5), (1, 6), (2, 1), (1, 7)]);
    }
}
