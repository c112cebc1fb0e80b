//! Swarm classes that make disks fail, stall, lie and rot. Classes that destroy data stay within the damage budget.

use crate::spec::fault::{FaultKind, RotForm};
use crate::spec::range::DurationRange;
use crate::spec::scenario::Scenario;
use crate::spec::target::Target;
use crate::swarm::classes::class::{Class, add_repeating, crash, when};
use crate::swarm::draws::Draws;
use crate::syntax::units::MILLISECOND;
use simulator::{DiskEffect, FileId, FileRegion, Ratio};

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
        let target = draws.of(&TARGETS);
        let lasts = draws.lasts();
        add_repeating(scenario, draws, FaultKind::DiskError { target, lasts });
    },
};

pub(super) const DISK_STALL: Class = Class {
    name: "disk-stall",
    about: "disks stall, then complete everything at once",
    apply: |scenario, draws| {
        let target = draws.of(&TARGETS);
        let lasts = draws.lasts();
        add_repeating(scenario, draws, FaultKind::DiskStall { target, lasts });
    },
};

pub(super) const DISK_FULL: Class = Class {
    name: "disk-full",
    about: "disks run out of space for a while",
    apply: |scenario, draws| {
        let target = draws.of(&TARGETS);
        let lasts = draws.lasts();
        add_repeating(scenario, draws, FaultKind::DiskFull { target, lasts });
    },
};

pub(super) const DISK_LIE: Class = Class {
    name: "disk-lie",
    about: "on a minority of nodes, syncs falsely report success; those nodes stop voting after a restart",
    apply: |scenario, draws| {
        // Raft guarantees nothing if nodes trust disks that lie.
        scenario.disk.distrust = true;
        let lasts = draws.lasts();
        add_repeating(scenario, draws, lie(lasts, None, None));
    },
};

pub(super) const DISK_ROT: Class = Class {
    name: "disk-rot",
    about: "durable data rots on a minority of nodes",
    apply: |scenario, draws| {
        let form = draws.of(&[RotForm::Any, RotForm::Bits, RotForm::Sector]);
        add_repeating(scenario, draws, rot(form, None, None));
    },
};

pub(super) const DISK_MISDIRECT: Class = Class {
    name: "disk-misdirect",
    about: "writes of a minority land on other durable bytes",
    apply: |scenario, draws| add_repeating(scenario, draws, FaultKind::DiskMisdirect { victims: Target::Any }),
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

pub(super) const KILL: Class = Class {
    name: "kill",
    about: "processes are killed with unsynced writes in the page cache, and the power is cut soon after they restart",
    apply: |scenario, draws| {
        scenario.disk.model.kill = Ratio::from_ppm(draws.of(&[500_000, 700_000, 900_000]));
        // A kill leaves something in the cache only while a sync is under way.
        scenario.disk.sync.max_ns = scenario.disk.sync.max_ns.max(draws.log_uniform(5, 30) * MILLISECOND);
        scenario.disk.slow_max_ns = scenario.disk.slow_max_ns.max(scenario.disk.sync.max_ns);
        let kind = crash(draws, &TARGETS);
        add_repeating(scenario, draws, kind);
        cut_power_after_restarts(scenario, draws);
    },
};

pub(super) const PHANTOM: Class = Class {
    name: "phantom",
    about: "syncs fail and leave their writes readable, and the power is cut after a restart",
    apply: |scenario, draws| {
        scenario.disk.model.phantom = Ratio::from_ppm(draws.of(&[500_000, 1_000_000]));
        scenario.disk.error_ppm = scenario.disk.error_ppm.max(draws.ppm(1_000, 10_000));
        cut_power_after_restarts(scenario, draws);
    },
};

pub(super) const DIRECTORY_SYNC: Class = Class {
    name: "directory-sync",
    about: "names of files are durable only after a sync of the directory, and nodes crash",
    apply: |scenario, draws| {
        scenario.disk.model.directory_sync = true;
        let kind = crash(draws, &TARGETS);
        add_repeating(scenario, draws, kind);
    },
};

pub(super) const AIMED_ROT: Class = Class {
    name: "aimed-rot",
    about: "durable data rots at the start or the end of one file, on a minority of nodes",
    apply: |scenario, draws| {
        let form = draws.of(&[RotForm::Bits, RotForm::Bits, RotForm::Sector]);
        let (file, region) = draw_aim(draws);
        add_repeating(scenario, draws, rot(form, file, Some(region)));
    },
};

pub(super) const AIMED_LIE: Class = Class {
    name: "aimed-lie",
    about: "syncs lie about the start or the end of one file, on a minority that stops voting after a restart",
    apply: |scenario, draws| {
        scenario.disk.distrust = true;
        let lasts = draws.lasts();
        let (file, region) = draw_aim(draws);
        add_repeating(scenario, draws, lie(lasts, file, Some(region)));
    },
};

/// Adds a fault that takes back what a node has found in its page cache, before a sync of its own can save it.
fn cut_power_after_restarts(scenario: &mut Scenario, draws: &mut Draws) {
    let kinds = [
        crash(draws, &[Target::Observed]),
        FaultKind::PowerLoss { lasts: draws.lasts() },
    ];
    let kind = draws.of(&kinds);
    when(scenario, draws, DiskEffect::RestartedFromCache.name(), 300_000, kind);
}

/// Draws one end of a file, where headers and the latest records are and a uniform draw is rare.
fn draw_aim(draws: &mut Draws) -> (Option<FileId>, FileRegion) {
    let share = |start, end| FileRegion::Share {
        start: Ratio::from_percent(start),
        end: Ratio::from_percent(end),
    };
    let regions = [FileRegion::Bytes { start: 0, end: 64 }, share(0, 2), share(80, 100)];
    // A swarm does not know which other files a system has.
    (draws.of(&[Some(FileId::MAIN), None]), draws.of(&regions))
}

fn lie(lasts: DurationRange, file: Option<FileId>, region: Option<FileRegion>) -> FaultKind {
    FaultKind::DiskLie {
        lasts,
        victims: Target::Any,
        file,
        region,
    }
}

pub(super) fn rot(form: RotForm, file: Option<FileId>, region: Option<FileRegion>) -> FaultKind {
    FaultKind::DiskRot {
        form,
        victims: Target::Any,
        file,
        region,
    }
}
