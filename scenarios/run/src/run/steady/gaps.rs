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
    Scripted,
    /// Correct nodes would depose their leaders, and requests would wait for the next.
    HastyElections {
        shortest: Duration,
        needed: Duration,
    },
    /// The operator would give up before it learns of a change that is confirmed in time.
    HastyOperator {
        needed: Duration,
    },
    /// The system has no request for this operation.
    NoRequest(&'static str),
    NeverIdle {
        needed: Duration,
    },
}

/// What a run is held to.
pub(super) struct Terms {
    pub promised: Steadiness,
    pub timeouts: DurationRange,
    pub gaps: Vec<Gap>,
}

/// Returns the longest that a message takes there and back, with a sync between.
pub(super) fn measure_round_trip(scenario: &Scenario) -> u64 {
    2 * scenario.network.latency.max_ns + scenario.disk.sync.max_ns
}

/// Returns the promises that a run can check, and why it cannot check the others.
pub(super) fn settle_terms<S: System>(system: &S, cluster: &Cluster<'_>) -> Terms {
    let (scenario, mut promised, mut gaps) = (cluster.scenario, system.steadiness(cluster), Vec::new());
    let timeouts = system.assumptions(cluster).election();
    let timeouts = timeouts.unwrap_or(scenario.cluster.election);
    if let Some(operator) = scenario.operator {
        promised = Steadiness {
            transfers: promised.transfers,
            changes_members: promised.changes_members,
            ..Steadiness::default()
        };
        let (session, sequence, voters, learners) = (0, 1, vec![0], Vec::new());
        let lacks = |operation| system.request(operation, Attempt { session, sequence }).is_none();
        if promised.transfers && lacks(Operation::Transfer { to: 0 }) {
            gaps.push(Gap::NoRequest("Transfer"));
        }
        let needed = Duration(2 * timeouts.max_ns);
        if promised.changes_members && lacks(Operation::Change { voters, learners }) {
            gaps.push(Gap::NoRequest("Change"));
        } else if promised.changes_members && operator.timeout_ns < needed.0 {
            promised.changes_members = false;
            gaps.push(Gap::HastyOperator { needed });
        }
    } else {
        (promised.transfers, promised.changes_members) = (false, false);
        let longest = promised.syncs_for.max(promised.sends_for);
        let unreached = longest.filter(|rest| rest.0 >= scenario.workload.think.max_ns);
        gaps.extend(unreached.map(|needed| Gap::NeverIdle { needed }));
    }
    let shortest = Duration(timeouts.min_ns);
    let needed = Duration(2 * scenario.cluster.heartbeat_ns + 4 * measure_round_trip(scenario));
    let total = if promised == Steadiness::default() && gaps.is_empty() {
        Some(Gap::NoPromise)
    } else if !scenario.orders.is_empty() {
        Some(Gap::Scripted)
    } else {
        (shortest < needed).then_some(Gap::HastyElections { shortest, needed })
    };
    if let Some(gap) = total {
        (promised, gaps) = (Steadiness::default(), vec![gap]);
    }
    Terms {
        promised,
        timeouts,
        gaps,
    }
}

/// Returns the gaps of one run.
pub(crate) fn list_gaps<S: System>(system: &S, scenario: &Scenario, seed: u64) -> Vec<Gap> {
    settle_terms(system, &Cluster::new(scenario, &Parameters::new(scenario, seed))).gaps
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
    for seed in 1..SEEDS {
        let others = list(seed);
        gaps.retain(|gap| others.iter().any(|other| discriminant(other) == discriminant(gap)));
    }
    gaps.into_iter().map(|gap| gap.describe(scenario)).collect()
}

impl Gap {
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
