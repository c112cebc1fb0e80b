//! The values of a fault's `kind`.

use crate::spec::disk_fault::{DiskKind, RotForm};
use crate::spec::extensions::{FaultExtras, StopExtras};
use crate::spec::fault::{Direction, FaultKind, Identity, Split, Thaw};
use crate::spec::flips::Flips;
use crate::spec::impair::{Impaired, Impairment};
use crate::spec::named::NamedLinks;
use crate::spec::range::{NO_TIME, OffsetRange};
use crate::spec::target::{Side, Target};

/// A kind of fault.
pub(crate) struct Kind {
    /// What the fault does.
    pub about: &'static str,
    /// The fault before its keys are read. The values are placeholders: each key's declaration has its default.
    pub blank: FaultKind,
    /// Whether it is `stop`, whose blank is that of a crash.
    is_stop: bool,
    /// Whether it is `hold-thread`, whose blank is that of a pause.
    holds_thread: bool,
}

impl Kind {
    /// Returns the extras of the fault before its keys are read.
    pub(crate) fn blank_extras(&self) -> FaultExtras {
        FaultExtras {
            stop: self.is_stop.then(StopExtras::default),
            holds_thread: self.holds_thread,
            ..FaultExtras::default()
        }
    }

    pub(crate) fn name(&self) -> &'static str {
        self.blank_extras().name_kind(&self.blank)
    }
}

const fn kind(about: &'static str, blank: FaultKind) -> Kind {
    Kind {
        about,
        blank,
        is_stop: false,
        holds_thread: false,
    }
}

/// Every kind, in the order of the documentation.
pub(crate) const KINDS: &[Kind] = &[
    kind(
        "splits the nodes into groups and cuts the links between them",
        FaultKind::Partition {
            lasts: NO_TIME,
            split: Split::Random,
            clients: false,
        },
    ),
    kind(
        "cuts some clients off from some nodes",
        FaultKind::CutClients { lasts: NO_TIME },
    ),
    kind(
        "cuts the named links",
        FaultKind::CutLinks {
            links: NamedLinks::NONE,
            lasts: NO_TIME,
        },
    ),
    kind(
        "cuts one node off from the others in both directions",
        FaultKind::Isolate {
            target: Target::Any,
            lasts: NO_TIME,
            clients: false,
            keeps: 0,
        },
    ),
    kind(
        "cuts one node off in one direction only",
        FaultKind::OneWay {
            target: Target::Any,
            direction: Direction::Any,
            lasts: NO_TIME,
            clients: false,
        },
    ),
    kind(
        "degrades some links by `loss`, `latency` or `bandwidth`",
        FaultKind::Impair {
            links: Impaired::Around {
                target: Target::Any,
                side: Side::Both,
                clients: false,
            },
            by: Impairment {
                loss_ppm: 0,
                latency: NO_TIME,
                bandwidth: None,
            },
            lasts: NO_TIME,
        },
    ),
    kind(
        "holds back one node's messages and delivers them when the fault ends",
        FaultKind::Clog {
            target: Target::Any,
            side: Side::Both,
            lasts: NO_TIME,
            clients: false,
        },
    ),
    kind(
        "clogs one direction of a random link",
        FaultKind::ClogLink { lasts: NO_TIME },
    ),
    kind(
        "clogs random nodes one by one, then unclogs them in a shuffled order",
        FaultKind::SwizzleClog {
            lasts: NO_TIME,
            gap: NO_TIME,
        },
    ),
    kind(
        "holds chosen messages of one node and delivers them later",
        FaultKind::Hold {
            target: Target::Any,
            side: Side::Both,
            message: None,
            skip: 0,
            count: 0,
            lasts: NO_TIME,
            reversed: false,
        },
    ),
    kind("delivers earlier messages again", FaultKind::ReplayOld { messages: 0 }),
    kind(
        "kills one node, which later restarts from its disk",
        FaultKind::Crash {
            target: Target::Any,
            lasts: NO_TIME,
            max_down: None,
        },
    ),
    Kind {
        about: "signals a process of a system file, and later starts it again; its machine stays up",
        blank: FaultKind::Crash {
            target: Target::Any,
            lasts: NO_TIME,
            max_down: None,
        },
        is_stop: true,
        holds_thread: false,
    },
    kind(
        "suspends one node while its clock keeps running",
        FaultKind::Pause {
            target: Target::Any,
            lasts: NO_TIME,
        },
    ),
    Kind {
        about: "holds the thread that has reached a situation of a system file, while the other threads run",
        blank: FaultKind::Pause {
            target: Target::Observed,
            lasts: NO_TIME,
        },
        is_stop: false,
        holds_thread: true,
    },
    kind(
        "crashes and restarts each node in turn; the processes of a system file get SIGTERM instead",
        FaultKind::RollingRestart {
            lasts: NO_TIME,
            gap: NO_TIME,
        },
    ),
    kind(
        "crashes all nodes at the same instant",
        FaultKind::PowerLoss { lasts: NO_TIME },
    ),
    kind(
        "crashes one node just before or during one of its next disk operations",
        FaultKind::CrashAtDisk {
            target: Target::Any,
            lasts: NO_TIME,
            within: 0,
            middle_ppm: 0,
        },
    ),
    kind(
        "crashes one node, and again soon after each restart",
        FaultKind::CrashLoop {
            target: Target::Any,
            lasts: NO_TIME,
            up: NO_TIME,
            times: 0,
        },
    ),
    kind(
        "takes down a node within `budget.damage` and erases its disk",
        FaultKind::Wipe {
            lasts: NO_TIME,
            identity: Identity::New,
        },
    ),
    kind(
        "restarts each node in turn with some settings flipped, or with a process's `upgrade`; the next one rolls back",
        FaultKind::Upgrade {
            lasts: NO_TIME,
            gap: NO_TIME,
            flips: Flips::ALL,
        },
    ),
    kind(
        "makes every sync of one node fail with an I/O error",
        FaultKind::Disk(DiskKind::Error {
            target: Target::Any,
            lasts: NO_TIME,
        }),
    ),
    kind(
        "makes one node's disk run out of space",
        FaultKind::Disk(DiskKind::Full {
            target: Target::Any,
            lasts: NO_TIME,
        }),
    ),
    kind(
        "keeps one node's syncs from completing until the fault ends",
        FaultKind::Disk(DiskKind::Stall {
            target: Target::Any,
            lasts: NO_TIME,
        }),
    ),
    kind(
        "makes syncs report success while the data stays volatile, on a node within `budget.damage`",
        FaultKind::Disk(DiskKind::Lie { lasts: NO_TIME }),
    ),
    kind(
        "corrupts durable data on a node within `budget.damage`",
        FaultKind::Disk(DiskKind::Rot { form: RotForm::Any }),
    ),
    kind(
        "makes a write land on other durable data, on a node within `budget.damage`",
        FaultKind::Disk(DiskKind::Misdirect),
    ),
    kind(
        "makes one node's clock jump",
        FaultKind::ClockStep {
            target: Target::Any,
            by: OffsetRange { min_ns: 0, max_ns: 0 },
        },
    ),
    kind(
        "makes one node's clock run fast or slow",
        FaultKind::ClockDrift {
            target: Target::Any,
            drift_max_ppm: 0,
            lasts: NO_TIME,
        },
    ),
    kind(
        "stops one node's clock",
        FaultKind::ClockFreeze {
            target: Target::Any,
            lasts: NO_TIME,
            then: Thaw::Any,
        },
    ),
];
