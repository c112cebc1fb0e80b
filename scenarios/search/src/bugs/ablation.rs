//! Ablations measure what the harness finds without one of its features. Each applies to any scenario.
//!
//! An ablation edits the scenario after it has been drawn for a seed, so everything else stays the same. The result is
//! an ordinary, smaller scenario.

use serde::{Serialize, Serializer};
use simulator::{Domain, FaultClass};
use squall_run::recovery::RECOVERS;
use squall_run::run::LINEARIZABLE;
use squall_scenario::scenario::{Choice, DurationRange, FaultKind, PermanentLoss, Scenario, SettingValue, When, log};
use squall_scenario::swarm;

const MILLISECOND: u64 = 1_000_000;

/// A feature of the harness that can be removed from a scenario.
pub struct Ablation {
    /// The name used on the command line and in tables.
    pub name: &'static str,
    /// A one-line description of the effect.
    pub about: &'static str,
    apply: fn(&mut Scenario),
}

impl std::fmt::Debug for Ablation {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.name)
    }
}

impl Serialize for Ablation {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.name)
    }
}

impl Ablation {
    /// Returns this seed's scenario without the feature, or `None` if the seed's draw conflicts with the overrides.
    pub fn of(&self, scenario: &Scenario, seed: u64) -> Option<Scenario> {
        let mut drawn = swarm::resolve(scenario, seed).ok()?.into_owned();
        (self.apply)(&mut drawn);
        Some(drawn)
    }
}

/// All available ablations.
pub const ABLATIONS: &[Ablation] = &[
    Ablation {
        name: "crashes",
        about: "no node crashes, and none stays down",
        apply: |scenario| {
            remove_faults(scenario, FaultKind::restarts_nodes);
            if matches!(scenario.recovery.lasting, PermanentLoss::Down | PermanentLoss::Any) {
                scenario.recovery.lasting = PermanentLoss::Cut;
            }
        },
    },
    Ablation {
        name: "network",
        about: "no partition, no isolation, no clogged link, no loss and no reordering",
        apply: |scenario| {
            remove_faults(scenario, disturbs_links);
            scenario.network.loss_ppm = 0;
            scenario.network.reorder_ppm = 0;
            scenario.network.tail_ppm = 0;
        },
    },
    Ablation {
        name: "disk faults",
        about: "a crash loses and tears nothing, and no disk fails, fills up, lies or decays",
        apply: |scenario| {
            remove_faults(scenario, |kind| kind.describe().domain == Domain::Disk);
            let disk = &mut scenario.disk;
            disk.lost_ppm = 0;
            disk.torn_ppm = 0;
            disk.reorder_ppm = 0;
            disk.error_ppm = 0;
            disk.slow_ppm = 0;
        },
    },
    Ablation {
        name: "clock faults",
        about: "all clocks show true time",
        apply: |scenario| {
            remove_faults(scenario, |kind| kind.describe().domain == Domain::Clock);
            scenario.clock.offset_max_ns = 0;
            scenario.clock.drift_max_ppm = 0;
        },
    },
    Ablation {
        name: "duplication",
        about: "no message arrives twice",
        apply: |scenario| {
            remove_faults(scenario, |kind| matches!(kind, FaultKind::ReplayOld { .. }));
            scenario.network.duplicate_ppm = 0;
        },
    },
    Ablation {
        name: "membership",
        about: "the membership never changes",
        apply: |scenario| {
            if let Some(operator) = &mut scenario.operator {
                operator.mix.change = 0;
                operator.mix.replace = 0;
                operator.mix.single = 0;
            }
            scenario.operator.take_if(|operator| operator.mix.total() == 0);
        },
    },
    Ablation {
        name: "snapshots",
        about: "no node takes a snapshot",
        apply: |scenario| scenario.set(&log::SNAPSHOT_THRESHOLD, SettingValue::Number(0)),
    },
    Ablation {
        name: "masks",
        about: "three nodes with the usual batches, windows, features and clients, whatever was drawn",
        apply: reset_to_defaults,
    },
    Ablation {
        name: "triggers",
        about: "no fault waits for a situation",
        apply: |scenario| scenario.retain_faults(|_, fault| !matches!(fault.when, When::Reached(_))),
    },
    Ablation {
        name: "white-box",
        about: "only what clients see: linearizability, and recovery",
        apply: |scenario| scenario.expect.properties = vec![LINEARIZABLE.to_owned(), RECOVERS.to_owned()],
    },
];

/// Returns whether this is a fault of the network, other than duplicate delivery.
fn disturbs_links(kind: &FaultKind) -> bool {
    let description = kind.describe();
    description.domain == Domain::Network && description.classes != [FaultClass::Replay]
}

fn remove_faults(scenario: &mut Scenario, is_out: impl Fn(&FaultKind) -> bool) {
    scenario.retain_faults(|_, fault| !is_out(&fault.kind));
}

/// Replaces the cluster size, features and clients that a seed has drawn by ordinary ones.
fn reset_to_defaults(scenario: &mut Scenario) {
    // A scenario that names a fourth node, in a fault or in a `[[node]]` section (`apart`), would be invalid with
    // three. Nodes are numbered from 0.
    let mut configured_nodes = scenario.apart.iter().flat_map(|section| &section.nodes);
    let needs_more_nodes =
        scenario.faults.iter().any(|fault| fault.kind.fewest_nodes() > 3) || configured_nodes.any(|node| *node > 2);
    let cluster = &mut scenario.cluster;
    if !needs_more_nodes {
        cluster.nodes = Choice::one(3);
        // The simulated administrator, who changes the membership, cannot keep more voters than there are nodes.
        if let Some(operator) = &mut scenario.operator {
            operator.min_voters = operator.min_voters.min(3 + cluster.spares.smallest());
        }
    }
    for setting in [
        log::PRE_VOTE,
        log::CHECK_QUORUM,
        log::PRIORITIES,
        log::QUIESCE,
        log::FOLLOWER_READS,
        log::MAX_ENTRIES_PER_APPEND,
        log::MAX_BYTES_PER_APPEND,
        log::MAX_INFLIGHT,
    ] {
        scenario.set(&setting, setting.default());
    }
    let workload = &mut scenario.workload;
    workload.sticky = Choice::one(false);
    workload.value_bytes = Choice::one(8);
    workload.think = DurationRange {
        min_ns: 10 * MILLISECOND,
        max_ns: 100 * MILLISECOND,
    };
    // All nodes come back once the faults end.
    scenario.recovery.lasting = PermanentLoss::None;
}

#[cfg(test)]
mod tests {
    use super::*;
    use raft_kv::builtin;
    use squall_scenario::scenario::parse;

    /// Every ablation of every scenario survives a round trip through text, and is idempotent.
    #[test]
    fn what_is_left_is_a_scenario_like_any_other() {
        for file in builtin() {
            let scenario = parse(file.name, file.text, &[], &raft_kv::known()).unwrap();
            for ablation in ABLATIONS {
                let left = ablation.of(&scenario, 7).unwrap();
                let again = parse(file.name, &left.to_toml(), &[], &raft_kv::known());
                assert_eq!(again.as_ref(), Ok(&left), "{} without {}", file.name, ablation.name);
            }
        }
    }

    #[test]
    fn each_part_is_in_some_scenario() {
        for ablation in ABLATIONS {
            let is_in = builtin().iter().any(|file| {
                let scenario = parse(file.name, file.text, &[], &raft_kv::known()).unwrap();
                let drawn = swarm::resolve(&scenario, 7).unwrap().into_owned();
                ablation.of(&scenario, 7).unwrap() != drawn
            });
            assert!(is_in, "{}", ablation.name);
        }
    }
}
