//! The calls that map files and share memory. Linux carries them out, on a real file that stands in for the program's.

use super::arguments::{Flags, Ptr};
use super::caller::Caller;
use crate::abi::{PAGE_BYTES, ShmidDs};
use crate::fd::table::Fd;
use crate::fs::address_space::{Mapping, list_mappings};
use crate::fs::device::Device;
use crate::fs::mappings::SLOT_BYTES;
use crate::fs::memory::{Segment, WRITE_SEALS};
use crate::fs::regular::Content;
use crate::fs::{Found, Node};
use crate::kernel::USER;
use crate::outcome::{Detour, Outcome, fail, lack, require};
use libc::{MAP_ANONYMOUS, MAP_SHARED, PROT_WRITE};
use squall_files::{Extent, Handle};
use squall_tracer::{SHARED_FILE, SHARED_FILE_READ_ONLY};
use std::ops::Range;

/// The bit of a segment's mode that says that it has been removed.
const SHM_DEST: u32 = 0o1000;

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
    if is_shared {
        caller.process().space.note_shared_mapping();
    }
    let map = |caller: &mut Caller<'_>, flags: i32, real_fd: i64, offset: u64| {
        let arguments = [
            address.0,
            len,
            access as u64,
            (flags & !FILLING) as u64,
            real_fd as u64,
            offset,
        ];
        caller.inject(libc::SYS_mmap, &arguments)
    };
    if flags & MAP_ANONYMOUS != 0 {
        // Whether a machine has huge pages set aside must not matter.
        require(!is_shared || flags & libc::MAP_HUGETLB == 0, libc::ENOMEM)?;
        // The kernel of a job may be copied, and only memory that we share too can be restored for each copy.
        if is_shared && caller.process().job.is_some() && len <= SLOT_BYTES {
            let start = caller.kernel.create_memory_file(0, caller.world)?.start;
            return map(caller, flags & !MAP_ANONYMOUS, SHARED_FILE.into(), start);
        }
        return Err(Detour::Native);
    }
    let open = caller.file(fd)?;
    let is_writable = is_shared && access & PROT_WRITE != 0;
    let content = match Found::of(&open).node {
        Node::File(Content::Text(_)) | Node::Directory(_) => return fail(libc::ENODEV),
        _ if !open.is_readable() || is_writable && !open.is_writable() => return fail(libc::EACCES),
        Node::File(content) => content,
        Node::Device(Device::Zero) => return map(caller, flags | MAP_ANONYMOUS, -1, 0),
        _ => return fail(libc::ENODEV),
    };
    let start = match &content {
        Content::Real(real) => {
            // The process has the real file open only for this moment, and only for reading.
            let path = caller.put_in_scratch(format!("{}\0", real.path).as_bytes())?;
            let real_fd = caller.inject(libc::SYS_open, &[path, libc::O_RDONLY as u64])?;
            let mapped = map(caller, flags, real_fd, offset);
            caller.inject(libc::SYS_close, &[real_fd as u64])?;
            return mapped;
        }
        _ if offset >= SLOT_BYTES => return fail(libc::EINVAL),
        Content::Memory(file) if is_writable => file.check_seals(WRITE_SEALS).map(|()| file.start)?,
        Content::Memory(file) => file.start,
        Content::Disk(handle) => {
            let slot = caller.kernel.make_slot(handle, caller.world)?;
            slot.is_writable |= is_writable;
            let start = slot.start;
            if is_shared && !is_writable && open.is_writable() {
                caller.process().space.has_protected_file.set(true);
            }
            start
        }
        Content::Text(_) => unreachable!("that has no pages"),
    };
    let real_fd = if open.is_writable() {
        SHARED_FILE
    } else {
        SHARED_FILE_READ_ONLY
    };
    map(caller, flags, real_fd.into(), start + offset)
}

fn list_overlapping(caller: &mut Caller<'_>, address: Ptr<u8>, len: u64) -> Vec<Mapping> {
    let mut mappings = list_mappings(&caller.thread().tracee);
    mappings.retain(|it| it.addresses.start < address.0.saturating_add(len) && address.0 < it.addresses.end);
    mappings
}

/// A file whose mapping becomes writable must be watched for stores from now on.
pub(super) fn mprotect(caller: &mut Caller<'_>, address: Ptr<u8>, len: u64, access: i32) -> Outcome {
    if access & PROT_WRITE != 0 && caller.process().space.has_protected_file.get() {
        for mapping in list_overlapping(caller, address, len)
            .iter()
            .filter(|it| it.is_shared())
        {
            if let Some(slot) = caller.kernel.find_slot(mapping) {
                slot.is_writable = true;
            }
        }
    }
    Err(Detour::Native)
}

pub(super) fn madvise(_: &mut Caller<'_>, _address: Ptr<u8>, _len: u64, advice: i32) -> Outcome {
    // Those from here on take real pages out of service, or are newer than the simulated kernel.
    require(advice < libc::MADV_HWPOISON, libc::EINVAL)?;
    Err(Detour::Native)
}

pub(super) fn msync(
    caller: &mut Caller<'_>,
    address: Ptr<u8>,
    len: u64,
    flags: Flags<{ libc::MS_ASYNC | libc::MS_SYNC | libc::MS_INVALIDATE }>,
) -> Outcome {
    let has_both = flags.has(libc::MS_ASYNC) && flags.has(libc::MS_SYNC);
    require(address.0.is_multiple_of(PAGE_BYTES) && !has_both, libc::EINVAL)?;
    if !flags.has(libc::MS_SYNC) {
        // This does nothing on Linux either, but says whether the range is mapped.
        return Err(Detour::Native);
    }
    caller.kernel.begin_changing(caller.world);
    let mappings = list_overlapping(caller, address, len.max(1));
    require(
        mappings
            .first()
            .is_some_and(|first| first.addresses.contains(&address.0)),
        libc::ENOMEM,
    )?;
    let mut parts: Vec<(Handle, Range<u64>)> = Vec::new();
    for mapping in mappings.iter().filter(|mapping| mapping.is_shared()) {
        let Some(slot) = caller.kernel.find_slot(mapping) else {
            continue;
        };
        let Range { start, end } = mapping.addresses;
        let to_offset = |address: u64| mapping.offset - slot.start + (address.clamp(start, end) - start);
        parts.push((
            slot.file.clone(),
            to_offset(address.0)..to_offset(address.0.saturating_add(len)),
        ));
    }
    let Some((file, mut range)) = parts.pop() else {
        return Ok(0);
    };
    // A thread waits for one sync, so that of several parts covers what lies between them too.
    for (other, part) in parts {
        if other.inode() != file.inode() {
            return caller.kernel.sync(caller.id, Extent::All, 0, caller.world);
        }
        range = range.start.min(part.start)..range.end.max(part.end);
    }
    caller
        .kernel
        .sync(caller.id, Extent::Part(file, range), 0, caller.world)
}

pub(super) fn shmget(caller: &mut Caller<'_>, key: i32, size: u64, flags: i32) -> Outcome {
    caller.kernel.prune_segments();
    let mut segments = caller.kernel.files.memory.segments.iter();
    if let Some((id, segment)) = segments.find(|(_, segment)| segment.key == key && key != libc::IPC_PRIVATE) {
        require(
            flags & libc::IPC_CREAT == 0 || flags & libc::IPC_EXCL == 0,
            libc::EEXIST,
        )?;
        require(size <= segment.file.len.get(), libc::EINVAL)?;
        return Ok((*id).into());
    }
    require(flags & libc::IPC_CREAT != 0 || key == libc::IPC_PRIVATE, libc::ENOENT)?;
    require(size > 0, libc::EINVAL)?;
    require(flags & libc::SHM_HUGETLB == 0, libc::ENOMEM)?;
    let file = caller.kernel.create_memory_file(flags as u32 & 0o777, caller.world)?;
    file.resize(&caller.kernel.shared, size)?;
    let id = file.inode as i32;
    let segment = Segment {
        key,
        file,
        creator: caller.pid,
        last_user: crate::process::Pid(0),
        is_removed: false,
    };
    caller.kernel.files.memory.segments.insert(id, segment);
    Ok(id.into())
}

fn find_segment<'a>(caller: &'a mut Caller<'_>, id: i32) -> Outcome<&'a mut Segment> {
    caller.kernel.prune_segments();
    caller
        .kernel
        .files
        .memory
        .segments
        .get_mut(&id)
        .map_or(fail(libc::EINVAL), Ok)
}

pub(super) fn shmat(
    caller: &mut Caller<'_>,
    id: i32,
    address: Ptr<u8>,
    flags: Flags<{ libc::SHM_RDONLY | libc::SHM_RND }>,
) -> Outcome {
    let pid = caller.pid;
    let segment = find_segment(caller, id)?;
    segment.last_user = pid;
    let file = std::rc::Rc::clone(&segment.file);
    let address = if flags.has(libc::SHM_RND) {
        address.0 - address.0 % PAGE_BYTES
    } else {
        address.0
    };
    let access = libc::PROT_READ | if flags.has(libc::SHM_RDONLY) { 0 } else { PROT_WRITE };
    let placing = if address == 0 { 0 } else { libc::MAP_FIXED_NOREPLACE };
    let arguments = [
        address,
        file.len.get(),
        access as u64,
        (MAP_SHARED | placing) as u64,
        SHARED_FILE as u64,
        file.start,
    ];
    let address = caller.inject(libc::SYS_mmap, &arguments).or(fail(libc::EINVAL))?;
    let space = &caller.process().space;
    space.note_shared_mapping();
    space.segments.borrow_mut().insert(address as u64, id);
    Ok(address)
}

pub(super) fn shmdt(caller: &mut Caller<'_>, address: Ptr<u8>) -> Outcome {
    let attached = caller.process().space.segments.borrow_mut().remove(&address.0);
    let Some(segment) = attached.and_then(|id| caller.kernel.files.memory.segments.get(&id)) else {
        return fail(libc::EINVAL);
    };
    let len = segment.file.len.get();
    caller.inject(libc::SYS_munmap, &[address.0, len])
}

pub(super) fn shmctl(caller: &mut Caller<'_>, id: i32, command: i32, result: Ptr<ShmidDs>) -> Outcome {
    let attached = caller.kernel.count_attachments(id) as u64;
    let segment = find_segment(caller, id)?;
    match command {
        libc::IPC_RMID => {
            segment.key = libc::IPC_PRIVATE;
            segment.is_removed = true;
            Ok(0)
        }
        libc::IPC_STAT => {
            let status = ShmidDs {
                key: segment.key,
                user: USER,
                group: USER,
                creator_user: USER,
                creator_group: USER,
                mode: segment.file.mode.get() | if segment.is_removed { SHM_DEST } else { 0 },
                size: segment.file.len.get(),
                creator: segment.creator.0,
                last_user: segment.last_user.0,
                attached,
                ..bytemuck::Zeroable::zeroed()
            };
            caller.store(result, status)
        }
        libc::SHM_LOCK | libc::SHM_UNLOCK => Ok(0),
        _ => lack(libc::EINVAL, "a segment can only be described and removed"),
    }
}
