//! The joint between a node's disk and a file system that a host has put on it.
//!
//! A state machine uses the disk's numbered files. A program needs paths, links and sparse files, so its host brings a
//! [`Volume`], which holds the data and decides what a crash leaves of it. The world stays in charge of time, faults,
//! decisions and the trace, and offers them as a [`Drive`].

use crate::decision::Topic;
pub use crate::disk::Settling;
use crate::disk::{DiskConfig, DiskEffect, DiskFault, DiskModel, FaultAim, SyncToken};
use crate::exposure::FaultClass;
use crate::random::{Ratio, Stream};
use crate::time::Time;
use serde_json::Value;
use std::fmt::Debug;
use std::sync::{Arc, Mutex};

/// The most memory that the files of one node may take.
pub const VOLUME_BYTES_MAX: u64 = 2 << 30;

/// The host shares its volume with the world. So a copy of the world would share it too, and must not be made.
pub type SharedVolume = Arc<Mutex<dyn Volume>>;

/// What the world tells a file system, and asks of it.
pub trait Volume: Debug + Send {
    /// Returns whether anything is only in the page cache.
    fn has_cache(&self) -> bool;

    /// Ends the node's processes and leaves the page cache. Returns how many writes and other changes are unsynced.
    fn kill(&mut self) -> (u64, u64);

    /// Hands the page cache to a process that is starting, and returns how many bytes only the cache holds.
    fn inherit(&mut self) -> u64;

    /// Decides what survives a power cut.
    fn cut_power(&mut self, drive: &mut dyn Drive);

    /// Erases all files, and returns whether there were any.
    fn erase(&mut self, drive: &mut dyn Drive) -> bool;

    /// Ends a sync that the volume has started.
    fn end_sync(&mut self, token: SyncToken, ending: SyncEnding, drive: &mut dyn Drive);

    /// Returns whether a sync that is under way covers the file and region of a lie.
    fn is_hit_by(&self, token: SyncToken, aim: FaultAim) -> bool;

    /// Returns whether a sync that is under way must neither fail nor lie, since its program is not under test.
    fn is_sync_spared(&self, _token: SyncToken) -> bool {
        false
    }

    /// Damages settled data, or returns `None` if there is none.
    fn damage(&mut self, fault: DiskFault, aim: FaultAim, drive: &mut dyn Drive) -> Option<Damage>;

    /// Returns the durable bytes of all files, and at least one for each file.
    fn count_stored(&self) -> u64;

    /// Returns how often data that a completed sync had covered was lost or changed.
    fn broken_promises(&self) -> u64;

    /// Returns whether a rule has had an effect.
    fn has_applied(&self, rule: FileRule) -> bool;
}

/// What a file system needs of the disk below it, and of the world around that.
pub trait Drive {
    /// Returns the true time.
    fn now(&self) -> Time;

    /// Returns the rates of the disk's faults.
    fn config(&self) -> DiskConfig;

    /// Returns which rules apply.
    fn model(&self) -> DiskModel;

    /// Returns until when the disk is full, if it is.
    fn full_until(&self) -> Option<Time>;

    /// Returns whether the next write that becomes durable is to land elsewhere. The volume resets it when one has.
    fn misdirects(&mut self) -> &mut bool;

    /// Counts an operation for a crash that waits for one. Returns the share of it that takes effect, which is all of
    /// it unless the power fails now or has failed.
    fn admit(&mut self) -> Ratio;

    /// Starts a sync, which event `seq` has announced. Those of one `queue` end in order.
    fn start_sync(&mut self, queue: u32, token: SyncToken, seq: u64);

    /// Begins an occasion among the node's decisions.
    fn begin(&mut self, topic: Topic);

    /// Makes the occasion's next decision. In a run that is shrunk, it may become 0 or any other number.
    fn decide(&mut self, draw: &mut dyn FnMut(&mut Stream) -> u64) -> u64;

    /// Adds numbers and bytes to the digest.
    fn digest(&mut self, numbers: &[u64], bytes: &[u8]);

    /// Adds an event to the trace, and returns its number. Without a `cause`, it has that of the current event.
    fn note(&mut self, kind: &'static str, cause: Option<u64>, fields: &dyn Fn() -> Value) -> u64;

    /// Counts a fault that has had an effect.
    fn count(&mut self, class: FaultClass);

    /// Counts an effect of the page cache or of an unsynced directory.
    fn count_effect(&mut self, effect: DiskEffect);

    /// Learns how much memory the volume takes now. If that is too much, the world halts.
    fn hold(&mut self, bytes: u64);
}

/// How a sync ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SyncEnding {
    /// What it covers is on the disk.
    Durable,
    /// It reports success, and saves nothing.
    Lie,
    /// It reports an I/O error. With `leaves_phantoms`, what it has lost stays readable.
    Failure {
        /// Whether the page cache keeps what the disk has not got.
        leaves_phantoms: bool,
    },
}

/// Where durable data was damaged.
#[derive(Clone, Debug)]
pub struct Damage {
    /// The file's number.
    pub file: u32,
    /// The file's path.
    pub path: String,
    /// The first damaged byte.
    pub offset: u64,
}

/// A way in which a file system lets a program down, and which a setting turns off.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, serde::Serialize, serde::Deserialize)]
pub enum FileRule {
    /// A sector is half old and half new.
    TornSector,
    /// A change of names or of a length is lost, which one journal for all files would have kept.
    OwnSync,
    /// A file has replaced another by a rename, and lacks what was written before that.
    ReplacedWithoutData,
    /// A directory is listed in a drawn order.
    ListingOrder,
    /// A write is lost after `sync_file_range`.
    RangeSync,
    /// What a failed sync has lost stays readable.
    Phantom,
    /// A sync fails.
    FailedSync,
    /// A write finds no space.
    NoSpace,
    /// A file has zeros where an append should be.
    GrownWithoutData,
    /// A later write to a file, or change in a directory, survives without an earlier one.
    Reordered,
    /// Only some sectors of a write survive.
    Torn,
    /// What no sync has covered is lost.
    Unsynced,
}

impl FileRule {
    /// All rules, the least common first.
    pub const ALL: [Self; 12] = [
        Self::TornSector,
        Self::OwnSync,
        Self::ReplacedWithoutData,
        Self::ListingOrder,
        Self::RangeSync,
        Self::Phantom,
        Self::FailedSync,
        Self::NoSpace,
        Self::GrownWithoutData,
        Self::Reordered,
        Self::Torn,
        Self::Unsynced,
    ];

    /// Returns whether ext4 does this with its default options, on a disk that writes sectors whole.
    pub const fn is_of_ext4(self) -> bool {
        !matches!(self, Self::TornSector | Self::OwnSync | Self::ReplacedWithoutData)
    }

    /// Says what happens and where it does, and with `names_setting` what turns it off.
    pub fn describe(self, names_setting: bool) -> String {
        let (what, off_with) = match self {
            Self::TornSector => ("a write tears inside a sector", "`disk.tear_sectors=false`"),
            Self::OwnSync => (
                "a name or a length is saved only by a sync of its own directory or file",
                "`disk.directory_sync=false`",
            ),
            Self::ReplacedWithoutData => (
                "a rename replaces a file before the new one's data is saved",
                "`disk.safe_replace=true`",
            ),
            Self::ListingOrder => ("a directory is listed in any order", "`disk.ordered_listings=true`"),
            Self::RangeSync => ("`sync_file_range` makes nothing durable", "`disk.range_sync=true`"),
            Self::Phantom => ("what a failed sync has lost stays readable", "`disk.phantom=0%`"),
            Self::FailedSync => (
                "a failed sync loses its writes, and no later one saves them",
                "`disk.error=0%` and no `disk-error` fault",
            ),
            Self::NoSpace => ("a write to a full disk fails or is short", "no `disk-full` fault"),
            Self::GrownWithoutData => (
                "a file grows without its data, and has zeros there",
                "`disk.safe_append=true`",
            ),
            Self::Reordered => (
                "a later write to a file or directory survives without an earlier one",
                "`disk.reorder=0%`",
            ),
            Self::Torn => ("only some sectors of a write survive, or none", "`disk.torn=0%`"),
            Self::Unsynced => ("a power cut loses what no sync has covered", "`disk.lost=0%`"),
        };
        let place = match self {
            Self::TornSector => "only on a disk that lacks atomic sectors",
            Self::OwnSync => "POSIX allows that, ext4 usually saves it sooner",
            Self::ReplacedWithoutData => "POSIX allows that, ext4 usually saves the data first",
            Self::Reordered => "as in files on ext4",
            _ => "as on ext4",
        };
        if names_setting {
            format!("{what} ({place}; off with {off_with})")
        } else {
            format!("{what} ({place})")
        }
    }
}
