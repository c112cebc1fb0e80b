//! The `[[fault]]` kinds that affect disks.

use crate::spec::range::DurationRange;
use crate::spec::target::Target;

/// A kind of disk fault. Kinds without a target destroy durable data. They hit the node that the file names, or else
/// one that `[budget]` allows.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DiskKind {
    /// `disk-error`: every sync of one node fails with an I/O error.
    Error {
        /// `target`: the affected node; default `any`.
        target: Target,
        /// `for`: until syncs succeed again; 1 us to 1 h.
        lasts: DurationRange,
    },
    /// `disk-full`: the disk of one node runs out of space.
    Full {
        /// `target`: the affected node; default `any`.
        target: Target,
        /// `for`: until space comes back; 1 us to 1 h.
        lasts: DurationRange,
    },
    /// `disk-stall`: no sync of one node completes; then all do, in order.
    Stall {
        /// `target`: the affected node; default `any`.
        target: Target,
        /// `for`: until the disk resumes; 1 us to 1 h.
        lasts: DurationRange,
    },
    /// `disk-lie`: one node's syncs report success, but the data stays volatile and is lost in the next crash.
    Lie {
        /// `for`: until syncs are honest again; 1 us to 1 h.
        lasts: DurationRange,
    },
    /// `disk-rot`: corrupts durable data that is at least `disk.rot_age` old on one disk.
    Rot {
        /// `how`: the form of corruption; default `any`.
        form: RotForm,
    },
    /// `disk-misdirect`: one node's next write to become durable lands on top of other durable data.
    Misdirect,
}

/// The form of corruption that `disk-rot` causes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RotForm {
    /// `any`: `bits` or `sector`, drawn for each injection.
    Any,
    /// `bits`: up to eight bits flip.
    Bits,
    /// `sector`: a 512-byte sector becomes unreadable.
    Sector,
    /// `tail`: like `bits`, but as near the end of the file as `disk.rot_age` allows.
    Tail,
}

impl DiskKind {
    /// The kind's name in a scenario file.
    pub fn name(self) -> &'static str {
        match self {
            Self::Error { .. } => "disk-error",
            Self::Full { .. } => "disk-full",
            Self::Stall { .. } => "disk-stall",
            Self::Lie { .. } => "disk-lie",
            Self::Rot { .. } => "disk-rot",
            Self::Misdirect => "disk-misdirect",
        }
    }

    /// Returns the target, for kinds that may hit any node.
    pub fn target(mut self) -> Option<Target> {
        self.target_mut().copied()
    }

    pub(crate) fn target_mut(&mut self) -> Option<&mut Target> {
        match self {
            Self::Error { target, .. } | Self::Full { target, .. } | Self::Stall { target, .. } => Some(target),
            Self::Lie { .. } | Self::Rot { .. } | Self::Misdirect => None,
        }
    }

    /// Returns the duration, or `None` for rot and misdirected writes, which are permanent.
    pub fn lasts(mut self) -> Option<DurationRange> {
        self.lasts_mut().copied()
    }

    pub(crate) fn lasts_mut(&mut self) -> Option<&mut DurationRange> {
        match self {
            Self::Error { lasts, .. } | Self::Full { lasts, .. } | Self::Stall { lasts, .. } | Self::Lie { lasts } => {
                Some(lasts)
            }
            Self::Rot { .. } | Self::Misdirect => None,
        }
    }
}
