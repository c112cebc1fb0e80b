//! The calls that resize and sync a file.

use super::arguments::{Flags, Text};
use super::caller::Caller;
use crate::fd::table::Fd;
use crate::fs::open::READ_ONLY;
use crate::fs::regular::Content;
use crate::fs::{Found, Node};
use crate::intercept::FileOperation;
use crate::outcome::{Outcome, fail, require, unsupported};
use rustix::io::Errno;
use squall_fs::{Entry, Extent};

const WRITE: i32 = libc::SYNC_FILE_RANGE_WRITE as i32;
const WAIT_BEFORE: i32 = libc::SYNC_FILE_RANGE_WAIT_BEFORE as i32;
const WAIT_AFTER: i32 = libc::SYNC_FILE_RANGE_WAIT_AFTER as i32;

pub(super) fn fsync(caller: &mut Caller<'_>, fd: Fd) -> Outcome {
    sync_file(caller, fd, Extent::Whole)
}

pub(super) fn fdatasync(caller: &mut Caller<'_>, fd: Fd) -> Outcome {
    sync_file(caller, fd, Extent::data_of)
}

fn sync_file(caller: &mut Caller<'_>, fd: Fd, to_extent: fn(Entry) -> Extent) -> Outcome {
    let found = Found::of(&*caller.file(fd)?);
    let Some(entry) = found.sync_entry()? else {
        return Ok(0);
    };
    caller.intercept_file(FileOperation::Sync, &found.path)?;
    caller.vfs().sync(to_extent(entry), 0)
}

pub(super) fn sync(caller: &mut Caller<'_>) -> Outcome {
    caller.vfs().sync_blindly()
}

pub(super) fn syncfs(caller: &mut Caller<'_>, fd: Fd) -> Outcome {
    // A real folder may stand for one of the same name on the disk.
    if !matches!(
        Found::of(&*caller.file(fd)?).node,
        Node::File(Content::Disk(_)) | Node::Directory(_)
    ) {
        return Ok(0);
    }
    caller.vfs().sync(Extent::All, 0)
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
    // sync_file_range(2): anything but a file or a directory gives `ESPIPE`.
    require(matches!(node, Node::File(_) | Node::Directory(_)), Errno::SPIPE)?;
    match node {
        // Only a call that both starts the writing and waits for it tells the program anything about the disk.
        Node::File(Content::Disk(file)) if flags.has(WRITE) && flags.has(WAIT_AFTER) => {
            // sync_file_range(2): a length of zero reaches to the end of the file.
            let end = if len == 0 { i64::MAX } else { start + len };
            let extent = Extent::WriteOut(file, start as u64..end as u64);
            caller.vfs().sync(extent, 0)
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
    // The other advice concerns only speed. After this one, a read shows what is really on the disk.
    if let (Node::File(Content::Disk(handle)), libc::POSIX_FADV_DONTNEED) = (node, advice) {
        caller.vfs().drop_cache(&handle)?;
    }
    Ok(0)
}

pub(super) fn ftruncate(caller: &mut Caller<'_>, fd: Fd, len: i64) -> Outcome {
    let open = caller.file(fd)?;
    let Found { node, path } = Found::of(&open);
    match node {
        Node::File(content) if open.is_writable() => resize(caller, &content, &path, len),
        Node::Device(device) if device.stands_for_file() => Ok(0),
        // ftruncate(2): Linux gives `EINVAL`, and not `EBADF`, for a file that is not open for writing.
        _ => fail(Errno::INVAL),
    }
}

pub(super) fn truncate(caller: &mut Caller<'_>, path: Text, len: i64) -> Outcome {
    let Found { mut node, path } = caller.find(Fd::CWD, path, 0)?;
    // A file of an image is real until its first change.
    if let Some(Entry::File(file)) = node.entry() {
        caller.vfs().copy_up(&file)?;
        node = Node::File(Content::Disk(file));
    }
    let status = caller.vfs().find_status(&node);
    // The path lookup marked this call as a scheduling point. Undo that, because saved seeds rely on
    // `truncate` using up no random decision.
    caller.undo_scheduling_point();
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
    caller.intercept_content(FileOperation::Truncate, content, path)?;
    caller.vfs().truncate(content, path, len).map(|()| 0)
}

pub(super) fn fallocate(caller: &mut Caller<'_>, fd: Fd, mode: i32, start: i64, len: i64) -> Outcome {
    let open = caller.file(fd)?;
    require(start >= 0 && len > 0, Errno::INVAL)?;
    require(open.is_writable(), Errno::BADF)?;
    let Found { node, path } = Found::of(&open);
    // fallocate(2): a pipe gives `ESPIPE`, and anything else that is no regular file `ENODEV`.
    let content = match node {
        Node::File(content) => content,
        Node::Pipe(_) => return fail(Errno::SPIPE),
        _ => return fail(Errno::NODEV),
    };
    let range = start as u64..start.saturating_add(len) as u64;
    caller.intercept_content(FileOperation::Allocate, &content, &path)?;
    caller.vfs().allocate(&content, &path, mode, range).map(|()| 0)
}
