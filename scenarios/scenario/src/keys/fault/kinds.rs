//! The values of a fault's `kind`.

use crate::spec::disk_fault::{DiskKind, RotForm};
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
}

/// Every kind, in the order of the documentation.
pub(crate) const KINDS: &[Kind] = &[
    Kind {
        about: "splits the nodes into groups and cuts the links between them",
        blank: FaultKind::Partition {
            lasts: NO_TIME,
            split: Split::Random,
            clients: false,
        },
    },
    Kind {
        about: "cuts some clients off from some nodes",
        blank: FaultKind::CutClients { lasts: NO_TIME },
    },
    Kind {
        about: "cuts the named links",
        blank: FaultKind::CutLinks {
            links: NamedLinks::NONE,
            lasts: NO_TIME,
        },
    },
    Kind {
        about: "cuts one node off from the others in both directions",
        blank: FaultKind::Isolate {
            target: Target::Any,
            lasts: NO_TIME,
            clients: false,
            keeps: 0,
        },
    },
    Kind {
        about: "cuts one node off in one direction only",
        blank: FaultKind::OneWay {
            target: Target::Any,
            direction: Direction::Any,
            lasts: NO_TIME,
            clients: false,
        },
    },
    Kind {
        about: "degrades some links by `loss`, `latency` or `bandwidth`",
        blank: FaultKind::Impair {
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
    },
    Kind {
        about: "holds back one node's messages and delivers them when the fault ends",
        blank: FaultKind::Clog {
            target: Target::Any,
            side: Side::Both,
            lasts: NO_TIME,
            clients: false,
        },
    },
    Kind {
        about: "clogs one direction of a random link",
        blank: FaultKind::ClogLink { lasts: NO_TIME },
    },
    Kind {
        about: "clogs random nodes one by one, then unclogs them in a shuffled order",
        blank: FaultKind::SwizzleClog {
            lasts: NO_TIME,
            gap: NO_TIME,
        },
    },
    Kind {
        about: "holds chosen messages of one node and delivers them later",
        blank: FaultKind::Hold {
            target: Target::Any,
            side: Side::Both,
            message: None,
            skip: 0,
            count: 0,
            lasts: NO_TIME,
            reversed: false,
        },
    },
    Kind {
        about: "delivers earlier messages again",
        blank: FaultKind::ReplayOld { messages: 0 },
    },
    Kind {
        about: "kills one node, which later restarts from its disk",
        blank: FaultKind::Crash {
            target: Target::Any,
            lasts: NO_TIME,
            max_down: None,
        },
    },
    Kind {
        about: "suspends one node while its clock keeps running",
        blank: FaultKind::Pause {
            target: Target::Any,
            lasts: NO_TIME,
        },
    },
    Kind {
        about: "crashes and restarts each node in turn",
        blank: FaultKind::RollingRestart {
            lasts: NO_TIME,
            gap: NO_TIME,
        },
    },
    Kind {
        about: "crashes all nodes at the same instant",
        blank: FaultKind::PowerLoss { lasts: NO_TIME },
    },
    Kind {
        about: "crashes one node just before or during one of its next disk operations",
        blank: FaultKind::CrashAtDisk {
            target: Target::Any,
            lasts: NO_TIME,
            within: 0,
            middle_ppm: 0,
        },
    },
    Kind {
        about: "crashes one node, and again soon after each restart",
        blank: FaultKind::CrashLoop {
            target: Target::Any,
            lasts: NO_TIME,
            up: NO_TIME,
            times: 0,
        },
    },
    Kind {
        about: "takes down a node within `budget.damage` and erases its disk",
        blank: FaultKind::Wipe {
            lasts: NO_TIME,
            identity: Identity::New,
        },
    },
    Kind {
        about: "restarts each node in turn with some settings flipped; the next upgrade flips them back",
        blank: FaultKind::Upgrade {
            lasts: NO_TIME,
            gap: NO_TIME,
            flips: Flips::ALL,
        },
    },
    Kind {
        about: "makes every sync of one node fail with an I/O error",
        blank: FaultKind::Disk(DiskKind::Error {
            target: Target::Any,
            lasts: NO_TIME,
        }),
    },
    Kind {
        about: "makes one node's disk run out of space",
        blank: FaultKind::Disk(DiskKind::Full {
            target: Target::Any,
            lasts: NO_TIME,
        }),
    },
    Kind {
        about: "keeps one node's syncs from completing until the fault ends",
        blank: FaultKind::Disk(DiskKind::Stall {
            target: Target::Any,
            lasts: NO_TIME,
        }),
    },
    Kind {
        about: "makes syncs report success while the data stays volatile, on a node within `budget.damage`",
        blank: FaultKind::Disk(DiskKind::Lie { lasts: NO_TIME }),
    },
    Kind {
        about: "corrupts durable data on a node within `budget.damage`",
        blank: FaultKind::Disk(DiskKind::Rot { form: RotForm::Any }),
    },
    Kind {
        about: "makes a write land on other durable data, on a node within `budget.damage`",
        blank: FaultKind::Disk(DiskKind::Misdirect),
    },
    Kind {
        about: "makes one node's clock jump",
        blank: FaultKind::ClockStep {
            target: Target::Any,
            by: OffsetRange { min_ns: 0, max_ns: 0 },
        },
    },
    Kind {
        about: "makes one node's clock run fast or slow",
        blank: FaultKind::ClockDrift {
            target: Target::Any,
            drift_max_ppm: 0,
            lasts: NO_TIME,
        },
    },
    Kind {
        about: "stops one node's clock",
        blank: FaultKind::ClockFreeze {
            target: Target::Any,
            lasts: NO_TIME,
            then: Thaw::Any,
        },
    },
];
