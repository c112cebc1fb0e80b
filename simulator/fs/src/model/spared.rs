//! The files of programs that are not under test. No fault of the disk reaches them, while it reaches all others.
//!
//! A file is *spared* once such a program has created it or written to it. Each change to it is durable at once, so a
//! crash finds nothing to lose or to tear. Its syncs still take their time, and the power may fail at one.

use super::{FileSystem, Number, is_lower};
use crate::{Directory, Inode};
use simulator::Ratio;
use simulator::internal::volume::Drive;
use std::collections::BTreeSet;

impl FileSystem {
    /// Carries out one operation, of a program that `is_spared` or of another.
    pub(crate) fn operate<T>(
        &mut self,
        is_spared: bool,
        drive: &mut dyn Drive,
        work: impl FnOnce(&mut Self, &mut dyn Drive) -> T,
    ) -> T {
        self.is_sparing = is_spared;
        let before = self.next;
        let result = work(self, drive);
        if self.next > before && (self.is_sparing || !self.spared.is_empty()) {
            self.save_spared(before, drive);
        }
        self.is_sparing = false;
        result
    }

    /// Spares the current operation if its file is spared. Nobody knows whose a store to a mapping is.
    pub(crate) fn follow_file(&mut self, inode: Inode) {
        self.is_sparing |= self.spared.contains(&inode);
    }

    /// Notes that the current operation has created a file, or changes it.
    pub(super) fn claim(&mut self, inode: Inode) {
        if self.is_sparing {
            self.spared.insert(inode);
        }
    }

    /// As [`Drive::admit`], but the power never fails in the middle of a spared change.
    pub(super) fn admit(&self, drive: &mut dyn Drive) -> Ratio {
        if self.is_sparing { Ratio::ONE } else { drive.admit() }
    }

    /// Makes the changes from number `from` on durable, as far as they are spared.
    fn save_spared(&mut self, from: Number, drive: &mut dyn Drive) {
        while let Some(inode) = self.find_unsaved_spared() {
            self.write_back_oldest(inode, drive);
            self.save_path(inode);
        }
        if self.is_sparing {
            for (number, owners) in self.journal.list_from(from) {
                self.commit_apart(&[number]);
                for owner in owners {
                    self.save_path(owner);
                }
            }
        }
    }

    /// Saves the names that lead to a file or directory, since another program may have made them. That program's other
    /// changes stay unsynced, or a dependency would hide a missing sync.
    fn save_path(&mut self, inode: Inode) {
        let names: Vec<Number> = self.list_founding(Directory(inode)).collect();
        self.commit_apart(&names);
    }

    fn find_unsaved_spared(&self) -> Option<Inode> {
        let mut dirty = self.dirty.intersection(&self.spared).copied();
        dirty.find(|inode| self.content(*inode).is_some_and(|content| !content.unsynced.is_empty()))
    }

    /// Removes all but the spared files and the directories above them. Returns whether there was anything to remove.
    pub(super) fn erase_unspared(&mut self, drive: &mut dyn Drive) -> bool {
        self.commit(&self.journal.list_before(Number::MAX), drive);
        let mut names = self.list_names();
        let mut kept: BTreeSet<Inode> = self.spared.clone();
        for (place, _) in names.iter().filter(|(_, inode)| self.spared.contains(inode)) {
            kept.extend(self.list_ancestors(place.directory).map(|directory| directory.0));
        }
        // A wipe takes nothing from an image.
        names.retain(|(_, inode)| !kept.contains(inode) && !is_lower(*inode));
        for (place, _) in &names {
            self.bind(place, None);
        }
        self.reset_mounts(&kept);
        self.broken_promises += u64::from(!names.is_empty());
        self.tidy(drive);
        !names.is_empty()
    }
}
