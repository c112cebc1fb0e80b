//! Volumes that lie on a node's disk, and that the node *lends* to the jobs which another machine runs in the setup.
//!
//! A [view](crate::Files) tells by an inode whom to ask. So each lent volume has a number, and with it two ranges of
//! inodes that no other disk uses: one for the files that it begins with, and one for those that its disk creates.

use super::lower::{CREATED_PER_LOAN, find_loan};
use super::shared::NoDrive;
use super::{FileSystem, Volume, is_shared, lock};
use simulator::internal::volume::Drive;
use std::collections::BTreeMap;
use std::sync::Arc;

/// Returns whether an inode means the same file on all machines, so that several of them may use it.
pub fn is_global(inode: u32) -> bool {
    is_shared(inode) || find_loan(inode).is_some()
}

/// The disk of each lent volume, by the volume's number.
#[derive(Clone, Debug, Default)]
pub struct Lenders(Option<Arc<BTreeMap<u32, Volume>>>);

impl Lenders {
    /// Call it before the disk has any file, and again for each copy of the disk.
    pub fn add(&mut self, loan: u32, disk: &Volume) {
        let files = &mut *lock(&disk.0);
        if files.last_inode < CREATED_PER_LOAN {
            files.last_inode = (loan + 1) * CREATED_PER_LOAN;
        }
        Arc::make_mut(self.0.get_or_insert_default()).insert(loan, disk.clone());
    }

    pub(crate) fn find(&self, loan: u32) -> Option<&Volume> {
        self.0.as_ref()?.get(&loan)
    }
}

impl FileSystem {
    /// Carries out an operation that does not come from this node's programs. Its changes are durable at once, and
    /// save no others. Later faults reach its files, unless it `is_spared`.
    pub(crate) fn operate_from_outside<T>(
        &mut self,
        is_spared: bool,
        work: impl FnOnce(&mut Self, &mut dyn Drive) -> T,
    ) -> T {
        let spared = self.spared.clone();
        let listing_key = self.listing_key;
        let drive = &mut NoDrive::default();
        let result = self.operate(true, drive, work);
        if !is_spared {
            self.spared.retain(|inode| spared.contains(inode));
        }
        // Only the node's own drive can draw the order of listings.
        self.listing_key = listing_key;
        result
    }
}

impl Volume {
    /// Keeps the files that `provide` creates from decaying by their age, like those that the node has begun with.
    pub fn provide_files(&self, provide: impl FnOnce()) {
        let before = lock(&self.0).last_inode;
        provide();
        let files = &mut *lock(&self.0);
        files.provided.extend(before + 1..=files.last_inode);
    }
}
