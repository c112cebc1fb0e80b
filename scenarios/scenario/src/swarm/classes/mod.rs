//! A swarm's fault classes. Each seed turns a class on or off as a whole and draws its intensity.
//!
//! This module holds the list and the simplest classes. The others are in submodules.

mod aimed;
pub(super) mod class;
pub(super) mod cued;
mod disk;
mod network;
mod outlived;
mod process;
mod turns;

use crate::spec::fault::{Direction, FaultKind, Rolled, Split, Thaw};
use crate::spec::range::{DurationRange, OffsetRange};
use crate::spec::scenario::Scenario;
use crate::spec::sections::OrderMix;
use crate::spec::target::Target;
use crate::swarm::draws::{Draws, SwarmMask};
use crate::swarm::kinds;
use crate::syntax::units::MILLISECOND;
use class::{Class, add_repeating, crash, order, when};

/// All fault classes. Append new ones, so that existing classes keep their random streams. `suited.rs` has what a
/// class needs of a system.
pub const CLASSES: &[Class] = &[
    Class {
        name: "loss",
        about: "messages are lost",
        apply: |scenario, draws| scenario.network.loss_ppm = draws.ppm(1_000, 100_000),
    },
    Class {
        name: "duplicate",
        about: "messages arrive twice, the second time up to seconds later",
        apply: |scenario, draws| {
            scenario.network.duplicate_ppm = draws.ppm(1_000, 100_000);
            scenario.network.duplicate_delay_ns = draws.log_uniform(10, 5_000) * MILLISECOND;
        },
    },
    Class {
        name: "reorder",
        about: "messages are overtaken by later ones",
        apply: |scenario, draws| {
            scenario.network.reorder_ppm = draws.ppm(5_000, 300_000);
            scenario.network.reorder_delay_ns = draws.log_uniform(5, 200) * MILLISECOND;
        },
    },
    Class {
        name: "delay",
        about: "messages take longer, a few of them much longer",
        apply: |scenario, draws| {
            scenario.network.latency = DurationRange {
                min_ns: MILLISECOND,
                max_ns: draws.log_uniform(2, 40) * MILLISECOND,
            };
            scenario.network.tail_ppm = draws.ppm(1_000, 50_000);
            scenario.network.tail_max_ns = draws.log_uniform(100, 2_000) * MILLISECOND;
        },
    },
    Class {
        name: "partition",
        about: "the nodes split into two or three groups",
        apply: |scenario, draws| {
            let split = draws.of(&[Split::Random, Split::Even, Split::Minority, Split::Thirds]);
            partition(scenario, draws, split);
        },
    },
    Class {
        name: "partial-partition",
        about: "the nodes reach each other in a ring, or across a bridge",
        apply: |scenario, draws| {
            let split = draws.of(&[Split::Ring, Split::Bridge]);
            partition(scenario, draws, split);
        },
    },
    Class {
        name: "cut-clients",
        about: "clients are cut off from nodes",
        apply: |scenario, draws| {
            let kind = FaultKind::CutClients { lasts: draws.lasts() };
            add_repeating(scenario, draws, kind);
        },
    },
    Class {
        name: "isolate",
        about: "the leader, or any node, is cut off from all others or from all but one",
        apply: |scenario, draws| {
            let kind = FaultKind::Isolate {
                target: draws.of(&[Target::Leader, Target::Leader, Target::Any]),
                lasts: draws.lasts(),
                clients: draws.flag(),
                keeps: draws.of(&[0, 0, 1]),
            };
            add_repeating(scenario, draws, kind);
        },
    },
    Class {
        name: "one-way",
        about: "a node hears nothing, or cannot be heard",
        apply: |scenario, draws| {
            let kind = FaultKind::OneWay {
                target: draws.of(&[Target::Leader, Target::Any]),
                direction: Direction::Any,
                lasts: draws.lasts(),
                clients: draws.flag(),
            };
            add_repeating(scenario, draws, kind);
        },
    },
    Class {
        name: "crash",
        about: "nodes crash and restart",
        apply: |scenario, draws| {
            let kind = crash(draws, &[Target::Leader, Target::Any, Target::Backup]);
            add_repeating(scenario, draws, kind);
        },
    },
    Class {
        name: "power-loss",
        about: "all nodes crash at once, or one after the other",
        apply: |scenario, draws| {
            let lasts = draws.lasts();
            let gap = draws.up_to(50, 800);
            let kind = draws.of(&[
                FaultKind::PowerLoss { lasts },
                FaultKind::RollingRestart {
                    rolled: Rolled::Nodes,
                    lasts,
                    gap,
                    max_down: None,
                },
            ]);
            add_repeating(scenario, draws, kind);
        },
    },
    Class {
        name: "pause",
        about: "nodes pause while their clocks keep running",
        apply: |scenario, draws| {
            let kind = FaultKind::Pause {
                target: draws.of(&[Target::Leader, Target::Any]),
                lasts: draws.lasts(),
            };
            add_repeating(scenario, draws, kind);
        },
    },
    Class {
        name: "slow-disk",
        about: "some syncs are slow",
        apply: |scenario, draws| {
            scenario.disk.slow_ppm = draws.ppm(5_000, 200_000);
            scenario.disk.slow_max_ns = draws.log_uniform(50, 600) * MILLISECOND;
        },
    },
    Class {
        name: "torn-writes",
        about: "a crash tears unsynced writes, or loses all of them",
        apply: |scenario, draws| {
            let (lost, torn) = draws.of(&[(0, 1_000_000), (1_000_000, 0), (300_000, 400_000), (100_000, 100_000)]);
            (scenario.disk.lost_ppm, scenario.disk.torn_ppm) = (lost, torn);
        },
    },
    Class {
        name: "clock-offset",
        about: "clocks start apart, and drift a little",
        apply: |scenario, draws| {
            scenario.clock.offset_max_ns = draws.log_uniform(10, 10_000) * MILLISECOND;
            scenario.clock.drift_max_ppm = draws.ppm(10, 5_000);
            if draws.mask.lease {
                // Keep the relative drift of any two clocks just under the bound that leases assume.
                scenario.clock.drift_max_ppm = draws.mask.lease_ppm / 20 * 9;
            }
        },
    },
    Class {
        name: "clock-step",
        about: "clocks jump",
        apply: |scenario, draws| {
            let reach = i64::try_from(draws.log_uniform(10, 1_000) * MILLISECOND).expect("a second fits");
            let by = OffsetRange {
                min_ns: -reach,
                max_ns: reach,
            };
            let target = Target::Any;
            add_repeating(scenario, draws, FaultKind::ClockStep { target, by });
        },
    },
    Class {
        name: "clock-drift",
        about: "clocks run fast or slow for a while",
        apply: |scenario, draws| {
            let kind = FaultKind::ClockDrift {
                target: Target::Any,
                drift_max_ppm: draws.ppm(1_000, 100_000),
                lasts: draws.lasts(),
            };
            add_repeating(scenario, draws, kind);
        },
    },
    Class {
        name: "membership",
        about: "an operator changes the members",
        apply: |scenario, draws| {
            let mix = OrderMix {
                change: draws.of(&[0, 2]),
                replace: draws.of(&[0, 1]),
                single: draws.of(&[1, 3]),
                ..OrderMix::NONE
            };
            order(scenario, draws, mix);
        },
    },
    Class {
        name: "transfer",
        about: "an operator transfers leadership and makes nodes campaign",
        apply: |scenario, draws| {
            let mix = OrderMix {
                transfer: draws.of(&[1, 3]),
                campaign: draws.of(&[0, 1]),
                ..OrderMix::NONE
            };
            order(scenario, draws, mix);
        },
    },
    Class {
        name: "tail",
        about: "leaders crash with entries that are not committed, or that they inherited",
        apply: |scenario, draws| {
            let kind = crash(draws, &[Target::Observed]);
            when(scenario, draws, "leader-has-uncommitted-tail", 5_000, kind);
            when(scenario, draws, "tail-inherited", 300_000, kind);
        },
    },
    Class {
        name: "vote",
        about: "the network partitions, or the voter crashes, right after a vote",
        apply: |scenario, draws| {
            let crash = crash(draws, &[Target::Observed]);
            let cut = kinds::partition(draws.lasts(), Split::Random);
            let kind = draws.of(&[crash, cut]);
            when(scenario, draws, "vote-granted", 200_000, kind);
        },
    },
    Class {
        name: "sync",
        about: "nodes crash between an append and its sync",
        apply: |scenario, draws| {
            let kind = crash(draws, &[Target::Observed]);
            when(scenario, draws, "between-append-and-sync", 3_000, kind);
        },
    },
    Class {
        name: "lease",
        about: "leaders are cut off or paused when their lease is half spent",
        apply: |scenario, draws| {
            let target = Target::Observed;
            let lasts = draws.lasts();
            let cut = kinds::isolate(target, lasts, 0);
            let kind = draws.of(&[cut, FaultKind::Pause { target, lasts }]);
            when(scenario, draws, "lease-half-spent", 100_000, kind);
        },
    },
    Class {
        name: "snapshot",
        about: "leaders are cut off, and receivers crash, while a snapshot is being sent",
        apply: |scenario, draws| {
            let receiver = crash(draws, &[Target::Observed]);
            let sender = crash(draws, &[Target::Leader]);
            let kind = draws.of(&[receiver, sender]);
            when(scenario, draws, "snapshot-being-sent", 200_000, kind);
        },
    },
    Class {
        name: "joint",
        about: "an operator swaps members, and leaders crash under the joint configuration",
        apply: |scenario, draws| {
            let mix = OrderMix {
                change: 1,
                replace: 2,
                ..OrderMix::NONE
            };
            order(scenario, draws, mix);
            let kind = crash(draws, &[Target::Leader]);
            when(scenario, draws, "joint-configuration", 100_000, kind);
        },
    },
    network::UNLIKE_LINKS,
    network::SLOW_LINKS,
    network::HUGE_DELAY,
    network::BANDWIDTH,
    network::CORRUPT,
    network::CLOG,
    network::SWIZZLE,
    network::HOLD,
    network::OLD_MESSAGES,
    network::NEW_LEADER,
    network::HANDOVER,
    disk::REORDERED_WRITES,
    disk::SYNC_ERROR,
    disk::DISK_STALL,
    disk::DISK_FULL,
    disk::DISK_LIE,
    disk::DISK_ROT,
    disk::DISK_MISDIRECT,
    disk::TRUNCATION,
    disk::RECOVERY,
    process::CRASH_AT_DISK,
    process::CRASH_LOOP,
    process::WIPE,
    process::UPGRADE,
    Class {
        name: "clock-freeze",
        about: "clocks freeze, then resume or leap ahead",
        apply: |scenario, draws| {
            let kind = FaultKind::ClockFreeze {
                target: draws.of(&[Target::Leader, Target::Any]),
                lasts: draws.lasts(),
                then: draws.of(&[Thaw::Any, Thaw::Leap, Thaw::On]),
            };
            add_repeating(scenario, draws, kind);
        },
    },
    process::SLOW_APPLY,
    process::CODEC,
    network::IMPAIR,
    aimed::LATE_MESSAGES,
    aimed::LATE_COPIES,
    aimed::OVERTAKEN,
    aimed::SHORT_LIVES,
    aimed::SHORT_REIGNS,
    aimed::DUEL,
    aimed::FRESH_WRITE,
    aimed::TAIL_ROT,
    aimed::AMBUSH,
    outlived::PAST_RESTART,
    outlived::PAST_LEADER,
    outlived::PAST_EXCHANGE,
    outlived::PAST_TRANSFER,
    outlived::PAST_SNAPSHOT,
    outlived::PAST_MEMBERS,
    turns::MID_EXCHANGE,
    turns::UNAWARE_LEADER,
    turns::LEASE_RESTART,
    turns::LEASE_TRANSFER,
    turns::AFTER_WIPE,
    turns::AFTER_ROT,
    turns::CUE_AMBUSH,
    turns::FINAL_REFUSALS,
    disk::KILL,
    disk::PHANTOM,
    disk::DIRECTORY_SYNC,
    disk::AIMED_ROT,
    disk::AIMED_LIE,
];

fn partition(scenario: &mut Scenario, draws: &mut Draws, split: Split) {
    let kind = FaultKind::Partition {
        lasts: draws.lasts(),
        split,
        clients: draws.flag(),
        is_around_observed: false,
    };
    add_repeating(scenario, draws, kind);
}

/// Applies the classes that are `on`, each with a random stream of its own.
pub(super) fn apply_classes(drawn: &mut Scenario, on: &[&str], mask: SwarmMask, seed: u64) {
    for (index, class) in CLASSES.iter().enumerate().filter(|(_, class)| on.contains(&class.name)) {
        let mut draws = Draws::new(seed, "swarm", index as u64);
        draws.mask = mask;
        (class.apply)(drawn, &mut draws);
    }
}
