//! Worst-case timings after the fault phase: how long elections and operations take given a scenario's latencies, sync
//! times and timeouts. Recovery bounds are checked against these, so that no run is judged by an impossible bound.
//!
//! Integers only; times in nanoseconds.

use crate::spec::limits::SMALL_NODES_MAX;
use crate::spec::log::LogRules;
use crate::spec::range::DurationRange;
use crate::spec::scenario::Scenario;
use crate::spec::sections::{Cluster, Disk, Network, Workload};

/// Timing estimates for the recovery phase of a run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Pace {
    /// The time from one leader's last message to the next leader's first: the longest timeout, the votes and their
    /// writes.
    pub election_ns: u64,
    /// The time for enough elections that the odds of all failing are below one in a million.
    pub elections_ns: u64,
    /// The time for one operation by a client that knows the leader or is redirected to it.
    pub operation_ns: u64,
    /// The time for one round trip between nodes, including the write that it waits for.
    pub trip_ns: u64,
    /// The typical time to collect the votes of an election.
    pub votes_ns: u64,
    /// The probability that an election in the smallest cluster produces a leader, in parts per million.
    pub chance_ppm: u64,
}

/// The number of redirects a client may need to reach the leader, and its wait after each.
const REDIRECTS: u64 = 4;
const REDIRECT_NS: u64 = 20_000_000;
/// The minimum probability of a successful election for a scenario to be accepted, in parts per million.
pub(crate) const CHANCE_MIN: u64 = 1_000;

impl Pace {
    /// Computes the timings for a scenario.
    #[inline]
    pub fn of_scenario(scenario: &Scenario) -> Self {
        Self::of(
            &scenario.cluster,
            scenario.log_rules(),
            &scenario.network,
            &scenario.disk,
        )
    }

    /// Like [`of_scenario`](Self::of_scenario), for a system with its own election timeout.
    pub fn with_election(scenario: &Scenario, election: DurationRange) -> Self {
        let cluster = Cluster {
            election,
            ..scenario.cluster.clone()
        };
        Self::of(&cluster, scenario.log_rules(), &scenario.network, &scenario.disk)
    }

    /// Computes the timings for a cluster with the given network and disks.
    #[inline]
    pub fn of(cluster: &Cluster, rules: LogRules, network: &Network, disk: &Disk) -> Self {
        let middle = |range: DurationRange| u64::midpoint(range.min_ns, range.max_ns);
        let latency = network.latency.max_ns;
        let client = network.client_latency.max_ns;
        let sync = disk.sync.max_ns;
        let asks = if rules.some_pre_vote { 2 } else { 1 };
        // A low-priority node initially waits up to three extra timeouts.
        let longest = cluster.election.max_ns * if rules.priorities { 4 } else { 1 };
        let one = longest + asks * 2 * latency + 2 * sync;
        let later = cluster.election.max_ns + asks * 2 * latency + 2 * sync;
        let split = middle(network.latency) + middle(disk.sync);
        let spread = cluster.election.max_ns - cluster.election.min_ns;
        let voters = u64::from(cluster.nodes.largest() + cluster.spares.largest());
        let jitter = network.latency.max_ns - network.latency.min_ns;
        let rounds = rounds(chance_at_any_size(split, jitter, spread, voters));
        Self {
            election_ns: one,
            elections_ns: one.saturating_add(rounds.saturating_mul(later)),
            operation_ns: (1 + REDIRECTS) * 2 * client
                + REDIRECTS * REDIRECT_NS
                + 4 * latency
                + 2 * sync
                + cluster.heartbeat_ns,
            trip_ns: 2 * latency + sync,
            votes_ns: asks * 2 * middle(network.latency) + 2 * middle(disk.sync),
            chance_ppm: chance_at_any_size(split, jitter, spread, cluster.nodes.smallest().into()),
        }
    }

    /// Returns whether elections end often enough with this timeout, for which the timings were computed.
    pub(crate) fn can_elect(&self, timeout: DurationRange) -> bool {
        self.votes_ns < timeout.max_ns && self.chance_ppm >= CHANCE_MIN
    }

    /// Returns the longest that a serving client waits for a response before trying another node. This allows for every
    /// entry that may precede its operation in the log.
    pub fn patience_ns(&self, workload: &Workload) -> u64 {
        const MINUTE: u64 = 60_000_000_000;
        (workload.timeout_ns / 4).max(self.operation_ns).max(MINUTE)
    }

    /// Returns the minimum time to allow for electing a leader and then serving one operation.
    pub fn first_service_ns(&self) -> u64 {
        self.election_ns + self.operation_ns
    }
}

const WHOLE: u64 = 1_000_000;

/// Returns the probability that an election produces a leader, in parts per million. An election fails if a second node
/// campaigns while the first request is in flight, so all other timeouts, drawn over `spread`, must expire at least
/// `split` after the first.
#[inline]
fn chance(split: u64, spread: u64, voters: u64) -> u64 {
    let free = u128::from(spread.saturating_sub(split)) * u128::from(WHOLE) / u128::from(spread.max(1));
    let free = u64::try_from(free).unwrap_or(0);
    let others = voters.saturating_sub(1);
    (0..others).fold(WHOLE, |chance, _| chance * free / WHOLE)
}

/// Like [`chance`], which would deny a large cluster any election, since some second node nearly always campaigns.
/// There a rival's own vote hardly matters. It spoils the election only if its requests overtake many of the first
/// candidate's, for which it must start within about a quarter of the `jitter` of latencies.
#[inline]
fn chance_at_any_size(split: u64, jitter: u64, spread: u64, voters: u64) -> u64 {
    let few = voters.min(SMALL_NODES_MAX.into());
    chance(split, spread, few) * chance(jitter / 4, spread, 1 + voters - few) / WHOLE
}

/// Returns the number of consecutive elections with success probability `chance` for which the odds of all failing are
/// below one in a million.
#[inline]
fn rounds(chance: u64) -> u64 {
    let chance = chance.max(CHANCE_MIN);
    let mut in_vain = WHOLE * WHOLE;
    let mut rounds = 0;
    while in_vain >= WHOLE {
        in_vain = in_vain / WHOLE * (WHOLE - chance) + in_vain % WHOLE * (WHOLE - chance) / WHOLE;
        rounds += 1;
    }
    rounds
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_slower_the_messages_the_more_elections_there_may_be() {
        let rounds = |split, spread, voters| rounds(chance(split, spread, voters));
        assert_eq!(rounds(0, 150, 5), 1, "nobody stands up in between");
        assert_eq!(rounds(10, 150, 1), 1, "nor where there is nobody else");
        // Each of the two other timeouts is late enough with probability 2/3, which gives 44%.
        assert_eq!(rounds(50, 150, 3), 24);
        assert_eq!(
            (chance(150, 150, 3), chance(1, 0, 3)),
            (0, 0),
            "they campaign simultaneously forever"
        );
    }
}
