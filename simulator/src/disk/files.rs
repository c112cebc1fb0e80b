//! A node's additional files and their names.
//!
//! This module maps names to files and decides which renames survive a crash. Each file is a separate [`Disk`] whose
//! writes, syncs and decay work as for the main file. Only syncs impose an order between files, and a sync covers the
//! data of one file, as `fsync` does. Storage engines get this wrong, for example with a durable manifest that names a
//! snapshot which is not yet durable.
//!
//! A change of names is visible immediately but stays volatile until a later sync completes. By default, as in a
//! journaling file system, that is a sync of any file, and a file exists as soon as some of its data is durable. With
//! `DiskModel::directory_sync`, only a sync of the directory counts, and creating a file is a change like the others. A
//! power cut keeps a prefix of the volatile changes and undoes the rest.
//!
//! Only a later write to the same file vouches for bytes that may decay.

use super::{ActiveFaults, Disk, DiskConfig};
use crate::decision::Topic;
use crate::random::Stream;
use litemap::LiteMap;
use serde::{Deserialize, Serialize};
use std::collections::VecDeque;

/// Names a file on the disk of a node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct FileId(pub u16);

impl FileId {
    /// The file that every node has and boots from. [`Context::write`](crate::Context::write) writes to it.
    pub const MAIN: Self = Self(0);
}

/// The identity of a file, independent of its name.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Inode(u32);

impl Inode {
    pub const MAIN: Self = Self(0);
    /// The directory. It has no name and no bytes, and exists so that its syncs are delayed and fail like any other.
    pub const DIRECTORY: Self = Self(u32::MAX);
    const FIRST_QUEUE: u32 = 1 << 31;

    /// Returns what stands for a file of a volume in the same way. The volume has its bytes.
    pub fn of_queue(queue: u32) -> Self {
        Self(Self::FIRST_QUEUE + queue)
    }

    #[inline]
    pub fn is_queue(self) -> bool {
        (Self::FIRST_QUEUE..u32::MAX).contains(&self.0)
    }
}

/// A volatile creation, rename or removal.
#[derive(Clone, Copy, Debug)]
struct NameChange {
    /// The previous bindings of the affected names.
    before: [(FileId, Option<Inode>); 2],
    /// The trace number of the change.
    seq: u64,
    /// Whether a lying sync has reported the change durable.
    promised: bool,
}

/// All files but the main one.
#[derive(Clone, Debug, Default)]
pub(crate) struct Files {
    inodes: LiteMap<Inode, Disk>,
    names: LiteMap<FileId, Inode>,
    /// Oldest first.
    changes: VecDeque<NameChange>,
    made: u32,
    broken_promises: u64,
    /// Whether only a sync of the directory makes names durable.
    needs_directory_sync: bool,
}

impl Files {
    pub fn new(needs_directory_sync: bool) -> Self {
        Self {
            needs_directory_sync,
            ..Self::default()
        }
    }

    /// Returns the number of volatile changes of names.
    pub fn count_changes(&self) -> u64 {
        self.changes.len() as u64
    }

    /// Returns whether any name or byte is only in the page cache.
    pub fn has_cache(&self) -> bool {
        !self.changes.is_empty() || self.inodes.values().any(Disk::has_cache)
    }

    #[inline]
    pub fn is_empty(&self) -> bool {
        self.inodes.is_empty()
    }

    pub fn ids(&self) -> impl Iterator<Item = FileId> + '_ {
        self.names.keys().copied()
    }

    /// All files that have a name.
    pub fn named(&self) -> impl Iterator<Item = (FileId, Inode)> + '_ {
        self.names.iter().map(|(file, inode)| (*file, *inode))
    }

    pub fn get(&self, file: FileId) -> Option<&Disk> {
        self.inodes.get(self.names.get(&file)?)
    }

    pub fn find(&self, file: FileId) -> Option<Inode> {
        self.names.get(&file).copied()
    }

    pub fn name_of(&self, inode: Inode) -> Option<FileId> {
        self.named().find(|(_, named)| *named == inode).map(|(file, _)| file)
    }

    /// Returns what a process may wait for: the files that have a name, and the queues of a volume.
    pub fn list_awaited(&self) -> impl Iterator<Item = &Disk> {
        let named = self.names.values().filter_map(|inode| self.inodes.get(inode));
        let queues = self.inodes.iter().filter(|(inode, _)| inode.is_queue());
        named.chain(queues.map(|(_, disk)| disk))
    }

    pub fn inode_mut(&mut self, inode: Inode) -> Option<&mut Disk> {
        self.inodes.get_mut(&inode)
    }

    pub fn all_mut(&mut self) -> impl Iterator<Item = (Inode, &mut Disk)> {
        self.inodes.iter_mut().map(|(inode, disk)| (*inode, disk))
    }

    /// Opens a file. If it does not exist, event `seq` creates an empty one that inherits the disk's active faults.
    pub fn open(&mut self, file: FileId, faults: ActiveFaults, seq: u64) -> Inode {
        if let Some(inode) = self.names.get(&file) {
            return *inode;
        }
        self.made += 1;
        let inode = Inode(self.made);
        self.inodes.insert(inode, create(faults));
        self.names.insert(file, inode);
        if self.needs_directory_sync {
            self.changes.push_back(NameChange {
                before: [(file, None); 2],
                seq,
                promised: false,
            });
        }
        inode
    }

    /// Prepares the directory, or a queue of a volume, for a sync.
    pub fn open_queue(&mut self, queue: Inode, faults: ActiveFaults) {
        self.inodes.entry(queue).or_insert_with(|| create(faults));
    }

    /// Forgets a queue of a volume, unless it has more syncs.
    pub fn close_queue(&mut self, queue: Inode) {
        if self.inodes.get(&queue).is_some_and(|disk| !disk.is_syncing()) {
            self.inodes.remove(&queue);
        }
    }

    /// Renames a file, replacing any file named `to`, or unlinks it if `to` is `None`. Returns false if the file does
    /// not exist.
    pub fn rename(&mut self, from: FileId, to: Option<FileId>, seq: u64) -> bool {
        let Some(inode) = self.names.remove(&from) else {
            return false;
        };
        let other = to.unwrap_or(from);
        let replaced = to.and_then(|to| self.names.insert(to, inode));
        // For a removal or a rename to the same name, both entries are equal.
        let before = if other == from { Some(inode) } else { replaced };
        self.changes.push_back(NameChange {
            before: [(from, Some(inode)), (other, before)],
            seq,
            promised: false,
        });
        true
    }

    /// Handles the end of a sync of `file` that began with event `before`. If it covers names, it makes the earlier
    /// changes durable or, if it lies, only marks them as promised.
    pub fn synced(&mut self, file: Inode, before: u64, lies: bool) {
        if self.needs_directory_sync && file != Inode::DIRECTORY {
            return;
        }
        if lies {
            let covered = self.changes.iter_mut().take_while(|change| change.seq < before);
            covered.for_each(|change| change.promised = true);
            return;
        }
        while self.changes.pop_front_if(|change| change.seq < before).is_some() {}
        if self.changes.is_empty() {
            let names = &self.names;
            let is_named = |inode: &Inode| names.values().any(|named| named == inode);
            self.inodes.retain(|inode, disk| disk.is_syncing() || is_named(inode));
        }
    }

    /// Decides which name changes survive a power loss. Returns the number lost, and how many of those had been
    /// promised.
    pub fn decide_names(&mut self, config: &DiskConfig, stream: &mut Stream) -> (u64, u64) {
        stream.topic(Topic::Rename);
        let mut kept = 0;
        while kept < self.changes.len() && !stream.chance(config.lost) {
            kept += 1;
        }
        let (mut lost, mut promised) = (0, 0);
        for change in self.changes.split_off(kept).into_iter().rev() {
            lost += 1;
            promised += u64::from(change.promised);
            for (file, inode) in change.before {
                match inode {
                    Some(inode) => self.names.insert(file, inode),
                    None => self.names.remove(&file),
                };
            }
        }
        self.changes.clear();
        self.broken_promises += promised;
        (lost, promised)
    }

    /// After a power cut, drops the files that have no name, or whose name depends on data that did not survive.
    pub fn forget_nameless(&mut self) {
        let Self { inodes, names, .. } = self;
        if !self.needs_directory_sync {
            names.retain(|_, inode| inodes.get(inode).is_some_and(|disk| !disk.image().is_empty()));
        }
        inodes.retain(|inode, _| names.values().any(|named| named == inode));
    }

    /// Erases all files, and returns whether any held durable data.
    pub fn erase(&mut self) -> bool {
        let held = self
            .inodes
            .iter_mut()
            .fold(false, |held, (_, disk)| disk.erase() | held);
        let broken_promises = self.broken_promises();
        *self = Self {
            broken_promises,
            ..Self::new(self.needs_directory_sync)
        };
        held
    }

    pub fn broken_promises(&self) -> u64 {
        self.broken_promises + self.inodes.values().map(Disk::broken_promises).sum::<u64>()
    }

    pub fn count_held(&self) -> u64 {
        self.inodes.values().map(Disk::count_held).sum()
    }
}

/// Creates an empty file on a disk that has these faults.
fn create(faults: ActiveFaults) -> Disk {
    Disk {
        faults: faults.of_another_file(),
        ..Disk::default()
    }
}
