//! Sweeps of the same scenarios with other seeds, added up to one: a large sweep that several machines have shared.

use super::journal::Took;
use super::{Begun, Group, Seeds, SweepReport, concluded, split};
use crate::scenario::Scenario;
use std::time::Duration;

/// One of the sweeps.
#[derive(Clone, Debug)]
pub struct Part {
    /// What it came to.
    pub begun: Begun,
    /// What it took, if it has ended.
    pub took: Option<Took>,
}

/// The sum of parts that are added in the order of their seeds.
#[derive(Debug)]
pub struct Merged {
    all: Begun,
    parts: usize,
    /// The longest of the wall times, and the processor time of all parts.
    took: Took,
}

impl Merged {
    /// Begins the sum for a sweep of this many scenarios.
    pub fn new(scenarios: usize) -> Self {
        Self {
            all: Begun::new(scenarios),
            parts: 0,
            took: Took {
                wall_ms: 0,
                cpu_ms: Some(0),
                is_whole: true,
            },
        }
    }

    /// Adds the part that had `seeds`. Of one that was killed, failures that were printed ahead of their turn count
    /// too.
    pub fn add(&mut self, seeds: &Seeds, mut part: Part) {
        let took = part.took.unwrap_or_default();
        self.parts += 1;
        self.took = Took {
            wall_ms: self.took.wall_ms.max(took.wall_ms),
            cpu_ms: self.took.cpu_ms.zip(took.cpu_ms).map(|(all, more)| all + more),
            is_whole: self.took.is_whole && took.is_whole,
        };
        let early = std::mem::take(&mut part.begun.early);
        self.all.join(part.begun);
        for (index, outcome) in early.into_iter().filter(|_| part.took.is_none()) {
            let (seed_index, scenario) = split(index, self.all.tallies.len());
            self.all.tallies[scenario].merge(&outcome.tally);
            if let Some(failure) = outcome.failure {
                self.all.count(Group {
                    failure,
                    count: 1,
                    scenario,
                    seed: Some(seeds.at(seed_index)),
                });
            }
        }
    }

    /// Adds a failure from an attempt that does not count, as one more run, unless the parts have its signature.
    /// Returns whether it was added. So a failure that depends on the machine is not lost when its shard is run again.
    pub fn rescue(&mut self, group: &Group) -> bool {
        let is_known = self
            .all
            .groups
            .iter()
            .any(|known| known.failure.signature == group.failure.signature);
        let Some(tally) = self.all.tallies.get_mut(group.scenario).filter(|_| !is_known) else {
            return false;
        };
        tally.runs += 1;
        tally.failed += 1;
        self.all.groups.push(Group {
            count: 1,
            ..group.clone()
        });
        true
    }

    /// How many parts were added.
    pub fn parts(&self) -> usize {
        self.parts
    }

    /// The report of one sweep over the seeds of all parts, apart from its times.
    pub fn report(self, scenarios: &[Scenario]) -> SweepReport {
        SweepReport {
            wall: Duration::from_millis(self.took.wall_ms),
            cpu: self.took.cpu_ms.map(Duration::from_millis),
            is_time_whole: self.took.is_whole && self.parts > 0,
            ..concluded(scenarios, self.all.tallies, self.all.groups)
        }
    }
}

/// The report of sweeps that each had one of these scenarios, which is given by its place, and were made one after the
/// other.
pub fn in_turn(scenarios: &[Scenario], reports: Vec<(usize, SweepReport)>) -> SweepReport {
    let mut all = Begun::new(scenarios.len());
    let (mut wall, mut cpu, mut interrupted) = (Duration::ZERO, Some(Duration::ZERO), false);
    for (scenario, report) in reports {
        wall += report.wall;
        cpu = cpu.zip(report.cpu).map(|(all, more)| all + more);
        interrupted |= report.interrupted;
        let mut part = Begun::new(scenarios.len());
        part.tallies[scenario] = report.scenarios.into_iter().next().unwrap_or_default();
        // What never came about in a part may have in another.
        let found = report.groups.into_iter().filter(|group| group.seed.is_some());
        part.groups = found.map(|group| Group { scenario, ..group }).collect();
        all.join(part);
    }
    SweepReport {
        interrupted,
        wall,
        cpu,
        ..concluded(scenarios, all.tallies, all.groups)
    }
}

impl Begun {
    /// Adds what came of later seeds.
    fn join(&mut self, later: Self) {
        for (tally, more) in self.tallies.iter_mut().zip(&later.tallies) {
            tally.merge(more);
        }
        later.groups.into_iter().for_each(|group| self.count(group));
    }

    fn count(&mut self, group: Group) {
        let mut known = self.groups.iter_mut();
        match known.find(|known| known.failure.signature == group.failure.signature) {
            Some(known) => known.count += group.count,
            None => self.groups.push(group),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sweep::{Outcome, Tally};
    use crate::verdict::{Failure, FailureKind};

    #[test]
    fn a_failure_that_a_killed_part_printed_ahead_of_its_turn_is_not_lost() {
        let mut begun = Begun::new(2);
        let outcome = Outcome {
            tally: Tally {
                runs: 1,
                failed: 1,
                ..Tally::default()
            },
            failure: Some(Failure::new(FailureKind::Safety, "a", "b", String::new())),
        };
        begun.early.insert(7, outcome);
        let mut merged = Merged::new(2);
        merged.add(&Seeds::Range { first: 100, count: 10 }, Part { begun, took: None });
        let found: Vec<_> = merged
            .all
            .groups
            .iter()
            .map(|group| (group.scenario, group.seed))
            .collect();
        assert_eq!((found, merged.all.tallies[1].failed), (vec![(1, Some(103))], 1));
    }
}
