//! The files of one node beside its main one, and their names.
//!
//! Owns which name stands for which file, and what becomes of changed names at a crash. Each file is a [`Disk`] of its
//! own: its writes, syncs and decay are those of the main file, and no order holds between two files but that of their
//! syncs.
//!
//! Names are changed at once for the process, and volatile until a sync of any file that was called later has
//! completed, as in a file system with a journal: a crash keeps the first so many of the changes that are volatile, and
//! undoes the rest.

use super::{Disk, DiskConfig, Troubles};
use crate::decision::Topic;
use crate::random::Stream;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, VecDeque};

/// Names a file on the disk of a node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct FileId(pub u16);

impl FileId {
    /// The file that every node has, and from which it boots: the one of [`Context::write`](crate::Context::write).
    pub const MAIN: Self = Self(0);
}

/// A file, whatever it is called by now.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Inode(u32);

impl Inode {
    pub const MAIN: Self = Self(0);
}

/// A volatile change of names.
#[derive(Clone, Copy, Debug)]
struct NameChange {
    /// What the names that it changed stood for before.
    before: [(FileId, Option<Inode>); 2],
    /// The trace number of the change.
    seq: u64,
    /// A sync has said that it is durable.
    promised: bool,
}

/// All files but the main one.
#[derive(Clone, Debug, Default)]
pub(crate) struct Files {
    inodes: BTreeMap<Inode, Disk>,
    names: BTreeMap<FileId, Inode>,
    /// Oldest first.
    changes: VecDeque<NameChange>,
    made: u32,
    broken_promises: u64,
}

impl Files {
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

    pub fn name_of(&self, inode: Inode) -> Option<FileId> {
        self.named().find(|(_, named)| *named == inode).map(|(file, _)| file)
    }

    pub fn inode_mut(&mut self, inode: Inode) -> Option<&mut Disk> {
        self.inodes.get_mut(&inode)
    }

    pub fn all_mut(&mut self) -> impl Iterator<Item = (Inode, &mut Disk)> {
        self.inodes.iter_mut().map(|(inode, disk)| (*inode, disk))
    }

    /// The file of this name; an empty one, on a disk in these troubles, if there is none.
    pub fn open(&mut self, file: FileId, troubles: Troubles) -> Inode {
        let Self {
            inodes, names, made, ..
        } = self;
        *names.entry(file).or_insert_with(|| {
            *made += 1;
            let inode = Inode(*made);
            let disk = Disk {
                troubles: troubles.of_another_file(),
                ..Disk::default()
            };
            inodes.insert(inode, disk);
            inode
        })
    }

    /// Gives a file another name, in the place of whatever had it; takes its name away if there is none. False if there
    /// is no such file.
    pub fn rename(&mut self, from: FileId, to: Option<FileId>, seq: u64) -> bool {
        let Some(inode) = self.names.remove(&from) else {
            return false;
        };
        let other = to.unwrap_or(from);
        let replaced = to.and_then(|to| self.names.insert(to, inode));
        // Of a file that is renamed to itself, and of one that is removed, both are the same.
        let before = if other == from { Some(inode) } else { replaced };
        self.changes.push_back(NameChange {
            before: [(from, Some(inode)), (other, before)],
            seq,
            promised: false,
        });
        true
    }

    /// The changes of names that came before this event are durable; or a sync says so, and lies.
    pub fn synced(&mut self, before: u64, lies: bool) {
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

    /// Cuts the power: decides which changes of names are kept. Gives how many are not, and how many of those had been
    /// promised.
    pub fn decide_names(&mut self, config: &DiskConfig, stream: &mut Stream) -> (u64, u64) {
        stream.topic(Topic::Rename);
        let mut kept = 0;
        while kept < self.changes.len() && !stream.chance(config.lost) {
            kept += 1;
        }
        let (mut lost, mut promised) = (0, 0);
        for change in self.changes.drain(kept..).rev() {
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

    /// After a crash: files without a name are gone, and so are those of which nothing was kept.
    pub fn forget_nameless(&mut self) {
        let Self { inodes, names, .. } = self;
        names.retain(|_, inode| inodes.get(inode).is_some_and(|disk| !disk.image().is_empty()));
        inodes.retain(|inode, _| names.values().any(|named| named == inode));
    }

    /// Takes all files away. Gives whether anything was durable.
    pub fn erase(&mut self) -> bool {
        let held = self.inodes.values_mut().fold(false, |held, disk| disk.erase() | held);
        let broken_promises = self.broken_promises();
        *self = Self {
            broken_promises,
            ..Self::default()
        };
        held
    }

    pub fn broken_promises(&self) -> u64 {
        self.broken_promises + self.inodes.values().map(Disk::broken_promises).sum::<u64>()
    }

    pub fn resident(&self) -> usize {
        self.inodes.values().map(Disk::resident).sum()
    }
}
