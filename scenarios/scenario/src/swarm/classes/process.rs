//! Swarm classes that kill processes in unusual ways, wipe disks and change settings mid-run.

use crate::spec::fault::{FaultKind, Identity, Rolled};
use crate::spec::flips::{Flip, Flips};
use crate::spec::limits::MAX_NODES;
use crate::spec::log;
use crate::spec::range::DurationRange;
use crate::spec::sections::OrderMix;
use crate::spec::setting::SettingValue;
use crate::spec::target::Target;
use crate::swarm::classes::class::{Class, add_repeating, order};
use crate::syntax::units::MILLISECOND;

const TARGETS: [Target; 3] = [Target::Leader, Target::Any, Target::Backup];

pub(super) const CRASH_AT_DISK: Class = Class {
    name: "crash-at-disk",
    about: "nodes crash between two disk operations, or in the middle of one",
    apply: |scenario, draws| {
        let kind = FaultKind::CrashAtDisk {
            target: draws.of(&TARGETS),
            lasts: draws.lasts(),
            within: draws.of(&[1, 3, 10, 100]),
            middle_ppm: draws.of(&[0, 500_000, 1_000_000]),
            max_down: None,
        };
        add_repeating(scenario, draws, kind);
    },
};

pub(super) const CRASH_LOOP: Class = Class {
    name: "crash-loop",
    about: "nodes crash repeatedly, soon after each restart",
    apply: |scenario, draws| {
        let kind = FaultKind::CrashLoop {
            target: draws.of(&TARGETS),
            lasts: draws.around(1, 200),
            up: draws.up_to(1, 300),
            times: draws.of(&[2, 4, 10]),
            max_down: None,
        };
        add_repeating(scenario, draws, kind);
    },
};

pub(super) const WIPE: Class = Class {
    name: "wipe",
    about: "disks of a minority are wiped: the nodes come back with empty ones, or an operator replaces them",
    apply: |scenario, draws| {
        let has_spares = scenario.cluster.spares.smallest() > 0;
        let identity = if has_spares {
            draws.of(&[Identity::New, Identity::Old])
        } else {
            Identity::Old
        };
        if identity == Identity::New {
            let mix = OrderMix {
                transfer: 1,
                ..OrderMix::NONE
            };
            order(scenario, draws, mix);
        }
        let kind = FaultKind::Wipe {
            lasts: draws.lasts(),
            identity,
            victims: Target::Any,
            max_down: None,
        };
        add_repeating(scenario, draws, kind);
        scenario.disk.is_wipe_said_once = true;
    },
};

pub(super) const UPGRADE: Class = Class {
    name: "upgrade",
    about: "settings are flipped, node by node",
    apply: |scenario, draws| {
        let has_lease = scenario.log_rules().lease;
        // Pre-vote must stay on if the membership changes, and check-quorum must stay on if leases are enabled.
        // Changes come with spares, unless the cluster has no room for any.
        let cluster = &scenario.cluster;
        let has_changes = cluster.spares.largest() > 0 || cluster.nodes.largest() == MAX_NODES;
        // A pairwise swarm also changes the membership under check-quorum alone.
        let needs_check = has_lease || has_changes && !scenario.log_rules().pre_vote;
        let is_drawn: [bool; 4] = std::array::from_fn(|_| draws.flag());
        let picks = |flip| match flip {
            Flip::PreVote => is_drawn[0] && !has_changes,
            Flip::CheckQuorum => is_drawn[1] && !needs_check,
            Flip::Batches => is_drawn[2],
            Flip::Window => is_drawn[3],
            Flip::Compression => true,
        };
        let flips = Flips::of(picks).expect("compression is among them");
        let kind = FaultKind::Upgrade {
            rolled: Rolled::Nodes,
            lasts: draws.lasts(),
            gap: draws.up_to(10, 1_000),
            flips,
            max_down: None,
        };
        add_repeating(scenario, draws, kind);
    },
};

pub(super) const SLOW_APPLY: Class = Class {
    name: "slow-apply",
    about: "state machines apply late",
    apply: |scenario, draws| {
        let longest = draws.log_uniform(2, 400) * MILLISECOND;
        scenario.cluster.apply = DurationRange {
            min_ns: draws.of(&[0, longest / 2]),
            max_ns: longest,
        };
    },
};

pub(super) const CODEC: Class = Class {
    name: "codec",
    about: "messages are encoded and decoded in transit",
    apply: |scenario, draws| {
        let codec = draws.of(&[SettingValue::Word("plain"), SettingValue::Word("lz4")]);
        scenario.set(&log::CODEC, codec);
    },
};
