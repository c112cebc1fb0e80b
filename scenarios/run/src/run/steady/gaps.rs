//! Tells where `expect.steady` would leave a promise unchecked, so that a pass is not taken for more than it is.

use super::super::registry::runner;
use crate::operation::Operation;
use crate::system::{Attempt, Cluster, Steadiness, System};
use simulator::Duration;
use squall_scenario::parameters::Parameters;
use squall_scenario::scenario::{DurationRange, Scenario, Warning};
use std::mem::discriminant;

/// The number of seeds that stand for a scenario. A gap is reported only if all of them have it.
const SEEDS: u64 = 16;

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
pub(super) fn find_checked_promises<S: System>(system: &S, cluster: &Cluster<'_>) -> CheckedPromises {
    let scenario = cluster.scenario;
    let mut promised = system.steadiness(cluster);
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
        // Sample commands, which are never sent, show whether the system can translate their kind at all.
        let attempt = Attempt {
            session: 0,
            sequence: 1,
        };
        let lacks = |operation| system.request(operation, attempt).is_none();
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
pub(crate) fn list_gaps<S: System>(system: &S, scenario: &Scenario, seed: u64) -> Vec<Gap> {
    find_checked_promises(system, &Cluster::new(scenario, &Parameters::new(scenario, seed))).gaps
}

/// Warns of what `expect.steady` leaves unchecked. Unless the scenario `is_chosen` by the user, a system need not
/// promise anything.
#[doc(hidden)]
pub fn find_steady_warnings(scenario: &Scenario, is_chosen: bool) -> Vec<Warning> {
    if !scenario.strictness().is_steady {
        return Vec::new();
    }
    let list = |seed| match squall_scenario::swarm::resolve(scenario, seed) {
        Ok(drawn) => runner(&drawn).list_gaps(&drawn, seed),
        Err(_) => Vec::new(),
    };
    let mut gaps = list(0);
    gaps.retain(|gap| is_chosen || *gap != Gap::NoPromise);
    // Keep the kinds of gap that every seed has. Their figures may differ from seed to seed.
    for seed in 1..SEEDS {
        let others = list(seed);
        gaps.retain(|gap| others.iter().any(|other| discriminant(other) == discriminant(gap)));
    }
    gaps.into_iter().map(|gap| gap.describe(scenario)).collect()
}

impl Gap {
    /// Returns the warning about this gap, with a remedy.
    fn describe(self, scenario: &Scenario) -> Warning {
        let system = scenario.known.system;
        let (what, remedy) = match self {
            Self::NoPromise => {
                let about = scenario.operator.map_or("about its service", |_| "about commands");
                (
                    format!("checks nothing: {system} promises nothing {about} here"),
                    "make a promise in `System::steadiness`".to_owned(),
                )
            }
            Self::Scripted => (
                "checks nothing beside scripted commands".to_owned(),
                "remove them, or let an [operator] draw commands".to_owned(),
            ),
            Self::HastyElections { shortest, needed } => (
                format!(
                    "checks nothing: the shortest election timeout, {shortest}, is below two heartbeats and four round \
                     trips, {needed}"
                ),
                "lower `network.latency`, `disk.sync` or `cluster.heartbeat`".to_owned(),
            ),
            Self::HastyOperator { needed } => (
                "checks no change of members: the operator gives up too soon".to_owned(),
                format!("raise `operator.timeout` to {needed}"),
            ),
            Self::NoRequest(operation) => (
                format!(
                    "cannot check a promise: the operator asks with `Operation::{operation}`, which {system} lacks"
                ),
                "translate it in `System::request`".to_owned(),
            ),
            Self::NeverIdle { needed } => (
                format!("cannot check the promise to rest after {needed}: no client pauses for so long"),
                "raise `workload.think`".to_owned(),
            ),
        };
        Warning::new("expect.steady", &format!("`expect.steady` {what}"), &remedy)
    }
}
