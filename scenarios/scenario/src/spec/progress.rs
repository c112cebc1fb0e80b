//! `expect.progress`, which bounds the time without a successful write, and `time.heal_majority`, which brings about
//! the majority that it needs. This module has what follows from a scenario alone.

use crate::spec::pace::Pace;
use crate::spec::range::DurationRange;
use crate::spec::scenario::Scenario;
use crate::spec::sections::ProgressDemand;

/// The most that a link may lose and still count as working, in parts per million.
pub const WORKING_LOSS_MAX_PPM: u64 = 50_000;

/// The times on which a demand for progress rests, in nanoseconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ProgressTimes {
    /// The longest that one write may take in a cluster that has a leader.
    pub write_ns: u64,
    /// The time to give up on a leader, elect the next at the first try, and get a write to it.
    pub least_ns: u64,
    /// Like `least_ns`, with so many elections that all fail less than once in a million, and a client that tries
    /// every node.
    pub ample_ns: u64,
}

impl ProgressTimes {
    /// Computes the times for a system with this election timeout.
    pub fn new(scenario: &Scenario, election: DurationRange) -> Self {
        let pace = Pace::with_election(scenario, election);
        let write_ns = pace.operation_ns + scenario.cluster.apply.max_ns;
        // A client gives each node a quarter of its timeout.
        let attempt_ns = scenario.workload.timeout_ns / 4;
        let nodes = u64::from(scenario.cluster.nodes.largest() + scenario.cluster.spares.largest());
        // A leader may take two timeouts to find that it is of no use, and its followers stay loyal for one more.
        let stepping_down_ns = 3 * election.max_ns;
        Self {
            write_ns,
            least_ns: election.max_ns + pace.election_ns + attempt_ns + write_ns,
            ample_ns: (stepping_down_ns + nodes * attempt_ns + write_ns).saturating_add(pace.elections_ns),
        }
    }

    /// Returns the bound of a demand. A swarm's draw or a system's own election timeout may make the written one
    /// impossible, which no reader could refuse, so it is raised to the least.
    pub fn find_bound(&self, demand: ProgressDemand) -> Option<u64> {
        match demand {
            ProgressDemand::Off => None,
            ProgressDemand::Auto => Some(self.ample_ns),
            ProgressDemand::Within(bound_ns) => Some(bound_ns.max(self.least_ns)),
        }
    }
}

impl Scenario {
    /// Returns whether `expect.progress` is set.
    #[inline]
    pub fn demands_progress(&self) -> bool {
        self.expect.progress != ProgressDemand::Off
    }

    /// Returns `time.heal_majority`, if it is set and lies within the fault phase.
    #[inline]
    pub fn majority_healed_ns(&self) -> Option<u64> {
        self.time
            .heal_majority_ns
            .filter(|healed_ns| *healed_ns < self.time.chaos_ns)
    }
}

/// Raises a bound on progress that a swarm or the shrinker has made impossible, so that the scenario can be read
/// again. The run would raise it anyway.
pub fn raise_progress_bound(scenario: &mut Scenario) {
    if let ProgressDemand::Within(bound_ns) = scenario.expect.progress {
        let least_ns = ProgressTimes::new(scenario, scenario.cluster.election).least_ns;
        scenario.expect.progress = ProgressDemand::Within(bound_ns.max(least_ns));
    }
}
