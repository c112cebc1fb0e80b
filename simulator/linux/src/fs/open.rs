//! Finds or creates a file that is to be written, and opens the content of any regular file.

use super::memory::{FOLDER, MemoryFiles};
use super::path::{Place, strip_folder};
use super::real::Visibility;
use super::regular::Content;
use super::{Folder, Found, Node, Vfs};
use crate::outcome::{Effect, Outcome, SyscallError, fail, require, unsupported};
use libc::{O_CREAT, O_EXCL, O_TRUNC};
use rustix::io::Errno;
use squall_fs::{Directory, Entry, Files, Handle, Opening};
use std::rc::Rc;

pub(crate) const READ_ONLY: &str = "a real file can only be read. Have the program write a copy on the node's own disk";

impl Vfs<'_> {
    /// Finds a file that is to be written, or creates it with `mode`. Returns it, and whether it is new.
    pub(crate) fn find_for_change(&mut self, place: &Place, flags: i32, mode: u32) -> Outcome<(Found, bool)> {
        self.begin_changing();
        let how = Opening {
            creates: flags & O_CREAT != 0,
            is_exclusive: flags & O_EXCL != 0,
            stops_at_link: true,
            mode: Some(mode),
            ..Opening::default()
        };
        // Nothing is created through a link if the name must be new, or ends in a slash.
        let stops = how.creates && (how.is_exclusive || place.spelled.ends_with('/'));
        let follows = flags & libc::O_NOFOLLOW == 0 && !stops;
        let place = &self.expand(place.clone(), follows)?;
        self.copy_up_provided(place)?;
        let open = async |files: &Files| files.open(place.base, &place.path, how).await;
        let is_new = how.creates && self.find_on_disk(place).is_ok_and(|old| old.is_none());
        // The node may have a `/dev` of its own, which must not hide the devices.
        let is_device = is_new
            && place.parent() == "/dev"
            && !matches!(
                self.look_beyond_disk(place, true),
                Err(SyscallError::Failed(Errno::NOENT))
            );
        let opened = if is_device {
            fail(Errno::NOENT)
        } else {
            self.change_disk(open)
        };
        // Unless the simulated disk lacks the name or its folder, its answer is final.
        if !matches!(opened, Err(SyscallError::Failed(Errno::NOENT))) {
            let entry = opened?;
            if let Entry::File(file) = &entry {
                self.copy_up(file)?;
            }
            return Ok(self.note_opening(entry, place, is_new));
        }
        match self.look_beyond_disk(place, true) {
            Err(SyscallError::Failed(Errno::NOENT)) if how.creates => {}
            // open(2): with `O_EXCL`, any file of that name is in the way, also one that is not on the disk.
            Ok(_) if how.creates && how.is_exclusive => return fail(Errno::EXIST),
            Ok(Found {
                node: Node::File(Content::Real(_)),
                ..
            }) => {
                // To the node, a file that it has not declared lies in no folder.
                require(
                    self.kernel.files.real.classify(&place.absolute) == Visibility::Declared,
                    Errno::NOENT,
                )?;
                // A new file can take the place of a real one. Changing that would need a copy of it.
                if !how.creates || flags & O_TRUNC == 0 {
                    return unsupported(Errno::ROFS, READ_ONLY);
                }
            }
            found => return Ok((found?, false)),
        }
        // Only a regular file in `/dev/shm` lies in memory. A FIFO or a socket there needs an inode of the disk.
        let Some(name) = MemoryFiles::name_of(&place.absolute).filter(|_| mode & libc::S_IFMT == libc::S_IFREG) else {
            let entry = self.create_on_disk(place, open)?;
            return Ok(self.note_opening(entry, place, true));
        };
        let file = self.create_memory_file(mode, 0)?;
        self.kernel.files.memory.named.insert(name.to_owned(), Rc::clone(&file));
        self.watchers().announce_creation(&place.absolute, 0);
        let found = Found {
            node: Node::File(Content::Memory(file)),
            path: place.absolute.clone(),
        };
        Ok((found, true))
    }

    fn note_opening(&mut self, entry: Entry, place: &Place, is_new: bool) -> (Found, bool) {
        self.effect.raise_to(Effect::SeenByOthers);
        self.kernel.files.memory.has_files_on_disk |=
            strip_folder(place.parent(), FOLDER).is_some_and(|it| !it.is_empty());
        if is_new {
            self.watchers().announce_creation(&place.absolute, 0);
        }
        (Found::on_disk(entry, place), is_new)
    }

    /// Creates a file for `O_TMPFILE`. No crash can show a file without a name, so pending packets may stay.
    pub(crate) fn create_nameless(&mut self, folder: &Folder, mode: u32) -> Outcome<Handle> {
        let directory = folder.on_disk.unwrap_or(Directory::ROOT);
        self.on_disk(async |files| files.create_nameless(directory, mode).await)
    }

    /// Returns another handle of a file, which is told of failed syncs by itself.
    pub(crate) fn reopen(&self, file: &Handle) -> Handle {
        self.kernel.view_files().reopen(file)
    }

    /// Does what opening a file with these flags needs of its content.
    pub(crate) fn open_content(&mut self, content: &Content, flags: i32) -> Outcome<()> {
        match content {
            // The real file may be unreadable, and the program must learn that from `open`.
            Content::Real(real) => self.kernel.files.real.open(real, self.host).map(drop),
            // open(2): reads with `O_DIRECT` bypass the page cache.
            Content::Disk(handle) if flags & libc::O_DIRECT != 0 => self.drop_cache(handle),
            _ => Ok(()),
        }
    }

    /// Tells the host of a real file that Linux has read for a process.
    pub(crate) fn note_real_file(&mut self, path: &str) {
        let real = &mut self.kernel.files.real;
        let seen = real.show_path(path);
        real.note(&seen, path, real.classify(&seen) == Visibility::Declared, self.host);
    }
}
