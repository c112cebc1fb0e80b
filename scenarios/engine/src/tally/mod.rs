//! Totals over many runs of one scenario.

mod calls;

pub use calls::CALLS_MAX;

use crate::pairs::Pairs;
use calls::bound_calls;
use simulator::Exposure;
use squall_run::run::RunReport;
use squall_run::run::activity::{Activity, Counter};
use squall_run::run::outage::Outage;
use squall_run::situations::Situations;
use std::cmp::Reverse;
use xxhash_rust::xxh3::xxh3_64_with_seed;

/// The upper bounds, in election timeouts, of the recovery time histogram that a [`Tally`] keeps for each milestone. A
/// final bucket counts slower runs.
pub const RECOVERY_BOUNDS: [u64; 9] = [1, 2, 4, 8, 16, 32, 64, 128, 256];
/// The number of runs in each bucket of [`RECOVERY_BOUNDS`], followed by the number that took longer.
pub type Recoveries = [u64; RECOVERY_BOUNDS.len() + 1];

/// Totals over all runs of one scenario.
#[derive(Clone, Debug, Default)]
pub struct Tally {
    /// The number of runs, excluding repeats that verify determinism.
    pub runs: u64,
    /// Runs that did not end as the scenario expects.
    pub failed: u64,
    /// Runs that were done twice and compared.
    pub verified: u64,
    /// Events handled.
    pub events: u64,
    /// The total simulated time, in nanoseconds.
    pub simulated_ns: u128,
    /// Operations that clients started.
    pub operations: u64,
    /// Operations with an unknown outcome.
    pub unknown_outcomes: u64,
    /// Log entries committed.
    pub committed: u64,
    /// The sum of all run digests, each hashed with its seed. Sweeps with equal sums executed identical runs, however
    /// they were sharded.
    pub digests: u64,
    /// How often each fault fired.
    pub exposure: Exposure,
    /// What else the runs have exercised.
    pub activity: Activity,
    /// The longest outage of any run, and the seed of that run. Results of older releases have none.
    pub longest_outage: Option<(Outage, u64)>,
    /// How often each situation was reached.
    pub situations: Situations,
    /// The longest time from the end of the faults to each [`Milestone`](squall_run::recovery::Milestone), in
    /// thousandths of the maximum election timeout.
    pub slowest: [u64; 4],
    /// A histogram of recovery times for each milestone.
    pub recoveries: [Recoveries; 4],
    /// The number of runs in which each fault fired.
    pub runs_with_fault: Exposure,
    /// The number of runs that reached each situation.
    pub runs_with_situation: Situations,
    /// The number of runs in which each `[[fault]]` had an effect. Empty if each seed draws its own faults.
    pub runs_with_effect: Vec<u64>,
    /// The pairs of features that occurred in the same run.
    pub pairs: Pairs,
}

impl Tally {
    /// Tallies one run. The verdict and feature pairs are left unset because they depend on the scenario.
    pub fn of(report: &RunReport) -> Self {
        // These two counts show whether a failure needs one cluster size.
        let mut activity = report.activity.clone();
        let size = report.draw.all_nodes();
        Counter::Size.add(&mut activity, &size.to_string(), 1);
        if let Some(failure) = &report.failure {
            Counter::Failed.add(&mut activity, &format!("{size}/{}", failure.signature), 1);
        }
        Self {
            runs: 1,
            failed: 0,
            verified: 0,
            events: report.events,
            simulated_ns: report.end.0.into(),
            operations: report.operations as u64,
            unknown_outcomes: report.unknown_outcomes as u64,
            committed: report.committed,
            digests: xxh3_64_with_seed(report.digest.as_bytes(), report.seed),
            exposure: report.exposure.clone(),
            activity,
            longest_outage: report.outage.map(|outage| (outage, report.seed)),
            situations: report.situations,
            slowest: report.recovered.map(Option::unwrap_or_default),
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
        // Of two equal outages the one with the lower seed stays, so that the order of merging does not matter.
        let outages = self.longest_outage.into_iter().chain(other.longest_outage);
        self.longest_outage = outages.max_by_key(|(outage, seed)| (outage.lasted, Reverse(*seed), *outage));
        self.exposure.merge(&other.exposure);
        self.activity.merge(&other.activity);
        bound_calls(&mut self.activity);
        self.situations.merge(&other.situations);
        for (slowest, other) in self.slowest.iter_mut().zip(other.slowest) {
            *slowest = (*slowest).max(other);
        }
        for (histogram, other_histogram) in self.recoveries.iter_mut().zip(&other.recoveries) {
            for (runs, more) in histogram.iter_mut().zip(other_histogram) {
                *runs += more;
            }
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

/// Returns the histogram of one recovery time, given in thousandths of an election timeout. It is empty if the
/// milestone was not reached.
fn recovery(thousandths: Option<u64>) -> Recoveries {
    let mut runs = Recoveries::default();
    if let Some(thousandths) = thousandths {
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
        let within = |thousandths| recovery(Some(thousandths)).iter().position(|runs| *runs > 0);
        assert_eq!(
            [0, 1, 1_000, 1_001, 256_000, 256_001].map(within),
            [0, 0, 0, 1, 8, 9].map(Some)
        );
        assert_eq!(recovery(None), Recoveries::default());
    }
}
