//! Disk faults as data.

use crate::digest::Stamp;
use crate::time::Duration;
use serde::{Deserialize, Serialize};

/// A fault injected into a disk. Within [`crate::FaultAction::Disk`], its JSON form is a name or a single-key object
/// such as `{"stall":{"lasts":5}}`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub enum DiskFault {
    /// Every sync that ends within this time fails with [`crate::DiskError::Io`].
    Error {
        /// How long syncs fail.
        lasts: Duration,
    },
    /// Writes past the durable end of the file find no space, and their sync fails with [`crate::DiskError::NoSpace`].
    Full {
        /// How long the disk stays full.
        lasts: Duration,
    },
    /// No sync completes. Overdue syncs complete in order when the stall ends.
    Stall {
        /// How long the disk stalls.
        lasts: Duration,
    },
    /// Syncs report success, but their writes stay volatile until an honest sync completes. Violates durability.
    Lie {
        /// How long syncs lie.
        lasts: Duration,
    },
    /// A few bits flip in settled data (see [`crate::DiskConfig::settle_age`]). Violates durability.
    Rot,
    /// Like [`Self::Rot`], but near the end of the settled data, where a log keeps what was written last.
    RotTail,
    /// A settled sector becomes unreadable until it is rewritten. Violates durability.
    Unreadable,
    /// The next write to become durable overwrites settled bytes elsewhere and leaves its intended range unchanged.
    /// Violates durability.
    Misdirect,
}

impl DiskFault {
    /// Returns the name used in traces and reports.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Error { .. } => "error",
            Self::Full { .. } => "full",
            Self::Stall { .. } => "stall",
            Self::Lie { .. } => "lie",
            Self::Rot => "rot",
            Self::RotTail => "rot-tail",
            Self::Unreadable => "unreadable",
            Self::Misdirect => "misdirect",
        }
    }

    /// Returns whether the fault can lose or change synced data. No protocol survives that on a majority of its nodes,
    /// so a plan must name the affected nodes.
    pub const fn destroys(self) -> bool {
        matches!(
            self,
            Self::Lie { .. } | Self::Rot | Self::RotTail | Self::Unreadable | Self::Misdirect
        )
    }

    /// Returns the duration, or `None` for a one-shot fault.
    pub const fn lasts(self) -> Option<Duration> {
        match self {
            Self::Error { lasts } | Self::Full { lasts } | Self::Stall { lasts } | Self::Lie { lasts } => Some(lasts),
            Self::Rot | Self::RotTail | Self::Unreadable | Self::Misdirect => None,
        }
    }

    pub(crate) fn stamp(self, stamp: &mut Stamp<'_>) {
        stamp.str(self.name());
        stamp.option_u64(self.lasts().map(Duration::as_nanos));
    }
}
