//! The times of files, and when a power cut undoes a change of them.
//!
//! ext4 has them in its journal. They change with every write, so here they are no entries of `journal`, and draw no
//! decision. They are undone whenever ext4 could have lost them: nothing has been committed since, and nothing that
//! followed has survived.

use super::transaction::InodeChange;
use super::{FileSystem, Number};
use crate::{FileTime, Inode};
use simulator::LocalTime;

/// The times that an inode had before its first change since the latest commit.
#[derive(Clone, Copy)]
pub(super) struct DurableTimes {
    accessed: FileTime,
    modified: FileTime,
    changed: FileTime,
    /// How many commits there had been.
    commits: u64,
    /// The number of the write or the change just before. A write gets its number before it sets the times.
    follows: Number,
}

impl FileSystem {
    pub(super) fn touch(&mut self, inode: Inode) {
        self.set_times(inode, None, Some(FileTime::Local(self.now)), self.now);
    }

    pub(crate) fn set_times(
        &mut self,
        inode: Inode,
        accessed: Option<FileTime>,
        modified: Option<FileTime>,
        now: LocalTime,
    ) {
        if let Some(node) = self.nodes.get_mut(&inode) {
            if node.durable_times.is_none_or(|times| times.commits != self.commits) {
                node.durable_times = Some(DurableTimes {
                    accessed: node.accessed,
                    modified: node.modified,
                    changed: node.changed,
                    commits: self.commits,
                    follows: self.next.saturating_sub(1),
                });
            }
            node.accessed = accessed.unwrap_or(node.accessed);
            node.modified = modified.unwrap_or(node.modified);
            node.changed = FileTime::Local(now);
        }
        self.join_transaction(inode, InodeChange::Attributes, now);
    }

    /// `last_kept` is the last of the unsynced writes and changes that the power cut has left.
    pub(super) fn undo_times(&mut self, last_kept: Option<Number>) {
        for (inode, node) in &mut self.nodes {
            if let Some(times) = node.durable_times.take()
                && times.commits == self.commits
                && last_kept < Some(times.follows)
                && !self.spared.contains(inode)
            {
                node.accessed = times.accessed;
                node.modified = times.modified;
                node.changed = times.changed;
            }
        }
    }
}
