//! The time scales of a protocol. A delay matters when it is about as long as what it must overtake: a much shorter one
//! changes nothing, and after a much longer one the message is plainly stale.

use crate::assumptions::Assumptions;
use crate::parameters::Parameters;
use crate::spec::range::DurationRange;
use crate::spec::scenario::Scenario;
use crate::syntax::units::MILLISECOND;

/// The longest `workload.think` that a file may have, in nanoseconds.
pub(super) const THINK_MAX: u64 = 60_000_000_000;

/// How long things take in a scenario, in nanoseconds.
#[derive(Clone, Copy)]
pub struct Scales {
    /// A request, a sync and the answer.
    pub round_trip: u64,
    /// The interval between two heartbeats.
    pub heartbeat: u64,
    /// The shortest election timeout.
    pub timeout: u64,
    /// From the loss of a leader to the first commit of the next one.
    pub election: u64,
    /// The fault phase.
    pub(super) chaos: u64,
}

impl Scales {
    /// Derives the times from the scenario, and from the system's own election timeout if it declares one.
    pub fn of(scenario: &Scenario) -> Self {
        let round_trip = (2 * scenario.network.latency.max_ns + scenario.disk.sync.max_ns).max(MILLISECOND);
        if let Some(failover) = scenario.failover_ns {
            return Self {
                round_trip,
                heartbeat: failover / 6,
                timeout: failover * 2 / 3,
                election: failover + 3 * round_trip,
                chaos: scenario.time.chaos_ns,
            };
        }
        let own = Assumptions::find(scenario, &Parameters::new(scenario, 0)).election();
        let timeouts = own.unwrap_or(scenario.cluster.election);
        Self {
            round_trip,
            heartbeat: scenario.cluster.heartbeat_ns,
            timeout: timeouts.min_ns.max(MILLISECOND),
            election: timeouts.max_ns + 3 * round_trip,
            chaos: scenario.time.chaos_ns,
        }
    }
}

/// Returns the range from half of `scale` to one and a half times it.
pub fn around(scale: u64) -> DurationRange {
    DurationRange {
        min_ns: scale / 2,
        max_ns: scale + scale / 2,
    }
}

/// Returns the range from zero to `scale`.
pub fn within(scale: u64) -> DurationRange {
    DurationRange {
        min_ns: 0,
        max_ns: scale,
    }
}
