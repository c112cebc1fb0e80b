//! Keeps a failure that has been found from using up a sweep that goes on after it.
//!
//! A scenario that repeats a frequent signature *rests*: its next jobs are skipped. The more of the sweep the signature
//! has taken, and the more of the scenario's runs fail, the longer the rest. Only the outcomes of earlier jobs decide
//! that, in job order, so the same jobs are skipped with any number of threads, and after `--resume`.
//!
//! Follow-ups have no part in this, and the job numbers here do not count their slots.

use super::schedule::{Job, Schedule};
use super::{Group, Seeds};
use std::collections::BTreeMap;

/// A signature causes rests once it has more than one run in this many. It settles somewhat above that share, and must
/// stay below a fifth.
const FREQUENT: u64 = 10;
/// The jobs of rest for each run by which the sweep is too short for a signature's count.
const JOBS_PER_RUN: u64 = 3;
/// The longest rest, in jobs. If all scenarios fail alike, no rest helps, and each would be longer than the last.
const REST_MAX: u64 = 500;

/// The rests of all scenarios, and what they follow from.
#[derive(Debug)]
pub(super) struct Rests {
    /// The first job that may be skipped, or `None` if the user has chosen the scenarios or the seeds.
    first_job: Option<u64>,
    scenarios: Vec<ScenarioState>,
    runs_by_signature: BTreeMap<String, u64>,
    runs: u64,
    /// The number of jobs that were skipped.
    pub skipped: u64,
}

#[derive(Clone, Copy, Debug, Default)]
struct ScenarioState {
    runs: u64,
    failed: u64,
    /// The first job after its latest rest.
    rests_until: u64,
}

impl Rests {
    /// Returns the rests after the first `jobs` jobs, whose failures are in `groups`.
    pub(super) fn restore(schedule: &Schedule, scenarios: usize, seeds: &Seeds, jobs: u64, groups: &[Group]) -> Self {
        let mut rests = Self {
            first_job: schedule.find_end_of_opening(),
            scenarios: vec![ScenarioState::default(); scenarios],
            runs_by_signature: BTreeMap::new(),
            runs: 0,
            skipped: 0,
        };
        // Other sweeps may have made billions of runs.
        if rests.first_job.is_none() {
            return rests;
        }
        let mut signatures = BTreeMap::new();
        for group in groups {
            signatures.extend(group.seeds.iter().map(|run| (*run, group.failure.signature.as_str())));
        }
        for index in 0..schedule.count_turns(jobs) {
            let Job { scenario, seed_index } = schedule.look_up(index);
            rests.admit(
                index,
                scenario,
                signatures.get(&(scenario, seeds.at(seed_index))).copied(),
            );
        }
        rests
    }

    /// Takes the next job in order, with the signature of its failure. Returns `false` if the job is skipped.
    pub(super) fn admit(&mut self, index: u64, scenario: usize, signature: Option<&str>) -> bool {
        let Some(first_job) = self.first_job else { return true };
        let state = &mut self.scenarios[scenario];
        if (first_job..state.rests_until).contains(&index) {
            self.skipped += 1;
            return false;
        }
        self.runs += 1;
        state.runs += 1;
        if let Some(signature) = signature {
            state.failed += 1;
            let count = self.runs_by_signature.entry(signature.to_owned()).or_default();
            // The first run with a signature is a find, and no repetition.
            let shortfall = (*count * FREQUENT).saturating_sub(self.runs);
            *count += 1;
            let rest = (JOBS_PER_RUN * shortfall).min(REST_MAX) * state.failed / state.runs;
            state.rests_until = index + 1 + rest;
        }
        true
    }

    /// Returns for each scenario the job before which all of its jobs from `next` on are sure to be skipped.
    pub(super) fn list_ends(&self, next: u64) -> impl Iterator<Item = u64> {
        let has_opened = self.first_job.is_some_and(|first_job| next >= first_job);
        let ends = self.scenarios.iter().map(|state| state.rests_until);
        ends.map(move |end| if has_opened { end } else { 0 })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sweep::tests::outcome;

    const SCENARIOS: usize = 12;
    const SEEDS: Seeds = Seeds::Range {
        first: 0,
        count: u64::MAX,
    };

    fn schedule() -> Schedule {
        let schedule = Schedule::new(SCENARIOS, &[2, 36, 5, 5, 6, 6, 8, 4, 4, 4, 3, 3]);
        schedule.with_each_first().with_opening(&[0, 1, 2, 1, 3, 1], None)
    }

    /// Makes 120 runs, of which some fail alike. Returns the rests, the number of jobs and the failures.
    fn sweep(fails: fn(Job) -> bool) -> (Rests, u64, Vec<Group>) {
        let schedule = schedule();
        let mut rests = Rests::restore(&schedule, SCENARIOS, &SEEDS, 0, &[]);
        let mut groups = Vec::new();
        let mut index = 0;
        while rests.runs < 120 {
            let job = schedule.look_up(index);
            let failure = outcome(fails(job).then_some("a")).failure;
            let signature = failure.as_ref().map(|failure| failure.signature.as_str());
            if let (true, Some(failure)) = (rests.admit(index, job.scenario, signature), failure.clone()) {
                Group::new(failure, job.scenario, job.seed_index).add_to(&mut groups);
            }
            index += 1;
        }
        (rests, index, groups)
    }

    #[test]
    fn a_shallow_bug_takes_at_most_a_fifth_of_the_runs() {
        let shallow_bugs: [fn(Job) -> bool; 4] = [
            |job| job.scenario == 1,
            |job| job.scenario >= 5,
            |job| job.scenario >= 7 || job.scenario == 1 && job.seed_index % 3 != 1,
            |job| (1..5).contains(&job.scenario),
        ];
        for fails in shallow_bugs {
            let (_, _, groups) = sweep(fails);
            assert!((5..=24).contains(&groups[0].count), "{}", groups[0].count);
        }
    }

    #[test]
    fn a_rare_bug_causes_no_rest() {
        let (rests, _, groups) = sweep(|job| job.scenario == 6 && job.seed_index % 4 == 3);
        assert!(groups[0].count > 1 && rests.skipped == 0, "{rests:?}");
    }

    #[test]
    fn a_resumed_sweep_has_the_same_rests() {
        let (rests, jobs, groups) = sweep(|job| job.scenario >= 5);
        let restored = Rests::restore(&schedule(), SCENARIOS, &SEEDS, jobs, &groups);
        assert!(rests.skipped > 0);
        assert_eq!(format!("{restored:?}"), format!("{rests:?}"));
    }
}
