//! What many runs of one scenario come to, added up.

use crate::pairs::Pairs;
use crate::run::RunReport;
use crate::situations::Situations;
use simulator::Exposure;
use xxhash_rust::xxh3::xxh3_64_with_seed;

/// Election timeouts by which recoveries are told apart: of each milestone, a [`Tally`] counts the runs up to each of
/// them, and those that took longer.
pub const RECOVERY_BOUNDS: [u64; 9] = [1, 2, 4, 8, 16, 32, 64, 128, 256];
/// How many runs reached a milestone within each of [`RECOVERY_BOUNDS`], and how many took longer.
pub type Recoveries = [u64; RECOVERY_BOUNDS.len() + 1];

/// All runs of one scenario.
#[derive(Clone, Debug, Default)]
pub struct Tally {
    /// Runs, without the second ones that verify determinism.
    pub runs: u64,
    /// Runs that did not end as the scenario expects.
    pub failed: u64,
    /// Runs that were done twice and compared.
    pub verified: u64,
    /// Events handled.
    pub events: u64,
    /// True time, in nanoseconds.
    pub simulated_ns: u128,
    /// Operations that clients started.
    pub operations: u64,
    /// Of those, how many have an unknown outcome.
    pub unknown_outcomes: u64,
    /// Log entries committed.
    pub committed: u64,
    /// The digests of all runs, each hashed with its seed, added up: sweeps with equal ones did the same, run by run,
    /// in whatever parts.
    pub digests: u64,
    /// How often each fault fired.
    pub exposure: Exposure,
    /// How often each situation was reached.
    pub situations: Situations,
    /// The slowest of the runs to each [`Milestone`](crate::recovery::Milestone) after the faults, in thousandths of
    /// the longest election timeout.
    pub slowest: [u64; 4],
    /// How soon the runs reached each milestone.
    pub recoveries: [Recoveries; 4],
    /// In how many runs each fault fired.
    pub runs_with_fault: Exposure,
    /// In how many runs each situation was reached.
    pub runs_with_situation: Situations,
    /// In how many runs each `[[fault]]` had an effect; empty where each seed draws faults of its own.
    pub runs_with_effect: Vec<u64>,
    /// Which features met in the same runs.
    pub pairs: Pairs,
}

impl Tally {
    /// Of one run, without its verdict and its features, which depend on the scenario.
    pub fn of(report: &RunReport) -> Self {
        Self {
            runs: 1,
            failed: 0,
            verified: 0,
            events: report.events,
            simulated_ns: report.end.0.into(),
            operations: report.operations as u64,
            unknown_outcomes: report.unknown_outcomes as u64,
            committed: report.committed,
            digests: xxh3_64_with_seed(&report.digest.0, report.seed),
            exposure: report.exposure.clone(),
            situations: report.situations,
            slowest: report.recovered,
            recoveries: report.recovered.map(recovery),
            runs_with_fault: report.exposure.present(),
            runs_with_situation: report.situations.present(),
            runs_with_effect: report.effective.iter().map(|had| u64::from(*had)).collect(),
            pairs: Pairs::default(),
        }
    }

    /// Adds another tally.
    pub fn merge(&mut self, other: &Self) {
        self.runs += other.runs;
        self.failed += other.failed;
        self.verified += other.verified;
        self.events += other.events;
        self.simulated_ns += other.simulated_ns;
        self.operations += other.operations;
        self.unknown_outcomes += other.unknown_outcomes;
        self.committed += other.committed;
        self.digests = self.digests.wrapping_add(other.digests);
        self.exposure.merge(&other.exposure);
        self.situations.merge(&other.situations);
        for (slowest, other) in self.slowest.iter_mut().zip(other.slowest) {
            *slowest = (*slowest).max(other);
        }
        for (runs, more) in self.recoveries.iter_mut().zip(&other.recoveries) {
            runs.iter_mut().zip(more).for_each(|(runs, more)| *runs += more);
        }
        self.runs_with_fault.merge(&other.runs_with_fault);
        self.runs_with_situation.merge(&other.runs_with_situation);
        self.pairs.merge(&other.pairs);
        let faults = self.runs_with_effect.len().max(other.runs_with_effect.len());
        self.runs_with_effect.resize(faults, 0);
        for (runs, more) in self.runs_with_effect.iter_mut().zip(&other.runs_with_effect) {
            *runs += more;
        }
    }
}

/// One run that took so many thousandths of an election timeout to a milestone; none if it never got there.
fn recovery(thousandths: u64) -> Recoveries {
    let mut runs = Recoveries::default();
    if thousandths > 0 {
        let within = RECOVERY_BOUNDS.iter().position(|bound| thousandths <= bound * 1_000);
        runs[within.unwrap_or(RECOVERY_BOUNDS.len())] = 1;
    }
    runs
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_recovery_counts_within_the_least_bound_that_it_kept() {
        let within = |thousandths| recovery(thousandths).iter().position(|runs| *runs > 0);
        assert_eq!(
            [0, 1, 1_000, 1_001, 256_000, 256_001].map(within),
            [None, Some(0), Some(0), Some(1), Some(8), Some(9)]
        );
    }
}
