//! The calls that read and write any kind of file.

use super::arguments::{Flags, Ptr};
use super::caller::{BYTES_MAX, Caller, measure, to_iovecs};
use super::messages::{self, SendOptions};
use super::signals;
use crate::abi::{Iovec, PAGE_BYTES};
use crate::fd::table::Fd;
use crate::fd::{File, IN, OUT, OpenFile};
use crate::fs::regular::{Content, Regular};
use crate::intercept::{FileOperation, Interference};
use crate::outcome::{Outcome, SyscallError, fail, require};
use rustix::io::Errno;
use squall_fs::Extent;
use std::ops::Range;
use std::rc::Rc;

/// With `O_DIRECT`, each buffer, length and offset is a multiple of this.
const SECTOR_BYTES: u64 = 512;

type VectorFlags = Flags<{ libc::RWF_HIPRI | libc::RWF_DSYNC | libc::RWF_SYNC | libc::RWF_NOWAIT | libc::RWF_APPEND }>;

/// What a call of the families of `read` and `write` asks for.
pub(super) struct Request {
    fd: Fd,
    buffers: Vec<Iovec>,
    /// `None` stands for the file's own position.
    offset: Option<u64>,
    flags: VectorFlags,
}

impl Request {
    fn of_buffer(fd: Fd, buffer: Ptr<u8>, len: usize, offset: Option<i64>) -> Outcome<Self> {
        Ok(Self {
            fd,
            buffers: to_iovecs(buffer, len).to_vec(),
            offset: offset.map(check_offset).transpose()?,
            flags: Flags(0),
        })
    }

    pub(super) fn of_vector(fd: Fd, buffers: Vec<Iovec>, offset: i64, flags: i32) -> Outcome<Self> {
        Ok(Self {
            fd,
            buffers,
            // preadv2(2): an offset of -1 means the file's own position.
            offset: (offset != -1).then(|| check_offset(offset)).transpose()?,
            // preadv2(2): an unknown flag gives `EOPNOTSUPP`, where other calls have `EINVAL`.
            flags: Flags::check(flags).or(fail(Errno::OPNOTSUPP))?,
        })
    }

    /// Returns the file, if it `allows` the access and can have an offset where the call has one.
    fn find_file(&self, caller: &mut Caller<'_>, allows: fn(&OpenFile) -> bool) -> Outcome<Rc<OpenFile>> {
        let open = caller.file(self.fd)?;
        let has_position = matches!(
            *open.file.borrow(),
            File::Regular(_) | File::Directory(_) | File::Device(_)
        );
        // pread(2): the file must be capable of seeking.
        require(self.offset.is_none() || has_position, Errno::SPIPE)?;
        require(allows(&open), Errno::BADF)?;
        Ok(open)
    }

    fn blocks(&self, open: &OpenFile) -> bool {
        open.blocks() && !self.flags.has(libc::RWF_NOWAIT)
    }
}

pub(super) fn read(caller: &mut Caller<'_>, fd: Fd, buffer: Ptr<u8>, len: usize) -> Outcome {
    read_into(caller, &Request::of_buffer(fd, buffer, len, None)?)
}

pub(super) fn write(caller: &mut Caller<'_>, fd: Fd, buffer: Ptr<u8>, len: usize) -> Outcome {
    write_from(caller, &Request::of_buffer(fd, buffer, len, None)?)
}

pub(super) fn pread64(caller: &mut Caller<'_>, fd: Fd, buffer: Ptr<u8>, len: usize, offset: i64) -> Outcome {
    read_into(caller, &Request::of_buffer(fd, buffer, len, Some(offset))?)
}

pub(super) fn pwrite64(caller: &mut Caller<'_>, fd: Fd, buffer: Ptr<u8>, len: usize, offset: i64) -> Outcome {
    write_from(caller, &Request::of_buffer(fd, buffer, len, Some(offset))?)
}

pub(super) fn readv(caller: &mut Caller<'_>, fd: Fd, iovecs: Ptr<Iovec>, count: usize) -> Outcome {
    preadv2(caller, fd, iovecs, count, -1, 0, 0)
}

pub(super) fn writev(caller: &mut Caller<'_>, fd: Fd, iovecs: Ptr<Iovec>, count: usize) -> Outcome {
    pwritev2(caller, fd, iovecs, count, -1, 0, 0)
}

pub(super) fn preadv(caller: &mut Caller<'_>, fd: Fd, iovecs: Ptr<Iovec>, count: usize, offset: i64) -> Outcome {
    check_offset(offset)?;
    preadv2(caller, fd, iovecs, count, offset, 0, 0)
}

pub(super) fn pwritev(caller: &mut Caller<'_>, fd: Fd, iovecs: Ptr<Iovec>, count: usize, offset: i64) -> Outcome {
    check_offset(offset)?;
    pwritev2(caller, fd, iovecs, count, offset, 0, 0)
}

pub(super) fn preadv2(
    caller: &mut Caller<'_>,
    fd: Fd,
    iovecs: Ptr<Iovec>,
    count: usize,
    offset: i64,
    _high: u64,
    flags: i32,
) -> Outcome {
    let iovecs = caller.load_iovecs(iovecs, count)?;
    read_into(caller, &Request::of_vector(fd, iovecs, offset, flags)?)
}

pub(super) fn pwritev2(
    caller: &mut Caller<'_>,
    fd: Fd,
    iovecs: Ptr<Iovec>,
    count: usize,
    offset: i64,
    _high: u64,
    flags: i32,
) -> Outcome {
    let iovecs = caller.load_iovecs(iovecs, count)?;
    // An empty `writev` gets no further, but an empty `write` does.
    if measure(&iovecs) == 0 {
        return require(caller.file(fd)?.is_writable(), Errno::BADF).map(|()| 0);
    }
    write_from(caller, &Request::of_vector(fd, iovecs, offset, flags)?)
}

pub(super) fn check_offset(offset: i64) -> Outcome<u64> {
    offset.try_into().or(fail(Errno::INVAL))
}

fn check_alignment(open: &OpenFile, regular: &Regular, iovecs: &[Iovec], start: u64) -> Outcome<()> {
    let is_direct = open.has_flag(libc::O_DIRECT) && matches!(regular.content, Content::Disk(_));
    let bits = iovecs.iter().fold(start, |bits, it| bits | it.address | it.len as u64);
    require(!is_direct || bits.is_multiple_of(SECTOR_BYTES), Errno::INVAL)
}

pub(super) fn read_into(caller: &mut Caller<'_>, request: &Request) -> Outcome {
    let open = request.find_file(caller, OpenFile::is_readable)?;
    let Request { fd, offset, .. } = *request;
    let iovecs = &request.buffers;
    let room = measure(iovecs);
    let blocks = request.blocks(&open);
    let mut file = open.file.borrow_mut();
    let bytes = match &mut *file {
        File::Regular(regular) => {
            let start = offset.unwrap_or(regular.position);
            check_alignment(&open, regular, iovecs, start)?;
            caller.intercept_content(FileOperation::Read, &regular.content, &regular.path)?;
            let bytes = caller.vfs().read_content(&regular.content, start, room)?;
            let len = caller.scatter(iovecs, &bytes)?;
            if len > 0 {
                caller.watchers().announce(&regular.path, libc::IN_ACCESS);
            }
            // pread(2): a call with an offset leaves the file's position alone.
            if offset.is_none() {
                regular.position += len as u64;
            }
            return Ok(len);
        }
        // Unlike `recv`, this does not even look at the socket if it has no room.
        File::Socket(_) | File::Pipe(_) if room == 0 => return Ok(0),
        File::Socket(_) => {
            // `receive` borrows the file again.
            drop(file);
            let flags = if blocks { 0 } else { libc::MSG_DONTWAIT };
            return messages::receive(caller, fd, iovecs, flags).map(|(len, _)| len);
        }
        File::Pipe(end) => {
            let pipe = &mut *end.pipe.borrow_mut();
            pipe.peek(room).inspect(|bytes| pipe.consume(bytes.len()))
        }
        File::Device(device) => Ok(caller.vfs().read_device(*device, room)),
        File::Directory(_) => fail(Errno::ISDIR),
        // eventfd(2), timerfd_create(2): the buffer must have room for the counter.
        File::Eventfd(_) | File::Timerfd(_) if room < size_of::<u64>() => fail(Errno::INVAL),
        File::Eventfd(eventfd) => {
            // A read makes room in the counter, which is an edge for a writer.
            let taken = eventfd.take().inspect(|_| open.changes.note_room());
            taken.map(|count| count.to_ne_bytes().to_vec())
        }
        // timerfd_create(2): a read returns the expirations since the last one, and waits while there are none.
        File::Timerfd(timerfd) => match std::mem::take(&mut timerfd.expirations) {
            0 => fail(Errno::AGAIN),
            count => Ok(count.to_ne_bytes().to_vec()),
        },
        File::Signalfd(signals) => signals::read_signalfd(caller, *signals, room),
        File::Inotify(inotify) => inotify.take(room),
        File::Epoll(_) | File::Blank => fail(Errno::INVAL),
    };
    match bytes {
        Err(SyscallError::Failed(Errno::AGAIN)) if blocks => caller.block_on(fd, &open, IN, None),
        bytes => caller.scatter(iovecs, &bytes?),
    }
}

pub(super) fn write_from(caller: &mut Caller<'_>, request: &Request) -> Outcome {
    let is_watched = may_get_crash_reports(caller, request.fd)?;
    let written = write_to_file(caller, request)?;
    if is_watched {
        // Only the bytes that were really written count. The program offers the rest again.
        let bytes = caller.gather(&request.buffers, written as usize)?;
        caller.announce_redirected_output(&bytes);
    }
    Ok(written)
}

/// Returns whether a descriptor is a standard error that was redirected, or the `log_path` of a sanitizer. The node's
/// own output is watched in any case.
fn may_get_crash_reports(caller: &mut Caller<'_>, fd: Fd) -> Outcome<bool> {
    const STANDARD_ERROR: Fd = Fd(2);
    let open = caller.file(fd)?;
    // After `2>&1` or `>&2`, the standard output is the same file.
    let is_standard_error = fd.0 <= STANDARD_ERROR.0 && caller.file(STANDARD_ERROR).is_ok_and(|it| it.id == open.id);
    Ok(match &*open.file.borrow() {
        File::Device(device) if device.seems_pipe() => false,
        _ if is_standard_error => true,
        // A sanitizer appends the ID of the process to that path.
        File::Regular(regular) => regular
            .path
            .rsplit_once('.')
            .is_some_and(|(_, end)| end.parse() == Ok(caller.pid.number)),
        _ => false,
    })
}

fn write_to_file(caller: &mut Caller<'_>, request: &Request) -> Outcome {
    let open = request.find_file(caller, OpenFile::is_writable)?;
    let Request { fd, offset, .. } = *request;
    let iovecs = &request.buffers;
    let blocks = request.blocks(&open);
    let mut file = open.file.borrow_mut();
    match &mut *file {
        File::Regular(regular) => {
            check_alignment(&open, regular, iovecs, offset.unwrap_or(regular.position))?;
            let bytes = caller.gather(iovecs, BYTES_MAX)?;
            // pwritev2(2): these flags act as those of `open` do, for this one call.
            let mut mode = open.flags.get();
            mode |= if request.flags.has(libc::RWF_APPEND) {
                libc::O_APPEND
            } else {
                0
            };
            mode |= if request.flags.has(libc::RWF_SYNC) {
                libc::O_SYNC
            } else if request.flags.has(libc::RWF_DSYNC) {
                libc::O_DSYNC
            } else {
                0
            };
            let written = write_regular(caller, regular, mode, bytes, offset)?;
            sync_if_asked(caller, regular, mode, written)
        }
        File::Device(device) => {
            let bytes = caller.gather(iovecs, BYTES_MAX)?;
            caller.vfs().write_device(*device, &bytes)?;
            Ok(bytes.len() as i64)
        }
        File::Eventfd(eventfd) => {
            let added = caller
                .gather(iovecs, size_of::<u64>())?
                .try_into()
                .or(fail(Errno::INVAL))?;
            // eventfd(2): a write that would overflow the counter waits for a read.
            match eventfd.add(u64::from_ne_bytes(added)) {
                Err(SyscallError::Failed(Errno::AGAIN)) if blocks => return caller.block_on(fd, &open, OUT, None),
                added => added?,
            }
            open.changes.note_input();
            Ok(size_of::<u64>() as i64)
        }
        // An empty write to a pipe succeeds even without a reader, and raises no `SIGPIPE`.
        File::Pipe(_) if measure(iovecs) == 0 => Ok(0),
        File::Socket(_) | File::Pipe(_) => {
            drop(file);
            let flags = if blocks { 0 } else { libc::MSG_DONTWAIT };
            messages::send(caller, fd, &open, iovecs, &SendOptions::plain(flags))
        }
        _ => fail(Errno::INVAL),
    }
}

/// Writes to a file whose flags are `mode`, and returns where the bytes went.
pub(super) fn write_regular(
    caller: &mut Caller<'_>,
    regular: &mut Regular,
    mode: i32,
    mut bytes: Vec<u8>,
    offset: Option<u64>,
) -> Outcome<Range<u64>> {
    let size = caller.vfs().measure(&regular.content);
    // Linux appends even if the call has an offset.
    let start = if mode & libc::O_APPEND == 0 {
        offset.unwrap_or(regular.position)
    } else {
        size
    };
    if !bytes.is_empty() {
        let len = bytes.len();
        let short_len = find_short_len(start, len, size);
        let operation = FileOperation::Write { len, short_len };
        if caller.intercept_content(operation, &regular.content, &regular.path)? == Some(Interference::ShortWrite) {
            bytes.truncate(short_len.unwrap_or(len));
        }
    }

    let len = caller.vfs().write_content(&regular.content, start, bytes)?;
    caller.vfs().check_growth(regular)?;
    if len > 0 {
        caller.watchers().announce(&regular.path, libc::IN_MODIFY);
    }
    if offset.is_none() {
        regular.position = start + len;
    }
    Ok(start..start + len)
}

/// Ends a write, and returns its length. `O_DSYNC` covers only what this call has written.
pub(super) fn sync_if_asked(caller: &mut Caller<'_>, regular: &Regular, mode: i32, written: Range<u64>) -> Outcome {
    let len = (written.end - written.start) as i64;
    match &regular.content {
        // `O_SYNC` is two bits, one of which is `O_DSYNC`.
        Content::Disk(file) if mode & libc::O_SYNC == libc::O_SYNC && len > 0 => {
            caller.vfs().sync(Extent::PartAndInode(file.clone(), written), len)
        }
        Content::Disk(file) if mode & libc::O_DSYNC != 0 && len > 0 => {
            caller.vfs().sync(Extent::Part(file.clone(), written), len)
        }
        _ => Ok(len),
    }
}

pub(super) fn lseek(caller: &mut Caller<'_>, fd: Fd, offset: i64, whence: i32) -> Outcome {
    let open = caller.file(fd)?;
    let mut file = open.file.borrow_mut();
    // The next part of the file that is no hole. Beyond the disk, a whole file counts as data.
    let data = match &*file {
        File::Regular(Regular {
            content: Content::Disk(file),
            ..
        }) if matches!(whence, libc::SEEK_DATA | libc::SEEK_HOLE) => caller.vfs().find_data(file, offset as u64),
        _ => Some(offset as u64..u64::MAX),
    };
    let (position, len) = match &mut *file {
        File::Regular(it) => (&mut it.position, caller.vfs().measure(&it.content)),
        File::Directory(it) => (&mut it.position, 0),
        File::Socket(_) | File::Pipe(_) => return fail(Errno::SPIPE),
        File::Device(device) if device.seems_pipe() => return fail(Errno::SPIPE),
        // Linux lets a program seek in `/dev/null`, an `eventfd` and the like, without any effect.
        _ => return Ok(0),
    };
    let new = match whence {
        libc::SEEK_CUR => (*position as i64).checked_add(offset),
        libc::SEEK_END => (len as i64).checked_add(offset),
        // lseek(2): both fail with `ENXIO` from the end of the file on.
        libc::SEEK_DATA | libc::SEEK_HOLE if offset as u64 >= len => return fail(Errno::NXIO),
        libc::SEEK_SET => Some(offset),
        libc::SEEK_DATA => Some(data.ok_or(SyscallError::Failed(Errno::NXIO))?.start as i64),
        // lseek(2): an offset within a hole stays as it is, and the end of the file counts as a hole.
        libc::SEEK_HOLE => Some(
            data.filter(|it| it.start == offset as u64)
                .map_or(offset, |it| it.end.min(len) as i64),
        ),
        _ => None,
    };
    // lseek(2): a position beyond the end is fine, but a negative one is not.
    let Some(new @ 0..) = new else {
        return fail(Errno::INVAL);
    };
    *position = new as u64;
    Ok(new)
}

/// Returns where a write at `start` may stop, in a file of `size` bytes. A limit on the size of a file cuts it at any
/// byte beyond the old end. Otherwise Linux copies page by page, so an overwrite within one page is never short.
fn find_short_len(start: u64, len: usize, size: u64) -> Option<usize> {
    let len = len as u64;
    let overwritten = size.saturating_sub(start);
    let taken = if overwritten < len {
        overwritten.max(len / 2)
    } else {
        PAGE_BYTES - start % PAGE_BYTES
    };
    (0 < taken && taken < len).then_some(taken as usize)
}

#[cfg(test)]
mod tests {
    use super::find_short_len;

    #[test]
    fn a_write_is_cut_only_where_the_file_grows_or_a_page_ends() {
        assert_eq!(find_short_len(0, 10, 0), Some(5));
        assert_eq!(find_short_len(0, 10, 8), Some(8));
        assert_eq!(find_short_len(4_090, 10, 8_192), Some(6));
        assert_eq!(find_short_len(32, 120, 8_192), None);
        assert_eq!(find_short_len(0, 1, 0), None);
    }
}
