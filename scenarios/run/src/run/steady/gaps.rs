//! Tells where `expect.steady` would leave a promise unchecked, so that a pass is not taken for more than it is.

use crate::operation::Operation;
use crate::system::{Cluster, Inspector, Runnable, Steadiness};
use simulator::Duration;
use squall_scenario::parameters::Parameters;
use squall_scenario::scenario::{DurationRange, Scenario};

/// A reason why a run is not held to a promise.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Gap {
    /// The system promises nothing that this kind of scenario checks.
    NoPromise,
    /// The scenario has operator commands at fixed times, which disturb the service.
    Scripted,
    /// Correct nodes would depose their leaders, and requests would wait for the next.
    HastyElections { shortest: Duration, needed: Duration },
    /// The operator would give up before it learns of a change that is confirmed in time.
    HastyOperator { needed: Duration },
    /// The system has no request for this operation.
    NoRequest(&'static str),
    /// No client pauses for as long as the system may take to come to rest.
    NeverIdle { needed: Duration },
}

/// What a run is held to.
pub(super) struct CheckedPromises {
    pub promised: Steadiness,
    pub timeouts: DurationRange,
    pub gaps: Vec<Gap>,
}

/// Returns the longest that a message takes there and back, with a sync between.
pub(super) fn measure_round_trip(scenario: &Scenario) -> u64 {
    2 * scenario.network.latency.max_ns + scenario.disk.sync.max_ns
}

/// Returns the promises that a run can check, and why it cannot check the others.
pub(super) fn find_checked_promises<S: Runnable>(system: &S, cluster: &Cluster<'_>) -> CheckedPromises {
    let scenario = cluster.scenario;
    let mut promised = system.inspector().steadiness(cluster);
    let mut gaps = Vec::new();
    let timeouts = system.assumptions(cluster).election();
    let timeouts = timeouts.unwrap_or(scenario.cluster.election);
    if let Some(operator) = scenario.operator {
        // Commands disturb the service, so only the promises about commands remain.
        promised = Steadiness {
            transfers: promised.transfers,
            changes_members: promised.changes_members,
            ..Steadiness::default()
        };
        // Sample commands show whether the system takes their kind at all.
        let lacks = |command| !system.inspector().takes_command(&command);
        if promised.transfers && lacks(Operation::Transfer { to: 0 }) {
            gaps.push(Gap::NoRequest("Transfer"));
        }
        let needed = Duration(2 * timeouts.max_ns);
        if promised.changes_members
            && lacks(Operation::Change {
                voters: vec![0],
                learners: Vec::new(),
            })
        {
            gaps.push(Gap::NoRequest("Change"));
        } else if promised.changes_members && operator.timeout_ns < needed.0 {
            promised.changes_members = false;
            gaps.push(Gap::HastyOperator { needed });
        }
    } else {
        promised.transfers = false;
        promised.changes_members = false;
        // A promise to come to rest is tested only if the clients ever pause for that long.
        let longest = promised.syncs_for.max(promised.sends_for);
        let unreached = longest.filter(|rest| rest.0 >= scenario.workload.think.max_ns);
        gaps.extend(unreached.map(|needed| Gap::NeverIdle { needed }));
    }
    // The gaps below leave nothing to check, and take the place of all others. One of them is an election timeout
    // under two heartbeats and four round trips, with which even correct nodes may depose their leader.
    let shortest = Duration(timeouts.min_ns);
    let needed = Duration(2 * scenario.cluster.heartbeat_ns + 4 * measure_round_trip(scenario));
    let gap_in_all = if promised == Steadiness::default() && gaps.is_empty() {
        Some(Gap::NoPromise)
    } else if !scenario.orders.is_empty() {
        Some(Gap::Scripted)
    } else {
        (shortest < needed).then_some(Gap::HastyElections { shortest, needed })
    };
    if let Some(gap) = gap_in_all {
        promised = Steadiness::default();
        gaps = vec![gap];
    }
    CheckedPromises {
        promised,
        timeouts,
        gaps,
    }
}

/// Returns the gaps of one run.
pub(crate) fn list_gaps<S: Runnable>(system: &S, scenario: &Scenario, seed: u64) -> Vec<Gap> {
    find_checked_promises(system, &Cluster::new(scenario, &Parameters::new(scenario, seed))).gaps
}
