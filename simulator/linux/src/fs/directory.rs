//! Lists a directory: what the simulated disk has there, and then what the node sees beside that.

use super::status::show_inode;
use super::{Folder, Vfs, proc};
use squall_fs::{Listed, MountTable};

/// The entries that are not on the simulated disk are numbered from here on.
const FIRST_OTHER: u64 = 1 << 62;

#[derive(Clone)]
pub(crate) struct OpenDirectory {
    pub folder: Folder,
    /// The number of the next entry. An entry keeps its number, so this stays valid while others are removed.
    pub position: u64,
    /// The entries that are not on the simulated disk, as they were when the listing began.
    others: Vec<DirectoryEntry>,
    /// The view in which it has its path.
    pub mounts: MountTable,
}

impl OpenDirectory {
    pub(crate) fn new(folder: Folder, mounts: MountTable) -> Self {
        Self {
            folder,
            position: 0,
            others: Vec::new(),
            mounts,
        }
    }
}

#[derive(Clone)]
pub(crate) struct DirectoryEntry {
    pub number: u64,
    pub name: String,
    pub inode: u64,
    /// Such as `DT_REG`.
    pub kind: u8,
}

impl Vfs<'_> {
    /// Returns the entries of a directory from its position on. Of those on the disk, it has at most `most`.
    pub(crate) fn list_directory(&mut self, open: &mut OpenDirectory, most: usize) -> Vec<DirectoryEntry> {
        let files = self.view_files();
        let on_disk = open.folder.on_disk;
        let find = |name: &str| files.find(on_disk?, name, false).ok();
        // A listing begins, or begins again after `rewinddir`. A name on the simulated disk hides a real one.
        if open.position == 0 {
            open.others = self.list_beyond_disk(&open.folder.path);
            open.others.retain(|other| find(&other.name).is_none());
        }
        let mut entries = Vec::new();
        for (number, name) in (0..).zip([".", ".."]) {
            entries.push(DirectoryEntry {
                number,
                name: name.to_owned(),
                inode: find(name).map_or(1, |entry| show_inode(entry.inode())),
                kind: libc::DT_DIR,
            });
        }
        // A position on the disk is at least 1, and its number is one more.
        let listed = on_disk.map(|directory| files.list(directory, open.position.saturating_sub(2), most));
        for Listed { position, name, status } in listed.unwrap_or_default() {
            entries.push(DirectoryEntry {
                number: position + 1,
                name,
                inode: show_inode(status.inode),
                // The constants `DT_*` are the bits of the file's type in a mode.
                kind: (status.mode >> 12) as u8,
            });
        }
        entries.extend(open.others.iter().cloned());
        entries.retain(|entry| entry.number >= open.position);
        entries
    }

    fn list_beyond_disk(&mut self, folder: &str) -> Vec<DirectoryEntry> {
        if self.mounts().is_in_volume(folder) {
            return Vec::new();
        }
        let made_up = proc::list(self.kernel, self.thread, folder)
            .into_iter()
            .map(|(name, kind)| (name, 1, kind));
        // The container can make a folder of its own in the place of a real link that leads out.
        let is_visible = self.root().is_none()
            || self.sees_real(folder)
                && self
                    .kernel
                    .files
                    .real
                    .locate(folder, true)
                    .is_ok_and(|(it, _)| self.sees_real(&it));
        let real = is_visible.then(|| self.kernel.files.real.list(folder, self.host));
        let all = made_up.chain(real.unwrap_or_default());
        (FIRST_OTHER..)
            .zip(all)
            .map(|(number, (name, inode, kind))| DirectoryEntry {
                number,
                name,
                inode,
                kind,
            })
            .collect()
    }
}
