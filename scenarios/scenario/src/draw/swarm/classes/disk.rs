//! Swarm classes that make disks fail, stall, lie and rot. Classes that destroy data stay within the damage budget.

use super::{Class, MILLISECOND, add_repeating, crash, when};
use crate::format::{DiskKind, FaultKind, RotForm, Target};

const TARGETS: [Target; 2] = [Target::Leader, Target::Any];

pub(super) const REORDERED_WRITES: Class = Class {
    name: "reordered-writes",
    about: "disks reorder unsynced writes before a crash",
    apply: |scenario, draws| {
        scenario.disk.reorder_ppm = draws.ppm(100_000, 1_000_000);
        // Reordering only matters if several writes are queued on a slow disk and some of them are lost.
        scenario.disk.sync.max_ns = scenario.disk.sync.max_ns.max(draws.log_uniform(20, 60) * MILLISECOND);
        scenario.disk.slow_max_ns = scenario.disk.slow_max_ns.max(scenario.disk.sync.max_ns);
        (scenario.disk.lost_ppm, scenario.disk.torn_ppm) = (400_000, 200_000);
    },
};

pub(super) const SYNC_ERROR: Class = Class {
    name: "sync-error",
    about: "syncs fail, at random and in bursts",
    apply: |scenario, draws| {
        scenario.disk.error_ppm = draws.ppm(200, 5_000);
        let (target, lasts) = (draws.of(&TARGETS), draws.lasts());
        add_repeating(scenario, draws, FaultKind::Disk(DiskKind::Error { target, lasts }));
    },
};

pub(super) const DISK_STALL: Class = Class {
    name: "disk-stall",
    about: "disks stall, then complete everything at once",
    apply: |scenario, draws| {
        let (target, lasts) = (draws.of(&TARGETS), draws.lasts());
        add_repeating(scenario, draws, FaultKind::Disk(DiskKind::Stall { target, lasts }));
    },
};

pub(super) const DISK_FULL: Class = Class {
    name: "disk-full",
    about: "disks run out of space for a while",
    apply: |scenario, draws| {
        let (target, lasts) = (draws.of(&TARGETS), draws.lasts());
        add_repeating(scenario, draws, FaultKind::Disk(DiskKind::Full { target, lasts }));
    },
};

pub(super) const DISK_LIE: Class = Class {
    name: "disk-lie",
    about: "syncs of a minority, which is not trusted with votes, complete and leave the writes volatile",
    apply: |scenario, draws| {
        // Raft guarantees nothing if nodes trust disks that lie.
        scenario.disk.distrust = true;
        let lasts = draws.lasts();
        add_repeating(scenario, draws, FaultKind::Disk(DiskKind::Lie { lasts }));
    },
};

pub(super) const DISK_ROT: Class = Class {
    name: "disk-rot",
    about: "durable data rots on a minority of nodes",
    apply: |scenario, draws| {
        let form = draws.of(&[RotForm::Any, RotForm::Bits, RotForm::Sector]);
        add_repeating(scenario, draws, FaultKind::Disk(DiskKind::Rot { form }));
    },
};

pub(super) const DISK_MISDIRECT: Class = Class {
    name: "disk-misdirect",
    about: "writes of a minority land on other durable bytes",
    apply: |scenario, draws| add_repeating(scenario, draws, FaultKind::Disk(DiskKind::Misdirect)),
};

pub(super) const TRUNCATION: Class = Class {
    name: "truncation",
    about: "nodes crash when they have removed entries, or committed ahead of their own disk",
    apply: |scenario, draws| {
        let kind = crash(draws, &[Target::Observed]);
        when(scenario, draws, "entries-truncated", 200_000, kind);
        when(scenario, draws, "committed-before-own-sync", 3_000, kind);
    },
};

pub(super) const RECOVERY: Class = Class {
    name: "recovery",
    about: "nodes crash again soon after restarting with in-doubt data on disk",
    apply: |scenario, draws| {
        let kind = crash(draws, &[Target::Observed]);
        when(scenario, draws, "restarted-with-tail", 200_000, kind);
        when(scenario, draws, "torn-tail-recovered", 300_000, kind);
    },
};
