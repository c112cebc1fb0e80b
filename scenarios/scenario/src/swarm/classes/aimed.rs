//! Swarm classes whose faults are timed by the protocol: they start or end at a situation, and last about as long as a
//! round trip, a heartbeat or an election.

use crate::spec::fault::{Direction, Fault, FaultKind, RotForm, Trigger, When};
use crate::spec::log;
use crate::spec::range::DurationRange;
use crate::spec::scenario::Scenario;
use crate::spec::target::{Side, Target};
use crate::swarm::classes::class::{Class, add_repeating};
use crate::swarm::draws::Draws;
use crate::swarm::kinds;
use crate::swarm::scales::{Scales, around, within};

/// The situations in which a node has just written something other than ordinary entries.
const WRITES: [&str; 5] = [
    "entries-truncated",
    "snapshot-installed",
    log::COMPACTED,
    "joint-configuration",
    "term-not-durable",
];

/// The situations after which a held message belongs to the past.
const TURNS: [&str; 6] = [
    "leader-elected",
    "election-lost",
    "restarted-with-tail",
    "entries-truncated",
    "snapshot-installed",
    "joint-configuration",
];

/// The number of situations that `ambush` waits for. Most never occur in a given run.
const AMBUSHES: usize = 8;

pub(super) const LATE_MESSAGES: Class = Class {
    name: "late-messages",
    about: "the only copy of a message arrives a round trip, a heartbeat or an election late",
    apply: |scenario, draws| {
        scenario.network.reorder_ppm = draws.ppm(50_000, 500_000);
        scenario.network.reorder_delay_ns = Scales::of(scenario).any(draws).max_ns;
    },
};

pub(super) const LATE_COPIES: Class = Class {
    name: "late-copies",
    about: "many messages arrive again a round trip, a heartbeat or an election later",
    apply: |scenario, draws| {
        scenario.network.duplicate_ppm = draws.ppm(50_000, 300_000);
        scenario.network.duplicate_delay_ns = Scales::of(scenario).any(draws).max_ns;
    },
};

pub(super) const OVERTAKEN: Class = Class {
    name: "overtaken",
    about: "messages are held until just after an election, a restart, a truncation, a snapshot or a membership change",
    apply: |scenario, draws| {
        let scales = Scales::of(scenario);
        let known = scenario.known;
        for _ in 0..3 {
            let kind = FaultKind::Hold {
                target: draws.of(&[Target::Leader, Target::Any]),
                side: draws.of(&[Side::In, Side::Out]),
                message: (!known.message_kinds.is_empty() && draws.flag()).then(|| draws.of(known.message_kinds)),
                skip: 0,
                count: draws.of(&[1, 4, 100]),
                lasts: around(3 * scales.election),
                reversed: draws.flag(),
            };
            let mut fault = Fault::new(When::Every(scales.interval(draws)), kind);
            fault.until = Some(draws.of(&TURNS)).filter(|turn| known.situations.contains(turn));
            scenario.faults.push(fault);
        }
    },
};

pub(super) const SHORT_LIVES: Class = Class {
    name: "short-lives",
    about: "nodes restart several times within one election timeout",
    apply: |scenario, draws| {
        let scales = Scales::of(scenario);
        let kind = FaultKind::CrashLoop {
            target: draws.of(&[Target::Any, Target::Backup]),
            lasts: around(scales.round_trip / 8),
            up: around(scales.timeout / draws.of(&[4, 8, 16])),
            times: draws.of(&[4, 8, 16]),
            max_down: None,
        };
        add_repeating(scenario, draws, kind);
    },
};

pub(super) const SHORT_REIGNS: Class = Class {
    name: "short-reigns",
    about: "one leader after another is cut off within a few round trips of its election",
    apply: |scenario, draws| {
        let scales = Scales::of(scenario);
        let kind = kinds::isolate(Target::Observed, around(scales.election), draws.of(&[0, 0, 1]));
        let after = within(scales.round_trip * draws.of(&[1, 2, 6]));
        add_triggered(scenario, "leader-elected", (900_000, 20), after, kind);
    },
};

pub(super) const DUEL: Class = Class {
    name: "duel",
    about: "candidates go unheard until a rival campaigns in the same term, and voters restart right after voting",
    apply: |scenario, draws| {
        let scales = Scales::of(scenario);
        let clog = kinds::clog(Target::Observed, around(scales.timeout / draws.of(&[1, 2])), Side::Out);
        add_triggered(scenario, "term-not-durable", (500_000, 20), within(0), clog);
        add_triggered(scenario, "vote-granted", (500_000, 20), within(0), bounce(scales));
        let cut = kinds::isolate(Target::Observed, around(scales.election), 1);
        add_triggered(scenario, "two-candidates", (500_000, 20), within(0), cut);
        add_repeating(scenario, draws, bounce(scales).aimed(Target::Leader));
    },
};

pub(super) const FRESH_WRITE: Class = Class {
    name: "fresh-write",
    about: "crashes tear the write of a truncation, a snapshot, a compaction, a configuration or a term",
    apply: |scenario, draws| {
        (scenario.disk.lost_ppm, scenario.disk.torn_ppm) = (300_000, 400_000);
        for situation in WRITES {
            let kind = FaultKind::CrashAtDisk {
                target: Target::Observed,
                lasts: around(Scales::of(scenario).round_trip),
                within: draws.of(&[1, 3, 6]),
                middle_ppm: 500_000,
                max_down: None,
            };
            add_triggered(scenario, situation, (300_000, 4), within(0), kind);
        }
    },
};

pub(super) const TAIL_ROT: Class = Class {
    name: "tail-rot",
    about: "the latest records of a minority rot soon after a truncation, a snapshot, a compaction, a configuration or a term",
    apply: |scenario, _| {
        let age = Scales::of(scenario).heartbeat;
        scenario.disk.rot_age_ns = age;
        for situation in WRITES {
            let kind = super::disk::rot(RotForm::Tail, None, None);
            add_triggered(scenario, situation, (300_000, 2), around(2 * age), kind);
        }
    },
};

pub(super) const AMBUSH: Class = Class {
    name: "ambush",
    about: "a few of the system's situations, chosen at random, trigger faults",
    apply: |scenario, draws| {
        let scales = Scales::of(scenario);
        // The situations of the page cache have classes of their own.
        let mut situations = scenario.known.situations.to_vec();
        situations.retain(|name| simulator::DiskEffect::ALL.iter().all(|effect| effect.name() != *name));
        for _ in 0..AMBUSHES.min(situations.len()) {
            let situation = draws.of(&situations);
            let kind = any_fault(scales, draws);
            let after = within(draws.of(&[0, scales.round_trip]));
            add_triggered(scenario, situation, (500_000, 3), after, kind);
        }
    },
};

/// A crash after which the node is back before the messages in flight have arrived.
pub(super) fn bounce(scales: Scales) -> FaultKind {
    kinds::crash(Target::Observed, around(scales.round_trip / 16))
}

pub(super) fn any_fault(scales: Scales, draws: &mut Draws) -> FaultKind {
    let target = draws.of(&[Target::Observed, Target::Observed, Target::Leader]);
    let lasts = scales.any(draws);
    draws.of(&[
        bounce(scales),
        kinds::crash(target, lasts),
        FaultKind::PowerLoss {
            lasts: around(scales.round_trip),
        },
        FaultKind::Pause { target, lasts },
        kinds::isolate(target, lasts, 0),
        kinds::one_way(target, Direction::Any, lasts),
        kinds::clog(target, lasts, Side::Both),
        FaultKind::DiskStall { target, lasts },
        FaultKind::ReplayOld { messages: 20 },
    ])
}

/// Adds a fault that follows `situation`, if the system can reach it.
fn add_triggered(
    scenario: &mut Scenario,
    situation: &'static str,
    (probability_ppm, limit): (u32, u32),
    after: DurationRange,
    kind: FaultKind,
) {
    if scenario.known.situations.contains(&situation) {
        let when = When::Reached(Trigger {
            situation,
            probability_ppm,
            after,
            limit,
        });
        scenario.faults.push(Fault::new(when, kind));
    }
}
