//! Where on a node a fault hits: a file, a region of it, or the whole machine.
//!
//! An aim is no part of a [`FaultAction`](crate::FaultAction). It is recorded as decisions, so a replay needs only the
//! actions and the decisions.
//!
//! Rot is skipped unless the region has data that has been durable for `disk.rot_age`, and its file has had a later
//! durable write. If a node of a system file has no such data, any data of that age will do, except in the `files` of
//! commands. A sync lies only if it covers a new write into the region, and the next honest sync still saves that
//! write.

use super::FileId;
use crate::random::{Ratio, Stream};
use crate::time::Time;
use std::fmt;
use std::ops::Range;

/// Narrows a fault down. The default leaves everything to chance. See [`crate::FaultAction::with_aim`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct FaultAim {
    /// For lying syncs and decay: the only file that is hit.
    pub file: Option<FileId>,
    /// For decay: where it begins. For lying syncs: only a sync with a new write in this region lies.
    pub region: Option<FileRegion>,
    /// For a crash: it cuts the power whatever [`DiskModel::kill`](super::DiskModel::kill) says, even if the process
    /// is down already.
    pub cuts_power: bool,
    /// For a fault that takes its node down together with others: all of them, one bit each, with n0 in the lowest.
    /// It is skipped unless [`WorldConfig::max_down`](crate::WorldConfig::max_down) leaves room for the whole group.
    #[doc(hidden)]
    pub group: u64,
    /// For a fault that a supervisor carries out: it is skipped while this many nodes are out of service.
    #[doc(hidden)]
    pub max_stopped: Option<u16>,
    /// For a planned fault with that limit: it waits for room instead, as the next step of a rolling deploy does.
    #[doc(hidden)]
    pub waits_for_room: bool,
}

/// A part of a file, from `start` up to but not including `end`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum FileRegion {
    /// Offsets in the file.
    Bytes {
        /// The first byte.
        start: u64,
        /// One past the last byte.
        end: u64,
    },
    /// Shares of the durable bytes that are not discarded, at the moment of the decay or the sync. A region that ends
    /// at [`Ratio::ONE`] includes what is being appended.
    Share {
        /// Where it begins.
        start: Ratio,
        /// Where it ends.
        end: Ratio,
    },
}

/// The region of a fault that has none.
pub(crate) const ANYWHERE: Range<u64> = 0..u64::MAX;

impl FileRegion {
    /// Returns the offsets of this region in a file that holds the bytes `held`.
    #[doc(hidden)]
    pub fn locate(self, held: &Range<u64>) -> Range<u64> {
        let offset = |share: Ratio| {
            let part = u128::from(held.end - held.start) * u128::from(share.ppm()) / u128::from(Ratio::ONE.ppm());
            held.start + part as u64
        };
        match self {
            Self::Bytes { start, end } => start..end,
            Self::Share { start, end } if end == Ratio::ONE => offset(start)..u64::MAX,
            Self::Share { start, end } => offset(start)..offset(end),
        }
    }
}

/// As in a scenario: `0B..4096B` or `90%..100%`.
impl fmt::Display for FileRegion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Bytes { start, end } => write!(f, "{start}B..{end}B"),
            Self::Share { start, end } => write!(f, "{start}..{end}"),
        }
    }
}

impl FaultAim {
    /// Records the file and the region as four decisions, or replaces them with the supplied ones. Draws nothing.
    pub(crate) fn decide(self, stream: &mut Stream) -> Self {
        let file = self.file.map_or(0, |file| u64::from(file.0) + 1);
        let (unit, start, end) = match self.region {
            None => (0, 0, 0),
            Some(FileRegion::Bytes { start, end }) => (1, start, end),
            Some(FileRegion::Share { start, end }) => (2, start.ppm().into(), end.ppm().into()),
        };
        let [file, unit, start, end] = [file, unit, start, end].map(|value| stream.decide(0, |_| value));
        // Supplied decisions may have been edited.
        let share = |ppm: u64| Ratio::from_ppm(ppm.min(Ratio::ONE.ppm().into()) as u32);
        Self {
            file: file.checked_sub(1).and_then(|file| file.try_into().ok()).map(FileId),
            region: match unit {
                0 => None,
                1 => Some(FileRegion::Bytes { start, end }),
                _ => Some(FileRegion::Share {
                    start: share(start),
                    end: share(end),
                }),
            },
            ..self
        }
    }
}

/// A time during which some of a node's syncs lie.
#[derive(Clone, Copy, Debug)]
pub(crate) struct AimedLie {
    pub until: Time,
    pub file: Option<FileId>,
    pub region: Option<FileRegion>,
}

/// Returns whether two ranges share a byte.
pub(super) fn overlap(one: &Range<u64>, other: &Range<u64>) -> bool {
    one.start.max(other.start) < one.end.min(other.end)
}
