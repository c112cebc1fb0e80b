//! The thread that makes a call, as a handler sees it: its memory, its descriptors and paths, and its ways to wait.

use super::arguments::{Ptr, Text};
use crate::abi::{Iovec, PAGE_BYTES, Timespec};
use crate::clock::Deadline;
use crate::fd::table::Fd;
use crate::fd::{File, OpenFile};
use crate::fs::path::Place;
use crate::fs::regular::Content;
use crate::fs::{Folder, Found, Node, spelling};
use crate::host::Host;
use crate::kernel::Kernel;
use crate::outcome::{Outcome, Restart, SyscallError, decode_answer, fail, lose_control, require};
use crate::process::{Pid, Process};
use crate::signal::SignalSet;
use crate::thread::{Thread, ThreadId, Wait};
use bytemuck::Pod;
use rustix::io::Errno;
use squall_tracer::{Call, Memory, SCRATCH, SCRATCH_BYTES};
use std::rc::Rc;
use std::time::Duration;

/// The most bytes that one call reads or writes. Linux has such a limit too, and callers go on with the rest.
pub(super) const BYTES_MAX: usize = 64 << 20;
/// The most buffers of a vectored call, as on Linux.
const IOVECS_MAX: usize = 1_024;

pub(super) struct Caller<'a> {
    pub kernel: &'a mut Kernel,
    pub host: &'a mut dyn Host,
    pub id: ThreadId,
    pub pid: Pid,
    pub call: Call,
    /// That of the call.
    pub name: &'static str,
    /// Whether the call has started a process, which may then run first.
    pub has_started_process: bool,
}

impl<'a> Caller<'a> {
    pub(super) fn new(
        kernel: &'a mut Kernel,
        id: ThreadId,
        call: Call,
        name: &'static str,
        host: &'a mut dyn Host,
    ) -> Self {
        Self {
            pid: kernel.threads[id].pid,
            kernel,
            host,
            id,
            call,
            name,
            has_started_process: false,
        }
    }

    pub(super) fn thread(&mut self) -> &mut Thread {
        self.kernel.threads.get(self.id)
    }

    pub(super) fn process(&mut self) -> &mut Process {
        self.kernel.processes.get(self.pid)
    }

    /// Remembers that the call succeeds without an effect that the program could notice on Linux.
    pub(super) fn note_ignored(&mut self, why: &'static str) {
        super::note_gap(self, why, false);
    }

    /// Has Linux carry out a call for the thread.
    pub(super) fn inject(&mut self, number: i64, arguments: &[u64]) -> Outcome {
        let result = self.thread().tracee.inject(Call::new(number, arguments));
        decode_answer(result.map_err(lose_control)?).or_else(fail)
    }

    /// Puts an argument for such a call into the thread's memory, in place of the last one. Returns its address.
    pub(super) fn put_in_scratch(&self, bytes: &[u8]) -> Outcome<u64> {
        require(bytes.len() <= SCRATCH_BYTES, Errno::NAMETOOLONG)?;
        self.memory().write(SCRATCH, bytes).map_err(lose_control)?;
        Ok(SCRATCH)
    }
}

/// Its memory.
impl Caller<'_> {
    pub(super) fn memory(&self) -> Memory<'_> {
        self.kernel.threads[self.id].tracee.memory()
    }

    pub(super) fn load<T: Pod>(&self, pointer: Ptr<T>) -> Outcome<T> {
        let mut value = T::zeroed();
        self.memory().read(pointer.0, bytemuck::bytes_of_mut(&mut value))?;
        Ok(value)
    }

    pub(super) fn load_unless_null<T: Pod>(&self, pointer: Ptr<T>) -> Outcome<Option<T>> {
        if pointer.is_null() {
            return Ok(None);
        }
        self.load(pointer).map(Some)
    }

    pub(super) fn load_array<T: Pod>(&self, pointer: Ptr<T>, count: usize) -> Outcome<Vec<T>> {
        let mut values = vec![T::zeroed(); count.min(BYTES_MAX / size_of::<T>())];
        self.memory().read(pointer.0, bytemuck::cast_slice_mut(&mut values))?;
        Ok(values)
    }

    pub(super) fn load_bytes(&self, pointer: Ptr<u8>, len: usize) -> Outcome<Vec<u8>> {
        self.load_array(pointer, len)
    }

    /// Returns 0, the result of most calls that end with this.
    pub(super) fn store<T: Pod>(&self, pointer: Ptr<T>, value: T) -> Outcome {
        self.memory().write(pointer.0, bytemuck::bytes_of(&value))?;
        Ok(0)
    }

    pub(super) fn store_unless_null<T: Pod>(&self, pointer: Ptr<T>, value: T) -> Outcome {
        if pointer.is_null() {
            Ok(0)
        } else {
            self.store(pointer, value)
        }
    }

    /// Returns their number.
    pub(super) fn store_bytes(&self, pointer: Ptr<u8>, bytes: &[u8]) -> Outcome {
        self.memory().write(pointer.0, bytes)?;
        Ok(bytes.len() as i64)
    }

    /// Loads a C string. It fails with `errno` unless that ends within `most` bytes.
    pub(super) fn load_string(&self, Text(mut address): Text, most: usize, errno: Errno) -> Outcome<Vec<u8>> {
        let mut text = Vec::new();
        while text.len() < most {
            // The next page may not exist.
            let len = (PAGE_BYTES - address % PAGE_BYTES).min(256) as usize;
            let part = self.load_bytes(Ptr::new(address), len.min(most - text.len()))?;
            if let Some(end) = part.iter().position(|byte| *byte == 0) {
                text.extend(&part[..end]);
                return Ok(text);
            }
            address += part.len() as u64;
            text.extend(part);
        }
        fail(errno)
    }

    /// Loads a path or a name.
    pub(super) fn load_text(&self, text: Text) -> Outcome<String> {
        let bytes = self.load_string(text, libc::PATH_MAX as usize, Errno::NAMETOOLONG)?;
        Ok(spelling::to_text(&bytes))
    }

    pub(super) fn load_timeout(&self, pointer: Ptr<Timespec>) -> Outcome<Option<Duration>> {
        self.load_unless_null(pointer)?.map(Timespec::to_duration).transpose()
    }

    pub(super) fn load_iovecs(&self, pointer: Ptr<Iovec>, count: usize) -> Outcome<Vec<Iovec>> {
        require(count <= IOVECS_MAX, Errno::INVAL)?;
        let iovecs = self.load_array(pointer, count)?;
        require(iovecs.iter().all(|it| isize::try_from(it.len).is_ok()), Errno::INVAL)?;
        Ok(iovecs)
    }

    /// Returns the first `most` bytes of the buffers.
    pub(super) fn gather(&self, iovecs: &[Iovec], most: usize) -> Outcome<Vec<u8>> {
        let mut bytes = vec![0; measure(iovecs).min(most)];
        let mut rest = &mut bytes[..];
        for iovec in iovecs {
            let (part, after) = rest.split_at_mut(iovec.len.min(rest.len()));
            self.memory().read(iovec.address, part)?;
            rest = after;
        }
        Ok(bytes)
    }

    /// Spreads `bytes` over the buffers as far as they fit, and returns how many have.
    pub(super) fn scatter(&self, iovecs: &[Iovec], bytes: &[u8]) -> Outcome {
        let mut rest = bytes;
        for iovec in iovecs {
            let (part, after) = rest.split_at(iovec.len.min(rest.len()));
            self.memory().write(iovec.address, part)?;
            rest = after;
        }
        Ok((bytes.len() - rest.len()) as i64)
    }
}

pub(super) fn measure(iovecs: &[Iovec]) -> usize {
    iovecs
        .iter()
        .map(|it| it.len.min(BYTES_MAX))
        .sum::<usize>()
        .min(BYTES_MAX)
}

/// Returns one buffer as a list of them.
pub(super) fn to_iovecs(buffer: Ptr<u8>, len: usize) -> [Iovec; 1] {
    [Iovec { address: buffer.0, len }]
}

/// Its descriptors and paths.
impl Caller<'_> {
    /// Returns what a descriptor stands for, even if it was opened with `O_PATH`.
    pub(super) fn any_file(&mut self, fd: Fd) -> Outcome<Rc<OpenFile>> {
        let open = match &self.kernel.threads[self.id].progress.file {
            Some((held, open)) if *held == fd => Rc::clone(open),
            _ => Rc::clone(&self.process().descriptors.get(fd)?.open),
        };
        self.kernel.files.has_used_real |= match &*open.file.borrow() {
            File::Regular(regular) => {
                let shows_mappings = regular.path.ends_with("/maps") || regular.path.ends_with("/smaps");
                matches!(regular.content, Content::Real(_)) || shows_mappings
            }
            File::Directory(directory) => directory.folder.on_disk.is_none(),
            _ => false,
        };
        Ok(open)
    }

    pub(super) fn file(&mut self, fd: Fd) -> Outcome<Rc<OpenFile>> {
        let open = self.any_file(fd)?;
        require(!open.has_flag(libc::O_PATH), Errno::BADF)?;
        Ok(open)
    }

    /// Returns the lowest free descriptor from `least` on.
    pub(super) fn find_free(&mut self, least: i32) -> Outcome<Fd> {
        let process = self.process();
        process
            .descriptors
            .find_free(Fd(least), process.limit(libc::RLIMIT_NOFILE))
    }

    /// Opens a file with the flags of `open`, and returns its descriptor.
    pub(super) fn install(&mut self, file: File, flags: i32) -> Outcome {
        let open = self.kernel.open_files.open(file, flags);
        self.install_from(0, open, flags & libc::O_CLOEXEC != 0)
    }

    pub(super) fn install_from(&mut self, least: i32, open: Rc<OpenFile>, closes_on_exec: bool) -> Outcome {
        let fd = self.find_free(least)?;
        self.process().descriptors.replace(fd, open, closes_on_exec);
        Ok(fd.0.into())
    }

    /// Opens two files or none, and stores their descriptors.
    pub(super) fn install_pair(&mut self, files: [(File, i32); 2], fds: Ptr<[i32; 2]>) -> Outcome {
        let first = self.find_free(0)?;
        let second = self.find_free(first.0 + 1)?;
        self.store(fds, [first.0, second.0])?;
        for (file, flags) in files {
            self.install(file, flags)?;
        }
        Ok(0)
    }

    /// Frees a descriptor, if it is open. Its process loses all classic locks on the file, by whichever it has them.
    pub(super) fn close(&mut self, fd: Fd) {
        if let Some(open) = self.process().descriptors.remove(fd)
            && !self.kernel.files.locks.is_empty()
        {
            let file = self.kernel.identify(&Found::of(&open).node);
            if self.kernel.files.locks.release_process(self.pid, Some(file)) {
                self.kernel.threads.wake_for_files();
            }
        }
    }

    /// Returns the place of a path that, if it is relative, starts at `base`.
    pub(super) fn place_of(&mut self, base: Fd, path: &str) -> Outcome<Place> {
        let folder = match base {
            _ if path.is_empty() || path.starts_with('/') => Folder::root(),
            Fd::CWD => self.process().working_directory.clone(),
            _ => match &*self.any_file(base)?.file.borrow() {
                File::Directory(directory) => directory.folder.clone(),
                _ => return fail(Errno::NOTDIR),
            },
        };
        self.kernel.expand(Place::new(&folder, path)?, false)
    }

    pub(super) fn place(&mut self, base: Fd, path: Text) -> Outcome<Place> {
        let path = self.load_text(path)?;
        self.place_of(base, &path)
    }

    /// Finds what a path leads to. Of `flags`, `AT_EMPTY_PATH` and `AT_SYMLINK_NOFOLLOW` count.
    pub(super) fn find(&mut self, base: Fd, path: Text, flags: i32) -> Outcome<Found> {
        let may_be_empty = flags & libc::AT_EMPTY_PATH != 0;
        let path = if may_be_empty && path.0 == 0 {
            String::new()
        } else {
            self.load_text(path)?
        };
        match base {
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

    pub(super) fn look_up(&mut self, place: &Place, follows: bool) -> Outcome<Found> {
        self.kernel.look_up(self.id, place, follows)
    }

    /// Returns the permissions that a new file gets, if the program asks for these.
    pub(super) fn apply_umask(&mut self, mode: u32) -> u32 {
        mode & 0o7777 & !self.process().umask
    }
}

/// Its ways to wait.
impl Caller<'_> {
    /// Gives the call a deadline, unless it got one before it had to wait. Returns whether that has passed.
    pub(super) fn has_reached(&mut self, deadline: Option<Deadline>) -> bool {
        let progress = &mut self.kernel.threads.get(self.id).progress;
        progress.deadline = progress.deadline.or(deadline);
        progress.deadline.is_some_and(|it| self.kernel.clock.is_due(it))
    }

    /// The same, for a deadline that counts from the start of the call.
    pub(super) fn has_timed_out(&mut self, timeout: Option<Duration>) -> bool {
        self.has_reached(timeout.map(|timeout| self.kernel.clock.after(timeout)))
    }

    /// Returns how much is left of the call's timeout.
    pub(super) fn measure_time_left(&mut self) -> Option<Duration> {
        let deadline = self.thread().progress.deadline?;
        Some(self.kernel.clock.measure_left(deadline))
    }

    /// Makes the thread wait, unless it has a signal to handle.
    pub(super) fn block<T>(&self, wait: Wait, restart: Restart) -> Outcome<T> {
        if self.kernel.list_deliverable(self.id).is_empty() {
            return Err(SyscallError::Blocked(wait));
        }
        Err(SyscallError::Interrupted(restart))
    }

    /// Makes the thread wait for events of a file, or fails with `EAGAIN` once `timeout` has passed.
    pub(super) fn block_on<T>(
        &mut self,
        fd: Fd,
        open: &Rc<OpenFile>,
        events: u32,
        timeout: Option<Duration>,
    ) -> Outcome<T> {
        require(!self.has_timed_out(timeout), Errno::AGAIN)?;
        self.thread().progress.file = Some((fd, Rc::clone(open)));
        // Linux could not tell a restarted call how much of the timeout is left.
        let restart = if timeout.is_some() {
            Restart::Never
        } else {
            Restart::IfAsked
        };
        self.block(Wait::Events(vec![(Rc::clone(open), events)]), restart)
    }

    /// Gives the thread another mask of signals until the call is over, unless `mask` is null.
    pub(super) fn use_mask(&mut self, mask: Ptr<SignalSet>, size: usize) -> Outcome<()> {
        if !mask.is_null() && self.thread().saved_mask.is_none() {
            require(size == size_of::<SignalSet>(), Errno::INVAL)?;
            let mask = self.load(mask)?;
            let thread = self.thread();
            thread.saved_mask = Some(thread.mask);
            self.kernel.set_mask(self.id, mask);
        }
        Ok(())
    }
}
