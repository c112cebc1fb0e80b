//! The caller's descriptors and paths, and the files and sockets of its node.

use super::Caller;
use crate::fd::inotify::Announcer;
use crate::fd::socket::Network;
use crate::fd::socket::listing::Listing;
use crate::fd::table::Fd;
use crate::fd::{File, OpenFile, Poller};
use crate::fs::path::{Place, shows_mappings};
use crate::fs::regular::Content;
use crate::fs::{FileSystem, Folder, Found, Node, Vfs};
use crate::host::Host;
use crate::outcome::{Effect, Outcome, fail, require};
use crate::syscall::arguments::{Ptr, Text};
use rustix::io::Errno;
use std::rc::Rc;

impl Caller<'_> {
    pub(crate) fn vfs(&mut self) -> Vfs<'_> {
        Vfs::new(self.kernel, self.host, self.id, &mut self.effect, &mut self.has_flushed)
    }

    /// Returns the locks, the watches and the files that are not on the simulated disk.
    pub(crate) fn files(&mut self) -> &mut FileSystem {
        &mut self.kernel.files
    }

    pub(crate) fn watchers(&mut self) -> Announcer<'_> {
        self.kernel.announce_for(self.pid)
    }

    /// Has all processes of the node know a file by its new path. Both paths are the caller's.
    pub(crate) fn change_paths(&mut self, from: &str, to: &str) {
        let [from, to] = [from, to].map(|path| self.kernel.processes[self.pid].mounts.to_global(path));
        self.kernel.follow_rename(&from, &to);
    }

    pub(crate) fn network(&mut self) -> &mut Network {
        &mut self.kernel.network
    }

    /// Returns what a socket needs to send: the host has the random decisions and the trace.
    pub(crate) fn network_and_host(&mut self) -> (&mut Network, &mut dyn Host) {
        (&mut self.kernel.network, self.host)
    }

    /// Delivers the packets that wait for the end of the turn. Linux's loopback has done so in the call that sent them.
    pub(crate) fn settle_loopback(&mut self) {
        self.kernel.flush_sockets(self.host);
    }

    pub(crate) fn list_sockets(&mut self) -> Listing {
        self.settle_loopback();
        self.kernel.list_sockets()
    }

    pub(crate) fn poller(&mut self) -> Poller<'_> {
        let kernel = &mut *self.kernel;
        Poller::new(&mut kernel.network.sockets, &kernel.processes, &kernel.threads[self.id])
    }

    /// Notes that the thread has been told of input, and so is likely to read it next.
    pub(crate) fn expect_read(&mut self, fd: Fd) {
        self.kernel.expect_read(self.id, fd);
    }

    /// Opens a file, without giving it a descriptor yet.
    pub(crate) fn open(&mut self, file: File, flags: i32) -> Rc<OpenFile> {
        self.kernel.open_files.open(file, flags)
    }

    /// Returns an inode for a file that has no path.
    pub(crate) fn make_inode(&mut self) -> u64 {
        self.kernel.open_files.make_id()
    }

    /// Returns what a descriptor stands for, even if it was opened with `O_PATH`.
    pub(crate) fn any_file(&mut self, fd: Fd) -> Outcome<Rc<OpenFile>> {
        let open = match &self.kernel.threads[self.id].progress.file {
            // close(2): a call that waits keeps its file, even if another thread closes the descriptor.
            Some((held, open)) if *held == fd => Rc::clone(open),
            _ => Rc::clone(&self.process().descriptors.get(fd)?.open),
        };
        let depends_on_machine = match &*open.file.borrow() {
            File::Regular(regular) => matches!(regular.content, Content::Real(_)) || shows_mappings(&regular.path),
            File::Directory(directory) => directory.folder.on_disk.is_none(),
            _ => false,
        };
        // How many calls it takes to read such a file differs between machines, and must not change the run.
        if depends_on_machine {
            self.effect.raise_to(Effect::Private);
        }
        Ok(open)
    }

    pub(crate) fn file(&mut self, fd: Fd) -> Outcome<Rc<OpenFile>> {
        let open = self.any_file(fd)?;
        // open(2): most calls fail with `EBADF` on a descriptor of `O_PATH`.
        require(!open.has_flag(libc::O_PATH), Errno::BADF)?;
        Ok(open)
    }

    /// Returns the lowest free descriptor from `least` on.
    pub(crate) fn find_free(&mut self, least: i32) -> Outcome<Fd> {
        let process = self.process();
        process
            .descriptors
            .find_free(Fd(least), process.limit(libc::RLIMIT_NOFILE))
    }

    /// Opens a file with the flags of `open`, and returns its descriptor.
    pub(crate) fn install(&mut self, file: File, flags: i32) -> Outcome {
        let open = self.open(file, flags);
        self.install_from(0, open, flags & libc::O_CLOEXEC != 0)
    }

    pub(crate) fn install_from(&mut self, least: i32, open: Rc<OpenFile>, closes_on_exec: bool) -> Outcome {
        let fd = self.find_free(least)?;
        self.process().descriptors.replace(fd, open, closes_on_exec);
        Ok(fd.0.into())
    }

    /// Opens two files or none, and stores their descriptors.
    pub(crate) fn install_pair(&mut self, files: [(File, i32); 2], fds: Ptr<[i32; 2]>) -> Outcome {
        let first = self.find_free(0)?;
        let second = self.find_free(first.0 + 1)?;
        // The numbers are stored first, so that a bad address leaves no descriptor open.
        self.store(fds, [first.0, second.0])?;
        for (file, flags) in files {
            self.install(file, flags)?;
        }
        Ok(0)
    }

    /// Frees a descriptor, if it is open. Its process loses all classic locks on the file, by whichever it has them.
    pub(crate) fn close(&mut self, fd: Fd) {
        if let Some(open) = self.process().descriptors.remove(fd)
            && !self.kernel.files.locks.is_empty()
        {
            let file = self.vfs().identify(&Found::of(&open).node);
            if self.kernel.files.locks.release_process(self.pid, Some(file)) {
                self.kernel.threads.wake_for_files();
            }
        }
    }

    /// Returns the place of a path that, if it is relative, starts at `base`.
    pub(crate) fn place_of(&mut self, base: Fd, path: &str) -> Outcome<Place> {
        let folder = match base {
            // openat(2): an absolute path ignores the descriptor, even a bad one.
            _ if path.is_empty() || path.starts_with('/') => Folder::root(),
            Fd::CWD => self.process().working_directory.clone(),
            _ => match &*self.any_file(base)?.file.borrow() {
                File::Directory(directory) => directory.folder.clone(),
                _ => return fail(Errno::NOTDIR),
            },
        };
        self.vfs().expand(Place::new(&folder, path)?, false)
    }

    pub(crate) fn place(&mut self, base: Fd, path: Text) -> Outcome<Place> {
        let path = self.load_text(path)?;
        self.place_of(base, &path)
    }

    /// Finds what a path leads to. Of `flags`, `AT_EMPTY_PATH` and `AT_SYMLINK_NOFOLLOW` count.
    pub(crate) fn find(&mut self, base: Fd, path: Text, flags: i32) -> Outcome<Found> {
        let may_be_empty = flags & libc::AT_EMPTY_PATH != 0;
        let path = if may_be_empty && path.0 == 0 {
            String::new()
        } else {
            self.load_text(path)?
        };
        match base {
            // stat(2): with `AT_EMPTY_PATH`, an empty path means the descriptor itself, or the working directory.
            Fd::CWD if may_be_empty && path.is_empty() => {
                let folder = self.process().working_directory.clone();
                Ok(Found {
                    path: folder.path.clone(),
                    node: Node::Directory(folder),
                })
            }
            _ if may_be_empty && path.is_empty() => Ok(Found::of(&*self.any_file(base)?)),
            _ => {
                let place = self.place_of(base, &path)?;
                self.look_up(&place, flags & libc::AT_SYMLINK_NOFOLLOW == 0)
            }
        }
    }

    pub(crate) fn look_up(&mut self, place: &Place, follows: bool) -> Outcome<Found> {
        self.vfs().look_up(place, follows)
    }

    /// Returns the permissions that a new file gets, if the program asks for these.
    pub(crate) fn apply_umask(&mut self, mode: u32) -> u32 {
        mode & 0o7777 & !self.process().umask
    }
}
