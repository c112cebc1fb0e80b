//! Volumes that lie on a node's disk, and that the node *lends* to the jobs which another machine runs in the setup.
//!
//! A [view](crate::Files) tells by an inode whom to ask. So each lent volume has a number, and with it two ranges of
//! inodes that no other disk uses: one for the files that it begins with, and one for those that its disk creates.

use super::shared::NoDrive;
use super::{FIRST_LOWER_INODE, FileSystem, LowerTree, Volume, is_shared, lock};
use crate::Inode;
use simulator::internal::volume::Drive;
use std::collections::BTreeMap;
use std::sync::Arc;

/// How many volumes of a run can be lent. Their ranges end below [`Directory::TMP`](crate::Directory).
pub const LOANS_MAX: u32 = 120;
const CREATED_PER_LOAN: Inode = 1 << 23;
/// This lies above the images and the real folders of any disk.
const FIRST_LENT_LOWER: Inode = FIRST_LOWER_INODE + (3 << 28);

/// Returns the inode of the root of a lent volume.
pub(super) fn find_root(loan: u32) -> Inode {
    FIRST_LENT_LOWER + loan * LowerTree::NUMBERS
}

/// Returns the number of the lent volume in whose ranges an inode is.
pub(crate) fn find_loan(inode: Inode) -> Option<u32> {
    let loan = match inode.checked_sub(FIRST_LENT_LOWER) {
        Some(offset) => offset / LowerTree::NUMBERS,
        None => (inode / CREATED_PER_LOAN).checked_sub(1)?,
    };
    (loan < LOANS_MAX).then_some(loan)
}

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
