//! The file system that all machines of a run have beside their own, for the volumes that they share.
//!
//! It lies on no node's disk, so no fault reaches it, and its operations draw no decision. Its inodes have a bit of
//! their own, by which a [view](crate::Files) knows whom to ask.

use super::{FileSystem, Place, Volume, lock};
use crate::{Directory, Inode};
use simulator::internal::volume::Drive;
use simulator::{DiskConfig, DiskEffect, DiskModel, FaultClass, Ratio, Stream, SyncToken, Time, Topic};
use std::sync::{Arc, Mutex};

pub(super) const SHARED_BIT: Inode = 1 << 31;

/// Returns whether an inode is on the [shared](Volume::for_sharing) file system.
pub fn is_shared(inode: u32) -> bool {
    inode & SHARED_BIT != 0
}

impl Volume {
    /// Returns an empty file system for several machines.
    pub fn for_sharing(has_ordered_listings: bool) -> Self {
        Self(Arc::new(Mutex::new(FileSystem {
            last_inode: SHARED_BIT,
            listing_key: Some((!has_ordered_listings).into()),
            ..FileSystem::default()
        })))
    }

    /// Returns a number that grows with each write and each other change.
    pub fn count_changes(&self) -> u64 {
        lock(&self.0).count_changes()
    }

    /// Returns the memory that its files take.
    pub fn weigh(&self) -> u64 {
        lock(&self.0).held_bytes
    }
}

impl FileSystem {
    /// Carries out an operation on the shared file system. Its changes are durable at once.
    pub(crate) fn operate_at_once<T>(&mut self, work: impl FnOnce(&mut Self, &mut dyn Drive) -> T) -> T {
        let drive = &mut NoDrive::default();
        let is_spared = true;
        let result = self.operate(is_spared, drive, work);
        self.tidy(drive);
        result
    }

    /// Removes all that a directory of the shared file system holds.
    pub(crate) fn clear(&mut self, directory: Directory) {
        let names = self.listing(directory).into_iter().flat_map(|it| it.entries.keys());
        let places: Vec<Place> = names.map(|name| Place::new(directory, name)).collect();
        self.operate_at_once(|files, _| {
            for place in &places {
                files.bind(place, None);
            }
        });
    }
}

/// A drive without faults, decisions or a trace.
#[derive(Default)]
pub(super) struct NoDrive {
    misdirects: bool,
}

impl Drive for NoDrive {
    fn now(&self) -> Time {
        Time::ZERO
    }

    fn config(&self) -> DiskConfig {
        DiskConfig::default()
    }

    fn model(&self) -> DiskModel {
        DiskModel::default()
    }

    fn full_until(&self) -> Option<Time> {
        None
    }

    fn misdirects(&mut self) -> &mut bool {
        &mut self.misdirects
    }

    fn admit(&mut self) -> Ratio {
        Ratio::ONE
    }

    fn start_sync(&mut self, _: u32, _: SyncToken, _: u64) {
        unreachable!("a shared file has nothing to sync");
    }

    fn begin(&mut self, _: Topic) {}

    fn decide(&mut self, _: &mut dyn FnMut(&mut Stream) -> u64) -> u64 {
        0
    }

    fn digest(&mut self, _: &[u64], _: &[u8]) {}

    fn note(&mut self, _: &'static str, _: Option<u64>, _: &dyn Fn() -> serde_json::Value) -> u64 {
        0
    }

    fn count(&mut self, _: FaultClass) {}

    fn count_effect(&mut self, _: DiskEffect) {}

    fn hold(&mut self, _: u64) {}
}
