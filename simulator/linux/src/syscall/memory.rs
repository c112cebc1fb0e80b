//! The calls that map files and share memory. Linux carries them out, on a real file that stands in for the program's.

use super::arguments::{Flags, Ptr};
use super::caller::Caller;
use super::memory_limits;
use crate::abi::{PAGE_BYTES, ShmidDs};
use crate::fd::table::Fd;
use crate::fs::address_space::{Mapping, list_mappings, list_tracked_mappings, mark_read_only_as_private};
use crate::fs::backing::{Backing, find_path_for_guest};
use crate::fs::device::Device;
use crate::fs::memory::{Segment, WRITE_SEALS};
use crate::fs::regular::Content;
use crate::fs::{Found, Node};
use crate::limits;
use crate::outcome::{Outcome, SyscallError, encode_answer, fail, require, unsupported};
use crate::rdrand;
use libc::{MAP_ANONYMOUS, MAP_SHARED, PROT_WRITE};
use rustix::io::Errno;
use squall_base::spelling;
use squall_tracer::Call;

/// The bit of a segment's mode that says that it has been removed.
const SHM_DEST: u32 = 0o1000;

/// What a process of x86-64 can address.
const ADDRESS_SPACE_BYTES: u64 = 1 << 47;

/// Filling in a large mapping would take real memory for all of it.
const FILLING: i32 = libc::MAP_POPULATE | libc::MAP_LOCKED;

pub(super) fn mmap(
    caller: &mut Caller<'_>,
    address: Ptr<u8>,
    len: u64,
    access: i32,
    flags: i32,
    fd: Fd,
    offset: u64,
) -> Outcome {
    let is_shared = flags & MAP_SHARED != 0;
    // A futex in the new mapping must be found by its file, so the list of shared mappings is out of date.
    if is_shared {
        caller.process().space.note_shared_mapping();
    }
    let mapping = Request {
        address: address.0,
        len,
        access,
        flags: flags & !FILLING & !MAP_ANONYMOUS,
        offset,
    };
    // The kernel of a job may be copied, and only memory that we share too can be restored for each copy.
    let needs_backing = is_shared && caller.process().job.is_some() && len < ADDRESS_SPACE_BYTES;
    if flags & MAP_ANONYMOUS != 0 {
        // Whether a machine has huge pages set aside must not matter.
        require(!is_shared || flags & libc::MAP_HUGETLB == 0, Errno::NOMEM)?;
        if needs_backing {
            return mapping.map_shared_zeros(caller);
        }
        return pass_on_allocation(caller, len);
    }
    let open = caller.file(fd)?;
    let is_writable = is_shared && access & PROT_WRITE != 0;
    let content = match Found::of(&open).node {
        Node::File(Content::Text(_)) | Node::Directory(_) => return fail(Errno::NODEV),
        // mmap(2): any mapping needs read access, and a shared writable one needs write access too.
        _ if !open.is_readable() || is_writable && !open.is_writable() => return fail(Errno::ACCESS),
        Node::File(content) => content,
        // A mapping of `/dev/zero` is anonymous memory.
        Node::Device(Device::Zero) if needs_backing => return mapping.map_shared_zeros(caller),
        Node::Device(Device::Zero) => return mapping.map(caller, MAP_ANONYMOUS, -1),
        _ => return fail(Errno::NODEV),
    };
    let sees_changes = is_shared && access & libc::PROT_EXEC == 0;
    let content = caller.vfs().find_mapped_content(content, sees_changes)?;
    let backing = match &content {
        Content::Real(real) => {
            let start = mapping.map_path(caller, &real.real_path, libc::O_RDONLY)?;
            if access & libc::PROT_EXEC != 0 {
                let addresses = start.cast_unsigned()..start.cast_unsigned() + len;
                if !is_shared {
                    rdrand::replace_in(caller.thread().tracee.memory(), &real.real_path, &addresses, offset);
                }
                caller.process().space.code.borrow_mut().note_mapping(addresses);
            }
            return Ok(start);
        }
        // fcntl(2): a seal against writing forbids new shared writable mappings.
        Content::Memory(file) if is_writable => file.check_seals(WRITE_SEALS).map(|()| file.backing.clone())?,
        Content::Memory(file) => file.backing.clone(),
        Content::Disk(handle) => {
            let backing = caller.vfs().make_slot(handle)?.backing.clone();
            // `mprotect` may make this mapping writable later, and must then look for the slot.
            if is_shared && !is_writable && open.is_writable() {
                caller.process().space.has_protected_file.set(true);
            }
            backing
        }
        Content::Text(_) => unreachable!("that has no pages"),
    };
    if !is_shared && access & PROT_WRITE != 0 {
        backing.note_private_pages();
    }
    let start = mapping.map_backing(caller, &backing, open.is_writable())?;
    caller.process().space.note_path(&backing, Found::of(&open).path);
    if is_writable && matches!(content, Content::Disk(_)) {
        caller.vfs().track_stores(&backing)?;
    }
    Ok(start)
}

/// The arguments of a real `mmap`, but for the file.
pub(super) struct Request {
    pub address: u64,
    pub len: u64,
    pub access: i32,
    pub flags: i32,
    pub offset: u64,
}

impl Request {
    fn map(&self, caller: &mut Caller<'_>, more_flags: i32, real_fd: i64) -> Outcome {
        let arguments = [
            self.address,
            self.len,
            self.access as u64,
            (self.flags | more_flags) as u64,
            real_fd as u64,
            self.offset,
        ];
        allocate(caller, libc::SYS_mmap, &arguments, self.len)
    }

    /// The process has the real file open only for this moment.
    fn map_path(&self, caller: &mut Caller<'_>, path: &str, mode: i32) -> Outcome {
        let path = caller.put_in_scratch(&spelling::to_bytes(&format!("{path}\0")))?;
        let real_fd = match caller.inject(libc::SYS_open, &[path, mode as u64]) {
            Err(SyscallError::Failed(errno)) => return Err(limits::pass_on(errno.into())),
            opened => opened?,
        };
        let mapped = self.map(caller, 0, real_fd);
        caller.inject(libc::SYS_close, &[real_fd as u64])?;
        mapped
    }

    pub(super) fn map_backing(&self, caller: &mut Caller<'_>, backing: &Backing, may_write: bool) -> Outcome {
        // With a read-only descriptor, Linux itself refuses a later `mprotect` that would allow stores.
        let mode = if may_write { libc::O_RDWR } else { libc::O_RDONLY };
        self.map_path(caller, &find_path_for_guest(backing.file())?, mode)
    }

    fn map_shared_zeros(self, caller: &mut Caller<'_>) -> Outcome {
        let file = caller.vfs().create_memory_file(0, self.len)?;
        Self { offset: 0, ..self }.map_backing(caller, &file.backing, true)
    }
}

/// Has Linux carry out a call that asks for `len` bytes. A failure under a real limit on memory is a gap, unless the
/// program's own limit explains it.
fn allocate(caller: &mut Caller<'_>, number: i64, arguments: &[u64], len: u64) -> Outcome {
    match caller.inject(number, arguments) {
        Err(SyscallError::Failed(Errno::NOMEM))
            if let Some(advice) = find_cap(len)
                && !memory_limits::is_exceeded_by(caller, len) =>
        {
            unsupported(Errno::NOMEM, advice)
        }
        result => result,
    }
}

/// Returns the advice for a real limit that may refuse `len` bytes. No machine grants a size that has overflowed, so
/// that failure remains the program's own.
fn find_cap(len: u64) -> Option<&'static str> {
    limits::find_memory_cap().filter(|_| len < ADDRESS_SPACE_BYTES)
}

/// Leaves the thread's own call for `len` bytes to Linux, and looks at the result if a real limit may refuse it.
fn pass_on_allocation(caller: &mut Caller<'_>, len: u64) -> Outcome {
    if find_cap(len).is_some() {
        let Call { number, arguments } = caller.call;
        let outcome = allocate(caller, number, &arguments, len);
        return answer_as_linux(caller, outcome);
    }
    Err(SyscallError::Native)
}

/// Answers a call as if it had been passed on. Such a call takes no time and uses up no decision, so it changes no run.
fn answer_as_linux(caller: &mut Caller<'_>, outcome: Outcome) -> Outcome {
    let result = match outcome {
        Err(SyscallError::Failed(errno)) => encode_answer(Err(errno)),
        result => result?,
    };
    caller.thread().tracee.answer(result);
    Err(SyscallError::Native)
}

pub(super) fn mremap(caller: &mut Caller<'_>, _address: Ptr<u8>, old_len: u64, len: u64, flags: i32) -> Outcome {
    // A mapping that must stay in its place usually fails to grow because another is in the way.
    if flags & libc::MREMAP_MAYMOVE == 0 {
        return Err(SyscallError::Native);
    }
    // Only what it grows by counts against a limit. A size that has overflowed must stay one.
    let growth = if len < ADDRESS_SPACE_BYTES {
        len.saturating_sub(old_len)
    } else {
        len
    };
    pass_on_allocation(caller, growth)
}

/// This call has no error: if it fails, it returns the old end of the heap.
pub(super) fn brk(caller: &mut Caller<'_>, wanted: Ptr<u8>) -> Outcome {
    if let Some(advice) = find_cap(wanted.0) {
        let end = caller.inject(libc::SYS_brk, &[wanted.0])?;
        if (end as u64) < wanted.0 && !memory_limits::is_exceeded_by(caller, wanted.0 - end as u64) {
            caller.note_failed_for_gap(advice);
        }
        caller.thread().tracee.answer(end);
    }
    Err(SyscallError::Native)
}

fn list_overlapping(caller: &mut Caller<'_>, address: Ptr<u8>, len: u64) -> Vec<Mapping> {
    let tracee = &caller.thread().tracee;
    let end = address.0.saturating_add(len);
    // A store calls `msync` at each commit, and reading `/proc` would cost more than all the rest.
    let mut mappings = list_tracked_mappings(tracee);
    if !mappings
        .iter()
        .any(|it| it.addresses.start <= address.0 && end <= it.addresses.end)
    {
        mappings = list_mappings(tracee);
    }
    mappings.retain(|it| it.addresses.start < end && address.0 < it.addresses.end);
    mappings
}

/// A file whose mapping becomes writable must be tracked from now on.
pub(super) fn mprotect(caller: &mut Caller<'_>, address: Ptr<u8>, len: u64, access: i32) -> Outcome {
    if access & PROT_WRITE != 0 && caller.process().space.has_protected_file.get() {
        // Once the file is tracked, the tracer sees what this call does to its mappings.
        for mapping in list_overlapping(caller, address, len) {
            if let Some(backing) = caller.vfs().find_backing(&mapping).filter(|_| mapping.is_shared()) {
                caller.vfs().track_stores(&backing)?;
            }
        }
    }
    // Only writable memory counts as data, which `ulimit -d` limits.
    if access & PROT_WRITE != 0 && limits::has_data_cap() {
        return pass_on_allocation(caller, len);
    }
    Err(SyscallError::Native)
}

pub(super) fn madvise(_: &mut Caller<'_>, _address: Ptr<u8>, _len: u64, advice: i32) -> Outcome {
    // Higher numbers take real pages out of service, or are newer than the simulated kernel.
    require(advice < libc::MADV_HWPOISON, Errno::INVAL)?;
    Err(SyscallError::Native)
}

/// Which pages are really resident depends on the machine, and on the runs that have used the same backing.
pub(super) fn mincore(caller: &mut Caller<'_>, address: Ptr<u8>, len: u64, residency: Ptr<u8>) -> Outcome {
    // This has the same errors for an address within a page, and for a range that is not mapped.
    let checked = caller.inject(libc::SYS_msync, &[address.0, len, libc::MS_ASYNC as u64]);
    let outcome = checked.and_then(|_| {
        let resident = [1; PAGE_BYTES as usize];
        let pages = len.div_ceil(PAGE_BYTES);
        for done in (0..pages).step_by(resident.len()) {
            let part = &resident[..resident.len().min((pages - done) as usize)];
            caller.store_bytes(Ptr::new(residency.0.saturating_add(done)), part)?;
        }
        Ok(0)
    });
    answer_as_linux(caller, outcome)
}

pub(super) fn msync(
    caller: &mut Caller<'_>,
    address: Ptr<u8>,
    len: u64,
    flags: Flags<{ libc::MS_ASYNC | libc::MS_SYNC | libc::MS_INVALIDATE }>,
) -> Outcome {
    // msync(2): the address must be that of a page, and the two ways of syncing exclude each other.
    let has_both = flags.has(libc::MS_ASYNC) && flags.has(libc::MS_SYNC);
    require(address.0.is_multiple_of(PAGE_BYTES) && !has_both, Errno::INVAL)?;
    if !flags.has(libc::MS_SYNC) {
        // This does nothing on Linux either, but says whether the range is mapped.
        return Err(SyscallError::Native);
    }
    let mut mappings = list_overlapping(caller, address, len.max(1));
    // Linux syncs nothing through a mapping of a file that was opened only for reading.
    if mappings.iter().any(|it| it.access == "r--s") {
        mark_read_only_as_private(&caller.thread().tracee, &mut mappings);
    }
    caller
        .vfs()
        .sync_mappings(&mappings, address.0..address.0.saturating_add(len))
}

pub(super) fn shmget(caller: &mut Caller<'_>, key: i32, size: u64, flags: i32) -> Outcome {
    caller.vfs().prune_segments();
    let mut segments = caller.files().memory.segments.iter();
    // shmget(2): `IPC_PRIVATE` always makes a new segment. An existing one must be at least as large as asked.
    if let Some((id, segment)) = segments.find(|(_, segment)| segment.key == key && key != libc::IPC_PRIVATE) {
        require(
            flags & libc::IPC_CREAT == 0 || flags & libc::IPC_EXCL == 0,
            Errno::EXIST,
        )?;
        require(size <= segment.file.len.get(), Errno::INVAL)?;
        return Ok((*id).into());
    }
    require(flags & libc::IPC_CREAT != 0 || key == libc::IPC_PRIVATE, Errno::NOENT)?;
    require(size > 0, Errno::INVAL)?;
    require(flags & libc::SHM_HUGETLB == 0, Errno::NOMEM)?;
    Ok(caller.vfs().create_segment(key, flags as u32 & 0o777, size)?.into())
}

fn find_segment<'a>(caller: &'a mut Caller<'_>, id: i32) -> Outcome<&'a mut Segment> {
    caller.vfs().prune_segments();
    caller
        .files()
        .memory
        .segments
        .get_mut(&id)
        .map_or(fail(Errno::INVAL), Ok)
}

pub(super) fn shmat(
    caller: &mut Caller<'_>,
    id: i32,
    address: Ptr<u8>,
    flags: Flags<{ libc::SHM_RDONLY | libc::SHM_RND }>,
) -> Outcome {
    let pid = caller.pid;
    let segment = find_segment(caller, id)?;
    segment.last_user = Some(pid);
    let file = std::rc::Rc::clone(&segment.file);
    let address = if flags.has(libc::SHM_RND) {
        address.0 - address.0 % PAGE_BYTES
    } else {
        address.0
    };
    let access = libc::PROT_READ | if flags.has(libc::SHM_RDONLY) { 0 } else { PROT_WRITE };
    // shmat(2): without `SHM_REMAP`, an address that is in use gives `EINVAL`.
    let placing = if address == 0 { 0 } else { libc::MAP_FIXED_NOREPLACE };
    let mapping = Request {
        address,
        len: file.len.get(),
        access,
        flags: MAP_SHARED | placing,
        offset: 0,
    };
    let address = match mapping.map_backing(caller, &file.backing, true) {
        Err(SyscallError::Failed(errno)) if errno != Errno::NOMEM => return fail(Errno::INVAL),
        mapped => mapped?,
    };
    let space = &caller.process().space;
    space.note_shared_mapping();
    space.segments.borrow_mut().insert(address as u64, id);
    Ok(address)
}

pub(super) fn shmdt(caller: &mut Caller<'_>, address: Ptr<u8>) -> Outcome {
    let attached = caller.process().space.segments.borrow_mut().remove(&address.0);
    let Some(segment) = attached.and_then(|id| caller.files().memory.segments.get(&id)) else {
        return fail(Errno::INVAL);
    };
    let len = segment.file.len.get();
    caller.inject(libc::SYS_munmap, &[address.0, len])
}

pub(super) fn shmctl(caller: &mut Caller<'_>, id: i32, command: i32, result: Ptr<ShmidDs>) -> Outcome {
    let namespace = caller.pid.namespace;
    let attached = caller.vfs().count_attachments(id) as u64;
    let (user, group) = caller.processes().identify(caller.pid, caller.pid);
    let segment = find_segment(caller, id)?;
    match command {
        // shmctl(2): the key is free at once, but the segment stays until its last process has detached.
        libc::IPC_RMID => {
            segment.key = libc::IPC_PRIVATE;
            segment.is_removed = true;
            Ok(0)
        }
        libc::IPC_STAT => {
            let status = ShmidDs {
                key: segment.key,
                user,
                group,
                creator_user: user,
                creator_group: group,
                mode: segment.file.mode.get() | if segment.is_removed { SHM_DEST } else { 0 },
                size: segment.file.len.get(),
                creator: namespace.show(segment.creator),
                last_user: segment.last_user.map_or(0, |pid| namespace.show(pid)),
                attached,
                ..bytemuck::Zeroable::zeroed()
            };
            caller.store(result, status)
        }
        libc::SHM_LOCK | libc::SHM_UNLOCK => Ok(0),
        _ => unsupported(Errno::INVAL, "a segment can only be described and removed"),
    }
}
