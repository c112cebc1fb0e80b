//! The calls that resize and sync a file.

use super::arguments::{Flags, Text};
use super::caller::Caller;
use super::io::check_size_limit;
use super::open::READ_ONLY;
use crate::fd::table::Fd;
use crate::fs::device::Device;
use crate::fs::regular::Content;
use crate::fs::{Found, Node};
use crate::job::Channel;
use crate::outcome::{Outcome, fail, require, unsupported};
use rustix::io::Errno;
use squall_fs::Extent;

const WRITE: i32 = libc::SYNC_FILE_RANGE_WRITE as i32;
const WAIT_BEFORE: i32 = libc::SYNC_FILE_RANGE_WAIT_BEFORE as i32;
const WAIT_AFTER: i32 = libc::SYNC_FILE_RANGE_WAIT_AFTER as i32;

pub(super) fn fsync(caller: &mut Caller<'_>, fd: Fd) -> Outcome {
    let node = Found::of(&*caller.file(fd)?).node;
    let is_of_sdk = matches!(node, Node::Device(Device::OfJob(_, Channel::Assertions)));
    require(
        is_of_sdk || matches!(node, Node::File(_) | Node::Directory(_)),
        Errno::INVAL,
    )?;
    let Some(entry) = node.entry() else { return Ok(0) };
    caller.kernel.begin_changing(caller.host);
    caller.kernel.sync(caller.id, Extent::Whole(entry), 0, caller.host)
}

pub(super) fn sync(caller: &mut Caller<'_>) -> Outcome {
    caller.kernel.begin_changing(caller.host);
    caller.kernel.sync_blindly(caller.id, caller.host)
}

pub(super) fn syncfs(caller: &mut Caller<'_>, fd: Fd) -> Outcome {
    // A real folder may stand for one of the same name on the disk.
    if !matches!(
        Found::of(&*caller.file(fd)?).node,
        Node::File(Content::Disk(_)) | Node::Directory(_)
    ) {
        return Ok(0);
    }
    caller.kernel.begin_changing(caller.host);
    caller.kernel.sync(caller.id, Extent::All, 0, caller.host)
}

/// Linux promises nothing of this call: it saves neither a file's length nor the cache of the disk itself.
pub(super) fn sync_file_range(
    caller: &mut Caller<'_>,
    fd: Fd,
    start: i64,
    len: i64,
    flags: Flags<{ WRITE | WAIT_BEFORE | WAIT_AFTER }>,
) -> Outcome {
    let node = Found::of(&*caller.file(fd)?).node;
    require(start >= 0 && len >= 0 && start.checked_add(len).is_some(), Errno::INVAL)?;
    require(matches!(node, Node::File(_) | Node::Directory(_)), Errno::SPIPE)?;
    match node {
        Node::File(Content::Disk(file)) if flags.has(WRITE) && flags.has(WAIT_AFTER) => {
            let end = if len == 0 { i64::MAX } else { start + len };
            caller.kernel.begin_changing(caller.host);
            let extent = Extent::WriteOut(file, start as u64..end as u64);
            caller.kernel.sync(caller.id, extent, 0, caller.host)
        }
        _ => Ok(0),
    }
}

pub(super) fn fadvise64(caller: &mut Caller<'_>, fd: Fd, _start: i64, len: i64, advice: i32) -> Outcome {
    let node = Found::of(&*caller.file(fd)?).node;
    require(!matches!(node, Node::Pipe(_)), Errno::SPIPE)?;
    require(
        len >= 0 && (libc::POSIX_FADV_NORMAL..=libc::POSIX_FADV_NOREUSE).contains(&advice),
        Errno::INVAL,
    )?;
    if let (Node::File(Content::Disk(handle)), libc::POSIX_FADV_DONTNEED) = (node, advice) {
        caller.kernel.drop_cache(&handle, caller.host)?;
    }
    Ok(0)
}

pub(super) fn ftruncate(caller: &mut Caller<'_>, fd: Fd, len: i64) -> Outcome {
    let open = caller.file(fd)?;
    let Found { node, path } = Found::of(&open);
    match node {
        Node::File(content) if open.is_writable() => resize(caller, &content, &path, len),
        // The SDKs take it for a regular file, and report nothing if they cannot empty it.
        Node::Device(Device::OfJob(_, Channel::Assertions)) => Ok(0),
        _ => fail(Errno::INVAL),
    }
}

pub(super) fn truncate(caller: &mut Caller<'_>, path: Text, len: i64) -> Outcome {
    let Found { node, path } = caller.find(Fd::CWD, path, 0)?;
    let status = caller.kernel.find_status(&node);
    // Like `ftruncate`, this uses up no decision of its own.
    caller.kernel.files.has_used_disk = false;
    match node {
        Node::Directory(_) => fail(Errno::ISDIR),
        Node::File(Content::Real(_)) => unsupported(Errno::ROFS, READ_ONLY),
        Node::File(_) if !status.allows(libc::W_OK) => fail(Errno::ACCESS),
        Node::File(content) if status.is(libc::S_IFREG) => resize(caller, &content, &path, len),
        _ => fail(Errno::INVAL),
    }
}

fn resize(caller: &mut Caller<'_>, content: &Content, path: &str, len: i64) -> Outcome {
    let len = u64::try_from(len).or(fail(Errno::INVAL))?;
    caller.kernel.begin_changing(caller.host);
    if len > caller.kernel.measure(content) {
        check_size_limit(caller, len)?;
    }
    caller.kernel.files.watchers.announce(path, libc::IN_MODIFY);
    caller.kernel.resize(content, len, caller.host).map(|()| 0)
}

pub(super) fn fallocate(caller: &mut Caller<'_>, fd: Fd, mode: i32, start: i64, len: i64) -> Outcome {
    let open = caller.file(fd)?;
    require(start >= 0 && len > 0, Errno::INVAL)?;
    require(open.is_writable(), Errno::BADF)?;
    let Found { node, path } = Found::of(&open);
    let content = match node {
        Node::File(content) => content,
        Node::Pipe(_) => return fail(Errno::SPIPE),
        _ => return fail(Errno::NODEV),
    };
    caller.kernel.begin_changing(caller.host);
    let range = start as u64..start.saturating_add(len) as u64;
    let keeps_length = mode & libc::FALLOC_FL_KEEP_SIZE != 0;
    let grows = !keeps_length && range.end > caller.kernel.measure(&content);
    let action = mode & !libc::FALLOC_FL_KEEP_SIZE;
    require(action != libc::FALLOC_FL_PUNCH_HOLE || keeps_length, Errno::OPNOTSUPP)?;
    let file = match (&content, action) {
        (Content::Disk(file), 0 | libc::FALLOC_FL_PUNCH_HOLE | libc::FALLOC_FL_ZERO_RANGE) => file,
        (_, 0) if grows => return resize(caller, &content, &path, range.end as i64),
        (_, 0) => return Ok(0),
        _ => {
            return unsupported(
                Errno::OPNOTSUPP,
                "only the simulated disk punches holes, and it does not move a file's data",
            );
        }
    };
    if grows {
        check_size_limit(caller, range.end)?;
    }
    if action != 0 {
        caller.kernel.clear_mapping(file, range.clone(), caller.host);
        caller
            .kernel
            .on_disk(caller.host, async |files| files.punch(file, range.clone()).await)?;
    }
    if action != libc::FALLOC_FL_PUNCH_HOLE {
        caller.kernel.on_disk(caller.host, async |files| {
            files.allocate(file, range, keeps_length).await
        })?;
    }
    caller.kernel.files.watchers.announce(&path, libc::IN_MODIFY);
    Ok(0)
}
