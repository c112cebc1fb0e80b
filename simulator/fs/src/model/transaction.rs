//! Which changes of names, lengths and modes the sync of one file saves with it, as in `fs/ext4/fsync.c`.
//!
//! ext4 collects the changes of all files in one running *transaction*. A sync commits the transaction in which its own
//! inode has last changed, and no later one. For `fdatasync` only a change counts that is needed to read the data. So
//! the sync of an unchanged file saves no earlier rename, and neither does `fdatasync` after an overwrite.

use super::content::Blocks;
use super::{FileSystem, Number};
use crate::{Entry, Extent, Inode};
use simulator::LocalTime;
use std::ops::Range;

/// ext4 begins a new transaction this often, in nanoseconds: the default of its option `commit`.
const COMMIT_INTERVAL: u64 = 5_000_000_000;

/// The identity of a transaction.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Transaction {
    /// How many transactions syncs and power cuts have closed before it.
    closed: u64,
    interval: u64,
}

/// A change of an inode.
#[derive(Clone, Copy)]
struct Joined {
    transaction: Transaction,
    /// The change and all before it have lower numbers.
    end: Number,
}

/// The latest changes of an inode: `i_sync_tid` and `i_datasync_tid` in ext4.
#[derive(Clone, Copy, Default)]
pub(super) struct LastChanges {
    any: Option<Joined>,
    of_data: Option<Joined>,
}

/// What has changed in an inode.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum InodeChange {
    /// Its times, its mode or its names.
    Attributes,
    /// Its length or its blocks, or it is new.
    Layout,
}

impl FileSystem {
    fn find_transaction(&self, now: LocalTime) -> Transaction {
        Transaction {
            closed: self.closed_transactions,
            interval: now.0 / COMMIT_INTERVAL,
        }
    }

    /// Adds an inode to the running transaction. Call it after the change has got its number.
    pub(super) fn join_transaction(&mut self, inode: Inode, change: InodeChange, now: LocalTime) {
        let joined = Some(Joined {
            transaction: self.find_transaction(now),
            end: self.next,
        });
        if let Some(node) = self.nodes.get_mut(&inode) {
            node.last_changes.any = joined;
            if change == InodeChange::Layout {
                node.last_changes.of_data = joined;
            }
        }
    }

    /// Begins the commit for a sync that writes `range`. Returns the number below which that saves the journal.
    pub(super) fn begin_commit(&mut self, extent: &Extent, range: &Range<u64>) -> Number {
        let (inode, is_of_data) = match extent {
            Extent::Whole(Entry::File(file)) | Extent::PartAndInode(file, _) => (file.inode(), false),
            Extent::Part(file, _) | Extent::WriteOut(file, _) => (file.inode(), true),
            // ext4 forces a commit for any directory, changed or not.
            Extent::Whole(Entry::Directory(_)) | Extent::All => return self.close_transaction(),
        };
        // A page gets its block only when it is written back, which is now.
        let needs_blocks = self.change_content(inode, |content| {
            let mut writes = content.list_writes(Number::MAX, range);
            writes.any(|write| write.blocks != Blocks::Written && write.synced != write.span())
        });
        if needs_blocks == Some(true) {
            self.join_transaction(inode, InodeChange::Layout, self.now);
        }
        let last = self.nodes.get(&inode).map(|node| node.last_changes).unwrap_or_default();
        match if is_of_data { last.of_data } else { last.any } {
            Some(joined) if joined.transaction == self.find_transaction(self.now) => self.close_transaction(),
            // What was changed after the inode may be in a later transaction.
            Some(joined) => joined.end,
            None => 0,
        }
    }

    /// Ends the running transaction, and returns the number after its last change.
    pub(super) fn close_transaction(&mut self) -> Number {
        self.closed_transactions += 1;
        self.next
    }
}
