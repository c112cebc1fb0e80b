//! A system without files gets only the restarts that it survives.

use super::systems::Kind;
use super::{load, register};
use crate::with_trace;
use squall::run::guarded;
use std::collections::BTreeSet;

#[test]
fn one_node_restarts_in_a_system_that_recovers_from_its_peers() {
    let mut victims = BTreeSet::new();
    for builtin in &register(Kind::Recovers).scenarios {
        let scenario = load(Kind::Recovers, builtin.name, &[]);
        for seed in 0..if scenario.swarm.is_some() { 20 } else { 1 } {
            let report = guarded(&scenario, seed, with_trace());
            assert_eq!(report.failure, None);
            assert!(report.draw.nodes >= 3);
            let crashes = report.trace.iter().filter(|event| event.kind == "crash");
            let crashed: BTreeSet<_> = crashes.map(|event| event.node).collect();
            assert!(crashed.len() <= 1, "{} {seed}: {crashed:?}", builtin.name);
            victims.extend(crashed);
        }
    }
    assert!(victims.len() >= 3, "{victims:?}");
}

#[test]
fn no_swarm_gives_a_volatile_system_a_failing_disk() {
    let counts = [Kind::Cache, Kind::Gossip].map(|kind| {
        let swarm = load(kind, "swarm", &[("swarm.turnover", "0%"), ("swarm.share", "50%")]);
        let drawn = (0..10).map(|seed| squall::swarm::resolve(&swarm, seed).unwrap());
        drawn
            .filter(|it| {
                it.disk.error_ppm > 0
                    || it
                        .faults
                        .iter()
                        .any(|it| it.kind.describe().domain == simulator::Domain::Disk)
            })
            .count()
    });
    assert!(counts[0] == 0 && counts[1] > 0, "{counts:?}");
}
