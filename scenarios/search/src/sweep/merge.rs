//! Merges sweeps of the same scenarios over different seeds, such as the shards of a sweep spread across machines.
//!
//! A sweep's results are a *tally* of counters for each scenario, and a *group* of failed runs for each *signature*,
//! the name of a failure.

use super::journal::Took;
use super::{Group, Seeds, SweepReport, SweepState, build_report};
use squall_engine::internal::judge::Policy;
use squall_scenario::scenario::Scenario;
use std::time::Duration;

/// One of the sweeps to merge.
#[derive(Clone, Debug)]
pub struct SweepPart {
    /// The sweep's results.
    pub begun: SweepState,
    /// The sweep's timings, if it finished.
    pub took: Option<Took>,
}

/// The sum of several sweeps, added in seed order.
#[derive(Debug)]
pub struct MergedSweep {
    all: SweepState,
    parts: usize,
    /// Whether every part came to its end.
    have_ended: bool,
    /// The longest wall time and the total CPU time of the parts.
    took: Took,
}

impl MergedSweep {
    /// Creates an empty sum for a sweep of `scenarios` scenarios.
    pub fn new(scenarios: usize) -> Self {
        Self {
            all: SweepState::new(scenarios),
            parts: 0,
            have_ended: true,
            took: Took {
                wall_ms: 0,
                cpu_ms: Some(0),
                is_whole: true,
            },
        }
    }

    /// Adds the part that ran `seeds`. The failures that it reported out of order also count.
    pub fn add(&mut self, seeds: &Seeds, mut part: SweepPart) {
        let took = part.took.unwrap_or_default();
        self.parts += 1;
        self.have_ended &= part.took.is_some();
        // The parts ran side by side, so their wall times do not add up.
        self.took = Took {
            wall_ms: self.took.wall_ms.max(took.wall_ms),
            cpu_ms: self.took.cpu_ms.zip(took.cpu_ms).map(|(all, more)| all + more),
            is_whole: self.took.is_whole && took.is_whole,
        };
        // A sweep counts its runs in order. `early` has the failed runs that were still waiting for an earlier one.
        // Even a part that ended may have some, if its time was up before their turn.
        let early = std::mem::take(&mut part.begun.early);
        let schedule = part.begun.schedule.clone();
        self.all.join(part.begun);
        for (index, outcome) in early {
            let Some(job) = outcome.find_job(index, &schedule) else {
                continue;
            };
            self.all.tallies[job.scenario].merge(&outcome.tally);
            if let Some(group) = outcome.to_group(index, &schedule, seeds) {
                group.add_to(&mut self.all.groups);
            }
        }
    }

    /// Adds a failure as one extra run, unless its signature is known or its scenario is not. Returns whether it was
    /// added. If a shard ran twice, only one attempt is merged, and this keeps a failure that only the other one had.
    pub fn rescue(&mut self, group: &Group) -> bool {
        let is_known = self
            .all
            .groups
            .iter()
            .any(|known| known.failure.signature == group.failure.signature);
        if is_known {
            return false;
        }
        let Some(tally) = self.all.tallies.get_mut(group.scenario) else {
            return false;
        };
        tally.runs += 1;
        tally.failed += 1;
        self.all.groups.extend(group.to_first_run());
        true
    }

    /// How many parts were added.
    pub fn parts(&self) -> usize {
        self.parts
    }

    /// Returns the merged report. Apart from timings, it equals the report of one sweep over all the seeds.
    pub fn report(self, scenarios: &[Scenario]) -> SweepReport {
        // A scenario without runs is a finding only if all parts have ended. Otherwise the missing parts explain it.
        let is_whole = self.have_ended && self.parts > 0;
        let policy = if is_whole { Policy::Sweep } else { Policy::Search };
        let report = build_report(scenarios, self.all.tallies, self.all.groups, policy);
        SweepReport {
            wall: Duration::from_millis(self.took.wall_ms),
            cpu: self.took.cpu_ms.map(Duration::from_millis),
            is_time_whole: self.took.is_whole && self.parts > 0,
            ..report
        }
    }
}

/// Merges the reports of single-scenario sweeps that ran in sequence. Each is paired with its index in `scenarios`.
pub fn in_turn(scenarios: &[Scenario], reports: Vec<(usize, SweepReport)>) -> SweepReport {
    let mut all = SweepState::new(scenarios.len());
    let mut wall = Duration::ZERO;
    let mut cpu = Some(Duration::ZERO);
    let mut interrupted = false;
    for (scenario, report) in reports {
        wall += report.wall;
        cpu = cpu.zip(report.cpu).map(|(all, more)| all + more);
        interrupted |= report.interrupted;
        let mut part = SweepState::new(scenarios.len());
        part.tallies[scenario] = report.scenarios.into_iter().next().unwrap_or_default();
        // A group without a seed is about a whole sweep, such as an expectation that no run met. Another part may have
        // met it, so `build_report` judges that again from the sums.
        let found = report.groups.into_iter().filter(|group| group.seed.is_some());
        part.groups = found.map(|group| group.renumbered(scenario)).collect();
        all.join(part);
    }
    SweepReport {
        interrupted,
        wall,
        cpu,
        ..build_report(scenarios, all.tallies, all.groups, Policy::Search)
    }
}

impl SweepState {
    /// Returns the number of runs that still wait for an earlier one.
    #[cfg(feature = "cli")]
    pub(crate) fn count_early(&self) -> u64 {
        self.early.len() as u64
    }

    /// Drops the runs that still wait for an earlier one.
    #[cfg(feature = "cli")]
    pub(crate) fn drop_early(&mut self) {
        self.early.clear();
    }

    /// Adds the results of later seeds.
    fn join(&mut self, later: Self) {
        for (tally, more) in self.tallies.iter_mut().zip(&later.tallies) {
            tally.merge(more);
        }
        for group in later.groups {
            group.add_to(&mut self.groups);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sweep::tests::outcome;

    #[test]
    fn a_failure_that_a_killed_part_printed_ahead_of_its_turn_is_not_lost() {
        assert_early_failure_counts(None);
    }

    #[test]
    fn a_failure_whose_turn_had_not_come_when_the_time_was_up_is_not_lost() {
        assert_early_failure_counts(Some(Took::default()));
    }

    fn assert_early_failure_counts(took: Option<Took>) {
        let mut begun = SweepState::new(2);
        begun.early.insert(7, outcome(Some("b")));
        let mut merged = MergedSweep::new(2);
        merged.add(&Seeds::Range { first: 100, count: 10 }, SweepPart { begun, took });
        let found: Vec<_> = merged
            .all
            .groups
            .iter()
            .map(|group| (group.scenario, group.seed))
            .collect();
        assert_eq!((found, merged.all.tallies[1].failed), (vec![(1, Some(103))], 1));
    }
}
