//! Warns, before any run, of the *gaps* in `expect.steady`: a system's promises that the scenario cannot check.
//!
//! The promises need these settings:
//!
//! - All need an election timeout of at least two heartbeats plus four round trips, so lower the default
//!   `network.latency` and `disk.sync`.
//! - With random operator commands, only the two promises about commands are checked. With scripted commands, none is.
//! - A change of members needs an `operator.timeout` of at least two election timeouts.

use super::registry::runner;
use super::steady::gaps::Gap;
use squall_scenario::scenario::{Scenario, Warning};
use std::mem::discriminant;

/// The number of seeds that stand for a scenario. A gap is reported only if all of them have it.
const SEEDS: u64 = 16;

/// Warns of what `expect.steady` leaves unchecked. Unless the scenario `is_chosen` by the user, a system need not
/// promise anything.
pub fn find_steady_warnings(scenario: &Scenario, is_chosen: bool) -> Vec<Warning> {
    if !scenario.expect.is_steady {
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
